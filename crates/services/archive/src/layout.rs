//! The files of an archive, and the types that they store.
//!
//! | path | content |
//! |---|---|
//! | `ARCHIVE` | no data; creating it twice tests create-if-absent |
//! | `records/000000/000/001`, ... | one [`Record`] each, numbered from 1 without a gap |
//! | `pages/START-WRITER-N` | a pack: compressed blocks of checkpoint pages |
//! | `pruned/N` | no data; the records before N were pruned |
//!
//! These types are stored data. Fields are encoded by position, so only trailing fields with a default can be added.

use crate::lineage::ClusterBoots;
use bytes::Bytes;
use paxos::{Slot, Value};
use placement::{ClusterId, ShardId, WorldId};
use serde::{Deserialize, Serialize};
use world::{Millis, WorldSeed};

/// The file that every archive has from its beginning.
pub const MARKER: &str = "ARCHIVE";
pub(crate) const RECORDS: &str = "records";
pub(crate) const PACKS: &str = "pages";
pub(crate) const PRUNED: &str = "pruned";

/// Folders have at most this many entries, so that finding the last record takes three short listings.
pub(crate) const FOLDER_SIZE: u64 = 1_000;

pub(crate) fn record_folder(number: u64) -> String {
    let folder = number / FOLDER_SIZE;
    format!("{RECORDS}/{:06}/{:03}", folder / FOLDER_SIZE, folder % FOLDER_SIZE)
}

pub(crate) fn record_path(number: u64) -> String {
    format!("{}/{:03}", record_folder(number), number % FOLDER_SIZE)
}

/// One link of the chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    /// The checksum of the previous record's file; 0 in the first record.
    pub previous: u64,
    /// A random number that identifies the archiver's process.
    pub writer: u64,
    /// Whether the archiver goes on appending records.
    pub is_following: bool,
    pub source: Source,
    pub summary: Summary,
    pub body: Body,
    /// In some records of a cluster at feature level 5: the first point of a generation, and then after a boot or an interval.
    #[serde(default, skip_serializing_if = "ClusterBoots::is_empty")]
    pub boots: ClusterBoots,
}

/// The world that an archive holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Source {
    /// The cluster that served it.
    pub cluster: ClusterId,
    /// Its id.
    pub world: WorldId,
    /// Its seed.
    pub seed: WorldSeed,
    /// The number of shards at its founding.
    pub founding_shards: u32,
}

/// A generation up to one of its records. A listing therefore reads only the last record of each generation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Summary {
    /// The number of the generation's base record.
    pub base: u64,
    /// The bytes of the packs that the base refers to, and of those among them that were uploaded for it.
    pub base_bytes: u64,
    pub uploaded_bytes: u64,
    /// The bytes of the earlier records of the generation.
    pub log_bytes: u64,
    /// The first and the last complete point.
    pub first: Option<Point>,
    pub last: Option<Point>,
    /// The last point, if it is partial.
    pub partial: Option<Point>,
}

impl Summary {
    /// After a backup with a clock that was ahead, version 0.3.0 gave that backup's `ended` to all later points. Their `began` is right.
    pub fn with_correct_times(mut self) -> Self {
        const LONGEST_ROUND_MS: u64 = 600_000;
        const USUAL_ROUND_MS: u64 = 1_000;
        for point in [&mut self.first, &mut self.last, &mut self.partial].into_iter().flatten() {
            if point.ended > point.began.plus(LONGEST_ROUND_MS) {
                point.ended = point.began.plus(USUAL_ROUND_MS);
            }
        }
        self
    }
}

/// A restore point: the state after one record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Point {
    /// The number of the base record that it builds on.
    pub base: u64,
    /// The number of its record.
    pub record: u64,
    /// When its round began, on the cluster's wall clock. A complete point holds everything that was acknowledged before.
    pub began: Millis,
    /// When its round ended. The point holds nothing that happened later.
    pub ended: Millis,
    /// The shards that did not answer. The point is *partial* if there are any.
    pub silent: Vec<ShardId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Body {
    /// One checkpoint per shard, in the order of their buckets.
    Base(Vec<ShardBase>),
    /// Chosen values, in an order in which they can be applied.
    Log(Vec<Run>),
}

/// The values of consecutive slots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Run {
    pub shard: ShardId,
    /// The slot before the first.
    pub after: Slot,
    pub values: Vec<Value>,
}

/// A shard's checkpoint.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ShardBase {
    pub shard: ShardId,
    pub slot: Slot,
    pub head: Bytes,
    /// The pages. Each layer overrides those before it.
    pub layers: Vec<Layer>,
}

impl ShardBase {
    pub fn blocks(&self) -> impl Iterator<Item = &Block> {
        self.layers.iter().flatten()
    }
}

/// Entries by ascending key.
pub(crate) type Layer = Vec<Block>;

/// A key and its page; `None` deletes the page.
pub(crate) type Entry = (Bytes, Option<Bytes>);

/// Where a compressed list of entries is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Block {
    pub pack: PackId,
    pub offset: u64,
    pub length: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct PackId {
    /// The number of the next record at the time when the base was begun.
    pub start: u64,
    pub writer: u64,
    /// Counts the writer's packs. The highest 16 bits are the [period](PackId::period).
    pub number: u64,
}

/// A base shares only the packs of its own period, so what the world has erased leaves the archive with the bases of a week.
const PERIOD_MS: u64 = 6 * 24 * 3_600_000;

impl PackId {
    /// The first pack of the `nth` base of `writer`, which begins at `now` and before the record `start`.
    pub fn first(start: u64, writer: u64, nth: u64, now: Millis) -> Self {
        Self { start, writer, number: ((now.0 / PERIOD_MS) << 48).wrapping_add(nth << 32) }
    }

    /// The period in which the pack's base began; 0 before version 0.7.0.
    pub fn period(self) -> u64 {
        self.number >> 48
    }

    pub fn path(self) -> String {
        format!("{PACKS}/{:012}-{:016x}-{}", self.start, self.writer, self.number)
    }

    pub fn from_name(name: &str) -> Option<Self> {
        let (start, rest) = name.split_once('-')?;
        let (writer, number) = rest.split_once('-')?;
        Some(Self {
            start: start.parse().ok()?,
            writer: u64::from_str_radix(writer, 16).ok()?,
            number: number.parse().ok()?,
        })
    }
}
