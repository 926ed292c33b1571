//! Attempts: chooses the node for a part, builds the request, and handles time-outs.

use super::ClientProto;
use crate::api::{Applied, Failure, Reason, wants_leader};
use crate::parts::{Attempt, Body, Part, Progress, Target};
use crate::slab::Key;
use crate::subscriptions::Subscriptions;
use crate::timers::Now;
use paxos::{NodeId, Slot};
use placement::ShardId;
use rand_core::Rng;
use std::time::Duration;
use wire::{Level, Request, RequestBody};
use world::{Bucket, FeatureLevel};

/// One read in this many goes to a replica chosen at random, unless that replica was asked recently: measured latencies
/// must not get out of date.
const EXPLORE_ONE_IN: u64 = 64;
/// Cap on the default `retry_after`.
const RETRY_AFTER: Duration = Duration::from_millis(300);

impl ClientProto {
    /// The next request to send, and to which node.
    pub fn poll_transmit(&mut self) -> Option<(NodeId, Request)> {
        while let Some(key) = self.parts.next_ready() {
            let hint = self.parts.get_mut(key).and_then(|part| part.retries.take_hint());
            let hint = hint.filter(|node| self.nodes.is_available(*node));
            match hint.or_else(|| self.choose(key)) {
                Some(node) if !self.dials.connect(self.now, node, &mut self.nodes) => self.await_dial(key, node),
                Some(node) if !self.is_understood(key, node) => {}
                Some(node) if self.batch(key, node) => {}
                Some(node) => return Some((node, self.send(key, node))),
                None => self.no_node_connected(key),
            }
        }
        self.send_batch().or_else(|| self.send_lookup()).or_else(|| self.send_probe()).or_else(|| self.send_ask())
    }

    /// Whether the program of `node` knows what the part asks for. If not, the operation ends, because it needs a newer
    /// cluster.
    fn is_understood(&mut self, key: Key, node: NodeId) -> bool {
        let part = self.parts.get(key).expect("the caller has seen it");
        let (op, since) = (part.op, part.body.since());
        if since == FeatureLevel::FIRST || since <= self.nodes.reads(node) {
            return true;
        }
        let reason =
            format!("{node} runs a version that does not know this: it needs {} or later", since.first_version());
        self.finish(op, Err(Failure::Invalid { reason }));
        false
    }

