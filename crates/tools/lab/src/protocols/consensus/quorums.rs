//! Majority, weighted and flexible quorums for the `paxos` crate.

use crate::model::{Cluster, NodeId, Player, protocol::Vote};
use paxos::{Ballot, QuorumSystem, quorum::QuorumSpec};

pub fn majority(cluster: &Cluster) -> QuorumSystem {
    QuorumSystem::majority(cluster.nodes.iter()).expect("a story has between 2 and 7 nodes")
}

/// Any nodes that have more than half of the total weight.
pub fn weighted(cluster: &Cluster) -> QuorumSystem {
    let total: u64 = cluster.weights.iter().copied().map(u64::from).sum();
    QuorumSystem::weighted(cluster.nodes.iter().zip(cluster.weights.iter().copied()), total / 2 + 1)
        .expect("a story's weights are positive")
}

/// Any f + 1 nodes accept, and any n - f promise (Howard, Malkhi and Spiegelman, *Flexible Paxos*, 2016).
pub fn flexible(cluster: &Cluster) -> QuorumSystem {
    QuorumSystem::flexible(cluster.nodes.iter(), cluster.nodes.len() - cluster.f, cluster.f + 1)
        .expect("a story has more than f nodes")
}

/// The vote that `node` casts by accepting `player` under `ballot`.
pub fn vote(quorums: &QuorumSystem, node: NodeId, ballot: Ballot, player: Player) -> Vote {
    let (weight, quorum) = match quorums.spec() {
        QuorumSpec::Weighted { weights, threshold } => (u64::from(weights[&node]), *threshold),
        _ => (1, quorums.fewest_to_accept() as u64),
    };
    Vote { round: (ballot.round, ballot.node.0), player, weight, quorum }
}
