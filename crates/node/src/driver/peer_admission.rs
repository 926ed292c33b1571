//! Nodes that refuse each other: this node closes their connections, and stops serving if it is the one that is refused.

use super::Node;
use crate::error::NodeError;
use crate::readiness::explain_refusal;
use paxos::NodeId;
use shard::ConnId;
use transport::PeerStatus;
use wire::PeerRefusal;

impl Node {
    /// The host does not accept `node` as a peer.
    pub(super) fn refuse_peer(&mut self, node: NodeId, why: PeerRefusal) {
        let reason = explain_refusal(node, self.data.node, why);
        tracing::warn!(peer = %node, "refused: {reason}");
        self.telemetry.peer_refused(why);
        self.transport.refuse_peer(node, &reason);
    }

    /// Acts on what the peers say about this node. An error means that it must stop.
    pub(super) fn check_refusals(&mut self) -> Result<(), NodeError> {
        let (node, peers) = (self.data.node, self.transport.peers());
        // A node that was down when it was removed hears of it like this.
        if peers.iter().any(PeerStatus::dismisses_us) {
            return Err(NodeError::Removed { node, data: self.data.path.clone() });
        }
        // A twin with the same key would take the first node's place whenever a connection breaks, so it does not keep trying. The
        // first node may be refused too, by a peer that has just restarted, but its other connections stand.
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

    /// Closes a client's connection, because the cluster refuses this node.
    pub(super) fn close_if_shut_out(&self, conn: ConnId) {
        if let Some((by, why)) = self.host.shut_out() {
            self.close_client(conn, &explain_refusal(self.data.node, by, why));
        }
    }
}
