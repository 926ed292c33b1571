//! The land's shape: a pure function of the world's seed.
//!
//! Only integer hashing and fixed-point value noise, in unsigned 32-bit arithmetic, so that a port to another language (TypeScript with
//! `Math.imul`) agrees bit for bit and terrain is never sent or stored. The golden vectors in `tests/golden/` check every port. Any change
//! here would alter the terrain of running worlds: add a new [`Landscape`] instead.
//!
//! Invariant: over the whole grid at least 60 % of the fields are claimable, whatever the seed.

mod continents;
mod hills;
mod noise;

pub use primitives::{Landscape, WorldSeed};

use crate::FieldId;
use continents::Continents;
use hills::Hills;
use serde::{Deserialize, Serialize};
use std::fmt;

/// What a field is made of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Terrain {
    /// Bare ice.
    Ice,
    /// Deep snow.
    Snow,
    /// Moss and grass over frozen ground.
    Tundra,
    /// Forest.
    Pine,
    /// Open water; nobody can claim it.
    Lake,
    /// Bare rock; nobody can claim it.
    Rock,
}

impl Terrain {
    /// All terrains, in the order of their bits in [`TerrainSet`](crate::rules::TerrainSet).
    pub const ALL: [Self; 6] = [Self::Ice, Self::Snow, Self::Tundra, Self::Pine, Self::Lake, Self::Rock];

    /// The word for it, in lower case.
    pub fn word(self) -> &'static str {
        match self {
            Self::Ice => "ice",
            Self::Snow => "snow",
            Self::Tundra => "tundra",
            Self::Pine => "pine",
            Self::Lake => "lake",
            Self::Rock => "rock",
        }
    }

    /// Whether a player may own it.
    pub fn claimable(self) -> bool {
        !matches!(self, Self::Lake | Self::Rock)
    }
}

impl fmt::Display for Terrain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.word())
    }
}

/// The terrain of one world. Small and cheap to copy; looking up a field takes some tens of nanoseconds.
#[derive(Clone, Copy, Debug)]
pub struct TerrainMap(Shape);

#[derive(Clone, Copy, Debug)]
enum Shape {
    Hills(Hills),
    Flat(Hills),
    Continents(Continents),
}

impl TerrainMap {
    /// The terrain that grows from `seed`.
    pub fn new(seed: WorldSeed) -> Self {
        Self(match seed.landscape() {
            Landscape::Hills if seed.is_flat() => Shape::Flat(Hills::new(seed)),
            Landscape::Hills => Shape::Hills(Hills::new(seed)),
            Landscape::Continents => Shape::Continents(Continents::new(seed)),
        })
    }

