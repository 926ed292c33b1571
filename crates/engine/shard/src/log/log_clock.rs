//! Timestamps for a shard's batches, which never go back and never stall.
//!
//! A leader stamps each batch with its wall clock. If that clock was ahead and is then corrected, log time is ahead of every clock. It
//! then advances slightly slower than real time until the clocks catch up, so crops keep ripening and players see no jump.

use crate::clock::{MS, Mono};
use primitives::Millis;

/// While log time is ahead, it runs slow by one part in this many.
const SLEW_DIVISOR: u64 = 16;

/// The last observed log time, and when it was observed.
#[derive(Clone, Copy, Debug, Default)]
pub struct LogClock {
    time: Millis,
    at: Mono,
}

impl LogClock {
    /// The log time extrapolated to `now`.
    pub fn extrapolate(self, now: Mono) -> Millis {
        let elapsed = now.since(self.at) / MS;
        self.time.plus(elapsed - elapsed / SLEW_DIVISOR)
    }

    /// A log has reached this time.
    pub fn observe(&mut self, now: Mono, log_time: Millis) {
        if log_time > self.extrapolate(now) {
            *self = Self { time: log_time, at: now };
        }
    }

    /// The timestamp of the next batch.
    pub fn timestamp(&mut self, now: Mono, wall: Millis) -> Millis {
        self.observe(now, wall);
        self.extrapolate(now)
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
    fn follows_a_correct_wall_clock() {
        let mut clock = LogClock::default();
        for ms in [0, 1, 5_000, HOUR] {
            assert_eq!(clock.timestamp(after(ms), Millis(HOUR + ms)), Millis(HOUR + ms));
        }
    }

    #[test]
    fn converges_within_a_day_after_an_hour_of_skew() {
        let mut clock = LogClock::default();
        assert_eq!(clock.timestamp(after(0), Millis(2 * HOUR)), Millis(2 * HOUR));
        let mut before = 2 * HOUR;
        for minute in 1..=24 * 60 {
            let (now, right) = (after(minute * 60_000), HOUR + minute * 60_000);
            let timestamp = clock.timestamp(now, Millis(right)).0;
            assert!((56_000..=60_000).contains(&(timestamp - before)), "one minute took {}", timestamp - before);
            assert!(minute < 17 * 60 || timestamp == right, "the wall clock has caught up");
            before = timestamp;
        }
    }

    #[test]
    fn a_new_leader_continues_from_the_applied_log_time() {
        let mut clock = LogClock::default();
        clock.observe(after(0), Millis(5 * HOUR));
        clock.observe(after(10), Millis(5 * HOUR + 1));
        assert_eq!(clock.timestamp(after(16_000), Millis(HOUR)), Millis(5 * HOUR + 15_000));
    }
}
