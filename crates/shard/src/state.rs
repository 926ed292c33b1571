//! Everything that apply reads or writes. Only chosen slots change it: a batch through [`State::apply`], a stop through
//! [`State::configure`].

mod packed;
mod reshaping;
mod sealing;

use packed::Packed;
pub use reshaping::{Born, Due, Frozen, Half, Reshaped, goes_along};

use crate::batch::{Batch, Genesis, Item};
use crate::refusals::MOVED;
use crate::requests::{Place, Requests, Verdict};
use crate::shares::CROWDED;
use bytes::Bytes;
use paxos::{Configuration, Recovered, Slot, Value};
use placement::{Ended, JobId, ShardId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use wire::codec::{self, CodecError};
use wire::{ClientId, Directory, Order, OrderError, Refusal, RequestNo, Ticket};
use world::land::{PageError, PageKey, Readiness};
use world::{Asker, Bucket, ChunkId, Concluded, FeatureLevel, FieldId, Land, Mark, Millis, Outcome, Run, Shift};

/// The keys of the request table's pages begin with this byte, above those of all the land's pages.
const CLIENT_TAG: u8 = 0xC0;
/// The key of the directory's page.
const DIRECTORY_TAG: u8 = 0xD0;
/// The format of the head while the log is at the first feature level.
const FIRST_HEAD: u32 = 3;
/// The same format, followed by the log's level.
const LEVELLED_HEAD: u32 = 4;

/// How a checkpoint differs from the one before: a cut at one slot of everything that apply uses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cut {
    /// Everything up to here is in it.
    pub slot: Slot,
    /// The small part that every checkpoint writes anew.
    pub head: Bytes,
    /// Pages that changed since the last cut; `None` for one that is gone.
    pub pages: Vec<(Bytes, Option<Bytes>)>,
    /// What must be stored together with it, if the shard was split or merged at this slot.
    pub reshaped: Option<Reshaped>,
}

/// A checkpoint as it comes back from the store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stored {
    /// Everything up to here is in it.
    pub slot: Slot,
    /// The head.
    pub head: Bytes,
    /// All pages but the chunks'.
    pub pages: Vec<(Bytes, Bytes)>,
    /// The chunks' pages, which stay on the disk until they are needed: the key of each, and what [`PageKey::needed`] leaves of it.
    pub chunks: Vec<(Bytes, Bytes)>,
}

