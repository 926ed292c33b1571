//! Sets, lists and fires [timers](world::timer).
//!
//! A firing first counts an attempt, which schedules the next one. Only then is its change applied, together with the timer's removal. So
//! a timer stays scheduled whatever becomes of the change, also while that waits for a second shard.

use super::Land;
use super::actions::ActionResult;
use super::borrows::{TimersMut, TimersRef};
use super::changes::action_outcome;
use crate::page::LazyPage;
use crate::parts::activities::PlayerActivity;
use crate::parts::paged_table::Paged;
use actions::{ActionOutcome, ActionRejection};
use std::collections::BTreeSet;
use world::timer::{DueCursor, Firing, MAX_TIMERS, TimerAnswer, TimerVersion, TimersId};
use world::{Change, Millis, Outcome, PlayerName, Rejection, Timer, TimerEdit, TimerName};

/// The most rows that one read of due timers loads.
const MAX_DUE: usize = 64;
/// The longest pause after a lost race. The pause that an outage of the game server has built up says nothing about that.
const RACE_PAUSE_MS: u64 = 1_000;

impl Land {
    /// Applies one attempt at a timer.
    pub(super) fn fire_timer(&mut self, now: Millis, player: PlayerName, firing: &Firing) -> ActionResult {
        let Firing { name, version, answer } = firing;
        let is_due = |timer: &Timer| timer.version == *version && timer.next_attempt <= now;
        if self.parts.timers.is_held() || !self.timers().find(&player, name).is_some_and(is_due) {
            return Err(ActionRejection::Change(Rejection::NoSuchTimer));
        }
        self.timers_mut().update_timer(&player, name, |timer| {
            timer.next_attempt = now.plus(timer.next_pause_ms());
            timer.rejection.take_if(|_| *answer == TimerAnswer::Missing);
            timer.attempts = timer.attempts.saturating_add(1);
        });

        let change = match answer {
            TimerAnswer::Done(change) => Ok(change.clone()),
            TimerAnswer::Refused => Ok(Change::default()),
            TimerAnswer::Missing => return Ok(ActionOutcome::Pending),
            TimerAnswer::NoRecipient(player) => Err(Rejection::NoSuchPlayer { player: *player }),
        };
        let outcome = change.and_then(|mut change| {
            // The removal also locks the timer while the change waits for a second shard.
            if !change.timers.iter().any(|edit| edit.name == *name) {
                change.timers.push(TimerEdit::cancel(name.clone()));
            }
            self.timer_change(now, player, name, &change)
        });

        let outcome = outcome.unwrap_or_else(Outcome::Rejected);
        self.timers_mut().note_outcome(now, &player, name, &outcome);
        action_outcome(outcome)
    }

    /// Whether a timer exists, or a change that waits for its second shard will set one.
    pub fn has_timers(&self) -> bool {
        let mut waiting = self.parts.activities.errands_after(None);
        let sets_timer = |player| self.timers().prepared_edits(&player).any(|edit| edit.set.is_some());
        !self.parts.timers.is_empty() || waiting.any(|errand| sets_timer(errand.id.player))
    }

    /// Keeps all timers from firing until [`Action::ReleaseTimers`](actions::Action::ReleaseTimers).
    pub fn hold_timers(&mut self) {
        self.parts.timers.set_held(self.env.level >= world::FeatureLevel::SEVENTH);
    }
}

impl<'a> TimersRef<'a> {
    /// The page of a player's timers.
    pub fn row_of(self, player: &PlayerName) -> LazyPage {
        LazyPage::Timers(self.id_of(player))
    }

    /// A player's timers, by their next attempts.
    pub fn of_player(self, player: &PlayerName) -> impl Iterator<Item = &'a Timer> + use<'a> {
        let player = *player;
        self.timers.get(self.id_of(&player)).iter().filter(move |timer| timer.player == player)
    }

    /// The timers that are due at `time`, from `after` on, and where to go on; or the pages to load before it is asked again.
    ///
    /// It has only the first timer of each player, because a player's changes would conflict with each other.
    pub fn due(self, time: Millis, after: Option<DueCursor>) -> Result<(Vec<Timer>, Option<DueCursor>), Vec<LazyPage>> {
        let rows: Vec<DueCursor> = self.timers.due(time, after).take(MAX_DUE).collect();
        let ids = || rows.iter().map(|(_, id)| *id);
        let missing: Vec<LazyPage> = ids().filter(|id| self.timers.rows().lacks(id)).map(LazyPage::Timers).collect();
        if !missing.is_empty() {
            return Err(missing);
        }

        let firsts = ids().filter_map(|id| self.timers.get(id).first()).filter(|timer| timer.next_attempt <= time);
        Ok((firsts.cloned().collect(), rows.get(MAX_DUE - 1).copied()))
    }

