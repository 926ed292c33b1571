//! Applies chosen slots, passes their events to the parts that follow the state, and answers those who wait for the results.

use super::Replica;
use crate::effect::{Effect, Origin};
use crate::game::{Outcome, Output};
use crate::log::Item;
use crate::log::proposals::Waiter;
use crate::refusals::{MOVED, OVERLOADED};
use crate::state::machine::{Chosen, Next};
use crate::state::{Applied, ItemResult};
use paxos::{Slot, Value};
use placement::directory::HOME;
use wire::{AnswerBody, DirectoryAnswer, OrderError, Refusal};

impl Replica {
    /// The bytes of the chosen slots that have yet to be applied: a measure of the work for [`Replica::apply_ahead`].
    pub fn unapplied_bytes(&self) -> usize {
        self.paxos.undelivered().map(Value::len).sum()
    }

    /// Does the bulk of the next [`Replica::step`], which must follow in the same turn. It needs nothing but the replica, so the host may
    /// call it for many replicas in parallel.
    ///
    /// It applies only the game's inputs. Changes of the ballot, the configuration or the range are left to the step, because the host
    /// must react to those before it steps another replica.
    pub fn apply_ahead(&mut self) {
        if self.has_new_ballot() || self.checkpoint.is_installing() || self.machine.is_holding() {
            return;
        }
        self.collect_paxos_effects();
        while matches!(self.paxos.undelivered().next(), Some(Value::Command(_)))
            && let Some(Next::Batch(chosen)) =
                self.machine.next(&mut self.paxos, &mut self.proposals, &mut self.effects)
        {
            if !chosen.batch.items.iter().all(|item| item.input().is_some() || matches!(item, Item::Causes(_))) {
                return self.machine.hold(chosen);
            }
            self.apply_batch(&chosen);
        }
    }

    /// Applies what is chosen, until a chunk is missing.
    pub(super) fn apply(&mut self) {
        while !self.checkpoint.is_installing()
            && let Some(next) = self.machine.next(&mut self.paxos, &mut self.proposals, &mut self.effects)
        {
            match next {
                Next::Batch(chosen) => self.apply_batch(&chosen),
                Next::Reconfigured(slot) => {
                    if let Some(origin) = self.reconfiguration.finish(slot) {
                        self.effects.answer(origin, AnswerBody::Changed);
                    }
                }
            }
        }
    }

    /// Applies one batch, shows its events to the parts that follow the state, and answers its waiters.
    fn apply_batch(&mut self, chosen: &Chosen) {
        // The batch may change the shard's range, so these are read first.
        let last_bucket = self.machine.buckets().1;
        let holds_directory = self.machine.holds(HOME);
        let slot = chosen.slot;
        debug_assert!(slot <= self.paxos.chosen(), "slot {slot} is applied before it is chosen");
        debug_assert!(!self.is_installing(), "slot {slot} is applied to a state that is being replaced");
        let Applied { results, events } = self.machine.apply(chosen);
        debug_assert_eq!(results.len(), chosen.batch.items.len(), "each item of slot {slot} has a result");

        // Only a leader reports orders and talks to other shards. Every replica serves reads and subscriptions.
        if self.leadership.leads() {
            for (item, result) in chosen.batch.items.iter().zip(&results).filter(|_| holds_directory) {
                if let (Item::Order(order), ItemResult::Ordered(Ok(job))) = (item, result) {
                    self.effects.push(Effect::OrderApplied { order: order.clone(), job: *job });
                }
            }
            let (cross_shard, mut cx) = self.cross_shard();
            cross_shard.note_chosen(&chosen.batch.items);
            cross_shard.observe(&events, &mut cx);
        }
        self.reads.observe(slot, &events);
        self.notify_subscribers(&events);

        match self.proposals.finish(slot) {
            Some((ours, waiters)) if ours == chosen.bytes => {
                debug_assert!(waiters.len() <= results.len(), "a waiter of slot {slot} would get no answer");
                for ((waiter, result), item) in waiters.into_iter().zip(results).zip(&chosen.batch.items) {
                    self.reply(waiter, item, result);
                }
            }
            // Another leader's batch was chosen in this slot.
            Some((_, waiters)) => Waiter::refuse_all(waiters, &Refusal::Deposed, &mut self.effects),
            None => {}
        }

        // A freeze refuses everything in flight, so the waiters of this batch must have their answers by now.
        if self.machine.buckets().1 != last_bucket || self.state().frozen() == Some(slot) {
            self.note_range_change(slot);
        }
    }

    fn reply(&mut self, waiter: Waiter, item: &Item, result: ItemResult) {
        match waiter {
            Waiter::Client(origin) => self.reply_to_client(origin, result),
            Waiter::Shard(sender) => {
                if let ItemResult::Output(output) = result {
                    self.cross_shard.reply(sender, item, output, &self.machine);
                }
            }
            Waiter::Outbox(node) => {
                if let ItemResult::Output(Output::Cheered(cheer, count)) = result {
                    self.confirm_cheer(node, cheer, count);
                }
            }
            Waiter::Controller => self.effects.push(Effect::OrderFinished),
            Waiter::Nobody => {}
        }
    }

    fn reply_to_client(&mut self, origin: Origin, result: ItemResult) {
        match result {
            ItemResult::Output(Output::Outcome(outcome)) => {
                if let Outcome::UnderWay(errand) = outcome {
                    self.cross_shard.note_begun_here(errand, self.machine.game());
                }
                self.answer(origin, outcome, &[]);
            }
            // A later retry finds the outcome in the journal, and learns that it is a repeat.
            ItemResult::Output(Output::Acted(acted)) if acted.is_under_way() => self.effects.refuse(origin, OVERLOADED),
            ItemResult::Output(Output::Acted(acted)) => {
                self.effects.answer(origin, AnswerBody::Acted(acted, self.machine.strong_receipt()));
            }
            ItemResult::Repeated(outcome, decided_at) => self.answer(origin, outcome, &decided_at),
            ItemResult::Refused(refusal) => self.effects.refuse(origin, refusal),
            ItemResult::Ordered(Ok(job)) => {
                self.effects.answer(origin, AnswerBody::Directory(Box::new(DirectoryAnswer::Done(job))));
            }
            ItemResult::Ordered(Err(OrderError::Conflict)) => self.effects.refuse(origin, OVERLOADED),
            ItemResult::Ordered(Err(error)) => {
                self.effects.refuse(origin, Refusal::CannotChange { reason: error.to_string() });
            }
            // No client sends such an item.
            ItemResult::Output(
                Output::Received(_) | Output::Indexed | Output::Ran(_) | Output::Cheered(..) | Output::Nothing,
            )
            | ItemResult::Internal => {}
        }
    }

    /// The shard was split, merged or frozen at `slot`, so whatever waits here may now belong to another shard.
    fn note_range_change(&mut self, slot: Slot) {
        self.absorbing = None;
        self.reads.restart(slot);
        self.cross_shard.refuse_blocked(&MOVED, &mut self.effects);
        if self.state().frozen().is_some() {
            let waiters = self.proposals.clear_queue().chain(self.proposals.abandon());
            Waiter::refuse_all(waiters, &MOVED, &mut self.effects);
        }
        self.cross_shard.reset(self.leadership.leads(), &mut self.effects);
    }
}
