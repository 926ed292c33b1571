//! A scene: one block at one read level, with its cache, its viewers and the source of its changes.

use crate::cheer_cache::CheerCache;
use crate::chunk_cache::ChunkCache;
use crate::document_cache::DocumentCache;
use crate::ids::{LossEpoch, ViewerId};
use crate::tile_cache::TileCache;
use paxos::Slot;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use tokio::task::AbortHandle;
use world::Block;
use world::FieldView;

pub enum Cache {
    Land(ChunkCache),
    Tiles(TileCache),
}

/// Where a scene's changes come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// Nowhere yet.
    None,
    /// A subscription.
    Stream,
    /// Long polls of a chunk, or periodic counts of a zoomed-out block.
    Polling,
}

pub struct Scene {
    pub cache: Cache,
    pub cheers: CheerCache,
    pub documents: DocumentCache,
    pub viewers: BTreeSet<ViewerId>,
    /// Viewers that wait for a read of the scene.
    pub waiting: BTreeSet<ViewerId>,
    /// The tick since which a viewer waits, if any does.
    pub waiting_since: Option<u64>,
    pub is_reading: bool,
    /// Reads in flight. The scene is kept until they end.
    pub in_flight: u32,
    /// Set while the last read was too old for a viewer, so that the next one waits for a tick.
    pub is_backing_off: bool,
    /// Set when the nearest replica has been behind a viewer's session for too long.
    pub read_from_leader: bool,
    /// Results of queries from earlier epochs are outdated.
    pub min_epoch: LossEpoch,
    pub source: Source,
    pub poller: Option<Poller>,
    /// The cache lacks no change that was acknowledged before this time.
    pub proven: Option<Instant>,
    /// The tick since which it has no viewers.
    pub idle_since: Option<u64>,
}

impl Scene {
    pub fn new(block: Block) -> Self {
        Self {
            cache: block
                .as_chunk()
                .map_or_else(|| Cache::Tiles(TileCache::new(block)), |chunk| Cache::Land(ChunkCache::new(chunk))),
            cheers: CheerCache::default(),
            documents: DocumentCache::default(),
            viewers: BTreeSet::new(),
            waiting: BTreeSet::new(),
            waiting_since: None,
            is_reading: false,
            in_flight: 0,
            is_backing_off: false,
            read_from_leader: false,
            min_epoch: LossEpoch::default(),
            source: Source::None,
            poller: None,
            proven: None,
            idle_since: None,
        }
    }

    pub fn heap_bytes(&self) -> usize {
        /// The sets of viewers, and the subscription in the gateway's client.
        const OVERHEAD: usize = 600;
        let cached = match &self.cache {
            Cache::Land(land) => land.history_len() * size_of::<(Slot, FieldView)>(),
            Cache::Tiles(tiles) => tiles.cell_bytes(),
        };
        OVERHEAD + self.cache.encoded_bytes() + cached + self.documents.bytes()
    }

    pub fn is_droppable(&self) -> bool {
        self.idle_since.is_some() && self.in_flight == 0
    }

    /// The greatest possible staleness at `now`.
    pub fn bound_ms(&self, now: Instant) -> Option<u64> {
        u64::try_from(now.saturating_duration_since(self.proven?).as_micros().div_ceil(1_000)).ok()
    }
}

impl Cache {
    pub fn encoded_bytes(&self) -> usize {
        match self {
            Self::Land(land) => land.encoded_bytes(),
            Self::Tiles(tiles) => tiles.encoded_bytes(),
        }
    }

    pub fn drop_encoded(&mut self) {
        match self {
            Self::Land(land) => land.drop_encoded(),
            Self::Tiles(tiles) => tiles.drop_encoded(),
        }
    }
}

/// A task that long-polls a chunk until this is dropped.
pub struct Poller(pub AbortHandle);

impl Drop for Poller {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// The proof of an answer that had this bound at time `at`.
pub fn proven(at: Instant, bound_ms: Option<u64>) -> Option<Instant> {
    at.checked_sub(Duration::from_millis(bound_ms?))
}
