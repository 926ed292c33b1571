//! The sending end of [errands](intershard::errand), on the player's shard: numbers them, escrows their acorns, and processes their reports.
//!
//! Each errand carries the player's low-water mark, the lowest errand number whose report may still be needed. The receiver drops the reports
//! below the mark, and never runs those errands again. The mark and the last reports never expire: they stop a late duplicate, and are a
//! recovery's evidence. Only a player's deletion drops some, from level 6, and leaders then refuse that player's errands.

use super::Land;
use super::borrows::{ActivitiesMut, ActivitiesRef};
use crate::parts::activities::{MAX_PENDING, PendingErrand, PlayerActivity};
use intershard::{Asker, Chore, Concluded, Errand, Mark, Report};
use world::play::spending;
use world::{Acorns, Command, ErrandId, Millis, Outcome, PlayerName, Rejection};

/// A paid command that is still unsent after this time is refused. Its client gave up long before: requests last 100 seconds at most.
pub(super) const TIME_TO_LIVE: Millis = Millis(600_000);

impl Land {
    /// Whether this land has no pending errand, no transaction and no unresolved intent.
    pub fn is_settled(&self) -> bool {
        self.parts.activities.is_settled() && self.parts.inbox.is_settled()
    }

    /// Applies an errand's report, which was produced at `mark`; `None` for a duplicate.
    pub fn conclude(&mut self, report: &Report, mark: Mark) -> Option<Concluded> {
        let ErrandId { player, number } = report.id;
        let PendingErrand { chore, funds, asker, transaction, change } =
            self.parts.activities.peek(&player)?.pending(number)?.clone();
        let remove =
            |land: &mut Self| land.activities_mut().update_activity(player, |activity| activity.end_errand(number));
        let outcome = match &chore {
            Chore::Do(command, _) => self.activities().explain_shortfall(player, command, funds, &report.outcome),
            Chore::Refuse(..) | Chore::Change(..) | Chore::ChangeOther(..) => report.outcome.clone(),
            Chore::Camp(..) => {
                if let Outcome::Rejected(_) = report.outcome {
                    self.accounts_mut().update_profile(player, |profile| profile.progress.uncount_camps(1));
                }
                report.outcome.clone()
            }
            Chore::Tell(_) | Chore::TellAppraised(..) | Chore::End(..) => {
                self.activities_mut().conclude_notification(player, &chore, &report.outcome)
            }
            Chore::Appraise(..) => {
                remove(self);
                return Some(Concluded { begun: self.activities_mut().appraised(report), ..Concluded::default() });
            }
            Chore::HoldAcorns(_) | Chore::HoldFields(..) | Chore::HoldAppraised(..) | Chore::Settle(..) => {
                remove(self);
                let transaction = ErrandId { player, number: transaction? };
                return Some(self.activities_mut().advance(transaction, Some((number, &chore)), &report.outcome, mark));
            }
        };
        remove(self);
        self.accounts_mut().release_escrow(player, funds, report.spent);
        let outcome = match change {
            Some(prepared) => self.conclude_change(player, funds.minus(report.spent), &prepared, &outcome),
            None => outcome,
        };
        let begun = self.activities_mut().repeat_withdrawal(player, &chore);
        Some(Concluded { ended: Some((asker, report.id, outcome, vec![mark])), begun, ..Concluded::default() })
    }
}

impl ActivitiesRef<'_> {
    /// The outcome for the player. If the escrow was less than a price that the player had agreed to, the real cause is a lack of acorns.
    pub(super) fn explain_shortfall(
        self,
        player: PlayerName,
        command: &Command,
        funds: Acorns,
        outcome: &Outcome,
    ) -> Outcome {
        if let Outcome::Rejected(Rejection::CostsMore { price, .. }) = *outcome
            && let Some(rejection) = spending::shortfall(&self.env.rules, player, command, funds, price)
        {
            return Outcome::Rejected(rejection.for_level(self.env.level));
        }
        outcome.clone()
    }

    /// An errand of a player of this land, if it has no report yet.
    pub fn errand(self, id: ErrandId) -> Option<Errand> {
        self.activities.peek(&id.player)?.errand(id)
    }

    /// The outcome that the player can be sent before this report is in the log; `None` if the player must wait for that.
    pub fn heard(self, report: &Report) -> Option<Outcome> {
        let ErrandId { player, number } = report.id;
        let PendingErrand { chore, funds, .. } = self.activities.peek(&player)?.pending(number)?;
        match chore.command() {
            Some(command) => Some(self.explain_shortfall(player, command, *funds, &report.outcome)),
            None if report.outcome == Outcome::Agreed => self.notification_outcome(&player, chore),
            None => None,
        }
    }
}

impl ActivitiesMut<'_> {
    /// Changes a player's activity, and prunes its ended trades.
    pub(super) fn update_activity<T>(&mut self, player: PlayerName, f: impl FnOnce(&mut PlayerActivity) -> T) -> T {
        self.notices.touched().players.insert(player);
        self.activities.update(player, |activity| {
            let result = f(activity);
            activity.forget_trades();
            result
        })
    }

    /// Begins the errand of a command that costs acorns.
    pub(super) fn send_command(
        &mut self,
        asker: Asker,
        now: Millis,
        player: PlayerName,
        command: &Command,
    ) -> Result<ErrandId, Rejection> {
        let balance = self.view().accounts().player(&player).map(|wallet| wallet.acorns);
        let until = now.plus(TIME_TO_LIVE.0);

        if let Command::Build { field, building, .. } = *command {
            let progress = self.view().accounts().progress(&player);
            spending::check_level(&self.env.rules, player, &progress, building)?;
            if self.env.rules.mechanics.camp(building).is_some() {
                balance.ok_or(Rejection::NoSuchPlayer { player })?;
                let price = spending::price_of_camp(&self.env.rules, &progress, field, command.funds())?;
                let errand = self.send_funded(player, Chore::Camp(command.clone(), until), price, asker)?;
                // The camp counts from now on, so that concurrent commands pay rising prices.
                self.accounts_mut().update_profile(player, |profile| profile.progress.count_camp());
                return Ok(errand);
            }
        }

        let funds = spending::funds_for(&self.env.rules, command, balance);
        self.send_funded(player, Chore::Do(command.clone(), until), funds, asker)
    }

    /// Escrows `funds` and begins an errand.
    fn send_funded(
        &mut self,
        player: PlayerName,
        chore: Chore,
        funds: Acorns,
        asker: Asker,
    ) -> Result<ErrandId, Rejection> {
        self.admit_errand(player, funds)?;
        Ok(self.send(player, PendingErrand { funds, ..PendingErrand::unfunded(chore, asker, None) }))
    }

    /// Checks the player's limit on pending errands, and escrows `funds` for a new one.
    pub(super) fn admit_errand(&mut self, player: PlayerName, funds: Acorns) -> Result<(), Rejection> {
        if self.activities.get(&player).is_some_and(PlayerActivity::is_at_limit) {
            return Err(Rejection::TooManyErrands { player, limit: MAX_PENDING });
        }
        self.accounts_mut().escrow(player, funds)
    }

    /// Begins an errand.
    pub(super) fn send(&mut self, player: PlayerName, pending: PendingErrand) -> ErrandId {
        ErrandId { player, number: self.update_activity(player, |activity| activity.send(pending)) }
    }
}
