//! The monotonic clock and the wall clock as values, and the log time that is derived from the nodes' wall clocks.

use paxos::NodeId;
use primitives::Millis;
pub use shard::{MS, Micros, Mono};
use std::collections::BTreeSet;

/// One moment, as both clocks show it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Now {
    /// For timers, leases and freshness.
    pub mono: Mono,
    /// For log entries.
    pub wall: Millis,
}

/// How far one machine's two clocks may diverge between two readings.
const MAX_DIVERGENCE_MS: u64 = 250;

/// Log time follows a larger jump of the cluster's clocks gradually.
const MAX_STEP_MS: u64 = 1_000;
/// While slewing, log time runs faster or slower than real time by one part in this many.
const SLEW_DIVISOR: u64 = 16;

/// Follows the wall clocks, but slews when most of them are set at once: crops must neither ripen instantly nor wait a day longer. A node
/// that has just booted trusts the clocks; `shard` keeps each log's time from going back.
#[derive(Debug, Default)]
struct SlewedClock {
    last: Option<(Mono, Millis)>,
    reachable: BTreeSet<NodeId>,
    /// How far the clocks are ahead of log time, in microseconds.
    ahead: i64,
}

impl SlewedClock {
    /// `wall` is the median of the clocks of this node and of the `reachable` nodes.
    fn follow(&mut self, now: Mono, wall: Millis, reachable: &BTreeSet<NodeId>) {
        // When the reachable nodes change, the median may jump although no clock was set.
        let same = self.reachable == *reachable;
        if let Some((at, before)) = self.last {
            let passed = now.since(at);
            let slew = i64::try_from(passed.0 / SLEW_DIVISOR).unwrap_or(i64::MAX);
            self.ahead -= self.ahead.clamp(-slew, slew);
            let expected = before.plus(passed / MS);
            if same && wall.0.abs_diff(expected.0) > MAX_STEP_MS {
                let step = wall.0.cast_signed().saturating_sub(expected.0.cast_signed());
                self.ahead = self.ahead.saturating_add(step.saturating_mul(1_000));
            }
        }
        if !same {
            self.reachable.clone_from(reachable);
        }
        self.last = Some((now, wall));
    }

    /// `None` before the first reading.
    fn current(&self, now: Mono) -> Option<Millis> {
        let (at, wall) = self.last?;
        let wall = wall.plus(now.since(at) / MS).0;
        Some(Millis(wall.saturating_add_signed(-(self.ahead / 1_000))))
    }
}

/// How far log time may differ from the median of the nodes' clocks.
const MAX_SKEW_MS: u64 = 2_000;

/// The source of log time: this node's clock, unless it is far from what most nodes' clocks say. Log time never goes back, so a wrong time
/// in the log would stay.
#[derive(Debug, Default)]
pub(crate) struct LogClock {
    last_check: Option<Now>,
    slewed: SlewedClock,
}

impl LogClock {
    /// Whether this machine's two clocks have diverged since the last call. If the wall clock jumps, because it was set or because a
    /// virtual machine was suspended, the time that has really passed is unknown.
    pub fn has_diverged(&mut self, now: Now) -> bool {
        let Some(last) = self.last_check.replace(now) else { return false };
        now.wall.0.abs_diff(last.wall.plus(now.mono.since(last.mono) / MS).0) > MAX_DIVERGENCE_MS
    }

    /// The time for log entries. `median` is that of the clocks of this node and of the `reachable` nodes.
    pub fn read(&mut self, now: Now, median: Millis, reachable: &BTreeSet<NodeId>) -> Millis {
        let (least, most) = (median.0.saturating_sub(MAX_SKEW_MS), median.0.saturating_add(MAX_SKEW_MS));
        let wall = Millis(now.wall.0.clamp(least, most));
        self.slewed.follow(now.mono, wall, reachable);
        self.slewed.current(now.mono).unwrap_or(wall)
    }

    /// The log time, extrapolated from the last reading.
    pub fn current(&self, now: Now) -> Millis {
        self.slewed.current(now.mono).unwrap_or(now.wall)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jump_of_a_day_is_slewed() {
        const DAY: u64 = 86_400_000;
        let (mut slewed, reachable) = (SlewedClock::default(), BTreeSet::from([NodeId(2), NodeId(3)]));
        let mut follow = |second: u64, wall: u64, reachable: &BTreeSet<NodeId>| {
            slewed.follow(Mono(second * 1_000_000), Millis(wall), reachable);
            slewed.current(Mono(second * 1_000_000)).expect("there was a reading").0
        };
        assert_eq!((follow(0, 5_000, &reachable), follow(1, 6_000, &reachable)), (5_000, 6_000));
        assert_eq!(follow(2, DAY + 7_000, &reachable), 7_000, "nothing ripens in a moment");
        assert_eq!(follow(18, DAY + 23_000, &reachable), 24_000, "seventeen seconds in sixteen");
        assert_eq!(follow(19, 24_000, &reachable), 25_062, "set back again, and hardly anything to catch up with");
        assert_eq!(follow(36, 41_000, &reachable), 41_000);
        assert_eq!(follow(37, DAY, &[NodeId(2)].into()), DAY, "other nodes are reachable, so the median may jump");
    }

    #[test]
    fn a_divergence_is_reported_once() {
        let mut clock = LogClock::default();
        let at = |seconds: u64, wall: u64| Now { mono: Mono(seconds * 1_000_000), wall: Millis(wall) };
        let readings =
            [at(0, 5_000), at(1, 6_010), at(2, 7_000), at(3, 10_000), at(4, 11_000), at(5, 3_000), at(6, 4_000)];
        let diverged = readings.map(|now| clock.has_diverged(now));
        assert_eq!(diverged, [false, false, false, true, false, true, false]);
    }
}
