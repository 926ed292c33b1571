//! The sending end of [errands](crate::errand), on the player's shard: numbers them, escrows their acorns, and processes their reports.

use super::Land;
use super::changes::PreparedChange;
use super::farm::Context;
use super::ledger::{minus, plus};
use super::trades::TradeBook;
use crate::errand::{Chore, Concluded, Mark};
use crate::{Acorns, Asker, Command, Errand, ErrandId, Millis, Outcome, PlayerName, Rejection, Report, TradeId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

/// A player with this many pending errands can begin no more commands.
const MAX_PENDING: u32 = 256;
/// The limit on errands begun since a player's oldest pending one, whose reports the receivers must all retain.
const MAX_SPAN: u64 = 4_096;
/// A paid command that is still unsent after this time is refused. Its client gave up long before: requests last 100 seconds at most.
pub(super) const TIME_TO_LIVE: Millis = Millis(600_000);

/// The outgoing errands and the trades of all players of a land.
#[derive(Clone, Debug, Default)]
pub(super) struct Activities {
    players: BTreeMap<PlayerName, PlayerActivity>,
    /// The few players with pending errands, which a leader scans in every turn.
    with_pending: BTreeSet<PlayerName>,
}

impl Activities {
    pub fn get(&self, player: &PlayerName) -> Option<&PlayerActivity> {
        self.players.get(player)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&PlayerName, &PlayerActivity)> {
        self.players.iter()
    }

    /// Changes a player's activity, and maintains the index.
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

    /// Restores a player's activity from a page; false if it was restored before.
    pub fn restore(&mut self, player: PlayerName, activity: PlayerActivity) -> bool {
        if !activity.pending.is_empty() {
            self.with_pending.insert(player);
        }
        self.players.insert(player, activity).is_none()
    }

    /// The acorns in escrow for all players.
    pub fn escrowed(&self) -> Acorns {
        self.players.values().filter_map(PlayerActivity::escrowed).fold(Acorns::ZERO, plus)
    }

    /// How many players have ever sent or received an errand.
    pub fn entries(&self) -> usize {
        self.players.len()
    }

    /// Moves out the activities of these players.
    pub fn split_off(&mut self, moves: impl Fn(&PlayerName) -> bool) -> Self {
        Self {
            players: self.players.extract_if(.., |player, _| moves(player)).collect(),
            with_pending: self.with_pending.extract_if(.., |player| moves(player)).collect(),
        }
    }

    /// Merges the activities of other players.
    pub fn absorb(&mut self, other: Self) {
        self.players.extend(other.players);
        self.with_pending.extend(other.with_pending);
    }

    fn is_settled(&self) -> bool {
        self.with_pending.is_empty() && self.players.values().all(|activity| activity.book.is_settled())
    }
}

/// One player's outgoing errands and trades: the page of [`PageKey::Affairs`](super::PageKey::Affairs).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PlayerActivity {
    /// The number of the latest errand.
    last: u64,
    /// The errands that have no report yet, by number.
    pending: BTreeMap<u64, PendingErrand>,
    book: TradeBook,
}

/// An errand that has no report yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PendingErrand {
    pub(super) chore: Chore,
    pub(super) funds: Acorns,
    pub(super) asker: Asker,
    /// The number of the transaction that the errand prepares or resolves.
    pub(super) transaction: Option<u64>,
    /// The player's part of a change. Omitted in other errands, which earlier feature levels read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) change: Option<Box<PreparedChange>>,
}

impl PendingErrand {
    pub fn unfunded(chore: Chore, asker: Asker, transaction: Option<u64>) -> Self {
        Self { chore, funds: Acorns::ZERO, asker, transaction, change: None }
    }
}

impl PlayerActivity {
    /// The low-water mark: no report below this number is needed again. A transaction needs its reports until it is fully resolved.
    pub(super) fn floor(&self) -> u64 {
        let pending = self.pending.first_key_value().map(|(number, _)| *number);
        let reserved = self.book.first_transaction().into_iter().chain(self.book.appraisals().first_pending());
        pending.into_iter().chain(reserved).min().unwrap_or(self.last + 1)
    }

    /// An errand that has no report yet.
    pub(super) fn pending(&self, number: u64) -> Option<&PendingErrand> {
        self.pending.get(&number)
    }

    /// The changes that wait for a report, each with the number of its errand.
    pub(super) fn prepared_changes(&self) -> impl Iterator<Item = (u64, &PreparedChange)> {
        self.pending.iter().filter_map(|(number, errand)| Some((*number, errand.change.as_deref()?)))
    }

