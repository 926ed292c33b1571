//! The sending end of [errands](crate::errand), on the player's shard: numbers them, escrows their acorns, and processes their reports.

use super::Land;
use super::ledger::{minus, plus};
use super::trades::TradeBook;
use crate::errand::Chore::{
    self, Appraise, Buy, Do, End, HoldAcorns, HoldAppraised, HoldFields, Settle, Tell, TellAppraised,
};
use crate::errand::{Concluded, Mark};
use crate::{Acorns, Asker, Command, Errand, ErrandId, Millis, Outcome, PlayerName, Rejection, Report};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

/// The most errands that a player may have without a report before the next command,
const MAX_PENDING: u32 = 256;
/// and the most that may have begun since the oldest of these: until it has ended, the places where they were run remember them.
const MAX_SPAN: u64 = 4_096;
/// A purchase that has not left for the field's land within this, in milliseconds, does not take place: the player has long given it up.
/// (Commands last 100 seconds at most.)
const TIME_TO_LIVE: Millis = Millis(600_000);

/// What the players of some land have under way with the rest of the world.
#[derive(Clone, Debug, Default)]
pub(super) struct Activities {
    players: BTreeMap<PlayerName, PlayerActivity>,
    /// The players with errands that have no report. (These are few, and a leader asks for them at every turn.)
    with_pending: BTreeSet<PlayerName>,
}

impl Activities {
    /// What a player has under way.
    pub fn get(&self, player: &PlayerName) -> Option<&PlayerActivity> {
        self.players.get(player)
    }

    /// Changes it.
    fn change<T>(&mut self, player: PlayerName, change: impl FnOnce(&mut PlayerActivity) -> T) -> T {
        let activity = self.players.entry(player).or_default();
        let changed = change(activity);
        activity.forget_trades();
        if activity.pending.is_empty() {
            self.with_pending.remove(&player);
        } else {
            self.with_pending.insert(player);
        }
        changed
    }

    /// Restores a player's affairs from a page; false if there were some already.
    pub fn restore(&mut self, player: PlayerName, activity: PlayerActivity) -> bool {
        if !activity.pending.is_empty() {
            self.with_pending.insert(player);
        }
        self.players.insert(player, activity).is_none()
    }

    /// The acorns that are set aside for all of it.
    pub fn escrowed(&self) -> Acorns {
        self.players.values().filter_map(PlayerActivity::escrowed).fold(Acorns::ZERO, plus)
    }

    /// How many players ever had anything under way.
    pub fn entries(&self) -> usize {
        self.players.len()
    }

    /// Takes out what belongs to these players.
    pub fn split_off(&mut self, moves: impl Fn(&PlayerName) -> bool) -> Self {
        Self {
            players: self.players.extract_if(.., |player, _| moves(player)).collect(),
            with_pending: self.with_pending.extract_if(.., |player| moves(player)).collect(),
        }
    }

    /// Adds what belongs to other players.
    pub fn absorb(&mut self, other: Self) {
        self.players.extend(other.players);
        self.with_pending.extend(other.with_pending);
    }

    fn is_settled(&self) -> bool {
        self.with_pending.is_empty() && self.players.values().all(|activity| activity.book.is_settled())
    }
}

/// What one player has under way with the rest of the world.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PlayerActivity {
    /// The number of the latest errand.
    last: u64,
    /// The errands without a report.
    pending: BTreeMap<u64, PendingErrand>,
    book: TradeBook,
}

/// An errand without a report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PendingErrand {
    pub(super) chore: Chore,
    pub(super) funds: Acorns,
    pub(super) asker: Asker,
    /// The deal that it belongs to.
    pub(super) transaction: Option<u64>,
}

impl PendingErrand {
    pub fn unfunded(chore: Chore, asker: Asker, transaction: Option<u64>) -> Self {
        Self { chore, funds: Acorns::ZERO, asker, transaction }
    }
}

impl PlayerActivity {
    /// All errands below this number have ended, and nobody asks for their reports again. (Those of a deal may be needed until all of it is
    /// settled.)
    pub(super) fn floor(&self) -> u64 {
        let pending = self.pending.first_key_value().map(|(number, _)| *number);
        let reserved = self.book.first_transaction().into_iter().chain(self.book.appraisals().first_pending());
        pending.into_iter().chain(reserved).min().unwrap_or(self.last + 1)
    }

    /// An errand without a report.
    pub(super) fn pending(&self, number: u64) -> Option<&PendingErrand> {
        self.pending.get(&number)
    }

