//! The failure detector: one probe per pair of nodes and interval, whatever the number of shards.
//!
//! A peer is *reachable* while it has answered a probe that was sent within the time-out, which proves both directions of the link. Each
//! heartbeat header lists the nodes that its sender reaches, so every node can tell whether a leader still reaches a quorum. A peer whose
//! boot number changes has restarted, and no longer leads any shard.
//!
//! Safety does not depend on this module. The probes also carry lease grants and commit watermarks; see [`crate::leadership`].

use super::adaptive_timeout::AdaptiveTimeout;
use super::reachable::{ClockOffset, Contact, Reachable};
use crate::clock::{Micros, Mono, Now};
use paxos::{Incarnation, NodeId, QuorumSystem};
use primitives::{FeatureLevel, Millis};
use std::collections::{BTreeMap, BTreeSet};
use wire::NodeRuns;
use wire::peer::HeartbeatHeader;

/// The shortest time between a probe of a node and an extra one.
const MIN_PROBE_GAP: Micros = Micros::from_ms(5);

#[derive(Debug, Default)]
struct Peer {
    /// When the last probe that it answered was sent.
    answered: Option<Mono>,
    /// Whether it has timed out since. Only an answer ends that, not a time-out that grows.
    is_timed_out: bool,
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
    /// The peers that were reachable at the last check.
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

