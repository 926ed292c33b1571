//! Schedules the checkpoints of this node's shards, and truncates the log once they are durable.
//!
//! Invariants: the truncation point only advances, and a checkpoint is never ahead of the durable log. Otherwise a crash would leave
//! slots that the replica has applied but cannot send to a lagging peer.

use crate::clock::{Micros, Mono};
use crate::replicas::Replicas;
use paxos::{NodeId, Slot};
use placement::ShardId;
use shard::{CheckpointDelta, Replica};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A shard is checkpointed no more often than this: a busy shard changes the same chunks over and over, and each
/// checkpoint is a durable write.
const MIN_CHECKPOINT_INTERVAL: Micros = Micros::from_secs(1);
/// The minimum interval is ignored at this multiple of the threshold, to bound the replay after a restart.
const MUCH: usize = 8;
/// This many checkpoints may be in flight whatever their size, so that one is encoded while another is written.
const LARGE: usize = 2;
/// The most checkpoints in flight. With many shards each delta is small, and a commit for each would be mostly overhead.
const MANY: usize = 32;
/// The most bytes of log that further checkpoints in flight may cover together, since they are encoded within one turn.
const BYTES: usize = 1 << 20;

/// The checkpoints in flight, with the bytes of log that each covers.
#[derive(Debug, Default)]
struct UnderWay(BTreeMap<ShardId, usize>);

impl UnderWay {
    fn has_room(&self) -> bool {
        self.0.len() < LARGE || self.0.len() < MANY && self.0.values().sum::<usize>() < BYTES
    }
}

#[derive(Debug)]
pub(crate) struct Checkpoints {
    me: NodeId,
    /// The average number of log bytes after which a shard is due; see [`Checkpoints::threshold`].
    enough: usize,
    due: BTreeSet<ShardId>,
    /// The shard at which the next round-robin search starts.
    next: ShardId,
    cut_at: BTreeMap<ShardId, Mono>,
    under_way: UnderWay,
    /// Deltas that wait for the log write with this id.
    waiting: VecDeque<(u64, ShardId, CheckpointDelta)>,
    ready: Vec<(ShardId, CheckpointDelta)>,
    /// The truncation point of each shard.
    released: BTreeMap<ShardId, Slot>,
    /// Truncations that have yet to be emitted.
    releases: Vec<(ShardId, Slot)>,
}

impl Checkpoints {
    pub fn new(me: NodeId, enough: usize) -> Self {
        Self {
            me,
            enough,
            due: BTreeSet::new(),
            next: ShardId(0),
            cut_at: BTreeMap::new(),
            under_way: UnderWay::default(),
            waiting: VecDeque::new(),
            ready: Vec::new(),
            released: BTreeMap::new(),
            releases: Vec::new(),
        }
    }

    /// The bytes of log after which `shard` is due: the configured value with a jitter of ±50%. Busy shards fill their logs equally
    /// fast, and if all were checkpointed at once on every node, players would wait for seconds.
    pub fn enough(&self, shard: ShardId) -> usize {
        let scattered = (shard.0 ^ self.me.0.rotate_left(16)).wrapping_mul(0x9e37_79b1) >> 26;
        self.enough.div_ceil(2) + self.enough / 64 * scattered as usize
    }

    pub fn want(&mut self, shards: impl IntoIterator<Item = ShardId>) {
        self.due.extend(shards);
    }

    /// Checks whether the stepped `replica` is due or may truncate its log. A peer still needs the slots after `needed`.
    pub fn note_step(&mut self, now: Mono, shard: ShardId, replica: &mut Replica, needed: Option<Slot>) {
        let (uncut, enough) = (replica.bytes_since_delta(), self.enough(shard));
        let rested = || self.cut_at.get(&shard).is_none_or(|at| now.since(*at) >= MIN_CHECKPOINT_INTERVAL);
        if uncut >= enough && (uncut / MUCH >= enough || rested()) || replica.has_unstored_range_change() {
            self.due.insert(shard);
        }
        replica.release(false, needed);
        let released = replica.released();
        let before = self.released.entry(shard).or_default();
        debug_assert!(released >= *before, "{shard}: truncation went back from {before:?} to {released:?}");
        if released > *before {
            *before = released;
            self.releases.push((shard, released));
        }
    }

    /// Takes the deltas of due shards, up to the limits. They wait for the log write `log`, if one is in flight.
    pub fn start(&mut self, now: Mono, replicas: &mut Replicas, log: Option<u64>) {
        while self.under_way.has_room() {
            // Round robin: a shard that fills its log fast must not keep the others waiting.
            let next = self.due.range(self.next..).next().or_else(|| self.due.first());
            let Some(&shard) = next else { break };
            self.due.remove(&shard);
            self.next = ShardId(shard.0.wrapping_add(1));
            let Some(replica) = replicas.get_mut(shard) else { continue };
            let bytes = replica.bytes_since_delta();
            if let Some(cut) = replica.take_delta() {
                self.under_way.0.insert(shard, bytes);
                self.cut_at.insert(shard, now);
                match log {
                    Some(write) => self.waiting.push_back((write, shard, cut)),
                    None => self.ready.push((shard, cut)),
                }
            }
        }
    }

    /// Write `id` and all writes before it are durable.
    pub fn note_written(&mut self, id: u64) {
        while let Some((_, shard, cut)) = self.waiting.pop_front_if(|(write, ..)| *write <= id) {
            self.ready.push((shard, cut));
        }
    }

    pub fn take_ready(&mut self) -> Vec<(ShardId, CheckpointDelta)> {
        std::mem::take(&mut self.ready)
    }

    pub fn take_releases(&mut self) -> Vec<(ShardId, Slot)> {
        std::mem::take(&mut self.releases)
    }

    pub fn done(&mut self, shard: ShardId) {
        self.under_way.0.remove(&shard);
    }

    pub fn len(&self) -> usize {
        self.under_way.0.len()
    }

    pub fn is_busy(&self) -> bool {
        self.len() > 0 || !self.due.is_empty()
    }

    /// Also drops a delta that was not emitted yet, since it would be written after the shard's data is deleted.
    pub fn forget(&mut self, shard: ShardId) {
        self.due.remove(&shard);
        self.cut_at.remove(&shard);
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
    pub fn release_all(&mut self, shard: ShardId) {
        self.releases.push((shard, Slot(u64::MAX - 1)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thresholds_are_jittered_around_the_configured_value() {
        let due = |node| {
            let checkpoints = Checkpoints::new(NodeId(node), 1_000_000);
            (1..=64).map(|shard| checkpoints.enough(ShardId(shard))).collect::<Vec<usize>>()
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
        for (bytes, expected) in [(8 << 20, 2), (BYTES / 2, 2), (BYTES / 8, 8), (100, MANY)] {
            let mut under_way = UnderWay::default();
            let mut shard = ShardId(0);
            while under_way.has_room() {
                shard = ShardId(shard.0 + 1);
                under_way.0.insert(shard, bytes);
            }
            assert_eq!(under_way.0.len(), expected, "{bytes} bytes each");
            under_way.0.remove(&shard);
            assert!(under_way.has_room());
        }
    }
}
