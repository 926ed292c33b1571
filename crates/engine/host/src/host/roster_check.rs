//! Finds out the stored settings after a start. They may have changed while the node was down, and it must admit nobody with older ones.
//!
//! The controller confirms the node's roster, or sends a newer one. While there is no controller, the node takes the newest settings that
//! it or any peer has.

use super::Host;
use crate::clock::{Micros, Mono};
use paxos::NodeId;
use placement::StoredSettings;
use primitives::FeatureLevel;
use shard::state::State;
use std::collections::BTreeMap;
use wire::peer::{PeerMessage, RosterCheck};

/// This long after it has first reached a peer, or after its start if it reaches none, the node does without the controller.
const CONTROLLER_WAIT: Micros = Micros::from_secs(5);
/// The peers are asked from this time on. Usually the controller has answered by then.
const PEERS_AFTER: Micros = Micros::from_secs(2);
const PEER_INTERVAL: Micros = Micros::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct RosterState {
    /// Whether the roster has been current at some time since the start. The controller keeps it so.
    is_confirmed: bool,
    is_overdue: bool,
    first_contact: Option<Mono>,
    /// When each peer was last asked.
    asked: BTreeMap<NodeId, Mono>,
    /// The version and the settings of the newest roster among the peers.
    newest: Option<(u64, StoredSettings)>,
}

impl Host {
    /// The stored settings, once this node knows them.
    pub fn stored_settings(&self) -> Option<&StoredSettings> {
        let roster = self.cluster.roster();
        let state = &self.roster_state;
        if state.is_confirmed {
            return Some(&roster.record.settings);
        }

        let newer = state.newest.as_ref().filter(|(version, _)| *version > roster.version);
        let own = (roster.version > 0).then_some(&roster.record.settings);
        newer.map(|(_, settings)| settings).or(own).filter(|_| state.is_overdue)
    }

    pub(super) fn check_roster(&mut self, now: Mono) {
        if self.roster_state.is_confirmed {
            return;
        }
        let uptime = now.since(self.cluster.detector().started());
        if !self.cluster.detector().reachable().is_empty() {
            self.roster_state.first_contact.get_or_insert(now);
        }
        let waited = self.roster_state.first_contact.map_or(uptime, |at| now.since(at));
        self.roster_state.is_overdue |= waited >= CONTROLLER_WAIT;
        self.roster_state.is_confirmed = self.precedes_settings(now) || self.has_directory_settings();
        if self.roster_state.is_confirmed {
            return;
        }

        let controller = self.controller_node(now);
        let ask = RosterCheck::Ask(self.cluster.roster().version);
        for &peer in self.cluster.detector().reachable() {
            let is_due = uptime >= PEERS_AFTER
                && self.roster_state.asked.get(&peer).is_none_or(|at| now.since(*at) >= PEER_INTERVAL);
            if (is_due || controller == Some(peer)) && self.cluster.upgrade().reads(peer) >= FeatureLevel::SIXTH {
                self.roster_state.asked.insert(peer, now);
                self.outbox.send(peer, PeerMessage::RosterCheck(Box::new(ask.clone())));
            }
        }
    }

    /// Whether the cluster is below the level that stores settings. A new disk learns the level from its peers.
    fn precedes_settings(&self, now: Mono) -> bool {
        let upgrade = self.cluster.upgrade();
        let has_met_cluster = self.may_welcome(now) && (self.cluster.peers().is_empty() || upgrade.knows_a_peer());
        // A node that was downgraded between the two steps of an upgrade may lead the directory's shard. It cannot answer a check, and
        // neither could it read a log that stores settings.
        let is_old = |node| self.cluster.is_reachable(now, node) && upgrade.predates(node, FeatureLevel::SIXTH);
        upgrade.wanted_data() < FeatureLevel::SIXTH && (self.cluster.roster().version > 0 || has_met_cluster)
            || self.controller_node(now).is_some_and(is_old)
    }

    /// Whether this node is the controller, and its roster has the directory's settings.
    fn has_directory_settings(&self) -> bool {
        let own = &self.cluster.roster().record.settings;
        self.served_directory().is_some_and(|state| state.directory().record().settings == *own)
    }

    /// The state of the directory's shard, if this node leads it. At feature level 1 there is no controller, and a downgraded node can keep
    /// the log there after the others have raised their data. The leader then confirms that nothing is stored.
    fn served_directory(&self) -> Option<&State> {
        let replica = self.replicas.get(self.routing.directory_shard())?;
        replica.is_serving().then(|| replica.state())
    }

    fn controller_node(&self, now: Mono) -> Option<NodeId> {
        let shard = self.routing.directory_shard();
        self.replicas.get(shard).and_then(shard::Replica::leader).or_else(|| self.service(now).reported_server(shard))
    }

    pub(super) fn handle_roster_check(&mut self, from: NodeId, message: RosterCheck) {
        match message {
            RosterCheck::Ask(version) => {
                if let Some(answer) = self.answer_roster_check(version) {
                    self.outbox.send(from, answer);
                }
            }
            RosterCheck::Current => self.roster_state.is_confirmed = true,
            RosterCheck::Newer(version, settings) => {
                if self.roster_state.newest.as_ref().is_none_or(|(newest, _)| version > *newest) {
                    self.roster_state.newest = Some((version, settings));
                }
            }
        }
    }

    /// Only the controller sends whole rosters, because it alone knows that a roster is not from a lost history.
    fn answer_roster_check(&self, version: u64) -> Option<PeerMessage> {
        let answer = if let Some(state) = self.served_directory() {
            match state.directory().roster_after(version) {
                Some(roster) => return Some(PeerMessage::Roster(Box::new(roster))),
                None => RosterCheck::Current,
            }
        } else {
            let roster = Some(self.cluster.roster()).filter(|roster| roster.version > version)?;
            RosterCheck::Newer(roster.version, roster.record.settings.clone())
        };
        Some(PeerMessage::RosterCheck(Box::new(answer)))
    }
}
