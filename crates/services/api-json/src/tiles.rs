//! The counts of a zoomed-out block.

use crate::schemas;
use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;
use world::Census;

/// The owned land of one zoomed-out block.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct TilesAnswer {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    /// The greatest possible staleness; `null` if it cannot be proven. A cache adds its `Age`.
    #[ts(type = "number | null")]
    bound_ms: Option<u64>,
    /// `[offset, banner, count, banner, count, ...]` for each cell with an owned field.
    rows: Vec<Vec<u32>>,
}

impl TilesAnswer {
    /// The answer with these cells.
    pub fn new(cells: impl IntoIterator<Item = (u16, Census)>, bound_ms: Option<u64>) -> Self {
        Self { outcome: "ok", bound_ms, rows: cells.into_iter().map(tile_row).collect() }
    }
}

/// A cell as `[offset, banner, count, banner, count, ...]`.
pub fn tile_row((offset, census): (u16, Census)) -> Vec<u32> {
    let counts = (0..).zip(census.0).filter(|(_, count)| *count > 0).flat_map(|(banner, count)| [banner, count]);
    let mut row = Vec::with_capacity(1 + 2 * census.0.len());
    row.push(offset.into());
    row.extend(counts);
    row
}
