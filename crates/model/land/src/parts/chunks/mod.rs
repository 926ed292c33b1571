//! The chunks of a land. Those in memory are a cache of the store's pages.
//!
//! | module | content |
//! |---|---|
//! | `chunk` | one chunk in memory |
//! | `cheers` | its cheers |
//! | `encoding` | its page |

pub mod cheers;
pub mod chunk;
pub mod encoding;

use super::MAX_SCANNED;
use super::clock_hand::ClockHand;
use super::dirty_set::DirtySet;
use crate::page::{Checkpoint, PageError, PageKey, of_kind};
use chunk::Chunk;
use primitives::part::{Cut, PageWriter, Part, Size, btree_bytes};
use std::collections::{BTreeMap, BTreeSet, btree_map};
use std::convert::Infallible;
use world::plots::Plots;
use world::{ChunkId, FeatureLevel, RuleBook};

/// A chunk that is neither resident nor stored was never touched.
#[derive(Clone, Debug, Default)]
pub struct Chunks {
    resident: BTreeMap<ChunkId, Chunk>,
    /// The chunks that are only in the store.
    stored: BTreeSet<ChunkId>,
    dirty: DirtySet<ChunkId>,
    /// The size of the resident chunks, each as of when it was loaded or last taken for a checkpoint.
    resident_bytes: usize,
    hand: ClockHand<ChunkId>,
    /// A field that changes gets a version above this one.
    version_floor: u32,
    level: FeatureLevel,
}

impl Chunks {
    /// The chunk, unless it was never touched. It must not be stored, and now counts as used.
    pub fn get(&self, id: ChunkId) -> Option<&Chunk> {
        let chunk = self.resident.get(&id);
        assert!(chunk.is_some() || !self.is_stored(id), "{id:?} must be loaded before it is read");
        chunk.inspect(|chunk| chunk.touch())
    }

    /// The fields of such a chunk.
    pub fn plots(&self, id: ChunkId) -> &Plots {
        self.get(id).map_or(Plots::UNTOUCHED, Chunk::plots)
    }

    /// The fields of a chunk, if it is resident. It does not count as used.
    pub fn peek(&self, id: ChunkId) -> Option<&Plots> {
        self.resident.get(&id).map(Chunk::plots)
    }

    /// Changes a chunk, which must not be stored. If `change` fails, it must leave the chunk as it was.
    #[inline]
    pub fn try_update<T, E>(&mut self, id: ChunkId, change: impl FnOnce(&mut Chunk) -> Result<T, E>) -> Result<T, E> {
        let mut new = None;
        let mut entry = self.resident.entry(id);
        let chunk = match &mut entry {
            btree_map::Entry::Occupied(known) => known.get_mut(),
            btree_map::Entry::Vacant(_) => {
                assert!(!self.stored.contains(&id), "{id:?} must be loaded before a command is applied");
                new.insert(Chunk::default())
            }
        };

        chunk.touch();
        let result = change(chunk);
        if result.is_ok() {
            if let Some(new) = new {
                entry.insert_entry(new);
            }
            self.dirty.insert(id);
        }
        result
    }

    /// The same for a change that cannot fail.
    pub fn update<T>(&mut self, id: ChunkId, change: impl FnOnce(&mut Chunk) -> T) -> T {
        let Ok(result) = self.try_update(id, |chunk| Ok::<_, Infallible>(change(chunk)));
        result
    }

    /// Whether the chunk must be loaded before it is used. Otherwise it counts as used.
    pub fn lacks(&self, chunk: ChunkId) -> bool {
        self.keep(chunk);
        self.is_stored(chunk)
    }

    pub fn version_floor(&self) -> u32 {
        self.version_floor
    }

    pub fn skip_versions(&mut self, floor: u32) {
        self.version_floor = self.version_floor.max(floor);
    }
}

/// The cache.
impl Chunks {
    #[inline]
    pub fn is_stored(&self, id: ChunkId) -> bool {
        self.stored.contains(&id)
    }

    pub fn resident(&self) -> impl ExactSizeIterator<Item = ChunkId> {
        self.resident.keys().copied()
    }

