//! Everything that crosses shards: one outbox addressed by bucket, with payments, errands and transactions on top.
//!
//! The game's replicated state records what is owed and what has been done, and deduplicates what arrives. This module holds only a
//! leader's volatile state: what it has sent, what it has queued, and which clients wait. Delivery is at least once, and a new leader
//! resends everything that is unacknowledged.
//!
//! | module | content |
//! |---|---|
//! | `outbox` | messages between shards, and their addresses |
//! | `causes` | the slots of other shards that the next batch depends on |
//! | `payments` | acorns from a field's shard to a wallet's |
//! | `estates` | reports from a field's shard to its owner's estate index |
//! | `errands` | requests from a wallet's shard to another, and their reports |
//! | `transactions` | the atomic commit of a trade, made of errands |
//! | `deals` | errands that wait for the leader's verdict on a ban |
//! | `blocked` | items that wait for a prepared transaction |

mod blocked;
mod causes;
mod deals;
mod errands;
mod estates;
mod outbox;
mod payments;
mod transactions;

pub use estates::ESTATE_INTERVAL;
pub use outbox::{Destination, Outgoing, ShardMessage};

use crate::clock::Mono;
use crate::context::EstateRounds;
use crate::effect::{Effects, Origin, ReplicaAddress};
use crate::game::{
    Errand, ErrandId, Event, FieldChange, Game, Input, LazyPage, Outcome, Output, Payment, Report, ShardSlot,
};
use crate::log::Item;
use crate::log::proposals::{Deferral, Proposals, Waiter};
use crate::state::State;
use crate::state::machine::StateMachine;
use blocked::Blocked;
use causes::PendingCauses;
use deals::Deals;
use errands::Errands;
use estates::Estates;
use outbox::Outbox;
use payments::Payments;
use primitives::{AccessList, FeatureLevel, Millis, WorldSeed};
use std::collections::BTreeSet;
use transactions::Transactions;
use wire::{Receipt, Refusal};

/// The parts of a replica that [`CrossShard`] borrows.
pub(crate) struct Context<'a> {
    pub paxos: &'a paxos::Replica,
    pub machine: &'a StateMachine,
    pub proposals: &'a mut Proposals,
    pub effects: &'a mut Effects,
    /// Whether the replica leads, and has reset its volatile state for this ballot.
    pub leads: bool,
}

/// A replica's traffic with other shards.
#[derive(Debug)]
pub(crate) struct CrossShard {
    outbox: Outbox,
    causes: PendingCauses,
    payments: Payments,
    estates: Estates,
    errands: Errands,
    transactions: Transactions,
    deals: Deals,
    blocked: Blocked,
}

/// Messages from other shards. One that cannot be handled now is dropped, and its sender retries.
impl CrossShard {
    pub fn handle_message(&mut self, message: ShardMessage, cx: &mut Context<'_>) {
        if cx.paxos.is_leader() {
            self.causes.note(message.causes().filter(|(shard, _)| *shard != cx.machine.shard()));
        }
        match message {
            ShardMessage::Payment { sender, payment, .. } => self.handle_payment(sender, payment, cx),
            ShardMessage::PaymentAck { bucket, player, seq, .. } => {
                if cx.paxos.is_leader() {
                    self.payments.accept_ack((bucket, player), seq);
                }
            }
            ShardMessage::Errand { sender, errand, .. } => self.handle_errand(sender, errand, cx),
            ShardMessage::Report { report, receipt } => self.handle_report(report, receipt, cx),
            ShardMessage::Estates { sender, reports } => {
                self.estates.handle_reports(sender, reports, &mut self.outbox, cx);
            }
            ShardMessage::EstateAcks(mut reports) => {
                reports.retain(|report| cx.leads && cx.machine.owns(Input::EstateAck(report)));
                self.estates.handle_acks(reports);
            }
        }
    }

