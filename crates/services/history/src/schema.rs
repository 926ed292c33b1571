//! The tables of the feed's database. These types are stored data, and are encoded by position.
//! Version 0.3.0 ignores [`LINEAGE_KEY`], [`EPOCHS`], [`AGES`] and [`CONSUMER_TAGS`], and can still open the file.
//!
//! The index is partitioned by *segment*, a run of consecutive events. So a commit rewrites few pages however many players there are, and
//! expired entries are one range of keys.

use archive::{Lineage, Source};
use paxos::Slot;
use placement::ShardId;
use redb::TableDefinition;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::history::EventId;
use world::{ChunkId, EventKind, FeatureLevel, Millis, PlayerName, WorldEvent};
use xxhash_rust::xxh3::xxh3_64;

pub(crate) const FORMAT: u32 = 1;

/// The values of [`FORMAT_KEY`], [`HEAD_KEY`] and [`LINEAGE_KEY`].
pub(crate) const META: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("meta");
pub(crate) const FORMAT_KEY: &str = "format";
pub(crate) const HEAD_KEY: &str = "head";
pub(crate) const LINEAGE_KEY: &str = "lineage";
/// The rankings as of [`Head::ranked`]. It is large, so it has a table of its own.
pub(crate) const RANKINGS: TableDefinition<'_, (), &[u8]> = TableDefinition::new("rankings");
/// Each [`Row`] by its position.
pub(crate) const EVENTS: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("events");
/// See [`Term::key`].
pub(crate) const INDEX: TableDefinition<'_, u128, ()> = TableDefinition::new("index");
/// The position of each consumer that the service runs itself.
pub(crate) const CONSUMERS: TableDefinition<'_, &str, u64> = TableDefinition::new("consumers");
/// What each consumer has noted about itself.
pub(crate) const CONSUMER_TAGS: TableDefinition<'_, &str, &str> = TableDefinition::new("consumer_tags");
/// The id of each epoch, by the position of its first event.
pub(crate) const EPOCHS: TableDefinition<'_, u64, u64> = TableDefinition::new("epochs");
/// The end of the feed, by the service's total running time in milliseconds.
pub(crate) const AGES: TableDefinition<'_, u64, u64> = TableDefinition::new("ages");

const OFFSET_BITS: u32 = 16;
/// The number of events in a segment.
pub(crate) const SEGMENT: u64 = 1 << OFFSET_BITS;

/// The state of a feed, which every commit replaces.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Head {
    /// A random number, by which cursors of other feeds are recognised.
    pub id: u64,
    /// The world, once it had a base.
    pub source: Option<Source>,
    /// Whether the world's store has a whole base that belongs to these events.
    pub has_base: bool,
    /// The positions of the oldest event that is kept, and of the next.
    pub first: u64,
    pub next: u64,
    /// The stored rankings count the events before this position. It is never below `first`.
    pub ranked: u64,
    /// The last slot of each shard whose events are stored.
    pub published: BTreeMap<ShardId, Slot>,
    /// The boots of the nodes that those slots came from. It is stored under [`LINEAGE_KEY`].
    #[serde(skip)]
    pub lineage: Lineage,
    /// The highest feature level of any log so far. It is stored with the lineage.
    #[serde(skip)]
    pub level: FeatureLevel,
}

/// A stored event.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Row {
    pub id: EventId,
    pub time: Millis,
    /// When it was stored, by the wall clock.
    pub stored: Millis,
    pub event: WorldEvent,
}

impl Row {
    /// A shard whose clock is ahead must not begin a new week for everybody.
    pub fn ranking_time(&self) -> Millis {
        self.time.min(self.stored)
    }
}

/// Something by which events are looked up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Term {
    Gap,
    Player(PlayerName),
    Inbox(PlayerName),
    Chunk(ChunkId),
}

impl Term {
    /// The terms of an event.
    pub fn of(event: &WorldEvent) -> impl Iterator<Item = Self> {
        let (gap, chunk) =
            ((event.kind == EventKind::Gap).then_some(Self::Gap), event.field.map(|field| Self::Chunk(field.chunk())));
        [gap, chunk, event.player.map(Self::Player), event.other.map(Self::Player), event.recipient().map(Self::Inbox)]
            .into_iter()
            .flatten()
    }

    /// The key of the event at `position`: its segment, this term, and its offset. Names are hashed, so a reader checks the event too.
    pub fn key(self, position: u64) -> u128 {
        let (tag, value) = match self {
            Self::Gap => (0_u8, 0),
            Self::Player(player) => (1, xxh3_64(player.as_bytes())),
            Self::Inbox(player) => (2, xxh3_64(player.as_bytes())),
            Self::Chunk(chunk) => (3, chunk.pack().into()),
        };
        u128::from(position / SEGMENT) << 88
            | u128::from(tag) << 80
            | u128::from(value) << OFFSET_BITS
            | u128::from(position % SEGMENT)
    }

    /// The position in a key.
    pub fn position(key: u128) -> u64 {
        u64::try_from((key >> 88 << OFFSET_BITS) | (key % u128::from(SEGMENT))).expect("56 bits remain")
    }
}
