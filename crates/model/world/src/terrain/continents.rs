//! Continents in a frozen sea, easy to recognise on a map of the whole world: snow in the north, woods in the south,
//! and mountains with valleys through them.
//!
//! Four landscapes lie over each other:
//!
//! * **land**: everything below sea level is sea, and frozen over;
//! * **range**: where this one crosses its middle height, a line of mountains runs, wider the farther it is from the coast;
//! * **water**: its deepest hollows fill with lakes; where it crosses its middle height, cracks run through the frozen
//!   sea and valleys through the mountains;
//! * **warmth**: snow, tundra and pine; warmer towards the south and by the sea.
//!
//! The frozen sea can be claimed like any other land, so no player's home ends up out in open water.

use super::{
    Terrain, WorldSeed,
    noise::{MIDDLE, Octave, Octaves, height},
};

#[derive(Clone, Copy, Debug)]
pub(super) struct Continents {
    land: [Octave; 6],
    range: [Octave; 4],
    water: [Octave; 2],
    warmth: [Octave; 4],
}

impl Continents {
    pub(super) fn new(seed: WorldSeed) -> Self {
        let mut octaves = Octaves::new(seed);
        Self {
            land: octaves.landscape([(19, 110), (17, 72), (15, 38), (12, 18), (9, 12), (6, 6)]),
            range: octaves.landscape([(18, 130), (15, 76), (9, 34), (6, 16)]),
            water: octaves.landscape([(7, 170), (5, 86)]),
            warmth: octaves.landscape([(17, 96), (12, 40), (8, 64), (6, 56)]),
        }
    }

    pub(super) fn at(&self, x: u32, y: u32) -> Terrain {
        let land = height(&self.land, x, y);
        let water = height(&self.water, x, y);
        let from_middle = water.abs_diff(MIDDLE);
        let Some(above) = land.checked_sub(SEA_LEVEL) else {
            // Cracks are wider in the south.
            return if from_middle < (y >> 9) + 400 { Terrain::Lake } else { Terrain::Ice };
        };
        let inland = above.min(INLAND);
        let widest = (inland >> 3) + (inland >> 4);
        if from_middle > VALLEY && height(&self.range, x, y).abs_diff(MIDDLE) < widest {
            return Terrain::Rock;
        }
        if water < 15_500 {
            return Terrain::Lake;
        }
        let lie = height(&self.warmth, x, y);
        match (lie >> 1) + (lie >> 2) + latitude(y) + ((INLAND - inland) >> 1) {
            0..37_500 => Terrain::Snow,
            37_500..47_500 => Terrain::Tundra,
            _ => Terrain::Pine,
        }
    }
}

const SEA_LEVEL: u32 = 28_000;
/// At this height above the sea, the coast has no more influence.
const INLAND: u32 = 8_192;
/// Half a valley's width, as a difference in height.
const VALLEY: u32 = 2_200;

/// What the latitude adds to the warmth of a row.
const fn latitude(y: u32) -> u32 {
    ((y >> 4) * 26) >> 6
}
