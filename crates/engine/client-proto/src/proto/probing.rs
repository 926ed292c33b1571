//! Probes unresponsive nodes, and retries promptly when one recovers.
//!
//! Each attempt at a request waits twice as long as the one before. That spares slow nodes, but would keep callers waiting long after an
//! outage has ended. So while a node is unresponsive and requests are in flight, each quiet node is sent a periodic probe, an empty read.
//! When an unresponsive node answers anything, every attempt that is not answered soon is retried with its back-off reset.
//!
//! Probes and retries are jittered, because thousands of clients see the same outage.

use super::{ClientProto, NO_PART};
use crate::parts::Attempt;
use crate::timers::Now;
use paxos::{NodeId, Slot};
use std::time::Duration;
use wire::{Level, Query, Request, RequestBody};

/// The longest time between two probes of a node.
const PROBE_INTERVAL: Duration = Duration::from_millis(200);
/// When a silent node is back, it has at most this long to answer what it was asked before.
const EARLY_RETRY_DELAY: Duration = Duration::from_millis(100);

/// When the next probes are due, and to whom they go.
#[derive(Debug, Default)]
pub(super) struct Probes {
    /// `None` while no node is silent.
    due: Option<Now>,
    to: Vec<NodeId>,
}

impl ClientProto {
    /// Takes the round-trip time of a connection that `node` has just welcomed.
    pub fn note_round_trip(&mut self, node: NodeId, time: Duration) {
        self.nodes.note_handshake(node, time);
    }

    /// Notes that `node` has sent something.
    pub(super) fn hear(&mut self, node: NodeId) {
        if self.nodes.heard(self.now, node) {
            self.schedule_early_retries();
        }
    }

    /// Notes that `node` has let an attempt from the time `sent` time out. Answers to earlier attempts may have arrived before its link
    /// failed, so it is silent if it has said nothing in the second half of the wait.
    pub(super) fn suspect(&mut self, node: NodeId, sent: Now) {
        let was_responsive = self.nodes.is_responsive(node);
        self.nodes.timed_out(node, sent.plus(self.now.since(sent) / 2));
        // Heartbeats alone take up to three rounds to notice an outage, and so miss a link that flaps.
        if was_responsive && !self.nodes.is_responsive(node) {
            self.subscriptions.avoid(self.now, node);
            self.dial_replacements();
        }

        if self.probes.due.is_none() && self.nodes.is_any_silent() {
            self.probes.due = Some(self.within(PROBE_INTERVAL));
        }
    }

    /// When the next probes are due. None are sent while no request is in flight.
    pub(super) fn next_probe(&self) -> Option<Now> {
        self.probes.due.filter(|_| self.parts.len() > 0)
    }

    /// Probes the quiet nodes if that is due.
    pub(super) fn probe(&mut self) {
        if self.next_probe().is_none_or(|due| due > self.now) {
            return;
        }
        self.probes.due = self.nodes.is_any_silent().then(|| self.within(PROBE_INTERVAL));
        if self.probes.due.is_some() {
            self.probes.to = self.nodes.probe(self.now, PROBE_INTERVAL / 2);
        }
    }

    /// The next probe to send.
    pub(super) fn send_probe(&mut self) -> Option<(NodeId, Request)> {
        while let Some(node) = self.probes.to.pop() {
            let rows = self.routes.rows();
            let row = rows.iter().find(|row| row.voters.contains(&node)).or(rows.first())?;
            if self.nodes.is_connected(node) {
                let (query, level) = (Query::Fields(Vec::new()), Level::Eventual);
                let body = RequestBody::Read { shard: row.shard, query, level, after: Slot::ZERO, past: Vec::new() };
                return Some((node, Request::new(NO_PART, body)));
            }
        }
        None
    }

    /// Shortens the time-outs of the attempts in flight, because a node has recovered.
    pub(super) fn schedule_early_retries(&mut self) {
        for label in self.parts.repeatable() {
            let until = self.within(EARLY_RETRY_DELAY);
            self.parts.schedule_early_retry(label, until);
        }
    }

    /// Retries an attempt that was not answered soon after a node recovered.
    pub(super) fn retry_early(&mut self, Attempt { part: key, label, node, .. }: Attempt) {
        if self.retry_budget.spend() {
            let avoid = (!self.nodes.is_responsive(node)).then_some(node);
            self.parts.get_mut(key).expect("it is under way").retries.reset_backoff(label, node, avoid);
            self.parts.make_ready(key);
        }
    }

    /// A moment in the second half of the time from now to `longest` later.
    fn within(&mut self, longest: Duration) -> Now {
        self.now.plus(self.jittered(longest))
    }
}
