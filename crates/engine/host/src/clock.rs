//! The monotonic clock and the wall clock as values, and the log time that is derived from the nodes' wall clocks.

use primitives::{FeatureLevel, Millis};
use shard::LogClock;
pub use shard::{MS, Micros, Mono};
use wire::NodeRuns;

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
    reachable: NodeRuns,
    /// How far the clocks are ahead of log time, in microseconds.
    ahead: i64,
}

impl SlewedClock {
    /// `wall` is the median of the clocks of this node and of the `reachable` nodes.
    fn follow(&mut self, now: Mono, wall: Millis, reachable: &NodeRuns) {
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
/// Leaders' clocks explain an offset of log time up to this size.
const NORMAL_OFFSET_MS: u64 = 5_000;

/// The source of log time: this node's clock, unless it is far from what most nodes' clocks say. Log time never goes back, so a wrong time
/// in the log would stay.
///
/// After a start with wrong clocks, the shards that were written meanwhile are ahead. From feature level 4 all others follow them, as with
/// a hybrid logical clock. So offers, orders and clients' countdowns can still compare the times of different shards.
#[derive(Debug, Default)]
pub(crate) struct WorldClock {
    last_check: Option<Now>,
    slewed: SlewedClock,
    has_heard_majority: bool,
    /// The latest time of any log, here or on a peer.
    latest: LogClock,
}

impl WorldClock {
    /// Whether this machine's two clocks have diverged since the last call. If the wall clock jumps, because it was set or because a
    /// virtual machine was suspended, the time that has really passed is unknown.
    pub fn has_diverged(&mut self, now: Now) -> bool {
        let Some(last) = self.last_check.replace(now) else { return false };
        now.wall.0.abs_diff(last.wall.plus(now.mono.since(last.mono) / MS).0) > MAX_DIVERGENCE_MS
    }

    /// Reads the clocks. `median` is that of this node and of the `reachable` peers.
    pub fn follow(&mut self, now: Now, median: Millis, reachable: &NodeRuns, is_majority: bool) {
        // A minority may consist of wrong clocks, so it extrapolates the majority's last reading.
        self.has_heard_majority |= is_majority;
        if self.has_heard_majority && !is_majority {
            return;
        }

        let (least, most) = (median.0.saturating_sub(MAX_SKEW_MS), median.0.saturating_add(MAX_SKEW_MS));
        self.slewed.follow(now.mono, Millis(now.wall.0.clamp(least, most)), reachable);
    }

    /// Some shard's log has reached this time.
    pub fn observe(&mut self, now: Mono, log_time: Millis) {
        self.latest.observe(now, log_time);
    }

    /// The time for log entries and for clients, in a cluster at this feature level.
    pub fn current(&self, now: Now, level: FeatureLevel) -> Millis {
        self.ahead(now).filter(|_| level >= FeatureLevel::FOURTH).unwrap_or_else(|| self.by_clocks(now))
    }

    /// The latest log time, if it is further ahead of the clocks than is normal.
    pub fn ahead(&self, now: Now) -> Option<Millis> {
        Some(self.latest.extrapolate(now.mono)).filter(|latest| *latest > self.by_clocks(now).plus(NORMAL_OFFSET_MS))
    }

    /// The latest log time minus the `median` of the wall clocks; 0 if that is normal.
    pub fn offset_ms(&self, now: Now, median: Millis) -> i64 {
        let latest = self.ahead(now).unwrap_or_else(|| self.by_clocks(now));
        let offset = latest.0.cast_signed().saturating_sub(median.0.cast_signed());
        if offset.unsigned_abs() > NORMAL_OFFSET_MS { offset } else { 0 }
    }

    fn by_clocks(&self, now: Now) -> Millis {
        self.slewed.current(now.mono).unwrap_or(now.wall)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::NodeId;

    #[test]
    fn a_jump_of_a_day_is_slewed() {
        const DAY: u64 = 86_400_000;
        let (mut slewed, reachable) = (SlewedClock::default(), NodeRuns::from_iter([NodeId(2), NodeId(3)]));
        let mut follow = |second: u64, wall: u64, reachable: &NodeRuns| {
            slewed.follow(Mono(second * 1_000_000), Millis(wall), reachable);
            slewed.current(Mono(second * 1_000_000)).expect("there was a reading").0
        };
        assert_eq!((follow(0, 5_000, &reachable), follow(1, 6_000, &reachable)), (5_000, 6_000));
        assert_eq!(follow(2, DAY + 7_000, &reachable), 7_000, "nothing ripens in a moment");
        assert_eq!(follow(18, DAY + 23_000, &reachable), 24_000, "seventeen seconds in sixteen");
        assert_eq!(follow(19, 24_000, &reachable), 25_062, "set back again, and hardly anything to catch up with");
        assert_eq!(follow(36, 41_000, &reachable), 41_000);
        assert_eq!(
            follow(37, DAY, &NodeRuns::from_iter([NodeId(2)])),
            DAY,
            "other nodes are reachable, so the median may jump"
        );
    }

    #[test]
    fn a_divergence_is_reported_once() {
        let mut clock = WorldClock::default();
        let at = |seconds: u64, wall: u64| Now { mono: Mono(seconds * 1_000_000), wall: Millis(wall) };
        let readings =
            [at(0, 5_000), at(1, 6_010), at(2, 7_000), at(3, 10_000), at(4, 11_000), at(5, 3_000), at(6, 4_000)];
        let diverged = readings.map(|now| clock.has_diverged(now));
        assert_eq!(diverged, [false, false, false, true, false, true, false]);
    }
}
