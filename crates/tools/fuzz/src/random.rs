//! Seeded choices, biased towards the values at which parsers fail.

use rand_core::{Rng, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;

pub struct Random(Xoshiro256PlusPlus);

impl Random {
    pub fn new(seed: u64) -> Self {
        Self(Xoshiro256PlusPlus::seed_from_u64(seed))
    }

    pub fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.0.next_u64() % bound as u64).expect("it is below a usize")
    }

    pub fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    pub fn pick<'a, T>(&mut self, choices: &'a [T]) -> &'a T {
        &choices[self.below(choices.len())]
    }

    /// Up to `most` bytes.
    pub fn bytes(&mut self, most: usize) -> Vec<u8> {
        let mut bytes = vec![0; self.below(most + 1)];
        self.0.fill_bytes(&mut bytes);
        bytes
    }

    /// A number of at most `bits` bits. Most are small, so that they pass range checks and refer to each other.
    pub fn number(&mut self, bits: usize) -> u64 {
        if self.one_in(8) { self.boundary(bits) } else { self.below(4) as u64 + u64::from(!self.one_in(4)) }
    }

    /// A number of at most `bits` bits, usually next to a power of two.
    pub fn boundary(&mut self, bits: usize) -> u64 {
        let max = u64::MAX >> (64 - bits);
        match self.below(4) {
            0 => max - self.below(2) as u64,
            1 => (self.0.next_u64() & max) >> self.below(bits),
            _ => (1_u64 << self.below(bits)) - self.below(2) as u64,
        }
    }
}
