//! Land for our claims: fresh fields, 32 in each chunk, and one view of 1,024 fields that can all be claimed.

use crate::common::fresh_land::{ALL, FreshLand, STRIDE};
use world::grid::{CHUNK, CHUNKS};
use world::{ChunkId, FieldId, Rect, TerrainMap};

/// The number of chunks that a task may visit.
const SHARE: u64 = 1_000_000;
/// Fields claimed in each chunk that is visited.
pub const PER_CHUNK: u32 = 32;
/// The side length of a view.
const SIDE: u32 = 32;

/// Fields that only the `nth` task uses.
pub fn land(terrain: &TerrainMap, nth: u64) -> FreshLand {
    FreshLand::new(terrain, nth * SHARE * STRIDE)
}

/// Returns a corner of a chunk in which every field can be claimed, so that a view of it holds nothing but owned fields.
pub fn full_view(terrain: &TerrainMap) -> Option<Rect> {
    (0..ALL).map(chunk).filter_map(|chunk| Rect::new(chunk.field(0)?, SIDE, SIDE).ok()).find(|rect| {
        let inside = offsets().filter_map(|offset| rect.corner().chunk().field(offset));
        inside.filter(|field| rect.contains(*field)).all(|field| terrain.at(field).claimable())
    })
}

/// The fields of a view.
pub fn fields(view: Rect) -> impl Iterator<Item = FieldId> {
    view.chunks()
        .flat_map(|chunk| offsets().filter_map(move |offset| chunk.field(offset)))
        .filter(move |field| view.contains(*field))
}

fn offsets() -> std::ops::Range<u16> {
    0..u16::try_from(CHUNK * CHUNK).unwrap_or(u16::MAX)
}

fn chunk(index: u64) -> ChunkId {
    let side = u64::from(CHUNKS);
    let part = |part: u64| u32::try_from(part).unwrap_or(0);
    ChunkId::new(part(index % side), part(index / side % side)).expect("both are below the number of chunks on a side")
}
