//! What this client knows about the nodes: which are connected, how fast they answer, and what their clocks say.

use crate::routes::BrokenMap;
use crate::timers::Now;
use paxos::NodeId;
use placement::map::LayoutError;
use std::collections::BTreeMap;
use std::time::Duration;
use world::{FeatureLevel, Millis, WorldSeed};

/// Why a welcome was not accepted. The connection should be closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WelcomeError {
    /// Another node answered than the one that was called.
    #[error("{got} answered instead of {expected}")]
    OtherNode {
        /// The node that was called.
        expected: NodeId,
        /// The node that answered.
        got: NodeId,
    },
    /// The node belongs to another world than the nodes before.
    #[error("{node} belongs to a world with seed {got:?}, the others to one with seed {expected:?}")]
    OtherWorld {
        /// The node.
        node: NodeId,
        /// The seed of the nodes before.
        expected: WorldSeed,
        /// The seed of this node.
        got: WorldSeed,
    },
    /// The node's shard map is invalid.
    #[error(transparent)]
    Map(#[from] BrokenMap),
    /// The compact shard map is invalid.
    #[error(transparent)]
    Layout(#[from] LayoutError),
}

/// The time after the first connection within which the other nodes connect, however distant.
const CONNECT_WINDOW: Duration = Duration::from_secs(1);
/// A node that leaves this many probes unanswered is silent.
const MAX_UNANSWERED_PROBES: u32 = 8;
/// A node counts as near if it answers at most this many microseconds later than the nearest, or at most half as late
/// again. Nobody notices such a difference, and a client that sent everything to a single server would wait for it
/// while the others were idle.
const NEAR_MARGIN_US: u64 = 1_000;
/// A node that takes longer than this, in microseconds, is in another region.
const REMOTE_LATENCY_US: u64 = 5_000;
/// The same for a handshake, which includes cryptography.
const REMOTE_HANDSHAKE: Duration = Duration::from_millis(20);
/// How old a measured latency may get before a read may be sent to measure it again.
const LATENCY_MAX_AGE: Duration = Duration::from_millis(100);
/// A clock that is ahead of the others by more than this does not determine the deadlines.
const MAX_SKEW_MS: u64 = 5_000;

/// The state of the connection to a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Link {
    /// The connection was lost, or a dial has failed. The embedder keeps dialling.
    #[default]
    Down,
    Open,
    /// This client has closed an unused connection. Routing presumes that the node is up.
    Idle,
    /// An idle node is needed again, since this time.
    Dialling(Now),
}

#[derive(Debug, Default)]
struct Node {
    link: Link,
    connected_at: Now,
    /// When a request last left for it.
    used: Now,
    heard: Now,
    /// How many probes it has left unanswered. An attempt that timed out while it said nothing counts as many.
    unanswered: u32,
    /// The smoothed latency, in microseconds, of reads that any replica can answer.
    latency: Option<u64>,
    /// When a read was last sent to measure the latency.
    explored: Option<Now>,
    /// The node's wall clock, and when the node reported it.
    clock: Option<(Millis, Now)>,
    /// The highest feature level that the node's program reads.
    reads: FeatureLevel,
}

impl Node {
    fn is_responsive(&self) -> bool {
        self.is_available() && !self.is_silent()
    }

    fn is_available(&self) -> bool {
        self.link != Link::Down
    }

    fn is_connected(&self) -> bool {
        self.link == Link::Open
    }

    fn is_silent(&self) -> bool {
        self.unanswered >= MAX_UNANSWERED_PROBES
    }
}

#[derive(Debug, Default)]
pub(crate) struct Nodes {
    known: BTreeMap<NodeId, Node>,
    /// When the first of the connected nodes connected.
    first: Now,
    /// The cluster's time at a certain moment.
    clock: (Millis, Now),
}

impl Nodes {
    pub fn welcomed(&mut self, now: Now, node: NodeId, time: Millis, reads: FeatureLevel) {
        if !self.known.values().any(Node::is_available) {
            self.first = now;
        }
        let entry = self.known.entry(node).or_default();
        *entry = Node {
            link: Link::Open,
            connected_at: now,
            used: now,
            heard: now,
            latency: entry.latency.filter(|_| !entry.is_connected()),
            clock: Some((time, now)),
            reads,
            ..Node::default()
        };
        self.set_clock(now);
    }

    /// A node has corrected the time in its welcome.
    pub fn note_time(&mut self, now: Now, node: NodeId, time: Millis) {
        self.known.entry(node).or_default().clock = Some((time, now));
        self.set_clock(now);
    }

