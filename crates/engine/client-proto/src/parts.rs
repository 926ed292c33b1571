//! The parts of operations, one for each shard or node that is asked, with their progress and timers.
//!
//! Invariant: a part is in exactly one [`Progress`] state. Timers and labels of earlier states are ignored.

use crate::api::{Applied, wants_leader};
use crate::options::Options;
use crate::retry_history::RetryHistory;
use crate::slab::{Key, Slab};
use crate::timers::{Now, TimerHeap, TimerQueue};
use paxos::NodeId;
use std::collections::VecDeque;
use wire::{Change, DirectoryAsk, Envelope, Level, Query, RequestNo, Ticket, UpgradeOrder};
use world::{Bucket, FeatureLevel, Millis, PlayerName};

/// A command gets this deadline only while none of its earlier attempts can take effect.
pub(crate) const FAR_FUTURE: Millis = wire::Ticket::PROBE_DEADLINE;

/// The label of an attempt is its number, shifted by this many bits, plus the index of its part.
const INDEX_BITS: u32 = 24;
/// How many different time-outs attempts have; each is twice the one before.
const TIMEOUT_LEVELS: usize = 7;

/// One request of an operation, with its retry state.
#[derive(Debug)]
pub(crate) struct Part {
    pub op: Key,
    pub target: Target,
    /// If set, no other node may be asked.
    pub only: Option<NodeId>,
    pub body: Body,
    /// The earlier attempts and failures.
    pub retries: RetryHistory,
    pub sends: Sends,
    progress: Progress,
}

/// How often a part was sent, and where and when last.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sends {
    pub count: u32,
    pub node: NodeId,
    pub at: Now,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    /// The shard that holds this bucket.
    Bucket(Bucket),
    /// This particular node.
    Node(NodeId),
}

#[derive(Debug)]
pub(crate) enum Body {
    /// `is_given` says that another client has numbered the command.
    Write {
        envelope: Envelope,
        is_given: bool,
    },
    Read {
        query: Query,
        level: Level,
    },
    Change(Change),
    Directory(DirectoryAsk),
    Node,
    Shards,
    Upgrade(UpgradeOrder),
    Checksums,
    Holdings(PlayerName),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    /// In the queue for sending.
    Ready,
    /// Sent, and not yet answered.
    InFlight { label: u64, node: NodeId, sent: Now },
    /// Waiting until then before it is sent again.
    Pausing { until: Now, for_connection: bool },
}

impl Part {
    pub fn new(op: Key, target: Target, only: Option<NodeId>, body: Body) -> Self {
        let sends = Sends { count: 0, node: NodeId(0), at: Now(0) };
        Self { op, target, only, body, retries: RetryHistory::default(), sends, progress: Progress::Ready }
    }

    pub fn progress(&self) -> Progress {
        self.progress
    }

    pub fn envelope(&self) -> Option<&Envelope> {
        if let Body::Write { envelope, .. } = &self.body { Some(envelope) } else { None }
    }

    pub fn is_command(&self) -> bool {
        self.envelope().and_then(Envelope::ticket).is_some()
    }

    /// Whether this is a write that any node accepts.
    pub fn is_leaderless(&self) -> bool {
        self.envelope().is_some_and(|envelope| !envelope.needs_leader())
    }

    /// Whether the command was numbered by another client.
    pub fn is_given(&self) -> bool {
        matches!(self.body, Body::Write { is_given: true, .. })
    }

    /// Whether this is a report, which is asked for once and from one node.
    pub fn is_report(&self) -> bool {
        matches!(self.body, Body::Node | Body::Shards | Body::Upgrade(_) | Body::Checksums | Body::Holdings(_))
    }

    /// Whether only the leader can answer this part.
    pub fn asks_leader(&self) -> bool {
        match self.body {
            Body::Write { ref envelope, .. } => envelope.needs_leader(),
            Body::Change(_) | Body::Directory(_) => true,
            Body::Read { level, .. } => wants_leader(level),
            Body::Node | Body::Shards | Body::Upgrade(_) | Body::Checksums | Body::Holdings(_) => false,
        }
    }

