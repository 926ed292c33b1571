//! Wallets, and the transactional outbox that pays acorns into them exactly once across shards.
//!
//! A harvest is queued on the *payable* from its field's bucket to its player. A payable has at most one payment in flight, with a rising
//! number; later earnings accrue and become the next payment. A payment is retransmitted until the player's shard acknowledges it
//! ([`Ledger::settle`]), and the wallet deduplicates by the last number from each bucket ([`Ledger::receive`]). Both ends are replicated
//! state, so messages between them may be lost, duplicated or delayed.
//!
//! Payables belong to their bucket and wallets to their player's, so a split moves both whole.
//!
//! An idle payable [expires](super::expiry), and raises the *payment floor* to its last number. New payables begin above the floor, and a
//! wallet never forgets a number, so no payment is mistaken for a duplicate, nor a duplicate for a payment.

pub mod outbox;
pub mod wallets;

use super::expiry::ExpiryPass;
use crate::page::{Checkpoint, PageError, PageKey};
use crate::totals::Totals;
use intershard::{Debt, Payment};
use outbox::{Outbox, Payable};
use primitives::part::{Cut, PageWriter, Part, Size};
use wallets::Wallets;
use world::progress::Tally;
use world::{Acorns, Birth, PlayerName};

/// Every movement of acorns is booked in the [`Totals`].
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    wallets: Wallets,
    outbox: Outbox,
    payment_floor: u64,
    /// The acorns in escrow. The errands and intents that hold them are in other parts.
    escrowed: Acorns,
    /// The totals that do not follow from the fields above.
    flows: Totals,
}

impl Ledger {
    pub fn wallets(&self) -> &Wallets {
        &self.wallets
    }

    pub fn outbox(&self) -> &Outbox {
        &self.outbox
    }

    pub fn payment_floor(&self) -> u64 {
        self.payment_floor
    }

    /// The totals for the head page.
    pub fn flows(&self) -> Totals {
        self.flows
    }

    pub fn totals(&self) -> Totals {
        Totals {
            wallets: self.wallets.sum(),
            in_flight: self.outbox.in_flight(),
            accruing: self.outbox.accruing(),
            set_aside: self.escrowed,
            ..self.flows
        }
    }
}

/// At the wallet.
impl Ledger {
    pub fn register(&mut self, player: PlayerName, birth: Option<Birth>) {
        self.wallets.update(player, |wallet| {
            wallet.registered = true;
            wallet.birth = birth;
        });
    }

    /// Adds acorns to a wallet and to the world.
    pub fn grant(&mut self, player: PlayerName, amount: Acorns) {
        self.wallets.credit(player, amount);
        book(&mut self.flows.granted, amount);
    }

    /// Takes acorns out of a wallet and out of the world. They are booked like the price of a building.
    pub fn burn(&mut self, player: PlayerName, amount: Acorns) {
        self.wallets.debit(player, amount);
        book(&mut self.flows.spent, amount);
        self.bring(amount);
        self.consume(amount);
    }

    pub fn escrow(&mut self, player: PlayerName, funds: Acorns) {
        self.wallets.debit(player, funds);
        book(&mut self.escrowed, funds);
    }

    /// Releases `funds` from escrow, and refunds what was not `spent`.
    pub fn release(&mut self, player: PlayerName, funds: Acorns, spent: Acorns) {
        self.wallets.credit(player, funds.minus(spent));
        self.escrowed = self.escrowed.minus(funds);
        book(&mut self.flows.spent, funds.min(spent));
    }

    /// Credits a payment; false if it is a duplicate.
    pub fn receive(&mut self, payment: &Payment) -> bool {
        let is_new = self.wallets.receive(payment);
        if is_new {
            book(&mut self.flows.received, payment.amount);
            self.flows = self.flows.rebased();
        }
        is_new
    }
}

/// Where acorns are earned or spent. What is harvested or brought must be consumed or paid out in the same step.
impl Ledger {
    pub fn harvest(&mut self, amount: Acorns) {
        book(&mut self.flows.harvested, amount);
    }

    pub fn bring(&mut self, amount: Acorns) {
        book(&mut self.flows.brought, amount);
    }

    pub fn consume(&mut self, amount: Acorns) {
        book(&mut self.flows.gone, amount);
    }

