//! The memory budget for lazy pages, which all replicas of a node share. Cold ones are evicted, and reloaded from the store on demand.
//!
//! A changed page cannot be evicted, so the budget also bounds the *backlog*: the log that no checkpoint has yet.

use crate::replicas::Replicas;
use crate::replicas::tally::Tally;
use placement::ShardId;
use shard::Replica;
use std::collections::BTreeSet;
use wire::memory::{MemoryPressure, MemoryState};

/// The most replicas that evict chunks in one turn.
const EVICTORS_PER_TURN: usize = 8;
/// A smaller backlog would make checkpoints too frequent.
const MIN_BACKLOG: usize = 32 << 20;

#[derive(Debug)]
pub(crate) struct Memory {
    budget: usize,
    /// A lower budget, from when the memory is full until there is room again.
    reduced: Option<usize>,
    pressure: MemoryPressure,
    bytes: Tally,
    backlog: Tally,
    /// The round-robin cursor.
    next: ShardId,
    /// The replicas that evict chunks in this turn.
    selected: BTreeSet<ShardId>,
    evicted: u64,
}

impl Memory {
    pub fn new(budget: usize) -> Self {
        Self {
            budget,
            reduced: None,
            pressure: MemoryPressure::Normal,
            bytes: Tally::default(),
            backlog: Tally::default(),
            next: ShardId(0),
            selected: BTreeSet::new(),
            evicted: 0,
        }
    }

    pub fn forget(&mut self, shard: ShardId) {
        self.bytes.set(shard, 0);
        self.backlog.set(shard, 0);
        self.selected.remove(&shard);
    }

    /// The memory that the chunks of all replicas take, in bytes.
    pub fn total(&self) -> usize {
        self.bytes.total()
    }

    pub fn evicted(&self) -> u64 {
        self.evicted
    }

    pub fn set_pressure(&mut self, pressure: MemoryPressure) {
        self.pressure = pressure;
        self.reduced = match pressure {
            MemoryPressure::Normal => None,
            MemoryPressure::High => self.reduced,
            MemoryPressure::Full => self.reduced.or(Some((self.total() / 2).max(MIN_BACKLOG).min(self.budget))),
        };
    }

    /// A node whose disk is full takes no further log, so its backlog must not hold up the other members.
    pub fn state(&self, is_disk_full: bool) -> MemoryState {
        let unevicted = self.bytes.total().saturating_sub(self.budget);
        let is_backlogged = !is_disk_full && self.backlog.total().max(unevicted) > self.max_backlog();
        MemoryState { pressure: self.pressure, is_backlogged }
    }

    fn max_backlog(&self) -> usize {
        (self.reduced.unwrap_or(self.budget) / 2).max(MIN_BACKLOG)
    }

    fn excess(&self) -> usize {
        self.bytes.total().saturating_sub(self.reduced.unwrap_or(self.budget))
    }

    /// The next replica that has chunks in memory.
    fn next(&mut self) -> Option<ShardId> {
        let shard = self.bytes.next_from(self.next)?;
        self.next = ShardId(shard.0.wrapping_add(1));
        Some(shard)
    }

    /// If the budget is exceeded, selects the replicas that evict after their step. Evicting any earlier could drop chunks that a
    /// pending batch or read has loaded, because the step is what pins them.
    pub fn select_evictors(&mut self, replicas: &mut Replicas) {
        if self.excess() == 0 {
            return;
        }
        for _ in 0..EVICTORS_PER_TURN.min(self.bytes.len()) {
            let Some(shard) = self.next() else { return };
            self.selected.insert(shard);
            replicas.wake([shard]);
        }
    }

    /// Lets a selected replica evict. Returns whether it needs a checkpoint first, because only durable chunks can be evicted.
    pub fn note_step(&mut self, shard: ShardId, replica: &mut Replica) -> bool {
        let selected = self.selected.remove(&shard);
        let excess = self.excess();
        let mut wants_checkpoint = false;
        if selected && excess > 0 {
            let evicted = replica.evict_cold(excess);
            self.evicted += evicted as u64;
            wants_checkpoint = evicted == 0 && replica.applied() > replica.checkpointed();
        }
        self.bytes.set(shard, replica.chunk_bytes());
        self.backlog.set(shard, replica.backlog_bytes());
        wants_checkpoint
    }

    /// The shards with the larger backlogs, once all together have half of the limit.
    pub fn backlogged_shards(&self) -> impl Iterator<Item = ShardId> {
        let mean = self.backlog.total() / self.backlog.len().max(1);
        let shards = (self.backlog.total() > self.max_backlog() / 2).then(|| self.backlog.at_least(mean));
        shards.into_iter().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replicas_with_chunks_are_selected_round_robin() {
        let mut memory = Memory::new(100);
        for (shard, bytes) in [(1, 40), (5, 60), (7, 5)] {
            memory.bytes.set(ShardId(shard), bytes);
        }
        assert_eq!(memory.excess(), 5);
        let turns: Vec<u32> = std::iter::from_fn(|| memory.next()).take(4).map(|shard| shard.0).collect();
        assert_eq!(turns, [1, 5, 7, 1]);
    }
}
