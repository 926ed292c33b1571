//! Reproducible randomness: each draw depends only on the seed, the player and how many steps it has taken, so no state has to be kept.

use rand_core::{Rng as _, SeedableRng};
use rand_xoshiro::SplitMix64;

/// What `SplitMix64` adds to its state before each draw.
const STEP: u64 = 0x9e37_79b9_7f4a_7c15;

/// Mixes 64 bits well.
pub fn mix(value: u64) -> u64 {
    SplitMix64::seed_from_u64(value.wrapping_sub(STEP)).next_u64()
}

/// What a seed is used for. Draws for different purposes must not depend on each other: a player that acts early must not be more likely to
/// claim than one that acts late.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Where fresh land begins.
    FreshLand = 1,
    /// Where the contested fields are.
    Contest = 2,
    /// When players act.
    Pace = 3,
    /// What players do.
    Actions = 4,
}

impl Purpose {
    /// The seed for this purpose, from the run's.
    pub fn seed(self, seed: u64) -> u64 {
        mix(seed ^ self as u64)
    }
}

/// The random draws of one step.
#[derive(Clone, Copy, Debug)]
pub struct Rng(u64);

impl Rng {
    /// The draws of this player's step.
    pub fn new(seed: u64, player: u32, step: u32) -> Self {
        Self(mix(seed ^ mix(u64::from(player) << 32 | u64::from(step))))
    }

    /// A uniformly distributed 64-bit number.
    pub fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(STEP);
        mix(self.0)
    }

    /// A number below `bound`, each equally likely (to within 2^-32).
    pub fn below(&mut self, bound: u32) -> u32 {
        let product = (self.next_u64() >> 32) * u64::from(bound);
        u32::try_from(product >> 32).expect("less than the bound")
    }

    /// A number from 0 up to, but not including, 1.
    pub fn unit(&mut self) -> f64 {
        (self.next_u64() >> 11) as f64 / (1_u64 << 53) as f64
    }

    /// An exponentially distributed number with mean 1: the time between independent events.
    pub fn gap(&mut self) -> f64 {
        -(1.0 - self.unit()).ln()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn draws_depend_only_on_seed_player_and_step() {
        let first = |player, step| Rng::new(7, player, step).next_u64();
        assert_eq!(first(1, 2), first(1, 2));
        assert!(
            first(1, 2) != first(2, 1) && first(1, 2) != first(1, 3) && Rng::new(8, 1, 2).next_u64() != first(1, 2)
        );
    }

    #[test]
    fn draws_are_spread_as_they_should_be() {
        let mut rng = Rng::new(7, 1, 2);
        let mut counts = [0_u32; 10];
        for _ in 0..100_000 {
            counts[rng.below(10) as usize] += 1;
        }
        assert!(counts.iter().all(|count| (9_500..10_500).contains(count)), "{counts:?}");
        let mean = (0..100_000).map(|_| rng.gap()).sum::<f64>() / 1e5;
        assert!((0.98..1.02).contains(&mean), "{mean}");
    }
}