    /// When [`ClientProto::handle_timeout`] must be called next; `None` while nothing is under way, and no connection may idle.
    pub fn next_timeout(&mut self) -> Option<Now> {
        [
            self.parts.next_timeout(),
            self.operations.next_timeout(),
            self.slas.next_timeout(),
            self.next_probe(),
            self.dials.next_timeout(),
            self.subscriptions.next_timeout(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Handles everything that is due at `now`.
    pub fn handle_timeout(&mut self, now: Now) {
        self.advance_clock(now);
        while let Some(op) = self.operations.next_timed_out(self.now) {
            let failure = self.timed_out(op);
            self.finish(op, Err(failure));
        }
        self.run_sla_timers();
        while let Some(attempt) = self.parts.next_hedge(self.now) {
            self.hedge_timed_out(attempt);
        }
        while let Some(attempt) = self.parts.next_early_retry(self.now) {
            self.retry_early(attempt);
        }
        while let Some(attempt) = self.parts.next_timed_out(self.now) {
            self.attempt_timed_out(attempt);
        }
        self.run_dial_timers();
        self.parts.end_pauses(self.now);
        self.probe();
        self.with_subscriptions(Subscriptions::handle_timeout);
    }

    /// Sends the part again after a pause of at least `at_least_ms`.
    pub(super) fn pause(&mut self, key: Key, at_least_ms: u64, for_connection: bool) {
        let retries = &mut self.parts.get_mut(key).expect("the caller has seen it").retries;
        let longest = (self.options.min_backoff * (1 << retries.pause().min(16))).min(self.options.max_backoff);
        // Clients that were all told to come back after the same time must not come back at the same moment.
        let until = self.now.plus(Duration::from_millis(at_least_ms) + self.jittered(longest));
        self.parts.pause(key, until, for_connection);
    }

    /// Handles the loss of the connection to `node`: whatever was under way there is sent elsewhere.
    pub(super) fn fail_over(&mut self, node: NodeId) {
        self.batches.disconnected(node);
        self.subscriptions.end_stream(self.now, node);
        for key in self.parts.disconnected(node) {
            if self.parts.get(key).is_some_and(Part::is_report) {
                self.give_up(key, Reason::NotConnected);
            } else {
                self.parts.make_ready(key);
            }
        }
    }

    /// Ends the operation of this part without an answer.
    pub(super) fn give_up(&mut self, key: Key, reason: Reason) {
        let usual = self.retry_after_ms();
        let part = self.parts.get(key).expect("the caller has seen it");
        let failure = Failure::Unavailable {
            applied: part.applied(),
            reason,
            missing: self.missing(part, reason),
            retry_after_ms: if reason == Reason::Overloaded { part.retries.retry_after_ms } else { usual },
        };
        self.finish(part.op, Err(failure));
    }

    /// When to try again after a failure. Clients that fail at the same moment must not all come back at the same moment.
    fn retry_after_ms(&mut self) -> u64 {
        u64::try_from(self.jittered(RETRY_AFTER).as_millis()).expect("less than a second")
    }

    /// Handles the case that no node which could answer is connected.
    pub(super) fn no_node_connected(&mut self, key: Key) {
        let part = self.parts.get_mut(key).expect("the caller has seen it");
        part.retries.note(Reason::NotConnected);
        if part.is_report() {
            self.give_up(key, Reason::NotConnected);
        } else {
            // All nodes that had the shard may have left.
            if let Some(other) = self.nodes.any_responsive() {
                self.look_up(other, key);
            }
            self.pause(key, 0, true);
        }
    }

    /// Hedges a read that a replica has not answered promptly. The replica may just be busy, but its latency estimate is raised.
    fn hedge_timed_out(&mut self, Attempt { part: key, label, node, .. }: Attempt) {
        let part = self.parts.get_mut(key).expect("it is under way");
        let Target::Bucket(bucket) = part.target else { return };
        self.nodes.measured(node, self.options.look_timeout);
        let mut voters = self.routes.row(bucket).voters.iter();
        let again = voters.any(|other| *other != node && self.nodes.is_responsive(*other)) && self.retry_budget.spend();
        part.retries.hedged();
        if again {
            part.retries.hedge(label, node);
            self.parts.make_ready(key);
        } else {
            self.parts.arm_attempt_timeout(label, self.now, &self.options);
        }
    }

    /// An attempt has timed out. It may still be answered, so it stays open while the next one is sent elsewhere.
    fn attempt_timed_out(&mut self, Attempt { part: key, label, node, sent }: Attempt) {
        self.suspect(node, sent);
        let part = self.parts.get_mut(key).expect("it is under way");
        if part.is_report() {
            self.give_up(key, Reason::Timeout);
        } else {
            part.retries.timed_out(label, node);
            self.parts.make_ready(key);
        }
    }

    /// The failure of an operation whose time is up.
    pub(super) fn timed_out(&mut self, op: Key) -> Failure {
        let mut applied = Applied::No;
        let mut reason = Reason::Timeout;
        let mut worst = 0;
        let mut missing = Vec::new();
        let mut retry_after_ms = self.retry_after_ms();
        for part in self.operations.parts(op).iter().filter_map(|key| self.parts.get(*key)) {
            let why = part.retries.last_failure.unwrap_or(Reason::Timeout);
            if part.applied() == Applied::Unknown {
                applied = Applied::Unknown;
            }
            if precedence(why) > worst {
                (worst, reason) = (precedence(why), why);
            }
            if why == Reason::Overloaded {
                retry_after_ms = retry_after_ms.max(part.retries.retry_after_ms);
            }
            missing.extend(self.missing(part, why));
        }
        missing.sort_unstable();
        missing.dedup();
        Failure::Unavailable { applied, reason, missing, retry_after_ms }
    }

    /// The nodes that should have answered `part` and did not.
    fn missing(&self, part: &Part, reason: Reason) -> Vec<NodeId> {
        if reason == Reason::DiskFull {
            return part.retries.missing.clone();
        }
        let silent = matches!(
            reason,
            Reason::NoQuorum | Reason::NoLeader | Reason::LeaseExpired | Reason::Timeout | Reason::NotConnected
        );
        if !silent {
            return Vec::new();
        }
        let mut missing = part.retries.missing.clone();
        let asked = match part.target {
            Target::Node(node) => vec![node],
            Target::Bucket(_) if part.only.is_some() => part.only.into_iter().collect(),
            Target::Bucket(bucket) => self.routes.row(bucket).voters.clone(),
        };
        missing.extend(asked.into_iter().filter(|node| !self.nodes.is_responsive(*node)));
        if reason == Reason::Timeout {
            let flying = if let Progress::InFlight { node, .. } = part.progress() { Some(node) } else { None };
            let asked = part.retries.open.iter().map(|(_, node)| *node).chain(flying);
            // A responsive node is not missing: it may itself be waiting for another shard.
            missing.extend(asked.filter(|node| !self.nodes.is_responsive(*node)));
        }
        missing.sort_unstable();
        missing.dedup();
        missing
    }

    /// Chooses the node to ask, for a part without a hint.
    fn choose(&mut self, key: Key) -> Option<NodeId> {
        self.choose_replica(key).or_else(|| {
            let part = self.parts.get(key)?;
            let was_without = matches!(part.retries.last_failure, Some(Reason::NotConnected | Reason::NoQuorum));
            // Any node knows whether it makes sense to wait for those that could decide.
            self.nodes.any_responsive().filter(|_| was_without && part.only.is_none() && part.asks_leader())
        })
    }

    fn choose_replica(&mut self, key: Key) -> Option<NodeId> {
        let part = self.parts.get(key).expect("the caller has seen it");
        if let Some(only) = part.only {
            // A player waits for the holdings, which the shards can also report one by one.
            let skips_silent = matches!(part.body, Body::Holdings(_)) && !self.nodes.is_responsive(only);
            return Some(only).filter(|node| self.nodes.is_available(*node) && !skips_silent);
        }
        if part.is_leaderless() {
            return self.nodes.closest(self.options.home, part.retries.avoid);
        }
        let Target::Bucket(bucket) = part.target else { return None };
        let row = self.routes.row(bucket);
        let any_replica = matches!(part.body, Body::Read { level, .. } if !wants_leader(level));
        if any_replica {
            let replicas = || row.voters.iter().chain(&row.standbys).copied();
            let home = self
                .options
                .home
                .filter(|home| replicas().any(|node| node == *home) && Some(*home) != part.retries.avoid);
            if let Some(home) = home.filter(|home| self.nodes.is_responsive(*home)) {
                return Some(home);
            }
            let lot = self.rng.next_u64();
            let nth = usize::try_from(lot >> 32).expect("32 bits") % (row.voters.len() + row.standbys.len());
            let picked = replicas().nth(nth)?;
            if lot.is_multiple_of(EXPLORE_ONE_IN)
                && Some(picked) != part.retries.avoid
                && self.nodes.should_measure(self.now, picked)
            {
                return Some(picked);
            }
            let avoid = part.retries.avoid;
            // The first voter is usually the leader, so reads that need not be fresh prefer the other replicas, and all others prefer it.
            let nearest = match part.body {
                Body::Read { level: Level::Eventual, .. } => self.nodes.nearest(&replicas().rev(), avoid),
                _ => self.nodes.nearest(&replicas(), avoid),
            };
            if let Some(node) = nearest.filter(|node| self.nodes.is_far(*node)) {
                self.look_up_nearer_replicas(node, key);
            }
            return nearest;
        }
        let usable = |node: &NodeId| self.nodes.is_responsive(*node) && Some(*node) != part.retries.avoid;
        if let Some(node) = row.leader.filter(usable).or_else(|| self.relay_of(row).filter(usable)) {
            return Some(node);
        }
        // This goes round the voters, starting after the one asked last.
        let last = part.retries.avoid.and_then(|avoid| row.voters.iter().position(|voter| *voter == avoid));
        let from = last.map_or(0, |last| last + 1);
        let round = || row.voters.iter().cycle().skip(from).take(row.voters.len()).copied();
        round().find(usable).or_else(|| round().find(|node| self.nodes.is_available(*node)))
    }

    /// The slot up to which the answer to a query at `level` must have applied.
    pub(super) fn seen(&self, shard: ShardId, level: Level) -> Slot {
        if level == Level::Session { self.session.slot(shard) } else { Slot::ZERO }
    }

    /// The child shards that the session has seen and that were since merged into the shard of `bucket`. A replica that does not know of
    /// the merge may have missed the split too.
    pub(super) fn merged_shards_seen(&self, bucket: Bucket, level: Level) -> Vec<ShardId> {
        if level != Level::Session {
            return Vec::new();
        }
        let row = self.routes.row(bucket);
        let is_there = |child: &ShardId| {
            *child != row.shard && child.begins().is_some_and(|first| (row.first..=bucket).contains(&first))
        };
        self.session.child_shards().filter(is_there).collect()
    }

    pub(super) fn send(&mut self, key: Key, node: NodeId) -> Request {
        let label = self.parts.start_attempt(key, node, self.now, &self.options);
        let part = self.parts.get(key).expect("the caller has seen it");
        let shard = match part.target {
            Target::Bucket(bucket) => Some(self.routes.row(bucket).shard),
            Target::Node(_) => None,
        };
        let body = match (&part.body, shard) {
            (Body::Write { envelope, is_given }, Some(shard)) => {
                let mut envelope = envelope.clone();
                if let Some(ticket) = envelope.ticket_mut().filter(|_| !is_given) {
                    ticket.floor = self.floor();
                }
                RequestBody::Write { shard, envelope }
            }
            (&Body::Read { ref query, level }, Some(shard))
                if query.is_gathered() && self.nodes.reads(node) >= FeatureLevel::SECOND =>
            {
                let last = match part.target {
                    Target::Bucket(bucket) => self.routes.last(bucket),
                    Target::Node(_) => unreachable!("it has a shard"),
                };
                let (after, past) = (self.seen(shard, level), self.merged_shards_seen(last, level));
                RequestBody::Gather { shard, last, query: query.clone(), level, after, past }
            }
            (&Body::Read { ref query, level }, Some(shard)) => {
                let past = match part.target {
                    Target::Bucket(bucket) => self.merged_shards_seen(bucket, level),
                    Target::Node(_) => Vec::new(),
                };
                let query = query.clone().for_level(self.nodes.reads(node));
                RequestBody::Read { shard, query, level, after: self.seen(shard, level), past }
            }
            (&Body::Change(change), Some(shard)) => RequestBody::Change { shard, change },
            (Body::Directory(ask), _) => RequestBody::Directory(ask.clone()),
            (Body::Node, _) => RequestBody::Node,
            (Body::Shards, _) => RequestBody::Shards,
            (&Body::Upgrade(order), _) => RequestBody::Upgrade(order),
            (Body::Checksums, _) => RequestBody::Checksums,
            (&Body::Holdings(player), _) => RequestBody::Holdings(player),
            (Body::Write { .. } | Body::Read { .. } | Body::Change(_), None) => {
                unreachable!("these have a bucket")
            }
        };
        Request { id: label, body, may_forward: self.should_forward(part, node) }
    }
}

/// Ranks reasons: of several, the highest explains the most.
fn precedence(reason: Reason) -> u32 {
    match reason {
        Reason::DiskFull => 6,
        Reason::NoQuorum => 5,
        Reason::NoLeader | Reason::LeaseExpired => 4,
        Reason::Overloaded => 3,
        Reason::NotConnected => 2,
        _ => 1,
    }
}
