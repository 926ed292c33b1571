//! Detects disks that were rolled back to an older copy, and so have forgotten Paxos promises.
//!
//! Nodes store each other's boots, and a node votes only while its own boot history includes every boot that its peers know.
//!
//! * A node whose files are known to be copies waits for every peer's answer, since a single peer may know a later boot. Any other node
//!   waits for at most an election time-out: a disk that was rolled back as a whole, like a virtual machine's, shows no sign of it.
//! * A vote counts only once its receiver has stored the voter's current boot. So if a disk took part in a decision after it was copied, at
//!   least one of the deciding nodes knows the later boot.
//! * A rolled-back disk takes part in nothing. If it has not voted in this boot and the other nodes serve all its shards without it, it is
//!   discarded, and the node returns with an empty one. Otherwise an operator decides: the disk may have the last copy of a shard, or data
//!   that a vote depends on.
//!
//! The first release does not store boots, and its nodes are not waited for.
//!
//! Invariant: a node votes only while no reachable peer knows a boot that its disk has forgotten.

use crate::clock::{Micros, Mono};
use crate::config::BootRecords;
use crate::outbox::Outbox;
use paxos::{Incarnation, NodeId};
use placement::{Boot, BootHistory, PeerBoots};
use primitives::FeatureLevel;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::PeerMessage;

/// Why a node does not vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskDoubt {
    /// These nodes have not reported yet whether they know a later boot.
    Unconfirmed(Vec<NodeId>),
    /// Another node knows a boot that this disk has forgotten.
    RolledBack {
        /// The node that knows the boot.
        by: NodeId,
        /// The forgotten boot.
        boot: Boot,
    },
}

#[derive(Debug, Default)]
pub(crate) struct RollbackDetector {
    records: BootRecords,
    may_vote: bool,
    /// Whether this node was allowed to vote at any time in this boot.
    has_voted: bool,
    /// Peers that have not reported yet which boots of this node they know.
    awaited: BTreeSet<NodeId>,
    deadline: Mono,
    /// For each peer that knows one, a boot that this disk has forgotten.
    conflicts: BTreeMap<NodeId, Boot>,
    /// Peers whose own disks are confirmed.
    confirmed: BTreeSet<NodeId>,
    /// Peers whose programs store boots.
    storing_peers: BTreeSet<NodeId>,
    /// Peers that have not reported their boot on their current connection.
    unreported: BTreeSet<NodeId>,
    /// Peers whose last reported boot is not durable yet.
    unstored: BTreeSet<NodeId>,
    /// The log position that a round of probes last announced to each peer.
    announced: BTreeMap<NodeId, u64>,
    is_discarded: bool,
    /// The peers' boots must be stored again.
    is_dirty: bool,
    newly_trusted: bool,
}

impl RollbackDetector {
    /// A node without `peers` waits for no answer.
    pub fn new(
        peers: BTreeSet<NodeId>,
        mut records: BootRecords,
        (now, timeout): (Mono, Micros),
        fallback: Boot,
    ) -> Self {
        if records.history.boots().is_empty() {
            records.history.begin(fallback);
        }
        // A new disk has forgotten nothing, whatever the peers report.
        let is_new = matches!(records.history.boots(), [Boot { boot: 1, .. }]);
        let awaited = if is_new && !records.copied { BTreeSet::new() } else { peers };
        let may_vote = !records.copied && awaited.is_empty();
        Self { records, may_vote, has_voted: may_vote, awaited, deadline: now.plus(timeout), ..Self::default() }
    }

    pub fn may_vote(&self) -> bool {
        self.may_vote
    }

    /// Whether the current boot of `node` is durable here.
    pub fn is_boot_stored(&self, node: NodeId) -> bool {
        !self.unreported.contains(&node) && !self.unstored.contains(&node)
    }

    /// Whether this node votes and all peers have answered. Only then may peers rely on this disk when they discard theirs.
    fn is_confirmed(&self) -> bool {
        self.may_vote && self.awaited.is_empty()
    }

    /// Whether the program of `node` is known to store boots.
    pub fn stores_boots(&self, node: NodeId) -> bool {
        self.storing_peers.contains(&node)
    }

