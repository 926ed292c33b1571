//! Schedules the checkpoints of this node's shards, and truncates the log once they are durable.
//!
//! Invariants: the truncation point only advances, and a checkpoint is never ahead of the durable log. Otherwise a crash would leave
//! slots that the replica has applied but cannot send to a lagging peer.

use super::writes::Writes;
use crate::clock::{Micros, Mono};
use crate::replicas::Replicas;
use paxos::{NodeId, Slot};
use placement::ShardId;
use primitives::SeededMap;
use shard::{CheckpointDelta, Replica};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A busy shard rewrites the same chunks over and over, and each checkpoint is a durable write.
const MIN_CHECKPOINT_INTERVAL: Micros = Micros::from_secs(1);
/// The minimum interval is ignored at this multiple of the threshold, to bound the replay after a restart.
const BACKLOG_FACTOR: usize = 8;
/// This many checkpoints may be in flight whatever their size, so that one is encoded while another is written.
const MIN_IN_FLIGHT: usize = 2;
/// The most checkpoints in flight. With many shards each delta is small, and a commit for each would be mostly overhead.
const MAX_IN_FLIGHT: usize = 32;
/// The most bytes of log that further checkpoints in flight may cover together, since they are encoded within one turn.
const MAX_IN_FLIGHT_BYTES: usize = 1 << 20;

/// The checkpoints in flight, with the bytes of log that each covers.
#[derive(Debug, Default)]
struct InFlight(BTreeMap<ShardId, usize>);

impl InFlight {
    fn has_room(&self) -> bool {
        self.0.len() < MIN_IN_FLIGHT
            || self.0.len() < MAX_IN_FLIGHT && self.0.values().sum::<usize>() < MAX_IN_FLIGHT_BYTES
    }
}

#[derive(Debug)]
pub(crate) struct Checkpoints {
    me: NodeId,
    /// The average number of log bytes after which a shard is due; see [`Checkpoints::threshold`].
    threshold: usize,
    due: BTreeSet<ShardId>,
    /// The shard at which the next round-robin search starts.
    next: ShardId,
    taken_at: BTreeMap<ShardId, Mono>,
    in_flight: InFlight,
    /// Deltas that wait for the log write with this id.
    waiting: VecDeque<(u64, ShardId, CheckpointDelta)>,
    ready: Vec<(ShardId, CheckpointDelta)>,
    /// The truncation point of each shard.
    released: SeededMap<ShardId, Slot>,
    /// Truncations that have yet to be emitted.
    truncations: Vec<(ShardId, Slot)>,
}

impl Checkpoints {
    pub fn new(me: NodeId, threshold: usize) -> Self {
        let (due, taken_at, in_flight, waiting, ready, released, truncations) = Default::default();
        Self { me, threshold, due, next: ShardId(0), taken_at, in_flight, waiting, ready, released, truncations }
    }

    /// The bytes of log after which `shard` is due: the configured value with a jitter of ±50%. Busy shards fill their logs equally
    /// fast, and if all were checkpointed at once on every node, players would wait for seconds.
    pub fn threshold(&self, shard: ShardId) -> usize {
        let jitter = (shard.0 ^ self.me.0.rotate_left(16)).wrapping_mul(0x9e37_79b1) >> 26;
        self.threshold.div_ceil(2) + self.threshold / 64 * jitter as usize
    }

    pub fn request(&mut self, shards: impl IntoIterator<Item = ShardId>) {
        self.due.extend(shards);
    }

    /// Checks whether the stepped `replica` is due or may truncate its log. A peer still needs the slots after `needed`.
    pub fn note_step(&mut self, now: Mono, shard: ShardId, replica: &mut Replica, needed: Option<Slot>) {
        let (bytes, threshold) = (replica.bytes_since_delta(), self.threshold(shard));
        let is_interval_over = || self.taken_at.get(&shard).is_none_or(|at| now.since(*at) >= MIN_CHECKPOINT_INTERVAL);
        if bytes >= threshold && (bytes / BACKLOG_FACTOR >= threshold || is_interval_over())
            || replica.has_unstored_range_change()
        {
            self.due.insert(shard);
        }
        replica.release(false, needed);
        let released = replica.released();
        let before = self.released.get_or_insert_with(shard, Slot::default);
        debug_assert!(released >= *before, "{shard}: truncation went back from {before:?} to {released:?}");
        if released > *before {
            *before = released;
            self.truncations.push((shard, released));
        }
    }

