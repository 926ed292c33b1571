//! The clock of a shard's log: it never goes back, and it never stands still.
//!
//! A leader dates each batch with its wall clock. If that clock was once ahead (by an hour, or a day) and has been
//! corrected, the log stays ahead of every clock. It then runs on by itself, a little slower than real time, until the
//! clocks have caught up: crops go on ripening, and no player sees a jump.

use crate::clock::{MS, Mono};
use primitives::Millis;

/// A log that is ahead loses one part in this many of the time that passes.
const SLOWER: u64 = 16;

/// What the log's clock shows, from its last known time on.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LogClock {
    time: Millis,
    at: Mono,
}

impl LogClock {
    /// What the log's clock shows now if no wall clock is ahead of it.
    fn shows(self, now: Mono) -> Millis {
        let passed = now.since(self.at) / MS;
        self.time.plus(passed - passed / SLOWER)
    }

    /// Notes that the log has come to this time.
    pub fn observe(&mut self, now: Mono, log_time: Millis) {
        if log_time > self.shows(now) {
            *self = Self { time: log_time, at: now };
        }
    }

    /// The time for the next batch of a leader whose wall clock shows `wall`.
    pub fn timestamp(&mut self, now: Mono, wall: Millis) -> Millis {
        self.observe(now, wall);
        self.shows(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3_600_000;

    fn after(ms: u64) -> Mono {
        Mono(ms * 1_000)
    }

    #[test]
    fn a_clock_that_is_right_is_followed() {
        let mut clock = LogClock::default();
        for ms in [0, 1, 5_000, HOUR] {
            assert_eq!(clock.timestamp(after(ms), Millis(HOUR + ms)), Millis(HOUR + ms));
        }
    }

    #[test]
    fn a_clock_that_was_an_hour_ahead_and_is_corrected_lets_the_log_run_on_and_catches_up_within_a_day() {
        let mut clock = LogClock::default();
        assert_eq!(clock.timestamp(after(0), Millis(2 * HOUR)), Millis(2 * HOUR));
        let mut before = 2 * HOUR;
        for minute in 1..=24 * 60 {
            let (now, right) = (after(minute * 60_000), HOUR + minute * 60_000);
            let timestamp = clock.timestamp(now, Millis(right)).0;
            assert!(
                (56_000..=60_000).contains(&(timestamp - before)),
                "a minute takes about a minute: {}",
                timestamp - before
            );
            assert!(minute < 17 * 60 || timestamp == right, "they have met by now");
            before = timestamp;
        }
    }

    #[test]
    fn a_follower_that_takes_over_goes_on_from_what_it_has_applied() {
        let mut clock = LogClock::default();
        clock.observe(after(0), Millis(5 * HOUR));
        clock.observe(after(10), Millis(5 * HOUR + 1));
        assert_eq!(clock.timestamp(after(16_000), Millis(HOUR)), Millis(5 * HOUR + 15_000));
    }
}
