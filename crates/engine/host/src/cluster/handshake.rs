//! Admits and dismisses peers: introductions on a new connection, and changes of the roster.

use super::Cluster;
use super::vetting::{Evidence, Verdict};
use crate::clock::Mono;
use crate::effect::Effect;
use crate::outbox::Outbox;
use paxos::{Incarnation, NodeId};
use placement::{KeyId, WorldId};
use primitives::FeatureLevel;
use wire::peer::PeerMessage;
use wire::{Introduction, PeerRefusal, Roster};

impl Cluster {
    /// There is a new connection to `node`, which has proven to hold `key` and speaks at least the protocol of level `speaks`.
    pub fn handle_connected(&mut self, now: Mono, node: NodeId, key: KeyId, speaks: FeatureLevel, outbox: &mut Outbox) {
        self.vetting.connected(node, key, speaks.min(self.upgrade.own_reads()));
        self.vet(now, node, outbox);
        if self.vetting.awaits(node) {
            self.introduce(node, outbox);
        }
    }

    /// Returns whether the peer is accepted, so that its policy files count.
    pub fn handle_introduction(
        &mut self,
        now: Mono,
        (from, incarnation): (NodeId, Incarnation),
        introduction: Introduction,
        outbox: &mut Outbox,
    ) -> bool {
        let asks = introduction.asks;
        self.vetting.introduced(now, (from, incarnation), introduction);
        if asks {
            self.introduce(from, outbox);
        }
        self.vet(now, from, outbox);
        let Some((.., Some(&Introduction { world, files, .. }))) = self.vetting.accepted(from) else { return false };
        self.policy_files.set(from, Some(files));
        if !self.incarnations.is_founded() {
            // Otherwise an empty node could bridge two worlds.
            self.learn_world(now, world, outbox);
        }
        self.consider_founding();
        true
    }

    pub fn handle_refusal(&mut self, from: NodeId, why: PeerRefusal) {
        if self.detector.knows(from) {
            self.vetting.note_refused_by(from, why);
        }
    }

    /// Whether a frame from `node` may be handled beyond its handshake. Any further message shows that `node` accepts this one.
    pub fn admit_frame(&mut self, node: NodeId, has_messages: bool) -> bool {
        let is_admitted = self.vetting.accepts(node) && self.admit(node);
        if is_admitted && has_messages {
            self.vetting.note_accepted_by(node);
        }
        is_admitted
    }

    /// The `controller` has polled this node, so its roster is current.
    pub fn note_polled(&mut self, now: Mono, controller: NodeId) {
        self.close_peers.note_controller(controller);
        self.vetting.note_polled(now);
    }

    /// Adopts `roster` if it is newer and of this world. Returns whether it was adopted.
    pub fn handle_roster(&mut self, now: Mono, mut roster: Roster, outbox: &mut Outbox) -> bool {
        let is_other_world = roster.record.world.zip(self.vetting.world()).is_some_and(|(theirs, ours)| theirs != ours);
        if roster.version <= self.roster.version || is_other_world {
            return false;
        }
        // A recovery fences nodes before the directory knows of it.
        roster.removed.extend(&self.roster.removed);
        roster.record.recoveries = roster.record.recoveries.max(self.roster.record.recoveries);
        roster.nodes.retain(|node, _| !self.roster.removed.contains(node));
        // This node may never be founded if its disk was wiped, but the sender of a roster is.
        for &node in roster.nodes.keys().filter(|node| !roster.removed.contains(node)) {
            if node != self.me && !self.detector.knows(node) {
                self.add_peer(node);
            }
        }
        for &node in &roster.removed {
            self.remove_peer(node);
        }
        (self.roster, self.is_roster_new) = (roster, true);
        self.learn_world(now, self.roster.record.world, outbox);
        self.vet_all(now, outbox);
        true
    }

    /// Treats `nodes` as removed from now on, without the directory, which may have lost its quorum.
    pub fn fence(&mut self, nodes: &[NodeId]) {
        self.is_roster_new |= self.roster.record.recoveries.is_multiple_of(2);
        self.roster.record.recoveries |= 1;
        for node in nodes {
            self.remove_peer(*node);
            self.roster.nodes.remove(node);
            self.is_roster_new |= self.roster.removed.insert(*node);
        }
    }

