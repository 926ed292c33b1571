//! The field around which a world is settled.
//!
//! New worlds begin inland. Earlier releases began near the world's edge, and no record says which origin applies: a world goes on where
//! most of its players are.

use world::{FieldId, Landscape, WorldSeed};

/// The `seed` of the files in `maps/worlds`.
const SHIPPED_SEED: u64 = 224_054;

/// The origin of all worlds up to version 0.4.
pub(super) fn plain() -> FieldId {
    field(30_990, 8_190)
}

/// The origins that a world may have, the oldest first.
pub(super) fn candidates(seed: WorldSeed) -> Vec<FieldId> {
    // Only the shipped worlds began here, in version 0.5.
    let shore = field(58_448, 2_149);
    // With the shipped seed, the three nearest plots are snow, which the shipped orders expect, and have a lake and tundra in sight.
    // Ice and pine, which later orders ask for, are within a few hundred fields.
    let inland = field(694_246, 481_647);

    let is_shipped = WorldSeed::new(Landscape::Continents, SHIPPED_SEED) == Some(seed);
    if is_shipped { vec![plain(), shore, inland] } else { vec![plain(), inland] }
}

fn field(x: u32, y: u32) -> FieldId {
    FieldId::new(x, y).expect("it is within the grid")
}

/// The players in a sample of the towns around an origin.
#[derive(Debug)]
pub(super) struct Census {
    pub origin: FieldId,
    pub settlers: usize,
    /// Whether every town of the sample could be read.
    pub is_complete: bool,
}

/// Takes a census of each of the [`candidates`]. In doubt, the `previous` choice holds, or else the older origin: an outage must not move an
/// existing world.
pub(super) fn choose(censuses: &[Census], previous: Option<FieldId>) -> FieldId {
    let is_conclusive = censuses.iter().all(|it| it.is_complete) && censuses.iter().any(|it| it.settlers > 0);
    if let Some(previous) = previous.filter(|_| !is_conclusive) {
        return previous;
    }

    let chosen = censuses.iter().reduce(|older, newer| {
        let is_empty = older.is_complete && older.settlers == 0;
        if is_empty || newer.settlers > older.settlers { newer } else { older }
    });
    chosen.map_or_else(plain, |census| census.origin)
}
