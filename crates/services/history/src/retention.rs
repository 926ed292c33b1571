//! Decides which events have expired. Events age only while the service runs, by its monotonic clock, so a wrong wall clock drops none.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

/// The longest time between two marks. An event may outlast its age by this much.
const MAX_MARK_INTERVAL: Duration = Duration::from_mins(1);

/// Marks: the end of the feed, by the service's total running time in milliseconds.
pub type Ages = BTreeMap<u64, u64>;

/// How long events are kept: until either limit is exceeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    /// The greatest age.
    pub age: Duration,
    /// The greatest number.
    pub events: u64,
}

/// The limits that an operator has named. They are stored with the feed, so that a process without them drops nothing early.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionChoice {
    /// See [`Retention::age`].
    pub age_ms: Option<u64>,
    /// See [`Retention::events`].
    pub events: Option<u64>,
}

impl RetentionChoice {
    /// A choice of these limits.
    pub fn new(age: Option<Duration>, events: Option<u64>) -> Self {
        Self { age_ms: age.map(millis), events }
    }

    /// Takes each missing limit from `other`.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        Self { age_ms: self.age_ms.or(other.age_ms), events: self.events.or(other.events) }
    }

    /// Takes each missing limit from `default`.
    pub fn resolve(self, default: Retention) -> Retention {
        Retention {
            age: self.age_ms.map_or(default.age, Duration::from_millis),
            events: self.events.unwrap_or(default.events),
        }
    }
}

impl Retention {
    const DEFAULT: Self = Self { age: Duration::from_hours(30 * 24), events: 100_000_000 };

    /// The default, raised to what a feed holds: versions before 0.5.0 do not store their limits.
    pub(crate) fn default_for(ages: &Ages, kept: &Range<u64>) -> Self {
        let oldest = ages.iter().find(|(_, end)| **end > kept.start).map(|(time, _)| Duration::from_millis(*time));
        let held = oldest.map_or(Duration::ZERO, |oldest| last_mark(ages).saturating_sub(oldest));
        Self { age: held.max(Self::DEFAULT.age), events: (kept.end - kept.start).max(Self::DEFAULT.events) }
    }

    /// The position of the oldest event that has not expired, after the service has run for `running` in total.
    pub(crate) fn first_kept(self, ages: &Ages, kept: &Range<u64>, running: Duration) -> u64 {
        let mark = running.checked_sub(self.age).and_then(|cutoff| ages.range(..=millis(cutoff)).next_back());
        kept.end.saturating_sub(self.events).max(kept.start).max(mark.map_or(0, |(_, end)| *end))
    }

    /// The next mark, if it is due.
    pub(crate) fn due_mark(self, ages: &Ages, kept: &Range<u64>, running: Duration) -> Option<(u64, u64)> {
        let is_due = !kept.is_empty() && running >= last_mark(ages) + (self.age / 16).min(MAX_MARK_INTERVAL);
        is_due.then(|| (millis(running), kept.end))
    }
}

/// The running time of the last mark.
pub(crate) fn last_mark(ages: &Ages) -> Duration {
    Duration::from_millis(ages.last_key_value().map_or(0, |(time, _)| *time))
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
