//! What power failures and flipped bits do to a simulated disk, and what a node recovers from it at boot.

use super::{Disk, DiskError, DiskModel, LogJob, PageJob};
use crate::clock::Time;
use crate::random::Random;
use crate::sabotage::Sabotage;
use bytes::Bytes;
use host::RecoveredShard;
use land::PageKey;
use paxos::{Record, Recovered, Slot};
use placement::{Membership, ShardId, ShardMap};
use std::collections::BTreeMap;
use storage::{Checkpointed, MemoryLog, MemoryPages, MergedLogs, Pages, PagesError};

/// The effect of a power failure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CrashLoss {
    /// How many records were submitted but not yet durable.
    pub unsynced: usize,
    /// How many of those records reached the disk all the same: always the first ones.
    pub survived: usize,
    /// Whether a frame was written only in part. Recovery truncates it.
    pub torn_frame: bool,
}

impl Disk {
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
        // A commit is atomic, and may have completed without being reported.
        let may_end = !self.failing && self.has_room() && self.page_jobs.front().is_some_and(PageJob::is_write);
        if may_end && random.chance(500_000) {
            self.finish_page()?;
        }
        self.page_jobs.clear();
        self.pages.restart();
        (self.failing, self.refused) = (false, false);
        // The queued jobs died with the process.
        (self.sync_ends, self.next_sync_ends, self.pages_free_at) = (Time::ZERO, None, Time::ZERO);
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

    /// Flips a bit in data that is durable and covered by a later write, so that it cannot pass for a torn tail. Returns a description of
    /// the data, or `None` if there is none.
    pub fn corrupt(&mut self, random: &mut Random) -> Option<String> {
        if random.chance(700_000) {
            let held: Vec<(ShardId, Slot)> = self.model.durable().collect();
            let (shard, slot) = *held.get(random.index(held.len()))?;
            return self.log.flip(shard, slot).then(|| format!("slot {slot} of shard {shard} in the log"));
        }
        let shards = self.pages.shards().ok()?;
        let (shard, _) = *shards.get(random.index(shards.len()))?;
        let found = self.pages.load(shard, PageKey::needed).ok()??;
        let keys: Vec<Bytes> = found.pages.into_iter().chain(found.prefixes).map(|(key, _)| key).collect();
        let key = keys.get(random.index(keys.len()))?;
        self.pages.flip(shard, key).then(|| format!("a page of shard {shard} in the checkpoints"))
    }

    /// Recovers the node's shards at boot.
    pub fn recover(
        &mut self,
        map: &ShardMap,
        me: paxos::NodeId,
    ) -> Result<Vec<RecoveredShard<shard::StoredCheckpoint>>, DiskError> {
        let memberships: BTreeMap<ShardId, Membership> = self.pages.memberships()?.into_iter().collect();
        let mut logs = self.log.recover(&Checkpointed::read(&self.pages)?)?;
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

    /// What the recovered log holds of merged shards.
    pub fn merged(&self) -> Result<MergedLogs, PagesError> {
        Ok(self.log.merged(&Checkpointed::read(&self.pages)?))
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
}
