//! Conservation of acorns: the running totals, and the equations that must hold within one shard and over the whole world.

use super::{Land, Payment};
use crate::{Acorns, Errand};
use serde::{Deserialize, Serialize};

/// One land's running totals.
///
/// Invariants, in every state: `wallets + set_aside + spent = granted + received` and
/// `harvested + brought = settled + in_flight + accruing + gone`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Totals {
    /// In the wallets now.
    pub wallets: Acorns,
    /// Ever granted to players who registered here.
    pub granted: Acorns,
    /// Ever received into wallets here.
    pub received: Acorns,
    /// Ever harvested on this land.
    pub harvested: Acorns,
    /// Harvested here, and known to have been received.
    pub settled: Acorns,
    /// In the outboxes here, being sent. The player's shard may have received it already.
    pub in_flight: Acorns,
    /// In the outboxes here, waiting until the previous payment is settled.
    pub accruing: Acorns,
    /// In escrow here, for errands without a report and for prepared trades.
    pub set_aside: Acorns,
    /// Ever spent by players of this land.
    pub spent: Acorns,
    /// Ever brought to this land by players who paid for something.
    pub brought: Acorns,
    /// The part of `brought` that was spent on buildings, and has left the world.
    pub gone: Acorns,
    /// Booked by recoveries: acorns that the world holds although their origin was lost.
    #[serde(default)]
    pub surplus: Acorns,
    /// Booked by recoveries: acorns that were lost with the end of a log.
    #[serde(default)]
    pub missing: Acorns,
}

/// Two opposite totals are both reduced by this amount once both have reached it.
const REBASE_STEP: u64 = 1 << 62;

impl Totals {
    /// Keeps the totals from overflowing: the same acorns may change hands for ever, and only the differences matter.
    pub(super) fn rebased(mut self) -> Self {
        for (inflow, outflow) in [(&mut self.received, &mut self.spent), (&mut self.settled, &mut self.brought)] {
            if inflow.0 >= REBASE_STEP && outflow.0 >= REBASE_STEP {
                (inflow.0, outflow.0) = (inflow.0 - REBASE_STEP, outflow.0 - REBASE_STEP);
            }
        }
        self
    }

    /// Whether one land's acorns add up.
    pub fn check(&self) -> Result<(), Imbalance> {
        let pairs = [
            (
                "wallets + set aside + spent = granted + received",
                sum([self.wallets, self.set_aside, self.spent]),
                sum([self.granted, self.received]),
            ),
            (
                "harvested + brought = settled + in flight + accruing + gone",
                sum([self.harvested, self.brought]),
                sum([self.settled, self.in_flight, self.accruing, self.gone]),
            ),
        ];
        balance(pairs)
    }
}

/// A violated conservation law.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{law} does not hold: {left} against {right} acorns")]
pub struct Imbalance {
    /// The equation that should hold.
    pub law: &'static str,
    /// Its left side.
    pub left: u128,
    /// Its right side.
    pub right: u128,
}

/// Whether the acorns of a whole world add up: `wallets + outboxes + set aside + gone = granted + harvested`. A payment
/// that its receiver already has, but that its source still counts as in flight, counts once. So does what an errand has
/// spent, although the wallet's land still counts it as set aside. What recoveries have booked is added to either side.
///
/// `lands` must hold every land of the world exactly once, each from its most up-to-date replica.
pub fn audit(lands: &[&Land]) -> Result<Totals, Imbalance> {
    lands.iter().try_for_each(|land| land.totals().check())?;
    let (held, created) = held_and_created(lands);
    balance([("wallets + outboxes + set aside + gone = granted + harvested", held, created)])?;
    Ok(lands.iter().fold(Totals::default(), |world, land| add(&world, &land.totals())))
}

/// The two sides of the equation of [`audit`].
pub(super) fn held_and_created(lands: &[&Land]) -> (u128, u128) {
    let (mut held, mut created) = (0, 0);
    for land in lands {
        let totals = land.totals();
        let received = |payment: &Payment| lands.iter().any(|land| land.has_received(payment));
        let in_flight = sum(land.payments().filter(|payment| !received(payment)).map(|payment| payment.amount));
        let spent = |errand: Errand| lands.iter().find_map(|land| land.report(&errand)).map(|report| report.spent);
        let set_aside = sum([totals.set_aside]).saturating_sub(sum(land.errands_after(None).filter_map(spent)));
        held += sum([totals.wallets, totals.accruing, totals.gone, totals.missing]) + in_flight + set_aside;
        created += sum([totals.granted, totals.harvested, totals.surplus]);
    }
    (held, created)
}

pub(super) fn add(a: &Totals, b: &Totals) -> Totals {
    use super::ledger::plus;
    Totals {
        wallets: plus(a.wallets, b.wallets),
        granted: plus(a.granted, b.granted),
        received: plus(a.received, b.received),
        harvested: plus(a.harvested, b.harvested),
        settled: plus(a.settled, b.settled),
        in_flight: plus(a.in_flight, b.in_flight),
        accruing: plus(a.accruing, b.accruing),
        set_aside: plus(a.set_aside, b.set_aside),
        spent: plus(a.spent, b.spent),
        brought: plus(a.brought, b.brought),
        gone: plus(a.gone, b.gone),
        surplus: plus(a.surplus, b.surplus),
        missing: plus(a.missing, b.missing),
    }
}

fn sum(acorns: impl IntoIterator<Item = Acorns>) -> u128 {
    acorns.into_iter().map(|acorns| u128::from(acorns.0)).sum()
}

fn balance<const N: usize>(laws: [(&'static str, u128, u128); N]) -> Result<(), Imbalance> {
    let broken = laws.into_iter().find(|(_, left, right)| left != right);
    broken.map_or(Ok(()), |(law, left, right)| Err(Imbalance { law, left, right }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acorns_may_change_hands_for_ever() {
        let mut totals = Totals { granted: Acorns(7), wallets: Acorns(7), ..Totals::default() };
        for _ in 0..9 {
            let price = Acorns(1 << 61);
            for total in [&mut totals.spent, &mut totals.received, &mut totals.brought, &mut totals.settled] {
                *total = Acorns(total.0.checked_add(price.0).expect("the totals were rebased in time"));
            }
            totals = totals.rebased();
            totals.check().unwrap();
        }
    }
}
