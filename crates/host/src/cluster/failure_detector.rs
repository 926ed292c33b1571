//! The failure detector: one probe per pair of nodes and interval, whatever the number of shards.
//!
//! A node *hears* another while the other has answered a probe that was sent within the time-out: so both directions of the link work.
//! Each probe also lists the nodes that its sender hears, so every node can tell whether a leader still reaches a quorum, and whether a
//! node that is silent here is heard by others. A node whose boot count changes has restarted, and leads none of the shards that it led
//! before.
//!
//! Nothing in this module is needed for safety. The same probes also carry the messages of [`crate::leadership::lease_grants`] and [`crate::leadership::freshness`].

use crate::clock::{MS, Micros, Mono, Now};
use paxos::{Incarnation, NodeId, QuorumSystem};
use primitives::Millis;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::Word;

/// The shortest time between a probe of a node and an extra one out of turn.
const MIN_PROBE_GAP: Micros = Micros::from_ms(5);

/// What this node knows of another.
#[derive(Debug, Default)]
struct Peer {
    /// When the last probe that it answered was sent.
    heard: Option<Mono>,
    boot: Option<u64>,
    /// The number of its latest word, which the peer counts itself.
    word: u64,
    /// There is a new connection to the peer: the next word on it is the latest, even if its number is lower because its disk was set back
    /// to a copy.
    renewed: bool,
    hears: BTreeSet<NodeId>,
    /// Its wall clock, and when that reading arrived.
    wall: Option<(Millis, Mono)>,
    /// The time from the last probe that it answered to its answer.
    round_trip: Option<Micros>,
    /// When it was last probed.
    asked: Option<Mono>,
    /// The incarnation of its disk.
    incarnation: Option<Incarnation>,
}

/// This node's view of its peers.
#[derive(Debug)]
pub(crate) struct FailureDetector {
    me: NodeId,
    boot: u64,
    started: Mono,
    probe_interval: Micros,
    timeout: Micros,
    peers: BTreeMap<NodeId, Peer>,
    seq: u64,
    words: u64,
    /// When the probes of the last time-out were sent; an answer to an older one proves nothing.
    sent: BTreeMap<u64, Mono>,
    next_probe: Mono,
    /// The peers that this node heard when it last looked.
    hears: BTreeSet<NodeId>,
}

/// What the detector has found out.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Changes {
    /// The set of nodes heard here, or by a peer, has changed.
    pub view: bool,
    /// Nodes that have restarted.
    pub restarted: Vec<NodeId>,
    /// Nodes that are heard again.
    pub recovered: Vec<NodeId>,
}

impl FailureDetector {
    /// The detector of node `me`, at its start number `boot`. Probe numbers start after `first_probe`, which is
    /// random, so that no number is ever used twice, not even after the disk was replaced and starts count from one again. An answer to a
    /// probe from before a restart must not pass for an answer to a new one.
    pub fn new(
        me: NodeId,
        boot: u64,
        peers: impl IntoIterator<Item = NodeId>,
        (probe_interval, timeout): (Micros, Micros),
        first_probe: u64,
        now: Mono,
    ) -> Self {
        Self {
            me,
            boot,
            started: now,
            probe_interval,
            timeout,
            peers: peers.into_iter().filter(|&node| node != me).map(|node| (node, Peer::default())).collect(),
            seq: first_probe,
            words: 0,
            sent: BTreeMap::new(),
            next_probe: now,
            hears: BTreeSet::new(),
        }
    }

    /// Whether `node` is a peer.
    pub fn knows(&self, node: NodeId) -> bool {
        self.peers.contains_key(&node)
    }

    /// `node` has joined the cluster.
    pub fn add(&mut self, node: NodeId) {
        self.peers.entry(node).or_default();
    }

    /// `node` has left the cluster.
    pub fn remove(&mut self, node: NodeId) {
        self.peers.remove(&node);
        self.hears.remove(&node);
    }

    /// The number of the probe to send to every peer, if one is due.
    pub fn poll_probe(&mut self, now: Mono) -> Option<u64> {
        if now < self.next_probe {
            return None;
        }
        self.next_probe = now.plus(self.probe_interval);
        for peer in self.peers.values_mut() {
            peer.asked = Some(now);
        }
        Some(self.number(now))
    }

