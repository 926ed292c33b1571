//! Keeps a node within its memory limit. Every member of a shard applies every write, so the leader goes by the fullest member, and
//! decides before it proposes.
//!
//! The leader recognises a new document only if the holder's page is in memory, and lets other writes pass.

use super::Host;
use crate::Now;
use paxos::NodeId;
use placement::ShardId;
use shard::Origin;
use std::collections::BTreeMap;
use wire::memory::MemoryPressure;
use wire::{Envelope, Refusal};

/// About the time of a checkpoint.
const BACKLOGGED: Refusal = Refusal::Overloaded { retry_after_ms: 100 };

impl Host {
    /// The driver has measured the process's memory.
    pub fn set_memory_pressure(&mut self, pressure: MemoryPressure) {
        self.disk.set_memory_pressure(pressure);
        self.cluster.set_memory(self.disk.memory().state(self.is_disk_full()));
    }

    /// An estimate of the host's memory, by kind. It visits every replica.
    pub fn memory(&self) -> BTreeMap<&'static str, usize> {
        let mut kinds = BTreeMap::new();
        for (kind, bytes) in self.replicas.iter().flat_map(|(_, replica)| replica.memory()) {
            *kinds.entry(kind).or_default() += bytes;
        }
        kinds
    }

    /// Passes a write to the leader of `shard`, unless a member has no memory for it.
    #[inline]
    pub(super) fn write(
        &mut self,
        now: Now,
        origin: Origin,
        shard: ShardId,
        envelope: Envelope,
    ) -> Result<(), Refusal> {
        let time = self.log_time(now);
        if !self.cluster.short_of_memory().is_empty() {
            self.check_second_shard(now, shard, &envelope)?;
        }

        let Some(replica) = self.replicas.touch(shard) else { return Ok(()) };
        let counts =
            |node: NodeId| replica.paxos().configuration().contains(node) && self.cluster.is_reachable(now.mono, node);
        // A write for a bucket that has moved is redirected instead.
        let would_grow = || {
            replica.holds(envelope.bucket(self.cluster.founding().seed))
                && replica.state().game().is_some_and(|game| game.would_grow(&envelope))
        };

        let is_repeat = || envelope.ticket().is_some_and(|ticket| replica.state().has_outcome(time, ticket));

        let mut is_short = false;
        for (&node, state) in self.cluster.short_of_memory().iter().filter(|(node, _)| counts(**node) && !is_repeat()) {
            if state.pressure == MemoryPressure::Full && would_grow() {
                return Err(Refusal::MemoryFull(node));
            }
            if state.is_backlogged && envelope.payload_bytes() > 0 && replica.paxos().quorum().contains(node) {
                return Err(BACKLOGGED);
            }
            is_short |= state.pressure >= MemoryPressure::High;
        }

        replica.set_memory_short(is_short);
        replica.handle_write(time, origin, envelope);
        Ok(())
    }

    /// Refuses the first step of a write whose second step would need memory in a shard that has none. A change's second shard refuses
    /// nothing for memory, and a registration that is refused there would leave its name reserved.
    #[cold]
    fn check_second_shard(&self, now: Now, shard: ShardId, envelope: &Envelope) -> Result<(), Refusal> {
        let seed = self.cluster.founding().seed;
        let Some(replica) = self.replicas.get(shard).filter(|it| it.holds(envelope.bucket(seed))) else {
            return Ok(());
        };
        let state = replica.state();
        let Some(bucket) = state.game().and_then(|game| game.would_grow_next(envelope)) else { return Ok(()) };
        if envelope.ticket().is_some_and(|ticket| state.has_outcome(self.log_time(now), ticket)) {
            return Ok(());
        }

        let is_full = |node: &NodeId| {
            self.cluster.short_of_memory().get(node).is_some_and(|state| state.pressure == MemoryPressure::Full)
                && self.cluster.is_reachable(now.mono, *node)
        };
        let full = self.map().shard_of(bucket).voters.iter().copied().find(is_full);
        full.map_or(Ok(()), |node| Err(Refusal::MemoryFull(node)))
    }
}