    /// Whether an answer may take long although nothing is wrong: a watch's query waits for a change.
    pub fn waits(&self) -> bool {
        matches!(self.body, Body::Read { query: Query::Changes { .. }, .. })
    }

    /// Whether the part may have taken effect, as far as is known.
    pub fn applied(&self) -> Applied {
        let flying = matches!(self.progress, Progress::InFlight { .. });
        let is_write = self.envelope().is_some_and(Envelope::needs_leader);
        let maybe = is_write && (self.retries.lost || flying || !self.retries.open.is_empty());
        // A node forwards a leaderless write before it knows whether it can store it, so even a refused one may be decided.
        let maybe = maybe || self.is_leaderless() && (flying || self.retries.last_failure.is_some());
        if maybe { Applied::Unknown } else { Applied::No }
    }

    /// Whether this is a command with the deadline [`FAR_FUTURE`].
    pub fn probes_log_time(&self) -> bool {
        self.envelope().and_then(Envelope::ticket).is_some_and(|ticket| ticket.deadline == FAR_FUTURE)
    }

    /// Whether any replica can answer this at once and no attempt has been given up yet.
    fn may_hedge(&self) -> bool {
        let at_once = matches!(self.body, Body::Read { level, .. } if !wants_leader(level)) && !self.waits();
        at_once && self.only.is_none() && !self.retries.hedged && self.retries.timeouts == 0
    }
}

impl Body {
    /// The feature level with which this kind of request was introduced.
    pub fn since(&self) -> FeatureLevel {
        match self {
            Self::Write { envelope, .. } => envelope.since(),
            Self::Upgrade(_) | Self::Checksums | Self::Holdings(_) => FeatureLevel::SECOND,
            Self::Directory(ask) => ask.since(),
            Self::Read { query, .. } => query.clone().for_level(FeatureLevel::FIRST).since(),
            Self::Change(change) => change.since(),
            Self::Node | Self::Shards => FeatureLevel::FIRST,
        }
    }

    fn ticket_mut(&mut self) -> Option<&mut Ticket> {
        if let Self::Write { envelope, .. } = self { envelope.ticket_mut() } else { None }
    }

    /// Gives a command another number.
    pub fn renumber(&mut self, to: RequestNo) {
        if let Some(ticket) = self.ticket_mut() {
            ticket.number = to;
        }
    }

    /// Gives a command another deadline.
    pub fn set_deadline(&mut self, to: Millis) {
        if let Some(ticket) = self.ticket_mut() {
            ticket.deadline = to;
        }
    }
}

/// An attempt that is under way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Attempt {
    pub part: Key,
    pub label: u64,
    pub node: NodeId,
    pub sent: Now,
}

/// All parts, with their timers.
#[derive(Debug)]
pub(crate) struct Parts {
    slab: Slab<Part>,
    /// Parts to be sent.
    ready: VecDeque<Key>,
    /// The number of attempts so far.
    attempts: u64,
    /// The time-outs of attempts, by label; one queue for each time-out length.
    timeouts: [TimerQueue<u64>; TIMEOUT_LEVELS],
    /// When to ask a second replica, for reads that any replica can answer; by label.
    hedges: TimerQueue<u64>,
    /// The shortened time-outs of attempts that were in flight while a node was unresponsive, by label.
    early_retries: TimerHeap<u64>,
    /// When to send the parts that are pausing.
    pauses: TimerHeap<Key>,
}

impl Parts {
    pub fn new() -> Self {
        Self {
            slab: Slab::new(),
            ready: VecDeque::new(),
            attempts: 0,
            timeouts: std::array::from_fn(|_| TimerQueue::new()),
            hedges: TimerQueue::new(),
            early_retries: TimerHeap::new(),
            pauses: TimerHeap::new(),
        }
    }

    pub fn len(&self) -> usize {
        self.slab.len()
    }

    pub fn get(&self, key: Key) -> Option<&Part> {
        self.slab.get(key)
    }

    pub fn get_mut(&mut self, key: Key) -> Option<&mut Part> {
        self.slab.get_mut(key)
    }