    fn handle_payment(&mut self, sender: ReplicaAddress, payment: Payment, cx: &mut Context<'_>) {
        if !cx.machine.owns(Input::Payment(&payment)) {
            return;
        }
        if cx.machine.game().is_some_and(|game| game.has_received(&payment)) {
            self.outbox.acknowledge(sender, payment);
        } else if cx.paxos.is_leader() && cx.proposals.has_room() && self.payments.accept(&payment) {
            cx.proposals.defer(Item::Receive(payment), Waiter::Shard(sender), Deferral::Awaited);
        }
    }

    fn handle_errand(&mut self, sender: ReplicaAddress, errand: Box<Errand>, cx: &mut Context<'_>) {
        let input = Input::Errand(&errand);
        if !cx.machine.owns(input) {
            return;
        }
        // Shards reach a feature level at different times.
        let is_readable = cx.machine.state().level() >= input.since();
        let has_room = cx.proposals.has_room() && self.deals.has_room();
        if let Some(report) = cx.machine.game().and_then(|game| game.report_of(&errand)) {
            self.outbox.report(sender, report, cx.machine.strong_receipt());
        } else if cx.leads && is_readable && has_room && self.errands.accept(errand.id) {
            if errand.chore.is_deal() && cx.machine.state().level() >= FeatureLevel::FOURTH {
                self.deals.add((errand, sender));
            } else {
                self.submit(Item::Errand(errand), Waiter::Shard(sender), cx);
            }
        }
    }

    /// Queues the errands that have a verdict, and returns the pages for which the others wait.
    pub fn screen_deals(&mut self, access: Option<&AccessList>, cx: &mut Context<'_>) -> BTreeSet<LazyPage> {
        let Some(game) = cx.machine.game().filter(|_| !self.deals.is_empty()) else { return BTreeSet::new() };
        let (screened, missing) = self.deals.screen(game, access);
        for (errand, sender) in screened {
            self.submit(Item::Errand(errand), Waiter::Shard(sender), cx);
        }
        missing
    }

    fn handle_report(&mut self, report: Box<Report>, receipt: Receipt, cx: &mut Context<'_>) {
        let (id, decided_at) = (report.id, (receipt.shard, receipt.slot));
        let Some(game) = cx.machine.game().filter(|_| cx.leads) else { return };
        // The report may come from a shard at a higher feature level. It is sent again until this log has caught up.
        if !game.awaits_report(id) && !self.errands.was_sent_early(id) || cx.machine.state().level() < report.since() {
            return;
        }
        // The other shard has decided the outcome, so the client need not wait until the report is in this log.
        let outcome = game.early_outcome(&report);
        if let Some(outcome) = &outcome {
            self.answer_waiting(id, outcome, &[decided_at], cx);
        }
        let succeeded = !matches!(report.outcome, Outcome::Rejected(_));
        if !cx.proposals.has_room() || !self.errands.accept_report(id, succeeded.then_some(decided_at)) {
            return;
        }
        // An offer's next errand, or a client, waits until such a report is applied.
        let is_urgent = report.is_awaited() || !succeeded && outcome.is_none();
        let item = Item::Report(report, receipt.shard, receipt.slot);
        let transaction = game.transaction_of(id).filter(|transaction| self.transactions.began_here(*transaction));
        if let Some(transaction) = transaction
            && let Some(commit) = game.commit(id, |vote| self.errands.succeeded_at(vote))
        {
            self.errands.send_early(commit.errands, &commit.votes, &mut self.outbox);
            self.answer_waiting(transaction, &commit.outcome, &commit.votes, cx);
            cx.proposals.queue_announced(item);
        } else if is_urgent {
            cx.proposals.queue(item, Waiter::Nobody);
        } else {
            cx.proposals.defer(item, Waiter::Nobody, Deferral::Awaited);
        }
    }
}

/// What a leader applies.
impl CrossShard {
    /// These items are chosen. A duplicate of one of them may be queued again, since the item may be refused.
    pub fn note_chosen(&mut self, items: &[Item]) {
        for input in items.iter().filter_map(Item::input) {
            match input {
                Input::Payment(payment) => self.payments.note_chosen(payment),
                Input::PaymentAck(bucket, player, seq) => self.payments.note_ack_chosen((bucket, *player), seq),
                Input::Errand(errand) => self.errands.note_chosen(errand.id),
                Input::Report(report, _) => self.errands.note_report_chosen(report.id),
                Input::Estate(_)
                | Input::Estates(_)
                | Input::EstateAck(_)
                | Input::EstateAcks(_)
                | Input::Backfill(_) => self.estates.note_chosen(input),
                Input::Write(_) | Input::Abort(_) => {}
            }
        }
    }

