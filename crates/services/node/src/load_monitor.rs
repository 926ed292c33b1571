//! Decides from the turns of the event loop whether the node is busy, or even saturated.

use crate::clock::micros;
use host::{Micros, Mono};
use std::time::Duration;

/// With this many waiting requests and watches, one shard's queue may be half full.
const MANY_REQUESTS: usize = 8_192;
/// A shorter saturation is a hiccup, such as a split. It takes as long to end.
const SUSTAINED: Micros = Micros::from_secs(2);

#[derive(Debug, Default)]
pub struct LoadMonitor {
    window: Window,
    /// Rises while the node lags, and falls while it does not.
    lagging: Micros,
    is_saturated: bool,
}

#[derive(Debug, Default)]
struct Window {
    begun: Mono,
    /// The sum of the turns' times, and that of their squares.
    busy: u64,
    squares: u64,
    has_stalled: bool,
    most_requests: usize,
}

impl LoadMonitor {
    /// After this turn, the disk `is_stalled` and so many `requests` wait.
    pub fn note_turn(&mut self, took: Micros, is_stalled: bool, requests: usize) {
        let window = &mut self.window;
        window.busy += took.0;
        window.squares = window.squares.saturating_add(took.0.saturating_pow(2));
        window.has_stalled |= is_stalled;
        window.most_requests = window.most_requests.max(requests);
    }

    /// Returns whether the node has been busy since the last call.
    pub fn end_window(&mut self, now: Mono, max_lag: Option<Duration>) -> bool {
        let window = std::mem::replace(&mut self.window, Window { begun: now, ..Window::default() });
        let elapsed = now.since(window.begun).0.max(1);

        // The length of the turn that a request finds under way, on average.
        let lag = Micros(window.squares / elapsed);
        let lags = max_lag.is_some_and(|max| window.has_stalled || lag >= micros(max));
        let step = elapsed.min(SUSTAINED.0 / 4);
        self.lagging =
            Micros(if lags { (self.lagging.0 + step).min(SUSTAINED.0) } else { self.lagging.0.saturating_sub(step) });
        self.is_saturated = self.lagging == SUSTAINED || self.is_saturated && self.lagging > Micros::ZERO;

        // The network's tasks share the thread, and take about as much of it as the turns.
        lags || window.busy > elapsed / 4 || window.most_requests >= MANY_REQUESTS
    }

    /// Whether newcomers should wait.
    pub fn is_saturated(&self) -> bool {
        self.is_saturated
    }
}

#[test]
fn only_long_turns_that_go_on_saturate_a_node() {
    let mut monitor = LoadMonitor::default();
    let mut now = Mono(0);
    let mut run = |windows: u32, turns: u32, turn_ms: u64| {
        let mut is_busy = false;
        for _ in 0..windows {
            (0..turns).for_each(|_| monitor.note_turn(Micros::from_ms(turn_ms), false, 0));
            now = now.plus(Micros::from_ms(200.max(turn_ms)));
            is_busy = monitor.end_window(now, Some(Duration::from_millis(20)));
        }
        (is_busy, monitor.is_saturated())
    };

    assert_eq!(run(20, 20, 1), (false, false));
    assert_eq!(run(20, 190, 1), (true, false));
    assert_eq!(run(1, 1, 5_000), (true, false), "one stall");
    assert_eq!(run(10, 4, 40), (true, true));
    assert_eq!(run(5, 20, 1), (false, true));
    assert_eq!(run(5, 20, 1), (false, false));
}
