//! Drives the simulated clients: issues their operations, carries requests and answers, and reports the results to the oracle.

use super::{Cluster, Event};
use crate::clock::{MS, Micros, SECOND};
use crate::interceptor::Delivery;
use crate::network::index;
use crate::oracle::{PlayerNo, ViewKind};
use crate::player::{Operation, Pending, TradeAction};
use crate::test_world;
use crate::trace;
use checker::FieldOp;
use client_proto::{Applied, Details, Failure, OpId, Read, Success, WelcomeError};
use paxos::NodeId;
use shard::ConnId;
use std::collections::BTreeMap;
use wire::{Answer, AnswerBody, Level, Query, Refusal, Request, RequestBody, Welcome};
use world::{Cheer, Command, Deed, FieldId, Outcome, PlayerName, Rect, Rejection};

/// The probability that a player also reads several fields at once.
const BATCH_READ_PPM: u32 = 60_000;
/// A batched read covers two fields, plus a random number below this.
const MAX_EXTRA_READS: usize = 6;

impl Cluster {
    /// Starts an operation. `None` if the client cannot accept one now.
    pub fn begin(&mut self, player: PlayerNo, operation: Operation) -> Option<OpId> {
        self.start_op(player, operation, None)
    }

    /// Starts several operations at the same instant.
    pub fn begin_all(&mut self, player: PlayerNo, operations: impl IntoIterator<Item = Operation>) -> Vec<OpId> {
        let ops = operations.into_iter().filter_map(|operation| self.enqueue_op(player, operation, None)).collect();
        self.flush(player);
        ops
    }

    /// The result of an operation, once there is one.
    pub fn result(&self, player: PlayerNo, op: OpId) -> Option<&Result<Success, Failure>> {
        self.players[player].result(op)
    }

    pub(super) fn start_op(
        &mut self,
        number: PlayerNo,
        operation: Operation,
        probed_shard: Option<usize>,
    ) -> Option<OpId> {
        let op = self.enqueue_op(number, operation, probed_shard)?;
        self.flush(number);
        Some(op)
    }

    /// Starts an operation without sending it, so that everything up to the next flush can be batched.
    pub(super) fn enqueue_op(
        &mut self,
        number: PlayerNo,
        operation: Operation,
        probed_shard: Option<usize>,
    ) -> Option<OpId> {
        let player = &mut self.players[number];
        let op = player.begin(self.now, operation.clone())?;
        let invocation = self.oracle.begin(
            self.now,
            number,
            field_ops(player.name(), operation.clone(), self.plan.features.commons.is_some()),
        );
        match operation {
            Operation::Command(_) | Operation::Trade(_) => self.stats.commands += 1,
            Operation::Change(ref change) => self.oracle.on_change_begun(change),
            Operation::Cheer(field) => self.oracle.on_cheer_begun(Cheer { field, player: player.name() }),
            Operation::Action(action) => self.oracle.on_action_begun(self.now, &action.request()),
            Operation::Read(..)
            | Operation::SlaRead(..)
            | Operation::ReadCheers(..)
            | Operation::Deliver(_)
            | Operation::Timer(_)
            | Operation::Channel(_) => {}
        }
        player.wait_for(op, operation, invocation, probed_shard);
        self.digest.mix((number as u64) << 32 | op.slot() as u64);
        Some(op)
    }

    /// Reads several fields of one shard at once.
    fn read_batch(&mut self, number: PlayerNo) {
        let pools = self.random.index(self.pools.len());
        let level = *self.random.pick(&[Level::Strong, Level::Strong, Level::Eventual, Level::Session]);
        for nth in 0..self.random.index(MAX_EXTRA_READS) + 2 {
            if let Some(field) = self.pools[pools].field(nth) {
                self.enqueue_op(number, Operation::Read(Read::Field(field), level, None), None);
            }
        }
        self.flush(number);
    }

