//! Closes idle connections, and dials on demand, so that a cluster's idle traffic does not grow with clients times nodes.
//!
//! The embedder dials every node once, which yields its latency and its level. Routing treats an idle node like a connected one. A request
//! for it waits for the welcome, and goes elsewhere if that is overdue. It has not been sent then, so it cannot have been applied.
//!
//! A standalone gateway sends heartbeats to all nodes, so it stays connected to them, and hears of a ban from any.

use super::ClientProto;
use crate::nodes::{Link, Nodes};
use crate::slab::Key;
use crate::timers::Now;
use paxos::NodeId;
use std::collections::BTreeSet;
use std::time::Duration;

/// A client keeps this many connections, over which it hears of new nodes and rules, and has requests forwarded.
const MIN_CONNECTIONS: usize = 2;
/// A dial is overdue after this time, plus [`DIAL_ROUND_TRIPS`].
const DIAL_MARGIN: Duration = Duration::from_millis(200);
/// The handshake and the greeting take two round trips, and address validation and a long welcome one more each.
const DIAL_ROUND_TRIPS: u32 = 4;

/// When a client closes unused connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IdlePolicy {
    /// A connection is idle after this long without a request or a stream.
    pub timeout: Duration,
    /// A client of at most this many nodes keeps all connections: they cost little, and no request waits for a handshake.
    pub small_cluster: usize,
}

impl IdlePolicy {
    /// The policy of the SDK and the gateways.
    pub const DEFAULT: Self = Self { timeout: Duration::from_secs(20), small_cluster: 5 };
}

#[derive(Debug)]
pub(super) struct Dials {
    policy: Option<IdlePolicy>,
    /// Differs between clients, so that they keep different nodes.
    salt: u64,
    next_sweep: Option<Now>,
    /// When each dial becomes overdue.
    deadlines: BTreeSet<(Now, NodeId)>,
    to_dial: Vec<NodeId>,
    to_close: Vec<NodeId>,
}

impl Dials {
    pub fn new(salt: u64) -> Self {
        Self {
            policy: None,
            salt,
            next_sweep: None,
            deadlines: BTreeSet::new(),
            to_dial: Vec::new(),
            to_close: Vec::new(),
        }
    }

    /// Notes a use of `node`, and dials it if it is idle. Returns whether it is connected.
    #[inline]
    pub fn connect(&mut self, now: Now, node: NodeId, nodes: &mut Nodes) -> bool {
        let link = nodes.note_use(now, node);
        if link == Link::Idle {
            self.to_dial.push(node);
            self.deadlines.insert((now.plus(patience(nodes, node)), node));
        }
        link == Link::Open
    }

    pub fn next_timeout(&self) -> Option<Now> {
        self.deadlines.first().map(|(at, _)| *at).into_iter().chain(self.next_sweep).min()
    }
}

fn patience(nodes: &Nodes, node: NodeId) -> Duration {
    DIAL_MARGIN + DIAL_ROUND_TRIPS * nodes.latency(node).unwrap_or_default()
}

impl ClientProto {
    /// Lets the client close idle connections. Call it before the first welcome.
    pub fn set_idle_policy(&mut self, policy: IdlePolicy) {
        self.dials.policy = Some(policy);
    }

    /// A node whose connection is idle. Unless the embedder has its own use for it, it closes the connection, calls
    /// [`ClientProto::handle_closed`], and does not dial again until [`ClientProto::poll_dial`] names the node.
    pub fn poll_idle(&mut self) -> Option<NodeId> {
        while let Some(node) = self.dials.to_close.pop() {
            // A request may have left since the sweep.
            if self.nodes.responsive_links().any(|link| link.0 == node && self.is_idle(link)) {
                return Some(node);
            }
        }
        None
    }

    /// Notes that the embedder has closed an idle connection.
    pub fn handle_closed(&mut self, now: Now, node: NodeId) {
        self.advance_clock(now);
        self.nodes.closed(self.now, node);
        // An attempt that timed out long ago may still be open.
        self.fail_over(node);
    }

