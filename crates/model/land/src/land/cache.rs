//! Loads and evicts chunks and segments of the journal.

use super::Land;
use crate::page::{LazyPage, PageError};
use world::ChunkId;

/// Whether a chunk can be read and changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readiness {
    /// The chunk is in memory, or was never touched.
    Ready,
    /// The chunk is in the store: load it first.
    Stored,
}

impl Land {
    /// Whether a chunk can be read and changed.
    #[inline]
    pub fn readiness(&self, chunk: ChunkId) -> Readiness {
        if self.parts.chunks.is_stored(chunk) { Readiness::Stored } else { Readiness::Ready }
    }

    /// Marks a resident chunk as used, so that it is not evicted while a command or read waits for other chunks.
    pub fn keep(&self, chunk: ChunkId) {
        self.parts.chunks.keep(chunk);
    }

    /// Brings a stored chunk into memory. A page that arrives twice or late changes nothing.
    pub fn load_chunk(&mut self, chunk: ChunkId, page: &[u8]) -> Result<(), PageError> {
        self.parts.chunks.load(chunk, page, &self.rules)
    }

    /// Whether a page must be loaded before it is used. If not, it is [kept](Land::keep).
    pub fn lacks_page(&self, page: LazyPage) -> bool {
        match page {
            LazyPage::Chunk(chunk) => {
                self.keep(chunk);
                self.parts.chunks.is_stored(chunk)
            }
            LazyPage::Journal(id) => self.parts.journal.segments().is_stored(id),
        }
    }

    /// Takes what the store has for `wanted`. A page that arrives twice or late changes nothing.
    pub fn load_page(&mut self, wanted: LazyPage, page: Option<&[u8]>) -> Result<(), PageError> {
        match (wanted, page) {
            (LazyPage::Chunk(chunk), _) if !self.parts.chunks.is_stored(chunk) => Ok(()),
            (LazyPage::Chunk(chunk), page) => self.load_chunk(chunk, page.ok_or(PageError::NotStored(chunk))?),
            (LazyPage::Journal(id), page) => self
                .parts
                .journal
                .segments_mut()
                .load(id, page.unwrap_or_default())
                .map_err(|fault| fault.at(wanted.key())),
        }
    }

    /// Evicts a chunk from memory, if it is there and has not changed since [`Land::take_changes`]; returns whether it did.
    ///
    /// Call this only when those changes are durable, since the store's page is all that is left.
    pub fn evict(&mut self, chunk: ChunkId) -> bool {
        self.parts.chunks.evict(chunk)
    }

    /// Frees about `bytes` bytes with the clock (second-chance) algorithm. Scans a few thousand pages at most, and returns how many it
    /// evicted.
    ///
    /// Call this only when all changes ever taken are durable.
    pub fn evict_cold(&mut self, bytes: usize) -> usize {
        // Segments go first: most are never read again.
        let target = self.loaded_bytes().saturating_sub(bytes);
        let segments = self.parts.journal.segments_mut().evict_cold(bytes);

        let for_chunks = target.saturating_sub(self.parts.journal.segments().loaded_bytes());
        segments + self.parts.chunks.evict_down_to(for_chunks)
    }

    /// The size of the chunks in memory, in bytes; a chunk that has changed since the last checkpoint counts as it was then.
    pub fn chunk_bytes(&self) -> usize {
        self.parts.chunks.resident_bytes()
    }

    /// The size of the [lazy pages](LazyPage) that eviction can free, in bytes.
    pub fn loaded_bytes(&self) -> usize {
        self.parts.chunks.resident_bytes() + self.parts.journal.segments().loaded_bytes()
    }

    /// How many they are.
    pub fn loaded_pages(&self) -> usize {
        self.parts.chunks.resident().len() + self.parts.journal.segments().loaded()
    }

    /// The chunks in memory.
    pub fn resident(&self) -> impl Iterator<Item = ChunkId> {
        self.parts.chunks.resident()
    }
}