    pub(super) fn act(&mut self, number: PlayerNo) {
        if !self.is_playing() {
            return;
        }
        self.update_watch(number);
        let count = self.players.len();
        let player = &mut self.players[number];
        let operation = player.next_operation(
            &mut self.random,
            &self.pools,
            &self.hot,
            number,
            count,
            self.plan.features.later_verbs,
        );
        self.enqueue_op(number, operation, None);
        if self.plan.features.cheers {
            self.play_cheers(number);
        }
        if self.plan.features.actions {
            self.play_actions(number);
        }
        if self.plan.features.pruning {
            self.play_pruning(number);
        }
        if self.plan.features.support {
            self.play_support(number);
        }
        if self.plan.features.changes {
            self.play_changes(number);
        }
        if self.plan.features.timers {
            self.play_timers(number);
        }
        if self.plan.features.channels {
            self.play_channels(number);
        }
        if self.plan.features.commons.is_some() {
            self.play_commons(number);
        }
        if self.plan.features.subscriptions {
            self.play_subscriptions(number);
        }
        if self.plan.features.sla_reads {
            self.play_sla_read(number);
        }
        // Flushes the watch's queries too, even if the operation could not start.
        self.flush(number);
        if self.random.chance(BATCH_READ_PPM) {
            self.read_batch(number);
        }
        // Players speed up after `act_until` if faults kept them below `min_commands`.
        let every = if self.now >= self.plan.workload.act_until {
            self.plan.workload.act_every / 8
        } else {
            self.plan.workload.act_every
        };
        let pause = every / 2 + self.random.duration(every);
        self.queue.schedule(self.now.plus(pause), Event::Act(number));
    }

    /// Whether the workload is still running.
    pub(super) fn is_playing(&self) -> bool {
        self.now < self.plan.workload.act_until || self.stats.commands < self.plan.workload.min_commands
    }

    pub(super) fn wake(&mut self, number: PlayerNo) {
        if self.players[number].wake(self.now) {
            self.flush(number);
        }
    }

    /// Sends a client's pending requests, collects its results, and sets its timer.
    pub(super) fn flush(&mut self, number: PlayerNo) {
        self.take_notices(number);
        while let Some(conn) = self.players[number].close_idle(self.now) {
            self.connections.close(conn);
        }

        let mut outgoing: BTreeMap<NodeId, Vec<Request>> = BTreeMap::new();
        loop {
            self.players[number].take_requests(&mut outgoing);
            let mut on_completed = false;
            while let Some((op, pending, result, details)) = self.players[number].next_outcome() {
                self.on_completed(number, op, pending, result, details);
                on_completed = true;
            }
            // A result may have triggered further requests.
            if !on_completed {
                break;
            }
        }
        for (node, mut requests) in outgoing {
            let together =
                |request: &&Request| matches!(&request.body, RequestBody::Read { query: Query::Fields(_), .. });
            self.stats.batched_reads += requests.iter().filter(together).count() as u64;
            self.plan.sabotage.alter_requests(&mut requests);
            self.send_requests(number, node, requests);
        }
        while let Some(node) = self.players[number].poll_dial() {
            self.stats.dials += 1;
            self.connect(number, node);
        }
        if let Some(at) = self.players[number].schedule_wake(self.now) {
            self.queue.schedule(at, Event::Wake(number));
        }
    }

    fn on_completed(
        &mut self,
        number: PlayerNo,
        op: OpId,
        pending: Option<Pending>,
        result: Result<Success, Failure>,
        details: Details,
    ) {
        let time = self.now;
        let Some(mut pending) = pending else {
            return self.oracle.report(time, "clients", format!("{op:?} of client {number} has a second outcome"));
        };
        self.trace.note(time, || format!("p{number}         {:?} completed: {result:?}", pending.operation));
        self.health_check.on_completed(number, op, pending.number, result.as_ref().err());
        if let Ok(success) = &result {
            self.check_sla_read(&mut pending, success, &details);
            self.check_cheers(number, &pending.operation, success, &details);
            self.check_action(&pending.operation, success);
            self.check_change(&pending, success);
            self.answer_timers(&pending, success);
            self.check_post(number, &pending.operation, success);
        }
        match &result {
            Ok(Success::Changed | Success::Acted(..) | Success::Cheered(_)) => {}
            Ok(Success::Command { outcome, receipt }) => {
                self.oracle.on_write(time, number, &pending.invocation, outcome, &[*receipt]);
                if matches!(outcome, Outcome::Rejected(_)) {
                    self.stats.rejected += 1;
                } else {
                    self.stats.done += 1;
                }
                self.count_purchase(&pending.operation, outcome);
                self.learn(number, &pending, outcome);
            }
            Ok(Success::Settled { outcome, receipts }) => {
                self.oracle.on_write(time, number, &pending.invocation, outcome, receipts);
                self.stats.done += 1;
                self.stats.trades += u64::from(matches!(pending.operation, Operation::Trade(TradeAction::Accept(..))));
                if let Operation::Trade(TradeAction::Offer(_, (Some(field), _), _)) = pending.operation {
                    self.players[number].on_offer_made(&mut self.random, field);
                }
            }
            Ok(success) => {
                self.stats.reads += 1;
                self.on_read(number, &pending, success);
            }
            Err(failure) => {
                self.on_failure(number, &pending, failure);
                if let Some(shard) = pending.probed_shard {
                    self.recovery.failed(shard);
                }
            }
        }
        if let Operation::Read(read, ..) = pending.operation {
            self.on_watch_result(number, read, result.as_ref().ok());
        }
        if self.plan.workload.act_every == Micros(0) {
            self.players[number].keep_result(op, result, details);
        }
    }