    pub fn resident_bytes(&self) -> usize {
        self.resident_bytes
    }

    /// Marks a chunk as used, if it is resident.
    pub fn keep(&self, id: ChunkId) {
        if let Some(chunk) = self.resident.get(&id) {
            chunk.touch();
        }
    }

    pub fn load(&mut self, id: ChunkId, page: &[u8], rules: &RuleBook) -> Result<(), PageError> {
        if self.resident.contains_key(&id) {
            return Ok(());
        }
        if !self.is_stored(id) {
            return Err(PageError::NotStored(id));
        }

        self.make_resident(id, Chunk::from_page(id, page, rules)?);
        Ok(())
    }

    fn make_resident(&mut self, id: ChunkId, mut chunk: Chunk) {
        chunk.touch();
        self.resident_bytes += chunk.recount();
        self.resident.insert(id, chunk);
        self.stored.remove(&id);
    }

    /// Evicts a chunk, if it is resident and unchanged. Returns whether it did.
    pub fn evict(&mut self, id: ChunkId) -> bool {
        if self.dirty.contains(&id) {
            return false;
        }
        let Some(evicted) = self.resident.remove(&id) else { return false };

        self.resident_bytes -= evicted.counted_bytes();
        self.stored.insert(id);
        true
    }

    /// Evicts cold chunks until at most `bytes` are resident, and returns their number.
    pub fn evict_down_to(&mut self, bytes: usize) -> usize {
        let before = self.resident.len();
        for _ in 0..before.min(MAX_SCANNED) {
            if self.resident_bytes <= bytes {
                break;
            }
            let Some((id, chunk)) = self.hand.advance(&self.resident) else { break };

            if !chunk.take_used() {
                self.evict(id);
            }
        }
        before - self.resident.len()
    }
}

impl Part<PageKey> for Chunks {
    fn restore(checkpoint: &Checkpoint<'_>) -> Result<Self, PageError> {
        let mut chunks = Self {
            stored: checkpoint.stored_chunks.iter().map(|(id, _)| *id).collect(),
            version_floor: checkpoint.counters().version_floor,
            ..Self::default()
        };
        for (id, page) in checkpoint.pages(of_kind!(Chunk)) {
            chunks.make_resident(id, Chunk::from_page(id, page, checkpoint.rules)?);
        }
        Ok(chunks)
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        for id in std::mem::take(&mut self.dirty) {
            let chunk = self.resident.get_mut(&id).expect("a changed chunk is never evicted");
            chunk.touch();
            self.resident_bytes -= chunk.counted_bytes();
            self.resident_bytes += chunk.recount();
            pages.write(PageKey::Chunk(id), |page| chunk.to_page(self.level >= FeatureLevel::SECOND, page));
        }
    }

    fn size(&self) -> Size {
        let changed = self.dirty.iter().filter_map(|id| self.resident.get(id));
        let resident = changed.fold(self.resident_bytes, |sum, chunk| sum - chunk.counted_bytes() + chunk.bytes());
        Size {
            pages: self.resident.len() + self.stored.len(),
            bytes: resident + btree_bytes::<ChunkId>(self.stored.len()),
        }
    }

    fn split_off(&mut self, cut: Cut) -> Self {
        debug_assert!(self.dirty.is_empty(), "a checkpoint of the whole comes first");
        let resident: BTreeMap<_, _> = self.resident.extract_if(.., |id, _| cut.moves_chunk(*id)).collect();
        let stored = self.stored.extract_if(.., |id| cut.moves_chunk(*id)).collect();

        let resident_bytes = resident.values().map(Chunk::counted_bytes).sum();
        self.resident_bytes -= resident_bytes;
        self.hand = ClockHand::default();
        Self { resident, stored, resident_bytes, dirty: DirtySet::default(), ..*self }
    }

    fn absorb(&mut self, other: Self) {
        debug_assert!(other.dirty.is_empty(), "a last checkpoint of it comes first");
        self.resident.extend(other.resident);
        self.stored.extend(other.stored);
        self.resident_bytes += other.resident_bytes;
        self.skip_versions(other.version_floor);
    }

    fn raise(&mut self, level: FeatureLevel) {
        self.level = level;
    }
}
