//! Reads under an SLA. Each consists of ordinary reads, its *legs*, and ends with the first answer that meets a rank.
//!
//! The first leg takes the route with the highest expected utility. When time runs short, a hedge takes the best route of the lower
//! ranks. Now and then a further leg explores a route that might have become better. The rank that was met follows from the receipts and
//! the elapsed time, never from the prediction.

use super::{ClientProto, PARTS_PER_OP};
use crate::api::{Applied, Failure, OpId, Read, Reason, StartError, Success};
use crate::details::{SlaCounts, SlaResult};
use crate::operations::OpParts;
use crate::parts::Target;
use crate::scatter_gather::{self, Split};
use crate::sla_monitor::{Prediction, Route, SlaMonitor};
use crate::slab::Key;
use crate::timers::{Now, TimerHeap};
use std::collections::BTreeMap;
use std::time::Duration;
use wire::{Level, Rank, Sla};
use world::Bucket;

/// A hedge starts this long, plus twice its predicted latency, before its rank's deadline. It covers the embedder's timer resolution.
const HEDGE_MARGIN: Duration = Duration::from_millis(2);
/// A leg whose read has ended may take this many times its rank's latency, so that the monitor learns how slow it is.
const OVERTIME: u32 = 4;

/// The reads under SLAs, and their legs.
#[derive(Debug)]
pub(super) struct SlaReads {
    reads: BTreeMap<Key, SlaRead>,
    legs: BTreeMap<Key, Leg>,
    /// When a read is hedged or fails, and when a leg is abandoned.
    timers: TimerHeap<Key>,
    monitor: SlaMonitor,
    counts: SlaCounts,
}

#[derive(Debug)]
struct SlaRead {
    read: Read,
    /// The bucket, if the read concerns only one.
    bucket: Option<Bucket>,
    sla: Sla,
    began: Now,
    legs: Vec<Key>,
    /// The index of the best rank that a hedge may aim at.
    next_rank: usize,
    due: Now,
    last_failure: Option<Failure>,
}

#[derive(Clone, Copy, Debug)]
struct Leg {
    of: Key,
    route: Route,
    began: Now,
    /// When the leg is abandoned if its read has ended. An exploration is not: it must be able to find a new leader.
    until: Option<Now>,
}

/// A route for the rank with this index.
#[derive(Clone, Copy, Debug)]
struct Choice {
    rank: usize,
    route: Route,
    prediction: Prediction,
}

impl SlaReads {
    pub fn new() -> Self {
        let (reads, legs, monitor, counts) = Default::default();
        Self { reads, legs, timers: TimerHeap::new(), monitor, counts }
    }

    pub fn legs(&self) -> usize {
        self.legs.len()
    }

    pub fn next_timeout(&mut self) -> Option<Now> {
        let Self { reads, legs, timers, .. } = self;
        timers.next(|at, key| reads.get(&key).is_some_and(|read| read.due == at) || legs.contains_key(&key))
    }
}

impl SlaRead {
    /// The rank that an answer at `level` would meet, at best, if it took until `elapsed`.
    fn rank_at(&self, level: Level, elapsed: Duration) -> Option<usize> {
        self.sla.rank_met(&[(level, None)], elapsed)
    }

    fn utility_at(&self, level: Level, elapsed: Duration) -> f64 {
        self.sla.utility(self.rank_at(level, elapsed))
    }

    fn rank(&self, index: usize) -> Rank {
        self.sla.ranks()[index]
    }
}

impl ClientProto {
    /// Starts a read under `sla`, whose latencies count from `since`.
    pub fn start_sla_read(&mut self, now: Now, read: Read, sla: Sla, since: Now) -> Result<OpId, StartError> {
        self.advance_clock(now);
        let seed = self.admit(scatter_gather::parts(&self.routes, read))?;
        let bucket = match scatter_gather::split(seed, &self.routes, read, None, Duration::ZERO) {
            Split::One(Target::Bucket(bucket), _) => Some(bucket),
            Split::One(Target::Node(_), _) | Split::Many(_) => None,
            Split::NoSuchShard(shard) => return Err(StartError::NoSuchShard(shard)),
            Split::NotThere(shard) => return Err(StartError::NotThere(shard)),
        };
        let (key, op) = (self.operations.next_key(), self.begin(None, OpParts::Legs));
        let began = since.min(self.now);
        let read = SlaRead { read, bucket, sla, began, legs: Vec::new(), next_rank: 0, due: began, last_failure: None };
        self.slas.reads.insert(key, read);
        self.slas.monitor.note_read();
        if let Some(choice) = self.advance(key) {
            self.explore(key, choice);
        }
        Ok(op)
    }

    /// How many reads have met each rank.
    pub fn sla_counts(&self) -> &SlaCounts {
        &self.slas.counts
    }

