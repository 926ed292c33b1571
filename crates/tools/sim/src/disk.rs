//! A simulated disk with a log and a page store. Jobs take time, and the disk fails in every way that a node must survive: it stalls, fills
//! up, fails a sync, reports a durable commit as failed, flips bits, and loses unsynced writes.
//!
//! Each store completes its jobs in order, except that reads overtake a write that waits for space, as in the node's threads.

mod crash;
pub(crate) mod model;
mod pages;

use crate::clock::{MS, Micros, Time};
use crate::random::Random;
use bytes::Bytes;
pub use crash::CrashLoss;
use host::{LogRead, PartRead, Write};
use land::LazyPage;
pub use model::DiskModel;
use pages::PageJob;
use paxos::{Record, Slot, Value};
use placement::{Membership, ShardId};
use shard::{CheckpointDelta, StoredCheckpoint};
use std::collections::VecDeque;
use storage::{Log, LogError, LogRecord, MemoryLog, MemoryPages, PagesError};
use wire::peer::SnapshotPart;

/// Catch-up reads this many bytes at a time.
const READ_BYTES: usize = 64 << 10;

/// How fast a disk is.
#[derive(Clone, Copy, Debug, Default)]
pub struct DiskSpeed {
    /// The minimum duration of a sync.
    pub sync: Micros,
    /// The maximum that is added to `sync`.
    pub jitter: Micros,
    /// The duration of a page job, in syncs.
    pub pages: u64,
}

#[derive(Debug)]
enum LogJob {
    Write(Write),
    Read(LogRead),
}

/// The result of a job.
#[derive(Debug)]
pub enum Completion {
    /// There is nothing to report.
    Nothing,
    /// The job cannot be done until there is space, and must be tried again.
    Full,
    /// The write with this id is durable, and the log ends at this position.
    Written(u64, u64),
    /// These values were in the log.
    Read(LogRead, Vec<Value>),
    /// This checkpoint is durable.
    Checkpointed(ShardId, Slot),
    /// A split is durable: parent shard, slot, child shard, and whether the child is new on this disk.
    Split(ShardId, Slot, ShardId, bool),
    /// A merge is durable: parent shard, slot, and the child shard that it absorbed.
    Merged(ShardId, Slot, ShardId),
    /// This page was read.
    Page(ShardId, LazyPage, Option<Bytes>),
    /// Pages were scanned.
    Scanned(Option<Vec<(Bytes, Bytes)>>),
    /// A snapshot part was read for another node.
    PartRead(PartRead, Option<SnapshotPart>),
    /// A received snapshot part was staged, or did not continue the staged ones.
    Staged(ShardId, bool),
    /// A received snapshot was installed, or was too old.
    Installed(ShardId, Option<StoredCheckpoint>),
    /// These shards were joined or left. What was stored of a shard that was left is gone.
    Moved(Vec<(ShardId, Membership)>),
}

