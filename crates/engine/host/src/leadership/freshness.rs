//! Staleness bounds: how a replica without a lease proves the maximum age of its state.
//!
//! The answer to a probe carries the commit watermark of every shard that the answering node leads under a valid lease
//! ([`super::watermarks`]). A replica that has applied up to the watermark holds every write acknowledged before the probe was sent. Its
//! staleness is thus at most the time since then, on its own clock, and an idle shard costs no bytes. A node also probes itself, so a
//! leader keeps a bound after its lease has ended.
//!
//! Invariant: a proven moment never goes back; a message that may be late proves nothing.

use crate::clock::Mono;
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::collections::{BTreeMap, VecDeque};
use wire::peer::CommitWatermarks;

/// How many proofs may wait for a shard to apply their slots. Beyond that, one from the middle is dropped.
const MAX_PENDING: usize = 16;

#[derive(Debug, Default)]
struct Proofs {
    /// The node that publishes the shard's watermark, if any.
    publisher: Option<NodeId>,
    /// Moments that are proven once their slots are applied, ascending. The last slot is the latest watermark.
    pending: VecDeque<(Slot, Mono)>,
    proven: Option<Mono>,
}

#[derive(Debug, Default)]
pub(crate) struct Freshness {
    /// For each node: the version of its watermarks known here, and when its last answered probe was sent.
    nodes: BTreeMap<NodeId, (u64, Mono)>,
    shards: BTreeMap<ShardId, Proofs>,
}

impl Freshness {
    pub fn known(&self, node: NodeId) -> u64 {
        self.nodes.get(&node).map_or(0, |&(version, _)| version)
    }

    /// `node` answers a probe that was sent at `sent`. `applied` gives each local replica's applied slot.
    pub fn learn(&mut self, node: NodeId, sent: Mono, delta: &CommitWatermarks, applied: impl Fn(ShardId) -> Slot) {
        let (known, before) = self.nodes.get(&node).copied().unwrap_or_default();
        if delta.since == 0 {
            self.forget(node, &applied);
        } else if delta.since > known || delta.version < known || sent < before {
            // The answer builds on changes that are missing here, or it is late.
            return;
        }
        for &(id, watermark) in &delta.changed {
            let shard = self.shards.entry(id).or_default();
            if shard.publisher == Some(node) {
                shard.advance(applied(id), before);
            } else if let (Some(other), Some(_)) = (shard.publisher, watermark) {
                // Two nodes cannot hold a lease at once, and it is unknown which answer is the later one, so the other node is asked for
                // all its watermarks again. A withdrawn watermark says nothing about another node's.
                let at = self.nodes.get_mut(&other).map_or(Mono(0), |(version, at)| {
                    *version = 0;
                    *at
                });
                shard.advance(applied(id), at);
                shard.withdraw();
            }
            match watermark {
                Some(slot) => shard.push(node, slot, sent),
                None if shard.publisher == Some(node) => shard.withdraw(),
                None => {}
            }
        }
        self.nodes.insert(node, (delta.version, sent));
    }

    /// Withdraws all watermarks of `node`.
    pub fn forget(&mut self, node: NodeId, applied: impl Fn(ShardId) -> Slot) {
        let Some((_, at)) = self.nodes.remove(&node) else { return };
        for (id, shard) in self.shards.iter_mut().filter(|(_, shard)| shard.publisher == Some(node)) {
            shard.advance(applied(*id), at);
            shard.withdraw();
        }
    }

    pub fn drop(&mut self, shard: ShardId) {
        self.shards.remove(&shard);
    }

    /// Makes the next probes request all watermarks instead of a delta.
    pub fn request_all(&mut self) {
        for (version, _) in self.nodes.values_mut() {
            *version = 0;
        }
    }

