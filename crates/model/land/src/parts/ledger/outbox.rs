//! The sending side of payments: one payable from each bucket to each player.

use crate::page::PageFault;
use crate::parts::expiry::{ExpiryPass, IdleDays};
use crate::parts::table::{Index, Row, Table, keyed_by};
use intershard::{Debt, Due, Payment};
use primitives::part::btree_bytes;
use serde::Deserialize;
use std::collections::BTreeSet;
use std::ops::Bound;
use world::progress::Tally;
use world::{Acorns, Bucket, PlayerName};

/// One bucket's debt to one player.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename = "Channel")]
pub struct Payable {
    /// The number of the payment in flight, or of the last one.
    pub seq: u64,
    pub in_flight: Acorns,
    pub accruing: Acorns,
    /// The tallies in flight and accruing, unless both are empty. Boxed, because nearly all payables are idle.
    #[serde(default)]
    tallies: Option<Box<(Tally, Tally)>>,
    #[serde(default)]
    idle: IdleDays,
    /// Whether the first payment is in flight, with a number above 1.
    #[serde(default)]
    skips_numbers: bool,
}

primitives::serialize_trailing!(Payable as "Channel" { seq, in_flight, accruing; tallies, idle, skips_numbers });

impl Payable {
    /// A payable whose payments up to `seq` are acknowledged.
    pub fn idle(seq: u64) -> Self {
        Self { seq, ..Self::default() }
    }

    fn tallies(&self) -> (Tally, Tally) {
        self.tallies.as_deref().copied().unwrap_or_default()
    }

    fn boxed(tallies: (Tally, Tally)) -> Option<Box<(Tally, Tally)>> {
        (tallies != Default::default()).then(|| Box::new(tallies))
    }

    /// Whether a payment is in flight. It may have a tally and no acorns.
    pub fn is_sending(&self) -> bool {
        self.in_flight != Acorns::ZERO || !self.tallies().0.is_empty()
    }

    pub fn is_accruing(&self) -> bool {
        self.accruing != Acorns::ZERO || !self.tallies().1.is_empty()
    }

    /// Whether something accrues although no payment is in flight.
    pub fn is_stuck(&self) -> bool {
        !self.is_sending() && (self.accruing != Acorns::ZERO || self.tallies.is_some())
    }

    /// The number of the last acknowledged payment, or 0.
    pub fn acknowledged(&self) -> u64 {
        if self.skips_numbers { 0 } else { self.seq - u64::from(self.is_sending()) }
    }

    /// The lost camps that the payable has yet to report.
    pub fn camps_lost(&self) -> usize {
        let (in_flight, accruing) = self.tallies();
        usize::from(in_flight.camps_lost()) + usize::from(accruing.camps_lost())
    }

    pub fn payment(&self, from: Bucket, player: PlayerName) -> Payment {
        Payment { from, player, seq: self.seq, amount: self.in_flight, tally: self.tallies().0 }
    }
}

pub type Outbox = Table<Payable>;

/// The payables with a payment in flight, and what they owe.
#[derive(Clone, Debug, Default)]
pub struct Unsettled {
    by_player: BTreeSet<(PlayerName, Bucket)>,
    in_flight: Acorns,
    accruing: Acorns,
}

impl Row for Payable {
    type Key = Debt;
    type Index = Unsettled;

    keyed_by!(Channel(from, player));

    fn check(&self) -> Result<(), PageFault> {
        if self.seq > 0 && !self.is_stuck() { Ok(()) } else { Err(PageFault::Invalid("acorns outside any payment")) }
    }

    fn extra_bytes(&self) -> usize {
        btree_bytes::<Debt>(self.is_sending().into()) + self.tallies.as_deref().map_or(0, size_of_val)
    }
}

impl Index<Payable> for Unsettled {
    fn add(&mut self, &(from, player): &Debt, payable: &Payable) {
        if payable.is_sending() {
            self.by_player.insert((player, from));
            self.in_flight = self.in_flight.plus(payable.in_flight);
            self.accruing = self.accruing.plus(payable.accruing);
        }
    }

    fn remove(&mut self, &(from, player): &Debt, payable: &Payable) {
        if payable.is_sending() {
            self.by_player.remove(&(player, from));
            self.in_flight = self.in_flight.minus(payable.in_flight);
            self.accruing = self.accruing.minus(payable.accruing);
        }
    }
}

impl Outbox {
    /// A new payable numbers its payments from above `floor`.
    pub(super) fn earn(&mut self, debt: Debt, amount: Acorns, tally: Tally, floor: u64) {
        self.update(debt, |payable| {
            if payable.is_sending() {
                let (in_flight, mut accruing) = payable.tallies();
                accruing.add(tally);
                payable.tallies = Payable::boxed((in_flight, accruing));
                payable.accruing = payable.accruing.plus(amount);
            } else {
                payable.skips_numbers = payable.seq == 0 && floor > 0;
                payable.seq = 1 + if payable.skips_numbers { floor } else { payable.seq };
                payable.idle = IdleDays::default();
                payable.in_flight = amount;
                payable.tallies = Payable::boxed((tally, Tally::NONE));
            }
        });
    }

    /// Applies the acknowledgement of payment `seq`. Returns its amount, or `None` for a duplicate.
    pub(super) fn settle(&mut self, debt: Debt, seq: u64) -> Option<Acorns> {
        let settled = self.get(&debt).filter(|payable| payable.seq == seq && payable.is_sending())?.in_flight;
        self.update(debt, |payable| {
            payable.in_flight = std::mem::take(&mut payable.accruing);
            payable.tallies = Payable::boxed((payable.tallies().1, Tally::NONE));
            payable.seq += u64::from(payable.is_sending());
            payable.skips_numbers = false;
        });
        Some(settled)
    }

    /// Ages the idle payables. Returns the highest payment number of those that have expired.
    pub(super) fn expire(&mut self, pass: ExpiryPass) -> u64 {
        let due = self.iter().filter(|((from, _), payable)| pass.reaches(from.0) && !payable.is_sending());
        let due: Vec<_> = due.map(|(debt, payable)| (*debt, payable.seq, payable.idle.next())).collect();

        let mut highest = 0;
        for (debt, seq, idle) in due {
            if let Some(idle) = idle {
                self.update(debt, |payable| payable.idle = idle);
            } else {
                self.remove(debt);
                highest = highest.max(seq);
            }
        }
        highest
    }

    pub(super) fn in_flight(&self) -> Acorns {
        self.index().in_flight
    }

    pub(super) fn accruing(&self) -> Acorns {
        self.index().accruing
    }

    /// The payments in flight for the debts that follow `after`, or for all.
    pub fn payments(&self, after: Option<Debt>) -> impl Iterator<Item = Payment> {
        let from = after.map_or(Bound::Unbounded, |(from, player)| Bound::Excluded((player, from)));
        let unsettled = self.index().by_player.range((from, Bound::Unbounded));
        unsettled.filter_map(|&(player, from)| Some(self.get(&(from, player))?.payment(from, player)))
    }

    /// What is owed to a player.
    pub fn dues(&self, player: PlayerName) -> impl Iterator<Item = Due> {
        let unsettled = self.index().by_player.range((player, Bucket(0))..=(player, Bucket(u16::MAX)));
        unsettled.filter_map(|&(player, from)| {
            let Payable { seq, in_flight, accruing, .. } = *self.get(&(from, player))?;
            Some(Due { from, seq, in_flight, accruing })
        })
    }
}
