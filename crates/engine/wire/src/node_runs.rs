//! A set of nodes as runs of consecutive ids. Nodes are numbered in order, so a large cluster needs few runs.

use paxos::NodeId;
use serde::{Deserialize, Serialize};
use std::ops::Bound;

/// The first and the last node of each run, ascending.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct NodeRuns(Vec<(NodeId, NodeId)>);

impl NodeRuns {
    /// Whether the set has no node.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether `node` is in the set.
    pub fn contains(&self, node: NodeId) -> bool {
        let run = self.0.partition_point(|(_, last)| *last < node);
        self.0.get(run).is_some_and(|(first, _)| *first <= node)
    }

    /// The ranges of the ids that are not in the set, ascending.
    pub fn gaps(&self) -> impl Iterator<Item = (Bound<NodeId>, Bound<NodeId>)> {
        let starts = self.0.iter().map(|(_, last)| Bound::Excluded(*last));
        let ends = self.0.iter().map(|(first, _)| Bound::Excluded(*first));
        std::iter::once(Bound::Unbounded).chain(starts).zip(ends.chain([Bound::Unbounded]))
    }
}

/// Collects nodes in ascending order.
impl FromIterator<NodeId> for NodeRuns {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> Self {
        let mut runs: Vec<(NodeId, NodeId)> = Vec::new();
        for node in nodes {
            match runs.last_mut() {
                Some((_, last)) if last.0.checked_add(1) == Some(node.0) => *last = node,
                _ => runs.push((node, node)),
            }
        }
        Self(runs)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thousand_nodes_with_two_gaps_take_three_runs() {
        let is_member = |node: &NodeId| (1..=1_000).contains(&node.0) && ![7, 8, 500].contains(&node.0);
        let runs: NodeRuns = (0..1_100).map(NodeId).filter(is_member).collect();
        assert_eq!(runs.0.len(), 3);
        assert!((0..1_100).map(NodeId).all(|node| runs.contains(node) == is_member(&node)));

        let is_in_gap = |node: NodeId| runs.gaps().any(|gap| std::ops::RangeBounds::contains(&gap, &node));
        assert!((0..1_100).map(NodeId).all(|node| is_in_gap(node) != is_member(&node)));
    }
}