    pub fn observe(&mut self, events: &[Event], cx: &mut Context<'_>) {
        for event in events {
            match event {
                Event::FieldChanged(FieldChange { field, shift: Some(_) }) => self.estates.note_changed(field.chunk()),
                Event::FieldChanged(_) | Event::Cheered(_) | Event::DocumentsChanged(_) | Event::RecordChanged(_) => {}
                Event::PaymentDue(debt) => {
                    self.payments.mark_due(*debt);
                    if self.payments.is_acknowledged(*debt) {
                        cx.proposals.limit_deferral(Deferral::Awaited);
                    }
                }
                Event::ErrandsBegun(first) => self.errands.mark_due(*first),
                Event::CommandEnded(ended) => {
                    self.transactions.end(ended.errand);
                    self.answer_waiting(ended.errand, &ended.outcome, &ended.decided_at, cx);
                }
            }
        }
    }

    /// Replies to the shard whose `item` was applied with this `output`.
    pub fn reply(&mut self, sender: ReplicaAddress, item: &Item, output: Output, machine: &StateMachine) {
        match output {
            Output::Received(payment) => self.outbox.acknowledge(sender, payment),
            Output::Indexed => {
                let reports = item.input().map(Input::estate_reports).unwrap_or_default();
                self.outbox.acknowledge_estates(sender, reports.to_vec());
            }
            Output::Ran(run) => self.outbox.report(sender, run.report, machine.strong_receipt()),
            Output::Outcome(_) | Output::Cheered(..) | Output::Acted(_) | Output::Nothing => {}
        }
    }

    /// A command that this leader proposed has begun `errand`, which may be a transaction.
    pub fn note_begun_here(&mut self, errand: ErrandId, game: Option<&Game>) {
        if game.is_some_and(|game| game.lacks_votes(errand, |_| false)) {
            self.transactions.begin(errand);
        }
    }

    /// Answers the client when `errand` has its outcome.
    pub fn await_outcome(&mut self, errand: ErrandId, origin: Origin) {
        self.errands.add_client(errand, origin);
    }

    fn answer_waiting(&mut self, errand: ErrandId, outcome: &Outcome, decided_at: &[ShardSlot], cx: &mut Context<'_>) {
        for origin in self.errands.take_clients(errand) {
            cx.effects.answer(origin, cx.machine.answer(outcome.clone(), decided_at));
        }
    }
}

/// Items that wait for a prepared transaction, or for the next round of acknowledgements.
impl CrossShard {
    /// Queues an item for the next batch, unless it should wait for a transaction first.
    pub fn submit(&mut self, item: Item, waiter: Waiter, cx: &mut Context<'_>) {
        if self.blocked.has_room() && is_blocked(&item, cx) {
            self.blocked.add(item, waiter);
        } else {
            cx.proposals.queue(item, waiter);
        }
    }

    /// Queues the items that need not wait any longer.
    pub fn unblock(&mut self, now: Mono, cx: &mut Context<'_>) {
        if self.payments.next_ack_round().is_some_and(|at| at <= now) {
            self.queue_acks(now, cx);
        }
        for (item, waiter) in self.blocked.take_ready(now, |item| is_blocked(item, cx)) {
            cx.proposals.queue(item, waiter);
        }
    }

    /// Queues the acknowledgements of payments that are held for the next round.
    pub fn queue_acks(&mut self, now: Mono, cx: &mut Context<'_>) {
        for (debt @ (bucket, player), seq) in self.payments.take_acks(now, cx.proposals.room()) {
            let is_awaited = cx.machine.game().is_some_and(|game| game.is_accruing(debt));
            let deferral = if is_awaited { Deferral::Awaited } else { Deferral::Unawaited };
            cx.proposals.defer(Item::PaymentAck { bucket, player, seq }, Waiter::Nobody, deferral);
        }
    }