    pub fn disconnected(&mut self, now: Now, node: NodeId) {
        if let Some(entry) = self.known.get_mut(&node) {
            *entry = Node::default();
            // The clock of the last node to disconnect is kept until another node reports the time.
            if self.known.values().any(Node::is_available) {
                self.known.remove(&node);
                self.set_clock(now);
            }
        }
    }

    /// The highest feature level that the program of `node` reads.
    pub fn reads(&self, node: NodeId) -> FeatureLevel {
        self.known.get(&node).map_or(FeatureLevel::FIRST, |node| node.reads)
    }

    pub fn link(&self, node: NodeId) -> Link {
        self.known.get(&node).map_or(Link::Down, |node| node.link)
    }

    pub fn is_connected(&self, node: NodeId) -> bool {
        self.link(node) == Link::Open
    }

    /// Whether requests may be routed to the node: it is connected, or can be dialled.
    pub fn is_available(&self, node: NodeId) -> bool {
        self.link(node) != Link::Down
    }

    pub fn count(&self) -> usize {
        self.known.len()
    }

    /// The responsive nodes, each with its link and the time of its last request.
    pub fn responsive_links(&self) -> impl Iterator<Item = (NodeId, Link, Now)> {
        self.known.iter().filter(|(_, node)| node.is_responsive()).map(|(id, node)| (*id, node.link, node.used))
    }

    /// Notes that a request is about to leave for `node`, and returns the link as it was. An idle node becomes a dialled one.
    pub fn note_use(&mut self, now: Now, node: NodeId) -> Link {
        let Some(entry) = self.known.get_mut(&node) else { return Link::Down };
        entry.used = now;
        let link = entry.link;
        if link == Link::Idle {
            entry.link = Link::Dialling(now);
        }
        link
    }

    /// An idle node keeps its latency and its level. Its clock is dropped, because it could not report a correction.
    pub fn closed(&mut self, now: Now, node: NodeId) {
        if let Some(entry) = self.known.get_mut(&node) {
            (entry.link, entry.clock) = (Link::Idle, None);
            self.set_clock(now);
        }
    }

    /// Whether the first node has connected only just now, so that others may follow.
    pub fn others_may_connect(&self, now: Now) -> bool {
        now.since(self.first) < CONNECT_WINDOW
    }

    /// Whether the node is available and not silent.
    pub fn is_responsive(&self, node: NodeId) -> bool {
        self.known.get(&node).is_some_and(Node::is_responsive)
    }

    /// Whether requests for `leader` should be forwarded: it is silent, or has had time to connect and has not.
    pub fn is_out_of_reach(&self, now: Now, leader: NodeId) -> bool {
        !self.is_responsive(leader) && (self.is_available(leader) || !self.others_may_connect(now))
    }

    /// Any responsive node that is connected.
    pub fn any_responsive(&self) -> Option<NodeId> {
        self.known.iter().find(|(_, node)| node.is_connected() && !node.is_silent()).map(|(id, _)| *id)
    }

    /// Whether a connected node is silent.
    pub fn is_any_silent(&self) -> bool {
        self.known.values().any(Node::is_silent)
    }

    /// Notes that `node` has sent something; returns whether it had been silent.
    pub fn heard(&mut self, now: Now, node: NodeId) -> bool {
        let Some(entry) = self.known.get_mut(&node) else { return false };
        let was_silent = entry.is_silent();
        (entry.heard, entry.unanswered) = (now, 0);
        was_silent
    }

    /// Notes that an attempt timed out. If the node has sent nothing `since`, it is silent, and avoided until it sends something.
    pub fn timed_out(&mut self, node: NodeId, since: Now) {
        if let Some(entry) = self.known.get_mut(&node).filter(|entry| entry.heard <= since) {
            entry.unanswered = MAX_UNANSWERED_PROBES;
        }
    }

    /// The connected nodes that have sent nothing for so long; each is now asked whether it is there.
    pub fn probe(&mut self, now: Now, quiet: Duration) -> Vec<NodeId> {
        let quiet = self.known.iter_mut().filter(|(_, node)| node.is_connected() && now.since(node.heard) >= quiet);
        let ask = |(id, node): (&NodeId, &mut Node)| {
            node.unanswered = node.unanswered.saturating_add(1);
            *id
        };
        quiet.map(ask).collect()
    }

    pub fn measured(&mut self, node: NodeId, took: Duration) {
        if let Some(entry) = self.known.get_mut(&node) {
            let took = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
            entry.latency = Some(entry.latency.map_or(took, |so_far| so_far - so_far / 8 + took / 8));
        }
    }

    /// A node without a measurement is tried first, which must not send a player's read to another continent.
    pub fn note_handshake(&mut self, node: NodeId, round_trip: Duration) {
        if round_trip >= REMOTE_HANDSHAKE {
            self.measured(node, round_trip);
        }
    }