    /// The number of an extra probe to send to `node`, unless it was probed a moment ago.
    pub fn ask(&mut self, now: Mono, node: NodeId) -> Option<u64> {
        let asked = self.peers.get(&node)?.asked;
        if asked.is_some_and(|at| now.since(at) < MIN_PROBE_GAP) { None } else { self.insist(now, node) }
    }

    /// The number of an extra probe to send to `node`, however recent the last one is.
    pub fn insist(&mut self, now: Mono, node: NodeId) -> Option<u64> {
        self.peers.get_mut(&node)?.asked = Some(now);
        Some(self.number(now))
    }

    /// A peer has sent a probe; returns what its word has changed.
    pub fn on_probe(&mut self, now: Mono, from: NodeId, word: &Word) -> Changes {
        self.learn(now, from, word)
    }

    /// A peer has answered probe `seq`. Returns when that probe was sent, unless that is forgotten or the answer is a late one from before
    /// the peer's restart.
    pub fn on_heard(&mut self, now: Mono, from: NodeId, seq: u64, word: &Word) -> (Option<Mono>, Changes) {
        let changes = self.learn(now, from, word);
        let sent = self.sent.get(&seq).copied();
        let peer = self.peers.get_mut(&from).filter(|peer| peer.boot == Some(word.boot));
        if let (Some(sent), Some(peer)) = (sent, peer) {
            peer.heard = peer.heard.max(Some(sent));
            peer.round_trip = Some(now.since(sent));
            return (Some(sent), changes.and(self.look(now)));
        }
        (None, changes)
    }

    /// What this node says about itself with every probe and answer.
    pub fn word(&mut self, now: Now) -> Word {
        self.words += 1;
        Word { number: self.words, wall: now.wall, boot: self.boot, hears: self.hears.iter().copied().collect() }
    }

    /// Notices which peers have fallen silent or are heard again.
    pub fn look(&mut self, now: Mono) -> Changes {
        let hears: BTreeSet<NodeId> = self.peers.keys().copied().filter(|&node| self.is_reachable(now, node)).collect();
        let recovered: Vec<NodeId> = hears.difference(&self.hears).copied().collect();
        let view = hears != self.hears;
        self.hears = hears;
        Changes { view, restarted: Vec::new(), recovered }
    }

    /// Whether `node` has answered recently. A node always hears itself.
    pub fn is_reachable(&self, now: Mono, node: NodeId) -> bool {
        node == self.me || self.peers.get(&node).and_then(|p| p.heard).is_some_and(|at| now.since(at) <= self.timeout)
    }

    /// Whether `node` is suspected to be down: it was silent for a whole time-out, counted from this node's start if it never answered.
    pub fn suspects(&self, now: Mono, node: NodeId) -> bool {
        let last = self.peers.get(&node).and_then(|peer| peer.heard).unwrap_or(self.started);
        node != self.me && now.since(last) > self.timeout
    }

    /// Whether `node` is fit to lead: it is heard here, and hears a quorum of `quorum`.
    pub fn healthy(&self, now: Mono, node: NodeId, quorum: &QuorumSystem) -> bool {
        if node == self.me {
            return quorum.accept_quorum_where(|voter| self.is_reachable(now, voter))
                && quorum.prepare_quorum_where(|voter| self.is_reachable(now, voter));
        }
        self.is_reachable(now, node)
            && self
                .peers
                .get(&node)
                .is_some_and(|peer| quorum.accept_quorum_where(|voter| voter == node || peer.hears.contains(&voter)))
    }

    /// Whether `node` could be elected with `quorum`, by what is known here.
    pub fn can_win(&self, now: Mono, node: NodeId, quorum: &QuorumSystem) -> bool {
        let promises = |peer: &Peer| quorum.prepare_quorum_where(|voter| voter == node || peer.hears.contains(&voter));
        self.healthy(now, node, quorum) && self.peers.get(&node).is_none_or(promises)
    }

    /// The median of the clocks of this node and of those it hears; the lower of the middle two if their number is even.
    pub fn median_wall(&self, now: Now) -> Millis {
        let heard = self.peers.iter().filter(|(node, _)| self.hears.contains(node));
        let walls = heard.filter_map(|(_, peer)| peer.wall.map(|(wall, at)| wall.plus(now.mono.since(at) / MS)));
        let mut walls: Vec<Millis> = walls.chain([now.wall]).collect();
        walls.sort_unstable();
        walls[(walls.len() - 1) / 2]
    }

