//! The failure detector: at most one probe per pair of nodes and interval, whatever the number of shards.
//!
//! A peer is *reachable* while it has answered a probe that was sent within the time-out, which proves both directions of the link. Each
//! heartbeat header lists the nodes that its sender reaches, so every node can tell whether a leader still reaches a quorum. A peer whose
//! boot number changes has restarted, and no longer leads any shard.
//!
//! A reachable peer is *steady* unless its link flaps. Elections use any reachable peer, but advice to operators relies on steady ones.
//!
//! A [far](super::probe_schedule) peer stays reachable between its probes. Its time-out runs only while it owes an answer.
//!
//! Safety does not depend on this module. The probes also carry lease grants and commit watermarks; see [`crate::leadership`].

use super::adaptive_timeout::AdaptiveTimeout;
use super::probe_schedule::ProbeSchedule;
use super::reachable::{ClockOffset, Contact, Reachable};
use crate::clock::{Micros, Mono, Now};
use paxos::{Incarnation, NodeId, QuorumSystem};
use primitives::{FeatureLevel, Millis};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Bound, RangeBounds};
use wire::NodeRuns;
use wire::peer::HeartbeatHeader;

/// The shortest time between a probe of a node and an extra one.
const MIN_PROBE_GAP: Micros = Micros::from_ms(5);
/// For how many rounds an unreachable far peer is probed after a sign of life.
const RECOVERY_ROUNDS: u64 = 4;
/// A link that fails again within this time of its return flaps, until it has held for as long.
const FLAP_WINDOW: Micros = Micros::from_secs(10);

#[derive(Debug, Default)]
struct Peer {
    /// When the last probe that it answered was sent.
    answered: Option<Mono>,
    boot: Option<u64>,
    /// The sequence number of its latest heartbeat header.
    header_number: u64,
    /// The next header is the first on a new connection. It counts even if its number is lower, as it is after a disk rollback.
    is_reconnected: bool,
    reachable: NodeRuns,
    offset: ClockOffset,
    round_trip: Option<Micros>,
    probed: Option<Mono>,
    incarnation: Option<Incarnation>,
    link: LinkHistory,
}

/// The outages of the link to a peer in its current boot.
#[derive(Debug, Default)]
struct LinkHistory {
    has_failed: bool,
    /// When the last outage ended.
    restored: Option<Mono>,
    /// Whether that outage, or the current one, began soon after the one before.
    has_relapsed: bool,
    flaps_until: Mono,
}

impl LinkHistory {
    fn note_failure(&mut self, now: Mono) {
        self.has_failed = true;
        self.has_relapsed = self.restored.is_some_and(|at| now.since(at) < FLAP_WINDOW);
        self.extend_flapping(now);
    }

    fn note_recovery(&mut self, now: Mono) {
        self.restored = self.has_failed.then_some(now);
        self.extend_flapping(now);
    }

    fn extend_flapping(&mut self, now: Mono) {
        if self.has_relapsed {
            self.flaps_until = now.plus(FLAP_WINDOW);
        }
    }
}

#[derive(Debug)]
pub(crate) struct FailureDetector {
    me: NodeId,
    boot: u64,
    started: Mono,
    probe_interval: Micros,
    timeout: AdaptiveTimeout,
    peers: BTreeMap<NodeId, Peer>,
    seq: u64,
    headers_sent: u64,
    /// The send times of the probes of the longest time-out. An answer to an older probe is ignored.
    sent: BTreeMap<u64, Mono>,
    next_probe: Mono,
    schedule: ProbeSchedule,
    /// The peers that the last round has probed.
    addressed: Vec<NodeId>,
    /// The peers that were reachable at the last check. Only an answer adds one, not a time-out that grows.
    reachable: Reachable,
}

/// What the detector has found out.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Changes {
    /// The set of nodes that this node or a peer reaches has changed.
    pub view: bool,
    pub restarted: Vec<NodeId>,
    /// Nodes that are reachable again.
    pub recovered: Vec<NodeId>,
}

impl FailureDetector {
    /// Probe numbers start after `first_probe`, which is random, so that an answer to a probe of an earlier boot cannot pass for a new one,
    /// even on a replaced disk whose boots count from one again.
    pub fn new(
        me: NodeId,
        boot: u64,
        peers: impl IntoIterator<Item = NodeId>,
        (probe_interval, timeout): (Micros, Micros),
        first_probe: u64,
        now: Mono,
    ) -> Self {
        let peers = peers.into_iter().filter(|&node| node != me).map(|node| (node, Peer::default())).collect();
        Self {
            me,
            boot,
            started: now,
            probe_interval,
            timeout: AdaptiveTimeout::new(timeout),
            peers,
            seq: first_probe,
            next_probe: now,
            schedule: ProbeSchedule::default(),
            addressed: Vec::new(),
            headers_sent: 0,
            sent: BTreeMap::new(),
            reachable: Reachable::default(),
        }
    }

