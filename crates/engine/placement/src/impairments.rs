//! What keeps running nodes from forming a quorum. Every advice on stopping or losing nodes rests on it.

use crate::ShardId;
use paxos::{NodeId, QuorumSystem};
use std::collections::BTreeSet;

/// The links and the votes that cannot be relied on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Impairments {
    /// The pairs of nodes of which the first does not hear the second.
    pub unheard: BTreeSet<(NodeId, NodeId)>,
    /// The voters that cannot vote in a shard, because of their disks.
    pub void_votes: BTreeSet<(ShardId, NodeId)>,
}

impl Impairments {
    /// Whether either node does not hear the other.
    pub fn is_cut(&self, one: NodeId, other: NodeId) -> bool {
        self.unheard.contains(&(one, other)) || self.unheard.contains(&(other, one))
    }

    /// Whether one of the voters that `remain` could be elected in `shard`, and have slots chosen. Only its own links matter.
    pub fn leaves_quorum(&self, shard: ShardId, quorum: &QuorumSystem, remain: impl Fn(NodeId) -> bool) -> bool {
        let votes = |voter| remain(voter) && !self.void_votes.contains(&(shard, voter));
        quorum.voters().iter().any(|&leader| {
            let follows = |voter| votes(voter) && !self.is_cut(leader, voter);
            votes(leader) && quorum.prepare_quorum_where(follows) && quorum.accept_quorum_where(follows)
        })
    }
}

#[test]
fn hub_of_a_star_has_a_quorum_and_its_spokes_without_it_have_none() {
    let [hub, left, right] = [1, 2, 3].map(NodeId);
    let (shard, quorum) = (ShardId(1), QuorumSystem::majority([hub, left, right]).unwrap());
    let mut impairments = Impairments { unheard: [(left, right)].into(), ..Impairments::default() };

    assert!(impairments.leaves_quorum(shard, &quorum, |node| node != left));
    assert!(!impairments.leaves_quorum(shard, &quorum, |node| node != hub));
    impairments.void_votes.insert((shard, right));
    assert!(!impairments.leaves_quorum(shard, &quorum, |node| node != left));
}
