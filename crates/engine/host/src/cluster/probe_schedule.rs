//! Decides which peers a round of probes addresses.
//!
//! A *close* peer shares a shard with this node, or one of the two runs the controller. It is probed in every round. A *far* peer is
//! probed in one round of [`FAR_ROUNDS`], and whenever there is a reason to check it.
//!
//! A far peer is probed in the next round, and then until it answers or times out, if:
//!
//! * a close peer has timed out or come back, because this node may be cut off;
//! * another node reports that it has lost or regained the far peer;
//! * a payment or an errand to the peer is unanswered;
//! * the peer has reconnected, or sends a frame while it is suspected;
//! * this node's feature levels have changed, or its wall clock and monotonic clock have diverged.

use crate::clock::Mono;
use paxos::NodeId;
use std::collections::{BTreeMap, BTreeSet};

/// Six seconds, with the default interval.
const FAR_ROUNDS: u64 = 24;

#[derive(Debug, Default)]
pub(super) struct ProbeSchedule {
    /// `None` while all peers are close.
    close: Option<BTreeSet<NodeId>>,
    round: u64,
    /// The last round in which each of these peers is probed out of turn.
    expedited: BTreeMap<NodeId, u64>,
    /// The far peers that have been silent since a request to them, and when their answers are overdue.
    awaited: BTreeMap<NodeId, Mono>,
}

impl ProbeSchedule {
    pub fn set_close(&mut self, close: Option<BTreeSet<NodeId>>) {
        self.close = close;
    }

    pub fn is_close(&self, node: NodeId) -> bool {
        self.close.as_ref().is_none_or(|close| close.contains(&node))
    }

    /// Includes `node` in this many of the next rounds.
    pub fn expedite(&mut self, node: NodeId, rounds: u64) {
        let last = self.expedited.entry(node).or_default();
        *last = (*last).max(self.round + rounds);
    }

    pub fn await_frame(&mut self, node: NodeId, deadline: Mono) {
        if !self.is_close(node) {
            self.awaited.entry(node).or_insert(deadline);
        }
    }

    pub fn note_frame(&mut self, node: NodeId) {
        self.awaited.remove(&node);
    }

    pub fn begin_round(&mut self, now: Mono) {
        self.round += 1;
        self.expedited.retain(|_, last| *last >= self.round);
        for (node, _) in self.awaited.extract_if(.., |_, deadline| *deadline <= now) {
            self.expedited.entry(node).or_insert(self.round);
        }
    }

    /// Whether `me` probes `node` in the current round. The ids spread the probes evenly over the rounds, for senders and receivers.
    pub fn is_due(&self, me: NodeId, node: NodeId) -> bool {
        self.is_close(node)
            || self.expedited.contains_key(&node)
            || (self.round + u64::from(me.0) + u64::from(node.0)).is_multiple_of(FAR_ROUNDS)
    }
}
