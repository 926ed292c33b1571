//! The lease of each shard led here, derived from lease grants and Paxos acknowledgements.
//!
//! A voter counts towards a lease once it has acknowledged the leader's ballot in a frame that names the epoch of its current grant: it has
//! followed no other node since, and will follow none before the grant expires. An accept quorum of such voters intersects every prepare
//! quorum, so during the lease no other node can lead or have anything chosen.

use crate::clock::Mono;
use crate::leadership::lease_grants::LeaseGrants;
use paxos::{Ballot, NodeId, QuorumSystem, Slot};
use placement::ShardId;
use primitives::SeededMap;
use smallvec::SmallVec;
use wire::peer::Epoch;

/// The voters that have acknowledged a ballot, each with the epoch of its grant at the time.
#[derive(Debug)]
struct Acks {
    ballot: Ballot,
    voters: SmallVec<[(NodeId, Epoch); 2]>,
}

#[derive(Debug, Default)]
pub(crate) struct Leases {
    acks: SeededMap<ShardId, Acks>,
}

impl Leases {
    /// `voter` has acknowledged `ballot`, in a frame that names `epoch`.
    pub fn acknowledge(&mut self, shard: ShardId, ballot: Ballot, voter: NodeId, epoch: Epoch) {
        let acks = self.acks.get_or_insert_with(shard, || Acks { ballot, voters: SmallVec::new() });
        if ballot < acks.ballot {
            return;
        }
        if ballot > acks.ballot {
            *acks = Acks { ballot, voters: SmallVec::new() };
        }
        match acks.voters.iter_mut().find(|(node, _)| *node == voter) {
            // Frames can overtake each other.
            Some((_, before)) => *before = epoch.max(*before),
            None => acks.voters.push((voter, epoch)),
        }
    }

    /// Voids the acknowledgements of a replaced disk, whose successor reuses its epoch numbers.
    pub fn forget(&mut self, voter: NodeId) {
        for (_, acks) in self.acks.iter_mut() {
            acks.voters.retain(|(node, _)| *node != voter);
        }
    }

    pub fn drop(&mut self, shard: ShardId) {
        self.acks.remove(&shard);
    }

    /// The end of the lease on `shard` under `ballot`; `None` without a quorum of valid acknowledgements.
    pub fn until(
        &self,
        shard: ShardId,
        ballot: Ballot,
        quorum: &QuorumSystem,
        me: NodeId,
        grants: &LeaseGrants,
    ) -> Option<Mono> {
        let end = |voter| self.counted(shard, ballot, voter, grants).map_or(0, |until| until.0);
        let until = quorum.highest_accepted(|voter| Slot(if voter == me { u64::MAX } else { end(voter) }));
        (until > Slot::ZERO).then_some(Mono(until.0))
    }

    /// Whether `voter` has given a grant, but has not acknowledged `ballot` under its epoch.
    pub fn lacks(&self, shard: ShardId, ballot: Ballot, voter: NodeId, grants: &LeaseGrants) -> bool {
        grants.received(voter).is_some() && self.counted(shard, ballot, voter, grants).is_none()
    }

