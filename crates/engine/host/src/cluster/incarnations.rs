//! Decides which incarnation of each node's disk may vote.
//!
//! * A node whose disk was wiped returns as a new *incarnation*. Its votes count only in configurations that name that incarnation. A
//!   shard's first configuration names none; there each node accepts the first incarnation that it has seen of each peer.
//! * A wiped disk looks like a new one. Two wiped nodes could form a quorum of a shard's first configuration, found the shard again, and
//!   contradict a later configuration. So a node votes in first configurations only once it is *founded*: this incarnation is the first
//!   that every other node has seen of it. That is stored, and cannot happen to a wiped disk while any node remembers the earlier one.
//! * If all nodes that it knows were wiped too, none remembers. So the driver keeps a marker outside the data directory, and a disk that
//!   finds the marker of an earlier one is never founded.
//!
//! Invariant: the first incarnation seen of a node never changes, and counts only once it is durable.

use paxos::{Configuration, Incarnation, NodeId};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug)]
pub(crate) struct Incarnations {
    me: NodeId,
    own: Incarnation,
    may_found: bool,
    /// The first incarnation of each node, once durable. This node's own is included once it is founded.
    first_seen: BTreeMap<NodeId, Incarnation>,
    /// Nodes whose incarnations this boot has queued for storing.
    queued: BTreeSet<NodeId>,
    unstored: Vec<(NodeId, Incarnation)>,
    /// Nodes that know this one by its current incarnation.
    known_by: BTreeSet<NodeId>,
    /// Nodes that know this one by another incarnation.
    rejected_by: BTreeSet<NodeId>,
}

impl Incarnations {
    pub fn new((me, own): (NodeId, Incarnation), first_seen: BTreeMap<NodeId, Incarnation>, may_found: bool) -> Self {
        Self {
            me,
            own,
            may_found,
            first_seen,
            queued: BTreeSet::new(),
            unstored: Vec::new(),
            known_by: BTreeSet::new(),
            rejected_by: BTreeSet::new(),
        }
    }

    pub fn own(&self) -> Incarnation {
        self.own
    }

    pub fn may_found(&self) -> bool {
        self.may_found
    }

    pub fn first_seen(&self) -> &BTreeMap<NodeId, Incarnation> {
        &self.first_seen
    }

    /// Queues the incarnation of `node` for storing, if it is the first one seen.
    pub fn observe(&mut self, node: NodeId, incarnation: Incarnation) {
        if !self.first_seen.contains_key(&node) && self.queued.insert(node) {
            self.unstored.push((node, incarnation));
        }
    }

    /// Queues this node's own incarnation; it is founded once that is durable. Returns whether it was queued now.
    pub fn found(&mut self) -> bool {
        let is_new = (self.may_found || self.is_founded()) && self.queued.insert(self.me);
        if is_new {
            self.unstored.push((self.me, self.own));
        }
        is_new
    }

    pub fn take_unstored(&mut self) -> Vec<(NodeId, Incarnation)> {
        std::mem::take(&mut self.unstored)
    }

    pub fn note_stored(&mut self, node: NodeId, incarnation: Incarnation) {
        let first = *self.first_seen.entry(node).or_insert(incarnation);
        debug_assert_eq!(first, incarnation, "{node} was first seen in another incarnation");
    }

    /// Whether every other node has stored this incarnation. For a cluster of one node, see [`super::Cluster::is_founded`].
    pub fn is_founded(&self) -> bool {
        self.first_seen.contains_key(&self.me)
    }

    /// Records by which incarnation `node` knows this node. Returns whether that is the current one.
    pub fn note_known_as(&mut self, node: NodeId, me: Option<Incarnation>) -> bool {
        match me {
            Some(me) if me != self.own => _ = self.rejected_by.insert(node),
            Some(_) => {
                self.rejected_by.remove(&node);
                self.known_by.insert(node);
                return true;
            }
            None => {}
        }
        false
    }

    /// Whether this node and `node` have stored each other's incarnations.
    pub fn know_each_other(&self, node: NodeId) -> bool {
        self.known_by.contains(&node) && self.first_seen.contains_key(&node)
    }

    /// Whether this incarnation of `member` may vote in `configuration`.
    pub fn may_vote(&self, configuration: &Configuration, member: NodeId, incarnation: Incarnation) -> bool {
        configuration.incarnations.get(&member).or_else(|| self.first_seen.get(&member)) == Some(&incarnation)
    }

    /// Whether any node knew this one by another incarnation.
    pub fn is_rejected(&self) -> bool {
        !self.rejected_by.is_empty()
    }

    /// A member of `configuration` that ignores this node's votes, because it knew another incarnation, whose promises are lost.
    pub fn rejected_in(&self, configuration: &Configuration) -> Option<NodeId> {
        let named = configuration.incarnations.get(&self.me) == Some(&self.own);
        self.rejected_by.iter().copied().find(|&by| !named && configuration.contains(by))
    }
}