    /// The latest moment such that a replica that has applied `applied` holds everything acknowledged before it.
    pub fn proven(&self, id: ShardId, applied: Slot) -> Option<Mono> {
        let shard = self.shards.get(&id)?;
        let reached = shard.pending.iter().take_while(|(slot, _)| *slot <= applied).last();
        let current = shard.publisher.filter(|_| shard.pending.back().is_none_or(|(slot, _)| *slot <= applied));
        let live = current.and_then(|node| self.nodes.get(&node)).map(|&(_, at)| at);
        live.or_else(|| reached.map(|&(_, at)| at)).max(shard.proven)
    }
}

impl Proofs {
    /// Moves the proofs whose slots are applied out of `pending`. `at` is when the leader's last answered probe was sent.
    fn advance(&mut self, applied: Slot, at: Mono) {
        while let Some((_, moment)) = self.pending.pop_front_if(|(slot, _)| *slot <= applied) {
            self.proven = self.proven.max(Some(moment));
        }
        if self.pending.is_empty() && self.publisher.is_some() {
            self.proven = self.proven.max(Some(at));
        }
    }

    fn withdraw(&mut self) {
        self.publisher = None;
        self.pending.clear();
    }

    fn push(&mut self, node: NodeId, slot: Slot, sent: Mono) {
        self.publisher = Some(node);
        if self.pending.len() == MAX_PENDING {
            self.pending.remove(MAX_PENDING / 2);
        }
        let is_later = |&(last, at): &(Slot, Mono)| last <= slot && at <= sent;
        debug_assert!(self.pending.back().is_none_or(is_later), "the watermark of {node} went back to {slot:?}");
        self.pending.push_back((slot, sent));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::leadership::watermarks::Watermarks;
    use crate::tests::{N2, N3};

    const A: ShardId = ShardId(1);
    const B: ShardId = ShardId(2);

    /// A leader and a node that probes it.
    struct Pair {
        leader: Watermarks,
        fresh: Freshness,
        applied: BTreeMap<ShardId, Slot>,
    }

    impl Pair {
        fn new() -> Self {
            Self { leader: Watermarks::new(1), fresh: Freshness::default(), applied: BTreeMap::new() }
        }

        /// The leader has published slot 5 of A in the answer to a probe sent at 100, and the replica has applied `applied`.
        fn probed(applied: u64) -> Self {
            let mut pair = Self::new();
            pair.applied.insert(A, Slot(applied));
            pair.publish(A, Some(5), 100);
            pair
        }

        /// Sets a watermark, and delivers it in the answer to a probe sent `at`.
        fn publish(&mut self, shard: ShardId, slot: Option<u64>, at: u64) {
            self.leader.set(shard, slot.map(Slot));
            self.probe(at);
        }

        fn probe(&mut self, at: u64) {
            let delta = self.leader.since(N2, self.fresh.known(N2), |_| true);
            self.receive(at, &delta);
        }

        fn receive(&mut self, at: u64, delta: &CommitWatermarks) {
            let applied = self.applied.clone();
            self.fresh.learn(N2, Mono(at), delta, |id| applied.get(&id).copied().unwrap_or_default());
        }

        fn proven(&self, shard: ShardId, applied: u64) -> Option<u64> {
            self.fresh.proven(shard, Slot(applied)).map(|at| at.0)
        }
    }

    #[test]
    fn a_replica_at_the_watermark_is_as_fresh_as_the_probe() {
        let pair = Pair::probed(0);
        assert_eq!(pair.proven(A, 4), None);
        assert_eq!(pair.proven(A, 5), Some(100));
        assert_eq!(pair.proven(B, 5), None, "it has no watermark");
    }

    #[test]
    fn an_idle_shard_stays_fresh_with_empty_deltas() {
        let mut pair = Pair::probed(0);
        let delta = pair.leader.since(N2, pair.fresh.known(N2), |_| true);
        assert_eq!(delta.changed, []);
        pair.receive(200, &delta);
        assert_eq!(pair.proven(A, 5), Some(200));
        assert_eq!(pair.proven(A, 4), None);
    }

    #[test]
    fn a_lagging_replica_keeps_the_proof_it_has_reached() {
        let mut pair = Pair::new();
        for (at, slot) in [(100, 5), (200, 6), (300, 7)] {
            pair.publish(A, Some(slot), at);
        }
        assert_eq!((5..=7).map(|slot| pair.proven(A, slot)).collect::<Vec<_>>(), [Some(100), Some(200), Some(300)]);
        pair.applied.insert(A, Slot(6));
        pair.publish(A, Some(9), 400);
        assert_eq!((pair.proven(A, 6), pair.proven(A, 8), pair.proven(A, 9)), (Some(200), Some(300), Some(400)));
        pair.probe(500);
        assert_eq!((pair.proven(A, 6), pair.proven(A, 9)), (Some(200), Some(500)));
    }

    #[test]
    fn a_withdrawn_watermark_keeps_its_last_proof() {
        let mut pair = Pair::new();
        pair.leader.set(A, Some(Slot(5)));
        pair.leader.set(B, Some(Slot(1)));
        pair.applied.extend([(A, Slot(5)), (B, Slot(1))]);
        pair.probe(100);
        pair.probe(150);
        pair.publish(A, None, 200);
        pair.probe(300);
        assert_eq!((pair.proven(A, 5), pair.proven(B, 1)), (Some(150), Some(300)));
    }

    #[test]
    fn a_late_delta_or_one_with_an_unknown_base_proves_nothing() {
        let mut pair = Pair::probed(0);
        let late = pair.leader.since(N2, pair.fresh.known(N2), |_| true);
        pair.publish(A, None, 200);
        // A reordered answer, from when A still had a watermark.
        pair.receive(150, &late);
        assert_eq!(pair.proven(A, 5), None, "it was withdrawn before it was applied");
        pair.fresh = Freshness::default();
        let newest = pair.leader.since(N2, 0, |_| true).version;
        let ahead = pair.leader.since(N2, newest, |_| true);
        pair.receive(300, &ahead);
        assert_eq!(pair.fresh.known(N2), 0, "the base of the delta is unknown");
    }

    #[test]
    fn a_delta_from_an_older_version_counts() {
        let mut pair = Pair::probed(0);
        let old = pair.fresh.known(N2);
        pair.publish(B, Some(3), 200);
        // Sent before the last answer was acknowledged, as happens where the round trip of a wide-area link is longer than the interval.
        pair.leader.set(B, None);
        let wide = pair.leader.since(N2, old, |_| true);
        pair.receive(300, &wide);
        assert_eq!((pair.proven(A, 5), pair.proven(B, 3)), (Some(300), None));
    }

    #[test]
    fn a_restart_of_the_leader_withdraws_its_watermarks() {
        let mut pair = Pair::probed(5);
        pair.leader = Watermarks::new(2);
        pair.publish(B, Some(1), 200);
        assert_eq!((pair.proven(A, 5), pair.proven(B, 1)), (Some(100), Some(200)));
    }

    #[test]
    fn two_publishers_of_one_shard_cause_a_full_update() {
        let mut pair = Pair::probed(5);
        let mut others = Watermarks::new(7);
        let receive = |fresh: &mut Freshness, others: &mut Watermarks, at| {
            let delta = others.since(N3, fresh.known(N3), |_| true);
            fresh.learn(N3, Mono(at), &delta, |_| Slot(5));
        };
        // n3 led it before n2 did, and says so late.
        others.set(B, Some(Slot(1)));
        others.set(A, Some(Slot(4)));
        others.set(A, None);
        receive(&mut pair.fresh, &mut others, 150);
        pair.probe(200);
        assert_eq!(pair.proven(A, 5), Some(200));
        // A late watermark of n3 arrives. The shard is idle, so only a full update from n2 restores n2's.
        others.set(A, Some(Slot(4)));
        receive(&mut pair.fresh, &mut others, 250);
        assert_eq!(pair.fresh.known(N2), 0);
        pair.probe(300);
        others.set(A, None);
        receive(&mut pair.fresh, &mut others, 350);
        pair.probe(400);
        assert_eq!(pair.proven(A, 5), Some(400));
    }

    #[test]
    fn a_new_leader_takes_over_the_proof() {
        let mut pair = Pair::probed(5);
        let mut others = Watermarks::new(7);
        others.set(A, Some(Slot(8)));
        pair.fresh.learn(N3, Mono(150), &others.since(N2, 0, |_| true), |_| Slot(5));
        pair.publish(A, None, 200);
        assert_eq!((pair.proven(A, 5), pair.proven(A, 8)), (Some(100), Some(150)));
    }

    #[test]
    fn a_new_replica_ignores_earlier_watermarks() {
        let mut pair = Pair::probed(5);
        pair.fresh.drop(A);
        pair.applied.insert(A, Slot(0));
        pair.probe(200);
        assert_eq!(pair.proven(A, 5), None);
        pair.fresh.request_all();
        pair.probe(300);
        assert_eq!((pair.proven(A, 4), pair.proven(A, 5)), (None, Some(300)));
    }

    #[test]
    fn a_removed_member_gets_a_withdrawal() {
        let mut pair = Pair::probed(5);
        pair.leader.republish(A);
        let removed = pair.leader.since(N2, pair.fresh.known(N2), |_| false);
        pair.receive(200, &removed);
        pair.probe(300);
        assert_eq!(pair.proven(A, 5), Some(100), "what was proven stays so, and grows old");
        assert_eq!(pair.leader.since(NodeId(9), 0, |_| false).changed, [], "a non-member gets nothing");
    }

    #[test]
    fn a_new_member_gets_the_watermark() {
        let mut pair = Pair::new();
        pair.leader.set(A, Some(Slot(5)));
        let delta = pair.leader.since(N2, 0, |_| false);
        pair.receive(100, &delta);
        pair.probe(200);
        assert_eq!(pair.proven(A, 5), None, "it was not a member");
        pair.leader.republish(A);
        pair.probe(300);
        assert_eq!(pair.proven(A, 5), Some(300));
    }

    #[test]
    fn thinned_out_proofs_stay_true() {
        let mut pair = Pair::new();
        for step in 1..=100 {
            pair.publish(A, Some(step), step * 10);
        }
        assert!(pair.fresh.shards[&A].pending.len() <= MAX_PENDING);
        for applied in 1..=100 {
            assert!(pair.proven(A, applied).is_none_or(|at| at <= applied * 10));
        }
        assert_eq!(pair.proven(A, 100), Some(1_000));
    }

    #[test]
    fn thinning_drops_a_proof_from_the_middle() {
        let mut pair = Pair::new();
        let all = MAX_PENDING as u64;
        for step in 1..=all {
            pair.publish(A, Some(step), step * 10);
        }
        for applied in 1..=all {
            assert_eq!(pair.proven(A, applied), Some(applied * 10), "there is room for {all}");
        }
        pair.publish(A, Some(all + 1), all * 10 + 10);
        assert_eq!([1, all, all + 1].map(|slot| pair.proven(A, slot)), [10, all * 10, all * 10 + 10].map(Some));
        assert_eq!(pair.proven(A, all / 2 + 1), Some(all / 2 * 10), "the previous proof applies");
    }

    #[test]
    fn late_answers_are_ignored_and_simultaneous_ones_count() {
        let mut pair = Pair::new();
        let first = 3 << 32;
        assert_eq!(Watermarks::new(3).since(N2, first, |_| true).since, first, "the first version is a valid base");
        pair.publish(A, Some(5), 200);
        let known = pair.fresh.known(N2);
        // An earlier probe that was answered later.
        pair.publish(B, Some(1), 100);
        assert_eq!((pair.fresh.known(N2), pair.proven(A, 5), pair.proven(B, 1)), (known, Some(200), None));
        // What the leader said before that.
        let before = CommitWatermarks { since: known - 1, version: known - 1, changed: vec![(A, Some(Slot(4)))] };
        pair.receive(300, &before);
        assert_eq!((pair.fresh.known(N2), pair.proven(A, 4)), (known, None));
        pair.probe(200);
        assert_eq!((pair.fresh.known(N2), pair.proven(B, 1)), (known + 1, Some(200)));
    }
}