    /// Whether a change that waits for its second shard has locked one of the timers in `edits`.
    pub(super) fn is_any_locked(self, player: &PlayerName, edits: &[TimerEdit]) -> bool {
        edits.iter().any(|edit| self.prepared_edits(player).any(|prepared| prepared.name == edit.name))
    }

    /// Checks the locks, and the player's limit. A timer that a waiting change will set counts against the limit.
    pub(super) fn check_edits(self, player: &PlayerName, edits: &[TimerEdit]) -> Result<(), Rejection> {
        if edits.is_empty() {
            return Ok(());
        }
        if self.is_any_locked(player, edits) {
            return Err(Rejection::TimerBusy);
        }

        let existing = self.timers.get(self.id_of(player)).iter().map(|timer| (&timer.player, &timer.name));
        let reserved = self.prepared_edits(player).filter(|edit| edit.set.is_some()).map(|edit| (player, &edit.name));
        let mut names: BTreeSet<_> = existing.chain(reserved).collect();
        let before = names.len();
        for edit in edits {
            _ = if edit.set.is_some() {
                names.insert((player, &edit.name))
            } else {
                names.remove(&(player, &edit.name))
            };
        }
        if names.len() > MAX_TIMERS.max(before) { Err(Rejection::TooManyTimers) } else { Ok(()) }
    }

    fn prepared_edits(self, player: &PlayerName) -> impl Iterator<Item = &'a TimerEdit> + use<'a> {
        let changes = self.activities.peek(player).into_iter().flat_map(PlayerActivity::prepared_changes);
        changes.flat_map(|(_, prepared)| &prepared.timers)
    }

    fn find(self, player: &PlayerName, name: &TimerName) -> Option<&'a Timer> {
        self.of_player(player).find(|timer| timer.name == *name)
    }

    fn id_of(self, player: &PlayerName) -> TimersId {
        TimersId::of(self.env.seed, player)
    }
}

impl TimersMut<'_> {
    /// Commits the edits of a change that began at `time`.
    pub(super) fn write_edits(&mut self, time: Millis, player: PlayerName, edits: &[TimerEdit]) {
        if edits.is_empty() {
            return;
        }

        // Nobody can read a timer before its slot is applied, so two settings in one slot may share a version.
        let version = TimerVersion(time, self.env.entry);
        self.timers.update(self.view().id_of(&player), |timers| {
            for TimerEdit { name, set, .. } in edits {
                timers.retain(|timer| (timer.player, &timer.name) != (player, name));
                let new = |(schedule, arguments)| Timer::new(player, name.clone(), version, schedule, arguments);
                timers.extend(set.clone().map(new));
            }
        });
    }

    /// Records why the change of a timer's attempt at `time` was rejected, for the game server's next attempt and for support.
    pub(super) fn note_outcome(&mut self, time: Millis, player: &PlayerName, name: &TimerName, outcome: &Outcome) {
        if let Outcome::Rejected(rejection) = outcome {
            self.update_timer(player, name, |timer| {
                let is_new = timer.rejection.replace(Box::new(*rejection)).is_none_or(|last| *last != *rejection);
                if is_new && rejection.is_conflict() {
                    timer.next_attempt = timer.next_attempt.min(time.plus(RACE_PAUSE_MS));
                }
            });
        }
    }

    /// Makes a timer due at `now`.
    pub(super) fn advance(&mut self, now: Millis, player: &PlayerName, name: &TimerName) -> ActionResult {
        let advance =
            |timer: &mut Timer| (timer.at, timer.next_attempt) = (timer.at.min(now), timer.next_attempt.min(now));
        let advanced = self.update_timer(player, name, advance).map(|()| ActionOutcome::Done);
        advanced.ok_or(ActionRejection::Change(Rejection::NoSuchTimer))
    }

    pub(super) fn release(&mut self) -> ActionOutcome {
        self.timers.set_held(false);
        ActionOutcome::Done
    }

    pub(super) fn erase_timers(&mut self, player: PlayerName) {
        if self.view().of_player(&player).next().is_some() {
            self.timers.update(self.view().id_of(&player), |timers| timers.retain(|timer| timer.player != player));
        }
    }

    /// Returns `None` if there is no such timer.
    fn update_timer(&mut self, player: &PlayerName, name: &TimerName, change: impl FnOnce(&mut Timer)) -> Option<()> {
        self.view().find(player, name)?;
        let is_wanted = |timer: &&mut Timer| (&timer.player, &timer.name) == (player, name);
        self.timers.update(self.view().id_of(player), |timers| timers.iter_mut().find(is_wanted).map(change))
    }
}