    /// The default SLA for a read of land, if all its shards have the same.
    pub fn default_sla(&self, read: Read) -> Option<Sla> {
        let (seed, levels) = (self.seed?, self.routes.read_levels()?);
        let sla_of = |chunk| levels.sla_of(Bucket::of_chunk(seed, chunk));
        match read {
            Read::Field(field) => sla_of(field.chunk()).cloned(),
            Read::View(rect) => sla_of(rect.corner().chunk())
                .filter(|sla| rect.chunks().all(|chunk| sla_of(chunk) == Some(sla)))
                .cloned(),
            _ => None,
        }
    }

    pub(super) fn run_sla_timers(&mut self) {
        while let Some((at, key)) = self.slas.timers.pop_due(self.now) {
            if self.slas.reads.get(&key).is_some_and(|read| read.due == at) {
                self.advance(key);
            } else if self.slas.legs.contains_key(&key) {
                let failure = self.timed_out(key);
                self.finish(key, Err(failure));
            }
        }
    }

    /// Takes the result of an operation if it is a leg, and otherwise returns it.
    pub(super) fn end_leg(&mut self, key: Key, result: Result<Success, Failure>) -> Option<Result<Success, Failure>> {
        let Some(Leg { of, route, began, until }) = self.slas.legs.remove(&key) else {
            self.end_sla_read(key, None);
            return Some(result);
        };
        let cheers = self.operations.discard(key).cheers;
        self.slas.monitor.record(self.now, route, result.is_ok().then(|| self.now.since(began)), until.is_none());
        let read = self.slas.reads.get_mut(&of)?;
        read.legs.retain(|leg| *leg != key);
        match result {
            Ok(success) => {
                let answers: Vec<_> =
                    success.receipts().iter().map(|receipt| (receipt.level, receipt.bound_ms)).collect();
                if let rank @ Some(_) = read.sla.rank_met(&answers, self.now.since(read.began)) {
                    self.operations.details(of).cheers = cheers;
                    self.end_sla_read(of, rank);
                    self.operations.finish(of, Ok(success));
                    return None;
                }
            }
            Err(failure @ Failure::Unavailable { .. }) => read.last_failure = Some(failure),
            Err(failure) => {
                self.finish(of, Err(failure));
                return None;
            }
        }
        if until.is_some() {
            self.advance(of);
        }
        None
    }

    /// Records that the operation has met `rank`, if it is a read under an SLA.
    fn end_sla_read(&mut self, key: Key, rank: Option<usize>) {
        let Some(SlaRead { sla, began, legs, .. }) = self.slas.reads.remove(&key) else { return };
        for leg in legs {
            if let Some(until) = self.slas.legs.get(&leg).and_then(|leg| leg.until) {
                self.slas.timers.push(until, leg);
            }
        }
        self.slas.counts.count(rank);
        self.operations.details(key).sla = Some(Box::new(SlaResult { sla, rank, elapsed: self.now.since(began) }));
    }

    /// Starts the next leg and returns its route, or else waits for the legs in flight, or else fails.
    fn advance(&mut self, key: Key) -> Option<Choice> {
        let read = &self.slas.reads[&key];
        let (elapsed, deadline) = (self.now.since(read.began), read.began.plus(read.sla.deadline()));
        let Some(choice) = self.best_route(read, read.next_rank, elapsed) else {
            match read.legs.last().copied() {
                Some(_) if self.now <= deadline => self.set_due(key, Now(deadline.0 + 1), usize::MAX),
                leg => {
                    let failure = read.last_failure.clone().or_else(|| Some(self.timed_out(leg?)));
                    let late = || Failure::Unavailable {
                        applied: Applied::No,
                        reason: Reason::Timeout,
                        missing: Vec::new(),
                        retry_after_ms: 0,
                    };
                    self.finish(key, Err(failure.unwrap_or_else(late)));
                }
            }
            return None;
        };
        // A strong read that is predicted to miss its own rank is worth waiting for until the rank that it will meet.
        let predicted =
            read.rank_at(choice.route.level, elapsed.saturating_add(choice.prediction.latency.unwrap_or_default()));
        let target = predicted.map_or(choice.rank, |rank| choice.rank.max(rank - 1));
        // The last rank stays in reserve even if it is the target, because this route may fail.
        let next_rank = (target + 1).min(read.sla.ranks().len() - 1).max(choice.rank + 1);
        let mut hedge_after = read.rank(target).latency();
        if let Some(hedge) = self.best_route(read, next_rank, elapsed).filter(|hedge| hedge.prediction.utility > 0.0) {
            let allowed = read.rank(hedge.rank).latency().min(self.options.request_timeout);
            let needed = hedge
                .prediction
                .latency
                .map_or(allowed / 2, |latency| latency.saturating_mul(2).saturating_add(HEDGE_MARGIN));
            hedge_after = hedge_after.min(allowed.saturating_sub(needed));
        }
        let (due, until) = (read.began.plus(hedge_after), self.now.plus(read.rank(target).latency() * OVERTIME));
        self.set_due(key, due, next_rank);
        self.start_leg(key, choice.route, Some(until));
        Some(choice)
    }

