//! Paces what leaders send to their followers.
//!
//! A small slot goes at once only to a quorum of the fastest voters (the *thrifty* mode of Moraru and others, SOSP 2013). A
//! *spare* voter gets it with the next frame or the next *flush*, and usually learns from the same message that it is chosen. A flush also
//! sends the commit watermarks that no Accept has carried. Messages are only delayed, so safety does not depend on this module.

use crate::clock::{MS, Micros, Mono};
use crate::outbox::Outbox;
use crate::period::Period;
use crate::replicas::Replicas;
use crate::voter_ranking::VoterRanking;
use pacing::Budget;
use paxos::{Message, NodeId, Slot, Value};
use placement::ShardId;
use shard::Replica;
use std::collections::{BTreeSet, VecDeque};

/// A larger slot is worth its own frame and sync.
const MAX_DEFERRED_BYTES: usize = 4 << 10;

/// A deferred Accept, which leaves `at` this time unless its slot is chosen by then.
#[derive(Debug)]
struct Hedge {
    at: Mono,
    shard: ShardId,
    slot: Slot,
    to: NodeId,
}

#[derive(Debug, Default)]
pub(crate) struct Replication {
    /// In the order of their times.
    hedges: VecDeque<Hedge>,
    /// The shards whose watermark is not known to every member.
    unflushed: BTreeSet<ShardId>,
    ranking: VoterRanking,
    next_flush: Option<Mono>,
    /// The peers that have had that flush ahead of its time.
    flushed_early: Vec<NodeId>,
    budget: Budget,
}

impl Replication {
    /// Returns whether `message` may wait for the next flush. If so, it gets a hedge.
    pub fn try_defer(
        &mut self,
        now: Mono,
        (shard, leader): (ShardId, &Replica),
        to: NodeId,
        message: &Message,
    ) -> bool {
        let Message::Accept { at: slot, values, .. } = message else { return false };
        self.budget.charge(now.0 / MS.0, 1);
        if leader.paxos().quorum().contains(to) && self.ranking.needs_race(*slot, to) {
            self.ranking.begin_race(shard, *slot);
            return false;
        }

        let is_deferred = matches!(&values[..], [Value::Command(batch)] if batch.len() <= MAX_DEFERRED_BYTES)
            && self.ranking.is_spare(leader.paxos(), to)
            && !leader.is_handing_over();

        if is_deferred {
            self.hedges.push_back(Hedge { at: now.plus(Micros::from_ms(pacing::HEDGE_MS)), shard, slot: *slot, to });
        }
        is_deferred
    }

    pub fn note_step(&mut self, shard: ShardId, wants_flush: bool) {
        if wants_flush {
            self.unflushed.insert(shard);
        } else {
            self.unflushed.remove(&shard);
        }
    }

    /// Sends the watermarks that the `receivers` lack.
    pub fn send_watermarks(&self, receivers: &dyn Fn(NodeId) -> bool, replicas: &mut Replicas) {
        for shard in &self.unflushed {
            if let Some(leader) = replicas.touch_if(*shard, |leader| leader.wants_flush(receivers)) {
                leader.flush_watermark(receivers);
            }
        }
    }

    pub fn flush_if_due(
        &mut self,
        now: Mono,
        is_reachable: &dyn Fn(NodeId) -> bool,
        replicas: &mut Replicas,
        outbox: &mut Outbox,
    ) {
        if self.next_flush.take_if(|at| *at <= now).is_none() {
            return;
        }

        let flushed = std::mem::take(&mut self.flushed_early);
        let is_owed = |node| !flushed.contains(&node);
        self.send_watermarks(&|node| is_owed(node) && is_reachable(node), replicas);
        self.unflushed.retain(|shard| replicas.get(*shard).is_some_and(|leader| leader.wants_flush(is_reachable)));
        outbox.release_deferred(is_owed);
    }

    /// Flushes to the peers that get a frame in this turn anyway. The others get this turn's slots once those are chosen, and then need
    /// neither a sync nor a frame to acknowledge them.
    pub fn flush_early(&mut self, replicas: &mut Replicas, outbox: &Outbox) {
        if self.next_flush.is_some() {
            self.flushed_early = outbox.urgent_peers().collect();
            self.send_watermarks(&|node| self.flushed_early.contains(&node), replicas);
        }
    }

    /// Releases the Accepts whose hedges are due, and schedules the next flush.
    pub fn finish_turn(&mut self, now: Mono, period: &Period, replicas: &Replicas, outbox: &mut Outbox) {
        self.ranking.finish_races(replicas);

        while let Some(hedge) = self.hedges.front() {
            let is_open = replicas.get(hedge.shard).is_some_and(|leader| leader.paxos().chosen() < hedge.slot);
            if is_open && outbox.defers(hedge.to, hedge.shard) {
                if now < hedge.at {
                    break;
                }
                outbox.release_deferred(|node| node == hedge.to);
                self.ranking.begin_race(hedge.shard, hedge.slot);
            }
            self.hedges.pop_front();
        }

        if self.unflushed.is_empty() && !outbox.has_deferred() {
            self.next_flush = None;
            self.flushed_early.clear();
        } else if self.budget.is_exhausted(now.0 / MS.0) {
            self.next_flush.get_or_insert(period.background_round());
        } else {
            self.next_flush.get_or_insert(now.plus(Micros::from_ms(pacing::QUIET_FLUSH_MS)));
        }
    }

    pub fn next_tick(&self) -> Option<Mono> {
        self.hedges.front().map(|hedge| hedge.at).into_iter().chain(self.next_flush).min()
    }
}