    /// When this node stops waiting for the others' answers.
    pub fn next_tick(&self) -> Option<Mono> {
        (!self.may_vote && !self.records.copied && self.conflicts.is_empty()).then_some(self.deadline)
    }

    /// There is a new connection to `node`, whose program speaks at least the protocol of level `speaks`.
    pub fn connected(&mut self, node: NodeId, speaks: FeatureLevel, outbox: &mut Outbox) {
        if speaks >= FeatureLevel::SECOND {
            self.storing_peers.insert(node);
            self.unreported.insert(node);
        } else {
            self.storing_peers.remove(&node);
            self.unreported.remove(&node);
            self.unstored.remove(&node);
            self.awaited.remove(&node);
        }
        self.send(node, outbox);
    }

    /// `node` has joined the cluster, and may know a later boot too.
    pub fn add(&mut self, node: NodeId) {
        if !self.may_vote {
            self.awaited.insert(node);
        }
    }

    /// Stops waiting for a removed node. A conflict that it reported stands. One that it did not report is known to its successors, since
    /// it could leave only after enough of them had continued without it.
    pub fn forget(&mut self, node: NodeId) {
        self.awaited.remove(&node);
        self.announced.remove(&node);
        self.confirmed.remove(&node);
        self.storing_peers.remove(&node);
        self.unreported.remove(&node);
        self.unstored.remove(&node);
    }

    /// `from` reports the boots of this node that it knows, and whether its own disk is confirmed. `me` is this disk's incarnation.
    pub fn handle_known_boots(&mut self, from: NodeId, me: Incarnation, (known, confirmed): (&PeerBoots, bool)) {
        self.awaited.remove(&from);
        if confirmed {
            self.confirmed.insert(from);
        } else {
            self.confirmed.remove(&from);
        }
        match known.contradicts(me, &self.records.history) {
            Some(boot) => _ = self.conflicts.insert(from, boot),
            None => _ = self.conflicts.remove(&from),
        }
    }

    /// `from` reports its current boot. Returns whether that boot is new to this node.
    pub fn handle_boot(&mut self, from: NodeId, incarnation: Incarnation, boot: Boot) -> bool {
        let is_new = self.records.peer_boots.entry(from).or_default().note(incarnation, boot);
        self.unreported.remove(&from);
        self.unstored.extend(is_new.then_some(from));
        // A peer repeats its report until the boot is stored, which retries a write that has found the disk full.
        self.is_dirty |= !self.unstored.is_empty();
        is_new
    }

    /// Takes the peers' boots for storing, if they have changed.
    pub fn take_unstored(&mut self) -> Option<BTreeMap<NodeId, PeerBoots>> {
        std::mem::take(&mut self.is_dirty).then(|| self.records.peer_boots.clone())
    }

    /// The `stored` boots are durable. Peers may have reported later ones since the write began.
    pub fn note_stored(&mut self, stored: &BTreeMap<NodeId, PeerBoots>) {
        let latest = |boots: &PeerBoots| boots.iter().last().map(|&(disk, boot)| (disk, boot.boot, boot.name));
        self.unstored.retain(|node| stored.get(node).map(latest) != self.records.peer_boots.get(node).map(latest));
    }

    pub fn history(&self) -> &BootHistory {
        &self.records.history
    }

    pub fn peer_boots(&self) -> &BTreeMap<NodeId, PeerBoots> {
        &self.records.peer_boots
    }

    /// This node's log is durable up to here.
    pub fn note_reached(&mut self, reached: u64) {
        self.records.history.grow(reached);
    }

    /// Re-evaluates whether this node may vote. Returns whether that has changed.
    pub fn check(&mut self, now: Mono) -> bool {
        let has_waited = self.awaited.is_empty() || (!self.records.copied && (self.may_vote || now >= self.deadline));
        let may_vote = self.conflicts.is_empty() && has_waited;
        let changed = may_vote != self.may_vote;
        self.may_vote = may_vote;
        self.has_voted |= may_vote;
        if changed && may_vote {
            self.newly_trusted |= std::mem::take(&mut self.records.copied);
        }
        changed
    }

    /// Whether the peers have just confirmed that this disk, though a copy, is the newest.
    pub fn take_trusted(&mut self) -> bool {
        std::mem::take(&mut self.newly_trusted)
    }