    /// Takes the deltas of due shards, up to the limits. They wait for the log write `log`, if one is in flight.
    pub fn start(&mut self, now: Mono, replicas: &mut Replicas, log: Option<u64>) {
        let mut started = Vec::new();
        while self.in_flight.has_room() {
            // Round robin: a shard that fills its log fast must not keep the others waiting.
            let next = self.due.range(self.next..).next().or_else(|| self.due.first());
            let Some(&shard) = next else { break };
            self.due.remove(&shard);
            self.next = ShardId(shard.0.wrapping_add(1));
            if let Some(replica) = replicas.get(shard).filter(|replica| replica.has_delta()) {
                self.in_flight.0.insert(shard, replica.bytes_since_delta());
                self.taken_at.insert(shard, now);
                started.push(shard);
            }
        }
        let mut deltas = replicas.take_deltas(&started.iter().copied().collect());
        let deltas = started.iter().filter_map(|shard| deltas.remove_entry(shard));
        match log {
            Some(write) => self.waiting.extend(deltas.map(|(shard, delta)| (write, shard, delta))),
            None => self.ready.extend(deltas),
        }
    }

    /// Write `id` and all writes before it are durable.
    pub fn note_written(&mut self, id: u64) {
        while let Some((_, shard, delta)) = self.waiting.pop_front_if(|(write, ..)| *write <= id) {
            self.ready.push((shard, delta));
        }
    }

    pub fn take_ready(&mut self) -> Vec<(ShardId, CheckpointDelta)> {
        std::mem::take(&mut self.ready)
    }

    pub fn take_truncations(&mut self) -> Vec<(ShardId, Slot)> {
        std::mem::take(&mut self.truncations)
    }

    pub fn done(&mut self, shard: ShardId) {
        self.in_flight.0.remove(&shard);
    }

    pub fn len(&self) -> usize {
        self.in_flight.0.len()
    }

    pub fn has_due(&self) -> bool {
        !self.due.is_empty()
    }

    pub fn is_busy(&self) -> bool {
        self.len() > 0 || self.has_due()
    }

    /// Also drops a delta that was not emitted yet, since it would be written after the shard's data is deleted.
    pub fn forget(&mut self, shard: ShardId) {
        self.due.remove(&shard);
        self.taken_at.remove(&shard);
        self.released.remove(&shard);
        let before = self.waiting.len() + self.ready.len();
        self.waiting.retain(|(_, of, _)| *of != shard);
        self.ready.retain(|(of, _)| *of != shard);
        if self.waiting.len() + self.ready.len() < before {
            self.done(shard);
        }
    }

    /// Truncates the whole log of `shard`, whose checkpoint has been durably deleted. In the other order, a crash could leave a gap
    /// between the checkpoint and the log.
    pub fn truncate_all(&mut self, shard: ShardId) {
        self.truncations.push((shard, Slot(u64::MAX - 1)));
    }

    /// Checks the state at the end of a turn.
    pub fn check_invariants(&self, writes: &Writes) {
        assert!(self.len() <= MAX_IN_FLIGHT, "{} checkpoints are in flight", self.len());
        assert!(self.ready.is_empty() && self.truncations.is_empty(), "a delta or a truncation was not emitted");
        for (write, shard, _) in &self.waiting {
            assert!(writes.ids().contains(write), "{shard}: a delta waits for write {write}, which is not in flight");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thresholds_are_jittered_around_the_configured_value() {
        let due = |node| {
            let checkpoints = Checkpoints::new(NodeId(node), 1_000_000);
            (1..=64).map(|shard| checkpoints.threshold(ShardId(shard))).collect::<Vec<usize>>()
        };
        let [here, there] = [due(1), due(2)];
        assert!(here.iter().all(|bytes| (500_000..1_500_000).contains(bytes)));
        let average = here.iter().sum::<usize>() / here.len();
        assert!((900_000..1_100_000).contains(&average), "{average}");
        for tenth in 5..15 {
            let at_once = here.iter().filter(|bytes| **bytes / 100_000 == tenth).count();
            assert!((3..=10).contains(&at_once), "{at_once} of 64 shards after {tenth} tenths");
        }
        assert!(here.iter().zip(&there).all(|(here, there)| here != there));
    }

    #[test]
    fn two_large_or_many_small_checkpoints_are_in_flight() {
        for (bytes, expected) in
            [(8 << 20, 2), (MAX_IN_FLIGHT_BYTES / 2, 2), (MAX_IN_FLIGHT_BYTES / 8, 8), (100, MAX_IN_FLIGHT)]
        {
            let mut in_flight = InFlight::default();
            let mut shard = ShardId(0);
            while in_flight.has_room() {
                shard = ShardId(shard.0 + 1);
                in_flight.0.insert(shard, bytes);
            }
            assert_eq!(in_flight.0.len(), expected, "{bytes} bytes each");
            in_flight.0.remove(&shard);
            assert!(in_flight.has_room());
        }
    }
}
