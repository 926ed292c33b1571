//! Orders this node's peers by how fast they vote.
//!
//! All shards that the node leads use one order. Those with common voters therefore use the same quorum, and the slots of one turn share
//! their frames and syncs. The order changes only after a *race*: a slot that has gone to all voters.

use crate::replicas::Replicas;
use paxos::{NodeId, Slot};
use placement::ShardId;
use shard::Replica;
use std::collections::BTreeMap;

/// One slot in this many is a race. That also bounds a spare voter's lag.
const RACE_INTERVAL: u64 = 32;

#[derive(Debug, Default)]
pub(crate) struct VoterRanking {
    fastest_first: Vec<NodeId>,
    /// The oldest open race of each shard.
    races: BTreeMap<ShardId, Slot>,
}

impl VoterRanking {
    /// Whether `node` is a voter, and those ahead of it are a quorum with the leader.
    pub fn is_spare(&self, leader: &paxos::Replica, node: NodeId) -> bool {
        let quorum = leader.quorum();
        let Some(rank) = self.rank(node).filter(|_| quorum.contains(node) && leader.lag(node).is_some()) else {
            return false;
        };
        // If the last slot has needed every peer, this node's own disk is the slowest.
        if !quorum.voters().iter().any(|voter| leader.is_spare(*voter)) {
            return false;
        }

        // A peer may be fast in other shards while it catches up in this one.
        let keeps_up = |voter| leader.lag(voter).is_some_and(|slots| slots <= RACE_INTERVAL);
        let ahead = &self.fastest_first[..rank];
        quorum.accept_quorum_where(|voter| voter == leader.me() || ahead.contains(&voter) && keeps_up(voter))
    }

    pub fn needs_race(&self, slot: Slot, voter: NodeId) -> bool {
        slot.0.is_multiple_of(RACE_INTERVAL) || self.rank(voter).is_none()
    }

    pub fn begin_race(&mut self, shard: ShardId, slot: Slot) {
        self.races.entry(shard).or_insert(slot);
    }

    /// Takes the results of the races whose slots are chosen.
    pub fn finish_races(&mut self, replicas: &Replicas) {
        self.races.retain(|shard, slot| {
            let Some(leader) = replicas.get(*shard).map(Replica::paxos).filter(|it| it.is_leader()) else {
                return false;
            };
            if leader.chosen() < *slot {
                return true;
            }

            let peers = leader.quorum().voters().iter().copied().filter(|voter| *voter != leader.me());
            let has_won = |peer: &NodeId| leader.lag(*peer).is_some() && !leader.is_spare(*peer);
            let (winners, losers): (Vec<_>, Vec<_>) = peers.partition(has_won);
            rank_behind(&mut self.fastest_first, &winners, &losers);
            false
        });
    }

    fn rank(&self, node: NodeId) -> Option<usize> {
        self.fastest_first.iter().position(|peer| *peer == node)
    }
}

/// Moves the losers just behind the last winner. No winner advances: it may be slow, and have beaten only a peer that is down.
fn rank_behind(order: &mut Vec<NodeId>, winners: &[NodeId], losers: &[NodeId]) {
    for peer in winners.iter().chain(losers) {
        if !order.contains(peer) {
            order.push(*peer);
        }
    }

    if let Some(last) = order.iter().rposition(|peer| winners.contains(peer)) {
        order[..=last].sort_by_key(|peer| losers.contains(peer));
    }
}

#[test]
fn a_slow_voter_that_beats_a_dead_one_stays_behind_a_fast_one() {
    let [dead, slow, fast] = [1, 2, 3].map(NodeId);
    let mut order = vec![dead, slow];

    rank_behind(&mut order, &[fast], &[slow]);
    rank_behind(&mut order, &[slow], &[dead]);
    assert_eq!(order, [fast, slow, dead]);
}