    /// Adds a part, which is ready to be sent.
    #[inline]
    pub fn add(&mut self, part: Part) -> Key {
        let key = self.slab.insert(part);
        self.ready.push_back(key);
        key
    }

    pub fn remove(&mut self, key: Key) {
        self.slab.remove(key);
    }

    /// Takes the next part that is to be sent.
    pub fn next_ready(&mut self) -> Option<Key> {
        while let Some(key) = self.ready.pop_front() {
            if self.is_ready(key) {
                return Some(key);
            }
        }
        None
    }

    /// Whether the part is still to be sent.
    pub fn is_ready(&self, key: Key) -> bool {
        self.slab.get(key).is_some_and(|part| part.progress == Progress::Ready)
    }

    /// Sends the part again as soon as the embedder polls.
    pub fn make_ready(&mut self, key: Key) {
        self.slab.get_mut(key).expect("the caller has seen it").progress = Progress::Ready;
        self.ready.push_back(key);
    }

    /// Sends the part again at that time or, if it waits for a connection, as soon as there is one.
    pub fn pause(&mut self, key: Key, until: Now, for_connection: bool) {
        let part = self.slab.get_mut(key).expect("the caller has seen it");
        part.progress = Progress::Pausing { until, for_connection };
        self.pauses.push(until, key);
    }

    /// A dial has ended: the parts that wait for a connection are ready.
    pub fn wake_waiting_for_connection(&mut self) {
        let waits = |part: &Part| matches!(part.progress, Progress::Pausing { for_connection: true, .. });
        let keys: Vec<Key> = self.slab.iter().filter(|(_, part)| waits(part)).map(|(key, _)| key).collect();
        for key in keys {
            self.make_ready(key);
        }
    }

    /// The connection to `node` is gone, and with it the answers to all attempts there. Returns the parts whose present
    /// attempt is among them.
    pub fn disconnected(&mut self, node: NodeId) -> Vec<Key> {
        let is_there = |part: &Part| matches!(part.progress, Progress::InFlight { node: at, .. } if at == node);
        let concerned = |part: &Part| is_there(part) || part.retries.open.iter().any(|(_, at)| *at == node);
        let mut keys: Vec<Key> = self.slab.iter().filter(|(_, part)| concerned(part)).map(|(key, _)| key).collect();
        keys.retain(|key| {
            let part = self.slab.get_mut(*key).expect("listed just now");
            let was_under_way = is_there(part);
            part.retries.disconnected(node, was_under_way);
            was_under_way
        });
        keys
    }

    /// Notes that another attempt at a part is under way at `node`, and returns the attempt's label.
    pub fn start_attempt(&mut self, key: Key, node: NodeId, now: Now, options: &Options) -> u64 {
        self.attempts += 1;
        assert!(key.index >> INDEX_BITS == 0, "far fewer parts than labels have room for");
        let label = self.attempts << INDEX_BITS | u64::from(key.index);
        let part = self.slab.get_mut(key).expect("the caller has seen it");
        part.progress = Progress::InFlight { label, node, sent: now };
        part.sends = Sends { count: part.sends.count + 1, node, at: now };
        if part.may_hedge() {
            let (when, slab) = (now.plus(options.look_timeout), &self.slab);
            self.hedges.push(when, label, |label| is_in_flight(slab, label));
            return label;
        }
        let is_operators = part.is_report() && !matches!(part.body, Body::Holdings(_));
        let level = if is_operators { 1 } else { part.retries.timeouts.min(TIMEOUT_LEVELS - 1) };
        self.time_out(label, level, now, options);
        label
    }

    /// Arms the normal time-out of a read attempt that was not hedged.
    pub fn arm_attempt_timeout(&mut self, label: u64, now: Now, options: &Options) {
        self.time_out(label, 0, now, options);
    }

    fn time_out(&mut self, label: u64, level: usize, now: Now, options: &Options) {
        let (when, slab) = (now.plus(options.attempt_timeout * (1 << level)), &self.slab);
        self.timeouts[level].push(when, label, |label| is_in_flight(slab, label));
    }