    /// There is a new connection to `node`: nothing more will arrive on the old one.
    pub fn renew(&mut self, node: NodeId) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.renewed = true;
        }
    }

    /// When this node started.
    pub fn started(&self) -> Mono {
        self.started
    }

    /// The number of the start that `node` last reported.
    pub fn boot(&self, node: NodeId) -> Option<u64> {
        self.peers.get(&node)?.boot
    }

    /// The round-trip time of the last probe that `node` answered.
    pub fn round_trip(&self, node: NodeId) -> Option<Micros> {
        self.peers.get(&node)?.round_trip
    }

    /// The incarnation of `node`'s disk, if the node is heard.
    pub fn incarnation(&self, node: NodeId) -> Option<Incarnation> {
        self.peers.get(&node).filter(|_| self.hears.contains(&node))?.incarnation
    }

    /// `node` speaks with this incarnation of its disk. If that has changed, the node has restarted too, and counts its starts and words
    /// from the beginning.
    pub fn note_incarnation(&mut self, node: NodeId, incarnation: Incarnation) -> Changes {
        let Some(peer) = self.peers.get_mut(&node) else { return Changes::default() };
        let before = peer.incarnation.replace(incarnation);
        if before.is_none_or(|before| before == incarnation) {
            return Changes::default();
        }
        (peer.boot, peer.word) = (None, 0);
        peer.hears.clear();
        Changes { view: true, restarted: vec![node], recovered: Vec::new() }
    }

    /// The peers heard at the last look.
    pub fn reachable(&self) -> &BTreeSet<NodeId> {
        &self.hears
    }

    /// When the detector next needs to look at the clock.
    pub fn next_tick(&self) -> Mono {
        let silent = self.hears.iter().filter_map(|node| self.peers.get(node)?.heard).min();
        silent.map_or(self.next_probe, |at| self.next_probe.min(at.plus(self.timeout + Micros(1))))
    }

    fn number(&mut self, now: Mono) -> u64 {
        self.seq += 1;
        self.sent.insert(self.seq, now);
        while self.sent.first_key_value().is_some_and(|(_, &sent)| now.since(sent) > self.timeout) {
            self.sent.pop_first();
        }
        self.seq
    }

    fn learn(&mut self, now: Mono, from: NodeId, word: &Word) -> Changes {
        let Some(peer) = self.peers.get_mut(&from) else { return Changes::default() };
        let restarted = peer.boot.is_some_and(|boot| boot != word.boot);
        let late = peer.boot.is_some_and(|boot| (boot, peer.word) > (word.boot, word.number));
        if late && !std::mem::take(&mut peer.renewed) {
            // A late word, perhaps from before a restart.
            return Changes::default();
        }
        (peer.boot, peer.word, peer.renewed) = (Some(word.boot), word.number, false);
        peer.wall = Some((word.wall, now));
        let hears: BTreeSet<NodeId> = word.hears.iter().copied().collect();
        let view = hears != peer.hears || restarted;
        peer.hears = hears;
        Changes { view, restarted: if restarted { vec![from] } else { Vec::new() }, recovered: Vec::new() }
    }
}

