//! Chooses the grid for a gateway's requests by what a wait would save.

use crate::Grid;
use crate::delays::{BATCH_LEAD_MS, MAX_BATCH_WAIT_MS, MIN_BATCH_WAIT_MS};

/// The rate of requests is measured over at least this time.
const WINDOW_MS: u64 = 1_000;

/// Measures the rate of a client's requests to all nodes.
///
/// The rate on one link would fall as the cluster grows. Few requests share a packet then, but those of all gateways still share a node's
/// turn and its sync.
#[derive(Debug, Default)]
pub struct Batcher {
    window_began_ms: u64,
    requests: u64,
    grid: Option<Grid>,
}

impl Batcher {
    /// Counts a request at a time of a monotonic clock. Returns its grid, or `None` to send it at once.
    pub fn note_request(&mut self, now_ms: u64) -> Option<Grid> {
        let elapsed_ms = now_ms.saturating_sub(self.window_began_ms);
        if elapsed_ms >= WINDOW_MS {
            *self = Self { window_began_ms: now_ms, requests: 0, grid: grid_for(self.requests * 1_000 / elapsed_ms) };
        }

        self.requests += 1;
        self.grid
    }
}

/// The grid for a client with so many requests a second. Each grid contains the moments of the coarser ones.
pub fn grid_for(rate: u64) -> Option<Grid> {
    let step_ms = match rate {
        0..30 => return None,
        30..60 => MIN_BATCH_WAIT_MS,
        60..120 => MAX_BATCH_WAIT_MS / 2,
        120.. => MAX_BATCH_WAIT_MS,
    };
    Some(Grid { step_ms, lead_ms: BATCH_LEAD_MS })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after_two_seconds(batcher: &mut Batcher, rate: u64) -> Option<Grid> {
        (0..2 * rate).fold(None, |_, nth| batcher.note_request(nth * 1_000 / rate))
    }

    #[test]
    fn the_wait_grows_with_the_rate() {
        let step = |rate| after_two_seconds(&mut Batcher::default(), rate).map(|grid| grid.step_ms);
        assert_eq!([300, 100, 40, 20].map(step), [Some(20), Some(10), Some(5), None]);
    }

    #[test]
    fn a_request_after_a_quiet_minute_leaves_at_once() {
        let mut batcher = Batcher::default();
        assert!(after_two_seconds(&mut batcher, 300).is_some());
        assert_eq!(batcher.note_request(62_000), None);
    }

    #[test]
    fn no_wall_clock_makes_a_request_wait_longer_than_one_step() {
        let grid = grid_for(300).unwrap();
        for wall_ms in (0..100).chain(u64::MAX - 100..=u64::MAX) {
            assert!((1..=20).contains(&grid.wait_ms(wall_ms)), "{wall_ms}");
        }
    }
}