    /// What `field` is made of.
    pub fn at(&self, field: FieldId) -> Terrain {
        match &self.0 {
            Shape::Hills(hills) => hills.at(field.x(), field.y()),
            Shape::Flat(hills) => hills.ground(field.x(), field.y()),
            Shape::Continents(continents) => continents.at(field.x(), field.y()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grid::GRID;

    const SAMPLES: u32 = 40_000;

    fn seed(landscape: Landscape, number: u64) -> WorldSeed {
        WorldSeed::new(landscape, number).unwrap()
    }

    /// How many of the samples, which are spread evenly over the grid, have each terrain.
    fn census(seed: WorldSeed) -> [u32; 6] {
        let map = TerrainMap::new(seed);
        let mut counts = [0; 6];
        for nth in 0..SAMPLES {
            let field = FieldId::new(nth.wrapping_mul(0x9e37_79b9) >> 12, nth * (GRID / SAMPLES));
            if let Ok(field) = field {
                let terrain = map.at(field);
                counts[Terrain::ALL.iter().position(|known| *known == terrain).expect("all are listed")] += 1;
            }
        }
        counts
    }

    #[test]
    fn a_flat_world_has_all_four_grounds_and_no_lake_or_rock() {
        assert_eq!(census(WorldSeed::flat(7)).map(|count| count > 0), Terrain::ALL.map(Terrain::claimable));
    }

    #[test]
    fn at_least_sixty_percent_are_claimable_and_nothing_is_rare_whatever_the_seed() {
        let odd = [0, 1, u64::MAX, 1 << 32, u64::MAX << 32, 0x8000_0000].map(WorldSeed);
        let many = (0..60_u64).map(|nth| nth.wrapping_mul(0x9e37_79b9_7f4a_7c15) % 1_000_000_007);
        let seeds =
            many.flat_map(|nth| [Landscape::Hills, Landscape::Continents].map(|landscape| seed(landscape, nth)));
        for seed in odd.into_iter().chain(seeds) {
            let counts = census(seed);
            let all: u32 = counts.iter().sum();
            let claimable: u32 = counts[..4].iter().sum();
            assert!(claimable * 100 >= all * 60, "seed {seed}: {counts:?}");
            assert!(counts.iter().all(|count| count * 100 >= all * 2), "seed {seed}: {counts:?}");
        }
    }

    #[test]
    fn it_is_warmer_in_the_south() {
        for landscape in [Landscape::Hills, Landscape::Continents] {
            let map = TerrainMap::new(seed(landscape, 7));
            let pines = |rows: std::ops::Range<u32>| {
                let fields = rows.step_by(971).flat_map(|y| (0..GRID).step_by(9_973).map(move |x| (x, y)));
                fields.filter(|(x, y)| map.at(FieldId::new(*x, *y).unwrap()) == Terrain::Pine).count()
            };
            assert!(pines(GRID / 2..GRID) > 2 * pines(0..GRID / 2));
        }
    }

    /// How many percent of the pairs of fields that lie `apart` fields from each other share their terrain.
    fn alike(landscape: Landscape, apart: u32) -> usize {
        let map = TerrainMap::new(seed(landscape, 11));
        let at = |x, y| map.at(FieldId::new(x, y).unwrap());
        let fields = (0..200).flat_map(|y| (0..200).map(move |x| (x * 4_987, y * 4_969)));
        fields.filter(|(x, y)| at(*x, *y) == at(x + apart, *y)).count() / 400
    }

    #[test]
    fn neighbours_mostly_share_their_terrain() {
        assert!(alike(Landscape::Hills, 1) >= 90 && alike(Landscape::Continents, 1) >= 90);
    }

    #[test]
    fn continents_are_known_again_on_a_map_of_the_whole_world() {
        // One pixel of such a map is 2,500 fields wide.
        let (hills, continents) = (alike(Landscape::Hills, 2_500), alike(Landscape::Continents, 2_500));
        assert!(continents >= 60 && continents > 2 * hills, "{continents} % and {hills} %");
    }

    #[test]
    fn the_corners_of_the_grid_have_terrain_for_extreme_seeds() {
        let continents = [0, u64::from(u32::MAX)].map(|number| seed(Landscape::Continents, number));
        for seed in [0, u64::MAX, 0xffff_ffff, 1 << 63].map(WorldSeed).into_iter().chain(continents) {
            let map = TerrainMap::new(seed);
            for (x, y) in [(0, 0), (GRID - 1, 0), (0, GRID - 1), (GRID - 1, GRID - 1)] {
                map.at(FieldId::new(x, y).unwrap());
            }
        }
    }

    #[test]
    fn other_seeds_are_other_worlds_in_both_halves_of_the_seed() {
        let differs = |a, b| {
            let (a, b) = (TerrainMap::new(WorldSeed(a)), TerrainMap::new(WorldSeed(b)));
            let fields = (0..1_000).map(|nth| FieldId::new(nth * 997, nth * 991).unwrap());
            fields.filter(|field| a.at(*field) != b.at(*field)).count()
        };
        assert!(differs(1, 2) > 500 && differs(1, 1 | 1 << 40) > 500);
        assert_eq!(differs(5, 5), 0);
    }
}
