//! The shards that this node leads, their leases, and the ballots that it has released.
//!
//! Invariants: an acknowledgement counts only for its own ballot; every voter that protects a ballot learns when this node releases it.

use super::leases::Leases;
use crate::clock::Mono;
use crate::cluster::failure_detector::FailureDetector;
use crate::leadership::lease_grants::LeaseGrants;
use paxos::{Ballot, Message, NodeId};
use placement::ShardId;
use shard::Replica;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::Epoch;

#[derive(Debug)]
pub(crate) struct LedShards {
    me: NodeId,
    leads: BTreeSet<ShardId>,
    leases: Leases,
    releases: Releases,
}

impl LedShards {
    pub fn new(me: NodeId) -> Self {
        Self { me, leads: BTreeSet::new(), leases: Leases::default(), releases: Releases::default() }
    }

    pub fn leads(&self) -> &BTreeSet<ShardId> {
        &self.leads
    }

    pub fn note(&mut self, shard: ShardId, is_leader: bool) {
        if is_leader {
            self.leads.insert(shard);
        } else if self.leads.remove(&shard) {
            self.leases.drop(shard);
        }
    }

    pub fn forget(&mut self, shard: ShardId) {
        self.leads.remove(&shard);
        self.leases.drop(shard);
    }

    pub fn forget_acks_of(&mut self, node: NodeId) {
        self.leases.forget(node);
    }

    pub fn releases(&mut self) -> &mut Releases {
        &mut self.releases
    }

    /// Makes `replica` resign, and queues the release of its ballot for the other voters.
    pub fn resign(&mut self, shard: ShardId, replica: &mut Replica) {
        if let Some(ballot) = replica.resign() {
            debug_assert_eq!(ballot.node, self.me, "{shard}: the ballot of another node");
            let voters = replica.paxos().quorum().voters().iter().copied();
            self.releases.add(shard, ballot, voters.filter(|&voter| voter != self.me));
        }
        self.leases.drop(shard);
    }

    /// Counts `message` towards the lease if it acknowledges a ballot of this node. Its frame names `epoch`.
    pub fn note_ack(&mut self, shard: ShardId, from: NodeId, epoch: Epoch, message: &Message) {
        if let Message::Ack { ballot, .. } = message
            && ballot.node == self.me
        {
            self.leases.acknowledge(shard, *ballot, from, epoch);
        }
    }

    pub fn lease_until(&self, shard: ShardId, replica: &Replica, grants: &LeaseGrants) -> Option<Mono> {
        let ballot = replica.paxos().may_lease()?;
        self.leases.until(shard, ballot, replica.paxos().quorum(), self.me, grants)
    }

    pub fn missing_acks(
        &self,
        now: Mono,
        (shard, replica): (ShardId, &Replica),
        detector: &FailureDetector,
        grants: &LeaseGrants,
    ) -> Vec<NodeId> {
        let paxos = replica.paxos();
        let is_reachable_peer = |voter: &NodeId| *voter != self.me && detector.is_reachable(now, *voter);
        let lacks = |voter: &NodeId| self.leases.lacks(shard, paxos.promised(), *voter, grants);
        let voters = if paxos.is_leader() { paxos.quorum().voters() } else { &[] };
        voters.iter().copied().filter(is_reachable_peer).filter(lacks).collect()
    }
}

/// Ballots that this node has given up. Every probe of a voter repeats them until the voter answers one that carried them.
#[derive(Debug, Default)]
pub(crate) struct Releases {
    unconfirmed: BTreeMap<NodeId, BTreeMap<ShardId, (Ballot, Option<u64>)>>,
}

impl Releases {
    fn add(&mut self, shard: ShardId, ballot: Ballot, voters: impl IntoIterator<Item = NodeId>) {
        for voter in voters {
            self.unconfirmed.entry(voter).or_default().insert(shard, (ballot, None));
        }
    }

    /// The ballots that probe `seq` must report to `node`.
    pub fn for_probe(&mut self, node: NodeId, seq: u64) -> Vec<(ShardId, Ballot)> {
        let Some(unconfirmed) = self.unconfirmed.get_mut(&node) else { return Vec::new() };
        let include = |(shard, (ballot, first_probe)): (&ShardId, &mut (Ballot, Option<u64>))| {
            first_probe.get_or_insert(seq);
            (*shard, *ballot)
        };
        unconfirmed.iter_mut().map(include).collect()
    }

    /// `node` has answered probe `seq`.
    pub fn confirm(&mut self, node: NodeId, seq: u64) {
        if let Some(unconfirmed) = self.unconfirmed.get_mut(&node) {
            unconfirmed.retain(|_, (_, first)| first.is_none_or(|first| first > seq));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_is_repeated_until_a_probe_that_carried_it_is_answered() {
        let mut releases = Releases::default();
        let (node, ballot) = (NodeId(2), Ballot { round: 3, node: NodeId(1) });
        releases.add(ShardId(7), ballot, [node]);
        releases.confirm(node, 4);
        assert_eq!(releases.for_probe(node, 5), [(ShardId(7), ballot)]);
        releases.confirm(node, 4);
        assert_eq!(releases.for_probe(node, 6), [(ShardId(7), ballot)], "the answer to 4 came late");
        assert_eq!(releases.for_probe(NodeId(3), 6), []);
        releases.confirm(node, 5);
        assert_eq!(releases.for_probe(node, 7), []);
    }
}
