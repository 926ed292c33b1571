//! The retry history of a part: its open attempts, hints and failures. It is nearly always empty, and then allocates nothing.

use crate::api::Reason;
use paxos::NodeId;
use std::ops::Deref;

/// How many attempts at one part are remembered in case an answer comes late.
const MAX_OPEN: usize = 64;
/// How many hints are followed without a pause: enough to find the leader by way of a former one, too few for a loop to
/// do harm.
const MAX_HOPS: u32 = 3;

/// A part's retry history, allocated on the first failure.
#[derive(Debug, Default)]
pub(crate) struct RetryHistory(Option<Box<Retries>>);

/// The contents of a [`RetryHistory`], which alone changes them.
#[derive(Debug)]
pub(crate) struct Retries {
    /// The labels of earlier attempts that may still take effect, and the nodes they were sent to.
    pub open: Vec<(u64, NodeId)>,
    /// Whether there are attempts that may have taken effect but will never be answered.
    pub lost: bool,
    /// How many attempts timed out.
    pub timeouts: usize,
    /// Whether the hedge timer has fired.
    pub hedged: bool,
    /// The number of pauses so far; each makes the next one longer.
    pauses: u32,
    /// The number of hints followed since the last pause.
    hops: u32,
    /// The node that a hint says to ask next.
    hint: Option<NodeId>,
    /// The node that failed last.
    pub avoid: Option<NodeId>,
    /// Why there is no answer yet.
    pub last_failure: Option<Reason>,
    /// The nodes that are needed and do not answer, according to others, or whose disks are full.
    pub missing: Vec<NodeId>,
    /// The nodes that have reported no quorum since any node last reported a leader or an election.
    pub cut_off: Vec<NodeId>,
    /// The back-off that an overloaded node asked for.
    pub retry_after_ms: u64,
    /// Whether the command's deadline was chosen so that the shard can only answer with its log's time.
    pub asks_time: bool,
}

static NONE: Retries = Retries {
    open: Vec::new(),
    lost: false,
    timeouts: 0,
    hedged: false,
    pauses: 0,
    hops: 0,
    hint: None,
    avoid: None,
    last_failure: None,
    missing: Vec::new(),
    cut_off: Vec::new(),
    retry_after_ms: 0,
    asks_time: false,
};

impl Deref for RetryHistory {
    type Target = Retries;

    fn deref(&self) -> &Retries {
        self.0.as_deref().unwrap_or(&NONE)
    }
}

impl RetryHistory {
    fn change(&mut self) -> &mut Retries {
        self.0.get_or_insert_with(|| {
            Box::new(Retries { open: Vec::new(), missing: Vec::new(), cut_off: Vec::new(), ..NONE })
        })
    }

    /// Notes why there is no answer yet. A missing quorum or a full disk explains the problems that follow from it, so
    /// these do not replace it.
    pub fn note(&mut self, reason: Reason) {
        let follows =
            matches!(reason, Reason::NoLeader | Reason::LeaseExpired | Reason::Timeout | Reason::NotConnected);
        if !(matches!(self.last_failure, Some(Reason::NoQuorum | Reason::DiskFull)) && follows) {
            self.change().last_failure = Some(reason);
        }
    }

    /// The next attempt goes to another node than this one, if there is one.
    pub fn avoid(&mut self, node: NodeId) {
        self.change().avoid = Some(node);
    }

    /// Keeps an attempt open while another one is sent.
    fn leave_open(&mut self, label: u64, node: NodeId) -> &mut Retries {
        let retries = self.change();
        if retries.open.len() == MAX_OPEN {
            retries.open.remove(0);
            retries.lost = true;
        }
        retries.open.push((label, node));
        retries
    }

    /// Records that an attempt timed out.
    pub fn timed_out(&mut self, label: u64, node: NodeId) {
        let retries = self.leave_open(label, node);
        retries.timeouts += 1;
        retries.avoid = Some(node);
        self.note(Reason::Timeout);
    }

    /// Keeps an attempt open for an early retry, and resets the back-off, because a node has recovered.
    pub fn reset_backoff(&mut self, label: u64, node: NodeId, avoid: Option<NodeId>) {
        let retries = self.leave_open(label, node);
        (retries.timeouts, retries.pauses, retries.avoid) = (0, 0, avoid);
    }

    /// Records that the hedge timer has fired.
    pub fn hedged(&mut self) {
        self.change().hedged = true;
    }

    /// Keeps an attempt open while a hedge goes to another node.
    pub fn hedge(&mut self, label: u64, node: NodeId) {
        self.leave_open(label, node).avoid = Some(node);
    }

    /// Closes an earlier attempt that was answered late. Returns whether it was open.
    pub fn resolve(&mut self, label: u64, node: NodeId) -> bool {
        let Some(retries) = &mut self.0 else { return false };
        let open = retries.open.iter().position(|attempt| *attempt == (label, node));
        open.map(|open| retries.open.swap_remove(open)).is_some()
    }

    /// Closes all attempts: none of them took effect.
    pub fn resolve_all(&mut self) {
        let retries = self.change();
        retries.open.clear();
        retries.lost = false;
    }

    /// Records that an attempt may have taken effect and will never be answered.
    pub fn mark_outcome_unknown(&mut self) {
        self.change().lost = true;
    }

    /// The connection to `node` is gone, and with it the answers to all attempts there.
    pub fn disconnected(&mut self, node: NodeId, was_under_way: bool) {
        let retries = self.change();
        let before = retries.open.len();
        retries.open.retain(|(_, at)| *at != node);
        retries.lost |= was_under_way || retries.open.len() < before;
        if was_under_way {
            retries.avoid = Some(node);
            retries.last_failure = Some(Reason::NotConnected);
        }
    }

    /// Counts a pause; returns how many there were before.
    pub fn pause(&mut self) -> u32 {
        let retries = self.change();
        retries.hops = 0;
        retries.pauses += 1;
        retries.pauses - 1
    }

    /// The next attempt goes to `hint`, unless too many hints have been followed without a pause. Returns whether it
    /// does.
    pub fn follow(&mut self, hint: NodeId) -> bool {
        let retries = self.change();
        if retries.hops >= MAX_HOPS {
            return false;
        }
        retries.hops += 1;
        retries.hint = Some(hint);
        true
    }

    /// Takes the node that a hint says to ask now.
    pub fn take_hint(&mut self) -> Option<NodeId> {
        self.0.as_mut()?.hint.take()
    }

    /// Records the back-off that an overloaded node asked for.
    pub fn asked_to_wait(&mut self, retry_after_ms: u64) {
        self.change().retry_after_ms = retry_after_ms;
    }

    /// `node` can reach no quorum, because these nodes do not answer it.
    pub fn cut_off(&mut self, node: NodeId, missing: Vec<NodeId>) {
        let retries = self.change();
        retries.missing = missing;
        retries.avoid = Some(node);
        retries.cut_off.push(node);
    }

    /// `node` has heard of a leader, or of an election: there is a quorum.
    pub fn not_cut_off(&mut self, node: NodeId) {
        let retries = self.change();
        retries.avoid = Some(node);
        retries.cut_off.clear();
    }

    /// The disk of `node` is full.
    pub fn disk_full(&mut self, node: NodeId) {
        let retries = self.change();
        if retries.last_failure != Some(Reason::DiskFull) {
            retries.missing.clear();
        }
        if !retries.missing.contains(&node) {
            retries.missing.push(node);
        }
        retries.avoid = Some(node);
    }

    /// Sets whether the command's deadline is chosen to make the shard report its log time.
    pub fn ask_time(&mut self, asks: bool) {
        self.change().asks_time = asks;
    }
}