    /// Counts the outcomes that depend on the version of a field, so that a campaign without them fails.
    fn count_purchase(&mut self, operation: &Operation, outcome: &Outcome) {
        match (operation, outcome) {
            (Operation::Command(Command::Buy { version: Some(_), .. }), Outcome::Done { .. }) => {
                self.stats.purchases += 1;
            }
            (_, Outcome::Rejected(Rejection::SaleSuspended { .. } | Rejection::OfferSuspended { .. })) => {
                self.stats.suspended_deals += 1;
            }
            (_, Outcome::Rejected(Rejection::FieldChanged { .. })) => {
                self.stats.outdated_purchases += 1;
            }
            _ => {}
        }
    }

    fn on_failure(&mut self, number: PlayerNo, pending: &Pending, failure: &Failure) {
        let unknown = matches!(failure, Failure::Unavailable { applied: Applied::Unknown, .. });
        match pending.operation.clone() {
            // A cheer that has failed may still be counted, but need not be.
            Operation::Cheer(_) => self.stats.failed_cheers += 1,
            Operation::Action(_)
            | Operation::Deliver(_)
            | Operation::Change(_)
            | Operation::Channel(_)
            | Operation::Timer(_) => {
                self.stats.failed_actions += 1;
            }
            Operation::Read(..) | Operation::SlaRead(..) | Operation::ReadCheers(..) => {
                self.stats.failed_reads += 1;
                self.oracle.on_not_applied(&pending.invocation);
            }
            operation if unknown => {
                self.stats.unknown += 1;
                let client = self.players[number].client();
                self.oracle.on_unknown_outcome(&pending.invocation, &operation, client, pending.number);
            }
            Operation::Command(_) | Operation::Trade(_) => {
                self.stats.refused += 1;
                self.oracle.on_not_applied(&pending.invocation);
                if pending.number.is_some_and(|request| self.oracle.is_answered(number, request)) {
                    let what = format!(
                        "client {number} was told that {:?} is not applied, after an answer",
                        pending.operation
                    );
                    self.oracle.report(self.now, "exactly once", what);
                }
            }
        }
    }

    /// Whether the random workload leaves `field` to its first owner.
    pub(super) fn keeps_its_owner(&self, field: FieldId) -> bool {
        self.plan.features.commons.is_none() && !self.hot.contains(&field)
    }

    /// Passes an outcome to the player's workload, and to the liveness probe that issued the command, if any.
    fn learn(&mut self, number: PlayerNo, pending: &Pending, outcome: &Outcome) {
        self.players[number].learn(outcome);
        let name = self.players[number].name();
        if let Outcome::Done { deed: Deed::Claimed, field } = outcome
            && self.keeps_its_owner(field.field)
            && self.plan.workload.act_every > Micros(0)
        {
            self.oracle.on_claim(self.now, field.field, name);
        }
        let Some(shard) = pending.probed_shard else { return };
        match outcome {
            Outcome::Done { deed: Deed::Claimed, .. } => self.recovery.passed(shard),
            // An earlier attempt has succeeded after all.
            Outcome::Rejected(Rejection::AlreadyOwned { owner, .. }) if *owner == name => self.recovery.passed(shard),
            // The probe has no camp, but the shard has decided its claim.
            Outcome::Rejected(Rejection::NoCamp { .. } | Rejection::Reserved { .. }) => {
                self.recovery.passed(shard);
            }
            other => {
                let shard = test_world::shard(shard);
                let what = format!("a fresh field of shard {shard} could not be claimed: {other:?}");
                self.oracle.report(self.now, "liveness", what);
            }
        }
    }

