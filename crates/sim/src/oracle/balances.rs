//! What every player must have, by the outcomes that the log has decided. What the wallets hold was found in another way.

use std::collections::BTreeMap;
use world::land::Due;
use world::{Acorns, Deed, Goods, Land, Outcome, PlayerName, Run, Trade};

/// The acorns of all players. Some may have spent what is yet to be noted that they got.
#[derive(Debug, Default)]
pub(super) struct Balances {
    acorns: BTreeMap<PlayerName, i128>,
}

impl Balances {
    fn add(&mut self, player: PlayerName, amount: Acorns) {
        *self.acorns.entry(player).or_default() += i128::from(amount.0);
    }

    fn take(&mut self, player: PlayerName, amount: Acorns) {
        *self.acorns.entry(player).or_default() -= i128::from(amount.0);
    }

    /// Notes what came of a command. A new player gets `grant`.
    pub fn decided(&mut self, player: PlayerName, outcome: &Outcome, grant: Acorns) {
        match outcome {
            Outcome::Registered { new: true, .. } => self.add(player, grant),
            Outcome::Done { deed, .. } => match deed {
                Deed::Harvested(amount) => self.add(player, *amount),
                // Paid deeds are accounted for when their errand runs; the others are free.
                Deed::Built
                | Deed::Bought(_)
                | Deed::Claimed
                | Deed::Planted
                | Deed::Tended
                | Deed::Offered
                | Deed::Abandoned => {}
            },
            Outcome::Registered { .. }
            | Outcome::Rejected(_)
            | Outcome::Trade(_)
            | Outcome::UnderWay(_)
            | Outcome::Agreed => {}
        }
    }

    /// Notes what was done for a player who pays for it.
    pub fn ran(&mut self, run: &Run) {
        // (What was run before changes nothing.)
        if run.changes.is_empty() || run.report.spent == Acorns::ZERO {
            return;
        }
        self.take(run.report.id.player, run.report.spent);
        if let Some((_, seller)) = run.owes {
            self.add(seller, run.report.spent);
        }
    }

    /// Notes a trade that takes place.
    pub fn traded(&mut self, Trade { offer, .. }: &Trade) {
        let sides: [(&Goods, PlayerName, PlayerName); 2] =
            [(&offer.gives, offer.id.by, offer.with), (&offer.wants, offer.with, offer.id.by)];
        for (goods, from, to) in sides {
            self.take(from, goods.acorns);
            self.add(to, goods.acorns);
        }
    }

    /// A player who has more or less than that on these `lands`, which together are the world.
    pub fn compare(&self, lands: &[&Land]) -> Option<String> {
        self.acorns.iter().find_map(|(player, expected)| {
            let dues: Vec<Due> = lands.iter().flat_map(|land| land.dues(player)).collect();
            let home = lands.iter().find_map(|land| Some((land.player(player)?, land.lacks(player, &dues))));
            let (view, lacks) = home?;
            let found = i128::from(view.acorns.0) + i128::from(lacks.0);
            (found != *expected).then(|| format!("{player} has {found} acorns, and by the log it is {expected}"))
        })
    }
}
