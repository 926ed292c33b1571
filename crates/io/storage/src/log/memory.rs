//! [`MemoryLog`]: an in-memory log with fault injection, for the simulator and tests.

use super::{Checkpointed, Compaction, Laggard, Log, LogError, LogRecord, LogStats, MergedLogs, index};
use paxos::{Record, Recovered, Slot, Value};
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::{io, path::PathBuf};

/// A log in memory that behaves like a disk when it crashes, for simulation and tests. It outlives the node that uses
/// it: a simulated restart is [`MemoryLog::crash`], then [`MemoryLog::recover`].
///
/// It never blocks: to simulate a disk that stalls, the caller delays [`Log::sync`]. It has a single segment, so every
/// shard with slots in it is a laggard, and [`Log::compact`] drops exactly what was released.
#[derive(Clone, Debug, Default)]
pub struct MemoryLog {
    /// The content of the simulated disk: all records of a shard folded into one state, with no slot counted as
    /// applied.
    durable: BTreeMap<ShardId, Recovered>,
    /// Records that were appended but not synced.
    pending: Vec<LogRecord>,
    released: BTreeMap<ShardId, Slot>,
    flipped: BTreeSet<(ShardId, Slot)>,
    full: bool,
    fail_sync: bool,
    poisoned: bool,
    stats: LogStats,
    /// How many records have ever become durable.
    reached: u64,
}

impl MemoryLog {
    /// An empty log.
    pub fn new() -> Self {
        Self::default()
    }

    /// How many records would be lost if it crashed now.
    pub fn unsynced(&self) -> usize {
        self.pending.len()
    }

    /// Simulates a power loss: of the records appended since the last sync, only the first `survivors` reached the
    /// disk.
    pub fn crash(&mut self, survivors: usize) {
        self.pending.truncate(survivors);
        self.make_durable();
        self.released.clear();
        self.poisoned = false;
        self.fail_sync = false;
        self.stats = LogStats::default();
    }

    /// What a restart finds, given how far each shard is checkpointed; like [`super::FileLog::open`].
    pub fn recover(&mut self, known: &Checkpointed) -> Result<BTreeMap<ShardId, Recovered>, LogError> {
        let Checkpointed { applied, bases, left, .. } = known;
        if let Some((_, slot)) = self.flipped.first() {
            return Err(damaged(*slot));
        }
        self.make_durable();
        let mut found = BTreeMap::new();
        let shards: BTreeSet<_> = self.durable.keys().chain(applied.keys()).collect();
        for shard in shards.into_iter().filter(|shard| !left.contains(shard)) {
            let applied = applied.get(shard).copied().unwrap_or_default();
            let base = bases.get(shard).copied().unwrap_or_default();
            let mut recovered = index::starting_at(applied);
            if let Some(stored) = self.durable.get(shard) {
                recovered.promised = stored.promised;
                recovered.chosen = stored.chosen.max(applied);
                recovered.entries = stored.entries.range(applied.next()..).map(|(s, e)| (*s, e.clone())).collect();
                recovered.first = index::first_held(applied, base, |slot| stored.entries.contains_key(&slot));
            }
            index::check_no_gap(&fake_path(), *shard, &recovered)?;
            found.insert(*shard, recovered);
        }
        Ok(found)
    }

    /// What the log holds of [`Checkpointed::merged`].
    pub fn merged(&self, known: &Checkpointed) -> MergedLogs {
        known
            .remainders(|shard, slot| self.durable.get(&shard).is_some_and(|stored| stored.entries.contains_key(&slot)))
    }

    /// Sets whether the disk is full from now on.
    pub fn set_full(&mut self, full: bool) {
        self.full = full;
    }

    /// Makes the next [`Log::sync`] fail.
    pub fn fail_next_sync(&mut self) {
        self.fail_sync = true;
    }

    /// Flips a bit in what the disk holds for `slot`: reading it, and every recovery, then reports damage. Returns
    /// false if the disk does not hold the slot.
    pub fn flip(&mut self, shard: ShardId, slot: Slot) -> bool {
        let stored = self.durable.get(&shard).is_some_and(|stored| stored.entries.contains_key(&slot));
        stored && self.flipped.insert((shard, slot))
    }

