//! One replica: it owns all parts, and steps them in order. No part knows [`Replica`].
//!
//! | module | content |
//! |---|---|
//! | `requests` | clients' commands and reads, and orders for the directory |
//! | `apply` | applying chosen slots, and answering those who wait for them |
//! | `leadership` | elections, handover, and the leader's own proposals |
//! | `reconfiguration` | changes of the shard's members and quorums |
//! | `split_merge` | the replica's steps in a split or merge |
//! | `load` | how the load is spread over the buckets, for automatic splits |
//! | `checkpoint` | checkpoint progress, snapshots, log truncation and eviction |
//! | `subscriptions` | what the host needs to serve subscriptions |
//! | `sweep` | the leader's search for data to erase |
//! | `status` | what the host may ask about the replica |
//! | `invariants` | what holds after every step |

mod apply;
mod checkpoint;
mod invariants;
mod leadership;
mod load;
mod reconfiguration;
mod requests;
mod split_merge;
mod status;
mod subscriptions;
mod sweep;

use crate::context::StepContext;
use crate::cross_shard::{self, CrossShard, Outgoing, ShardMessage};
use crate::effect::{Effect, Effects};
use crate::exactly_once::Quotas;
use crate::log::Genesis;
use crate::log::log_clock::LogClock;
use crate::log::proposals::{Deferral, Proposals};
use crate::reads::Reads;
use crate::state::Restored;
use crate::state::machine::StateMachine;
use checkpoint::CheckpointProgress;
use leadership::Leadership;
use load::CommandMeter;
use paxos::{Configuration, Liveness, Message, NodeId, QuorumSystem, Recovered, Slot, Token, Value};
use placement::{ShardId, ShardInfo};
use primitives::Millis;
use reconfiguration::Reconfiguration;

/// One replica of one shard.
#[derive(Debug)]
pub struct Replica {
    paxos: paxos::Replica,
    machine: StateMachine,
    checkpoint: CheckpointProgress,
    leadership: Leadership,
    log_clock: LogClock,
    proposals: Proposals,
    quotas: Quotas,
    reconfiguration: Reconfiguration,
    reads: Reads,
    cross_shard: CrossShard,
    /// The shard that this leader has proposed to merge in.
    absorbing: Option<ShardId>,
    meter: Option<Box<CommandMeter>>,
    effects: Effects,
}

impl Replica {
    /// Starts a replica from its stores. It proposes `genesis` if it comes to lead an empty log. `quorum` is the shard's first quorum
    /// system.
    pub fn new(
        info: &ShardInfo,
        me: NodeId,
        genesis: Genesis,
        quorum: QuorumSystem,
        recovered: Recovered,
        restored: Option<Restored>,
    ) -> Self {
        debug_assert_eq!(recovered.applied, restored.as_ref().map_or(Slot::ZERO, |restored| restored.slot));
        let state = restored.map(|restored| restored.state).unwrap_or_default();
        let configuration = state.configuration().cloned().unwrap_or_else(|| Configuration::first(quorum));
        let recovered = Recovered { since: state.since(), ..recovered };
        let applied = recovered.applied;
        Self {
            paxos: paxos::Replica::new(me, configuration, recovered),
            cross_shard: CrossShard::new((me, info.shard), genesis.seed),
            machine: StateMachine::new((info.shard, me), genesis, state, applied),
            checkpoint: CheckpointProgress::at(applied),
            leadership: Leadership::default(),
            log_clock: LogClock::default(),
            proposals: Proposals::default(),
            quotas: Quotas::default(),
            reconfiguration: Reconfiguration::default(),
            reads: Reads::new(applied),
            absorbing: None,
            meter: None,
            effects: Effects::default(),
        }
    }

    /// Seeds the replica's hash tables with a number that clients cannot know. It affects nothing but speed.
    #[must_use]
    pub fn with_hash_seed(mut self, seed: u64) -> Self {
        self.machine.set_hash_seed(seed);
        self
    }

    /// Handles a message from another replica of this shard.
    pub fn handle_peer(&mut self, from: NodeId, configuration: u64, message: Message, liveness: &mut dyn Liveness) {
        self.paxos.handle_message(from, configuration, message, liveness);
    }

    /// Handles a message from another shard.
    pub fn handle_shard_message(&mut self, message: ShardMessage) {
        let (cross_shard, mut cx) = self.cross_shard();
        cross_shard.handle_message(message, &mut cx);
    }

    /// All records up to `token` are durable. Returns whether the replica needs a step. Most do not: the host holds a follower's
    /// acknowledgements, and a leader's own vote usually precedes the one that completes the majority.
    pub fn handle_persisted(&mut self, token: Token) -> bool {
        let (was_campaigning, chosen) = (self.paxos.is_campaigning(), self.paxos.chosen());
        self.paxos.handle_persisted(token);
        was_campaigning || self.paxos.chosen() > chosen
    }

    /// Takes the values that [`Effect::ReadLog`] asked for.
    pub fn handle_log_read(&mut self, to: NodeId, after: Slot, through: Slot, values: Vec<Value>) {
        self.paxos.handle_log_read(to, after, through, values);
    }

