//! The log items that the game applies, and what the engine must know of each to route and gate it.

use intershard::{Errand, EstateReport, EstateReportId, Payment, Report};
use paxos::Slot;
use placement::ShardId;
use primitives::{Bucket, ChunkId, FeatureLevel, FieldId, PlayerName, WorldSeed};
use wire::{Envelope, Ticket};
use world::ErrandId;

/// A slot in the log of some shard.
pub type ShardSlot = (ShardId, Slot);

/// A log item that is addressed to the game.
#[derive(Clone, Copy, Debug)]
pub enum Input<'a> {
    /// A command, an action or a cheer.
    Write(&'a Envelope),
    /// Another shard pays into a wallet here.
    Payment(&'a Payment),
    /// The payment with this number, from this bucket to this player, has arrived.
    PaymentAck(Bucket, &'a PlayerName, u64),
    /// Another shard's errand.
    Errand(&'a Errand),
    /// The report of an errand of this shard, and the slot that decided it.
    Report(&'a Report, ShardSlot),
    /// A transaction has timed out.
    Abort(&'a ErrandId),
    /// A chunk's shard reports to the estate index here.
    Estate(&'a EstateReport),
    /// The estate index has this report of a chunk here.
    EstateAck(&'a EstateReport),
    /// Reports the owners of a chunk from before the estate index.
    Backfill(ChunkId),
    /// Many of [`Input::Estate`].
    Estates(&'a [EstateReport]),
    /// Many of [`Input::EstateAck`], ascending.
    EstateAcks(&'a [EstateReportId]),
}

impl<'a> Input<'a> {
    /// The ticket of a player's command. The game deduplicates every other input itself.
    pub fn ticket(self) -> Option<&'a Ticket> {
        if let Self::Write(envelope) = self { envelope.ticket() } else { None }
    }

    /// The lowest feature level whose log may hold the input.
    pub fn since(self) -> FeatureLevel {
        match self {
            Self::Write(envelope) => envelope.since(),
            Self::Errand(errand) => errand.since(),
            Self::Report(report, _) => report.since(),
            Self::Payment(_) | Self::PaymentAck(..) => FeatureLevel::FIRST,
            Self::Abort(_) => FeatureLevel::SECOND,
            Self::Estate(_) | Self::EstateAck(_) | Self::Backfill(_) => FeatureLevel::FOURTH,
            Self::Estates(_) | Self::EstateAcks(_) => FeatureLevel::FIFTH,
        }
    }

    /// The bucket whose shard applies the input. Of several buckets it is the highest, which a split takes away first.
    pub fn bucket(self, seed: WorldSeed) -> Bucket {
        let home = |player| Bucket::of_player(seed, player);
        match self {
            Self::Write(envelope) => envelope.bucket(seed),
            Self::Payment(payment) => home(&payment.player),
            Self::PaymentAck(bucket, ..) => bucket,
            Self::Errand(errand) => errand.chore.site().bucket(seed),
            Self::Report(Report { id, .. }, _) | Self::Abort(id) => home(&id.player),
            Self::Estate(report) => home(&report.player),
            Self::EstateAck(&EstateReport { chunk, .. }) | Self::Backfill(chunk) => Bucket::of_chunk(seed, chunk),
            Self::Estates(reports) => reports.iter().map(|report| home(&report.player)).fold(Bucket(0), Bucket::max),
            Self::EstateAcks(ids) => ids.iter().map(|id| Bucket::of_chunk(seed, id.0)).fold(Bucket(0), Bucket::max),
        }
    }

    /// The reports that the input adds to the estate index.
    pub(crate) fn estate_reports(self) -> &'a [EstateReport] {
        if let Self::Estate(report) = self {
            return std::slice::from_ref(report);
        }
        if let Self::Estates(reports) = self { reports } else { &[] }
    }

    /// The size of the documents, results and lists in the input. Everything else in an input is small.
    #[inline]
    pub(crate) fn payload_bytes(self) -> usize {
        match self {
            Self::Write(envelope) => envelope.payload_bytes(),
            Self::Errand(errand) => errand.chore.payload_bytes(),
            Self::Estates(reports) => size_of_val(reports),
            Self::EstateAcks(ids) => size_of_val(ids),
            Self::Payment(_)
            | Self::PaymentAck(..)
            | Self::Report(..)
            | Self::Abort(_)
            | Self::Estate(_)
            | Self::EstateAck(_)
            | Self::Backfill(_) => 0,
        }
    }

    /// The chunk that must be in memory when the input is applied.
    pub(crate) fn chunk(self) -> Option<ChunkId> {
        match self {
            Self::Write(envelope) => envelope.chunk(),
            Self::Errand(errand) => errand.chore.chunk(),
            Self::Backfill(chunk) => Some(chunk),
            Self::Estate(_)
            | Self::EstateAck(_)
            | Self::Payment(_)
            | Self::PaymentAck(..)
            | Self::Report(..)
            | Self::Abort(_)
            | Self::Estates(_)
            | Self::EstateAcks(_) => None,
        }
    }

    /// The field that a player's command or an errand changes.
    pub(crate) fn field(self) -> Option<FieldId> {
        match self {
            Self::Write(envelope) => envelope.command()?.field(),
            Self::Errand(errand) => errand.chore.field(),
            Self::Backfill(_)
            | Self::Estate(_)
            | Self::EstateAck(_)
            | Self::Payment(_)
            | Self::PaymentAck(..)
            | Self::Report(..)
            | Self::Abort(_)
            | Self::Estates(_)
            | Self::EstateAcks(_) => None,
        }
    }
}