/// Why a store failed. Damage and failed syncs are injected faults; any other error is a bug.
#[derive(Debug, thiserror::Error)]
pub enum DiskError {
    /// A sync has failed, so it is unknown what is on the disk.
    #[error("a sync failed")]
    Sync,
    /// An error of the log.
    #[error(transparent)]
    Log(#[from] LogError),
    /// An error of the pages.
    #[error(transparent)]
    Pages(#[from] PagesError),
}

impl DiskError {
    /// Whether stored data is corrupt.
    pub fn is_damage(&self) -> bool {
        matches!(self, Self::Log(LogError::Damaged { .. }) | Self::Pages(PagesError::Damaged { .. }))
    }

    /// Whether the error is an injected fault rather than a bug.
    pub fn is_injected(&self) -> bool {
        self.is_damage() || matches!(self, Self::Sync)
    }
}

/// A disk, with everything that outlives its machine's process.
#[derive(Debug, Default)]
pub struct Disk {
    log: MemoryLog,
    pages: MemoryPages,
    log_jobs: VecDeque<LogJob>,
    page_jobs: VecDeque<PageJob>,
    /// When the sync under way is over.
    sync_ends: Time,
    /// When the next sync is over, if anything waits for it.
    next_sync_ends: Option<Time>,
    pages_free_at: Time,
    /// The disk does nothing until this time.
    stalled_until: Time,
    speed: DiskSpeed,
    full: bool,
    /// How many more writes fit into the reserve of a full disk.
    reserve: u32,
    /// Whether the next sync will fail.
    failing: bool,
    /// Whether the first page job has already been refused for lack of space.
    refused: bool,
    /// How many page writes were refused for lack of space.
    refusals: u64,
    model: DiskModel,
}

/// A copy of what a disk held while its machine was off.
#[derive(Clone, Debug)]
pub struct DiskCopy {
    log: MemoryLog,
    pages: MemoryPages,
    model: DiskModel,
}

/// How many writes the reserve of a full disk has room for.
const RESERVE: u32 = 12;

impl Disk {
    /// An empty disk.
    pub fn new(speed: DiskSpeed) -> Self {
        Self { speed, ..Self::default() }
    }

    /// Replaces the disk with an empty one of the same speed, and returns the model of the old one.
    pub fn replace(&mut self) -> DiskModel {
        let empty = Self::new(self.speed);
        std::mem::replace(self, empty).model
    }

    /// Copies everything that is on the disk.
    pub fn copy(&self) -> DiskCopy {
        DiskCopy { log: self.log.clone(), pages: self.pages.clone(), model: self.model.clone() }
    }

    /// Restores a copy, and returns the model of the overwritten contents.
    pub fn restore(&mut self, copy: DiskCopy) -> DiskModel {
        (self.log, self.pages) = (copy.log, copy.pages);
        std::mem::replace(&mut self.model, copy.model)
    }

    /// The oracle's model of the contents.
    pub fn model(&self) -> &DiskModel {
        &self.model
    }

    /// The position at which the disk's log ends.
    pub fn reached(&self) -> u64 {
        self.log.stats().reached
    }

    /// When all queued jobs are complete.
    pub fn busy_until(&self) -> Time {
        self.pages_free_at.max(self.next_sync_ends.unwrap_or(self.sync_ends))
    }

    /// Queues a log write. Like the methods below, returns when the job completes.
    pub fn write(&mut self, now: Time, random: &mut Random, write: Write) -> Time {
        self.model.submit(&write.records);
        self.log_jobs.push_back(LogJob::Write(write));
        self.log_time(now, random)
    }

    /// Queues a log read.
    pub fn read(&mut self, now: Time, random: &mut Random, read: LogRead) -> Time {
        self.log_jobs.push_back(LogJob::Read(read));
        self.log_time(now, random)
    }

    /// Queues a checkpoint.
    pub fn checkpoint(&mut self, now: Time, random: &mut Random, shard: ShardId, cut: CheckpointDelta) -> Time {
        self.page_jobs.push_back(PageJob::Checkpoint(shard, cut));
        self.page_time(now, random)
    }

    /// Queues the load of a page.
    pub fn load(&mut self, now: Time, random: &mut Random, shard: ShardId, page: LazyPage) -> Time {
        self.page_jobs.push_back(PageJob::Load(shard, page));
        self.page_time(now, random)
    }

    /// Queues a scan of the pages after a key.
    pub fn scan(&mut self, now: Time, random: &mut Random, shard: ShardId, after: Bytes) -> Time {
        self.page_jobs.push_back(PageJob::Scan(shard, after));
        self.page_time(now, random)
    }

    /// Queues the read of a snapshot part.
    pub fn read_part(&mut self, now: Time, random: &mut Random, read: PartRead) -> Time {
        self.page_jobs.push_back(PageJob::ReadPart(read));
        self.page_time(now, random)
    }

    /// Queues the release of the checkpoint that was pinned for snapshot transfers.
    pub fn unpin(&mut self, now: Time, random: &mut Random, shard: ShardId) -> Time {
        self.page_jobs.push_back(PageJob::Unpin(shard));
        self.page_time(now, random)
    }

    /// Queues the write of a received snapshot part.
    pub fn stage(&mut self, now: Time, random: &mut Random, part: SnapshotPart) -> Time {
        self.page_jobs.push_back(PageJob::Stage(part));
        self.page_time(now, random)
    }

    /// Queues the record that this node joins or leaves shards.
    pub fn note_memberships(&mut self, now: Time, random: &mut Random, moves: Vec<(ShardId, Membership)>) -> Time {
        self.page_jobs.push_back(PageJob::Memberships(moves));
        self.page_time(now, random)
    }

    /// When the replacement of a small file completes. It waits for no other job.
    pub fn file_time(&self, now: Time, random: &mut Random) -> Time {
        now.max(self.stalled_until).plus(self.speed.sync + random.duration(self.speed.jitter))
    }

    /// Trims the log of `shard` up to `through`.
    pub fn release(&mut self, shard: ShardId, through: Slot) -> Result<(), DiskError> {
        self.log.release(shard, through);
        self.log.compact(0)?;
        Ok(())
    }

    /// Stalls the disk until `time`.
    pub fn stall(&mut self, time: Time) {
        self.stalled_until = self.stalled_until.max(time);
    }

    /// Changes the duration of later jobs.
    pub fn set_speed(&mut self, speed: DiskSpeed) {
        self.speed = speed;
    }

    /// Fills the disk up to its reserve.
    pub fn fill(&mut self) {
        (self.full, self.reserve) = (true, RESERVE);
    }

    /// Gives the disk space again.
    pub fn clear_space(&mut self) {
        self.full = false;
    }

    /// Whether the disk has no space left.
    pub fn is_full(&self) -> bool {
        self.full
    }

    /// Whether the disk is neither full nor stalled.
    pub fn takes_writes(&self, now: Time) -> bool {
        !self.full && now >= self.stalled_until
    }

    /// Makes the next sync fail.
    pub fn fail_sync(&mut self) {
        self.failing = true;
    }

    /// Whether the next sync will fail.
    pub fn is_failing(&self) -> bool {
        self.failing
    }

    /// Clears stalls, pending sync failures and slowness. Corrupt data stays corrupt.
    pub fn repair(&mut self) {
        self.failing = false;
        self.stalled_until = Time::ZERO;
        self.speed = DiskSpeed { sync: self.speed.sync.min(2 * MS), jitter: MS, pages: 2 };
    }

    fn has_room(&self) -> bool {
        !self.full || self.reserve > 0
    }

    fn take_room(&mut self) {
        if self.full {
            self.reserve -= 1;
        }
    }

    /// Completes the next log job.
    pub fn finish_log(&mut self) -> Result<Completion, DiskError> {
        match self.log_jobs.front() {
            Some(LogJob::Write(_)) if !self.has_room() => return Ok(Completion::Full),
            Some(LogJob::Write(_)) if self.failing => return Err(DiskError::Sync),
            Some(LogJob::Write(_)) => self.take_room(),
            Some(LogJob::Read(_)) | None => {}
        }
        Ok(match self.log_jobs.pop_front() {
            None => Completion::Nothing,
            Some(LogJob::Write(Write { id, records })) => {
                self.append(records)?;
                self.log.sync()?;
                Completion::Written(id, self.reached())
            }
            Some(LogJob::Read(read)) => {
                let values = self.log.read(read.shard, read.after.next(), READ_BYTES)?;
                Completion::Read(read, values)
            }
        })
    }

    fn append(&mut self, records: Vec<(ShardId, Record)>) -> Result<(), DiskError> {
        self.model.persist(&records);
        let records: Vec<LogRecord> = records.into_iter().map(|(shard, record)| LogRecord { shard, record }).collect();
        self.log.append(&records)?;
        Ok(())
    }

    /// When a new log job completes. As in the node's driver, one sync covers everything that arrived during the previous sync.
    fn log_time(&mut self, now: Time, random: &mut Random) -> Time {
        if now >= self.sync_ends {
            // The sync of the waiting jobs has begun, or is over.
            self.sync_ends = std::mem::take(&mut self.next_sync_ends).unwrap_or(self.sync_ends);
        }
        let took = self.speed.sync + random.duration(self.speed.jitter);
        if now >= self.sync_ends {
            self.sync_ends = now.max(self.stalled_until).plus(took);
            return self.sync_ends;
        }
        let start = self.sync_ends.max(self.stalled_until);
        *self.next_sync_ends.get_or_insert(start.plus(took))
    }

    fn page_time(&mut self, now: Time, random: &mut Random) -> Time {
        let start = now.max(self.pages_free_at).max(self.stalled_until);
        self.pages_free_at = start.plus(self.speed.pages * (self.speed.sync + random.duration(self.speed.jitter)));
        self.pages_free_at
    }
}