    /// The election time-out in force.
    pub fn timeout(&self) -> Micros {
        self.timeout.current()
    }

    pub fn knows(&self, node: NodeId) -> bool {
        self.peers.contains_key(&node)
    }

    pub fn add(&mut self, node: NodeId) {
        self.peers.entry(node).or_default();
    }

    pub fn remove(&mut self, node: NodeId) {
        self.peers.remove(&node);
        self.reachable.remove(node);
    }

    /// Sets the close peers; `None` for all.
    pub fn set_close(&mut self, close: Option<BTreeSet<NodeId>>) {
        self.schedule.set_close(close);
    }

    pub fn is_close(&self, node: NodeId) -> bool {
        self.schedule.is_close(node)
    }

    /// Includes `node` in the next round. If it is reachable, the probes go on until it answers or times out.
    pub fn expedite(&mut self, node: NodeId) {
        self.schedule.expedite(node, if self.reachable().contains(&node) { 1 } else { RECOVERY_ROUNDS });
    }

    pub fn expedite_all(&mut self) {
        for node in self.peers.keys().copied().filter(|node| !self.is_close(*node)).collect::<Vec<_>>() {
            self.expedite(node);
        }
    }

    /// A request has left for `node`, which is probed unless a frame arrives from there in time.
    pub fn expect_answer(&mut self, now: Mono, node: NodeId) {
        self.schedule.await_frame(node, now.plus(self.probe_interval + self.round_trip(node).unwrap_or_default()));
    }

    pub fn note_frame(&mut self, node: NodeId) {
        self.schedule.note_frame(node);
        if !self.reachable().contains(&node) {
            self.expedite(node);
        }
    }

    pub fn is_round_due(&self, now: Mono) -> bool {
        now >= self.next_probe
    }

    /// The peers that the last round has probed, ascending.
    pub fn addressed(&self) -> &[NodeId] {
        &self.addressed
    }

    /// The number of the probe for the [addressed](Self::addressed) peers, if a round is due.
    pub fn poll_probe(&mut self, now: Mono) -> Option<u64> {
        if !self.is_round_due(now) {
            return None;
        }
        self.next_probe = now.plus(self.probe_interval);
        self.address_peers(now);

        let longest = self.timeout.longest();
        let answering = self.peers.values().filter(|peer| peer.answered.is_some_and(|at| now.since(at) <= longest));
        self.timeout.update(answering.filter_map(|peer| peer.round_trip).collect());
        Some(self.next_seq(now))
    }

    fn address_peers(&mut self, now: Mono) {
        self.schedule.begin_round(now);
        self.addressed.clear();
        for (&node, peer) in &mut self.peers {
            let contact = self.reachable.get(node);
            let owes_answer = contact.is_some_and(|contact| contact.silent_since.is_some());
            if !owes_answer && !self.schedule.is_due(self.me, node) {
                continue;
            }

            self.addressed.push(node);
            peer.probed = Some(now);
            if let Some(contact) = contact.filter(|_| !owes_answer) {
                // The peer gets as much time as if it had answered the previous round. No lease rests on that.
                let silent_since = Some(Mono(now.0.saturating_sub(self.probe_interval.0)));
                self.reachable.insert(node, Contact { silent_since, ..contact });
            }
        }
    }

    /// The number of an extra probe of `node`. Unless it `is_urgent`, there is none right after another probe.
    pub fn extra_probe(&mut self, now: Mono, node: NodeId, is_urgent: bool) -> Option<u64> {
        let may_probe = |peer: &&mut Peer| is_urgent || peer.probed.is_none_or(|at| now.since(at) >= MIN_PROBE_GAP);
        self.peers.get_mut(&node).filter(may_probe)?.probed = Some(now);
        Some(self.next_seq(now))
    }

