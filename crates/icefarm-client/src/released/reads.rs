//! Reads, watches and pipelines.

use super::commands::{Command, Outcome};
use super::convert::{self, mirror};
use super::errors::Error;
use super::reports::{DirectoryAnswer, NodeReport, ReplicaChecksums, ReplicaReport, UpgradeReport};
use client::{PackedFields, ReadOptions, SlaResult};
use client_proto::Failure;
use paxos::Slot;
use placement::ShardId;
use std::ops::Deref;
use wire::{CheerCounts, Holdings, LedHoldings, Level, Receipt, Sla};
use world::{Block, Census, ChunkId, FieldId, FieldView, PlayerName, PlayerView, Rect, Trade};

mirror! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Read <-> client::Read {
        Field(a: FieldId), View(a: Rect), Watch(a: Rect),
        Changes { shard: ShardId, rect: Rect, seen: Slot, wait: bool }, Wallet(a: PlayerName), Player(a: PlayerName),
        Estate(a: PlayerName), Census(a: Block), Trades(a: PlayerName),
    }
}

impl Read {
    pub fn usual_level(&self) -> Level {
        client::Read::from(*self).usual_level()
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Success <- client::Success {
        Command { outcome: Outcome, receipt: Receipt }, Settled { outcome: Outcome, receipts: Vec<Receipt> },
        Trades { trades: Vec<Trade>, receipt: Receipt }, Field { field: FieldView, receipt: Receipt },
        View { fields: PackedFields, receipts: Vec<Receipt> }, Wallet { player: Option<PlayerView>, receipt: Receipt },
        Player { player: Option<PlayerView>, holdings: Holdings, receipts: Vec<Receipt> },
        Estate { chunks: Vec<(ChunkId, u16)>, receipts: Vec<Receipt> },
        Census { cells: Vec<(u16, Census)>, receipts: Vec<Receipt> }, Changed, Directory(a: Box<DirectoryAnswer>),
        Node(a: Box<NodeReport>), Shards(a: Vec<ReplicaReport>), Upgrade(a: Box<UpgradeReport>),
        Checksums(a: Vec<ReplicaChecksums>), Holdings(a: LedHoldings),
    }
}

impl Success {
    pub fn receipts(&self) -> &[Receipt] {
        match self {
            Self::Command { receipt, .. }
            | Self::Trades { receipt, .. }
            | Self::Field { receipt, .. }
            | Self::Wallet { receipt, .. } => std::slice::from_ref(receipt),
            Self::Settled { receipts, .. }
            | Self::View { receipts, .. }
            | Self::Player { receipts, .. }
            | Self::Estate { receipts, .. }
            | Self::Census { receipts, .. } => receipts,
            Self::Changed
            | Self::Directory(_)
            | Self::Node(_)
            | Self::Shards(_)
            | Self::Upgrade(_)
            | Self::Checksums(_)
            | Self::Holdings(_) => &[],
        }
    }

    #[must_use]
    pub fn in_brief(self) -> Self {
        match self {
            Self::Settled { outcome, receipts } => match (&outcome, receipts.last()) {
                (Outcome::Trade(_), _) | (_, None) => Self::Settled { outcome, receipts },
                (_, Some(&receipt)) => Self::Command { outcome, receipt },
            },
            other => other,
        }
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct FieldRead <- client::FieldRead {
        field: FieldView, receipt: Receipt,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct ViewRead <- client::ViewRead {
        fields: Vec<FieldView>, receipts: Vec<Receipt>,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct EstateRead <- client::EstateRead {
        chunks: Vec<(ChunkId, u16)>, receipts: Vec<Receipt>,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct CensusRead <- client::CensusRead {
        cells: Vec<(u16, Census)>, receipts: Vec<Receipt>,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct PlayerRead <- client::PlayerRead {
        player: Option<PlayerView>, holdings: Holdings, receipts: Vec<Receipt>,
    }
}

/// A result with its details. It dereferences to the result.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Detailed<T> {
    pub value: T,
    pub cheers: CheerCounts,
    pub sla: Option<SlaResult>,
}

impl<T> Detailed<T> {
    pub fn sla_rank(&self) -> Option<usize> {
        self.sla.as_ref()?.rank
    }
}

impl<T> From<T> for Detailed<T> {
    fn from(value: T) -> Self {
        Self { value, cheers: CheerCounts::NONE, sla: None }
    }
}

impl<T> Deref for Detailed<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Event <- client::Event {
        Changed { field: FieldView, receipt: Receipt }, Still { receipt: Receipt },
        Silent { shard: ShardId, error: Error },
    }
}

/// Wraps [`client::Watch`].
#[derive(Debug)]
pub struct Watch(pub(super) client::Watch);

impl Watch {
    pub fn rect(&self) -> Rect {
        self.0.rect()
    }

    pub async fn next(&mut self) -> Result<Event, Error> {
        convert::result(self.0.next().await)
    }
}

/// Something to submit: a command or a read.
#[derive(Clone, Copy, Debug)]
pub enum Job {
    Do(PlayerName, Command),
    Ask(Read, ReadOptions),
}

/// The result of one submission.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Completion {
    pub tag: u64,
    pub result: Result<Success, Failure>,
}

impl From<client::Completion> for Completion {
    fn from(client::Completion { tag, result }: client::Completion) -> Self {
        let failure = |error| match error {
            Error::Unavailable { applied, reason, missing, retry_after_ms } => {
                Failure::Unavailable { applied, reason, missing, retry_after_ms }
            }
            Error::NotAllowed { reason } => Failure::NotAllowed { reason },
            Error::Invalid { reason } => Failure::Invalid { reason },
            Error::Rejected(..) | Error::Closed => Failure::Invalid { reason: error.to_string() },
        };
        Self { tag, result: convert::result(result).map_err(failure) }
    }
}

/// Wraps [`client::Submitter`].
#[derive(Clone, Debug)]
pub struct Submitter(pub(super) client::Submitter);

impl Submitter {
    pub async fn submit(&self, player: PlayerName, command: Command, tag: u64) -> Result<(), Error> {
        Ok(self.0.submit(player, command.into(), tag).await?)
    }

    pub async fn submit_read(&self, read: Read, options: ReadOptions, tag: u64) -> Result<(), Error> {
        Ok(self.0.submit_read(read.into(), options, tag).await?)
    }

    pub async fn submit_with_sla(&self, read: Read, sla: Sla, tag: u64) -> Result<(), Error> {
        Ok(self.0.submit_with_sla(read.into(), sla, tag).await?)
    }

    pub async fn submit_all(&self, jobs: impl IntoIterator<Item = (Job, u64)>) -> Result<(), Error> {
        let upgrade = |(job, tag)| match job {
            Job::Do(player, command) => (client::Job::Do(player, command.into()), tag),
            Job::Ask(read, options) => (client::Job::Ask(read.into(), options), tag),
        };
        Ok(self.0.submit_all(jobs.into_iter().map(upgrade)).await?)
    }
}

/// Wraps [`client::Completions`].
#[derive(Debug)]
pub struct Completions(pub(super) client::Completions);

impl Completions {
    pub async fn recv(&mut self) -> Completion {
        self.0.recv().await.into()
    }

    pub async fn recv_many(&mut self, completions: &mut Vec<Completion>) -> usize {
        let mut arrived = Vec::new();
        let count = self.0.recv_many(&mut arrived).await;
        completions.extend(arrived.into_iter().map(Completion::from));
        count
    }
}