    /// An idle node that is needed again. The embedder dials it until it answers, and reports the first failure as a disconnection.
    pub fn poll_dial(&mut self) -> Option<NodeId> {
        self.dials.to_dial.pop()
    }

    /// Notes that the embedder has a request of its own for `node`, and dials the node if it is idle. Returns `false` if it is down.
    pub fn demand(&mut self, now: Now, node: NodeId) -> bool {
        self.advance_clock(now);
        self.dials.connect(self.now, node, &mut self.nodes);
        self.nodes.is_available(node)
    }

    /// Lets a part wait for the welcome of `node`, at most as long as it would wait for an answer.
    #[cold]
    pub(super) fn await_dial(&mut self, key: Key, node: NodeId) {
        match self.nodes.link(node) {
            Link::Dialling(since) if self.nodes.is_responsive(node) => {
                // The dial ends or becomes overdue before this, and either wakes the part.
                self.parts.pause(key, since.plus(patience(&self.nodes, node)).max(self.now).plus(DIAL_MARGIN), true);
            }
            Link::Dialling(since) if self.now.since(since) < self.options.attempt_timeout => self.pause(key, 0, true),
            _ => self.no_node_connected(key),
        }
    }

    pub(super) fn schedule_sweep(&mut self) {
        if let Some(policy) = self.dials.policy.filter(|policy| self.nodes.count() > policy.small_cluster) {
            self.dials.next_sweep.get_or_insert(self.now.plus(policy.timeout / 4));
        }
    }

    pub(super) fn run_dial_timers(&mut self) {
        while let Some(&(at, node)) = self.dials.deadlines.first()
            && at <= self.now
        {
            self.dials.deadlines.pop_first();
            if matches!(self.nodes.link(node), Link::Dialling(_)) {
                // The node counts as silent until its welcome, so requests are forwarded or go to other replicas.
                self.suspect(node, self.now);
                self.parts.wake_waiting_for_connection();
            }
        }

        if self.dials.next_sweep.take_if(|at| *at <= self.now).is_some() {
            self.sweep();
            self.schedule_sweep();
        }
    }

    fn sweep(&mut self) {
        let mut open: Vec<_> = self.nodes.responsive_links().filter(|(_, link, _)| *link == Link::Open).collect();
        open.sort_by_key(|link| (self.is_idle(*link), self.preference(link.0)));
        let surplus = open.into_iter().skip(MIN_CONNECTIONS);
        self.dials.to_close = surplus.filter(|link| self.is_idle(*link)).map(|(node, ..)| node).collect();
    }

    /// Dials idle nodes if fewer than [`MIN_CONNECTIONS`] responsive ones are connected or being dialled.
    pub(super) fn dial_replacements(&mut self) {
        let (mut idle, others): (Vec<_>, Vec<_>) =
            self.nodes.responsive_links().partition(|(_, link, _)| *link == Link::Idle);
        idle.sort_by_key(|(node, ..)| self.preference(*node));
        for (node, ..) in idle.into_iter().take(MIN_CONNECTIONS.saturating_sub(others.len())) {
            self.dials.connect(self.now, node, &mut self.nodes);
        }
    }

    fn is_idle(&self, (node, link, used): (NodeId, Link, Now)) -> bool {
        link == Link::Open
            && Some(node) != self.options.home
            && self.dials.policy.is_some_and(|policy| self.now.since(used) >= policy.timeout)
            && !self.subscriptions.has_stream(node)
    }

    /// Near nodes sort first, in an order of this client's own.
    fn preference(&self, node: NodeId) -> (bool, u64) {
        const GOLDEN_RATIO: u64 = 0x9e37_79b9_7f4a_7c15;
        (self.nodes.is_far(node), (u64::from(node.0) ^ self.dials.salt).wrapping_mul(GOLDEN_RATIO))
    }
}