    fn on_read(&mut self, number: PlayerNo, pending: &Pending, success: &Success) {
        let (Operation::Read(_, level, _) | Operation::ReadCheers(_, level, _)) = pending.operation else { return };
        let receipts = success.receipts();
        for receipt in receipts {
            self.oracle.on_read_receipt(self.now, number, &pending.invocation, level, receipt);
        }
        if let Success::Trades { trades, .. } = success {
            self.players[number].on_offers(trades);
        }
        if let Success::Field { field, .. } = success {
            // Uncontended fields are never bought: the ownership check expects them to keep their owner.
            if self.hot.contains(&field.field) {
                self.players[number].on_field_read(field);
            }
            self.oracle.on_field_read(self.now, &pending.invocation, field);
            // At every consistency level, the field must match the log at the receipt's slot.
            let rect = Rect::new(field.field, 1, 1).expect("one field");
            let owned = if field.owner.is_some() { std::slice::from_ref(field) } else { &[] };
            self.oracle.on_view(self.now, rect, ViewKind::View, owned, receipts);
        }
        match success {
            _ if level != Level::Strong || matches!(pending.operation, Operation::ReadCheers(..)) => {}
            Success::Field { field, .. } => {
                self.oracle.on_strong_read(self.now, &pending.invocation, std::slice::from_ref(field));
            }
            Success::View { fields, .. } => self.oracle.on_strong_read(self.now, &pending.invocation, &fields.unpack()),
            _ => {}
        }
    }

    pub(super) fn connect(&mut self, player: PlayerNo, node: NodeId) {
        let home = self.players[player].home();
        let reachable = self.network.is_open_both_ways(home, node);
        let Some(welcome) = self.machines[index(node)].welcome(self.now).filter(|_| reachable) else {
            let later = self.now.plus(self.random.between(150, 400) * MS);
            return self.queue.schedule(later, Event::Connect(player, node));
        };
        let conn = self.connections.open(player, node);
        let delay = self.network.delay(&mut self.random, home, node) + self.network.delay(&mut self.random, node, home);
        self.queue.schedule(self.now.plus(delay), Event::Welcome(player, node, conn, Box::new(welcome)));
    }

    pub(super) fn welcome(&mut self, number: PlayerNo, node: NodeId, conn: ConnId, welcome: &Welcome) {
        if !self.connections.is_served(conn) {
            let later = self.now.plus(self.random.between(50, 300) * MS);
            return self.queue.schedule(later, Event::Connect(number, node));
        }

        // A node with an empty disk that reaches no peer names the seed of its config file. The SDK closes such a connection.
        let is_other_world = welcome.seed != test_world::SEED;
        match self.players[number].connected(self.now, node, conn, welcome) {
            Ok(()) => self.flush(number),
            Err(WelcomeError::OtherWorld { .. }) if is_other_world => self.break_connection(number, node, conn),
            Err(error) => self.oracle.report(self.now, "clients", error),
        }
    }

    pub(super) fn break_connection(&mut self, number: PlayerNo, node: NodeId, conn: ConnId) {
        self.connections.close(conn);
        if !self.players[number].disconnected(self.now, node, conn) {
            return;
        }
        self.stats.broken += 1;
        self.trace.note(self.now, || format!("p{number}         has lost its connection to {node}"));
        let later = self.now.plus(self.random.between(20, 400) * MS);
        self.queue.schedule(later, Event::Connect(number, node));
        self.flush(number);
    }

