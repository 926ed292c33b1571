//! One machine's disk: a log and pages that take time, and fail in every way that the product must survive. They stall,
//! fill up, fail a sync, fail a commit that is durable all the same, rot, and lose what was not synced when power fails.
//!
//! Jobs of one kind are done in order, but a job that waits for space lets read-only jobs pass, as the node's threads do.

mod model;

use crate::clock::{MS, Time};
use crate::random::Random;
use crate::sabotage::Sabotage;
use bytes::Bytes;
use host::{LogRead, PartRead, RecoveredShard, Write};
pub use model::DiskModel;
use paxos::{Record, Recovered, Slot, Value};
use placement::{Membership, ShardId, ShardMap};
use shard::{Cut, Reshaped, Stored};
use std::collections::{BTreeMap, VecDeque};
use storage::{Checkpointed, Log, LogError, LogRecord, MemoryLog, MemoryPages, Pages, PagesError};
use wire::peer::PartOf;
use world::ChunkId;
use world::land::PageKey;

/// Catch-up reads this many bytes at a time.
const READ_BYTES: usize = 64 << 10;
/// The size of a part of a checkpoint for another node: small, so that even a small world's checkpoint takes several parts.
const PART_BYTES: usize = 700;

/// How fast a disk is, in microseconds.
#[derive(Clone, Copy, Debug)]
pub struct DiskSpeed {
    /// The least time that a sync takes.
    pub sync: u64,
    /// The most that is added to that.
    pub jitter: u64,
    /// How many times as long a checkpoint or a chunk takes.
    pub pages: u64,
}

/// A job for the log.
#[derive(Debug)]
enum LogJob {
    Write(Write),
    Read(LogRead),
}

/// A job for the pages.
#[derive(Clone, Debug)]
enum PageJob {
    Checkpoint(ShardId, Cut),
    Load(ShardId, ChunkId),
    ReadPart(PartRead),
    Unpin(ShardId),
    Stage(PartOf),
    Memberships(Vec<(ShardId, Membership)>),
}

impl PageJob {
    fn is_write(&self) -> bool {
        !matches!(self, Self::Load(..) | Self::ReadPart(_) | Self::Unpin(_))
    }
}

/// The result of a job.
#[derive(Debug)]
pub enum Completion {
    /// There was no job.
    Nothing,
    /// The job cannot be done until there is space, and must be tried again.
    Full,
    /// This write is durable, and the log ends there.
    Written(u64, u64),
    /// These values were in the log.
    Read(LogRead, Vec<Value>),
    /// This checkpoint is durable.
    Checkpointed(ShardId, Slot),
    /// The first shard is split and its checkpoint durable; the second one begins with its own (or the disk knew it).
    Split(ShardId, Slot, ShardId, bool),
    /// The first shard's checkpoint is durable, with all that the second had, which has ended.
    Merged(ShardId, Slot, ShardId),
    /// This chunk's page was read.
    Chunk(ShardId, ChunkId, Option<Bytes>),
    /// A part of a checkpoint for another node.
    PartRead(PartRead, Option<PartOf>),
    /// A part of another node's checkpoint is put aside.
    Staged(ShardId, bool),
    /// Another node's checkpoint is in place.
    Installed(ShardId, Option<Stored>),
    /// These shards were joined or left. What was stored of a shard that was left is gone.
    Moved(Vec<(ShardId, Membership)>),
}

/// The effect of a power failure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CrashLoss {
    /// How many records had been handed in and were not yet durable.
    pub unsynced: usize,
    /// How many of those records reached the disk all the same: always the first ones.
    pub survived: usize,
    /// Whether a frame reached the disk only in part; it is cut off when the log is opened.
    pub torn_frame: bool,
}

/// Why a store is out of use. Damage and failed syncs occur only when they are planned; everything else is a bug.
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
    /// Whether the disk holds something other than what it once confirmed.
    pub fn is_damage(&self) -> bool {
        matches!(self, Self::Log(LogError::Damaged { .. }) | Self::Pages(PagesError::Damaged { .. }))
    }

    /// Whether the disk is at fault, and not the product.
    pub fn is_planned(&self) -> bool {
        self.is_damage() || matches!(self, Self::Sync)
    }
}