    /// Ends the replica's turn: proposes what has arrived, applies what is chosen, and answers. `wall` is the wall clock. `may_propose`
    /// is false while the disk is behind. `budget` is the number of fields that reads may still return in this turn.
    pub fn step(&mut self, wall: Millis, may_propose: bool, context: &StepContext<'_>, budget: &mut usize) {
        // Leadership is settled first: a deposed leader refuses its queue, and a successor can catch up only if nothing more is proposed.
        self.sync_leadership();
        self.hand_over(context.now);
        let may_propose = may_propose && !self.is_handing_over();

        self.propose_arrivals(wall, may_propose, context);
        self.apply();
        self.propose_follow_ups(wall, may_propose, context);
        self.log_clock.observe(context.now, self.state().log_time());

        // Reads and messages to other shards come after `apply`, because they wait for the slots and the events that it yields.
        self.serve_reads(context, budget);
        if let Some(game) = self.machine.game().filter(|_| self.leadership.leads()) {
            self.cross_shard.send_due(wall.max(self.machine.state().log_time()), game);
        }
        self.collect_paxos_effects();

        if cfg!(debug_assertions) {
            self.check_invariants(*budget);
        }
    }

    /// Lets the next step propose the deferred items.
    pub fn end_deferral(&mut self) {
        self.proposals.limit_deferral(Deferral::None);
    }

    /// The next effect to carry out.
    pub fn poll_effect(&mut self) -> Option<Effect> {
        self.effects.pop()
    }

    /// The next message to route to another shard.
    pub fn poll_shard_message(&mut self) -> Option<Outgoing> {
        self.cross_shard.poll_message(&self.machine)
    }

    /// Whether [`Replica::handle_retry`] has anything to resend.
    pub fn wants_retry(&self, alive: &dyn Fn(NodeId) -> bool) -> bool {
        self.paxos.wants_retry(alive)
            || self.leadership.leads()
                && self.machine.game().is_some_and(|game| self.cross_shard.has_unacknowledged(game))
            || self.awaited_merge().is_some()
    }

    /// Resends what may have been lost.
    pub fn handle_retry(&mut self, alive: &dyn Fn(NodeId) -> bool) {
        self.paxos.handle_retry(alive);
        let (cross_shard, mut cx) = self.cross_shard();
        cross_shard.retry(&mut cx);
    }

    /// Whether some voter has not been sent the commit watermark.
    pub fn wants_flush(&self, alive: &dyn Fn(NodeId) -> bool) -> bool {
        self.paxos.wants_flush(alive)
    }

    /// Sends those voters the commit watermark.
    pub fn flush_watermark(&mut self, alive: &dyn Fn(NodeId) -> bool) {
        self.paxos.flush_watermark(alive);
    }

    fn cross_shard(&mut self) -> (&mut CrossShard, cross_shard::Context<'_>) {
        let Self { paxos, machine, proposals, effects, cross_shard, leadership, .. } = self;
        (cross_shard, cross_shard::Context { paxos, machine, proposals, effects, leads: leadership.leads() })
    }

    /// Proposes what has arrived or become due since the last step. Everything is queued first, so that it shares a batch.
    fn propose_arrivals(&mut self, wall: Millis, may_propose: bool, context: &StepContext<'_>) {
        let (cross_shard, mut cx) = self.cross_shard();
        let missing = cross_shard.screen_deals(context.access, &mut cx);
        cross_shard.unblock(context.now, &mut cx);
        self.machine.load(missing, &mut self.effects);

        if may_propose {
            if self.state().frozen().is_none() {
                self.raise(context.cluster);
                self.adopt(context.rules);
                self.tick(context.now, wall);
            }
            self.propose(wall, context);
        }

        // A read that waits for a queued item now learns the item's slot, and one that waits for a quorum learns of its confirmation.
        self.reads.note_proposed(self.proposals.proposed());
        self.collect_paxos_effects();
    }

    /// Proposes what applying has made possible. It is not left to the next step, because there may be no input to cause one.
    fn propose_follow_ups(&mut self, wall: Millis, may_propose: bool, context: &StepContext<'_>) {
        // An applied slot may have ended the transaction that blocks an item, or changed a player's estate.
        let (cross_shard, mut cx) = self.cross_shard();
        cross_shard.unblock(context.now, &mut cx);
        cross_shard.report_estates(context.now, context.estate_rounds, &mut cx);

        // The feature level can be raised only once the genesis is applied, which may have happened just now.
        if may_propose && self.state().frozen().is_none() {
            self.raise(context.cluster);
        }
        // Applying has made room in the proposal window.
        if may_propose && self.has_queued() {
            self.propose(wall, context);
        }
    }

    /// Answers the reads that are ready. Watchers are woken first, because a woken watcher is served as a read.
    fn serve_reads(&mut self, context: &StepContext<'_>, budget: &mut usize) {
        self.reads.wake(context.now, &self.paxos, &self.machine, &mut self.effects);
        self.reads.serve(&mut self.paxos, &mut self.machine, context, budget, &mut self.effects);

        // Serving has found the reads that lack a lease. They share one confirmation, which a single voter gives itself at once.
        if self.paxos.ask_confirmation() {
            self.collect_paxos_effects();
            self.reads.serve(&mut self.paxos, &mut self.machine, context, budget, &mut self.effects);
        }
    }

    fn collect_paxos_effects(&mut self) {
        while let Some(effect) = self.paxos.poll_effect() {
            let effect = match effect {
                paxos::Effect::Persist { record, token } => Effect::Persist { record, token },
                paxos::Effect::Send { to, configuration, message, after } => {
                    Effect::Send { to, configuration, message, after }
                }
                paxos::Effect::WantSnapshot { from } => Effect::WantSnapshot { from },
                paxos::Effect::ReadLog { to, after, through } => Effect::ReadLog { to, after, through },
                paxos::Effect::ReadsConfirmed { round } => {
                    self.reads.confirm(round);
                    continue;
                }
            };
            self.effects.push(effect);
        }
    }
}

#[cfg(test)]
mod tests;
