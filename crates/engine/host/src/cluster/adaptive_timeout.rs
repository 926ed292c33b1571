//! The election time-out in force, which grows while most peers answer slowly.
//!
//! With a fixed time-out, nodes whose round trips exceed it suspect each other for ever, and no shard gets a leader. The time-out follows
//! the median, so a minority of slow peers is still suspected, and loses its leaders to faster nodes.

use crate::clock::Micros;

/// The most that the configured time-out is multiplied by.
const MAX_FACTOR: u64 = 5;
/// The configured time-out holds while the median round trip is at most this fraction of it (one in N).
const NORMAL_DIVISOR: u64 = 3;
/// What exceeds that counts this many times: on a starved machine the slowest round trip is about twice the median, and the next probe
/// and its answer are late as well.
const EXCESS_FACTOR: u64 = 6;
/// Each round of probes takes back this fraction of the growth (one in N). A single fast round must not depose the leaders.
const DECAY_DIVISOR: u64 = 32;

#[derive(Debug)]
pub(super) struct AdaptiveTimeout {
    configured: Micros,
    current: Micros,
    /// What the last round's median asked for.
    wanted: Micros,
}

impl AdaptiveTimeout {
    pub fn new(configured: Micros) -> Self {
        Self { configured, current: configured, wanted: configured }
    }

    pub fn current(&self) -> Micros {
        self.current
    }

    pub fn longest(&self) -> Micros {
        Micros(self.configured.0.saturating_mul(MAX_FACTOR))
    }

    /// Takes the latest round trip of each peer that still answers, once per round of probes.
    pub fn update(&mut self, mut round_trips: Vec<Micros>) {
        round_trips.sort_unstable();
        let median = round_trips.get(round_trips.len().saturating_sub(1) / 2).copied().unwrap_or_default();

        let excess = median.0.saturating_sub(self.configured.0 / NORMAL_DIVISOR);
        let wanted = self.configured.0.saturating_add(excess.saturating_mul(EXCESS_FACTOR));
        let wanted = Micros(wanted).min(self.longest());

        // After a pause of this node, all answers are late for one round.
        let lasting = wanted.min(std::mem::replace(&mut self.wanted, wanted));
        let decay = Micros((self.current - self.configured).0.div_ceil(DECAY_DIVISOR));
        self.current = lasting.max(self.current - decay);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_out_grows_only_while_most_peers_are_slow_and_at_most_fivefold() {
        let mut timeout = AdaptiveTimeout::new(Micros::from_ms(900));
        let mut after = |rounds: usize, round_trips: &[u64]| {
            for _ in 0..rounds {
                timeout.update(round_trips.iter().copied().map(Micros::from_ms).collect());
            }
            timeout.current().ceil_ms()
        };

        assert_eq!(after(1, &[4_000, 4_000]), 900);
        assert_eq!(after(2, &[300, 300]), 900);
        assert_eq!(after(2, &[4_000, 1]), 900);
        assert_eq!(after(2, &[500, 1, 600]), 2_100);
        assert_eq!(after(2, &[4_000, 4_000]), 4_500);
        assert!(after(1, &[1, 1]) > 4_000);
        assert_eq!(after(500, &[]), 900);
    }
}
