//! Chooses the grid for a gateway's requests by what a wait would save.

use crate::Grid;
use crate::delays::{BATCH_LEAD_MS, MAX_BATCH_WAIT_MS, MIN_BATCH_WAIT_MS};

/// The rate of requests is measured over at least this time.
const WINDOW_MS: u64 = 1_000;

/// Measures the rate of requests on a client's links.
#[derive(Debug, Default)]
pub struct Batcher {
    window_began_ms: u64,
    requests: u64,
    grid: Option<Grid>,
}

impl Batcher {
    /// Counts a request of a client with so many links, at a time of a monotonic clock. Returns its grid, or `None` to send it at once.
    pub fn note_request(&mut self, now_ms: u64, links: usize) -> Option<Grid> {
        let elapsed_ms = now_ms.saturating_sub(self.window_began_ms);
        if elapsed_ms >= WINDOW_MS {
            let per_link = self.requests * 1_000 / elapsed_ms / links.max(1) as u64;
            *self = Self { window_began_ms: now_ms, requests: 0, grid: grid_for(per_link) };
        }

        self.requests += 1;
        self.grid
    }
}

/// The grid for a link with so many requests a second. Each grid contains the moments of the coarser ones.
pub fn grid_for(rate: u64) -> Option<Grid> {
    let step_ms = match rate {
        0..10 => return None,
        // Few requests share a packet, but those of different gateways share a node's turn and its sync.
        10..20 => MIN_BATCH_WAIT_MS,
        20..40 => MAX_BATCH_WAIT_MS / 2,
        40.. => MAX_BATCH_WAIT_MS,
    };
    Some(Grid { step_ms, lead_ms: BATCH_LEAD_MS })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after_two_seconds(batcher: &mut Batcher, rate: u64, links: usize) -> Option<Grid> {
        (0..2 * rate).fold(None, |_, nth| batcher.note_request(nth * 1_000 / rate, links))
    }

    #[test]
    fn the_wait_grows_with_the_rate_on_each_link() {
        let step = |links| after_two_seconds(&mut Batcher::default(), 300, links).map(|grid| grid.step_ms);
        assert_eq!([3, 10, 20, 100].map(step), [Some(20), Some(10), Some(5), None]);
    }

    #[test]
    fn a_request_after_a_quiet_minute_leaves_at_once() {
        let mut batcher = Batcher::default();
        assert!(after_two_seconds(&mut batcher, 300, 3).is_some());
        assert_eq!(batcher.note_request(62_000, 3), None);
    }

    #[test]
    fn no_wall_clock_makes_a_request_wait_longer_than_one_step() {
        let grid = grid_for(100).unwrap();
        for wall_ms in (0..100).chain(u64::MAX - 100..=u64::MAX) {
            assert!((1..=20).contains(&grid.wait_ms(wall_ms)), "{wall_ms}");
        }
    }
}
