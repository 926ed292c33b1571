//! Applies changes of the roster, the list of the cluster's nodes: updates the transport's peers, and notifies the clients.
//! Gateways also learn where shards move.

use super::Node;
use crate::error::NodeError;
use auth::Subject;
use paxos::NodeId;
use shard::ConnId;
use wire::{Answer, AnswerBody, Roster, ShardLocation};
use world::{FeatureLevel, Millis};

/// A client can ask any of these nodes for the others.
const MAX_ADVERTISED_NODES: usize = 64;
/// The most locations that a gateway gets at a time.
const MAX_PUSHED_LOCATIONS: usize = 256;

impl Node {
    /// Admits the roster's nodes as peers, and disconnects the removed ones.
    pub(super) fn follow_roster(&mut self, roster: Roster) -> Result<(), NodeError> {
        for (node, location) in &roster.nodes {
            match location.quic.parse() {
                Ok(addr) => self.transport.add_peer(*node, addr),
                Err(error) => tracing::warn!(%node, addr = location.quic, %error, "the node's address cannot be used"),
            }
        }
        for &node in &roster.removed {
            self.transport.remove_peer(node);
        }
        let (nodes, removed, rules) =
            (roster.nodes.len(), roster.removed.len(), roster.rules.as_ref().map(|rules| rules.version));
        tracing::info!(version = roster.version, nodes, removed, rules, "the roster has changed");
        self.follow_recoveries();
        self.gate.set_removed(roster.removed.clone());
        self.follow_stored_settings();
        self.keys.set_keyring(&roster.record.keyring);
        self.push_roster(&roster);
        self.push_read_levels(&self.clients.all().collect::<Vec<_>>());
        // Only a key rotation waits for this write: after a restart, the peers send the roster again.
        self.metadata.pending().roster = Some(roster);
        if self.host.is_removed() {
            return Err(NodeError::Removed { node: self.data.node, data: self.data.path.clone() });
        }
        Ok(())
    }

    /// After a recovery, players authenticate again and pages drop what they hold.
    pub(super) fn follow_recoveries(&mut self) {
        self.tap.set_recoveries(self.host.recoveries());
        for conn in self.clients.set_recoveries(self.host.recoveries()) {
            self.close_client(conn, "the cluster was recovered: connect again");
        }
    }

    /// A sample of the connected peers, with their addresses.
    pub(super) fn advertised_peers(&self, conn: ConnId) -> Vec<(NodeId, String)> {
        let peers = self.transport.peers().into_iter().filter(|peer| peer.connected && self.host.accepts(peer.node));
        sample_nodes(conn, peers.filter_map(|peer| Some((peer.node, peer.addr?.to_string()))).collect())
    }

    /// Sends the default read levels. Clients of earlier releases get them only in the welcome.
    pub(super) fn push_read_levels(&mut self, clients: &[ConnId]) {
        let Some((version, levels)) = self.host.read_levels() else { return };
        let answer = [Answer::new(0, AnswerBody::ReadLevels(version, Box::new(levels)))];
        for &conn in clients {
            if self.clients.level(conn) >= answer[0].body.since() {
                self.answer_all(conn, &answer);
            }
        }
    }

    /// Begins to push locations to `conn`, if it is a gateway near this node.
    pub(super) fn offer_locations(&mut self, conn: ConnId) {
        let is_gateway =
            self.clients.session(conn).is_some_and(|session| matches!(session.token.subject, Subject::Gateway(_)));
        if is_gateway
            && self.clients.near(conn).is_none_or(|near| near == self.data.node)
            && self.clients.level(conn) >= FeatureLevel::FOURTH
        {
            self.pushed_locations.insert(conn, 0);
        }
    }

    /// Tells gateways where shards have moved. Otherwise a player would wait for a former replica, which may be far away or cut off.
    pub(super) fn push_locations(&mut self) {
        let mut cursors = std::mem::take(&mut self.pushed_locations);
        cursors.retain(|conn, _| self.clients.session(*conn).is_some());
        for (conn, cursor) in &mut cursors {
            let mut answers = Vec::new();
            for (number, location) in self.host.moved_after(*cursor).take(MAX_PUSHED_LOCATIONS) {
                answers.push(Answer::new(0, AnswerBody::Located(Box::new(location))));
                *cursor = number;
            }
            self.answer_all(*conn, &answers);
        }
        self.pushed_locations = cursors;
    }

    /// Tells the clients of peers that have connected from new addresses. DNS may have the old ones for minutes.
    pub(super) fn push_new_addresses(&mut self, now: Millis) {
        let mut moved = self.transport.sightings();
        moved.retain(|sighting| self.host.accepts(sighting.node) && self.peer_addresses.record(sighting, now));
        if moved.is_empty() {
            return;
        }

        let nodes = moved.iter().map(|sighting| (sighting.node, sighting.found.to_string())).collect();
        let located = ShardLocation {
            row: None,
            nodes,
            removed: Vec::new(),
            standbys: Vec::new(),
            rules: None,
            ended: Vec::new(),
        };
        let answer = [Answer::new(0, AnswerBody::Located(Box::new(located)))];

        // A client connects to every node that it hears of, which the players of a large cluster must not.
        let tells_players = self.transport.peers().len() <= MAX_ADVERTISED_NODES;
        for conn in self.clients.at_level(FeatureLevel::SECOND) {
            if (tells_players || self.clients.is_trusted(conn)) && !self.pending_welcomes.contains(&conn) {
                self.answer_all(conn, &answer);
            }
        }
    }

    /// Sends the roster to the clients. A client may not need the new nodes yet, but all nodes that it knows may leave.
    fn push_roster(&mut self, roster: &Roster) {
        let nodes: Vec<(NodeId, String)> = roster.nodes.iter().map(|(node, at)| (*node, at.quic.clone())).collect();
        let removed: Vec<NodeId> = roster.removed.iter().copied().collect();
        for conn in self.clients.at_level(FeatureLevel::SECOND) {
            let (nodes, removed) = (sample_nodes(conn, nodes.clone()), removed.clone());
            let rules = roster.rules.clone().map(|rules| Box::new(rules.for_level(self.clients.level(conn))));
            let ended = roster.ended.shards().collect();
            let located = ShardLocation { row: None, nodes, removed, standbys: Vec::new(), rules, ended };
            self.answer_all(conn, &[Answer::new(0, AnswerBody::Located(Box::new(located)))]);
        }
    }
}

/// At most [`MAX_ADVERTISED_NODES`] nodes. The sample depends on the client, which spreads the load.
fn sample_nodes(conn: ConnId, mut nodes: Vec<(NodeId, String)>) -> Vec<(NodeId, String)> {
    if nodes.len() > MAX_ADVERTISED_NODES {
        let first = usize::try_from(conn.0).unwrap_or(0) % nodes.len();
        nodes.rotate_left(first);
        nodes.truncate(MAX_ADVERTISED_NODES);
    }
    nodes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_get_different_bounded_samples_of_the_nodes() {
        let sampled = |conn: u64, nodes: u32| -> Vec<u32> {
            let nodes = (1..=nodes).map(|node| (NodeId(node), String::new())).collect();
            sample_nodes(ConnId(conn), nodes).into_iter().map(|(node, _)| node.0).collect()
        };
        assert_eq!(sampled(7, 3), [1, 2, 3]);
        assert_eq!(
            (sampled(0, 1_000).len(), sampled(0, 1_000)[0], sampled(990, 1_000)[0]),
            (MAX_ADVERTISED_NODES, 1, 991)
        );
        assert_eq!(sampled(990, 1_000)[10], 1);
    }
}
