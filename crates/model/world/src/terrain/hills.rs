//! Hills, lakes and woods a few hundred fields across, and much the same everywhere: the worlds of the first release.
//!
//! Four landscapes lie over each other:
//!
//! * **highland**: where the country is high and where it is low;
//! * **ridges**: where this one crosses its middle height, a winding line runs, which high country widens to rock;
//! * **water**: its deepest hollows fill with lakes;
//! * **warmth**: ice, snow, tundra and pine; on the whole warmer towards the south (y grows south).

use super::{
    Terrain, WorldSeed,
    noise::{MIDDLE, Octave, Octaves, height},
};
use crate::grid::GRID;

#[derive(Clone, Copy, Debug)]
pub(super) struct Hills {
    highland: [Octave; 1],
    ridge: [Octave; 3],
    water: [Octave; 2],
    warmth: [Octave; 4],
}

impl Hills {
    pub(super) fn new(seed: WorldSeed) -> Self {
        let mut octaves = Octaves::new(seed);
        Self {
            highland: octaves.landscape([(11, 256)]),
            ridge: octaves.landscape([(8, 150), (6, 74), (4, 32)]),
            water: octaves.landscape([(7, 190), (5, 66)]),
            warmth: octaves.landscape([(12, 84), (9, 84), (7, 60), (4, 28)]),
        }
    }

    pub(super) fn at(&self, x: u32, y: u32) -> Terrain {
        // From the lowlands (0) to the highest country (65,535), which has wide ridges and few lakes.
        let highland = height(&self.highland, x, y);
        if highland > LOWLAND && height(&self.ridge, x, y).abs_diff(MIDDLE) < (highland - LOWLAND) >> 3 {
            return Terrain::Rock;
        }
        if height(&self.water, x, y) < 19_500 - (highland >> 3) {
            return Terrain::Lake;
        }
        self.ground(x, y)
    }

    /// The terrain where there is neither rock nor lake.
    #[inline]
    pub(super) fn ground(&self, x: u32, y: u32) -> Terrain {
        let lie = height(&self.warmth, x, y);
        match lie - (lie >> 3) + latitude(y) {
            0..28_500 => Terrain::Ice,
            28_500..33_500 => Terrain::Snow,
            33_500..38_500 => Terrain::Tundra,
            _ => Terrain::Pine,
        }
    }
}

/// Land up to this height has no ridges.
const LOWLAND: u32 = 20_000;
const _: () = assert!(latitude(GRID) < 1 << 14, "the latitude may not drown the lie of the land");

/// What the latitude adds to the warmth of a row.
const fn latitude(y: u32) -> u32 {
    ((y >> 4) * 9) >> 6
}
