//! Enforces peer admission: disconnects peers that the host rejects, and stops serving if the peers reject this node.

use super::Node;
use crate::error::NodeError;
use crate::readiness::explain_refusal;
use paxos::NodeId;
use shard::ConnId;
use transport::PeerStatus;
use wire::PeerRefusal;

impl Node {
    /// Disconnects a peer that the host has rejected.
    pub(super) fn refuse_peer(&mut self, node: NodeId, why: PeerRefusal) {
        let reason = explain_refusal(node, self.data.node, why);
        tracing::warn!(peer = %node, "refused: {reason}");
        self.telemetry.peer_refused(why);
        self.transport.refuse_peer(node, &reason);
    }

    /// Acts on the peers' refusals of this node. An error means that the node must stop.
    pub(super) fn check_refusals(&mut self) -> Result<(), NodeError> {
        let (node, peers) = (self.data.node, self.transport.peers());
        // This is how a node that was down learns of its removal.
        if peers.iter().any(PeerStatus::dismisses_us) {
            return Err(NodeError::Removed { node, data: self.data.path.clone() });
        }
        // A duplicate process with the same key would take over whenever a connection of the original breaks, so it exits. The original may
        // be refused too, by a peer that has just restarted, but its other connections stay up.
        let is_first = self.host.is_established() && peers.iter().any(|peer| peer.connected);
        if let Some((by, reason)) =
            peers.iter().find_map(|peer| Some((peer.node, peer.knows_twin()?))).filter(|_| !is_first)
        {
            return Err(NodeError::DuplicateProcess { node, by, reason: reason.to_owned() });
        }
        if self.host.shut_out().is_some() {
            self.clients.all().for_each(|conn| self.close_if_shut_out(conn));
        }
        Ok(())
    }

    /// Closes a client's connection if the cluster refuses this node.
    pub(super) fn close_if_shut_out(&self, conn: ConnId) {
        if let Some((by, why)) = self.host.shut_out() {
            self.close_client(conn, &explain_refusal(self.data.node, by, why));
        }
    }
}