    fn make_durable(&mut self) {
        self.reached += self.pending.len() as u64;
        for LogRecord { shard, record } in self.pending.drain(..) {
            if record == Record::Retire {
                self.released.remove(&shard);
            }
            record.fold_into(self.durable.entry(shard).or_default());
        }
    }

    fn check(&self) -> Result<(), LogError> {
        if self.poisoned {
            return Err(LogError::Poisoned { dir: fake_path(), why: "injected failure".to_owned() });
        }
        Ok(())
    }
}

impl Log for MemoryLog {
    fn append(&mut self, records: &[LogRecord]) -> Result<(), LogError> {
        self.check()?;
        if self.full {
            return Err(LogError::Full { path: fake_path(), bytes: 0 });
        }
        self.stats.records += records.len() as u64;
        self.pending.extend_from_slice(records);
        Ok(())
    }

    fn sync(&mut self) -> Result<(), LogError> {
        self.check()?;
        if self.fail_sync {
            self.poisoned = true;
            return Err(LogError::Io {
                doing: "sync",
                path: fake_path(),
                source: io::Error::other("injected failure"),
            });
        }
        if !self.pending.is_empty() {
            self.make_durable();
            self.stats.syncs += 1;
        }
        Ok(())
    }

    fn read(&mut self, shard: ShardId, from: Slot, max_bytes: usize) -> Result<Vec<Value>, LogError> {
        self.check()?;
        if self.released.get(&shard).is_some_and(|through| from <= *through) {
            return Ok(Vec::new());
        }
        let mut recent = BTreeMap::new();
        for pending in self.pending.iter().filter(|pending| pending.shard == shard) {
            if let Record::Accept { slot, value, .. } | Record::Learn { slot, value } = &pending.record {
                recent.insert(*slot, value);
            }
        }
        let stored = self.durable.get(&shard);
        let (mut values, mut bytes, mut slot) = (Vec::new(), 0, from);
        while bytes < max_bytes || values.is_empty() {
            let durable = || stored.and_then(|stored| stored.entries.get(&slot)).map(|(_, value)| value);
            let Some(value) = recent.get(&slot).copied().or_else(durable) else { break };
            if self.flipped.contains(&(shard, slot)) {
                return Err(damaged(slot));
            }
            if !values.is_empty() && bytes + value.len() > max_bytes {
                break;
            }
            bytes += value.len();
            values.push(value.clone());
            slot = slot.next();
        }
        Ok(values)
    }

    fn release(&mut self, shard: ShardId, through: Slot) {
        let released = self.released.entry(shard).or_default();
        *released = through.max(*released);
    }

    /// There are no segments, so everything that was released goes.
    fn compact(&mut self, _keep: u64) -> Result<Compaction, LogError> {
        self.check()?;
        for (shard, through) in &self.released {
            if let Some(stored) = self.durable.get_mut(shard) {
                stored.entries = stored.entries.split_off(&through.next());
            }
            self.flipped.retain(|(flipped, slot)| flipped != shard || slot > through);
        }
        Ok(Compaction::default())
    }

    fn laggards(&self) -> Vec<Laggard> {
        let mut laggards = Vec::new();
        for (shard, stored) in &self.durable {
            let released = self.released.get(shard).copied().unwrap_or_default();
            let pinned = stored.entries.range(released.next()..);
            let bytes = pinned.clone().map(|(_, (_, value))| value.len() as u64).sum();
            laggards.extend(pinned.last().map(|(slot, _)| Laggard { shard: *shard, through: *slot, bytes }));
        }
        laggards.sort_by_key(|laggard| std::cmp::Reverse(laggard.bytes));
        laggards
    }

    fn stats(&self) -> LogStats {
        LogStats { segments: 1, reached: self.reached, ..self.stats }
    }
}

fn fake_path() -> PathBuf {
    PathBuf::from("memory")
}

fn damaged(slot: Slot) -> LogError {
    LogError::Damaged { file: fake_path(), offset: slot.0, what: "an injected flip (the offset is the slot)" }
}
