//! Checks that a timer takes effect once, is never early and is not lost, and that a given field has the owner that its last gift names.
//!
//! Each change writes its id into a document of its player, and of its field. From those writes alone, the oracle keeps its own timers
//! and owners.

use super::Oracle;
use crate::clock::Time;
use crate::test_world::{deed, diary};
use land::Land;
use std::collections::{BTreeMap, BTreeSet};
use world::timer::Schedule;
use world::{Change, FieldId, Json, Millis, PlayerName, Timer, TimerName, WorldEvent};

/// A change of the workload of timers.
#[derive(Debug)]
pub struct TimerChange {
    player: PlayerName,
    change: Change,
    /// The timer that it answers.
    answers: Option<Timer>,
    has_own_part: bool,
    has_field_part: bool,
}

impl TimerChange {
    /// A change that has yet to take effect.
    pub fn new(player: PlayerName, change: Change, answers: Option<Timer>) -> Self {
        Self { player, change, answers, has_own_part: false, has_field_part: false }
    }
}

#[derive(Debug, Default)]
pub(super) struct TimerLog {
    /// By id.
    changes: Vec<TimerChange>,
    /// The time and the arguments of each timer that should exist.
    waiting: BTreeMap<(PlayerName, TimerName), (Millis, Json)>,
    owners: BTreeMap<FieldId, Option<PlayerName>>,
    /// The timers that clients have read, the latest last.
    seen: Vec<Timer>,
}

impl TimerLog {
    pub fn fields(&self) -> impl Iterator<Item = FieldId> {
        self.changes.iter().filter_map(|sent| Some(sent.change.field.as_ref()?.field))
    }

    /// Follows an event of a slot at log time `now`.
    fn follow(&mut self, now: Millis, event: &WorldEvent) -> Result<(), String> {
        let document = event.document.as_deref().filter(|it| [diary(), deed()].contains(&it.collection));
        let Some(id) = document.and_then(|it| it.value.as_ref()?.as_str().parse::<usize>().ok()) else { return Ok(()) };
        let sent = &mut self.changes[id];
        let has_part = if event.field.is_some() { &mut sent.has_field_part } else { &mut sent.has_own_part };
        if std::mem::replace(has_part, true) {
            return Err(format!("{sent:?} has taken effect twice"));
        }

        if let Some(field) = event.field {
            let recipient = sent.change.field.as_ref().and_then(world::FieldPart::recipient);
            self.owners.insert(field, recipient);
            return (event.player == recipient).then_some(()).ok_or_else(|| format!("{sent:?} has left {event:?}"));
        }

        if let Some(timer) = &sent.answers {
            match self.waiting.remove(&(sent.player, timer.name.clone())) {
                Some((at, _)) if now < at => return Err(format!("{sent:?} has taken effect at {now}, before {at}")),
                Some((_, arguments)) if arguments == timer.arguments => {}
                other => return Err(format!("{sent:?} has taken effect, although its timer was {other:?}")),
            }
        }
        for edit in &sent.change.timers {
            let key = (sent.player, edit.name.clone());
            _ = match &edit.set {
                Some((Schedule::At(at), arguments)) => self.waiting.insert(key, (*at, arguments.clone())),
                _ => self.waiting.remove(&key),
            };
        }
        Ok(())
    }

    /// The violation, once nothing is under way any more.
    fn violation(&self, lands: &[&Land]) -> Option<String> {
        let is_partial = |sent: &&TimerChange| sent.change.field.is_some() && sent.has_own_part != sent.has_field_part;
        if let Some(sent) = self.changes.iter().find(is_partial) {
            return Some(format!("{sent:?} has taken effect in part"));
        }

        for (field, owner) in &self.owners {
            let found: Vec<_> = lands.iter().filter_map(|land| land.field(*field).owner).collect();
            if found != owner.as_slice() {
                return Some(format!("{field} was given to {owner:?}, and belongs to {found:?}"));
            }
        }

        let players: BTreeSet<PlayerName> = self.changes.iter().map(|sent| sent.player).collect();
        let stored = lands.iter().flat_map(|land| players.iter().flat_map(|player| land.timers().of_player(player)));
        let stored: BTreeMap<_, _> =
            stored.map(|it| ((it.player, it.name.clone()), (it.at, it.arguments.clone()))).collect();
        let scheduled: usize = lands.iter().map(|land| land.parts().timers.due(Millis(u64::MAX), None).count()).sum();
        let waiting: BTreeSet<PlayerName> = self.waiting.keys().map(|(player, _)| *player).collect();
        (stored != self.waiting || scheduled != waiting.len())
            .then(|| format!("the timers should be {:?}, and are {stored:?}, for {scheduled} players", self.waiting))
    }
}

impl Oracle {
    /// The id of the next change.
    pub fn next_timer_change(&self) -> usize {
        self.timers.changes.len()
    }

    /// Records the change with that id.
    pub fn on_timer_change_drawn(&mut self, change: TimerChange) {
        self.timers.changes.push(change);
    }

    /// Records that a client has read a timer.
    pub fn on_timer_read(&mut self, timer: &Timer) {
        self.timers.seen.push(timer.clone());
    }

    /// The timer that was read `nth` before the latest.
    pub fn earlier_timer(&self, nth: u64) -> Option<Timer> {
        self.timers.seen.iter().rev().nth(usize::try_from(nth).ok()?).cloned()
    }

    /// Follows the events of a slot whose log time is `now`.
    pub(super) fn follow_timers(&mut self, time: Time, now: Millis, events: &[WorldEvent]) {
        if let Err(what) = events.iter().try_for_each(|event| self.timers.follow(now, event)) {
            self.report(time, "timers", what);
        }
    }

    pub(super) fn check_final_timers(&mut self, time: Time, lands: &[&Land]) {
        let done = || self.timers.changes.iter().filter(|sent| sent.has_own_part);
        self.stats.fired_timers = done().filter(|sent| sent.answers.is_some()).count() as u64;
        self.stats.given_fields = done().filter(|sent| sent.has_field_part).count() as u64;
        if let Some(what) = self.timers.violation(lands) {
            self.report(time, "timers", what);
        }
    }
}
