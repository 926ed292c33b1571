//! Each player's expected balance and points, computed from the decided outcomes independently of the wallets.

use actions::{Acted, Action, ActionOutcome, KeyedCommand};
use intershard::{Due, Run};
use land::Land;
use std::collections::BTreeMap;
use world::{Acorns, Change, Deed, EventKind, Goods, Holder, Outcome, PlayerName, Trade, WorldEvent};

/// Balances are signed, because a debit may be replayed before the credit that funded it.
#[derive(Debug, Default)]
pub(super) struct Balances {
    acorns: BTreeMap<PlayerName, i128>,
    /// The acorns from harvests, which are the points in a world with levels.
    harvested: BTreeMap<PlayerName, u64>,
}

impl Balances {
    fn add(&mut self, player: PlayerName, amount: Acorns) {
        *self.acorns.entry(player).or_default() += i128::from(amount.0);
    }

    fn take(&mut self, player: PlayerName, amount: Acorns) {
        *self.acorns.entry(player).or_default() -= i128::from(amount.0);
    }

    /// Records earnings that also count as points.
    pub fn harvest(&mut self, player: PlayerName, amount: Acorns) {
        self.add(player, amount);
        *self.harvested.entry(player).or_default() += amount.0;
    }

    /// Records the outcome of a command. A new player gets `grant`.
    pub fn decided(&mut self, player: PlayerName, outcome: &Outcome, grant: Acorns) {
        match outcome {
            Outcome::Registered { new: true, .. } => self.add(player, grant),
            Outcome::Done { deed: Deed::Harvested(amount), .. } => self.harvest(player, *amount),
            // Paid deeds are accounted for when their errand runs; the others are free.
            _ => {}
        }
    }

    /// Records the result of an action.
    pub fn acted(&mut self, action: &Action, acted: &Acted) {
        let is_done = acted.outcome.is_ok() && !acted.repeated;
        match *action {
            Action::Keyed(KeyedCommand::ChargeUpTo(player, limit)) if is_done => {
                if let Ok(ActionOutcome::Charged(wallet, amount)) = acted.outcome {
                    // Any other amount is booked as the limit, and so shows as a wrong balance.
                    let is_what_was_left = amount < limit && wallet.acorns == Acorns::ZERO;
                    self.take(player, if is_what_was_left { amount } else { limit });
                }
            }
            Action::Keyed(KeyedCommand::Grant(player, amount)) if is_done => self.add(player, amount),
            Action::Keyed(KeyedCommand::Charge(player, amount)) if is_done => self.take(player, amount),
            _ => {}
        }
    }

    /// Records a change that has taken effect.
    pub fn changed(&mut self, player: PlayerName, change: &Change) {
        self.take(player, change.charge);
        self.add(player, change.grant);
        if let Some(payee) = change.second_holder().and_then(Holder::player) {
            self.take(player, change.payment());
            self.add(payee, change.payment());
        }
    }

    /// Records the cost of an errand that has run.
    pub fn ran(&mut self, run: &Run) {
        // A repeated errand changes nothing.
        if run.changes.is_empty() || run.report.spent == Acorns::ZERO {
            return;
        }
        self.take(run.report.id.player, run.report.spent);
        if let Some((_, seller)) = run.owes {
            self.add(seller, run.report.spent);
        }
    }

    /// Records a committed trade.
    pub fn traded(&mut self, Trade { offer, .. }: &Trade) {
        let sides: [(&Goods, PlayerName, PlayerName); 2] =
            [(&offer.gives, offer.id.by, offer.with), (&offer.wants, offer.with, offer.id.by)];
        for (goods, from, to) in sides {
            self.take(from, goods.acorns);
            self.add(to, goods.acorns);
        }
    }

    /// Records an event of the feed, as a consumer that keeps its own books would.
    pub fn follow(&mut self, event: &WorldEvent) {
        let (Some(player), amount) = (event.player, event.acorns.unwrap_or(Acorns::ZERO)) else { return };
        match (event.kind, event.other, &event.trade) {
            (EventKind::Registered | EventKind::Granted, ..) => self.add(player, amount),
            (EventKind::Harvested | EventKind::Rewarded | EventKind::OrderDelivered, ..) => {
                self.harvest(player, amount);
            }
            (EventKind::Built | EventKind::Charged | EventKind::Burnt, ..) => self.take(player, amount),
            (EventKind::Bought | EventKind::Paid, Some(seller), _) => {
                self.take(player, amount);
                self.add(seller, amount);
            }
            (EventKind::Traded, _, Some(trade)) => self.traded(trade),
            _ => {}
        }
    }

    /// Describes a player whose balance or points differ from the expected ones. `lands` must cover the whole world.
    pub fn compare(&self, lands: &[&Land]) -> Option<String> {
        self.acorns.iter().find_map(|(player, expected)| {
            let dues: Vec<Due> = lands.iter().flat_map(|land| land.accounts().dues(player)).collect();
            let (home, view) = lands.iter().find_map(|land| Some((land, land.player(player)?)))?;
            let lacks = home.accounts().lacks(player, &dues);
            let (points, harvested) =
                (home.accounts().progress(player).points(), self.harvested.get(player).copied().unwrap_or(0));
            // A payment that is under way may carry points.
            let possible = harvested.saturating_sub(lacks.0)..=harvested;
            if home.rules().mechanics.levels.is_some() && !possible.contains(&points) {
                return Some(format!("{player} has {points} points, and by the log has harvested {harvested} acorns"));
            }
            let found = i128::from(view.acorns.0) + i128::from(lacks.0);
            (found != *expected).then(|| format!("{player} has {found} acorns, and by the log it is {expected}"))
        })
    }
}