    fn set_due(&mut self, key: Key, due: Now, next_rank: usize) {
        let read = self.slas.reads.get_mut(&key).expect("the caller has seen it");
        (read.due, read.next_rank) = (due, next_rank);
        self.slas.timers.push(due, key);
    }

    /// Starts a leg on a route that could beat the `chosen` one, if one is due.
    fn explore(&mut self, key: Key, chosen: Choice) {
        let (read, expected) = (&self.slas.reads[&key], chosen.prediction.utility);
        let could_win =
            |choice: &Choice| choice.route != chosen.route && is_higher(read.rank(choice.rank).utility(), expected);
        let is_due = |Choice { route, .. }: &Choice| {
            self.slas
                .monitor
                .should_explore(self.now, *route, |latency| is_higher(read.utility_at(route.level, latency), expected))
        };
        let explored = self.choices(read, 0, Duration::ZERO).filter(could_win).find(is_due);
        if let Some(Choice { route, .. }) = explored
            && self.start_leg(key, route, None)
        {
            self.slas.monitor.begin_exploration(self.now, route);
        }
    }

    /// Returns whether the leg has started. Legs are admitted beyond the limit on parts, since hedges are needed most under load.
    fn start_leg(&mut self, of: Key, route: Route, until: Option<Now>) -> bool {
        let (key, read) = (self.operations.next_key(), self.slas.reads[&of].read);
        if self.parts.len() > 2 * PARTS_PER_OP * self.options.max_in_flight
            || self.begin_read(read, Some(route.level), None).is_err()
        {
            return false;
        }
        // Before anything is measured, the node that welcomed the client first is the best guess for the nearest.
        let is_first_try = route.shard.is_some() && route.level != Level::Strong && !self.slas.monitor.knows(route);
        let first = route.node.or_else(|| self.nodes.closest(self.options.home, None).filter(|_| is_first_try));
        if let (Some(node), &[part]) = (first.filter(|_| route.level != Level::Strong), self.operations.parts(key)) {
            self.parts.get_mut(part).expect("added just now").retries.follow(node);
        }
        self.slas.legs.insert(key, Leg { of, route, began: self.now, until });
        self.slas.reads.get_mut(&of).expect("seen just now").legs.push(key);
        true
    }

    /// The route with the highest expected utility among the ranks from `first_rank` on; of equal ones, the fastest.
    fn best_route(&self, read: &SlaRead, first_rank: usize, elapsed: Duration) -> Option<Choice> {
        self.choices(read, first_rank, elapsed).reduce(|best, next| {
            let (of_best, of_next) = (best.prediction, next.prediction);
            // If nothing is expected to work, the last rank says what to do.
            let is_faster = of_next.latency < of_best.latency || of_best.utility == 0.0 && next.rank > best.rank;
            if is_higher(of_next.utility, of_best.utility) || !is_higher(of_best.utility, of_next.utility) && is_faster
            {
                next
            } else {
                best
            }
        })
    }

    /// The routes of the ranks from `first_rank` on that can still be met.
    fn choices(&self, read: &SlaRead, first_rank: usize, elapsed: Duration) -> impl Iterator<Item = Choice> {
        let row = read.bucket.map(|bucket| self.routes.row(bucket));
        let ranks =
            read.sla.ranks().iter().enumerate().skip(first_rank).filter(move |(_, rank)| elapsed <= rank.latency());
        ranks.flat_map(move |(index, rank)| {
            let (level, is_strong) = (rank.level(), rank.level() == Level::Strong);
            // The route of a strong read names the leader, so that a new leader starts a new history.
            let usual = row.and_then(|row| row.leader).filter(|_| is_strong);
            let replicas =
                row.filter(|_| !is_strong).into_iter().flat_map(|row| row.voters.iter().chain(&row.standbys));
            let in_reach = move |node: &&_| self.nodes.latency(**node).is_some_and(|latency| latency <= rank.latency());
            [usual].into_iter().chain(replicas.filter(in_reach).map(|node| Some(*node))).map(move |node| {
                let route = Route { shard: row.map(|row| row.shard), node, level };
                let round_trip = node.and_then(|node| self.nodes.latency(node));
                let utility = |latency| read.utility_at(level, elapsed.saturating_add(latency));
                Choice { rank: index, route, prediction: self.slas.monitor.predict(route, round_trip, utility) }
            })
        })
    }
}

/// Compares utilities, of which predictions have rounding errors.
fn is_higher(utility: f64, than: f64) -> bool {
    utility > than * 1.001
}
