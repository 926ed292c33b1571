//! The world's seed, and the landscape that it selects.

use serde::{Deserialize, Serialize};
use std::fmt;

/// The number that decides a world's terrain, and the bucket that each chunk and player hashes to.
///
/// The seed also says which [`Landscape`] the terrain has: clients and stored worlds have no other record of it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct WorldSeed(pub u64);

/// The kinds of terrain that can grow from a seed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Landscape {
    /// Hills, lakes and woods, much the same everywhere.
    #[default]
    Hills,
    /// Continents in a frozen sea.
    Continents,
}

/// The upper half of every seed with continents. Seeds stay far below 2^53, so that JSON readers keep them exact.
const CONTINENTS: u64 = 0x1_cea9;
/// The upper half of every seed of a flat world.
const FLAT: u64 = 0x1_f1a7;

impl WorldSeed {
    /// The seed that grows into `landscape` from a number that people write. With continents, such numbers have 32
    /// bits; `None` for a larger one.
    pub fn new(landscape: Landscape, number: u64) -> Option<Self> {
        match landscape {
            Landscape::Hills => Some(Self(number)),
            Landscape::Continents => u32::try_from(number).ok().map(|low| Self(CONTINENTS << 32 | u64::from(low))),
        }
    }

    /// The seed of [hills](Landscape::Hills) without lakes and rocks, so that every field can be owned.
    pub fn flat(number: u32) -> Self {
        Self(FLAT << 32 | u64::from(number))
    }

    /// Whether this is a [flat](WorldSeed::flat) world's seed.
    pub fn is_flat(self) -> bool {
        self.0 >> 32 == FLAT
    }

    /// The landscape that grows from this seed.
    pub fn landscape(self) -> Landscape {
        if self.0 >> 32 == CONTINENTS { Landscape::Continents } else { Landscape::Hills }
    }
}

impl fmt::Display for WorldSeed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}
