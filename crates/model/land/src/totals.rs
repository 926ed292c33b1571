//! A land's running totals of acorns, and the equations that they satisfy.

use serde::{Deserialize, Serialize};
use world::Acorns;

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
    pub(crate) fn rebased(mut self) -> Self {
        for (inflow, outflow) in [(&mut self.received, &mut self.spent), (&mut self.settled, &mut self.brought)] {
            if inflow.0 >= REBASE_STEP && outflow.0 >= REBASE_STEP {
                (inflow.0, outflow.0) = (inflow.0 - REBASE_STEP, outflow.0 - REBASE_STEP);
            }
        }
        self
    }

    pub(crate) fn plus(&self, other: &Self) -> Self {
        Self {
            wallets: self.wallets.plus(other.wallets),
            granted: self.granted.plus(other.granted),
            received: self.received.plus(other.received),
            harvested: self.harvested.plus(other.harvested),
            settled: self.settled.plus(other.settled),
            in_flight: self.in_flight.plus(other.in_flight),
            accruing: self.accruing.plus(other.accruing),
            set_aside: self.set_aside.plus(other.set_aside),
            spent: self.spent.plus(other.spent),
            brought: self.brought.plus(other.brought),
            gone: self.gone.plus(other.gone),
            surplus: self.surplus.plus(other.surplus),
            missing: self.missing.plus(other.missing),
        }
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

pub fn sum(acorns: impl IntoIterator<Item = Acorns>) -> u128 {
    acorns.into_iter().map(|acorns| u128::from(acorns.0)).sum()
}

pub fn balance<const N: usize>(laws: [(&'static str, u128, u128); N]) -> Result<(), Imbalance> {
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
