//! The write-ahead log, shared by all replicas of a node: promises, accepted values and learned values.
//!
//! # Segments
//!
//! `log/0000000001.seg`, `log/0000000002.seg`, ...: files of one size. Each is filled with zeros ahead of use, or taken
//! over from a segment that was dropped. So a later `fdatasync` writes data only (in space that was merely allocated,
//! it would have to write the file's block map too), and a full disk is noticed while creating a segment, not while
//! writing into one. (File systems that never overwrite a block, such as btrfs and ZFS, need space for every write. There,
//! a write that finds none stays in memory until there is some.) All numbers are little-endian.
//!
//! | bytes | segment header |
//! |---|---|
//! | 8 | `icefarm` and a zero byte |
//! | 4 | format version |
//! | 4 | number of the segment |
//! | 28 | cluster, incarnation, node |
//! | 8 | xxh3 of the bytes before |
//! | | zeros up to byte 64 |
//!
//! Frames follow, one for each turn, each at a multiple of 8:
//!
//! | bytes | frame |
//! |---|---|
//! | 8 | xxh3 of everything after this field, seeded with incarnation, segment and offset |
//! | 4 | `frme`, or `seal` for the last frame of a full segment |
//! | 4 | bytes of records |
//! | 8 | number of the segment |
//! | 8 | offset up to which this segment was known to be on disk when the frame was made |
//! | n | records |
//!
//! A record is a 4-byte check, a 4-byte length and a body: kind, shard, then whatever that kind needs as LEB128
//! numbers, then the value's bytes. Each record has its own check so that it can be read without its frame.
//!
//! # Recovery
//!
//! The frames of a segment are read in order. At the first bad one, the rest of the segment is searched for good frames. A later frame that
//! records the bad offset as synced proves corruption. Otherwise that offset was never acknowledged: the tail is torn, and is zeroed before
//! anything new is written. Frames left in a recycled file do not count, because they carry another segment number, which also seeds their
//! checksums.
//!
//! A segment whose successor is in use must end in its seal. A file that ends within a frame, or without room for a seal, was truncated.
//! That is corruption too, since a crash never shortens a segment.
//!
//! A bit flip within the log's very last write looks like a torn tail. Opening the log appends an empty frame, so that the last write
//! before each boot is protected from then on.
//!
//! # Dropping segments
//!
//! The oldest segment is dropped when nothing in it is needed any more. Promises, watermarks and the few slots still
//! needed are written again in the newest segment, followed by a record *dropped through N*, and all of that is synced.
//! Only then are files removed, or renamed to `NNNNNNNNNN.tmp` to become later segments, oldest first. So a crash at
//! any point leaves either everything or a removal that the next start finishes, and a segment that is missing without
//! such a record is damage.
//!
//! # The page cache
//!
//! Appends go through the page cache. Direct I/O saves little CPU, and compaction and catch-up would then read from the
//! disk on the thread that appends.

mod compaction;
mod error;
mod file;
mod frame;
mod index;
mod memory;
mod record;
mod recovery;
mod segment;
mod segments;
#[cfg(test)]
mod tests;

pub use error::LogError;
pub use file::FileLog;
pub use memory::MemoryLog;
pub use recovery::read;

use crate::{Pages, PagesError};
use paxos::{Record, Slot, Value};
use placement::{Membership, ShardId};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// A durable fact about one replica of this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogRecord {
    /// The shard that the replica belongs to.
    pub shard: ShardId,
    /// The fact.
    pub record: Record,
}

/// The log of a node. There is one writer, and calls block.
pub trait Log {
    /// Adds a turn's records, in order. They stay in memory until the next [`Log::sync`] makes them durable; a crash
    /// before that keeps some prefix of them. A turn without records is written too, so that its sync tests the disk.
    ///
    /// After [`LogError::Full`] the log remains usable: when there is space, append the same records again before any
    /// others. Some of the first records may have been taken already, which does no harm because the last record of a
    /// slot wins. After [`LogError::TooLarge`] none were taken.
    fn append(&mut self, records: &[LogRecord]) -> Result<(), LogError>;

    /// Makes everything appended durable with one write and one `fdatasync`. After [`LogError::Full`] nothing is lost:
    /// call this again when there is space. After any other failure it is unknown what is on disk: the log is poisoned,
    /// and every later call except [`Log::stats`] fails.
    fn sync(&mut self) -> Result<(), LogError>;

    /// Reads the values of consecutive slots from `from`, for a peer that catches up: at least one if the log holds it,
    /// about `max_bytes` at most, and only up to the first slot that the log does not hold. They are the values last
    /// logged for those slots, whether chosen or not, so the caller must ask only for slots it knows to be chosen.
    fn read(&mut self, shard: ShardId, from: Slot, max_bytes: usize) -> Result<Vec<Value>, LogError>;

    /// Declares that `shard` will never need its slots up to `through` again: they are in a durable checkpoint here,
    /// and every member has them or will receive a checkpoint. This is forgotten on a restart and has to be said again.
    fn release(&mut self, shard: ShardId, through: Slot);