    /// A peer has answered probe `seq`. Returns when that probe was sent, unless it has timed out or the answer is a late one from before
    /// the peer's restart.
    pub fn handle_reply(
        &mut self,
        now: Mono,
        from: NodeId,
        seq: u64,
        header: &HeartbeatHeader,
    ) -> (Option<Mono>, Changes) {
        let mut changes = self.handle_header(now, from, header);
        let sent = self.sent.get(&seq).copied();
        let peer = self.peers.get_mut(&from).filter(|peer| peer.boot == Some(header.boot));
        if let (Some(sent), Some(peer)) = (sent, peer) {
            let answered = peer.answered.map_or(sent, |before| before.max(sent));
            (peer.answered, peer.round_trip) = (Some(answered), Some(now.since(sent)));

            let is_close = self.schedule.is_close(from);
            let contact = Contact { silent_since: is_close.then_some(answered), offset: peer.offset };
            let is_new = now.since(answered) <= self.timeout.current() && self.reachable.insert(from, contact);
            if is_new {
                peer.link.note_recovery(now);
            }
            if is_new && is_close {
                // A partition may have healed.
                self.expedite_all();
            }
            changes.recovered.extend(is_new.then_some(from));
            changes.view |= self.check(now).view || is_new;
            return (Some(sent).filter(|sent| now.since(*sent) <= self.timeout()), changes);
        }
        (None, changes)
    }

    /// The header of this node's next probe or answer, in the form of feature level `level`.
    pub fn next_header(&mut self, now: Now, level: FeatureLevel) -> HeartbeatHeader {
        self.headers_sent += 1;
        let (hears, runs) = if level >= FeatureLevel::FOURTH {
            (Vec::new(), self.reachable.runs().clone())
        } else {
            (self.reachable().iter().copied().collect(), NodeRuns::default())
        };
        HeartbeatHeader { number: self.headers_sent, wall: now.wall, boot: self.boot, hears, runs }
    }

    /// Drops the peers that have timed out from the reachable ones.
    pub fn check(&mut self, now: Mono) -> Changes {
        let mut changes = Changes::default();
        while let Some((_, node)) = self.reachable.stalest().filter(|(at, _)| now.since(*at) > self.timeout()) {
            self.reachable.remove(node);
            if let Some(peer) = self.peers.get_mut(&node) {
                peer.link.note_failure(now);
            }
            if self.is_close(node) {
                // This node may be the one that is cut off.
                self.expedite_all();
            }
            changes.view = true;
        }
        changes
    }

    /// Whether `node` has answered recently. A node always reaches itself.
    pub fn is_reachable(&self, now: Mono, node: NodeId) -> bool {
        let is_in_time = |contact: Contact| contact.silent_since.is_none_or(|at| now.since(at) <= self.timeout());
        node == self.me || self.reachable.get(node).is_some_and(is_in_time)
    }

    /// Whether `node` is reachable over a link that does not flap.
    pub fn is_steady(&self, now: Mono, node: NodeId) -> bool {
        self.is_reachable(now, node) && !self.flaps(now, node)
    }

