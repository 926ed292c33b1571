//! Records counts and latencies during a run, per second and in total.

use super::results::{Counts, GroupResults, Results, Second};
use crate::common::stats::Distribution;
use crate::packed::Packed;
use crate::profile::ActionKind;
use crate::verify::Age;
use std::time::Duration;

/// The number of wrong answers whose descriptions are kept.
const KEPT_VIOLATIONS: usize = 10;

/// The results so far, and the second that has not ended yet.
#[derive(Debug)]
pub struct Recorder {
    results: Results,
    second: Distribution,
    second_staleness: Distribution,
    second_stale_reads: u64,
    now: Second,
}

impl Recorder {
    /// An empty recorder. `groups` is empty if the profile has no groups.
    pub fn new(groups: Vec<GroupResults>) -> Self {
        Self {
            now: Second { groups: vec![0; groups.len()], ..Second::default() },
            results: Results { groups, ..Results::default() },
            second: Distribution::of_times(),
            second_staleness: Distribution::of_times(),
            second_stale_reads: 0,
        }
    }

    /// The results so far.
    pub fn results(&self) -> &Results {
        &self.results
    }

    /// Ends the count.
    pub fn finish(self) -> Results {
        self.results
    }

    /// Records that a player's turn was due in the measured time.
    pub fn due(&mut self) {
        self.results.due += 1;
    }

    /// Records that an action began this long after the player could act, and that missing answers had held the player up before.
    pub fn began(&mut self, late: Duration, held_up: Duration) {
        self.results.late.note(late);
        self.results.held_up.note(held_up);
    }

    /// Records that an action of this group was answered so long after it was due. `measured` means that it was due in the measured time.
    pub fn answered(&mut self, group: usize, kind: ActionKind, latency: Duration, measured: bool) {
        self.now.done += 1;
        self.second.note(latency);
        if let Some(done) = self.now.groups.get_mut(group) {
            *done += 1;
        }
        if measured {
            self.late(group, Some(kind), latency);
        }
    }

    /// Records that an action of this group was answered in the measured time, so that it counts for the throughput.
    pub fn counts(&mut self, group: usize, is_write: bool) {
        self.results.done += 1;
        self.results.writes += u64::from(is_write);
        if let Some(group) = self.results.groups.get_mut(group) {
            group.done += 1;
        }
    }

    /// Records that the rules rejected a command.
    pub fn rejected(&mut self, kind: ActionKind) {
        count(&mut self.results.rejected, kind.word());
    }

    /// Records that an action of this group was never answered, and how long its player has waited in vain. (It may not even have begun.)
    pub fn error(&mut self, group: usize, kind: Option<ActionKind>, reason: &str, waited: Duration, measured: bool) {
        self.now.errors += 1;
        self.second.note(waited);
        if measured {
            count(&mut self.results.errors, reason);
            self.late(group, kind, waited);
            if let Some(group) = self.results.groups.get_mut(group) {
                group.errors += 1;
            }
        }
    }

    /// Notes how late the answer to an action was.
    fn late(&mut self, group: usize, kind: Option<ActionKind>, latency: Duration) {
        self.results.all.note(latency);
        match kind {
            Some(kind) => self.results.kinds[kind.index()].note(latency),
            None => self.results.not_begun.note(latency),
        }
        if let Some(group) = self.results.groups.get_mut(group) {
            group.latency.note(latency);
        }
    }

    /// Records an incorrect answer.
    pub fn wrong(&mut self, description: String) {
        self.results.wrong += 1;
        if self.results.violations.len() < KEPT_VIOLATIONS {
            self.results.violations.push(description);
        }
    }

    /// Records how old the answer to a weaker read was.
    pub fn age(&mut self, age: Age, measured: bool) {
        let stale = !age.missed.is_zero();
        self.now.weak_reads += 1;
        self.second_stale_reads += u64::from(stale);
        self.second_staleness.note(age.missed);
        if measured {
            self.results.weak_reads += 1;
            self.results.stale_reads += u64::from(stale);
            self.results.staleness.note(age.missed);
            if let Some(bound) = age.bound {
                self.results.bounds.note(bound);
            }
        }
    }

    /// Records how many players of a crowd are online.
    pub fn online(&mut self, players: u32) {
        self.now.online = Some(players);
    }

    /// Ends a second.
    pub fn tick(&mut self, in_flight: usize) {
        let next = Second { nth: self.now.nth + 1, groups: vec![0; self.now.groups.len()], ..Second::default() };
        let ended = std::mem::replace(&mut self.now, next);
        self.results.seconds.push(Second {
            p50_ms: self.second.ms(0.5),
            p99_ms: self.second.ms(0.99),
            p999_ms: self.second.ms(0.999),
            stale_share: crate::progress::share(std::mem::take(&mut self.second_stale_reads), ended.weak_reads),
            staleness_p99_ms: self.second_staleness.ms(0.99),
            in_flight,
            histogram: Some(Packed::new(&self.second)),
            ..ended
        });
        self.second.reset();
        self.second_staleness.reset();
    }
}

fn count(counts: &mut Counts, word: &str) {
    match counts.get_mut(word) {
        Some(count) => *count += 1,
        None => _ = counts.insert(word.to_owned(), 1),
    }
}
