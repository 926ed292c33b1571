//! Detects that a cluster has gone back to a copy of its disks. Its slots then get other values than those that a reader has fetched.
//!
//! The archiver and the history service take a new base if the cluster has gone back to a copy of its disks.

use paxos::{Incarnation, NodeId};
use placement::{Boot, BootHistory, PeerBoots};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The last boot of each node that a reader of the logs has seen. This type is stored data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage(BTreeMap<NodeId, (Incarnation, Boot)>);

impl Lineage {
    /// Records a node's current boot. Returns false, and records nothing, if its disk has forgotten the boot that was seen before.
    pub(crate) fn extend(&mut self, node: NodeId, disk: Incarnation, boots: Vec<Boot>) -> bool {
        let (history, seen) = (BootHistory::new(boots, 0), self.0.get(&node));
        if seen.is_some_and(|(seen_disk, boot)| *seen_disk == disk && !history.is_consistent_with(boot)) {
            return false;
        }
        self.0.extend(history.boots().last().map(|boot| (node, (disk, *boot))));
        true
    }

    /// Whether no node has booted between the two.
    pub fn has_same_boots(&self, other: &Self) -> bool {
        let name = |(_, boot): &(Incarnation, Boot)| boot.name;
        self.0.values().map(name).eq(other.0.values().map(name))
    }
}

/// The latest boots of each node's disk, as of a restore point. They identify the history that the point belongs to. This type is stored
/// data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ClusterBoots(BTreeMap<NodeId, (Incarnation, Vec<Boot>)>);

impl ClusterBoots {
    /// Older boots cannot be checked, and are accepted.
    const PER_NODE: usize = 16;

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn insert(&mut self, node: NodeId, disk: Incarnation, boots: &[Boot]) {
        self.0.insert(node, (disk, boots[boots.len().saturating_sub(Self::PER_NODE)..].to_vec()));
    }

    pub(crate) fn extend(&mut self, later: Self) {
        self.0.extend(later.0);
    }

    /// Whether the `disk` of `node`, which has these `boots` now, has gone back to before the point.
    pub(crate) fn is_forgotten_by(&self, node: NodeId, disk: Incarnation, boots: &[Boot]) -> bool {
        let last = self.of(node, disk).and_then(<[Boot]>::last);
        last.is_some_and(|last| !BootHistory::new(boots.to_vec(), 0).is_consistent_with(last))
    }

    /// Whether one of the `known` boots of `node` is not in the point's past.
    pub(crate) fn lacks_any(&self, node: NodeId, known: &PeerBoots) -> bool {
        known.iter().any(|(disk, boot)| {
            self.of(node, *disk).is_some_and(|boots| !BootHistory::new(boots.to_vec(), 0).is_consistent_with(boot))
        })
    }

    fn of(&self, node: NodeId, disk: Incarnation) -> Option<&[Boot]> {
        self.0.get(&node).filter(|(archived, _)| *archived == disk).map(|(_, boots)| &boots[..])
    }
}