    fn send_requests(&mut self, number: PlayerNo, node: NodeId, requests: Vec<Request>) {
        let home = self.players[number].home();
        let Some(conn) = self.players[number].conn(node) else { return };
        let delivery = self.interceptor.on_requests(number, node, &requests);
        let [first, again] = self.network.delays(&mut self.random, delivery, home, node);
        // The transport delivers at most once; only the interceptor duplicates requests.
        if let (Some(again), Delivery::Duplicate(_)) = (again, delivery) {
            self.queue.schedule(self.now.plus(again), Event::Requests(number, node, conn, requests.clone()));
        }
        match first {
            None => self.lose_connection(number, node, conn),
            Some(delay) => self.queue.schedule(self.now.plus(delay), Event::Requests(number, node, conn, requests)),
        }
    }

    pub(super) fn send_answers(&mut self, node: NodeId, conn: ConnId, answers: Vec<Answer>) {
        let Some(number) = self.connections.player(conn) else { return };
        let home = self.players[number].home();
        let delivery = self.interceptor.on_answers(node, number, &answers);
        match self.network.delays(&mut self.random, delivery, node, home) {
            [None, _] => self.lose_connection(number, node, conn),
            [Some(delay), _] => {
                // A QUIC stream keeps its order. Here a push that overtakes another is a fault, which restarts the client's subscriptions.
                let mut at = self.now.plus(delay);
                if self.repaired_at().is_some()
                    && answers.iter().any(|answer| matches!(answer.body, AnswerBody::Push(_)))
                {
                    at = self.connections.order_push(conn, at);
                }
                self.queue.schedule(at, Event::Answers(number, node, conn, answers));
            }
        }
    }

    /// Schedules the break of a connection that lost a message: streams either deliver everything or fail.
    fn lose_connection(&mut self, number: PlayerNo, node: NodeId, conn: ConnId) {
        if self.players[number].note_loss(conn) {
            let at = self.now.plus(100 * MS + self.random.duration(2 * SECOND));
            self.queue.schedule(at, Event::Disconnect(number, node, conn));
        }
    }

    pub(super) fn receive_answers(&mut self, number: PlayerNo, node: NodeId, conn: ConnId, mut answers: Vec<Answer>) {
        if self.players[number].conn(node) != Some(conn) {
            return;
        }
        for answer in &mut answers {
            let request = self.players[number].number_of(answer);
            let repeated = request.is_some_and(|request| self.oracle.is_answered(number, request));
            self.plan.sabotage.alter_answer(answer, repeated);
            if let (AnswerBody::Applied { outcome, .. } | AnswerBody::Settled { outcome, .. }, Some(request)) =
                (&answer.body, request)
                && self.oracle.on_outcome(self.now, number, request, outcome)
            {
                self.stats.repeats += 1;
            }
            if let (AnswerBody::Refused(Refusal::Expired { .. }), Some(request)) = (&answer.body, request) {
                self.oracle.on_expired(number, request);
            }
            self.trace.note(self.now, || format!("{node} -> p{number}   {}", trace::answer(answer)));
        }
        self.players[number].handle_answers(self.now, node, answers);
        self.flush(number);
    }
}

/// The entries that an operation adds to the per-field histories.
fn field_ops(player: PlayerName, operation: Operation, in_commons: bool) -> Vec<(FieldId, FieldOp)> {
    match operation {
        Operation::Command(Command::Build { field, building: test_world::CAMP, .. }) => {
            vec![(field, FieldOp::FoundCamp(player))]
        }
        Operation::Command(Command::Tend { field }) if in_commons => vec![(field, FieldOp::Help(player))],
        Operation::Command(command) => FieldOp::of(player, &command).into_iter().collect(),
        Operation::Read(Read::Field(field), Level::Strong, _) => vec![(field, FieldOp::Read)],
        Operation::Trade(TradeAction::Accept(trade, gained, given)) => {
            let gained = gained.map(|field| (field, FieldOp::Trade { from: trade.by, to: player }));
            let given = given.map(|field| (field, FieldOp::Trade { from: player, to: trade.by }));
            gained.into_iter().chain(given).collect()
        }
        Operation::Read(..)
        | Operation::SlaRead(..)
        | Operation::Trade(_)
        | Operation::Cheer(_)
        | Operation::Action(_)
        | Operation::Deliver(_)
        | Operation::Change(_)
        | Operation::Channel(_)
        | Operation::Timer(_)
        | Operation::ReadCheers(..) => Vec::new(),
    }
}