    /// Returns whether `node` is a peer, and makes it one unless it was removed or the cluster is still being founded.
    fn admit(&mut self, node: NodeId) -> bool {
        if node == self.me || self.detector.knows(node) {
            return node != self.me;
        }
        // This node or its disk may be new in an old cluster, in which case the peers have said so.
        let is_established = self.is_founded()
            || self.agreement.is_final()
            || !self.incarnations.may_found()
            || self.vetting.world().is_some();
        let admits = is_established && !self.roster.removed.contains(&node);
        if admits {
            self.add_peer(node);
        }
        admits
    }

    fn add_peer(&mut self, node: NodeId) {
        self.peers.push(node);
        self.detector.add(node);
        self.upgrade.add(node);
        self.rollback.add(node);
    }

    fn remove_peer(&mut self, node: NodeId) {
        self.peers.retain(|&peer| peer != node);
        self.detector.remove(node);
        self.upgrade.remove(node);
        self.rollback.forget(node);
        self.vetting.forget(node);
        self.health.forget(node);
        self.policy_files.set(node, None);
    }

    /// Adopts the world's id unless one is known, and tells the peers.
    fn learn_world(&mut self, now: Mono, world: Option<WorldId>, outbox: &mut Outbox) {
        if self.vetting.learn_world(world) {
            self.introduce_again(outbox);
            self.vet_all(now, outbox);
        }
    }

    /// Sends a changed introduction to all peers that can read it.
    pub(super) fn introduce_again(&self, outbox: &mut Outbox) {
        for (node, _) in self.vetting.open() {
            if self.vetting.speaks(node) >= FeatureLevel::THIRD {
                self.introduce(node, outbox);
            }
        }
    }

    fn introduce(&self, to: NodeId, outbox: &mut Outbox) {
        let introduction = Introduction {
            world: self.vetting.world(),
            founded: self.incarnations.is_founded(),
            emptied: !self.incarnations.may_found(),
            listed: self.roster.nodes.contains_key(&self.me),
            peer_boots: self.rollback.peer_boots().get(&to).cloned().unwrap_or_default(),
            files: self.policy_files.digests(),
            asks: self.vetting.awaits(to),
        };
        outbox.send(to, PeerMessage::Introduction(Box::new(introduction)));
    }

    fn vet_all(&mut self, now: Mono, outbox: &mut Outbox) {
        for (node, _) in self.vetting.open() {
            self.vet(now, node, outbox);
        }
    }

    /// Asks again for missing introductions, and re-evaluates the pending connections.
    pub(super) fn vet_pending(&mut self, now: Mono, outbox: &mut Outbox) {
        for (node, _) in self.vetting.open().into_iter().filter(|(_, is_pending)| *is_pending) {
            if self.vetting.awaits(node) {
                self.introduce(node, outbox);
            }
            self.vet(now, node, outbox);
        }
    }

    fn vet(&mut self, now: Mono, node: NodeId, outbox: &mut Outbox) {
        let evidence = Evidence {
            me: self.me,
            disk: (self.incarnations.own(), self.rollback.history()),
            founded: self.incarnations.is_founded(),
            founders: &self.agreement.founding().nodes,
            first_seen: self.incarnations.first_seen(),
            roster: &self.roster,
        };
        match self.vetting.evaluate(now, node, &evidence) {
            None | Some(Verdict::Pending) => {}
            Some(Verdict::Accepted(speaks)) => self.accept(node, speaks, outbox),
            Some(Verdict::Refused(why)) => {
                outbox.send(node, PeerMessage::Refused(why));
                outbox.emit(Effect::Disconnect(node, why));
            }
        }
    }

    fn accept(&mut self, node: NodeId, speaks: FeatureLevel, outbox: &mut Outbox) {
        self.admit(node);
        self.detector.connected(node);
        self.upgrade.connected(node, speaks);
        self.rollback.connected(node, speaks, outbox);
        self.health.forget(node);
        let files = self.vetting.accepted(node).and_then(|(.., introduction)| Some(introduction?.files));
        self.policy_files.set(node, files);
        // The node may have restarted with another disk.
        self.agreement.forget(node);
        self.ask_founding(node, outbox);
    }
}
