//! Checkpoints of this node's shards: which are due, which are being written, and what the log may forget once they are durable.
//!
//! Invariants: a checkpoint is never ahead of its durable log, or a crash would leave a hole in the log (slots that the replica has
//! applied but cannot send to a peer that lacks them); the part that the log may forget only grows.

use crate::clock::{Micros, Mono};
use crate::replicas::Replicas;
use paxos::{NodeId, Slot};
use placement::ShardId;
use shard::{CheckpointDelta, Replica};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A shard is checkpointed no more often than this: a busy shard changes the same chunks over and over, and each
/// checkpoint is a durable write.
const MIN_CHECKPOINT_INTERVAL: Micros = Micros::from_secs(1);
/// The interval is ignored once this many times the usual amount of log has built up: a restart would have to replay it.
const MUCH: usize = 8;
/// This many checkpoints may be under way whatever their size: while one is written, the next is made.
const LARGE: usize = 2;
/// At most this many may be under way. In a cluster of many shards each has few changes, and one commit for each would be mostly overhead.
const MANY: usize = 32;
/// Beyond the first two, the checkpoints under way may cover at most this many bytes of log together, since they are made within one turn.
const BYTES: usize = 1 << 20;

/// The checkpoints under way, and how many bytes of log each covers.
#[derive(Debug, Default)]
struct UnderWay(BTreeMap<ShardId, usize>);

impl UnderWay {
    /// Whether another checkpoint may begin.
    fn has_room(&self) -> bool {
        self.0.len() < LARGE || self.0.len() < MANY && self.0.values().sum::<usize>() < BYTES
    }
}

/// See the module.
#[derive(Debug)]
pub(crate) struct Checkpoints {
    me: NodeId,
    /// A shard is due for a checkpoint after about this many bytes of log: see [`Checkpoints::enough`].
    enough: usize,
    due: BTreeSet<ShardId>,
    /// The shard at which the next round-robin search starts.
    next: ShardId,
    /// When each shard's last checkpoint was cut.
    cut_at: BTreeMap<ShardId, Mono>,
    under_way: UnderWay,
    /// Checkpoints that are made, and wait for the write that makes their log durable.
    waiting: VecDeque<(u64, ShardId, CheckpointDelta)>,
    /// Checkpoints ready to be written.
    ready: Vec<(ShardId, CheckpointDelta)>,
    /// Up to which slot the log has been told that it may forget each shard.
    released: BTreeMap<ShardId, Slot>,
    /// Releases that the log has yet to be told of.
    releases: Vec<(ShardId, Slot)>,
}

impl Checkpoints {
    /// No checkpoints yet on node `me`; for `enough`, see the field.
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

    /// `shard` is due for a checkpoint after this many bytes of log: from half of what is set to one and a half times as much. Busy shards
    /// fill their logs equally fast. If they were all due at once, and on every node, players would wait for seconds.
    pub fn enough(&self, shard: ShardId) -> usize {
        let scattered = (shard.0 ^ self.me.0.rotate_left(16)).wrapping_mul(0x9e37_79b1) >> 26;
        self.enough.div_ceil(2) + self.enough / 64 * scattered as usize
    }

    /// Asks for checkpoints of these shards, as soon as there is room.
    pub fn want(&mut self, shards: impl IntoIterator<Item = ShardId>) {
        self.due.extend(shards);
    }

    /// `replica` has been stepped. If `needed` is set, other nodes still need its log after that slot.
    pub fn note_step(&mut self, now: Mono, shard: ShardId, replica: &mut Replica, needed: Option<Slot>) {
        let (uncut, enough) = (replica.bytes_since_delta(), self.enough(shard));
        let rested = || self.cut_at.get(&shard).is_none_or(|at| now.since(*at) >= MIN_CHECKPOINT_INTERVAL);
        if uncut >= enough && (uncut / MUCH >= enough || rested()) || replica.has_unstored_range_change() {
            self.due.insert(shard);
        }
        replica.release(false, needed);
        let released = replica.released();
        let before = self.released.entry(shard).or_default();
        debug_assert!(
            released >= *before,
            "{shard}: the log has forgotten {before:?} already, and {released:?} is earlier"
        );
        if released > *before {
            *before = released;
            self.releases.push((shard, released));
        }
    }

    /// Makes as many due checkpoints as there is room for. They wait for write `log`, if one is under way.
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

    /// Takes the checkpoints to be written now.
    pub fn take_ready(&mut self) -> Vec<(ShardId, CheckpointDelta)> {
        std::mem::take(&mut self.ready)
    }

    /// Takes the releases for the log, in order.
    pub fn take_releases(&mut self) -> Vec<(ShardId, Slot)> {
        std::mem::take(&mut self.releases)
    }

    /// The checkpoint of `shard` is durable.
    pub fn done(&mut self, shard: ShardId) {
        self.under_way.0.remove(&shard);
    }

    /// How many checkpoints are under way.
    pub fn len(&self) -> usize {
        self.under_way.0.len()
    }

    /// Whether any checkpoint is under way or due.
    pub fn is_busy(&self) -> bool {
        self.len() > 0 || !self.due.is_empty()
    }

    /// The node leaves `shard`. A checkpoint still waiting for its log must go too, or it would be written after the shard's data has been
    /// cleared.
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

    /// Everything stored of `shard` has been durably removed, so its log may go too. (Not earlier: a crash in between would have left a
    /// log with a hole, and a checkpoint that does not fill it.)
    pub fn release_all(&mut self, shard: ShardId) {
        self.releases.push((shard, Slot(u64::MAX - 1)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busy_shards_are_due_one_after_the_other_and_on_average_when_they_should_be() {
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
    fn two_large_ones_or_many_small_ones_are_under_way_at_a_time() {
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
