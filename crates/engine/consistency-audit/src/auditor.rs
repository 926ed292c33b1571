//! Measures samples.
//!
//! For a sampled read, the auditor asks the leader, then its own replica at each weak level, then the leader again. An answer that lacks
//! a slot acknowledged before it was requested is stale; one that has the slot of the second strong read is fresh; the rest are
//! undetermined. For a sampled write, it asks every replica until the replica shows the write. Every receipt is checked against its bound.

use crate::records::{Finding, ReadFinding, Records, micros};
use crate::timeline::{Timeline, contradicts};
use futures_util::future::join_all;
use paxos::{NodeId, Slot};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use wire::audit::{Alarm, AuditReport, AuditedAnswer, Freshness, RegionPair, Sample, Sampled};
use wire::{AnswerBody, Level, Query, Receipt, Refusal, RequestBody};

/// A read without an answer after this long counts as unavailable.
const READ_TIMEOUT: Duration = Duration::from_secs(1);
/// A replica that does not show a write after this long counts as timed out.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(3);
/// The pause before a replica that did not answer is asked again.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The most nodes that one strong read asks.
const MAX_HOPS: usize = 3;
/// The bound of the bounded read, unless the sampled read has one.
const DEFAULT_BOUND_MS: u64 = 500;

/// The auditor's network and clock.
pub trait Environment {
    /// Sends a request to `node` once; `None` if there is no answer within `timeout`.
    fn ask(&self, node: NodeId, body: RequestBody, timeout: Duration) -> impl Future<Output = Option<AnswerBody>>;
    /// Waits for `time`.
    fn sleep(&self, time: Duration) -> impl Future<Output = ()>;
    /// The time on a monotonic clock.
    fn now(&self) -> Duration;
    /// Is told each finding, for metrics.
    fn observe(&self, finding: &Finding);
}

/// One node's auditor. It may audit several samples at once.
#[derive(Debug)]
pub struct Auditor {
    drift_ppm: u64,
    state: Mutex<(Timeline, Records)>,
}

/// A read that was answered.
#[derive(Clone, Copy, Debug)]
struct Answered {
    receipt: Receipt,
    /// When the request that was answered was sent.
    sent: Duration,
    received: Duration,
}

impl Auditor {
    /// An auditor in a cluster whose clocks drift by at most this many parts per million.
    pub fn new(drift_ppm: u64) -> Self {
        Self { drift_ppm, state: Mutex::default() }
    }

    /// The recent findings. `now` is on the environment's clock.
    pub fn report(&self, now: Duration) -> AuditReport {
        self.state().1.report(now)
    }

    /// Forgets which slots were acknowledged, because a recovery without a majority may have lost them.
    pub fn forget_slots(&self) {
        self.state().0 = Timeline::default();
    }

    /// Measures a sample. It ends within a few seconds.
    pub async fn audit(&self, env: &impl Environment, sample: &Sample) {
        match sample.request {
            Sampled::Read(level) => self.audit_read(env, sample, level).await,
            Sampled::Write(slot) => {
                let acknowledged = env.now();
                self.state().0.note(sample.shard, slot, acknowledged);
                let others = sample.regions.keys().filter(|node| **node != sample.node);
                join_all(others.map(|node| self.audit_convergence(env, sample, *node, (slot, acknowledged)))).await;
            }
        }
    }

    /// Measures all levels, so that a report can compare them whichever the traffic uses.
    async fn audit_read(&self, env: &impl Environment, sample: &Sample, asked: Level) {
        let began = env.now();
        // A shard that has moved is no longer the sample's.
        let before = match self.read_leader(env, sample, sample.leader).await {
            Err(Some(Refusal::Moved { .. })) => return,
            before => before.ok(),
        };
        let leader = before.map_or(sample.leader, |before| before.receipt.node);
        // The session has seen what the leader has just shown, as after a write of its own.
        let seen = before.map_or(Slot::ZERO, |before| before.receipt.slot);
        let bounded = if matches!(asked, Level::Bounded(_)) { asked } else { Level::Bounded(DEFAULT_BOUND_MS) };
        let weak_began = env.now();
        let weak = [(Level::Eventual, Slot::ZERO), (bounded, Slot::ZERO), (Level::Session, seen)];
        let audit_weak = async |(level, after)| {
            let answer = self.read(env, sample, sample.node, level, after).await.ok();
            let after = match (before, answer) {
                (Some(_), Some(_)) => self.read_leader(env, sample, leader).await.ok(),
                _ => None,
            };
            self.record_read(env, pair(sample, sample.node, leader), (level, weak_began), answer, after);
        };
        self.record_read(env, pair(sample, sample.node, leader), (Level::Strong, began), before, before);
        join_all(weak.map(audit_weak)).await;
    }