    /// The number of the probe to send to every peer, if one is due.
    pub fn poll_probe(&mut self, now: Mono) -> Option<u64> {
        if now < self.next_probe {
            return None;
        }
        self.next_probe = now.plus(self.probe_interval);
        for peer in self.peers.values_mut() {
            peer.probed = Some(now);
        }

        let longest = self.timeout.longest();
        let answering = self.peers.values().filter(|peer| peer.answered.is_some_and(|at| now.since(at) <= longest));
        self.timeout.update(answering.filter_map(|peer| peer.round_trip).collect());
        Some(self.next_seq(now))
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

            let contact = Contact { answered, offset: peer.offset };
            peer.is_timed_out = now.since(answered) > self.timeout.current();
            let is_new = !peer.is_timed_out && self.reachable.insert(from, contact);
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
            self.peers.entry(node).and_modify(|peer| peer.is_timed_out = true);
            changes.view = true;
        }
        changes
    }

    /// Whether `node` has answered recently. A node always reaches itself.
    pub fn is_reachable(&self, now: Mono, node: NodeId) -> bool {
        let answered = || self.peers.get(&node).filter(|peer| !peer.is_timed_out)?.answered;
        node == self.me || answered().is_some_and(|at| now.since(at) <= self.timeout())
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
        peer.offset = ClockOffset::new(header.wall, now);
        self.reachable.set_offset(from, peer.offset);

        let reachable =
            if header.runs.is_empty() { header.hears.iter().copied().collect() } else { header.runs.clone() };
        let view = reachable != peer.reachable || restarted;
        peer.reachable = reachable;
        Changes { view, restarted: if restarted { vec![from] } else { Vec::new() }, recovered: Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{N1, N2, N3};

    const SECOND: u64 = 1_000_000;

    fn detector(me: u32, boot: u64) -> FailureDetector {
        FailureDetector::new(
            NodeId(me),
            boot,
            (1..=3).map(NodeId),
            (Micros(SECOND / 4), Micros(SECOND)),
            boot * 1_000,
            Mono(0),
        )
    }

    fn at(micros: u64, wall: u64) -> Now {
        Now { mono: Mono(micros), wall: Millis(wall) }
    }

    fn header(boot: u64, number: u64, reachable: &[NodeId]) -> HeartbeatHeader {
        HeartbeatHeader { number, wall: Millis(0), boot, hears: reachable.to_vec(), runs: NodeRuns::default() }
    }

    fn quorum() -> QuorumSystem {
        QuorumSystem::majority((1..=3).map(NodeId)).unwrap()
    }

    /// `one` sends a probe, and `two` answers it.
    fn exchange(one: &mut FailureDetector, two: &mut FailureDetector, micros: u64) -> (Changes, Changes) {
        let (me, other) = (one.me, two.me);
        let seq = one.poll_probe(Mono(micros)).expect("a probe is due");
        let seen = two.handle_header(Mono(micros), me, &one.next_header(at(micros, 0), FeatureLevel::NEWEST));
        let (sent, here) =
            one.handle_reply(Mono(micros), other, seq, &two.next_header(at(micros, 0), FeatureLevel::NEWEST));
        assert_eq!(sent, Some(Mono(micros)));
        (here, seen)
    }

    /// The detector of n1, after n1 and n2 have probed each other.
    fn in_contact_with_n2() -> FailureDetector {
        let (mut one, mut two) = (detector(1, 1), detector(2, 1));
        exchange(&mut two, &mut one, 0);
        exchange(&mut one, &mut two, 0);
        one
    }

    #[test]
    fn only_an_answer_proves_reachability() {
        let (mut one, mut two) = (detector(1, 1), detector(2, 1));
        let (here, _) = exchange(&mut one, &mut two, 0);
        assert_eq!((here.view, here.recovered), (true, vec![N2]));
        assert!(one.is_reachable(Mono(SECOND), N2));
        // n2 was probed, but has sent no probe itself.
        assert!(!two.is_reachable(Mono(0), N1));
    }

    #[test]
    fn a_silent_node_is_noticed_after_the_time_out() {
        let (mut one, mut two) = (detector(1, 1), detector(2, 1));
        exchange(&mut one, &mut two, 0);
        assert!(!one.check(Mono(SECOND)).view);
        assert!(one.next_tick() <= Mono(SECOND + 1));
        assert!(one.check(Mono(SECOND + 1)).view);
        assert!(one.suspects(Mono(SECOND + 1), N2));
    }

    #[test]
    fn late_answers_lengthen_the_time_out_but_do_not_revive_a_silent_peer() {
        let mut one = detector(1, 1);
        let first = one.poll_probe(Mono(0)).expect("a probe is due");
        let second = one.poll_probe(Mono(SECOND)).expect("a probe is due");
        for peer in [N2, N3] {
            assert_eq!(one.handle_reply(Mono(2 * SECOND), peer, first, &header(1, 1, &[])).0, None);
        }
        one.poll_probe(Mono(2 * SECOND)).expect("a probe is due");

        let now = Mono(3 * SECOND);
        one.poll_probe(now).expect("a probe is due");
        assert_eq!(one.handle_reply(now, N2, second, &header(1, 2, &[])).1.recovered, [N2]);
        assert_eq!([N2, N3].map(|peer| one.is_reachable(now, peer)), [true, false]);
    }

    #[test]
    fn a_leader_is_healthy_only_while_it_reaches_a_quorum() {
        let mut one = in_contact_with_n2();
        assert!(one.healthy(Mono(0), N2, &quorum()), "n2 reaches n1: two of three");
        assert!(!one.healthy(Mono(0), N3, &quorum()), "n3 never answered");
        // Now n2 reports that it reaches no node.
        assert!(one.handle_header(Mono(1), N2, &header(1, 99, &[])).view);
        assert!(!one.healthy(Mono(1), N2, &quorum()));
    }

    #[test]
    fn a_new_boot_is_a_restart_and_late_headers_of_the_old_boot_are_ignored() {
        let mut one = detector(1, 1);
        assert_eq!(one.handle_header(Mono(0), N2, &header(3, 50, &[N1])).restarted, []);
        assert_eq!(one.handle_header(Mono(0), N2, &header(4, 1, &[N1])).restarted, [N2]);
        assert_eq!(one.handle_header(Mono(0), N2, &header(3, 51, &[N1])), Changes::default());
        // Nor does a late answer from before the restart count.
        let seq = one.poll_probe(Mono(0)).expect("a probe is due");
        assert_eq!(one.handle_reply(Mono(1), N2, seq, &header(3, 52, &[N1])).0, None);
        assert_eq!(one.handle_reply(Mono(1), N2, seq, &header(4, 2, &[N1])).0, Some(Mono(0)));
    }

    #[test]
    fn a_new_incarnation_is_a_restart_despite_the_same_boot_number() {
        let mut one = detector(1, 1);
        assert_eq!(one.note_incarnation(N2, Incarnation(7)), Changes::default());
        assert!(one.handle_header(Mono(0), N2, &header(1, 50, &[N1])).view);
        assert_eq!(one.note_incarnation(N2, Incarnation(8)).restarted, [N2]);
        assert!(one.handle_header(Mono(0), N2, &header(1, 1, &[N1])).view, "its first header counts");
        assert_eq!(one.note_incarnation(N2, Incarnation(8)), Changes::default());
    }

    #[test]
    fn an_answer_to_a_probe_of_an_earlier_boot_is_ignored() {
        let (mut before, mut after, mut two) = (detector(1, 1), detector(1, 2), detector(2, 1));
        let seq = before.poll_probe(Mono(0)).expect("a probe is due");
        after.poll_probe(Mono(0)).expect("a probe is due");
        assert_eq!(after.handle_reply(Mono(1), N2, seq, &two.next_header(at(1, 0), FeatureLevel::NEWEST)).0, None);
    }

    #[test]
    fn extra_probes_are_rate_limited() {
        let mut one = detector(1, 1);
        let first = one.extra_probe(Mono(0), N2, false).expect("it was never probed");
        assert_eq!(one.extra_probe(Mono(MIN_PROBE_GAP.0 - 1), N2, false), None);
        assert_eq!(one.extra_probe(Mono(MIN_PROBE_GAP.0), N2, false), Some(first + 1));
        assert_eq!(one.extra_probe(Mono(MIN_PROBE_GAP.0), NodeId(9), false), None, "an unknown node");
    }

    #[test]
    fn one_clock_that_jumps_does_not_move_the_median() {
        let (mut one, mut two, mut three) = (detector(1, 1), detector(2, 1), detector(3, 1));
        let hour = 3_600_000;
        let seq = one.poll_probe(Mono(0)).expect("a probe is due");
        for other in [&mut two, &mut three] {
            one.handle_reply(Mono(0), other.me, seq, &other.next_header(at(0, 5_000), FeatureLevel::NEWEST));
        }
        assert_eq!(one.median_wall(at(0, 5_000 + hour)), Millis(5_000));
        // A second later the others' clocks have advanced too.
        assert_eq!(one.median_wall(at(SECOND, 5_000 + hour)), Millis(6_000));
    }

    #[test]
    fn a_lower_boot_number_on_a_new_connection_is_a_restart() {
        let (mut one, mut later, mut copy) = (detector(1, 1), detector(2, 5), detector(2, 4));
        let seq = one.poll_probe(Mono(0)).expect("a probe is due");
        one.handle_reply(Mono(0), N2, seq, &later.next_header(at(0, 0), FeatureLevel::NEWEST));
        assert!(
            one.handle_reply(Mono(0), N2, seq, &copy.next_header(at(0, 0), FeatureLevel::NEWEST)).0.is_none(),
            "it may be a late header"
        );
        one.connected(N2);
        let (sent, changes) = one.handle_reply(Mono(0), N2, seq, &copy.next_header(at(0, 0), FeatureLevel::NEWEST));
        assert!(sent.is_some() && changes.restarted == [N2] && one.boot(N2) == Some(4));
    }

    #[test]
    fn a_node_is_reachable_for_one_time_out_and_then_suspected() {
        let (mut one, mut two) = (detector(1, 1), detector(2, 1));
        assert!(one.is_reachable(Mono(0), N1) && !one.suspects(Mono(u64::MAX), N1), "a node never suspects itself");
        assert!(!one.suspects(Mono(SECOND), N2), "it may still answer");
        assert!(one.suspects(Mono(SECOND + 1), N2));
        exchange(&mut one, &mut two, 3 * SECOND);
        assert!(one.is_reachable(Mono(4 * SECOND), N2) && !one.suspects(Mono(4 * SECOND), N2));
        assert!(!one.is_reachable(Mono(4 * SECOND + 1), N2) && one.suspects(Mono(4 * SECOND + 1), N2));
        assert!(!one.is_reachable(Mono(4 * SECOND), NodeId(9)), "an unknown node");
    }

    #[test]
    fn the_next_tick_is_the_next_probe_or_an_earlier_time_out() {
        let (mut one, mut two) = (detector(1, 1), detector(2, 1));
        assert_eq!(one.next_tick(), Mono(0));
        exchange(&mut one, &mut two, 10);
        assert_eq!((one.next_tick(), one.poll_probe(Mono(SECOND / 4 + 9))), (Mono(SECOND / 4 + 10), None));
        assert!(one.poll_probe(Mono(SECOND / 4 + 10)).is_some());
        // Probes leave late: n2 falls silent before the next one.
        one.poll_probe(Mono(SECOND - 5)).unwrap();
        assert_eq!(one.next_tick(), Mono(10 + SECOND + 1));
    }

    #[test]
    fn the_time_out_counts_from_when_the_probe_was_sent() {
        let (mut one, mut two) = (detector(1, 1), detector(2, 1));
        let first = one.poll_probe(Mono(0)).unwrap();
        let second = one.poll_probe(Mono(SECOND)).unwrap();
        assert_eq!((first, second), (1_001, 1_002));
        let (sent, changes) =
            one.handle_reply(Mono(SECOND), N2, first, &two.next_header(at(0, 0), FeatureLevel::NEWEST));
        assert_eq!((sent, changes.recovered, one.round_trip(N2)), (Some(Mono(0)), vec![N2], Some(Micros(SECOND))));
        assert_eq!((one.boot(N2), one.boot(N3), one.reachable().len()), (Some(1), None, 1));
        // A reordered answer does not bring the time-out forward.
        one.handle_reply(Mono(SECOND), N2, second, &two.next_header(at(0, 0), FeatureLevel::NEWEST));
        one.handle_reply(Mono(SECOND), N2, first, &two.next_header(at(0, 0), FeatureLevel::NEWEST));
        assert!(one.is_reachable(Mono(2 * SECOND), N2));
        let later = Mono(SECOND + 1 + SECOND / 4);
        one.poll_probe(later).unwrap();
        assert_eq!(
            one.handle_reply(later, N2, first, &two.next_header(at(0, 0), FeatureLevel::NEWEST)).0,
            None,
            "it has timed out"
        );
        assert!(
            one.handle_reply(Mono(SECOND), N2, second, &two.next_header(at(0, 0), FeatureLevel::NEWEST)).0.is_some()
        );
    }

    #[test]
    fn an_incarnation_is_known_only_while_its_node_is_reachable() {
        let (mut one, mut two) = (detector(1, 1), detector(2, 1));
        one.note_incarnation(N2, Incarnation(7));
        assert_eq!(one.incarnation(N2), None);
        exchange(&mut one, &mut two, 0);
        assert_eq!(one.incarnation(N2), Some(Incarnation(7)));
        one.check(Mono(SECOND + 1));
        assert_eq!(one.incarnation(N2), None);
    }

    #[test]
    fn only_a_newer_and_different_header_changes_the_view() {
        let mut one = detector(1, 1);
        assert!(one.handle_header(Mono(0), N2, &header(1, 5, &[N3])).view);
        assert!(!one.handle_header(Mono(0), N2, &header(1, 6, &[N3])).view, "the same content");
        assert!(!one.handle_header(Mono(0), N2, &header(1, 5, &[])).view, "late");
        assert!(one.handle_header(Mono(0), N2, &header(1, 6, &[])).view, "an equal number is not late");
        let restart = one.handle_header(Mono(0), N2, &header(2, 1, &[]));
        assert_eq!((restart.view, restart.restarted), (true, vec![N2]));
        assert_eq!(one.handle_header(Mono(0), NodeId(9), &header(1, 1, &[N3])), Changes::default(), "an unknown node");
    }

    #[test]
    fn a_leader_must_reach_both_quorums() {
        let one = in_contact_with_n2();
        // n1 and n2 can decide but not elect, or the other way round.
        for (prepare, accept) in [(3, 1), (1, 3)] {
            let quorum = QuorumSystem::flexible((1..=3).map(NodeId), prepare, accept).unwrap();
            assert!(!one.healthy(Mono(0), N1, &quorum), "{prepare} elect and {accept} decide");
        }
        assert!(one.healthy(Mono(0), N1, &quorum()));
        assert!(!one.healthy(Mono(SECOND + 1), N2, &quorum()), "n2 reaches a quorum, but not this node");
    }

    #[test]
    fn a_successor_must_reach_a_prepare_quorum() {
        let one = in_contact_with_n2();
        for (prepare, accept, can_win) in [(2, 2, true), (3, 1, false)] {
            let quorum = QuorumSystem::flexible((1..=3).map(NodeId), prepare, accept).unwrap();
            assert!(one.healthy(Mono(0), N2, &quorum));
            assert_eq!(one.can_win(Mono(0), N2, &quorum), can_win, "{prepare} elect");
        }
        assert!(!one.can_win(Mono(SECOND + 1), N2, &quorum()), "it is silent");
    }

    #[test]
    fn the_median_of_two_clocks_is_the_lower_one() {
        let (mut one, mut two, mut three) = (detector(1, 1), detector(2, 1), detector(3, 1));
        let seq = one.poll_probe(Mono(0)).expect("a probe is due");
        one.handle_reply(Mono(0), N2, seq, &two.next_header(at(0, 7_000), FeatureLevel::NEWEST));
        assert_eq!(one.median_wall(at(0, 5_000)), Millis(5_000));
        assert_eq!(one.median_wall(at(0, 9_000)), Millis(7_000));
        one.handle_reply(Mono(0), N3, seq, &three.next_header(at(0, 6_000), FeatureLevel::NEWEST));
        assert_eq!(one.median_wall(at(0, 5_000)), Millis(6_000));
    }

    #[test]
    fn headers_are_numbered() {
        let mut one = detector(1, 4);
        let headers =
            [one.next_header(at(0, 5), FeatureLevel::NEWEST), one.next_header(at(1, 6), FeatureLevel::NEWEST)];
        assert_eq!(
            headers.map(|header| (header.number, header.boot, header.wall)),
            [(1, 4, Millis(5)), (2, 4, Millis(6))]
        );
    }
}