    /// Drops the oldest segments while the log takes more than `keep` bytes and these segments hold little that is
    /// still needed; that little is written again first. If this stops early without [`Compaction::has_more`],
    /// [`Log::laggards`] names the shards in the way. After [`LogError::Full`] no segment was dropped and nothing is lost.
    fn compact(&mut self, keep: u64) -> Result<Compaction, LogError>;

    /// The shards whose slots pin the oldest segment, the largest share first. Checkpoint and [`Log::release`] them,
    /// then call [`Log::compact`].
    fn laggards(&self) -> Vec<Laggard>;

    /// Counters, and the log's current sizes.
    fn stats(&self) -> LogStats;
}

/// What the checkpoints say about the shards when a log is opened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Checkpointed {
    /// The slot up to which each shard is checkpointed.
    pub applied: BTreeMap<ShardId, Slot>,
    /// The slot of the last checkpoint that came from another node. Up to that slot the log may hold values that this
    /// node accepted but that were never chosen, so they must not be passed on.
    pub bases: BTreeMap<ShardId, Slot>,
    /// Shards that this node has left: whatever the log still holds of them no longer counts.
    pub left: BTreeSet<ShardId>,
    /// The exception: these slots of shards that were left by a merge stay readable until they are released.
    pub merged: MergedLogs,
}

/// The chosen slots of shards that were merged into their neighbours. Archivers may still need them.
pub type MergedLogs = BTreeMap<ShardId, RangeInclusive<Slot>>;

impl Checkpointed {
    /// What `pages` say.
    pub fn read(pages: &dyn Pages) -> Result<Self, PagesError> {
        let is_left = |(_, membership): &(ShardId, Membership)| matches!(membership, Membership::Left(_));
        Ok(Self {
            applied: pages.shards()?.into_iter().collect(),
            bases: pages.bases()?.into_iter().collect(),
            left: pages.memberships()?.into_iter().filter(is_left).map(|(shard, _)| shard).collect(),
            merged: pages.merged()?,
        })
    }

    /// The slots that stay readable of a shard that was left, if the log holds any.
    fn remainder(&self, shard: ShardId, is_held: impl Fn(Slot) -> bool) -> Option<RangeInclusive<Slot>> {
        let (first, last) = self.merged.get(&shard)?.clone().into_inner();
        Some(index::first_held(last, first.prev(), is_held)..=last).filter(|slots| !slots.is_empty())
    }

    /// The same for all such shards.
    fn remainders(&self, is_held: impl Fn(ShardId, Slot) -> bool) -> MergedLogs {
        let remainder = |&shard| Some((shard, self.remainder(shard, |slot| is_held(shard, slot))?));
        self.left.iter().filter_map(remainder).collect()
    }
}

impl From<BTreeMap<ShardId, Slot>> for Checkpointed {
    fn from(applied: BTreeMap<ShardId, Slot>) -> Self {
        Self { applied, ..Self::default() }
    }
}

/// What [`Log::compact`] did.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Compaction {
    /// Segments dropped.
    pub dropped_segments: u64,
    /// Bytes of these segments, now free for other files or for later segments.
    pub freed_bytes: u64,
    /// Number of records written again.
    pub rewritten_records: u64,
    /// Bytes of these records.
    pub rewritten_bytes: u64,
    /// The call has stopped so that appends need not wait longer. The next one continues.
    pub has_more: bool,
}

/// A shard whose slots pin the oldest segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Laggard {
    /// The shard.
    pub shard: ShardId,
    /// Releasing up to this slot unpins the segment.
    pub through: Slot,
    /// Bytes that the shard pins.
    pub bytes: u64,
}

/// Counters since the log was opened, and current sizes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogStats {
    /// Segments in use.
    pub segments: u64,
    /// Bytes of disk space that these segments take.
    pub bytes: u64,
    /// Bytes of disk space taken by dropped segments that are kept for reuse.
    pub spare_bytes: u64,
    /// Records appended.
    pub records: u64,
    /// Syncs done.
    pub syncs: u64,
    /// Bytes written, frames included.
    pub written_bytes: u64,
    /// The position where the durable part of the log ends. It only ever grows, even across restarts.
    pub reached: u64,
}

/// What the files of a log were found to hold.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogContents {
    /// Segments in use.
    pub segments: u64,
    /// Frames in these segments.
    pub frames: u64,
    /// Records in these frames.
    pub records: u64,
    /// Whether the tail is torn, as after a crash.
    pub torn: bool,
}

/// How a [`FileLog`] lays out its files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogOptions {
    /// Size of a segment in bytes, 4 KiB to 1 GiB (clamped). Existing segments keep their size.
    pub segment_bytes: u32,
    /// The oldest segment is dropped only if at most this many bytes of its slots have to be written again.
    pub rewrite_bytes: u32,
}

impl Default for LogOptions {
    fn default() -> Self {
        Self { segment_bytes: 64 << 20, rewrite_bytes: 4 << 20 }
    }
}