    /// Why this node does not vote, if it does not.
    pub fn doubt(&self) -> Option<DiskDoubt> {
        let rolled_back = self.conflicts.first_key_value().map(|(&by, &boot)| DiskDoubt::RolledBack { by, boot });
        (!self.may_vote)
            .then(|| rolled_back.unwrap_or_else(|| DiskDoubt::Unconfirmed(self.awaited.iter().copied().collect())))
    }

    /// Whether `peer` has reported that its own disk is not rolled back. An empty disk reports that too.
    pub fn is_peer_confirmed(&self, peer: NodeId) -> bool {
        self.confirmed.contains(&peer)
    }

    /// A peer that proves the rollback, if only its replicas may still keep this disk from being discarded.
    pub fn witness_for_discard(&self) -> Option<NodeId> {
        let may_discard = !self.is_discarded && !self.has_voted && self.awaited.is_empty();
        self.conflicts.keys().next().copied().filter(|_| may_discard)
    }

    pub fn note_discarded(&mut self) {
        self.is_discarded = true;
    }

    /// Repeats unfinished exchanges with all peers, and announces the log position to the `addressed` ones if it has advanced.
    pub fn send_all(&mut self, addressed: &[NodeId], outbox: &mut Outbox) {
        let reached = self.records.history.boots().last().map_or(0, |boot| boot.reached);
        let is_behind = |peer: &&NodeId| self.announced.insert(**peer, reached).unwrap_or(0) != reached;
        let behind: Vec<&NodeId> = addressed.iter().filter(is_behind).collect();
        let finished = behind.into_iter().filter(|peer| self.is_boot_stored(**peer));
        for &peer in self.unreported.union(&self.unstored).chain(finished) {
            self.send(peer, outbox);
        }
    }

    /// Sends `node` the boots of it that are known here, and this node's current boot.
    fn send(&self, node: NodeId, outbox: &mut Outbox) {
        if !self.is_boot_stored(node) {
            let known = self.records.peer_boots.get(&node).cloned().unwrap_or_default();
            outbox.send(node, PeerMessage::KnownBoots { peer_boots: known, sure: self.is_confirmed() });
        }
        self.announce_boot(node, outbox);
    }

    /// Announces this node's current boot, but only after `to` has reported the boots that it knows, which the announcement overwrites.
    pub fn announce_boot(&self, to: NodeId, outbox: &mut Outbox) {
        let known = self.may_vote && self.storing_peers.contains(&to) && !self.awaited.contains(&to);
        let boot = self.records.history.boots().last().copied().filter(|_| known);
        outbox.greet(to, boot.map(PeerMessage::Booted));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const N2: NodeId = NodeId(2);
    const N3: NodeId = NodeId(3);

    fn connect(detector: &mut RollbackDetector, node: NodeId) {
        detector.connected(node, FeatureLevel::NEWEST, &mut Outbox::default());
    }

    fn boot(detector: &mut RollbackDetector, node: NodeId, boot: u64) {
        connect(detector, node);
        detector.handle_boot(node, Incarnation(1), Boot { boot, name: boot, reached: 0 });
    }

    #[test]
    fn a_write_does_not_cover_a_boot_that_was_reported_after_it_began() {
        for late in [N2, N3] {
            let mut detector = RollbackDetector::default();
            boot(&mut detector, N2, 1);
            let first = detector.take_unstored().unwrap();
            boot(&mut detector, late, 2);
            let second = detector.take_unstored().unwrap();

            detector.note_stored(&first);
            assert!(!detector.is_boot_stored(late));
            detector.note_stored(&second);
            assert!(detector.is_boot_stored(late));
        }
    }

    #[test]
    fn a_write_does_not_cover_a_peer_that_has_reconnected_and_not_reported_yet() {
        let mut detector = RollbackDetector::default();
        boot(&mut detector, N2, 1);
        connect(&mut detector, N2);
        let written = detector.take_unstored().unwrap();

        detector.note_stored(&written);
        assert!(!detector.is_boot_stored(N2), "it may have rebooted");
        boot(&mut detector, N2, 1);
        assert!(detector.is_boot_stored(N2));
    }
}
