//! Towns: the chunks along a spiral that have the right home and enough land. The world's seed determines both.

use super::plots::PlotRules;
use placement::{HomeMap, ShardId};
use std::collections::BTreeSet;
use std::sync::Arc;
use wire::HomesReport;
use world::grid::CHUNKS;
use world::{Bucket, ChunkId, FieldId, TerrainMap, WorldSeed};

/// A spiral of this length covers the world from any chunk.
const SPIRAL_LENGTH: u64 = (2 * CHUNKS as u64 + 1).pow(2);
/// A scan takes longer steps after this many chunks, so it crosses the whole world with about 4,000 looks.
const DENSE_SCAN: u64 = 256;

/// Which chunks are led nearby.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum HomeFilter {
    Any,
    /// Those with this lasting home, or with none, outside the directory's shard and the reserve.
    Home(Option<String>),
}

impl HomeFilter {
    /// The homes for a player in `region`, the best first: that region, then shards that follow their players, then the others by
    /// distance. Those that are not reachable come last. There is at least one.
    pub fn ranked(homes: &HomesReport, region: Option<&str>) -> Vec<Self> {
        let founders =
            (1..).map(ShardId).take(homes.map.assigned.len()).filter(|shard| homes.map.takes_newcomers(*shard));
        let choices: BTreeSet<Option<&str>> = founders.map(|shard| homes.map.assigned_to(shard)).collect();
        if choices.is_empty() {
            return vec![Self::Any];
        }

        let wanted = region.unwrap_or(&homes.region);
        let rank = |home: Option<&str>| {
            let round_trip = home.map_or(Some(&0), |home| homes.round_trips.get(home));
            (round_trip.is_none(), home != Some(wanted), round_trip)
        };
        let mut choices = Vec::from_iter(choices);
        choices.sort_by_key(|home| rank(*home));
        choices.into_iter().map(|home| Self::Home(home.map(str::to_owned))).collect()
    }

    pub fn admits(&self, map: &HomeMap, bucket: Bucket) -> bool {
        match self {
            Self::Any => true,
            Self::Home(home) => map.of(bucket) == home.as_deref() && map.takes_newcomers(map.founder(bucket)),
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Town {
    /// Its position on the spiral.
    pub index: u64,
    pub chunk: ChunkId,
    /// The middle of each plot that the terrain allows.
    pub plots: Arc<[FieldId]>,
}

#[derive(Debug)]
pub(super) struct Towns {
    seed: WorldSeed,
    terrain: TerrainMap,
    pub plots: PlotRules,
    homes: Arc<HomesReport>,
    filter: HomeFilter,
    origin: ChunkId,
}

impl Towns {
    /// The spiral begins at the town nearest to `anchor`, which may be on another continent.
    pub fn new(
        seed: WorldSeed,
        plots: PlotRules,
        homes: Arc<HomesReport>,
        filter: HomeFilter,
        anchor: ChunkId,
    ) -> Self {
        let towns = Self { seed, terrain: TerrainMap::new(seed), plots, homes, filter, origin: anchor };
        match towns.first_from(0) {
            Some(first) => Self { origin: first.chunk, ..towns },
            // An operator has moved all shards of that home.
            None => Self { filter: HomeFilter::Any, ..towns },
        }
    }

    /// The first town at or after position `start`.
    pub fn first_from(&self, start: u64) -> Option<Town> {
        let indices = std::iter::successors(Some(start), |index| Some(index + 1 + (index - start) / DENSE_SCAN));
        indices.take_while(|index| *index < SPIRAL_LENGTH).find_map(|index| {
            let is_near = |chunk: &ChunkId| self.filter.admits(&self.homes.map, Bucket::of_chunk(self.seed, *chunk));
            let chunk = spiral(self.origin, index).filter(is_near)?;
            Some(Town { index, chunk, plots: self.plots.lay_out(&self.terrain, chunk)? })
        })
    }
}

/// The chunk at `index` of a square spiral around `origin`; `None` outside the world.
pub(super) fn spiral(origin: ChunkId, index: u64) -> Option<ChunkId> {
    let ring = i64::try_from(index.isqrt().div_ceil(2)).ok()?;
    if ring == 0 {
        return Some(origin);
    }

    let along = i64::try_from(index).ok()? - (2 * ring - 1).pow(2);
    let step = along % (2 * ring) + 1 - ring;
    let (dx, dy) = match along / (2 * ring) {
        0 => (ring, step),
        1 => (-step, ring),
        2 => (-ring, -step),
        _ => (step, -ring),
    };
    let moved = |from: u32, by: i64| u32::try_from(i64::from(from) + by).ok();
    ChunkId::new(moved(origin.cx(), dx)?, moved(origin.cy(), dy)?).ok()
}
