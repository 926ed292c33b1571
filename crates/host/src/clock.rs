//! The monotonic clock and the wall clock, as values.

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

/// How far one machine's two clocks may diverge between two looks, in milliseconds.
const MAX_DIVERGENCE_MS: u64 = 250;

/// Watches whether both clocks advance together. If the wall clock jumps, because somebody set it or because a virtual machine was
/// suspended and has noticed, nothing tells how much time has really passed.
#[derive(Debug, Default)]
struct Concord {
    last: Option<Now>,
}

impl Concord {
    /// Whether the clocks have diverged since the last look.
    fn is_broken(&mut self, now: Now) -> bool {
        let Some(last) = self.last.replace(now) else { return false };
        let passed = Millis(last.wall.0.saturating_add(now.mono.since(last.mono) / MS));
        now.wall.0.abs_diff(passed.0) > MAX_DIVERGENCE_MS
    }
}

/// If the cluster's clocks jump by more than this, in milliseconds, log time follows them gradually.
const MAX_STEP_MS: u64 = 1_000;
/// While catching up, log time runs faster or slower than real time by one part in this many.
const SLEW_DIVISOR: u64 = 16;

/// Log time. It follows the clocks, but if most of them are set to another time at once, crops must neither ripen in that moment nor wait
/// a day longer. (A node that has just started believes the clocks; no log's time goes back for it: see `shard::pace`.)
#[derive(Debug, Default)]
struct Steady {
    last: Option<(Mono, Millis)>,
    heard: BTreeSet<NodeId>,
    /// How far the clocks are ahead of log time, in microseconds.
    ahead: i64,
}

impl Steady {
    /// `wall` is the median of the clocks of this node and of the nodes in `heard`.
    fn follow(&mut self, now: Mono, wall: Millis, heard: &BTreeSet<NodeId>) {
        // If the set of nodes heard has changed, the median may jump although no clock was set.
        let same = self.heard == *heard;
        if let Some((at, before)) = self.last {
            let passed = now.since(at);
            let bend = i64::try_from(passed.0 / SLEW_DIVISOR).unwrap_or(i64::MAX);
            self.ahead -= self.ahead.clamp(-bend, bend);
            let expected = before.plus(passed / MS);
            if same && wall.0.abs_diff(expected.0) > MAX_STEP_MS {
                let set = wall.0.cast_signed().saturating_sub(expected.0.cast_signed());
                self.ahead = self.ahead.saturating_add(set.saturating_mul(1_000));
            }
        }
        if !same {
            self.heard.clone_from(heard);
        }
        self.last = Some((now, wall));
    }

    /// The log time now; `None` before the first look.
    fn shows(&self, now: Mono) -> Option<Millis> {
        let (at, wall) = self.last?;
        let wall = wall.plus(now.since(at) / MS).0;
        Some(Millis(wall.saturating_add_signed(-(self.ahead / 1_000))))
    }
}

/// How far a leader's clock may be ahead of most nodes' clocks, in milliseconds.
const MAX_LEAD_MS: u64 = 2_000;

/// The source of log time: this node's clock, unless it is far from what most nodes' clocks say. Log time never goes back, so a wrong time
/// in the log would stay.
#[derive(Debug, Default)]
pub(crate) struct LogClock {
    concord: Concord,
    steady: Steady,
}

impl LogClock {
    /// Whether this machine's two clocks have diverged since the last look.
    pub fn has_diverged(&mut self, now: Now) -> bool {
        self.concord.is_broken(now)
    }

    /// The time for log entries. `middle` is the median of the clocks of this node and of the nodes in `heard`.
    pub fn read(&mut self, now: Now, middle: Millis, heard: &BTreeSet<NodeId>) -> Millis {
        let (least, most) = (middle.0.saturating_sub(MAX_LEAD_MS), middle.0.saturating_add(MAX_LEAD_MS));
        let wall = Millis(now.wall.0.clamp(least, most));
        self.steady.follow(now.mono, wall, heard);
        self.steady.shows(now.mono).unwrap_or(wall)
    }

    /// The log time now, going by the last look at the clocks.
    pub fn current(&self, now: Now) -> Millis {
        self.steady.shows(now.mono).unwrap_or(now.wall)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clocks_that_are_set_by_a_day_are_followed_little_by_little() {
        const DAY: u64 = 86_400_000;
        let (mut steady, heard) = (Steady::default(), BTreeSet::from([NodeId(2), NodeId(3)]));
        let mut follow = |second: u64, wall: u64, heard: &BTreeSet<NodeId>| {
            steady.follow(Mono(second * 1_000_000), Millis(wall), heard);
            steady.shows(Mono(second * 1_000_000)).expect("it has looked").0
        };
        assert_eq!((follow(0, 5_000, &heard), follow(1, 6_000, &heard)), (5_000, 6_000));
        assert_eq!(follow(2, DAY + 7_000, &heard), 7_000, "nothing ripens in a moment");
        assert_eq!(follow(18, DAY + 23_000, &heard), 24_000, "seventeen seconds in sixteen");
        assert_eq!(follow(19, 24_000, &heard), 25_062, "set back again, and hardly anything to catch up with");
        assert_eq!(follow(36, 41_000, &heard), 41_000);
        assert_eq!(follow(37, DAY, &[NodeId(2)].into()), DAY, "others are heard, who may know better");
    }

    #[test]
    fn clocks_that_part_are_noticed_once() {
        let mut concord = Concord::default();
        let at = |seconds: u64, wall: u64| Now { mono: Mono(seconds * 1_000_000), wall: Millis(wall) };
        let looks =
            [at(0, 5_000), at(1, 6_010), at(2, 7_000), at(3, 10_000), at(4, 11_000), at(5, 3_000), at(6, 4_000)];
        let broken = looks.map(|now| concord.is_broken(now));
        assert_eq!(broken, [false, false, false, true, false, true, false]);
    }
}
