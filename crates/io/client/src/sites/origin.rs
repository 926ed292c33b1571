//! The field around which a world is settled.
//!
//! Up to version 0.4, every world began on [`plain`]. With the shipped worlds' seed that is bare snow, so these now begin at [`shore`].
//! No record says which applies: a world goes on where more of its players are.

use world::{FieldId, Landscape, WorldSeed};

/// The `seed` of the files in `maps/worlds`.
const SHIPPED_SEED: u64 = 224_054;

pub(super) fn plain() -> FieldId {
    FieldId::new(30_990, 8_190).expect("it is within the grid")
}

/// The three plots nearest to this field are snow, which the shipped orders expect, and have a lake and tundra in sight.
pub(super) fn shore(seed: WorldSeed) -> Option<FieldId> {
    FieldId::new(58_448, 2_149).ok().filter(|_| WorldSeed::new(Landscape::Continents, SHIPPED_SEED) == Some(seed))
}

/// The players in a sample of the towns around an origin.
#[derive(Debug)]
pub(super) struct Census {
    pub origin: FieldId,
    pub settlers: usize,
    /// Whether every town of the sample could be read.
    pub is_complete: bool,
}

/// In doubt, the `previous` choice holds, or else the plain: an outage must not move an existing world.
pub(super) fn choose(plain: &Census, shore: &Census, previous: Option<FieldId>) -> FieldId {
    let is_conclusive = plain.is_complete && shore.is_complete && plain.settlers + shore.settlers > 0;
    let is_plain_empty = plain.is_complete && plain.settlers == 0;
    match previous {
        Some(previous) if !is_conclusive => previous,
        _ if is_plain_empty || shore.settlers > plain.settlers => shore.origin,
        _ => plain.origin,
    }
}