    pub fn refuse_blocked(&mut self, refusal: &Refusal, effects: &mut Effects) {
        Waiter::refuse_all(self.blocked.clear(), refusal, effects);
    }

    pub fn blocked(&self) -> usize {
        self.blocked.len()
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        [self.blocked.next_deadline(), self.payments.next_ack_round(), self.estates.next_round()]
            .into_iter()
            .flatten()
            .min()
    }
}

fn is_blocked(item: &Item, cx: &Context<'_>) -> bool {
    let is_complete = || cx.paxos.settled().is_some();
    cx.machine.game().zip(item.input()).is_some_and(|(game, input)| game.is_blocked(input, is_complete))
}

/// Sending and retrying.
impl CrossShard {
    pub fn new(address: ReplicaAddress, seed: WorldSeed) -> Self {
        let (causes, payments, estates, errands, transactions, deals, blocked) = Default::default();
        Self { outbox: Outbox::new(address, seed), causes, payments, estates, errands, transactions, deals, blocked }
    }

    /// Discards the volatile state, because the leader or the shard's range has changed.
    pub fn reset(&mut self, leads: bool, effects: &mut Effects) {
        (self.payments, self.transactions) = (Payments::new(leads), Transactions::default());
        (self.estates, self.deals) = (Estates::default(), Deals::default());
        for origin in std::mem::replace(&mut self.errands, Errands::new(leads)).into_clients() {
            // The client's retry gets the outcome.
            effects.refuse(origin, Refusal::Deposed);
        }
    }

    /// Puts the payments and errands that are due into the outbox.
    pub fn send_due(&mut self, now: Millis, game: &Game) {
        self.payments.send_due(game, &mut self.outbox);
        self.errands.send_due(now, game, &mut self.outbox);
    }

    /// Runs the round of reports to the estate index if it is due, and schedules the next if the shard owes any.
    pub fn report_estates(&mut self, now: Mono, rounds: Option<EstateRounds<'_>>, cx: &mut Context<'_>) {
        let state = cx.machine.state();
        // A new leader that is still applying would repeat reports whose tombstones may have expired.
        let is_current = cx.leads && cx.paxos.inherited().is_some_and(|slot| slot <= cx.machine.applied());
        let may_report = is_current && state.level() >= FeatureLevel::FOURTH && state.frozen().is_none();
        let Some(rounds) = rounds.filter(|_| may_report) else { return self.estates.cancel_round() };

        if self.estates.next_round().is_some_and(|at| at <= now) {
            self.estates.run_round(now, rounds.map, &mut self.outbox, cx);
        }
        if state.game().is_some_and(Game::owes_estate_reports) {
            self.estates.schedule(now, rounds.interval);
        }
    }

    pub fn poll_message(&mut self, machine: &StateMachine) -> Option<Outgoing> {
        self.outbox.pop((machine.state().level() >= FeatureLevel::THIRD).then(|| machine.applied()))
    }

    /// The item that records the causes of the next batch, if it needs one.
    pub fn causes_item(&mut self, state: &State) -> Option<Item> {
        let causes = (state.level() >= FeatureLevel::THIRD).then(|| self.causes.unrecorded(state))?;
        (!causes.is_empty()).then_some(Item::Causes(causes))
    }

    /// Whether the shard has a payment, an errand or a report to retry.
    pub fn has_unacknowledged(&self, game: &Game) -> bool {
        self.estates.next_round().is_some()
            || game.payments(None).next().is_some()
            || game.errands(None).next().is_some()
    }

    /// Schedules a round of retries, and aborts the transactions that have timed out.
    pub fn retry(&mut self, cx: &mut Context<'_>) {
        self.payments.retry();
        self.errands.retry();
        let Some(game) = cx.machine.game().filter(|_| cx.leads && cx.proposals.has_room()) else { return };
        for transaction in self.transactions.time_out(|id| game.lacks_votes(id, |vote| self.errands.is_reported(vote)))
        {
            cx.proposals.queue(Item::Abort(transaction), Waiter::Nobody);
        }
    }
}
