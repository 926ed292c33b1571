//! Limits the concurrent reads of chunks, so that the store's queue never fills up and a checkpoint's reads do not wait long in it.

use placement::ShardId;
use primitives::ChunkId;
use std::collections::VecDeque;

const MAX_LOADS: usize = 1_024;

#[derive(Debug, Default)]
pub(crate) struct ChunkLoads {
    waiting: VecDeque<(ShardId, ChunkId)>,
    in_flight: usize,
}

impl ChunkLoads {
    pub fn request(&mut self, shard: ShardId, chunk: ChunkId) {
        self.waiting.push_back((shard, chunk));
    }

    /// Takes the next chunks to read, in arrival order.
    pub fn begin(&mut self) -> Vec<(ShardId, ChunkId)> {
        let begun = self.waiting.len().min(MAX_LOADS - self.in_flight);
        self.in_flight += begun;
        self.waiting.drain(..begun).collect()
    }

    pub fn done(&mut self) {
        self.in_flight = self.in_flight.saturating_sub(1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concurrent_loads_are_limited_and_start_in_order() {
        let chunk = |nth: usize| ChunkId::new(u32::try_from(nth).expect("small"), 0).expect("in the world");
        let mut loads = ChunkLoads::default();
        for nth in 0..2_000 {
            loads.request(ShardId(1), chunk(nth));
        }
        assert_eq!(loads.begin().len(), MAX_LOADS);
        assert_eq!(loads.begin(), []);
        loads.done();
        loads.done();
        let next = [(ShardId(1), chunk(MAX_LOADS)), (ShardId(1), chunk(MAX_LOADS + 1))];
        assert_eq!(loads.begin(), next);
        for _ in 0..MAX_LOADS {
            loads.done();
        }
        assert_eq!(loads.begin().len(), 2_000 - MAX_LOADS - 2);
    }
}
