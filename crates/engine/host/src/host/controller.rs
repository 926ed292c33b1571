//! Connects the controller to the cluster: it sends the status polls, answers them, and carries out the controller's actions.

use super::Host;
use crate::clock::{Mono, Now};
use crate::controller::{Action, large_journals, led_directory, standby_report, status_report, wallet_counts};
use paxos::NodeId;
use primitives::FeatureLevel;
use std::collections::BTreeMap;
use wire::peer::{BalancingReport, PeerMessage, StatusReport};
use wire::splits::ProfileMessage;
use wire::{DiskState, Roster};

impl Host {
    /// Polls all nodes for their status, if this node runs the controller and a poll is due.
    pub(super) fn poll_status(&mut self, now: Now) {
        let Some(state) = led_directory(&self.routing, &self.replicas) else { return self.controller.deactivate() };
        if !self.controller.is_poll_due(now.mono, state.directory().is_busy()) {
            return;
        }
        let will_answer =
            |peer: &NodeId| self.cluster.is_reachable(now.mono, *peer) && self.cluster.has_sound_disk(*peer);
        if self.controller.begin_poll(now.mono, self.cluster.peers().iter().copied().filter(will_answer)) {
            self.step_controller(now);
        }
        for &peer in self.cluster.peers() {
            self.outbox.send(peer, PeerMessage::StatusPoll);
        }
        let own = self.status_report(now.mono, self.cluster.upgrade().own_reads());
        self.handle_status_report(now, self.cluster.me(), own);
    }

    /// A node that cannot vote only asks for the roster, which has the settings. So it counts as down, and is replaced if that lasts.
    pub(super) fn answer_status_poll(&mut self, now: Mono, from: NodeId) {
        self.cluster.note_polled(now, from);
        let is_sound = self.disk_state(now) == DiskState::Sound;
        if !is_sound && self.cluster_level() < FeatureLevel::SEVENTH {
            return;
        }
        let report = if is_sound && self.cluster.rollback().may_vote() {
            self.status_report(now, self.cluster.upgrade().reads(from))
        } else {
            StatusReport { roster: self.cluster.roster().version, in_doubt: true, ..StatusReport::default() }
        };
        self.outbox.send(from, PeerMessage::StatusReport(Box::new(report)));
    }

    /// The report for a controller that `reads` this feature level.
    pub(super) fn status_report(&mut self, now: Mono, reads: FeatureLevel) -> StatusReport {
        let demand = self.clients.take_demand();
        let manual = self.membership.manual_placements();
        let by_hand = manual.last_without_pin();
        let balancing = BalancingReport {
            placed: manual.report_pins(),
            journals: large_journals(&self.replicas, &self.leadership),
        };
        let has_balancing = self.cluster_level() >= FeatureLevel::SIXTH && balancing != BalancingReport::default();

        let knows_standbys = reads.min(self.cluster.upgrade().own_reads()) >= FeatureLevel::FIFTH;
        let standbys = knows_standbys.then(|| standby_report(now, &self.cluster, &self.replicas)).flatten();
        let cheers = u32::try_from(self.cheers.held()).ok().filter(|held| *held > 0);
        let has_wallets = self.cluster_level() >= FeatureLevel::SEVENTH;
        StatusReport {
            wallets: if has_wallets { wallet_counts(&self.replicas, &self.leadership) } else { BTreeMap::new() },
            by_hand,
            demand,
            cheers,
            standbys,
            balancing: has_balancing.then_some(balancing),
            ..status_report(now, &self.cluster, &self.replicas, &self.leadership)
        }
    }

    pub(super) fn handle_status_report(&mut self, now: Now, from: NodeId, report: StatusReport) {
        if report.in_doubt {
            // The node may be waiting for a peer that has been removed meanwhile.
            let state = led_directory(&self.routing, &self.replicas);
            if let Some(roster) = state.and_then(|state| state.directory().roster_after(report.roster)) {
                self.outbox.send(from, PeerMessage::Roster(Box::new(roster)));
            }
        } else if self.controller.handle_report(now.mono, from, report) {
            self.step_controller(now);
        }
    }

    fn step_controller(&mut self, now: Now) {
        let (me, Some(state)) = (self.cluster.me(), led_directory(&self.routing, &self.replicas)) else { return };
        self.cluster.note_polled(now.mono, me);
        for act in self.controller.reconcile(now.mono, &self.cluster, state) {
            match act {
                Action::Order(order) => {
                    if let Some(replica) = self.replicas.touch(self.routing.directory_shard()) {
                        replica.handle_order(None, order);
                    }
                }
                Action::Change { leader, shard, configuration, change } if leader == me => {
                    let (membership, mut cx) = self.membership();
                    membership.follow_plan(now, shard, configuration, change, &mut cx);
                }
                Action::Change { leader, shard, configuration, change } => {
                    self.outbox.send(leader, PeerMessage::Change { shard, configuration, change });
                }
                Action::SendRoster(node, roster) if node == me => self.handle_roster(now.mono, *roster),
                Action::SendRoster(node, roster) => self.outbox.send(node, PeerMessage::Roster(roster)),
                Action::AskProfile { leader, shard, load } => {
                    self.send_profile_message(now.mono, leader, ProfileMessage::Ask(shard, load));
                }
            }
        }
    }

    pub(super) fn handle_profile_message(&mut self, now: Mono, from: NodeId, message: ProfileMessage) {
        match message {
            ProfileMessage::Ask(shard, load) => {
                if let Some(profile) = self.replicas.get_mut(shard).and_then(|replica| replica.load_profile(now, load))
                {
                    self.send_profile_message(now, from, ProfileMessage::Answer(shard, load, profile));
                }
            }
            ProfileMessage::Answer(shard, load, profile) => self.controller.handle_profile(now, shard, load, profile),
        }
    }

    fn send_profile_message(&mut self, now: Mono, to: NodeId, message: ProfileMessage) {
        if to == self.cluster.me() {
            self.handle_profile_message(now, to, message);
        } else {
            self.outbox.send(to, PeerMessage::Profile(Box::new(message)));
        }
    }

    pub(super) fn handle_roster(&mut self, now: Mono, roster: Roster) {
        if !self.cluster.handle_roster(now, roster, &mut self.outbox) {
            return;
        }
        let (membership, mut cx) = self.membership();
        for shard in cx.cluster.roster().ended.shards() {
            membership.end_shard(shard, &mut cx);
        }
        self.clients.note_roster(self.cluster.roster());
        self.follow_read_levels();
        self.wake_outdated_leaders();
    }
}