    /// The smoothed latency of `node`, if it is responsive and was measured.
    pub fn latency(&self, node: NodeId) -> Option<Duration> {
        self.known.get(&node).filter(|node| node.is_responsive())?.latency.map(Duration::from_micros)
    }

    /// `home` if it is responsive, or else the nearest connected node; `avoid` only if there is no other. The node that connected first
    /// counts as the nearest until it is measured.
    pub fn closest(&self, home: Option<NodeId>, avoid: Option<NodeId>) -> Option<NodeId> {
        let connected = || self.known.iter().filter(|(_, node)| node.is_connected());
        let first = connected().map(|(_, node)| node.connected_at).min()?;
        let distance = |(id, node): &(&NodeId, &Node)| {
            let latency = node.latency.unwrap_or(if node.connected_at == first { 0 } else { u64::MAX });
            (node.is_silent(), Some(**id) == avoid, Some(**id) != home, latency, node.connected_at)
        };
        connected().min_by_key(distance).map(|(id, _)| *id)
    }

    /// Whether `node` is known to be far away.
    pub fn is_far(&self, node: NodeId) -> bool {
        self.known.get(&node).and_then(|node| node.latency).is_some_and(|took| took > REMOTE_LATENCY_US)
    }

    /// Whether the latency of `node` is due to be measured. If so, the caller sends it a read, and no other is due for
    /// a while. So there are few such reads however many reads there are in all: they cannot be sent together with the
    /// others.
    pub fn should_measure(&mut self, now: Now, node: NodeId) -> bool {
        let Some(entry) = self.known.get_mut(&node).filter(|node| node.is_connected() && !node.is_silent()) else {
            return false;
        };
        let due = entry.explored.is_none_or(|last| now.since(last) >= LATENCY_MAX_AGE);
        if due {
            entry.explored = Some(now);
        }
        due
    }

    /// Picks one of `candidates` that is responsive and near; earlier ones are preferred. Nodes whose latency has never been
    /// measured come first, and `avoid` is used only if there is no other. Nodes hardly further away than the nearest
    /// count as near too, so that a client which asks about many shards spreads the work. Of the near ones, a connected one saves a handshake.
    pub fn nearest(
        &self,
        candidates: &(impl Iterator<Item = NodeId> + Clone),
        avoid: Option<NodeId>,
    ) -> Option<NodeId> {
        let responsive = || {
            let known = candidates.clone().filter_map(|node| Some((node, self.known.get(&node)?)));
            known.filter(|&(node, entry)| entry.is_responsive() && Some(node) != avoid)
        };
        let best = responsive().map(|(_, entry)| entry.latency).min();
        let near = |took: Option<u64>| took <= best.flatten().map(|best| best + (best / 2).max(NEAR_MARGIN_US));
        responsive()
            .find_map(|(node, entry)| (entry.is_connected() && near(entry.latency)).then_some(node))
            .or_else(|| responsive().find_map(|(node, entry)| near(entry.latency).then_some(node)))
            .or_else(|| candidates.clone().find(|node| self.is_responsive(*node)))
            .or_else(|| candidates.clone().find(|node| self.is_available(*node)))
    }

    /// The cluster's current time. Deadlines are checked against the log's clock, which follows the leaders' wall clocks.
    pub fn time(&self, now: Now) -> Millis {
        let (time, at) = self.clock;
        time.plus(u64::try_from(now.since(at).as_millis()).unwrap_or(u64::MAX))
    }