impl Changes {
    fn and(mut self, later: Self) -> Self {
        self.view |= later.view;
        self.restarted.extend(later.restarted);
        self.recovered.extend(later.recovered);
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000;

    fn fabric(me: u32, boot: u64) -> FailureDetector {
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

    fn quorum() -> QuorumSystem {
        QuorumSystem::majority((1..=3).map(NodeId)).unwrap()
    }

    /// `one` sends a probe, and `two` answers it.
    fn exchange(one: &mut FailureDetector, two: &mut FailureDetector, micros: u64) -> (Changes, Changes) {
        let (me, other) = (one.me, two.me);
        let seq = one.poll_probe(Mono(micros)).expect("it is time");
        let seen = two.on_probe(Mono(micros), me, &one.word(at(micros, 0)));
        let (sent, here) = one.on_heard(Mono(micros), other, seq, &two.word(at(micros, 0)));
        assert_eq!(sent, Some(Mono(micros)));
        (here, seen)
    }

    #[test]
    fn only_an_answer_proves_that_a_node_hears_another() {
        let (mut one, mut two) = (fabric(1, 1), fabric(2, 1));
        let (here, _) = exchange(&mut one, &mut two, 0);
        assert_eq!((here.view, here.recovered), (true, vec![NodeId(2)]));
        assert!(one.is_reachable(Mono(SECOND), NodeId(2)));
        // n2 was probed, but has probed no node: it hears none.
        assert!(!two.is_reachable(Mono(0), NodeId(1)));
    }

    #[test]
    fn a_silent_node_is_noticed_after_the_time_out() {
        let (mut one, mut two) = (fabric(1, 1), fabric(2, 1));
        exchange(&mut one, &mut two, 0);
        assert!(!one.look(Mono(SECOND)).view);
        assert!(one.next_tick() <= Mono(SECOND + 1));
        assert!(one.look(Mono(SECOND + 1)).view);
        assert!(one.suspects(Mono(SECOND + 1), NodeId(2)));
    }

    #[test]
    fn a_leader_is_healthy_only_while_it_hears_a_quorum_itself() {
        let (mut one, mut two) = (fabric(1, 1), fabric(2, 1));
        exchange(&mut two, &mut one, 0);
        exchange(&mut one, &mut two, 0);
        assert!(one.healthy(Mono(0), NodeId(2), &quorum()), "n2 hears n1: two of three");
        assert!(!one.healthy(Mono(0), NodeId(3), &quorum()), "n3 never spoke");
        // Now n2 says that it hears no node.
        let lonely = Word { number: 99, wall: Millis(0), boot: 1, hears: vec![] };
        assert!(one.on_probe(Mono(1), NodeId(2), &lonely).view);
        assert!(!one.healthy(Mono(1), NodeId(2), &quorum()));
    }

    #[test]
    fn a_new_boot_is_a_restart_and_a_late_word_of_the_old_one_is_nothing() {
        let mut one = fabric(1, 1);
        let word = |boot, number| Word { number, wall: Millis(0), boot, hears: vec![NodeId(1)] };
        assert_eq!(one.on_probe(Mono(0), NodeId(2), &word(3, 50)).restarted, []);
        assert_eq!(one.on_probe(Mono(0), NodeId(2), &word(4, 1)).restarted, [NodeId(2)]);
        assert_eq!(one.on_probe(Mono(0), NodeId(2), &word(3, 51)), Changes::default());
        // Nor does a late answer from before the restart count.
        let seq = one.poll_probe(Mono(0)).expect("it is time");
        assert_eq!(one.on_heard(Mono(1), NodeId(2), seq, &word(3, 52)).0, None);
        assert_eq!(one.on_heard(Mono(1), NodeId(2), seq, &word(4, 2)).0, Some(Mono(0)));
    }

    #[test]
    fn a_new_disk_is_a_restart_although_its_starts_count_from_one_again() {
        let mut one = fabric(1, 1);
        let word = |number| Word { number, wall: Millis(0), boot: 1, hears: vec![NodeId(1)] };
        assert_eq!(one.note_incarnation(NodeId(2), Incarnation(7)), Changes::default());
        assert!(one.on_probe(Mono(0), NodeId(2), &word(50)).view);
        assert_eq!(one.note_incarnation(NodeId(2), Incarnation(8)).restarted, [NodeId(2)]);
        assert!(one.on_probe(Mono(0), NodeId(2), &word(1)).view, "its first word is news");
        assert_eq!(one.note_incarnation(NodeId(2), Incarnation(8)), Changes::default());
    }

    #[test]
    fn an_answer_to_a_probe_of_an_earlier_life_is_none() {
        let (mut before, mut after, mut two) = (fabric(1, 1), fabric(1, 2), fabric(2, 1));
        let seq = before.poll_probe(Mono(0)).expect("it is time");
        after.poll_probe(Mono(0)).expect("it is time");
        assert_eq!(after.on_heard(Mono(1), NodeId(2), seq, &two.word(at(1, 0))).0, None);
    }

    #[test]
    fn a_node_is_asked_out_of_turn_only_now_and_then() {
        let mut one = fabric(1, 1);
        let first = one.ask(Mono(0), NodeId(2)).expect("nobody has asked it");
        assert_eq!(one.ask(Mono(MIN_PROBE_GAP.0 - 1), NodeId(2)), None);
        assert_eq!(one.ask(Mono(MIN_PROBE_GAP.0), NodeId(2)), Some(first + 1));
        assert_eq!(one.ask(Mono(MIN_PROBE_GAP.0), NodeId(9)), None, "a stranger");
    }

    #[test]
    fn one_clock_that_jumps_does_not_move_the_median() {
        let (mut one, mut two, mut three) = (fabric(1, 1), fabric(2, 1), fabric(3, 1));
        let hour = 3_600_000;
        let seq = one.poll_probe(Mono(0)).expect("it is time");
        for other in [&mut two, &mut three] {
            one.on_heard(Mono(0), other.me, seq, &other.word(at(0, 5_000)));
        }
        assert_eq!(one.median_wall(at(0, 5_000 + hour)), Millis(5_000));
        // A second later the others' clocks have advanced too.
        assert_eq!(one.median_wall(at(SECOND, 5_000 + hour)), Millis(6_000));
    }

    #[test]
    fn a_copy_that_counts_lower_is_heard_over_a_new_connection_and_has_started_anew() {
        let (mut one, mut later, mut copy) = (fabric(1, 1), fabric(2, 5), fabric(2, 4));
        let seq = one.poll_probe(Mono(0)).expect("it is time");
        one.on_heard(Mono(0), NodeId(2), seq, &later.word(at(0, 0)));
        assert!(one.on_heard(Mono(0), NodeId(2), seq, &copy.word(at(0, 0))).0.is_none(), "it may be a late word");
        one.renew(NodeId(2));
        let (heard, changes) = one.on_heard(Mono(0), NodeId(2), seq, &copy.word(at(0, 0)));
        assert!(heard.is_some() && changes.restarted == [NodeId(2)] && one.boot(NodeId(2)) == Some(4));
    }

    #[test]
    fn a_node_is_heard_for_a_time_out_and_suspected_behind_it() {
        let (mut one, mut two) = (fabric(1, 1), fabric(2, 1));
        assert!(
            one.is_reachable(Mono(0), NodeId(1)) && !one.suspects(Mono(u64::MAX), NodeId(1)),
            "nobody doubts himself"
        );
        assert!(!one.suspects(Mono(SECOND), NodeId(2)), "it may still speak");
        assert!(one.suspects(Mono(SECOND + 1), NodeId(2)));
        exchange(&mut one, &mut two, 3 * SECOND);
        assert!(one.is_reachable(Mono(4 * SECOND), NodeId(2)) && !one.suspects(Mono(4 * SECOND), NodeId(2)));
        assert!(!one.is_reachable(Mono(4 * SECOND + 1), NodeId(2)) && one.suspects(Mono(4 * SECOND + 1), NodeId(2)));
        assert!(!one.is_reachable(Mono(4 * SECOND), NodeId(9)), "a stranger");
    }

    #[test]
    fn it_wakes_for_the_next_probe_and_for_who_falls_silent_before_that() {
        let (mut one, mut two) = (fabric(1, 1), fabric(2, 1));
        assert_eq!(one.next_tick(), Mono(0));
        exchange(&mut one, &mut two, 10);
        assert_eq!((one.next_tick(), one.poll_probe(Mono(SECOND / 4 + 9))), (Mono(SECOND / 4 + 10), None));
        assert!(one.poll_probe(Mono(SECOND / 4 + 10)).is_some());
        // Probes leave late: n2 falls silent before the next one.
        one.poll_probe(Mono(SECOND - 5)).unwrap();
        assert_eq!(one.next_tick(), Mono(10 + SECOND + 1));
    }

    #[test]
    fn an_answer_counts_from_its_question_for_a_time_out() {
        let (mut one, mut two) = (fabric(1, 1), fabric(2, 1));
        let first = one.poll_probe(Mono(0)).unwrap();
        let second = one.poll_probe(Mono(SECOND)).unwrap();
        assert_eq!((first, second), (1_001, 1_002));
        let (sent, changes) = one.on_heard(Mono(SECOND), NodeId(2), first, &two.word(at(0, 0)));
        assert_eq!(
            (sent, changes.recovered, one.round_trip(NodeId(2))),
            (Some(Mono(0)), vec![NodeId(2)], Some(Micros(SECOND)))
        );
        assert_eq!((one.boot(NodeId(2)), one.boot(NodeId(3)), one.reachable().len()), (Some(1), None, 1));
        // An older answer does not make it silent.
        one.on_heard(Mono(SECOND), NodeId(2), second, &two.word(at(0, 0)));
        one.on_heard(Mono(SECOND), NodeId(2), first, &two.word(at(0, 0)));
        assert!(one.is_reachable(Mono(2 * SECOND), NodeId(2)));
        one.poll_probe(Mono(SECOND + 1 + SECOND / 4)).unwrap();
        assert_eq!(one.on_heard(Mono(SECOND), NodeId(2), first, &two.word(at(0, 0))).0, None, "it is forgotten");
        assert!(one.on_heard(Mono(SECOND), NodeId(2), second, &two.word(at(0, 0))).0.is_some());
    }

    #[test]
    fn a_disk_is_known_while_its_node_is_heard() {
        let (mut one, mut two) = (fabric(1, 1), fabric(2, 1));
        one.note_incarnation(NodeId(2), Incarnation(7));
        assert_eq!(one.incarnation(NodeId(2)), None);
        exchange(&mut one, &mut two, 0);
        assert_eq!(one.incarnation(NodeId(2)), Some(Incarnation(7)));
        one.look(Mono(SECOND + 1));
        assert_eq!(one.incarnation(NodeId(2)), None);
    }

    #[test]
    fn a_word_is_news_if_it_is_later_and_says_something_else() {
        let mut one = fabric(1, 1);
        let word = |boot, number, hears: &[u32]| {
            let hears = hears.iter().copied().map(NodeId).collect();
            Word { number, wall: Millis(0), boot, hears }
        };
        assert!(one.on_probe(Mono(0), NodeId(2), &word(1, 5, &[3])).view);
        assert!(!one.on_probe(Mono(0), NodeId(2), &word(1, 6, &[3])).view, "nothing else");
        assert!(!one.on_probe(Mono(0), NodeId(2), &word(1, 5, &[])).view, "late");
        assert!(one.on_probe(Mono(0), NodeId(2), &word(1, 6, &[])).view, "the same again may be told otherwise");
        let restart = one.on_probe(Mono(0), NodeId(2), &word(2, 1, &[]));
        assert_eq!((restart.view, restart.restarted), (true, vec![NodeId(2)]));
        assert_eq!(one.on_probe(Mono(0), NodeId(9), &word(1, 1, &[3])), Changes::default(), "a stranger");
    }

    #[test]
    fn a_leader_needs_to_hear_who_can_elect_and_who_can_decide() {
        let (mut one, mut two) = (fabric(1, 1), fabric(2, 1));
        exchange(&mut two, &mut one, 0);
        exchange(&mut one, &mut two, 0);
        // n1 and n2 can decide but not elect, or the other way round.
        for (prepare, accept) in [(3, 1), (1, 3)] {
            let quorum = QuorumSystem::flexible((1..=3).map(NodeId), prepare, accept).unwrap();
            assert!(!one.healthy(Mono(0), NodeId(1), &quorum), "{prepare} elect and {accept} decide");
        }
        assert!(one.healthy(Mono(0), NodeId(1), &quorum()));
        assert!(!one.healthy(Mono(SECOND + 1), NodeId(2), &quorum()), "n2 hears a quorum, and is silent here");
    }

    #[test]
    fn a_successor_needs_to_hear_who_can_elect_it() {
        let (mut one, mut two) = (fabric(1, 1), fabric(2, 1));
        exchange(&mut two, &mut one, 0);
        exchange(&mut one, &mut two, 0);
        for (prepare, accept, can_win) in [(2, 2, true), (3, 1, false)] {
            let quorum = QuorumSystem::flexible((1..=3).map(NodeId), prepare, accept).unwrap();
            assert!(one.healthy(Mono(0), NodeId(2), &quorum));
            assert_eq!(one.can_win(Mono(0), NodeId(2), &quorum), can_win, "{prepare} elect");
        }
        assert!(!one.can_win(Mono(SECOND + 1), NodeId(2), &quorum()), "it is silent");
    }

    #[test]
    fn the_middle_of_three_clocks_counts_and_the_lower_of_two() {
        let (mut one, mut two, mut three) = (fabric(1, 1), fabric(2, 1), fabric(3, 1));
        let seq = one.poll_probe(Mono(0)).expect("it is time");
        one.on_heard(Mono(0), NodeId(2), seq, &two.word(at(0, 7_000)));
        assert_eq!(one.median_wall(at(0, 5_000)), Millis(5_000));
        assert_eq!(one.median_wall(at(0, 9_000)), Millis(7_000));
        one.on_heard(Mono(0), NodeId(3), seq, &three.word(at(0, 6_000)));
        assert_eq!(one.median_wall(at(0, 5_000)), Millis(6_000));
    }

    #[test]
    fn words_are_counted() {
        let mut one = fabric(1, 4);
        let words = [one.word(at(0, 5)), one.word(at(1, 6))];
        assert_eq!(words.map(|word| (word.number, word.boot, word.wall)), [(1, 4, Millis(5)), (2, 4, Millis(6))]);
    }
}
