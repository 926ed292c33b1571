//! The faults in force, and who can reach whom.

use super::Micros;
use crate::model::{NodeId, NodeSet};
use crate::story::FaultKind;
use crate::trace::Condition;
use std::collections::BTreeMap;

#[derive(Debug)]
pub struct Faults {
    nodes: NodeSet,
    /// Faults may overlap, so a kind can be here more than once.
    active: Vec<FaultKind>,
    /// Since when the first node of each pair has heard nothing from the second.
    silent_since: BTreeMap<(NodeId, NodeId), Micros>,
}

impl Faults {
    pub fn new(nodes: NodeSet) -> Self {
        Self { nodes, active: Vec::new(), silent_since: BTreeMap::new() }
    }

    pub fn start(&mut self, fault: FaultKind, now: Micros) {
        self.active.push(fault);
        self.update_silences(now);
    }

    /// Returns whether the fault was in force.
    pub fn end(&mut self, fault: FaultKind, now: Micros) -> bool {
        let found = self.active.iter().position(|&active| active == fault).map(|at| self.active.remove(at));
        self.update_silences(now);
        found.is_some()
    }

    fn update_silences(&mut self, now: Micros) {
        for (node, peer) in self.pairs() {
            if self.condition(peer) == Condition::Up && self.connected(node, peer) {
                self.silent_since.remove(&(node, peer));
            } else {
                self.silent_since.entry((node, peer)).or_insert(now);
            }
        }
    }

    /// All ordered pairs of different nodes.
    pub fn pairs(&self) -> impl Iterator<Item = (NodeId, NodeId)> + use<> {
        let nodes = self.nodes;
        nodes.iter().flat_map(move |node| nodes.without(node).iter().map(move |peer| (node, peer)))
    }

    pub fn silent_since(&self, node: NodeId, peer: NodeId) -> Option<Micros> {
        self.silent_since.get(&(node, peer)).copied()
    }

    pub fn condition(&self, node: NodeId) -> Condition {
        if self.active.contains(&FaultKind::Crash(node)) {
            Condition::Down
        } else if self.active.contains(&FaultKind::Pause(node)) {
            Condition::Paused
        } else {
            Condition::Up
        }
    }

    pub fn connected(&self, a: NodeId, b: NodeId) -> bool {
        !self.active.iter().any(|it| matches!(it, FaultKind::Partition(side) if side.contains(a) != side.contains(b)))
    }

    pub fn loss_percent(&self) -> u8 {
        let losses = self.active.iter().map(|fault| if let FaultKind::Loss { percent } = fault { *percent } else { 0 });
        losses.max().unwrap_or(0)
    }

    /// Whether a node is down, paused or cut off.
    pub fn has_failed_node(&self) -> bool {
        !self.silent_since.is_empty()
    }

    /// The largest groups of running nodes that are connected to each other.
    pub fn largest_groups(&self) -> Vec<NodeSet> {
        let up = || self.nodes.iter().filter(|&node| self.condition(node) == Condition::Up);
        let mut groups: Vec<NodeSet> = up().map(|a| up().filter(|&b| self.connected(a, b)).collect()).collect();
        let largest = groups.iter().map(|group| group.len()).max();
        groups.retain(|group| Some(group.len()) == largest);
        groups
    }
}