    /// Uses the clock that is furthest ahead, within reason: a deadline slightly too late costs nothing, while one that
    /// is too early costs the command.
    fn set_clock(&mut self, now: Now) {
        let elapsed = |at: Now| u64::try_from(now.since(at).as_millis()).unwrap_or(u64::MAX);
        let clocks = self.known.values().filter_map(|node| node.clock);
        let mut times: Vec<Millis> = clocks.map(|(time, at)| time.plus(elapsed(at))).collect();
        times.sort_unstable();
        if let (Some(middle), Some(last)) = (times.get(times.len().saturating_sub(1) / 2), times.last()) {
            self.clock = (middle.plus(MAX_SKEW_MS).min(*last), now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn among_those_that_are_near_the_order_decides_and_whoever_was_never_asked_comes_first() {
        let all = [NodeId(1), NodeId(2), NodeId(3)];
        let mut nodes = Nodes::default();
        for node in all {
            nodes.welcomed(Now(0), node, Millis(0), FeatureLevel::NEWEST);
        }
        let nearest = |nodes: &Nodes, avoid| nodes.nearest(&all.into_iter(), avoid);
        let back = |nodes: &Nodes| nodes.nearest(&all.into_iter().rev(), None);
        let micros = Duration::from_micros;
        nodes.measured(NodeId(2), micros(300));
        nodes.measured(NodeId(1), micros(1_300));
        assert_eq!(nearest(&nodes, None), Some(NodeId(3)), "nobody knows how far it is");
        nodes.measured(NodeId(3), micros(1_301));
        assert_eq!((nearest(&nodes, None), back(&nodes)), (Some(NodeId(1)), Some(NodeId(2))), "3 is a little too far");
        assert_eq!(nearest(&nodes, Some(NodeId(1))), Some(NodeId(2)));
        // If all nodes are far away, those less than half as far again as the nearest count as near.
        let mut nodes = Nodes::default();
        for (node, took) in [(1, 61), (2, 40), (3, 60)] {
            nodes.welcomed(Now(0), NodeId(node), Millis(0), FeatureLevel::NEWEST);
            nodes.measured(NodeId(node), Duration::from_millis(took));
        }
        assert_eq!((nearest(&nodes, None), back(&nodes)), (Some(NodeId(2)), Some(NodeId(3))));
    }

    #[test]
    fn the_first_read_avoids_a_node_whose_handshake_was_slow() {
        let (mut nodes, all) = (Nodes::default(), [NodeId(1), NodeId(2)]);
        for (node, ms) in all.into_iter().zip([200, 3]) {
            nodes.welcomed(Now(0), node, Millis(0), FeatureLevel::NEWEST);
            nodes.note_handshake(node, Duration::from_millis(ms));
        }
        assert_eq!(nodes.nearest(&all.into_iter(), None), Some(NodeId(2)));
    }

    #[test]
    fn however_many_reads_there_are_a_node_is_seldom_asked_to_see_how_near_it_is() {
        let (mut nodes, node) = (Nodes::default(), NodeId(1));
        assert!(!nodes.should_measure(Now(0), node), "not connected");
        nodes.welcomed(Now(0), node, Millis(0), FeatureLevel::NEWEST);
        assert!(nodes.should_measure(Now(0), node));
        let soon = Now(0).plus(LATENCY_MAX_AGE / 2);
        assert!(!nodes.should_measure(soon, node));
        assert!(nodes.should_measure(Now(0).plus(LATENCY_MAX_AGE), node));
        nodes.timed_out(node, soon);
        assert!(!nodes.should_measure(Now(0).plus(LATENCY_MAX_AGE * 3), node), "it says nothing");
    }

    #[test]
    fn a_node_is_silent_once_it_has_left_many_probes_unanswered_and_until_it_says_something() {
        let mut nodes = Nodes::default();
        for node in [1, 2] {
            nodes.welcomed(Now(0), NodeId(node), Millis(0), FeatureLevel::NEWEST);
        }
        for probes in 1..=MAX_UNANSWERED_PROBES {
            assert!(nodes.is_responsive(NodeId(1)), "{probes}");
            nodes.heard(Now(4), NodeId(2));
            assert_eq!(nodes.probe(Now(5), Duration::from_micros(2)), [NodeId(1)], "the other was heard just now");
        }
        assert!(!nodes.is_responsive(NodeId(1)) && nodes.is_responsive(NodeId(2)) && nodes.is_any_silent());
        assert!(nodes.heard(Now(6), NodeId(1)) && !nodes.heard(Now(7), NodeId(1)), "it is back once");
        assert!(nodes.is_responsive(NodeId(1)) && !nodes.is_any_silent());
    }

    #[test]
    fn one_clock_far_ahead_does_not_set_the_deadlines() {
        let mut nodes = Nodes::default();
        nodes.welcomed(Now(0), NodeId(1), Millis(1_000_000), FeatureLevel::NEWEST);
        nodes.welcomed(Now(0), NodeId(2), Millis(1_000_200), FeatureLevel::NEWEST);
        assert_eq!(nodes.time(Now(1_000_000)), Millis(1_001_200), "the clock a little ahead counts");
        nodes.welcomed(Now(0), NodeId(3), Millis(9_000_000), FeatureLevel::NEWEST);
        assert_eq!(nodes.time(Now(0)), Millis(1_005_200), "one far ahead counts for a little");
    }

    #[test]
    fn the_time_survives_the_loss_of_every_connection() {
        let mut nodes = Nodes::default();
        nodes.welcomed(Now(0), NodeId(1), Millis(1_000_000), FeatureLevel::NEWEST);
        nodes.disconnected(Now(5_000), NodeId(1));
        assert_eq!(nodes.time(Now(2_000_000)), Millis(1_002_000));
    }
}