    /// Records a read that `began` then. `after` is a strong read that did not begin before the read was sent.
    fn record_read(
        &self,
        env: &impl Environment,
        regions: RegionPair,
        (level, began): (Level, Duration),
        answer: Option<Answered>,
        after: Option<Answered>,
    ) {
        let audit = |Answered { receipt, sent, received }| {
            let is_level = |after: Answered| after.receipt.shard == receipt.shard && after.receipt.slot <= receipt.slot;
            let freshness = match self.state().0.staleness(&receipt, sent) {
                Some(staleness) => Freshness::Stale(micros(staleness)),
                None if after.is_some_and(is_level) => Freshness::Fresh,
                None => Freshness::Undetermined,
            };
            (
                AuditedAnswer {
                    latency_us: micros(received.saturating_sub(began)),
                    bound_ms: receipt.bound_ms,
                    freshness,
                },
                receipt,
            )
        };
        let sent = answer.map_or(began, |answer| answer.sent);
        self.record(env, Finding::Read(ReadFinding { level: level.into(), regions, sent, answer: answer.map(audit) }));
    }

    /// Measures when `node` shows `slot`, which this node `acknowledged` then.
    async fn audit_convergence(
        &self,
        env: &impl Environment,
        sample: &Sample,
        node: NodeId,
        (slot, acknowledged): (Slot, Duration),
    ) {
        let time = loop {
            // A session read waits at the replica. The eventual read after it measures the round trip, or shows the bound of a replica
            // that is behind.
            let shown = self.read(env, sample, node, Level::Session, slot).await;
            let probe = self.read(env, sample, node, Level::Eventual, Slot::ZERO).await;
            match shown {
                Ok(Answered { received, .. }) => {
                    let way_back = probe.map_or(Duration::ZERO, |probe| probe.received.saturating_sub(probe.sent) / 2);
                    break Some(received.saturating_sub(acknowledged).saturating_sub(way_back));
                }
                Err(Some(Refusal::Moved { .. })) => return,
                Err(_) if env.now().saturating_sub(acknowledged) >= CONVERGENCE_TIMEOUT => break None,
                Err(_) => env.sleep(RETRY_PAUSE).await,
            }
        };
        self.record(env, Finding::Convergence(pair(sample, node, sample.node), time));
    }

    /// A strong read, which follows redirects from `node`.
    async fn read_leader(
        &self,
        env: &impl Environment,
        sample: &Sample,
        mut node: NodeId,
    ) -> Result<Answered, Option<Refusal>> {
        for _ in 1..MAX_HOPS {
            match self.read(env, sample, node, Level::Strong, Slot::ZERO).await {
                Err(Some(Refusal::NotLeader { leader: Some(leader) })) => node = leader,
                result => return result,
            }
        }
        self.read(env, sample, node, Level::Strong, Slot::ZERO).await
    }

    /// Reads once, and checks the receipt. The error is `None` if there was no answer.
    async fn read(
        &self,
        env: &impl Environment,
        sample: &Sample,
        node: NodeId,
        level: Level,
        after: Slot,
    ) -> Result<Answered, Option<Refusal>> {
        let request = RequestBody::Read {
            shard: sample.shard,
            query: Query::Field(sample.field),
            level,
            after,
            past: Vec::new(),
        };
        let sent = env.now();
        let receipt = match env.ask(node, request, READ_TIMEOUT).await {
            Some(AnswerBody::Read { receipt, .. }) => receipt,
            Some(AnswerBody::Refused(refusal)) => return Err(Some(refusal)),
            _ => return Err(None),
        };
        let (received, staleness) = (env.now(), self.state().0.staleness(&receipt, sent));
        if let (Some(bound_ms), Some(staleness)) = (receipt.bound_ms, staleness)
            && contradicts(bound_ms, staleness, self.drift_ppm)
        {
            self.record(env, Finding::FalseReceipt(Alarm { receipt, staleness_us: micros(staleness) }));
        }
        if level == Level::Strong {
            self.state().0.note(receipt.shard, receipt.slot, received);
        }
        Ok(Answered { receipt, sent, received })
    }

    fn record(&self, env: &impl Environment, finding: Finding) {
        env.observe(&finding);
        self.state().1.add(env.now(), finding);
    }

    fn state(&self) -> MutexGuard<'_, (Timeline, Records)> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn pair(sample: &Sample, node: NodeId, leader: NodeId) -> RegionPair {
    // A leader that joined after the sample was taken is not among its members.
    let region =
        |node| sample.regions.get(&node).or_else(|| sample.regions.get(&sample.leader)).cloned().unwrap_or_default();
    RegionPair { region: region(node), leader: region(leader) }
}
