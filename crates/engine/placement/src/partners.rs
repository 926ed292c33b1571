//! Which nodes share a shard. Such *partners* probe each other in every round, so placement keeps a node's partners few.
//!
//! That also makes it less likely that two unrelated failures hit one shard (copysets; Cidon and others 2013).

use paxos::NodeId;
use std::collections::BTreeMap;

/// In a cluster of up to this many nodes, all may be partners.
const SMALL_CLUSTER_NODES: usize = 13;

/// The number of shards that each pair of nodes shares; `None` in a small cluster.
#[derive(Debug)]
pub struct Partners(Option<BTreeMap<(NodeId, NodeId), u32>>);

impl Partners {
    /// The partners in a cluster of this many `nodes`, given the members of each shard.
    pub fn new(nodes: usize, shards: impl Iterator<Item = impl Iterator<Item = NodeId>>) -> Self {
        if nodes <= SMALL_CLUSTER_NODES {
            return Self(None);
        }

        let (mut partners, mut joined) = (Self(Some(BTreeMap::new())), Vec::new());
        for members in shards {
            joined.clear();
            for member in members {
                partners.join(member, joined.iter().copied());
                joined.push(member);
            }
        }
        partners
    }

    /// How many of `members` would be new partners of `node`.
    pub fn strangers(&self, node: NodeId, members: impl Iterator<Item = NodeId>) -> usize {
        let Some(shared) = &self.0 else { return 0 };
        pairs(node, members).filter(|pair| shared.get(pair).is_none_or(|count| *count == 0)).count()
    }

    /// `node` joins a shard with these `members`.
    pub fn join(&mut self, node: NodeId, members: impl Iterator<Item = NodeId>) {
        let Some(shared) = &mut self.0 else { return };
        for pair in pairs(node, members) {
            *shared.entry(pair).or_default() += 1;
        }
    }

    /// `node` leaves a shard with these `members`.
    pub fn leave(&mut self, node: NodeId, members: impl Iterator<Item = NodeId>) {
        let Some(shared) = &mut self.0 else { return };
        for pair in pairs(node, members) {
            shared.entry(pair).and_modify(|count| *count = count.saturating_sub(1));
        }
    }
}

fn pairs(node: NodeId, members: impl Iterator<Item = NodeId>) -> impl Iterator<Item = (NodeId, NodeId)> {
    members.filter(move |member| *member != node).map(move |member| (node.min(member), node.max(member)))
}
