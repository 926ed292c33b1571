//! What a [`Feed`](crate::Feed) needs of the place where it is kept. Calls block.

use crate::error::Error;
pub use crate::rankings::{Filled, Rankings, Scores};
pub use crate::retention::Ages;
use crate::retention::RetentionChoice;
pub use crate::row::Row;
pub use crate::scoring::{Points, Span};
pub use crate::segment::Segment;
pub use crate::terms::{Found, Lookup, MAX_FOUND, Term};
use archive::{Lineage, Source};
use paxos::Slot;
use placement::ShardId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt::Debug;
use world::FeatureLevel;

/// The durable part of a feed. One thread of one process commits, and any number read.
pub trait Store: Debug + Send + Sync {
    /// Everything but the events, as of one moment. The rankings are empty unless they are asked for.
    fn load(&self, with_rankings: bool) -> Result<Loaded, Error>;

    /// Where the feed stands now; `None` if no other process can change it.
    fn tip(&self) -> Result<Option<Tip>, Error>;

    /// Stores all of `commit` durably, or nothing.
    fn commit(&self, commit: &Commit<'_>) -> Result<(), Error>;

    /// Frees some of the space of the events before `first`, which have expired.
    fn reclaim(&self, first: u64) -> Result<(), Error>;

    /// Whether each commit stores the points of its events, so that the rankings never need those events again.
    fn counts_points(&self) -> bool {
        false
    }

    /// The events at these ascending positions, except those that are reclaimed.
    fn rows(&self, positions: &[u64]) -> Result<Vec<StoredRow>, Error>;

    /// Searches the stored index, with bounded work.
    fn find(&self, lookup: &Lookup<'_>) -> Result<Found, Error>;

    /// The saved consumers, by name.
    fn consumers(&self) -> Result<BTreeMap<String, Consumer>, Error>;

    /// Saves a consumer. Any thread of the committing process may.
    fn save_consumer(&self, name: &str, consumer: &Consumer) -> Result<(), Error>;

    /// The saved limits.
    fn retention(&self) -> Result<RetentionChoice, Error>;

    /// Saves the limits that `choice` has, and keeps the others. Any process may.
    fn save_retention(&self, choice: RetentionChoice) -> Result<(), Error>;
}

/// The state of a feed, which every commit replaces. The type is encoded by position, and a store keeps the skipped fields beside it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Head {
    /// A random number, by which cursors of other feeds are recognised.
    pub id: u64,
    /// The world, once it had a base.
    pub source: Option<Source>,
    /// Whether the world's store has a whole base that belongs to these events.
    pub has_base: bool,
    /// The position of the oldest event that is kept.
    pub first: u64,
    /// The position of the next event.
    pub next: u64,
    /// The rankings were last stored whole at this position. It is never below `first`.
    pub ranked: u64,
    /// The last slot of each shard whose events are stored.
    pub published: BTreeMap<ShardId, Slot>,
    /// The boots of the nodes that those slots came from.
    #[serde(skip)]
    pub lineage: Lineage,
    /// The highest feature level of any log so far.
    #[serde(skip)]
    pub level: FeatureLevel,
    /// See [`Tip::revision`].
    #[serde(skip)]
    pub revision: u64,
    /// The names of the crops, for those who read the store without a rule book.
    #[serde(skip)]
    pub crops: Vec<String>,
}

/// What a reader checks to see whether another process has changed the feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tip {
    /// The id of the last epoch. While it stays the same, a position has the same event.
    pub epoch: u64,
    /// While it stays the same, only events change the rankings.
    pub revision: u64,
    /// See [`Head::first`].
    pub first: u64,
    /// See [`Head::next`].
    pub next: u64,
}

impl Tip {
    /// Whether events were only appended or dropped since `earlier`.
    pub(crate) fn extends(self, earlier: Self) -> bool {
        (self.epoch, self.revision) == (earlier.epoch, earlier.revision)
            && self.first >= earlier.first
            && self.next >= earlier.next
    }
}

/// The result of [`Store::load`].
#[derive(Debug)]
pub struct Loaded {
    /// The head.
    pub head: Head,
    /// The rankings.
    pub rankings: Rankings,
    /// `rankings` count the events before this position.
    pub counted: u64,
    /// The id of each epoch, by the position of its first event.
    pub epochs: BTreeMap<u64, u64>,
    /// The marks.
    pub ages: Ages,
    /// Whether the store indexes only [`Commit::segments`], and not every row.
    pub indexes_segments: bool,
}

/// One transaction.
#[derive(Clone, Copy, Debug)]
pub struct Commit<'a> {
    /// The new head.
    pub head: &'a Head,
    /// The new events, which end at `head.next`.
    pub rows: &'a [Row],
    /// The segments that they complete.
    pub segments: &'a [Segment],
    /// Replaces the rankings. They count `rows` already.
    pub rankings: Option<&'a Rankings>,
    /// Replaces the epochs.
    pub epochs: Option<&'a BTreeMap<u64, u64>>,
    /// New marks. If there are any, the earlier marks up to position `head.first` are dropped.
    pub marks: &'a [(u64, u64)],
    /// The threads that may encode the rows.
    pub workers: Option<&'a dyn archive::Workers>,
}

impl<'a> Commit<'a> {
    /// Changes only the head.
    pub fn of(head: &'a Head) -> Self {
        Self { head, rows: &[], segments: &[], rankings: None, epochs: None, marks: &[], workers: None }
    }

    /// The position of the first of `rows`.
    pub fn start(&self) -> u64 {
        self.head.next - self.rows.len() as u64
    }
}

/// An event that was read.
#[derive(Debug)]
pub struct StoredRow {
    /// Its position.
    pub position: u64,
    /// The event.
    pub row: Row,
    /// Its encoded size.
    pub bytes: usize,
}

/// What is saved of a consumer that the service runs itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Consumer {
    /// The position after the last event that it has handled.
    pub position: u64,
    /// Tells the consumer from a later one of the same name. It is empty if version 0.3.0 has saved the position.
    pub tag: String,
}

/// Passes the events at `positions` to `visit`, some thousands at a time.
pub(crate) fn scan(
    store: &dyn Store,
    positions: std::ops::Range<u64>,
    visit: &mut dyn FnMut(Vec<StoredRow>) -> Result<(), Error>,
) -> Result<(), Error> {
    const BATCH: usize = 16_384;
    for start in positions.clone().step_by(BATCH) {
        visit(store.rows(&(start..positions.end).take(BATCH).collect::<Vec<_>>())?)?;
    }
    Ok(())
}
