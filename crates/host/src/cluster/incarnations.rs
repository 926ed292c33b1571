//! Which incarnation of each node's disk may speak for the node.
//!
//! * A node whose disk was wiped comes back as another *incarnation*. Its votes count only in shards whose configuration names that one. A
//!   shard's first configuration names none: there each node listens to the incarnation of a peer that it met first, and remembers it.
//! * A disk that was emptied looks like a new one. Two such nodes, both voters of a shard when it began, would be a quorum of its first
//!   configuration. They could found the shard again, and decide on data that others have long held in a later configuration. So a node
//!   takes part in first configurations only once it is *founded*: every other node of the cluster has met this incarnation of its disk,
//!   and no earlier one. That has to happen only once and is remembered, and it cannot happen to an emptied disk as long as any other node
//!   remembers the earlier one.
//! * If all the nodes that it knows were emptied too, none remembers. So the driver keeps a mark outside the data directory, and a disk
//!   that finds the mark of an earlier one is never founded.
//!
//! Invariant: the incarnation that a node has met first never changes, and counts only once it is durably remembered.

use paxos::{Configuration, Incarnation, NodeId};
use std::collections::{BTreeMap, BTreeSet};

/// See the module.
#[derive(Debug)]
pub(crate) struct Incarnations {
    me: NodeId,
    own: Incarnation,
    may_found: bool,
    /// The incarnations met first, durably remembered. This node's own is among them once the node is founded.
    met: BTreeMap<NodeId, Incarnation>,
    /// Nodes whose incarnations are not yet durably remembered.
    meeting: BTreeSet<NodeId>,
    /// What is to be remembered durably.
    meetings: Vec<(NodeId, Incarnation)>,
    /// Nodes that know this one by its present incarnation.
    known_by: BTreeSet<NodeId>,
    /// Nodes that know this one by another incarnation.
    disowned_by: BTreeSet<NodeId>,
}

impl Incarnations {
    /// Node `me`, whose disk's incarnation is `own`, has met the incarnations in `met`.
    pub fn new((me, own): (NodeId, Incarnation), met: BTreeMap<NodeId, Incarnation>, may_found: bool) -> Self {
        Self {
            me,
            own,
            may_found,
            met,
            meeting: BTreeSet::new(),
            meetings: Vec::new(),
            known_by: BTreeSet::new(),
            disowned_by: BTreeSet::new(),
        }
    }

    /// This node's own incarnation.
    pub fn own(&self) -> Incarnation {
        self.own
    }

    /// Whether this disk can become founded.
    pub fn may_found(&self) -> bool {
        self.may_found
    }

    /// The incarnations met first.
    pub fn first_seen(&self) -> &BTreeMap<NodeId, Incarnation> {
        &self.met
    }

    /// `node` speaks, with this incarnation of its disk. The first one met is remembered.
    pub fn meet(&mut self, node: NodeId, life: Incarnation) {
        if !self.met.contains_key(&node) && self.meeting.insert(node) {
            self.meetings.push((node, life));
        }
    }

    /// All others have met this node: it is founded as soon as that is durable. Returns whether this is new.
    pub fn found(&mut self) -> bool {
        let news = (self.may_found || self.is_founded()) && self.meeting.insert(self.me);
        if news {
            self.meetings.push((self.me, self.own));
        }
        news
    }

    /// Takes what is to be remembered durably.
    pub fn take_meetings(&mut self) -> Vec<(NodeId, Incarnation)> {
        std::mem::take(&mut self.meetings)
    }

    /// The incarnation `life` of `node` is durably remembered.
    pub fn remember(&mut self, node: NodeId, life: Incarnation) {
        let first = *self.met.entry(node).or_insert(life);
        debug_assert_eq!(first, life, "{node} was met as another before");
    }

    /// Whether every other node has met this incarnation. (For a cluster of one node see [`crate::Host::is_founded`].)
    pub fn is_founded(&self) -> bool {
        self.met.contains_key(&self.me)
    }

    /// `node` says by which incarnation it knows this node; returns whether that is the present one.
    pub fn note_known_as(&mut self, node: NodeId, me: Option<Incarnation>) -> bool {
        match me {
            Some(me) if me != self.own => _ = self.disowned_by.insert(node),
            Some(_) => {
                self.disowned_by.remove(&node);
                self.known_by.insert(node);
                return true;
            }
            None => {}
        }
        false
    }

    /// Whether this node and `node` have met, durably on both sides.
    pub fn know_each_other(&self, node: NodeId) -> bool {
        self.known_by.contains(&node) && self.met.contains_key(&node)
    }

    /// Whether `member`, with this incarnation of its disk, may speak for itself in this configuration.
    pub fn is_genuine(&self, configuration: &Configuration, member: NodeId, life: Incarnation) -> bool {
        configuration.incarnations.get(&member).or_else(|| self.met.get(&member)) == Some(&life)
    }

    /// Whether any node knew this one by another incarnation.
    pub fn is_rejected(&self) -> bool {
        !self.disowned_by.is_empty()
    }

    /// A member of this configuration with which this node's votes do not count: it knew the node by another incarnation, whose promises
    /// are lost.
    pub fn rejected_in(&self, configuration: &Configuration) -> Option<NodeId> {
        let named = configuration.incarnations.get(&self.me) == Some(&self.own);
        self.disowned_by.iter().copied().find(|&by| !named && configuration.contains(by))
    }
}