    /// The attempts under way that could be made again: no report is asked for twice, and a watch's query may simply have
    /// nothing to say yet.
    pub fn repeatable(&self) -> Vec<u64> {
        let repeatable = |part: &Part| !part.is_report() && (!part.waits() || part.retries.timeouts > 0);
        let label = |(_, part): (Key, &Part)| match part.progress {
            Progress::InFlight { label, .. } if repeatable(part) => Some(label),
            _ => None,
        };
        self.slab.iter().filter_map(label).collect()
    }

    /// Retries an attempt at `until`, ahead of its time-out.
    pub fn schedule_early_retry(&mut self, label: u64, until: Now) {
        self.early_retries.push(until, label);
    }

    /// An attempt was answered: returns its part and, if no later attempt is under way, when it was sent. Returns `None`
    /// if no such attempt is expected to be answered. An answered part counts as ready, and whoever handles the answer
    /// decides how it goes on.
    pub fn answered(&mut self, label: u64, node: NodeId) -> Option<(Key, &mut Part, Option<Now>)> {
        let (key, part) = self.slab.at_mut(index_of(label))?;
        match part.progress {
            Progress::InFlight { label: now, node: at, sent } if now == label && at == node => {
                part.progress = Progress::Ready;
                Some((key, part, Some(sent)))
            }
            _ => part.retries.resolve(label, node).then_some((key, part, None)),
        }
    }

    /// The part of which this attempt is under way.
    pub fn flying(&self, label: u64) -> Option<(Attempt, &Part)> {
        let (key, part) = self.slab.at(index_of(label))?;
        match part.progress {
            Progress::InFlight { label: now, node, sent } if now == label => {
                Some((Attempt { part: key, label, node, sent }, part))
            }
            _ => None,
        }
    }

    /// When the next timer of any part is due.
    pub fn next_timeout(&mut self) -> Option<Now> {
        let slab = &self.slab;
        let flying = |label| is_in_flight(slab, label);
        let attempts = self.timeouts.iter_mut().filter_map(|queue| queue.next(flying)).min();
        let hedge = self.hedges.next(flying);
        let early_retries = self.early_retries.next(|_, label| flying(label));
        let pause = self.pauses.next(|when, key| is_pausing(slab, when, key));
        [attempts, hedge, early_retries, pause].into_iter().flatten().min()
    }

    /// Takes a read attempt that is due to be hedged.
    pub fn next_hedge(&mut self, now: Now) -> Option<Attempt> {
        while let Some(label) = self.hedges.pop_due(now) {
            if let Some((attempt, _)) = self.flying(label) {
                return Some(attempt);
            }
        }
        None
    }

    /// Takes an attempt that has timed out.
    pub fn next_timed_out(&mut self, now: Now) -> Option<Attempt> {
        while let Some(label) = self.timeouts.iter_mut().find_map(|queue| queue.pop_due(now)) {
            if let Some((attempt, _)) = self.flying(label) {
                return Some(attempt);
            }
        }
        None
    }

    /// Takes an attempt whose early retry is due.
    pub fn next_early_retry(&mut self, now: Now) -> Option<Attempt> {
        while let Some((_, label)) = self.early_retries.pop_due(now) {
            if let Some((attempt, _)) = self.flying(label) {
                return Some(attempt);
            }
        }
        None
    }

    /// The parts whose pause is over are ready.
    pub fn end_pauses(&mut self, now: Now) {
        while let Some((when, key)) = self.pauses.pop_due(now) {
            if is_pausing(&self.slab, when, key) {
                self.make_ready(key);
            }
        }
    }
}

fn index_of(label: u64) -> u32 {
    u32::try_from(label & ((1 << INDEX_BITS) - 1)).expect("24 bits")
}

fn is_in_flight(parts: &Slab<Part>, label: u64) -> bool {
    let progress = parts.at(index_of(label)).map(|(_, part)| part.progress);
    matches!(progress, Some(Progress::InFlight { label: now, .. }) if now == label)
}

fn is_pausing(parts: &Slab<Part>, when: Now, key: Key) -> bool {
    parts.get(key).is_some_and(|part| matches!(part.progress, Progress::Pausing { until, .. } if until == when))
}