/// A checkpoint that this version cannot use.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The head or a client's page cannot be decoded.
    #[error("{0}")]
    Codec(#[from] CodecError),
    /// A page of the land was refused.
    #[error("{0}")]
    Page(#[from] PageError),
    /// The head has the format of another version.
    #[error("the checkpoint has format {found}; this program reads {FIRST_HEAD} and {LEVELLED_HEAD}")]
    Version {
        /// The version found.
        found: u32,
    },
    /// A page whose key is too short or too long for a client's.
    #[error("a client's page has a key of {0} bytes")]
    ClientKey(usize),
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Head {
    version: u32,
    log_time: Millis,
    genesis: Option<Box<Genesis>>,
    configuration: Option<Box<Configuration>>,
    since: Slot,
    /// Not written at the first level, so that the first release reads it.
    #[serde(default, skip_serializing_if = "is_first")]
    level: FeatureLevel,
    /// Likewise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    checksum: Option<u64>,
    /// Likewise.
    #[serde(default, skip_serializing_if = "Past::is_empty")]
    past: Past,
}

/// What has become of a shard's range since it began.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Past {
    /// Whether the shard was ever split. Then its log may hold what belongs to the other one.
    split: bool,
    /// The shards that have ended and were a part of this one.
    ended: Ended,
    /// The slot from which on the shard changes no more, because it is about to be a part of the one before it.
    frozen: Option<Slot>,
}

impl Past {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks like this")]
fn is_first(level: &FeatureLevel) -> bool {
    *level == FeatureLevel::FIRST
}

/// The result of one item, for the client or node that waits for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effected {
    /// A command that was carried out or rejected by the rules, and how it changes the census.
    Outcome(Outcome, Option<Shift>),
    /// A command that had been applied before, with its outcome then, and where that was decided if not here.
    Repeated(Outcome, Vec<Place>),
    /// An errand from another shard, and what became of it; `None` if it had ended long ago.
    Ran(Option<Box<Run>>),
    /// An errand of this shard has ended; `None` if that was known.
    Concluded(Option<Box<Concluded>>),
    /// A command that was not applied.
    Refused(Refusal),
    /// An order for the directory, which was carried out (perhaps as this job) or refused.
    Ordered(Result<Option<JobId>, OrderError>),
    /// Any other item.
    Internal,
}

impl Effected {
    /// The fields that were changed, and whether a player has gained or lost them.
    pub fn changes(&self) -> impl Iterator<Item = (FieldId, Option<Shift>)> {
        let (one, many) = match self {
            Self::Outcome(Outcome::Done { field, .. }, shift) => (Some((field.field, *shift)), &[][..]),
            Self::Ran(Some(run)) => (None, &run.changes[..]),
            _ => (None, &[][..]),
        };
        one.into_iter().chain(many.iter().copied())
    }
}

/// The replicated state of one shard.
#[derive(Debug, Default)]
pub struct State {
    genesis: Option<Box<Genesis>>,
    land: Option<Land>,
    requests: Requests,
    log_time: Millis,
    /// The configuration after the last applied stop; `None` before the first.
    configuration: Option<Box<Configuration>>,
    /// The slot of that stop.
    since: Slot,
    /// The log's feature level: what the log may hold, and how it is applied.
    level: FeatureLevel,
    /// See `sealing`.
    checksum: Option<u64>,
    /// The cluster's directory, if this shard holds it.
    directory: Directory,
    /// Whether the directory has changed since the last cut.
    directory_changed: bool,
    /// How many bytes and pages the last cut had: the next one is about as large.
    cut_size: (usize, usize),
    past: Past,
    /// What follows the batch that is being applied.
    due: Option<Due>,
}

/// A checkpoint as a state, for a replica to go on from. Where there is much land this takes a while, so it is not done where players wait.
#[derive(Debug)]
pub struct Restored {
    /// Everything up to here is in it.
    pub slot: Slot,
    pub(crate) state: State,
}

impl Restored {
    /// The state itself.
    pub fn state(&self) -> &State {
        &self.state
    }

    /// The same, to keep.
    pub fn into_state(self) -> State {
        self.state
    }

    /// Restores the state.
    pub fn new(stored: &Stored) -> Result<Self, RestoreError> {
        Ok(Self { slot: stored.slot, state: State::restore(stored)? })
    }
}

/// What a shard was born with, according to its checkpoint or else its log, and whether it was split since; `None` if neither
/// says so yet.
pub fn born_with(stored: Option<&Stored>, recovered: &Recovered) -> Result<Option<(Genesis, bool)>, CodecError> {
    if let Some(stored) = stored {
        let head: Head = codec::decode("checkpoint's head", &stored.head)?;
        return Ok(head.genesis.map(|genesis| (*genesis, head.past.split)));
    }
    for (_, value) in recovered.entries.values() {
        let Value::Command(bytes) = value else { continue };
        for item in Batch::decode(bytes)?.items {
            if let Item::Genesis(genesis) = item {
                return Ok(Some((*genesis, false)));
            }
        }
        // The genesis is in the very first batch.
        break;
    }
    Ok(None)
}

impl State {
    /// Restores a state from its checkpoint.
    pub fn restore(stored: &Stored) -> Result<Self, RestoreError> {
        let head: Head = codec::decode("checkpoint's head", &stored.head)?;
        if ![FIRST_HEAD, LEVELLED_HEAD].contains(&head.version) {
            return Err(RestoreError::Version { found: head.version });
        }
        let mut requests = Requests::default();
        let mut directory = Directory::default();
        let mut pages = Vec::new();
        for (key, page) in &stored.pages {
            if key[..] == [DIRECTORY_TAG] {
                directory = codec::decode("directory", page)?;
                continue;
            }
            if let Some((&CLIENT_TAG, id)) = key.split_first() {
                let id = <[u8; 16]>::try_from(id).map_err(|_| RestoreError::ClientKey(key.len()))?;
                requests.restore(ClientId(u128::from_be_bytes(id)), page)?;
            } else {
                pages.push((PageKey::from_bytes(key)?, &page[..]));
            }
        }
        let mut chunks = Vec::with_capacity(stored.chunks.len());
        for (key, begin) in &stored.chunks {
            if let PageKey::Chunk(chunk) = PageKey::from_bytes(key)? {
                chunks.push((chunk, &begin[..]));
            }
        }
        let land = match &head.genesis {
            Some(genesis) => {
                let (pages, chunks) = (pages.into_iter(), chunks.into_iter());
                let mut land = Land::restore(genesis.seed, genesis.rules.clone(), pages, chunks)?;
                land.raise(head.level);
                Some(land)
            }
            None => None,
        };
        let Head { genesis, log_time, configuration, since, level, checksum, past, .. } = head;
        let directory_changed = false;
        Ok(Self {
            genesis,
            land,
            requests,
            log_time,
            configuration,
            since,
            level,
            checksum,
            directory,
            directory_changed,
            cut_size: (0, 0),
            past,
            due: None,
        })
    }

    /// The land, once the shard's first item is applied.
    pub fn land(&self) -> Option<&Land> {
        self.land.as_ref()
    }

    /// The cluster's directory; empty if another shard holds it.
    pub fn directory(&self) -> &Directory {
        &self.directory
    }

    /// What the shard was born with.
    pub fn genesis(&self) -> Option<&Genesis> {
        self.genesis.as_deref()
    }

    /// The maximum of the leaders' times over the applied prefix.
    pub fn log_time(&self) -> Millis {
        self.log_time
    }

    /// The feature level that the log is at. Only an item of the log raises it, so every replica does the same with an
    /// item, whatever its program is capable of.
    pub fn level(&self) -> FeatureLevel {
        self.level
    }

    /// Whether this shard holds `bucket`.
    pub fn holds(&self, bucket: Bucket) -> bool {
        self.genesis.as_ref().is_some_and(|genesis| (genesis.buckets.0..=genesis.buckets.1).contains(&bucket))
    }

    /// What the request table would say of a command if it were applied now.
    pub fn judge(&self, ticket: &Ticket) -> Verdict {
        self.requests.judge(ticket, self.log_time)
    }

    /// Whether the request table is crowded, and the command would add a client to it.
    pub fn is_pressed_by(&self, ticket: &Ticket) -> bool {
        self.requests.clients() >= CROWDED && !self.requests.knows(ticket.client)
    }

    /// Where else the repeated outcome of a command was decided.
    pub fn places(&self, ticket: &Ticket) -> Vec<Place> {
        self.requests.places(ticket)
    }

    /// The chunks that must come from the disk before `batch` can be applied.
    pub fn missing(&self, batch: &Batch) -> BTreeSet<ChunkId> {
        let chunks = || {
            batch.items.iter().filter_map(|item| match item {
                Item::Client(envelope) => envelope.command.chunk(),
                Item::Errand(errand) => errand.chore.chunk(),
                Item::Genesis(_)
                | Item::Receive(_)
                | Item::Settle { .. }
                | Item::Raise(_)
                | Item::Order(_)
                | Item::Report(..)
                | Item::Rules(_)
                | Item::Bargain(..)
                | Item::Purchase(..)
                | Item::Split(..)
                | Item::Freeze
                | Item::Absorb(..)
                | Item::GiveUp(_) => None,
            })
        };
        let Some(land) = &self.land else { return BTreeSet::new() };
        // Nearly always nothing is missing.
        if !chunks().any(|chunk| land.readiness(chunk) == Readiness::Stored) {
            return BTreeSet::new();
        }
        self.not_here(chunks())
    }

    /// Which of `chunks`, all needed at one time, must come from the disk. The others stay in memory until those have come.
    pub fn not_here(&self, chunks: impl Iterator<Item = ChunkId>) -> BTreeSet<ChunkId> {
        let Some(land) = &self.land else { return BTreeSet::new() };
        chunks.inspect(|chunk| land.keep(*chunk)).filter(|chunk| self.is_stored(*chunk)).collect()
    }

    /// Whether `chunk` is in the store and not in memory.
    pub fn is_stored(&self, chunk: ChunkId) -> bool {
        self.land.as_ref().is_some_and(|land| land.readiness(chunk) == Readiness::Stored)
    }

    /// Takes a chunk's page from the disk.
    pub fn load_chunk(&mut self, chunk: ChunkId, page: &[u8]) -> Result<(), PageError> {
        match &mut self.land {
            Some(land) if land.readiness(chunk) == Readiness::Stored => land.load_chunk(chunk, page),
            _ => Ok(()),
        }
    }

    /// Evicts chunks that were not used lately until about `bytes` bytes are free; returns how many it has evicted.
    pub fn evict_cold(&mut self, bytes: usize) -> usize {
        self.land.as_mut().map_or(0, |land| land.evict_cold(bytes))
    }

    /// Applies the batch that was chosen at `slot`, whose chunks are all here; returns the result of each item.
    pub fn apply(&mut self, slot: Slot, batch: Batch) -> Vec<Effected> {
        if self.past.frozen.is_some() {
            return batch.items.iter().map(|_| Effected::Refused(MOVED)).collect();
        }
        self.log_time = self.log_time.max(batch.time);
        if let Some(land) = &mut self.land {
            land.begin(slot.0);
        }
        self.requests.prune(self.log_time);
        batch.items.into_iter().map(|item| self.apply_item(item)).collect()
    }

    /// The checksum of everything applied; `None` before feature level 2.
    pub fn checksum(&self) -> Option<u64> {
        self.checksum
    }

    fn apply_item(&mut self, item: Item) -> Effected {
        let now = self.log_time;
        if self.past.split && self.is_elsewhere(&item) {
            return Effected::Refused(MOVED);
        }
        if let Item::Genesis(genesis) = item {
            // A second leader may have proposed it too; the first one counts.
            if self.genesis.is_none() {
                let land = self.land.insert(Land::new(genesis.seed, genesis.rules.clone()));
                land.raise(self.level);
                self.genesis = Some(genesis);
            }
            return Effected::Internal;
        }
        if let Item::Raise(level) = item {
            self.level = self.level.max(level);
            if let Some(land) = &mut self.land {
                land.raise(self.level);
            }
            if self.level >= FeatureLevel::LEVELLED {
                self.checksum.get_or_insert(0);
            }
            return Effected::Internal;
        }
        let Some(land) = &mut self.land else {
            return Effected::Refused(Refusal::NotLeader { leader: None });
        };
        match item {
            Item::Client(envelope) => {
                let (ticket, command) = (envelope.ticket(), envelope.command);
                self.apply_once(ticket, |land, asker| land.apply_for(asker, now, &ticket.player, &command))
            }
            Item::Bargain(ticket, bargain) => {
                self.apply_once(ticket, |land, asker| land.bargain(asker, now, ticket.player, &bargain))
            }
            Item::Purchase(ticket, purchase) => {
                self.apply_once(ticket, |land, asker| land.purchase(asker, now, ticket.player, purchase))
            }
            Item::Receive(payment) => {
                land.receive(&payment);
                Effected::Internal
            }
            Item::Settle { bucket, player, seq } => {
                land.settle(bucket, &player, seq);
                Effected::Internal
            }
            Item::Errand(errand) => Effected::Ran(land.run(now, &errand).map(Box::new)),
            Item::Report(report, shard, slot) => {
                let concluded = land.conclude(&report, Mark(shard.0, slot.0));
                self.conclude(concluded)
            }
            Item::GiveUp(deal) => {
                let concluded = land.give_up(deal);
                self.conclude(concluded)
            }
            Item::Rules(rules) => {
                if rules.version > land.rules().version {
                    land.adopt((*rules).clone());
                    // A checkpoint restores the land with these.
                    self.genesis.as_mut().expect("where there is land").rules = *rules;
                }
                Effected::Internal
            }
            Item::Order(order) => {
                if let (Order::Rules(next), None) = (&*order, self.directory.rules())
                    && let Err(error) = land.rules().check_successor(next)
                {
                    return Effected::Ordered(Err(error.into()));
                }
                self.directory_changed = true;
                Effected::Ordered(self.directory.apply(now, *order))
            }
            Item::Split(first, configuration) => {
                let number = self.configuration.as_ref().map_or(0, |now| now.number);
                let begins = self.genesis.as_ref().map(|genesis| genesis.buckets.0);
                let inside = begins.is_some_and(|begins| begins < first) && self.holds(first);
                if configuration.number == number && inside && self.due.is_none() {
                    self.due = Some(Due::Split(first, configuration));
                }
                Effected::Internal
            }
            Item::Freeze => {
                // (The world's first bucket has no shard before it.)
                if !self.holds(Bucket(0)) {
                    self.due.get_or_insert(Due::Freeze);
                }
                Effected::Internal
            }
            Item::Absorb(shard, _) => {
                // This goes before any other change of the kind, since the other shard is here: see `wants`.
                if self.is_next(shard) {
                    self.due = Some(Due::Absorb(shard));
                }
                Effected::Internal
            }
            Item::Genesis(_) | Item::Raise(_) => unreachable!("handled above"),
        }
    }

    /// Remembers the outcome of a command that has ended with an errand, for a client that asks again.
    fn conclude(&mut self, concluded: Option<Concluded>) -> Effected {
        if let Some(Concluded { ended: Some((asker, _, outcome, marks)), .. }) = &concluded {
            let places = marks.iter().map(|Mark(shard, slot)| (ShardId(*shard), Slot(*slot)));
            let (client, number) = (ClientId(asker.0), RequestNo(asker.1));
            self.requests.conclude(client, number, outcome.clone(), places.collect());
        }
        Effected::Concluded(concluded.map(Box::new))
    }

    /// Applies a client's request, unless that was done before.
    fn apply_once(&mut self, ticket: Ticket, apply: impl FnOnce(&mut Land, Asker) -> Outcome) -> Effected {
        let now = self.log_time;
        let Some(land) = &mut self.land else { return Effected::Refused(Refusal::NotLeader { leader: None }) };
        match self.requests.judge(&ticket, now) {
            Verdict::Fresh => {
                let outcome = apply(land, Asker(ticket.client.0, ticket.number.0));
                self.requests.record(&ticket, now, outcome.clone());
                let shift = match &outcome {
                    Outcome::Done { deed, field } => Shift::of(*deed, &ticket.player, field.owner.as_ref()),
                    Outcome::Registered { .. }
                    | Outcome::Rejected(_)
                    | Outcome::Trade(_)
                    | Outcome::UnderWay(_)
                    | Outcome::Agreed => None,
                };
                Effected::Outcome(outcome, shift)
            }
            Verdict::Repeat(outcome) => Effected::Repeated(outcome, self.requests.places(&ticket)),
            Verdict::Forgotten => Effected::Refused(Refusal::Forgotten),
            Verdict::Expired => Effected::Refused(Refusal::Expired { log_time: now }),
            Verdict::TooFarAhead => Effected::Refused(Refusal::TooFarAhead { log_time: now }),
            Verdict::Full => Effected::Refused(Refusal::Overloaded { retry_after_ms: 1_000 }),
        }
    }

    /// Whether an item is about land that went to another shard: it was proposed before the leader knew of the split.
    fn is_elsewhere(&self, item: &Item) -> bool {
        let bucket = self.land.as_ref().and_then(|land| item.bucket(land.seed()));
        bucket.is_some_and(|bucket| !self.holds(bucket))
    }

    /// Applies the stop chosen at `slot`.
    pub fn configure(&mut self, slot: Slot, next: Box<Configuration>) {
        (self.configuration, self.since) = (Some(next), slot);
    }

    /// The last stop applied, or 0.
    pub fn since(&self) -> Slot {
        self.since
    }

    /// The configuration that follows what is applied; `None` if it is still the one that the shard began with.
    pub fn configuration(&self) -> Option<&Configuration> {
        self.configuration.as_deref()
    }

    /// What has changed since the last cut. `slot` is the last one applied.
    pub fn cut(&mut self, slot: Slot) -> Cut {
        let (genesis, configuration) = (self.genesis.clone(), self.configuration.clone());
        let (level, log_time, since) = (self.level, self.log_time, self.since);
        let version = if is_first(&level) { FIRST_HEAD } else { LEVELLED_HEAD };
        let checksum = self.checksum;
        let past = self.past.clone();
        let head = Head { version, log_time, genesis, configuration, since, level, checksum, past };
        let mut pages = Packed::about_as(self.cut_size);
        if let Some(land) = &mut self.land {
            land.drain_changes(|key, page| pages.push(|bytes| key.write(bytes), page));
        }
        for (client, page) in self.requests.take_changes() {
            let key = |bytes: &mut Vec<u8>| {
                bytes.push(CLIENT_TAG);
                bytes.extend_from_slice(&client.0.to_be_bytes());
            };
            pages.push(key, page.as_deref());
        }
        if std::mem::take(&mut self.directory_changed) {
            pages.push(|bytes| bytes.push(DIRECTORY_TAG), Some(&codec::encode(&self.directory)));
        }
        self.cut_size = pages.size();
        Cut { slot, head: codec::encode(&head), pages: pages.into_pages(), reshaped: None }
    }
}
