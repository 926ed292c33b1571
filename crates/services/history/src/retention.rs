//! Decides which events have expired. Events age only while the service runs, by its monotonic clock, so a wrong wall clock drops none.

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

impl Retention {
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