    /// Takes a number out of the errands' row.
    pub fn take_number(&mut self) -> u64 {
        self.last += 1;
        self.last
    }

    /// Adds an errand; returns its number.
    pub fn send(&mut self, pending: PendingErrand) -> u64 {
        let number = self.take_number();
        self.send_as(number, pending);
        number
    }

    /// Adds an errand with a number that was taken for it.
    pub fn send_as(&mut self, number: u64, pending: PendingErrand) {
        self.pending.insert(number, pending);
    }

    /// The player's trades.
    pub fn book(&self) -> &TradeBook {
        &self.book
    }

    /// The same, to be changed.
    pub fn book_mut(&mut self) -> &mut TradeBook {
        &mut self.book
    }

    /// Forgets old trades that nobody asks for. (While an errand tells the other player of one, that errand's report needs it.)
    fn forget_trades(&mut self) {
        let Self { pending, book, .. } = self;
        book.forget_old(|id| {
            let mut chores = pending.values().map(|errand| &errand.chore);
            chores.any(|chore| {
                matches!(chore, End(ended, ..) if ended == id) || chore.offer().is_some_and(|offer| offer.id == *id)
            })
        });
    }

    /// Whether the player has so much under way that nothing more may begin.
    fn is_at_limit(&self) -> bool {
        self.pending.len() >= MAX_PENDING as usize || self.last + 1 - self.floor() >= MAX_SPAN
    }

    fn errand(&self, id: ErrandId) -> Option<Errand> {
        let PendingErrand { chore, funds, .. } = self.pending.get(&id.number)?;
        Some(Errand { id, floor: self.floor(), chore: chore.clone(), funds: *funds })
    }

    /// The acorns set aside for all of it; `None` if nobody can have such affairs.
    pub(super) fn escrowed(&self) -> Option<Acorns> {
        let transactions: BTreeMap<u64, Acorns> = self.book.escrowed().collect();
        let is_consistent =
            self.pending.keys().chain(transactions.keys()).max().is_none_or(|number| *number <= self.last)
                && self
                    .pending
                    .values()
                    .filter_map(|pending| pending.transaction)
                    .all(|transaction| transactions.contains_key(&transaction));
        let amounts = self.pending.values().map(|pending| pending.funds).chain(transactions.values().copied());
        is_consistent.then(|| amounts.fold(Acorns::ZERO, plus))
    }
}

/// What a player hears of a command for which `funds` were set aside. If that was all there was, it may have been too little for a price that
/// the player had agreed to.
fn explain_shortfall(player: PlayerName, command: &Command, funds: Acorns, outcome: &Outcome) -> Outcome {
    if let Outcome::Rejected(Rejection::CostsMore { price, .. }) = *outcome
        && funds < price
        && command.funds().is_some_and(|most| price <= most)
    {
        return Outcome::Rejected(Rejection::TooFewAcorns { player, has: funds, needs: price });
    }
    outcome.clone()
}

impl Land {
    /// Changes what a player has under way.
    pub(super) fn update_activity<T>(
        &mut self,
        player: PlayerName,
        change: impl FnOnce(&mut PlayerActivity) -> T,
    ) -> T {
        self.changes.activities.insert(player);
        self.activities.change(player, change)
    }

    /// Sets acorns aside for a command that costs at most `agreed`. A player who has fewer may still have enough: only the field's land knows
    /// the price. `chore` makes the errand's chore from its deadline.
    pub(super) fn begin_paid_errand(
        &mut self,
        player: PlayerName,
        chore: impl FnOnce(Millis) -> Chore,
        agreed: Acorns,
        (now, asker): (Millis, Asker),
    ) -> Outcome {
        let funds = self.player(&player).map_or(agreed, |player| agreed.min(player.acorns));
        if let Err(rejection) = self.admit_errand(player, funds) {
            return Outcome::Rejected(rejection);
        }
        let chore = chore(now.plus(TIME_TO_LIVE.0));
        Outcome::UnderWay(self.send(player, PendingErrand { chore, funds, asker, transaction: None }))
    }

    /// Takes acorns out of a player's wallet for an errand that is about to begin.
    pub(super) fn admit_errand(&mut self, player: PlayerName, funds: Acorns) -> Result<(), Rejection> {
        if self.activities.get(&player).is_some_and(PlayerActivity::is_at_limit) {
            return Err(Rejection::TooManyErrands { player, limit: MAX_PENDING });
        }
        self.escrow(player, funds)
    }

