//! The node's place in the current [period](pacing::PERIOD_MS): when it flushes, and when it proposes its deferred items.

use crate::clock::{MS, Micros, Mono, Now};
use pacing::Grid;

const PERIOD: Micros = Micros::from_ms(pacing::PERIOD_MS);
pub(crate) const QUIET_AFTER: Micros = Micros::from_ms(pacing::QUIET_AFTER_MS);

/// Each period has one *background round*, in which the node flushes, and all its shards propose their deferred items. The round comes
/// early if it can share the frames and the sync of the gateways' last batch of commands.
#[derive(Debug, Default)]
pub(crate) struct Period {
    flush: Mono,
    has_had_round: bool,
    /// Whether the current turn has proposed a slot.
    has_proposed: bool,
}

impl Period {
    pub fn begin_turn(&mut self, now: Now) {
        self.has_proposed = false;
        if now.mono < self.flush {
            return;
        }

        // Deferrals end whole periods after an earlier flush. The wall clock's rounding must not separate them from this one.
        let in_phase = end_after(self.flush.plus(PERIOD), now.mono.plus(Micros(1)));
        let by_wall = next_moment(now, pacing::FLUSHES);
        self.flush = if in_phase.0.abs_diff(by_wall.0) < MS.0 { in_phase } else { by_wall };
        self.has_had_round = false;
    }

    /// The time of this period's round, unless that comes early.
    pub fn flush(&self) -> Mono {
        self.flush
    }

    /// The latest time of the next background round.
    pub fn background_round(&self) -> Mono {
        if self.has_had_round { self.flush.plus(PERIOD) } else { self.flush }
    }

    pub fn note_proposal(&mut self) {
        self.has_proposed = true;
    }

    /// Returns whether the background round takes place in this turn, ahead of its time.
    pub fn try_early_round(&mut self, now: Mono) -> bool {
        let is_last_batch = self.flush.since(now) <= Micros::from_ms(pacing::EARLY_FLUSH_MS);
        let is_due = self.has_proposed && is_last_batch && !self.has_had_round;
        self.has_had_round |= is_due;
        is_due
    }
}

pub(crate) fn next_moment(now: Now, grid: Grid) -> Mono {
    now.mono.plus(Micros::from_ms(grid.wait_ms(now.wall.0)))
}

/// The first end of a period from `end` on that is not before `earliest`.
pub(crate) fn end_after(end: Mono, earliest: Mono) -> Mono {
    end.plus(Micros(earliest.since(end).0.next_multiple_of(PERIOD.0)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use primitives::Millis;

    #[test]
    fn a_node_that_proposes_in_every_turn_has_one_background_round_in_each_period() {
        let mut period = Period::default();
        let has_round = |ms: &u64| {
            let now = Now { mono: Mono(ms * 1_000), wall: Millis(*ms) };
            period.begin_turn(now);
            period.note_proposal();
            period.try_early_round(now.mono)
        };
        assert_eq!((0..120).filter(has_round).collect::<Vec<_>>(), [28, 68, 108]);
    }

    #[test]
    fn a_wall_clock_that_steps_back_or_stands_still_delays_no_flush_beyond_one_period() {
        let clocks: [fn(u64) -> u64; 3] = [|ms| 9_000_000 - 7 * ms, |ms| 9_000_000 + ms - ms / 50 * 60_013, |_| 36];
        for wall in clocks {
            let mut period = Period::default();
            let mut last_flush = Mono(0);
            for ms in 0..1_000 {
                let now = Now { mono: Mono(ms * 1_000), wall: Millis(wall(ms)) };
                if now.mono >= period.flush() {
                    last_flush = now.mono;
                }
                period.begin_turn(now);
                assert!(period.flush().since(last_flush) <= PERIOD, "at {ms} ms");
            }
        }
    }
}