/// A disk, with everything that outlives its machine's process.
#[derive(Debug)]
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
    /// How fast the disk is.
    speed: DiskSpeed,
    /// Whether the disk has no space left.
    full: bool,
    /// How many writes still fit on a full disk, because its reserve has given way to them.
    reserve: u32,
    /// Whether the next sync will fail.
    failing: bool,
    /// Whether the first job of the pages is a write that has found the disk full.
    refused: bool,
    /// How many writes of the pages have found the disk full.
    refusals: u64,
    /// What the observer knows to be on the disk.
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
        Self {
            log: MemoryLog::new(),
            pages: MemoryPages::new(),
            log_jobs: VecDeque::new(),
            page_jobs: VecDeque::new(),
            sync_ends: Time(0),
            next_sync_ends: None,
            pages_free_at: Time(0),
            stalled_until: Time(0),
            speed,
            full: false,
            reserve: 0,
            failing: false,
            refused: false,
            refusals: 0,
            model: DiskModel::default(),
        }
    }

    /// Replaces the disk with an empty one of the same speed; returns what the observer knew of the former contents.
    pub fn replace(&mut self) -> DiskModel {
        let empty = Self::new(self.speed);
        std::mem::replace(self, empty).model
    }

    /// Copies everything that is on the disk.
    pub fn copy(&self) -> DiskCopy {
        DiskCopy { log: self.log.clone(), pages: self.pages.clone(), model: self.model.clone() }
    }

    /// Replaces what the disk holds with a copy; returns what the observer knew of the former contents.
    pub fn restore(&mut self, copy: DiskCopy) -> DiskModel {
        (self.log, self.pages) = (copy.log, copy.pages);
        std::mem::replace(&mut self.model, copy.model)
    }

    /// What the observer knows to be on the disk.
    pub fn model(&self) -> &DiskModel {
        &self.model
    }

    /// The position at which the disk's log ends.
    pub fn reached(&self) -> u64 {
        self.log.stats().reached
    }

    /// When everything that the disk was given is done.
    pub fn busy_until(&self) -> Time {
        self.pages_free_at.max(self.next_sync_ends.unwrap_or(self.sync_ends))
    }

    /// Takes a write; returns when it will be done.
    pub fn write(&mut self, now: Time, random: &mut Random, write: Write) -> Time {
        self.model.submit(&write.records);
        self.log_jobs.push_back(LogJob::Write(write));
        self.log_time(now, random)
    }

    /// Takes a read of the log; returns when it will be done.
    pub fn read(&mut self, now: Time, random: &mut Random, read: LogRead) -> Time {
        self.log_jobs.push_back(LogJob::Read(read));
        self.log_time(now, random)
    }

    /// Takes a checkpoint; returns when it will be done.
    pub fn checkpoint(&mut self, now: Time, random: &mut Random, shard: ShardId, cut: Cut) -> Time {
        self.page_jobs.push_back(PageJob::Checkpoint(shard, cut));
        self.page_time(now, random)
    }

    /// Takes a read of a chunk's page; returns when it will be done.
    pub fn load(&mut self, now: Time, random: &mut Random, shard: ShardId, chunk: ChunkId) -> Time {
        self.page_jobs.push_back(PageJob::Load(shard, chunk));
        self.page_time(now, random)
    }

    /// Takes a read of a part of a checkpoint; returns when it will be done.
    pub fn read_part(&mut self, now: Time, random: &mut Random, read: PartRead) -> Time {
        self.page_jobs.push_back(PageJob::ReadPart(read));
        self.page_time(now, random)
    }

    /// Has the pages let go of the checkpoint of this shard that is held for other nodes.
    pub fn unpin(&mut self, now: Time, random: &mut Random, shard: ShardId) -> Time {
        self.page_jobs.push_back(PageJob::Unpin(shard));
        self.page_time(now, random)
    }

    /// Takes a part of another node's checkpoint.
    pub fn stage(&mut self, now: Time, random: &mut Random, part: PartOf) -> Time {
        self.page_jobs.push_back(PageJob::Stage(part));
        self.page_time(now, random)
    }

    /// Notes that this node joins or has left shards.
    pub fn note_memberships(&mut self, now: Time, random: &mut Random, moves: Vec<(ShardId, Membership)>) -> Time {
        self.page_jobs.push_back(PageJob::Memberships(moves));
        self.page_time(now, random)
    }

    /// Lets the log forget everything of `shard` up to `through`.
    pub fn release(&mut self, shard: ShardId, through: Slot) -> Result<(), DiskError> {
        self.log.release(shard, through);
        self.log.compact(0)?;
        Ok(())
    }

    /// Has the disk do nothing until `time`.
    pub fn stall(&mut self, time: Time) {
        self.stalled_until = self.stalled_until.max(time);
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

    /// Has the next sync fail.
    pub fn fail_sync(&mut self) {
        self.failing = true;
    }

    /// Whether the next sync will fail.
    pub fn is_failing(&self) -> bool {
        self.failing
    }

    /// Makes the disk work well again. (What is damaged stays so.)
    pub fn repair(&mut self) {
        self.failing = false;
        self.stalled_until = Time(0);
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

    /// Does the log's next job.
    pub fn finish_log(&mut self) -> Result<Completion, DiskError> {
        match self.log_jobs.front() {
            Some(LogJob::Write(_)) if !self.has_room() => return Ok(Completion::Full),
            Some(LogJob::Write(_)) if self.failing => return Err(DiskError::Sync),
            Some(LogJob::Write(_)) => self.take_room(),
            _ => {}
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

    /// Does the pages' next job.
    pub fn finish_page(&mut self) -> Result<Completion, DiskError> {
        if self.full && !self.failing && !self.refused && self.page_jobs.front().is_some_and(PageJob::is_write) {
            self.refuse_page()?;
        }
        let next = self.page_jobs.iter().position(|job| self.has_room() || self.may_pass(job));
        let Some(job) = next.and_then(|next| self.page_jobs.remove(next)) else {
            return Ok(if self.page_jobs.is_empty() { Completion::Nothing } else { Completion::Full });
        };
        if self.failing && job.is_write() {
            return Err(DiskError::Sync);
        }
        if job.is_write() {
            self.take_room();
            self.refused = false;
        }
        self.perform(job)
    }

    /// Whether `job` can be done while writes wait for space. As in the node, chunks wait for a failed install of their shard.
    fn may_pass(&self, job: &PageJob) -> bool {
        match (job, self.page_jobs.front()) {
            (PageJob::Load(shard, _), Some(PageJob::Stage(part))) => !part.last || part.shard != *shard,
            _ => !job.is_write(),
        }
    }

    /// The first job of the pages finds the disk full, and will be repeated. Every second such write is durable all the same.
    fn refuse_page(&mut self) -> Result<(), DiskError> {
        (self.refused, self.refusals) = (true, self.refusals + 1);
        let Some(job) = self.page_jobs.front().filter(|_| self.refusals % 2 == 1).cloned() else { return Ok(()) };
        if let PageJob::Stage(part @ PartOf { last: true, .. }) = &job {
            // The last part takes two commits; the one that fails is the install.
            if !self.pages.stage(part.shard, part.slot, part.after.as_deref(), &part.pages)? {
                return Ok(());
            }
        }
        let bases = self.pages.bases()?;
        self.pages.set_failing_durably(true);
        let result = match job {
            PageJob::Stage(PartOf { shard, slot, head, last: true, .. }) => self.install(shard, slot, &head).map(drop),
            job => self.perform(job).map(drop),
        };
        self.pages.set_failing_durably(false);
        // The power may fail before the retry, so the observer must know now of a checkpoint that was installed or split off.
        for (shard, base) in self.pages.bases()? {
            if base > Slot::ZERO && !bases.contains(&(shard, base)) {
                self.model.install(shard, base);
            }
        }
        match result {
            Err(DiskError::Pages(error)) if error.is_full() => Ok(()),
            other => other,
        }
    }

    fn perform(&mut self, job: PageJob) -> Result<Completion, DiskError> {
        Ok(match job {
            PageJob::Checkpoint(shard, Cut { slot, head, pages, reshaped: Some(Reshaped::Merged(child, last)) }) => {
                self.model.checkpoint(shard, slot);
                self.model.forget(child);
                let cut = storage::Cut { shard, slot, head, pages };
                let last = storage::Cut { shard: child, slot: last.slot, head: last.head, pages: last.pages };
                self.pages.merge(&cut, &last, &shard::state::goes_along)?;
                Completion::Merged(shard, slot, child)
            }
            PageJob::Checkpoint(shard, Cut { slot, head, pages, reshaped: Some(Reshaped::Split(child)) }) => {
                self.model.checkpoint(shard, slot);
                let cut = storage::Cut { shard, slot, head, pages };
                let other =
                    storage::Cut { shard: child.shard, slot, head: child.head.clone(), pages: child.pages.clone() };
                let begins = self.pages.split(&cut, &other, child.number, &|key| child.share(key))?;
                if begins {
                    self.model.install(child.shard, slot);
                }
                Completion::Split(shard, slot, child.shard, begins)
            }
            PageJob::Checkpoint(shard, cut) => {
                let slot = cut.slot;
                self.commit(shard, cut)?;
                Completion::Checkpointed(shard, slot)
            }
            PageJob::Load(shard, chunk) => {
                let page = self.pages.page(shard, &PageKey::Chunk(chunk).to_bytes())?;
                Completion::Chunk(shard, chunk, page)
            }
            PageJob::ReadPart(read) => {
                let PartRead { shard, slot, after, .. } = &read;
                let found = storage::next_part(&mut self.pages, *shard, *slot, after.as_deref(), PART_BYTES)?;
                let found = found.map(|(slot, storage::Part { head, pages, last })| {
                    let after = after.clone();
                    PartOf { shard: *shard, slot, after, head, pages, last }
                });
                Completion::PartRead(read, found)
            }
            PageJob::Unpin(shard) => {
                self.pages.let_go(shard);
                Completion::Nothing
            }
            PageJob::Stage(PartOf { shard, slot, after, head, pages, last }) => {
                let fits = self.pages.stage(shard, slot, after.as_deref(), &pages)?;
                if fits && last {
                    Completion::Installed(shard, self.install(shard, slot, &head)?)
                } else {
                    Completion::Staged(shard, fits)
                }
            }
            PageJob::Memberships(moves) => {
                for (shard, _) in moves.iter().filter(|(_, membership)| matches!(membership, Membership::Left(_))) {
                    self.model.forget(*shard);
                }
                self.pages.set_memberships(&moves)?;
                Completion::Moved(moves)
            }
        })
    }

    fn install(&mut self, shard: ShardId, slot: Slot, head: &Bytes) -> Result<Option<Stored>, DiskError> {
        match self.pages.install(shard, slot, head) {
            Err(PagesError::Backwards { .. }) => return Ok(None),
            other => other?,
        }
        self.model.install(shard, slot);
        Ok(self.stored(shard)?)
    }

    fn stored(&self, shard: ShardId) -> Result<Option<Stored>, PagesError> {
        Ok(self.pages.load(shard, PageKey::needed)?.map(|pages| Stored {
            slot: pages.slot,
            head: pages.head,
            pages: pages.pages,
            chunks: pages.abridged,
        }))
    }

    /// The page of a chunk, read at once: for the observer.
    pub fn page(&self, shard: ShardId, chunk: ChunkId) -> Result<Option<Bytes>, DiskError> {
        Ok(self.pages.page(shard, &PageKey::Chunk(chunk).to_bytes())?)
    }

    /// Simulates a power failure, or the end of the process. The first part of the writes under way may survive.
    pub fn crash(&mut self, random: &mut Random, sabotage: Sabotage) -> Result<CrashLoss, DiskError> {
        let jobs = std::mem::take(&mut self.log_jobs);
        let frames: Vec<Vec<(ShardId, Record)>> = jobs
            .into_iter()
            .filter_map(|job| if let LogJob::Write(write) = job { Some(write.records) } else { None })
            .collect();
        let unsynced = frames.iter().map(Vec::len).sum();
        let (survivors, torn_frame) = self.survivors(random, frames);
        let survived = survivors.len();
        self.append(survivors)?;
        self.log.crash(survived);
        // A commit is all or nothing, but its report may be lost either way.
        let may_end = !self.failing && self.has_room() && self.page_jobs.front().is_some_and(PageJob::is_write);
        if may_end && random.chance(500_000) {
            self.finish_page()?;
        }
        self.page_jobs.clear();
        self.pages.restart();
        (self.failing, self.refused) = (false, false);
        // No process waits for the dead machine's jobs any more.
        (self.sync_ends, self.next_sync_ends, self.pages_free_at) = (Time(0), None, Time(0));
        if sabotage == Sabotage::Amnesia {
            (self.log, self.pages, self.model) = (MemoryLog::new(), MemoryPages::new(), DiskModel::default());
        }
        self.model.lose_unsynced();
        Ok(CrashLoss { unsynced, survived, torn_frame })
    }

    /// The records that recovery would find in the frames that were not synced: those of whole frames, up to the first
    /// torn one. (A turn that does not fit into its segment is written as two frames.)
    fn survivors(&self, random: &mut Random, frames: Vec<Vec<(ShardId, Record)>>) -> (Vec<(ShardId, Record)>, bool) {
        if self.full {
            return (Vec::new(), false);
        }
        let whole = match random.below(3) {
            0 => 0,
            1 => frames.len(),
            _ => random.index(frames.len() + 1),
        };
        let torn = whole < frames.len() && random.chance(500_000);
        let mut survivors = Vec::new();
        for (nth, mut records) in frames.into_iter().enumerate().take(whole + 1) {
            if nth == whole {
                let in_first_segment = if torn && random.chance(250_000) { random.index(records.len()) } else { 0 };
                records.truncate(in_first_segment);
            }
            survivors.append(&mut records);
        }
        (survivors, torn)
    }

    /// Flips a bit in something that the disk had confirmed, and that a later write knew to be there. Returns a
    /// description of what was hit, if the disk holds any such thing.
    pub fn corrupt(&mut self, random: &mut Random) -> Option<String> {
        if random.chance(700_000) {
            let held: Vec<(ShardId, Slot)> = self.model.durable().collect();
            let (shard, slot) = *held.get(random.index(held.len()))?;
            return self.log.flip(shard, slot).then(|| format!("slot {slot} of shard {shard} in the log"));
        }
        let shards = self.pages.shards().ok()?;
        let (shard, _) = *shards.get(random.index(shards.len()))?;
        let found = self.pages.load(shard, PageKey::needed).ok()??;
        let keys: Vec<Bytes> = found.pages.into_iter().chain(found.abridged).map(|(key, _)| key).collect();
        let key = keys.get(random.index(keys.len()))?;
        self.pages.flip(shard, key).then(|| format!("a page of shard {shard} in the checkpoints"))
    }

    /// What a node finds on the disk when it starts.
    pub fn recover(&mut self, map: &ShardMap, me: paxos::NodeId) -> Result<Vec<RecoveredShard>, DiskError> {
        let memberships: BTreeMap<ShardId, Membership> = self.pages.memberships()?.into_iter().collect();
        let applied: BTreeMap<ShardId, Slot> = self.pages.shards()?.into_iter().collect();
        let bases = self.pages.bases()?.into_iter().collect();
        let left = self.left()?.into_keys().collect();
        let mut logs = self.log.recover(&Checkpointed { applied, bases, left })?;
        let mut found = Vec::new();
        for info in map.shards() {
            let floor = match memberships.get(&info.shard) {
                Some(Membership::Joined(floor)) => *floor,
                None if info.shard.begins().is_none() && info.voters.contains(&me) => 0,
                Some(Membership::Left(_)) | None => continue,
            };
            let stored = self.stored(info.shard)?;
            let recovered = logs.remove(&info.shard).unwrap_or_else(Recovered::fresh);
            let recovered = Recovered { floor, ..recovered };
            let staged = self.pages.staged(info.shard)?.map(|staged| (staged.slot, staged.after));
            found.push(RecoveredShard { info: info.clone(), recovered, stored, staged });
        }
        Ok(found)
    }

    /// Adds to `map` the shards that this disk knows to have been split off.
    pub fn complete(&self, map: &mut ShardMap) -> Result<(), PagesError> {
        for (shard, membership) in self.pages.memberships()? {
            map.recall(shard, membership);
        }
        Ok(())
    }

    /// The shards that this node has left, each with the configuration in which it left.
    pub fn left(&self) -> Result<BTreeMap<ShardId, u64>, PagesError> {
        let left = self.pages.memberships()?.into_iter().filter_map(|(shard, membership)| match membership {
            Membership::Left(number) => Some((shard, number)),
            Membership::Joined(_) => None,
        });
        Ok(left.collect())
    }

    fn append(&mut self, records: Vec<(ShardId, Record)>) -> Result<(), DiskError> {
        self.model.persist(&records);
        let records: Vec<LogRecord> = records.into_iter().map(|(shard, record)| LogRecord { shard, record }).collect();
        self.log.append(&records)?;
        Ok(())
    }

    fn commit(&mut self, shard: ShardId, cut: Cut) -> Result<(), DiskError> {
        self.model.checkpoint(shard, cut.slot);
        let Cut { slot, head, pages, .. } = cut;
        self.pages.commit(&[storage::Cut { shard, slot, head, pages }])?;
        Ok(())
    }

    /// When a new job of the log will be done. As in the node's driver, one sync covers everything that arrived while
    /// the sync before it was under way.
    fn log_time(&mut self, now: Time, random: &mut Random) -> Time {
        if now >= self.sync_ends {
            // The sync for the jobs gathered meanwhile has begun, or is over.
            self.sync_ends = std::mem::take(&mut self.next_sync_ends).unwrap_or(self.sync_ends);
        }
        let took = self.speed.sync + random.below(self.speed.jitter);
        if now >= self.sync_ends {
            self.sync_ends = now.max(self.stalled_until).plus(took);
            return self.sync_ends;
        }
        let start = self.sync_ends.max(self.stalled_until);
        *self.next_sync_ends.get_or_insert(start.plus(took))
    }

    fn page_time(&mut self, now: Time, random: &mut Random) -> Time {
        let start = now.max(self.pages_free_at).max(self.stalled_until);
        self.pages_free_at = start.plus(self.speed.pages * (self.speed.sync + random.below(self.speed.jitter)));
        self.pages_free_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_that_finds_the_disk_full_may_be_durable_and_is_reported_once_after_its_retry() {
        let mut disk = Disk::new(DiskSpeed { sync: 1, jitter: 1, pages: 1 });
        let (shard, slot) = (ShardId(1), Slot(7));
        let cut = Cut { slot, head: Bytes::new(), pages: Vec::new(), reshaped: None };
        disk.page_jobs.push_back(PageJob::Checkpoint(shard, cut));
        (disk.full, disk.reserve) = (true, 0);
        assert!(matches!(disk.finish_page(), Ok(Completion::Full)));
        assert_eq!(disk.pages.shards().expect("sound"), [(shard, slot)]);
        disk.clear_space();
        assert!(matches!(disk.finish_page(), Ok(Completion::Checkpointed(ShardId(1), Slot(7)))));
        assert!(matches!(disk.finish_page(), Ok(Completion::Nothing)));
    }
}
