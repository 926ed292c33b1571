//! Schedules a leader's payments and their retries, and deduplicates the payments and acknowledgements that it has queued.

use super::outbox::Outbox;
use crate::clock::{Micros, Mono};
use crate::game::{Debt, Game, Payment};
use std::collections::{BTreeMap, BTreeSet};

/// The most payments in one round of retries. A shard that is down for hours must not keep its debtors busy.
const RETRY_WINDOW: usize = 1_024;

/// The time between two rounds of acknowledgements, unless a strong read of a player forces one.
///
/// Until a payment's acknowledgement is applied, further earnings accrue, and they
/// then travel as one payment. A busy shard so saves log entries in two shards, and a quiet one delays nothing.
const ACK_INTERVAL: Micros = Micros::from_ms(pacing::CROSS_SHARD_ROUND_MS);

#[derive(Debug, Default)]
pub(super) struct Payments {
    /// The number of the unacknowledged payment that was sent for each debt.
    sent: BTreeMap<Debt, u64>,
    /// The debts for which a new payment may be due.
    due: BTreeSet<Debt>,
    is_retry_due: bool,
    /// The last debt of the previous round of retries; the next round continues after it.
    cursor: Option<Debt>,
    /// Other shards' payments that are queued or proposed.
    queued: BTreeSet<(Debt, u64)>,
    /// Acknowledgements that are held, queued or proposed.
    acks: BTreeSet<(Debt, u64)>,
    /// Those that wait for the next round, and the earliest time of that round.
    held_acks: Vec<(Debt, u64)>,
    next_ack_round: Mono,
}

fn debt(payment: &Payment) -> Debt {
    (payment.from, payment.player)
}

impl Payments {
    pub fn new(leads: bool) -> Self {
        Self { is_retry_due: leads, ..Self::default() }
    }

    pub fn mark_due(&mut self, debt: Debt) {
        self.due.insert(debt);
    }

    pub fn retry(&mut self) {
        self.is_retry_due = true;
    }

    /// Sends a round of retries if one is due, and the new payments.
    pub fn send_due(&mut self, game: &Game, outbox: &mut Outbox) {
        let window = |after| game.payments(after).take(RETRY_WINDOW).collect();
        for payment in self.take_due(window, |debt| game.payment(debt)) {
            outbox.pay(payment);
        }
    }

    /// `window` returns one round of the payments in flight after a debt, `in_flight` the payment of one debt.
    fn take_due(
        &mut self,
        window: impl Fn(Option<Debt>) -> Vec<Payment>,
        in_flight: impl Fn(Debt) -> Option<Payment>,
    ) -> Vec<Payment> {
        let mut due = Vec::new();
        if std::mem::take(&mut self.is_retry_due) {
            due = window(self.cursor);
            self.cursor = due.last().filter(|_| due.len() == RETRY_WINDOW).map(debt);
            due.retain(|payment| !self.acks.contains(&(debt(payment), payment.seq)));
            self.sent.extend(due.iter().map(|payment| (debt(payment), payment.seq)));
        }
        for debt in std::mem::take(&mut self.due) {
            match in_flight(debt) {
                Some(payment) if self.sent.insert(debt, payment.seq) != Some(payment.seq) => due.push(payment),
                Some(_) => {}
                None => _ = self.sent.remove(&debt),
            }
        }
        due
    }

    /// Returns whether another shard's payment is not queued yet, and notes that it is now.
    pub fn accept(&mut self, payment: &Payment) -> bool {
        self.queued.insert((debt(payment), payment.seq))
    }

    pub fn note_chosen(&mut self, payment: &Payment) {
        self.queued.remove(&(debt(payment), payment.seq));
    }

    /// Holds the acknowledgement for the next round, if it is new and for the payment in flight. Returns whether it is.
    pub fn accept_ack(&mut self, debt: Debt, seq: u64) -> bool {
        let is_new = self.sent.get(&debt) == Some(&seq) && self.acks.insert((debt, seq));
        self.held_acks.extend(is_new.then_some((debt, seq)));
        is_new
    }

    /// Whether an acknowledgement on this debt is on its way into the log.
    pub fn is_acknowledged(&self, debt: Debt) -> bool {
        self.acks.range((debt, 0)..=(debt, u64::MAX)).next().is_some()
    }

    /// When the held acknowledgements are due, if there are any.
    pub fn next_ack_round(&self) -> Option<Mono> {
        (!self.held_acks.is_empty()).then_some(self.next_ack_round)
    }

    /// Takes at most `room` held acknowledgements, as the round of `now`.
    pub fn take_acks(&mut self, now: Mono, room: usize) -> impl Iterator<Item = (Debt, u64)> {
        if !self.held_acks.is_empty() {
            self.next_ack_round = now.plus(ACK_INTERVAL);
        }
        self.held_acks.drain(..room.min(self.held_acks.len()))
    }

    pub fn note_ack_chosen(&mut self, debt: Debt, seq: u64) {
        self.acks.remove(&(debt, seq));
    }
}

#[cfg(test)]
mod tests;
