//! Detects that a cluster has gone back to a copy of its disks. Its slots then get other values than those that a reader has fetched.

use paxos::{Incarnation, NodeId};
use placement::{Boot, BootHistory};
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
