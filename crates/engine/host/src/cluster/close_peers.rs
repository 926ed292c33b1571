//! Finds the peers that must be [probed in every round](super::probe_schedule).

use crate::replicas::Replicas;
use paxos::NodeId;
use std::collections::BTreeSet;

#[derive(Debug, Default)]
pub(super) struct ClosePeers {
    /// The members of this node's shards.
    members: BTreeSet<NodeId>,
    /// The [version](crate::routing::RoutingTable::local_version) of the configurations that `members` is taken from.
    version: Option<u64>,
    /// The node that last polled this one.
    controller: Option<NodeId>,
}

impl ClosePeers {
    pub fn note_controller(&mut self, node: NodeId) {
        self.controller = Some(node);
    }

    /// The close peers of `me`; `None` for all. A node that knows no controller has nobody to tell it of failures elsewhere.
    pub fn find(&mut self, me: NodeId, replicas: &Replicas, version: u64) -> Option<BTreeSet<NodeId>> {
        let controller = self.controller.filter(|node| *node != me)?;
        if self.version.replace(version) != Some(version) {
            self.members.clear();
            self.members.extend(replicas.iter().flat_map(|(_, replica)| replica.paxos().configuration().members()));
        }
        Some(self.members.iter().copied().chain([controller]).collect())
    }
}