    /// The number of the latest errand.
    pub fn last_number(&self) -> u64 {
        self.last
    }

    /// Leaves the numbers up to `last` unused.
    pub fn skip_numbers(&mut self, last: u64) {
        self.last = self.last.max(last);
    }

    /// Reserves the next errand number.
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

    /// Adds an errand under a reserved number.
    pub fn send_as(&mut self, number: u64, pending: PendingErrand) {
        self.pending.insert(number, pending);
    }

    pub fn book(&self) -> &TradeBook {
        &self.book
    }

    pub fn book_mut(&mut self) -> &mut TradeBook {
        &mut self.book
    }

    /// Prunes ended trades, except those that a pending notification needs for its answer.
    fn forget_trades(&mut self) {
        let Self { pending, book, .. } = self;
        let chores = || pending.values().map(|errand| &errand.chore);
        let is_ending = |id: &TradeId| chores().any(|chore| matches!(chore, Chore::End(ended, ..) if ended == id));
        book.forget_old(|id| is_ending(id) || chores().filter_map(Chore::offer).any(|offer| offer.id == *id));
    }

    /// Whether the player has too many pending errands to begin another command.
    fn is_at_limit(&self) -> bool {
        self.pending.len() >= MAX_PENDING as usize || self.last + 1 - self.floor() >= MAX_SPAN
    }

    fn errand(&self, id: ErrandId) -> Option<Errand> {
        let PendingErrand { chore, funds, .. } = self.pending.get(&id.number)?;
        Some(Errand { id, floor: self.floor(), chore: chore.clone(), funds: *funds })
    }

    /// The player's acorns in escrow; `None` if the errand and transaction numbers are inconsistent.
    pub(super) fn escrowed(&self) -> Option<Acorns> {
        let transactions: BTreeMap<u64, Acorns> = self.book.escrowed().collect();
        let highest = self.pending.keys().chain(transactions.keys()).max();
        let mut parents = self.pending.values().filter_map(|pending| pending.transaction);
        let is_consistent = highest <= Some(&self.last) && parents.all(|number| transactions.contains_key(&number));
        let amounts = self.pending.values().map(|pending| pending.funds).chain(transactions.values().copied());
        is_consistent.then(|| amounts.fold(Acorns::ZERO, plus))
    }
}

impl Land {
    /// Changes a player's activity, and marks it for the next checkpoint.
    pub(super) fn update_activity<T>(&mut self, player: PlayerName, f: impl FnOnce(&mut PlayerActivity) -> T) -> T {
        self.changes.activities.insert(player);
        self.changed_players.insert(player);
        self.activities.change(player, f)
    }

    /// Begins the errand of a command that costs acorns.
    pub(super) fn send_command(&mut self, asker: Asker, now: Millis, player: PlayerName, command: &Command) -> Outcome {
        if let Command::Build { field, building, .. } = *command {
            if let Err(rejection) = self.check_level(&player, building) {
                return Outcome::Rejected(rejection);
            }
            if self.rules.mechanics.camp(building).is_some() {
                return self.send_camp(asker, Context { field, player, now }, command);
            }
        }

        // A smaller balance than was agreed may suffice, since only the field's shard knows the price.
        let agreed = command.funds().unwrap_or(Acorns::ZERO);
        let kept = if let Command::Buy { .. } = command { self.bound_acorns() } else { Acorns::ZERO };
        let funds = self.player(&player).map_or(agreed, |player| agreed.min(minus(player.acorns, kept)));
        self.send_funded(player, Chore::Do(command.clone(), now.plus(TIME_TO_LIVE.0)), funds, asker)
    }

    /// Escrows `funds` and begins an errand.
    pub(super) fn send_funded(&mut self, player: PlayerName, chore: Chore, funds: Acorns, asker: Asker) -> Outcome {
        if let Err(rejection) = self.admit_errand(player, funds) {
            return Outcome::Rejected(rejection);
        }
        Outcome::UnderWay(self.send(player, PendingErrand { funds, ..PendingErrand::unfunded(chore, asker, None) }))
    }

    /// The outcome for the player. If the escrow was less than a price that the player had agreed to, the real cause is a lack of acorns.
    fn explain_shortfall(&self, player: PlayerName, command: &Command, funds: Acorns, outcome: &Outcome) -> Outcome {
        if let Outcome::Rejected(Rejection::CostsMore { price, .. }) = *outcome
            && funds < price
            && command.funds().is_some_and(|most| price <= most)
        {
            return Outcome::Rejected(match command {
                Command::Buy { .. } => self.purchase_shortfall(player, funds, price).for_level(self.level),
                _ => Rejection::TooFewAcorns { player, has: funds, needs: price },
            });
        }
        outcome.clone()
    }

