//! Timers and queues for stepping a replica without new input: retries, waiting reads and a stalled disk.
//!
//! Invariant: a step clears every reason that no longer holds, so an idle cluster sets no timer.

use super::timers::Timers;
use crate::clock::{Micros, Mono};
use paxos::NodeId;
use placement::ShardId;
use shard::Replica;
use std::collections::BTreeSet;

/// How often the reads that wait for a proof of freshness are checked again.
const PROOF_RETRY_INTERVAL: Micros = Micros::from_ms(10);

/// One timer for a set of shards. The first shard to join the set starts it.
#[derive(Debug, Default)]
struct SharedTimer {
    shards: BTreeSet<ShardId>,
    at: Mono,
}

impl SharedTimer {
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

    fn take_due(&mut self, now: Mono) -> BTreeSet<ShardId> {
        if self.is_due(now) { std::mem::take(&mut self.shards) } else { BTreeSet::new() }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Schedule {
    retry_every: Micros,
    read_budget: usize,
    /// The number of retry rounds so far, by which retries rotate through the voters.
    rounds: usize,
    /// Shards with unacknowledged messages.
    retries: SharedTimer,
    /// Shards with reads that wait for a message from another node.
    proofs: SharedTimer,
    /// The deadlines of watchers, and of deferred and blocked items.
    deadlines: Timers,
    /// The deadlines of deferred items alone.
    deferrals: Timers,
    /// Shards with commands that wait for the disk to catch up.
    stalled: BTreeSet<ShardId>,
    /// Shards whose reads exceeded the last turn's budget. The next turn serves them round-robin from `next_read`.
    over_budget: BTreeSet<ShardId>,
    next_read: u32,
}

impl Schedule {
    pub fn new(retry_every: Micros, read_budget: usize) -> Self {
        Self { retry_every, read_budget, ..Self::default() }
    }

    /// Updates the timers of the stepped `replica`. `needs_retry` forces a retry that the replica itself does not ask for.
    pub fn note_step(
        &mut self,
        now: Mono,
        (shard, replica): (ShardId, &Replica),
        needs_retry: bool,
        is_reachable: &dyn Fn(NodeId) -> bool,
    ) {
        self.proofs.set(shard, replica.awaits_proof(), now.plus(PROOF_RETRY_INTERVAL));
        self.deadlines.set(shard, replica.next_step(now));
        self.deferrals.set(shard, replica.deferred_until(now));
        self.retries.set(shard, needs_retry || replica.wants_retry(is_reachable), now.plus(self.retry_every / 2));
    }

    /// Takes a shard whose deferral ends by this time.
    pub fn poll_deferred(&mut self, until: Mono) -> Option<ShardId> {
        self.deferrals.poll_due(until)
    }

    /// About how many fields reads may return in one turn.
    pub fn read_budget(&self) -> usize {
        self.read_budget
    }

    /// The budget ran out before all reads of `shard` were served. `had_budget` is false if an earlier shard had used it up.
    pub fn note_over_budget(&mut self, shard: ShardId, had_budget: bool) {
        self.over_budget.insert(shard);
        if had_budget {
            // The shards after this one got nothing.
            self.next_read = shard.0.wrapping_add(1);
        }
    }

    /// Whether the last turn's read budget ran out.
    pub fn is_over_read_budget(&self) -> bool {
        !self.over_budget.is_empty()
    }

    /// Takes the shards to be stepped first in this turn, in order.
    pub fn take_over_budget(&mut self) -> impl Iterator<Item = ShardId> + use<> {
        let mut over_budget = std::mem::take(&mut self.over_budget);
        let late = over_budget.split_off(&ShardId(self.next_read));
        late.into_iter().chain(over_budget)
    }

    /// The disk is behind, and `shard` has commands that wait for it.
    pub fn stall(&mut self, shard: ShardId) {
        self.stalled.insert(shard);
    }

    pub fn has_stalled(&self) -> bool {
        !self.stalled.is_empty()
    }

    /// The disk has caught up: takes the shards that may go on.
    pub fn take_stalled(&mut self) -> BTreeSet<ShardId> {
        std::mem::take(&mut self.stalled)
    }

    /// Takes the shards that retry in this round of probes. Their messages and the replies then need no frames of their own.
    pub fn take_retries(&mut self, now: Mono) -> BTreeSet<ShardId> {
        let due = self.retries.take_due(now);
        self.rounds = self.rounds.wrapping_add(usize::from(!due.is_empty()));
        due
    }

    pub fn rounds(&self) -> usize {
        self.rounds
    }

    /// Takes the shards whose waiting reads or items must be checked again.
    pub fn take_rechecks(&mut self, now: Mono) -> BTreeSet<ShardId> {
        let mut due = BTreeSet::new();
        if self.proofs.is_due(now) {
            self.proofs.at = now.plus(PROOF_RETRY_INTERVAL);
            due.clone_from(&self.proofs.shards);
        }
        due.extend(std::iter::from_fn(|| self.deadlines.poll_due(now)));
        due
    }

    pub fn awaiting_proof(&self) -> impl Iterator<Item = ShardId> + '_ {
        self.proofs.shards.iter().copied()
    }

    /// A shard with unacknowledged messages.
    pub fn retrying_shard(&self) -> Option<ShardId> {
        self.retries.shards.first().copied()
    }

    pub fn next_tick(&self) -> Option<Mono> {
        [self.proofs.next(), self.deadlines.next()].into_iter().flatten().min()
    }

    /// Whether `shard` waits in one of the queues.
    pub fn contains(&self, shard: ShardId) -> bool {
        let queues = [&self.retries.shards, &self.proofs.shards, &self.stalled, &self.over_budget];
        queues.iter().any(|shards| shards.contains(&shard))
    }

    pub fn forget(&mut self, shard: ShardId) {
        self.deadlines.set(shard, None);
        self.deferrals.set(shard, None);
        let timer = [&mut self.retries, &mut self.proofs].map(|timer| &mut timer.shards);
        for shards in timer.into_iter().chain([&mut self.stalled, &mut self.over_budget]) {
            shards.remove(&shard);
        }
    }
}
