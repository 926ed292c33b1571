//! Virtual time, and each machine's drifting monotonic and wall clocks.

use host::{Mono, Now};
pub use shard::{MS, Micros, SECOND};
use world::Millis;

/// True simulated time since the run began. Nodes and clients see only their own [`Clock`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Time(pub Micros);

/// About 12 days. Up to here the drift arithmetic does not overflow.
const MAX_RUN_TIME: u64 = 1 << 40;

/// The correct wall-clock time at the start of a run: a day in 2026.
const WALL_CLOCK_START_MS: u64 = 1_780_000_000_000;

impl Time {
    /// The start of the run.
    pub const ZERO: Self = Self(Micros(0));

    /// This time plus `duration`.
    #[must_use]
    pub fn plus(self, duration: Micros) -> Self {
        Self(Micros(self.micros().saturating_add(duration.0)))
    }

    /// The time since `earlier`; zero if that is later.
    pub fn since(self, earlier: Self) -> Micros {
        Micros(self.micros().saturating_sub(earlier.micros()))
    }

    /// Microseconds since the start of the run.
    pub fn micros(self) -> u64 {
        self.0.0
    }
}

impl std::fmt::Display for Time {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(&format!("{}.{:06}", self.0 / SECOND, self.micros() % SECOND.0))
    }
}

/// A machine's clocks: a monotonic one that runs too fast or too slow, and a wall clock that is off and may be stepped.
#[derive(Clone, Copy, Debug, Default)]
pub struct Clock {
    /// What the monotonic clock showed when the run began.
    pub began: u64,
    /// How much too fast the monotonic clock runs, in parts per million.
    pub drift_ppm: i64,
    /// How far the wall clock is ahead, in milliseconds.
    pub wall_ahead_ms: i64,
}

impl Clock {
    /// What the clocks show at `time`.
    pub fn read(&self, time: Time) -> Now {
        let wall = (WALL_CLOCK_START_MS + time.0 / MS).saturating_add_signed(self.wall_ahead_ms);
        Now { mono: Mono(self.mono(time)), wall: Millis(wall) }
    }

    /// The first moment at which the monotonic clock shows `mono` or later.
    pub fn when(&self, mono: Mono) -> Time {
        let elapsed = mono.0.saturating_sub(self.began);
        if elapsed > MAX_RUN_TIME {
            return Time(Micros(u64::MAX));
        }
        let guess = elapsed * 1_000_000 / 1_000_000_u64.saturating_add_signed(self.drift_ppm);
        // Rounding may have overshot.
        let mut time = guess.saturating_sub(2);
        while self.mono(Time(Micros(time))) < mono.0 {
            time += 1;
        }
        Time(Micros(time))
    }

    fn mono(&self, time: Time) -> u64 {
        debug_assert!(time.micros() <= MAX_RUN_TIME, "runs last minutes");
        let drift = time.micros().cast_signed() * self.drift_ppm / 1_000_000;
        self.began + time.micros().saturating_add_signed(drift)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn when_inverts_read_for_fast_and_slow_clocks() {
        for drift_ppm in [-30_000, -1, 0, 7, 50_000] {
            let clock = Clock { began: 77, drift_ppm, wall_ahead_ms: -3 };
            for at in [0, 1, 999_999, 31_000_001] {
                let mono = clock.read(Time(Micros(at))).mono;
                let back = clock.when(mono);
                assert!(back <= Time(Micros(at)) && clock.read(back).mono >= mono, "{drift_ppm} {at} {back}");
            }
        }
    }
}
