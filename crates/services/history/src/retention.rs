//! Decides which events have expired. Events age only while the service runs, by its monotonic clock, so a wrong wall clock drops none.

use crate::error::Error;
use crate::schema::{AGES, EVENTS, Head, Row};
use redb::{ReadTransaction, ReadableTable, WriteTransaction};
use std::ops::Range;
use std::time::Duration;
use wire::codec;

/// The longest time between two marks in [`AGES`]. An event may outlast its age by this much.
const MAX_MARK_INTERVAL: Duration = Duration::from_mins(1);
/// How many events are sampled for the first marks of a feed that has none.
const FIRST_MARKS: u64 = 1_024;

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
    pub(crate) fn first_kept(
        self,
        transaction: &ReadTransaction,
        kept: &Range<u64>,
        running: Duration,
    ) -> Result<u64, Error> {
        let by_number = kept.end.saturating_sub(self.events).max(kept.start);
        let Some(cutoff) = running.checked_sub(self.age) else { return Ok(by_number) };

        let mark = transaction.open_table(AGES)?.range(..=millis(cutoff))?.next_back().transpose()?;
        Ok(mark.map_or(by_number, |(_, end)| end.value().max(by_number)))
    }

    pub(crate) fn mark_interval(self) -> Duration {
        (self.age / 16).min(MAX_MARK_INTERVAL)
    }
}

/// The running time of the last mark.
pub(crate) fn last_mark(transaction: &ReadTransaction) -> Result<Duration, Error> {
    Ok(Duration::from_millis(transaction.open_table(AGES)?.last()?.map_or(0, |(time, _)| time.value())))
}

/// Records where the feed ends now, and drops the marks of events that are gone.
pub(crate) fn mark(transaction: &WriteTransaction, kept: &Range<u64>, running: Duration) -> Result<(), Error> {
    let mut ages = transaction.open_table(AGES)?;
    while ages.first()?.is_some_and(|(_, end)| end.value() <= kept.start) {
        ages.pop_first()?;
    }
    ages.insert(millis(running), kept.end)?;
    Ok(())
}

/// Derives marks from the times at which the events were stored, if there are none: version 0.3.0 wrote no marks.
pub(crate) fn ensure_marks(transaction: &WriteTransaction, head: &Head) -> Result<(), Error> {
    let (mut ages, events) = (transaction.open_table(AGES)?, transaction.open_table(EVENTS)?);
    if ages.first()?.is_some() {
        return Ok(());
    }

    let stride = usize::try_from((head.next - head.first) / FIRST_MARKS + 1).unwrap_or(usize::MAX);
    let mut later = u64::MAX;
    for position in (head.first..head.next).rev().step_by(stride) {
        let Some(row) = events.get(position)? else { continue };
        let Row { stored, .. } = codec::decode("event", row.value())?;
        if stored.0 < later {
            later = stored.0;
            ages.insert(later, position + 1)?;
        }
    }
    Ok(())
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
