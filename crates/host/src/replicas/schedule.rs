//! When, and why, a replica is stepped although nothing has arrived for it.
//!
//! Invariant: once a replica has been stepped, only the reasons that still hold remain here; so an idle cluster sets no timer.

use super::timers::Timers;
use crate::clock::{Micros, Mono};
use paxos::NodeId;
use placement::ShardId;
use shard::Replica;
use std::collections::BTreeSet;

/// A watermark that no Accept has carried is sent by itself after this.
const WATERMARK_FLUSH_DELAY: Micros = Micros::from_ms(5);
/// How often reads that wait for news from other nodes are tried again.
const PROOF_RETRY_INTERVAL: Micros = Micros::from_ms(25);

/// Shards that share one timer, which the first of them sets.
#[derive(Debug, Default)]
struct Together {
    shards: BTreeSet<ShardId>,
    at: Mono,
}

impl Together {
    fn set(&mut self, shard: ShardId, waits: bool, at: Mono) {
        if !waits {
            self.shards.remove(&shard);
            return;
        }
        if self.shards.is_empty() {
            self.at = at;
        }
        self.shards.insert(shard);
    }

    fn next(&self) -> Option<Mono> {
        (!self.shards.is_empty()).then_some(self.at)
    }

    fn is_due(&self, now: Mono) -> bool {
        self.next().is_some_and(|at| now >= at)
    }

    /// Takes the shards if their time has come.
    fn take_due(&mut self, now: Mono) -> BTreeSet<ShardId> {
        if self.is_due(now) { std::mem::take(&mut self.shards) } else { BTreeSet::new() }
    }
}

/// See the module.
#[derive(Debug)]
pub(crate) struct Schedule {
    retry_every: Micros,
    read_budget: usize,
    /// How many rounds of retries there were; this makes retries try the voters in turn.
    rounds: usize,
    /// Shards with messages that were not acknowledged and must be repeated.
    retries: Together,
    /// Shards whose watermark is not known to every voter.
    flushes: Together,
    /// Shards with reads that wait for news from other nodes.
    proofs: Together,
    /// Shards with watchers or with something that was put off, and when the first of these is due.
    watches: Timers,
    /// Shards with commands that wait for the disk to catch up.
    stalled: BTreeSet<ShardId>,
    /// Shards with reads for which the last turn had no room; the next turn begins at `next_read`.
    unread: BTreeSet<ShardId>,
    next_read: ShardId,
}

impl Schedule {
    /// Messages that are not acknowledged are repeated after this interval.
    pub fn new(retry_every: Micros, read_budget: usize) -> Self {
        Self {
            retry_every,
            read_budget,
            rounds: 0,
            retries: Together::default(),
            flushes: Together::default(),
            proofs: Together::default(),
            watches: Timers::default(),
            stalled: BTreeSet::new(),
            unread: BTreeSet::new(),
            next_read: ShardId(0),
        }
    }

    /// `replica` has been stepped. `unsettled` forces a retry, even if the replica itself asks for none.
    pub fn note_step(
        &mut self,
        now: Mono,
        (shard, replica): (ShardId, &Replica),
        unsettled: bool,
        hears: &dyn Fn(NodeId) -> bool,
    ) {
        self.proofs.set(shard, replica.awaits_proof(), now.plus(PROOF_RETRY_INTERVAL));
        self.watches.set(shard, replica.next_step(now));
        self.retries.set(shard, unsettled || replica.wants_retry(hears), now.plus(self.retry_every));
        self.flushes.set(shard, replica.wants_flush(hears), now.plus(WATERMARK_FLUSH_DELAY));
    }

    /// About how many fields reads may return in one turn.
    pub fn read_budget(&self) -> usize {
        self.read_budget
    }

    /// The turn had no room for all reads of `shard`; `had_room` means that there was room for some of them.
    pub fn cut_short(&mut self, shard: ShardId, had_room: bool) {
        self.unread.insert(shard);
        if had_room {
            // The shards after this one got nothing.
            self.next_read = ShardId(shard.0.wrapping_add(1));
        }
    }

    /// Whether the last turn had no room for all reads, so that the next one should follow at once.
    pub fn is_cut_short(&self) -> bool {
        !self.unread.is_empty()
    }

    /// Takes the shards to be stepped first in this turn, in order.
    pub fn take_unread(&mut self) -> impl Iterator<Item = ShardId> + use<> {
        let mut unread = std::mem::take(&mut self.unread);
        let late = unread.split_off(&self.next_read);
        late.into_iter().chain(unread)
    }

    /// The disk is behind, and `shard` has commands that wait for it.
    pub fn stall(&mut self, shard: ShardId) {
        self.stalled.insert(shard);
    }

    /// The disk has caught up: takes the shards that may go on.
    pub fn take_stalled(&mut self) -> BTreeSet<ShardId> {
        std::mem::take(&mut self.stalled)
    }

    /// Takes the shards that must repeat messages now.
    pub fn take_retries(&mut self, now: Mono) -> BTreeSet<ShardId> {
        let due = self.retries.take_due(now);
        self.rounds = self.rounds.wrapping_add(usize::from(!due.is_empty()));
        due
    }

    /// How many rounds of retries there were.
    pub fn rounds(&self) -> usize {
        self.rounds
    }

    /// Takes the shards that must send their watermark now.
    pub fn take_flushes(&mut self, now: Mono) -> BTreeSet<ShardId> {
        self.flushes.take_due(now)
    }

    /// Takes the shards that only check again what waits.
    pub fn take_looks(&mut self, now: Mono) -> BTreeSet<ShardId> {
        let mut due = BTreeSet::new();
        if self.proofs.is_due(now) {
            self.proofs.at = now.plus(PROOF_RETRY_INTERVAL);
            due.clone_from(&self.proofs.shards);
        }
        due.extend(std::iter::from_fn(|| self.watches.poll_due(now)));
        due
    }

    /// The shards whose reads wait for news from other nodes.
    pub fn awaiting(&self) -> impl Iterator<Item = ShardId> + '_ {
        self.proofs.shards.iter().copied()
    }

    /// A shard that repeats messages until they are acknowledged.
    pub fn restless(&self) -> Option<ShardId> {
        self.retries.shards.first().copied()
    }

    /// When the next timer is due.
    pub fn next_tick(&self) -> Option<Mono> {
        [self.retries.next(), self.flushes.next(), self.proofs.next(), self.watches.next()].into_iter().flatten().min()
    }

    /// The node has left `shard`.
    pub fn forget(&mut self, shard: ShardId) {
        self.watches.set(shard, None);
        let together = [&mut self.retries, &mut self.flushes, &mut self.proofs].map(|together| &mut together.shards);
        for shards in together.into_iter().chain([&mut self.stalled, &mut self.unread]) {
            shards.remove(&shard);
        }
    }
}
