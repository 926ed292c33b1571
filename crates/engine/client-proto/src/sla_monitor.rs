//! Predicts the utility of the ways to serve a read under an SLA, from the latencies of recent reads.
//!
//! A replica that is too stale makes a bounded read wait or fail, so one history per route covers both distance and staleness.

use crate::timers::Now;
use paxos::NodeId;
use placement::ShardId;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use wire::Level;

/// How many latencies a route remembers.
const WINDOW: usize = 8;
/// The weight of a latency relative to the next one. One slow answer does not change the route; two in a row do.
const DECAY: f64 = 0.75;
/// When more routes have a history, all are forgotten and learned again.
const MAX_ROUTES: usize = 16_384;
/// A route that is predicted to be worse than the best is explored at most this often.
const EXPLORE_INTERVAL: Duration = Duration::from_secs(2);
/// At most one read in this many explores a route that has shown no improvement, unless reads are rare.
const READS_PER_EXPLORATION: u32 = 8;

/// One way to serve a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Route {
    /// `None` for a read of several shards.
    pub shard: Option<ShardId>,
    /// The node that is asked first; `None` leaves that to the usual routing.
    pub node: Option<NodeId>,
    pub level: Level,
}

#[derive(Debug, Default)]
struct History {
    /// The newest first. A read without an answer counts as [`Duration::MAX`].
    latencies: VecDeque<Duration>,
    next_exploration: Now,
    is_being_explored: bool,
}

/// The prediction for a route.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Prediction {
    pub utility: f64,
    /// The median of recent latencies; `None` if nothing is known.
    pub latency: Option<Duration>,
}

#[derive(Debug, Default)]
pub(crate) struct SlaMonitor {
    routes: BTreeMap<Route, History>,
    reads_since_exploration: u32,
    last_exploration: Now,
}

impl SlaMonitor {
    pub fn knows(&self, route: Route) -> bool {
        self.routes.get(&route).is_some_and(|history| !history.latencies.is_empty())
    }

    /// The expected `utility` of a read on `route`. Without a history it takes the node's `round_trip`, or optimistically no time.
    pub fn predict(&self, route: Route, round_trip: Option<Duration>, utility: impl Fn(Duration) -> f64) -> Prediction {
        let Some(History { latencies, .. }) = self.routes.get(&route).filter(|_| self.knows(route)) else {
            return Prediction { utility: utility(round_trip.unwrap_or_default()), latency: round_trip };
        };
        let (mut sum, mut weights, mut weight) = (0.0, 0.0, 1.0);
        let mut sorted = [Duration::MAX; WINDOW];
        for (slot, &latency) in sorted.iter_mut().zip(latencies) {
            (sum, weights, weight, *slot) =
                (sum + weight * utility(latency), weights + weight, weight * DECAY, latency);
        }
        sorted.sort_unstable();
        Prediction { utility: sum / weights, latency: Some(sorted[(latencies.len() - 1) / 2]) }
    }

    /// Counts a read, towards the budget for exploration.
    pub fn note_read(&mut self) {
        self.reads_since_exploration = self.reads_since_exploration.saturating_add(1);
    }

    /// Whether to explore `route` now: it is due, or its last latency `is_better` than the chosen route's prediction.
    pub fn should_explore(&self, now: Now, route: Route, is_better: impl Fn(Duration) -> bool) -> bool {
        let has_budget = self.reads_since_exploration >= READS_PER_EXPLORATION
            || now.since(self.last_exploration) >= EXPLORE_INTERVAL;
        self.routes.get(&route).map_or(has_budget, |history| {
            let has_improved = history.latencies.front().is_some_and(|latency| is_better(*latency));
            !history.is_being_explored && (has_improved || has_budget && now >= history.next_exploration)
        })
    }

    pub fn begin_exploration(&mut self, now: Now, route: Route) {
        (self.reads_since_exploration, self.last_exploration) = (0, now);
        self.history(route).is_being_explored = true;
    }

    /// Records a read on `route` that was answered after `latency`, or not at all.
    pub fn record(&mut self, now: Now, route: Route, latency: Option<Duration>, was_exploration: bool) {
        let history = self.history(route);
        history.latencies.truncate(WINDOW - 1);
        history.latencies.push_front(latency.unwrap_or(Duration::MAX));
        history.next_exploration = now.plus(EXPLORE_INTERVAL);
        history.is_being_explored &= !was_exploration;
    }

    fn history(&mut self, route: Route) -> &mut History {
        if self.routes.len() >= MAX_ROUTES && !self.routes.contains_key(&route) {
            self.routes.clear();
        }
        self.routes.entry(route).or_default()
    }
}