    /// Pays acorns into a wallet of this land. It is booked as a payment that is settled at once.
    pub fn pay_here(&mut self, player: PlayerName, amount: Acorns) {
        self.wallets.credit(player, amount);
        book(&mut self.flows.received, amount);
        book(&mut self.flows.settled, amount);
        self.flows = self.flows.rebased();
    }

    /// Queues acorns and their tally for a player's shard.
    pub fn pay_out(&mut self, debt: Debt, amount: Acorns, tally: Tally) {
        // An empty payment could not be told from no payment.
        if amount > Acorns::ZERO || !tally.is_empty() {
            self.outbox.earn(debt, amount, tally, self.payment_floor);
        }
    }

    pub fn expire_payables(&mut self, pass: ExpiryPass) {
        self.payment_floor = self.payment_floor.max(self.outbox.expire(pass));
    }

    /// Applies the acknowledgement of a payment, and starts the next one if acorns have accrued.
    pub fn settle(&mut self, debt: Debt, seq: u64) {
        if let Some(amount) = self.outbox.settle(debt, seq) {
            book(&mut self.flows.settled, amount);
            self.flows = self.flows.rebased();
        }
    }
}

/// Restores, splits and recoveries.
impl Ledger {
    pub fn restore_escrow(&mut self, escrowed: Acorns) {
        self.escrowed = escrowed;
    }

    /// Gives `child` the escrow of the errands and intents that a split has moved.
    pub fn move_escrow(&mut self, child: &mut Self, amount: Acorns) {
        shift(&mut self.escrowed, &mut child.escrowed, amount);
        self.move_origin(child, amount);
    }

    /// Moves the totals that explain `held` acorns, so that both ledgers balance and their sum is unchanged.
    fn move_origin(&mut self, child: &mut Self, held: Acorns) {
        let rest = shift(&mut self.flows.granted, &mut child.flows.granted, held);
        shift(&mut self.flows.received, &mut child.flows.received, rest);
    }

    /// Counts all that a payable owes as paid, since the wallet has the later payment `seq`.
    pub fn settle_through(&mut self, debt: Debt, seq: u64) {
        while let Some(payable) = self.outbox.get(&debt).filter(|payable| payable.is_sending()) {
            self.settle(debt, payable.seq);
        }
        self.outbox.insert(debt, Payable::idle(seq));
    }

    /// Books acorns whose origin a recovery has lost.
    pub fn book_surplus(&mut self, amount: Acorns) {
        book(&mut self.flows.surplus, amount);
    }

    /// Books acorns that a recovery has lost.
    pub fn book_missing(&mut self, amount: Acorns) {
        book(&mut self.flows.missing, amount);
    }
}

impl Part<PageKey> for Ledger {
    fn restore(checkpoint: &Checkpoint<'_>) -> Result<Self, PageError> {
        Ok(Self {
            wallets: Wallets::restore(checkpoint)?,
            outbox: Outbox::restore(checkpoint)?,
            payment_floor: checkpoint.counters().payment_floor,
            escrowed: Acorns::ZERO,
            flows: checkpoint.counters().totals,
        })
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        self.wallets.drain_changes(pages);
        self.outbox.drain_changes(pages);
    }

    fn size(&self) -> Size {
        self.wallets.size() + self.outbox.size()
    }

    fn split_off(&mut self, cut: Cut) -> Self {
        let mut child = Self {
            wallets: self.wallets.split_off(cut),
            outbox: self.outbox.split_off(cut),
            payment_floor: self.payment_floor,
            ..Self::default()
        };
        let Totals { wallets, in_flight, accruing, .. } = child.totals();

        self.move_origin(&mut child, wallets);
        let rest = shift(&mut self.flows.harvested, &mut child.flows.harvested, in_flight.plus(accruing));
        shift(&mut self.flows.brought, &mut child.flows.brought, rest);
        child
    }

    fn absorb(&mut self, other: Self) {
        self.wallets.absorb(other.wallets);
        self.outbox.absorb(other.outbox);
        self.payment_floor = self.payment_floor.max(other.payment_floor);
        book(&mut self.escrowed, other.escrowed);
        self.flows = self.flows.plus(&other.flows);
    }
}

fn book(total: &mut Acorns, amount: Acorns) {
    *total = total.plus(amount);
}

/// Moves as much of `amount` as `from` has, and returns the rest.
fn shift(from: &mut Acorns, to: &mut Acorns, amount: Acorns) -> Acorns {
    let moved = amount.min(*from);
    *from = from.minus(moved);
    book(to, moved);
    amount.minus(moved)
}