    /// Checks the player's limit on pending errands, and escrows `funds` for a new one.
    pub(super) fn admit_errand(&mut self, player: PlayerName, funds: Acorns) -> Result<(), Rejection> {
        if self.activities.get(&player).is_some_and(PlayerActivity::is_at_limit) {
            return Err(Rejection::TooManyErrands { player, limit: MAX_PENDING });
        }
        self.escrow(player, funds)
    }

    /// Moves acorns from a player's wallet into escrow.
    pub(super) fn escrow(&mut self, player: PlayerName, funds: Acorns) -> Result<(), Rejection> {
        let has = self.player(&player).map_or(Acorns::ZERO, |player| player.acorns);
        if has < funds {
            return Err(Rejection::TooFewAcorns { player, has, needs: funds });
        }
        self.wallets.debit(&player, funds);
        self.totals.wallets = minus(self.totals.wallets, funds);
        self.totals.set_aside = plus(self.totals.set_aside, funds);
        self.wallet_changed(player);
        Ok(())
    }

    /// Releases `funds` from escrow, and refunds what was not `spent`.
    pub(super) fn release_escrow(&mut self, player: PlayerName, funds: Acorns, spent: Acorns) {
        let rest = minus(funds, spent);
        self.wallets.credit(&player, rest);
        let totals = &mut self.totals;
        totals.set_aside = minus(totals.set_aside, funds);
        totals.wallets = plus(totals.wallets, rest);
        totals.spent = plus(totals.spent, minus(funds, rest));
        self.changes.head = true;
        self.wallet_changed(player);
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

    /// Whether this land has no pending errand, no transaction and no unresolved intent.
    pub fn is_settled(&self) -> bool {
        self.intents.is_empty()
            && self.activities.is_settled()
            && self.histories.values().all(|history| history.intents().next().is_none())
    }

    /// The outcome that the player can be sent before this report is in the log; `None` if the player must wait for that.
    pub fn heard(&self, report: &Report) -> Option<Outcome> {
        let ErrandId { player, number } = report.id;
        let PendingErrand { chore, funds, .. } = self.activities.get(&player)?.pending(number)?;
        match chore.command() {
            Some(command) => Some(self.explain_shortfall(player, command, *funds, &report.outcome)),
            None if report.outcome == Outcome::Agreed => self.notification_outcome(&player, chore),
            None => None,
        }
    }

    /// Applies an errand's report, which was produced at `mark`; `None` for a duplicate.
    pub fn conclude(&mut self, report: &Report, mark: Mark) -> Option<Concluded> {
        let ErrandId { player, number } = report.id;
        let PendingErrand { chore, funds, asker, transaction, change } =
            self.activities.get(&player)?.pending(number)?.clone();
        let remove = |land: &mut Self| land.update_activity(player, |activity| activity.pending.remove(&number));
        let outcome = match &chore {
            Chore::Do(command, _) => self.explain_shortfall(player, command, funds, &report.outcome),
            Chore::Refuse(..) | Chore::Change(..) => report.outcome.clone(),
            Chore::Camp(..) => {
                self.conclude_camp(player, &report.outcome);
                report.outcome.clone()
            }
            Chore::Tell(_) | Chore::TellAppraised(..) | Chore::End(..) => {
                self.conclude_notification(player, &chore, &report.outcome)
            }
            Chore::Appraise(..) => {
                remove(self);
                return Some(Concluded { begun: self.appraised(report), ..Concluded::default() });
            }
            Chore::HoldAcorns(_) | Chore::HoldFields(..) | Chore::HoldAppraised(..) | Chore::Settle(..) => {
                remove(self);
                let transaction = ErrandId { player, number: transaction? };
                return Some(self.advance(transaction, Some((number, &chore)), &report.outcome, mark));
            }
        };
        remove(self);
        self.release_escrow(player, funds, report.spent);
        let outcome = match change {
            Some(prepared) => self.conclude_change(player, funds, &prepared, &outcome),
            None => outcome,
        };
        let begun = self.repeat_withdrawal(player, &chore);
        Some(Concluded { ended: Some((asker, report.id, outcome, vec![mark])), begun, ..Concluded::default() })
    }
}