    /// Whether the link to `node` has lately failed twice.
    pub fn flaps(&self, now: Mono, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| now < peer.link.flaps_until)
    }

    /// Whether `peer` has last reported that it reaches `node`.
    pub fn peer_reaches(&self, peer: NodeId, node: NodeId) -> bool {
        self.peers.get(&peer).is_some_and(|peer| peer.reachable.contains(node))
    }

    /// The other peers that this node reaches and `peer` does not.
    pub fn unreached_by(&self, peer: NodeId) -> impl Iterator<Item = NodeId> {
        let gaps = self.peers.get(&peer).into_iter().flat_map(|peer| peer.reachable.gaps());
        let nodes = gaps.flat_map(|(after, before)| {
            let is_in_gap = move |node: &NodeId| (after, before).contains(node);
            self.reachable().range((after, Bound::Unbounded)).copied().take_while(is_in_gap)
        });
        nodes.filter(move |node| *node != peer)
    }

    /// Whether `node` has been silent for a whole time-out, counted from this node's boot if it never answered.
    pub fn suspects(&self, now: Mono, node: NodeId) -> bool {
        !self.is_reachable(now, node) && now.since(self.started) > self.timeout()
    }

    /// Whether `node` is fit to lead: it is reachable, and itself reaches a quorum.
    pub fn healthy(&self, now: Mono, node: NodeId, quorum: &QuorumSystem) -> bool {
        if node == self.me {
            return quorum.accept_quorum_where(|voter| self.is_reachable(now, voter))
                && quorum.prepare_quorum_where(|voter| self.is_reachable(now, voter));
        }
        let leads = |peer: &Peer| quorum.accept_quorum_where(|voter| voter == node || peer.reachable.contains(voter));
        self.is_reachable(now, node) && self.peers.get(&node).is_some_and(leads)
    }

    /// Whether `node` could be elected with `quorum`, by what is known here.
    pub fn can_win(&self, now: Mono, node: NodeId, quorum: &QuorumSystem) -> bool {
        let promises =
            |peer: &Peer| quorum.prepare_quorum_where(|voter| voter == node || peer.reachable.contains(voter));
        self.healthy(now, node, quorum) && self.peers.get(&node).is_none_or(promises)
    }

    /// The median of the clocks of this node and the reachable peers; the lower of the middle two if their number is even.
    pub fn median_wall(&self, now: Now) -> Millis {
        self.reachable.median_wall(now)
    }

    /// There is a new connection to `node`: nothing more will arrive on the old one.
    pub fn connected(&mut self, node: NodeId) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.is_reconnected = true;
            self.expedite(node);
        }
    }

    pub fn started(&self) -> Mono {
        self.started
    }

    /// The boot number that `node` last reported.
    pub fn boot(&self, node: NodeId) -> Option<u64> {
        self.peers.get(&node)?.boot
    }

    pub fn round_trip(&self, node: NodeId) -> Option<Micros> {
        self.peers.get(&node)?.round_trip
    }

    /// The incarnation of `node`'s disk, if the node is reachable.
    pub fn incarnation(&self, node: NodeId) -> Option<Incarnation> {
        self.peers.get(&node).filter(|_| self.reachable().contains(&node))?.incarnation
    }

    /// Records the incarnation of `node`'s disk. A change implies a restart, with boots and headers numbered from the beginning.
    pub fn note_incarnation(&mut self, node: NodeId, incarnation: Incarnation) -> Changes {
        let Some(peer) = self.peers.get_mut(&node) else { return Changes::default() };
        let before = peer.incarnation.replace(incarnation);
        if before.is_none_or(|before| before == incarnation) {
            return Changes::default();
        }
        (peer.boot, peer.header_number) = (None, 0);
        peer.reachable = NodeRuns::default();
        Changes { view: true, restarted: vec![node], recovered: Vec::new() }
    }

    /// The peers that were reachable at the last check.
    pub fn reachable(&self) -> &BTreeSet<NodeId> {
        self.reachable.nodes()
    }

    pub fn reachable_runs(&self) -> &NodeRuns {
        self.reachable.runs()
    }

    /// When the next probe is due, or a peer would time out.
    pub fn next_tick(&self) -> Mono {
        self.reachable
            .stalest()
            .map_or(self.next_probe, |(at, _)| self.next_probe.min(at.plus(self.timeout() + Micros(1))))
    }

    fn next_seq(&mut self, now: Mono) -> u64 {
        self.seq += 1;
        self.sent.insert(self.seq, now);
        while self.sent.first_key_value().is_some_and(|(_, &sent)| now.since(sent) > self.timeout.longest()) {
            self.sent.pop_first();
        }
        self.seq
    }

    /// Takes the header of a peer's probe or answer.
    pub fn handle_header(&mut self, now: Mono, from: NodeId, header: &HeartbeatHeader) -> Changes {
        let Some(peer) = self.peers.get_mut(&from) else { return Changes::default() };
        let restarted = peer.boot.is_some_and(|boot| boot != header.boot);
        let late = peer.boot.is_some_and(|boot| (boot, peer.header_number) > (header.boot, header.number));
        if late && !std::mem::take(&mut peer.is_reconnected) {
            // A reordered header, perhaps from before a restart.
            return Changes::default();
        }
        (peer.boot, peer.header_number, peer.is_reconnected) = (Some(header.boot), header.number, false);
        if restarted {
            peer.link = LinkHistory::default();
        }
        peer.offset = ClockOffset::new(header.wall, now);
        self.reachable.set_offset(from, peer.offset);

        let reachable =
            if header.runs.is_empty() { header.hears.iter().copied().collect() } else { header.runs.clone() };
        let view = reachable != peer.reachable || restarted;
        if view {
            let before = std::mem::replace(&mut peer.reachable, reachable.clone());
            self.check_hearsay(&before, &reachable);
        }
        Changes { view, restarted: if restarted { vec![from] } else { Vec::new() }, recovered: Vec::new() }
    }

    /// Probes the nodes that a peer has lost or regained, unless this node has found the same.
    fn check_hearsay(&mut self, before: &NodeRuns, after: &NodeRuns) {
        let is_news = |node: &NodeId| {
            let is_reached = after.contains(*node);
            is_reached != before.contains(*node) && is_reached != self.reachable().contains(node)
        };
        for node in self.peers.keys().copied().filter(is_news).collect::<Vec<_>>() {
            self.expedite(node);
        }
    }
}

#[cfg(test)]
mod tests;