    /// Takes acorns out of a player's wallet for something that takes a while.
    pub(super) fn escrow(&mut self, player: PlayerName, funds: Acorns) -> Result<(), Rejection> {
        let has = self.player(&player).map_or(Acorns::ZERO, |player| player.acorns);
        if has < funds {
            return Err(Rejection::TooFewAcorns { player, has, needs: funds });
        }
        self.wallets.debit(&player, funds);
        self.totals.wallets = minus(self.totals.wallets, funds);
        self.totals.set_aside = plus(self.totals.set_aside, funds);
        self.changes.players.insert(player);
        Ok(())
    }

    /// Puts back what is left of `funds` after so much was spent.
    pub(super) fn release_escrow(&mut self, player: PlayerName, funds: Acorns, spent: Acorns) {
        let rest = minus(funds, spent);
        self.wallets.credit(&player, rest);
        let totals = &mut self.totals;
        totals.set_aside = minus(totals.set_aside, funds);
        totals.wallets = plus(totals.wallets, rest);
        totals.spent = plus(totals.spent, minus(funds, rest));
        self.changes.head = true;
        self.changes.players.insert(player);
    }

    /// Begins an errand.
    pub(super) fn send(&mut self, player: PlayerName, pending: PendingErrand) -> ErrandId {
        ErrandId { player, number: self.update_activity(player, |activity| activity.send(pending)) }
    }

    /// An errand of a player of this land, if it has no report yet.
    pub fn errand(&self, id: ErrandId) -> Option<Errand> {
        self.activities.get(&id.player)?.errand(id)
    }

    /// The errands without a report, in order, beginning after this one.
    pub fn errands_after(&self, after: Option<ErrandId>) -> impl Iterator<Item = Errand> {
        let from = after.map_or(Bound::Unbounded, |after| Bound::Included(after.player));
        let with_pending = self.activities.with_pending.range((from, Bound::Unbounded));
        with_pending.flat_map(move |&player| {
            let activity = &self.activities.players[&player];
            let first = after.filter(|after| after.player == player).map_or(0, |after| after.number + 1);
            activity.pending.range(first..).filter_map(move |(&number, _)| activity.errand(ErrandId { player, number }))
        })
    }

    /// Whether no player of this land has anything under way, and nothing of this land is set aside for a trade.
    pub fn is_settled(&self) -> bool {
        self.intents.is_empty()
            && self.activities.is_settled()
            && self.histories.values().all(|history| history.intents().next().is_none())
    }

    /// What the player may hear of an errand with this report before the report is written down here; `None` if the player must wait.
    pub fn heard(&self, report: &Report) -> Option<Outcome> {
        let ErrandId { player, number } = report.id;
        let PendingErrand { chore, funds, .. } = self.activities.get(&player)?.pending(number)?;
        match chore.command() {
            Some(command) => Some(explain_shortfall(player, &command, *funds, &report.outcome)),
            None if report.outcome == Outcome::Agreed => self.notification_outcome(&player, chore),
            None => None,
        }
    }

    /// Takes the report of an errand, which comes from `mark`; `None` if it is known already.
    pub fn conclude(&mut self, report: &Report, mark: Mark) -> Option<Concluded> {
        let ErrandId { player, number } = report.id;
        let PendingErrand { chore, funds, asker, transaction } = self.activities.get(&player)?.pending(number)?.clone();
        let remove = |land: &mut Self| land.update_activity(player, |activity| activity.pending.remove(&number));
        let outcome = match &chore {
            Do(command, _) => explain_shortfall(player, command, funds, &report.outcome),
            Buy(purchase, _) => explain_shortfall(player, &purchase.command(), funds, &report.outcome),
            Tell(_) | TellAppraised(..) | End(..) => self.conclude_notification(player, &chore, &report.outcome),
            Appraise(..) => {
                remove(self);
                return Some(Concluded { begun: self.appraised(report), ..Concluded::default() });
            }
            HoldAcorns(_) | HoldFields(..) | HoldAppraised(..) | Settle(..) => {
                remove(self);
                let transaction = ErrandId { player, number: transaction? };
                return Some(self.advance(transaction, Some((number, &chore)), &report.outcome, mark));
            }
        };
        remove(self);
        self.release_escrow(player, funds, report.spent);
        let begun = self.repeat_withdrawal(player, &chore);
        Some(Concluded { ended: Some((asker, report.id, outcome, vec![mark])), begun, ..Concluded::default() })
    }
}
