//! Value noise: pseudo-random heights at the corners of a square lattice, blended smoothly in between. *Octaves* of
//! shrinking lattices are added up to one landscape.
//!
//! Unsigned 32-bit arithmetic throughout; every product stays below 2^32 or wraps on purpose.

use super::WorldSeed;
use crate::grid::GRID;

/// Heights run from 0 to 65,535; this is half-way.
pub(super) const MIDDLE: u32 = 1 << 15;

/// One lattice: its cells are `1 << shift` (at most 20) long on its own axes, and it makes up `weight` 256ths of its
/// landscape.
#[derive(Clone, Copy, Debug)]
pub(super) struct Octave {
    shift: u32,
    weight: u32,
    seed: u32,
    /// Shifts the lattice, so that no two have their corners in the same place.
    slide: (u32, u32),
    /// Which way the lattice is turned against the grid.
    clockwise: bool,
}

/// Hands out the octaves of one world, each with its own seed.
pub(super) struct Octaves {
    base: u32,
    count: u32,
}

impl Octaves {
    pub(super) fn new(seed: WorldSeed) -> Self {
        let low = u32::try_from(seed.0 & u64::from(u32::MAX)).expect("masked to 32 bits");
        let high = u32::try_from(seed.0 >> 32).expect("32 bits remain");
        Self { base: mix(low ^ mix(high ^ 0x1cea_9e50)), count: 0 }
    }

    /// The next landscape, from the shift and the weight of each octave. The weights add up to 256.
    pub(super) fn landscape<const N: usize>(&mut self, octaves: [(u32, u32); N]) -> [Octave; N] {
        debug_assert_eq!(octaves.iter().map(|(_, weight)| weight).sum::<u32>(), 256);
        octaves.map(|(shift, weight)| {
            self.count += 1;
            let seed = mix(self.base.wrapping_add(self.count.wrapping_mul(0x9e37_79b9)));
            let slide = (mix(seed ^ 1) >> 8, mix(seed ^ 2) >> 8);
            Octave { shift, weight, seed, slide, clockwise: self.count.is_multiple_of(2) }
        })
    }
}

/// The summed height at a field, 0 to 65,535.
#[inline(always)]
#[expect(clippy::inline_always, reason = "measured: loops over a known number of octaves are unrolled")]
pub(super) fn height<const N: usize>(octaves: &[Octave; N], x: u32, y: u32) -> u32 {
    octaves.iter().map(|octave| octave.height(x, y) * octave.weight).sum::<u32>() >> 8
}

impl Octave {
    /// The height of this lattice at a field, 0 to 65,535.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "measured: the four corners are hashed side by side")]
    fn height(&self, x: u32, y: u32) -> u32 {
        // Turned by about 27 degrees one way or the other and stretched by the square root of five, all in integers, so
        // that no coastline follows the grid.
        let (u, v) = if self.clockwise { (2 * x + y, 2 * y + GRID - x) } else { (2 * x + GRID - y, 2 * y + x) };
        let (u, v) = (u + self.slide.0, v + self.slide.1);
        let (column, row) = (u >> self.shift, v >> self.shift);
        let (right, down) = (self.ease(u), self.ease(v));
        let north = blend(self.corner(column, row), self.corner(column + 1, row), right);
        let south = blend(self.corner(column, row + 1), self.corner(column + 1, row + 1), right);
        blend(north, south, down)
    }

    /// How far `at` is within its cell, 0 to 4,096, eased at both ends (3t² - 2t³) so that no cell's edge shows.
    fn ease(&self, at: u32) -> u32 {
        let t = ((at & ((1 << self.shift) - 1)) << 12) >> self.shift;
        (((t * t) >> 12) * (3 * 4_096 - 2 * t)) >> 12
    }

    /// The height at a corner, 0 to 65,535.
    fn corner(&self, column: u32, row: u32) -> u32 {
        let h = self.seed ^ column.wrapping_mul(0x85eb_ca6b) ^ row.wrapping_mul(0xc2b2_ae35);
        (h ^ (h >> 15)).wrapping_mul(0x2c1b_3c6d) >> 16
    }
}

/// From `from` (at 0) to `to` (at 4,096).
fn blend(from: u32, to: u32, at: u32) -> u32 {
    (from * (4_096 - at) + to * at) >> 12
}

/// Spreads every bit over all others: the finaliser of `MurmurHash3` (Austin Appleby, public domain).
fn mix(mut h: u32) -> u32 {
    h ^= h >> 16;
    h = h.wrapping_mul(0x85eb_ca6b);
    h ^= h >> 13;
    h = h.wrapping_mul(0xc2b2_ae35);
    h ^ (h >> 16)
}