    fn counted(&self, shard: ShardId, ballot: Ballot, voter: NodeId, grants: &LeaseGrants) -> Option<Mono> {
        let acks = self.acks.get(&shard).filter(|acks| acks.ballot == ballot)?;
        let (_, acked) = acks.voters.iter().find(|(node, _)| *node == voter)?;
        grants.received(voter).filter(|(epoch, _)| epoch == acked).map(|(_, until)| until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use shard::MS;

    const SHARD: ShardId = ShardId(1);
    const ME: NodeId = NodeId(1);
    const BALLOT: Ballot = Ballot { round: 4, node: ME };

    fn until(leases: &Leases, grants: &LeaseGrants) -> Option<Mono> {
        leases.until(SHARD, BALLOT, &QuorumSystem::majority((1..=5).map(NodeId)).unwrap(), ME, grants)
    }

    /// n2 and n3 have given grants until 1,100, and have acknowledged `ballot`.
    fn acknowledged(ballot: Ballot) -> (Leases, LeaseGrants) {
        let (mut leases, mut grants) = (Leases::default(), LeaseGrants::new(1, MS, 0, Mono(0)));
        for node in [2, 3] {
            grants.receive(NodeId(node), (Epoch(9), MS), Mono(100));
            leases.acknowledge(SHARD, ballot, NodeId(node), Epoch(9));
        }
        (leases, grants)
    }

    #[test]
    fn a_lease_lasts_as_long_as_the_grants_of_an_acknowledging_quorum() {
        let (mut leases, mut grants) = (Leases::default(), LeaseGrants::new(1, MS, 0, Mono(0)));
        for (node, sent) in [(2, 100), (3, 300), (4, 200)] {
            grants.receive(NodeId(node), (Epoch(9), MS), Mono(sent));
        }
        leases.acknowledge(SHARD, BALLOT, NodeId(2), Epoch(9));
        assert_eq!(until(&leases, &grants), None, "two of five");
        leases.acknowledge(SHARD, BALLOT, NodeId(3), Epoch(9));
        assert_eq!(until(&leases, &grants), Some(Mono(1_100)), "until the first of the three stops");
        leases.acknowledge(SHARD, BALLOT, NodeId(4), Epoch(9));
        assert_eq!(until(&leases, &grants), Some(Mono(1_200)));
    }

    #[test]
    fn a_new_epoch_requires_a_new_acknowledgement() {
        let quorum = QuorumSystem::majority((1..=3).map(NodeId)).unwrap();
        let (mut leases, mut grants) = (Leases::default(), LeaseGrants::new(1, MS, 0, Mono(0)));
        grants.receive(NodeId(2), (Epoch(9), MS), Mono(100));
        leases.acknowledge(SHARD, BALLOT, NodeId(2), Epoch(9));
        let until = |leases: &Leases, grants: &LeaseGrants| leases.until(SHARD, BALLOT, &quorum, ME, grants);
        assert!(until(&leases, &grants).is_some());
        grants.receive(NodeId(2), (Epoch(10), MS), Mono(200));
        assert_eq!(until(&leases, &grants), None);
        assert!(leases.lacks(SHARD, BALLOT, NodeId(2), &grants));
        leases.acknowledge(SHARD, BALLOT, NodeId(2), Epoch(9));
        assert_eq!(until(&leases, &grants), None, "an acknowledgement of before");
        leases.acknowledge(SHARD, BALLOT, NodeId(2), Epoch(10));
        assert_eq!(until(&leases, &grants), Some(Mono(1_200)));
    }

    #[test]
    fn a_new_disk_has_acknowledged_nothing() {
        let (mut leases, grants) = acknowledged(BALLOT);
        assert!(until(&leases, &grants).is_some());
        leases.forget(NodeId(2));
        assert_eq!(until(&leases, &grants), None);
        assert!(leases.lacks(SHARD, BALLOT, NodeId(2), &grants) && !leases.lacks(SHARD, BALLOT, NodeId(3), &grants));
    }

    #[test]
    fn acknowledgements_count_only_for_their_ballot() {
        let (mut leases, grants) = acknowledged(Ballot { round: 3, node: ME });
        assert_eq!(until(&leases, &grants), None);
        leases.acknowledge(SHARD, BALLOT, NodeId(2), Epoch(9));
        assert_eq!(until(&leases, &grants), None, "the old ones are forgotten");
        leases.acknowledge(SHARD, Ballot { round: 3, node: ME }, NodeId(3), Epoch(9));
        leases.acknowledge(SHARD, BALLOT, NodeId(3), Epoch(9));
        assert_eq!(until(&leases, &grants), Some(Mono(1_100)), "a late one to an old ballot changes nothing");
    }

    #[test]
    fn acknowledgements_end_with_the_leadership() {
        let (mut leases, grants) = acknowledged(BALLOT);
        leases.drop(SHARD);
        assert!(until(&leases, &grants).is_none() && leases.acks.is_empty());
    }
}
