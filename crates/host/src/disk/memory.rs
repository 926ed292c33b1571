//! The memory that chunks take. All replicas of a node share one budget: chunks that have not been used lately are evicted, and are loaded
//! from the store again when they are needed.

use crate::replicas::Replicas;
use crate::replicas::tally::Tally;
use placement::ShardId;
use shard::Replica;
use std::collections::BTreeSet;

/// How many replicas are asked to evict chunks in one turn.
const ASKED_AT_ONCE: usize = 8;

/// The memory that each replica's chunks take.
#[derive(Debug)]
pub(crate) struct Memory {
    budget: usize,
    bytes: Tally,
    /// The replica to ask next.
    next: ShardId,
    /// The replicas asked to evict chunks in this turn.
    asked: BTreeSet<ShardId>,
    /// Chunks evicted so far.
    evicted: u64,
}

impl Memory {
    /// Starts empty, with a budget of `budget` bytes.
    pub fn new(budget: usize) -> Self {
        Self { budget, bytes: Tally::default(), next: ShardId(0), asked: BTreeSet::new(), evicted: 0 }
    }

    /// The replica of `shard` is gone.
    pub fn forget(&mut self, shard: ShardId) {
        self.bytes.note(shard, 0);
        self.asked.remove(&shard);
    }

    /// The memory that the chunks of all replicas take, in bytes.
    pub fn total(&self) -> usize {
        self.bytes.total()
    }

    /// Chunks evicted so far.
    pub fn evicted(&self) -> u64 {
        self.evicted
    }

    fn excess(&self) -> usize {
        self.bytes.total().saturating_sub(self.budget)
    }

    /// The next replica in turn that has any chunk in memory.
    fn next(&mut self) -> Option<ShardId> {
        let shard = self.bytes.next_from(self.next)?;
        self.next = ShardId(shard.0.wrapping_add(1));
        Some(shard)
    }

    /// If the budget is exceeded, asks the next replicas in turn to evict chunks when they are stepped. (Only then: chunks being gathered
    /// for a batch or a read have just been protected, and cannot be evicted before all of them are here.)
    pub fn choose(&mut self, replicas: &mut Replicas) {
        if self.excess() == 0 {
            return;
        }
        for _ in 0..ASKED_AT_ONCE.min(self.bytes.len()) {
            let Some(shard) = self.next() else { return };
            self.asked.insert(shard);
            replicas.wake([shard]);
        }
    }

    /// `replica` has been stepped. Returns whether it wants a checkpoint: changed chunks can be evicted only once they are durable.
    pub fn note_step(&mut self, shard: ShardId, replica: &mut Replica) -> bool {
        let asked = self.asked.remove(&shard);
        let excess = self.excess();
        let mut wants_checkpoint = false;
        if asked && excess > 0 {
            let evicted = replica.evict_cold(excess);
            self.evicted += evicted as u64;
            wants_checkpoint = evicted == 0 && replica.applied() > replica.checkpointed();
        }
        self.bytes.note(shard, replica.chunk_bytes());
        wants_checkpoint
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_that_have_anything_have_their_turn() {
        let mut memory = Memory::new(100);
        for (shard, bytes) in [(1, 40), (5, 60), (7, 5)] {
            memory.bytes.note(ShardId(shard), bytes);
        }
        assert_eq!(memory.excess(), 5);
        let turns: Vec<u32> = std::iter::from_fn(|| memory.next()).take(4).map(|shard| shard.0).collect();
        assert_eq!(turns, [1, 5, 7, 1]);
    }
}
