//! A small set of nodes.

use paxos::NodeId;
use std::fmt;

/// A set of the nodes n1 to n16.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct NodeSet(u16);

/// The position of `node` in a table that has one row per node.
pub fn index(node: NodeId) -> usize {
    node.0 as usize - 1
}

impl NodeSet {
    pub const EMPTY: Self = Self(0);

    /// The nodes n1 to n`count`.
    pub fn first_n(count: usize) -> Self {
        (1..).map(NodeId).take(count).collect()
    }

    pub fn contains(self, node: NodeId) -> bool {
        self.0 >> index(node) & 1 == 1
    }

    /// Returns whether `node` is new.
    pub fn insert(&mut self, node: NodeId) -> bool {
        let new = !self.contains(node);
        self.0 |= 1 << index(node);
        new
    }

    pub fn remove(&mut self, node: NodeId) {
        self.0 &= !(1 << index(node));
    }

    pub fn with(mut self, node: NodeId) -> Self {
        self.insert(node);
        self
    }

    pub fn without(mut self, node: NodeId) -> Self {
        self.remove(node);
        self
    }

    pub fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub fn minus(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    pub fn includes(self, other: Self) -> bool {
        other.minus(self).is_empty()
    }

    pub fn len(self) -> usize {
        self.0.count_ones() as usize
    }

    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// The nodes in ascending order.
    pub fn iter(self) -> impl Iterator<Item = NodeId> {
        (1..=u16::BITS - self.0.leading_zeros()).map(NodeId).filter(move |&node| self.contains(node))
    }

    pub fn lowest(self) -> Option<NodeId> {
        self.iter().next()
    }
}

impl FromIterator<NodeId> for NodeSet {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> Self {
        nodes.into_iter().fold(Self::EMPTY, Self::with)
    }
}

impl fmt::Display for NodeSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&super::list(self.iter()))
    }
}
