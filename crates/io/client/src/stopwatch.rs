//! Measures time across a sleep of the machine, during which the monotonic clock may stand still.

use std::time::{Duration, SystemTime};
use tokio::time::Instant;

/// A smaller step of the wall clock is taken for a correction. It is far below every window for retries.
const MIN_SLEEP: Duration = Duration::from_secs(30);

/// The time since its start, which never goes back. A request that is retried by this clock ends at its time-out, even after a sleep.
#[derive(Debug)]
pub(crate) struct Stopwatch {
    origin: Instant,
    /// The last reading of both clocks.
    last_instant: Instant,
    last_wall: SystemTime,
}

impl Stopwatch {
    pub fn start() -> Self {
        let now = Instant::now();
        Self { origin: now, last_instant: now, last_wall: SystemTime::now() }
    }

    pub fn elapsed(&mut self) -> Duration {
        self.advance(Instant::now(), SystemTime::now())
    }

    /// The start on the monotonic clock. Each sleep that this clock has missed moves it back.
    pub fn origin(&self) -> Instant {
        self.origin
    }

    fn advance(&mut self, now: Instant, wall: SystemTime) -> Duration {
        let by_wall = wall.duration_since(self.last_wall).unwrap_or_default();
        let missed = by_wall.saturating_sub(now - self.last_instant);
        if missed >= MIN_SLEEP {
            self.origin = self.origin.checked_sub(missed).unwrap_or(self.origin);
        }

        self.last_instant = now;
        self.last_wall = wall;
        now - self.origin
    }
}

#[test]
fn a_sleep_counts_and_a_correction_of_the_wall_clock_does_not() {
    let mut stopwatch = Stopwatch::start();
    let Stopwatch { origin, last_wall, .. } = stopwatch;
    let mut read = |awake, by_wall| {
        stopwatch.advance(origin + Duration::from_secs(awake), last_wall + Duration::from_secs(by_wall)).as_secs()
    };

    assert_eq!(read(1, 5), 1, "the wall clock was corrected");
    assert_eq!(read(2, 726), 722, "the machine has slept");
    assert_eq!(read(3, 0), 723, "the wall clock was set back");
    assert_eq!(read(900, 0), 1_620, "the wall clock stands still");
}
