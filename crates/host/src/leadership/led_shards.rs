//! Which shards this node leads, which of its leaders may answer alone, and which voters must still hear that it has stepped down.
//!
//! Invariants: a pledge counts only for the ballot that it was given to; every voter that protects a ballot hears when this node leaves
//! it.

use super::leases::Leases;
use crate::clock::Mono;
use crate::cluster::failure_detector::FailureDetector;
use crate::leadership::lease_grants::LeaseGrants;
use paxos::{Ballot, Message, NodeId};
use placement::ShardId;
use shard::Replica;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::Epoch;

/// See the module.
#[derive(Debug)]
pub(crate) struct LedShards {
    me: NodeId,
    leads: BTreeSet<ShardId>,
    leases: Leases,
    releases: Releases,
}

impl LedShards {
    /// Node `me` leads nothing yet.
    pub fn new(me: NodeId) -> Self {
        Self { me, leads: BTreeSet::new(), leases: Leases::default(), releases: Releases::default() }
    }

    /// The shards led here.
    pub fn leads(&self) -> &BTreeSet<ShardId> {
        &self.leads
    }

    /// `shard` has been stepped, and is led here or not.
    pub fn note(&mut self, shard: ShardId, is_leader: bool) {
        if is_leader {
            self.leads.insert(shard);
        } else if self.leads.remove(&shard) {
            self.leases.drop(shard);
        }
    }

    /// `replica` resigns, and its voters must hear of it.
    pub fn resign(&mut self, shard: ShardId, replica: &mut Replica) {
        if let Some(ballot) = replica.resign() {
            debug_assert_eq!(ballot.node, self.me, "{shard}: nobody resigns for another");
            let voters = replica.paxos().quorum().voters().iter().copied();
            self.releases.add(shard, ballot, voters.filter(|&voter| voter != self.me));
        }
        self.leases.drop(shard);
    }

    /// A voter acknowledges a ballot of this node, in a frame that names `epoch`.
    pub fn pledge(&mut self, shard: ShardId, from: NodeId, epoch: Epoch, message: &Message) {
        if let Message::Ack { ballot, .. } = message
            && ballot.node == self.me
        {
            self.leases.pledge(shard, *ballot, from, epoch);
        }
    }

    /// Until when `replica` may answer alone, provided that it leads and knows everything that former leaders left.
    pub fn lease_until(&self, shard: ShardId, replica: &Replica, support: &LeaseGrants) -> Option<Mono> {
        let ballot = replica.paxos().may_lease()?;
        self.leases.until(shard, ballot, replica.paxos().quorum(), self.me, support)
    }

    /// The voters that are heard, but do not count for a lease of `replica`; none if it does not lead.
    pub fn unpledged(
        &self,
        now: Mono,
        (shard, replica): (ShardId, &Replica),
        detector: &FailureDetector,
        support: &LeaseGrants,
    ) -> Vec<NodeId> {
        let paxos = replica.paxos();
        if !paxos.is_leader() {
            return Vec::new();
        }
        let lacks = |voter: &NodeId| {
            *voter != self.me
                && detector.is_reachable(now, *voter)
                && self.leases.lacks(shard, paxos.promised(), *voter, support)
        };
        paxos.quorum().voters().iter().copied().filter(lacks).collect()
    }

    /// The abandoned ballots that probe `seq` must report to `node`.
    pub fn releases_for(&mut self, node: NodeId, seq: u64) -> Vec<(ShardId, Ballot)> {
        self.releases.tell(node, seq)
    }

    /// `node` has answered probe `seq`.
    pub fn was_heard(&mut self, node: NodeId, seq: u64) {
        self.releases.told(node, seq);
    }

    /// `voter` has another disk than before.
    pub fn forget_voter(&mut self, voter: NodeId) {
        self.leases.forget(voter);
    }

    /// The node leaves `shard`.
    pub fn forget(&mut self, shard: ShardId) {
        self.leads.remove(&shard);
        self.leases.drop(shard);
    }
}

/// Ballots under which this node led and which it has left, kept until each of their voters has been told.
#[derive(Debug, Default)]
struct Releases {
    untold: BTreeMap<NodeId, BTreeMap<ShardId, (Ballot, Option<u64>)>>,
}

impl Releases {
    /// This node has left `ballot` of `shard`, which `voters` protect.
    fn add(&mut self, shard: ShardId, ballot: Ballot, voters: impl IntoIterator<Item = NodeId>) {
        for voter in voters {
            self.untold.entry(voter).or_default().insert(shard, (ballot, None));
        }
    }

    /// The ballots that probe `seq` must report to `node`.
    fn tell(&mut self, node: NodeId, seq: u64) -> Vec<(ShardId, Ballot)> {
        let Some(untold) = self.untold.get_mut(&node) else { return Vec::new() };
        let tell = |(shard, (ballot, told)): (&ShardId, &mut (Ballot, Option<u64>))| {
            told.get_or_insert(seq);
            (*shard, *ballot)
        };
        untold.iter_mut().map(tell).collect()
    }

    /// `node` has answered probe `seq`.
    fn told(&mut self, node: NodeId, seq: u64) {
        if let Some(untold) = self.untold.get_mut(&node) {
            untold.retain(|_, (_, first)| first.is_none_or(|first| first > seq));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_is_told_with_every_probe_until_one_that_told_it_is_answered() {
        let mut releases = Releases::default();
        let (node, ballot) = (NodeId(2), Ballot { round: 3, node: NodeId(1) });
        releases.add(ShardId(7), ballot, [node]);
        releases.told(node, 4);
        assert_eq!(releases.tell(node, 5), [(ShardId(7), ballot)]);
        releases.told(node, 4);
        assert_eq!(releases.tell(node, 6), [(ShardId(7), ballot)], "the answer to 4 came late");
        assert_eq!(releases.tell(NodeId(3), 6), []);
        releases.told(node, 5);
        assert_eq!(releases.tell(node, 7), []);
    }
}
