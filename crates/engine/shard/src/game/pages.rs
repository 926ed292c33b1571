//! The game's checkpoint pages: restoring and writing them, keeping chunks in memory, and dividing them when shards split and merge.

use super::Game;
use bytes::Bytes;
use primitives::{Bucket, ChunkId, FeatureLevel, WorldSeed};
use std::collections::BTreeSet;
use world::land::{PageError, PageKey, Readiness};
use world::{Land, RuleBook};

/// The shard to which a page of the game belongs after a split.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PageHome {
    /// The shard that holds this bucket.
    Bucket(Bucket),
    /// Both shards, which then rewrite it.
    Both,
    /// The shard that was split.
    Parent,
}

impl PageHome {
    pub fn of(seed: WorldSeed, key: &[u8]) -> Self {
        match PageKey::from_bytes(key) {
            Ok(PageKey::Estate(_) | PageKey::RequestKeys(_)) => Self::Both,
            Ok(key) => key.bucket(seed).map_or(Self::Parent, Self::Bucket),
            Err(_) => Self::Parent,
        }
    }

    /// Whether the page summarizes a whole shard, so that a merge rewrites it instead of moving it.
    pub fn is_summary(key: &[u8]) -> bool {
        matches!(PageKey::from_bytes(key), Ok(PageKey::Head | PageKey::Estate(_) | PageKey::RequestKeys(_)))
    }
}

impl Game {
    /// Restores the game from its `pages` and the prefixes of its `chunks`, whose bodies stay on disk.
    pub(crate) fn restore(
        (seed, rules, level): (WorldSeed, RuleBook, FeatureLevel),
        pages: &[&(Bytes, Bytes)],
        chunks: &[(Bytes, Bytes)],
    ) -> Result<Self, PageError> {
        let pages = pages.iter().map(|(key, page)| Ok((PageKey::from_bytes(key)?, &page[..])));
        let pages = pages.collect::<Result<Vec<_>, PageError>>()?;
        let mut prefixes = Vec::with_capacity(chunks.len());
        for (key, prefix) in chunks {
            if let PageKey::Chunk(chunk) = PageKey::from_bytes(key)? {
                prefixes.push((chunk, &prefix[..]));
            }
        }
        let mut game = Self(Land::restore(seed, rules, pages, prefixes)?);
        game.raise(level);
        Ok(game)
    }

    /// Passes each page that changed since the last call to `take`, with a writer of its key. `None` is a deleted page.
    pub(crate) fn drain_changes(&mut self, mut take: impl FnMut(&dyn Fn(&mut Vec<u8>), Option<&[u8]>)) {
        self.0.drain_changes(|key, page| take(&|bytes| key.write(bytes), page));
    }

    /// Whether `chunk` is on disk and not in memory.
    pub(crate) fn is_evicted(&self, chunk: ChunkId) -> bool {
        self.0.readiness(chunk) == Readiness::Stored
    }

    /// Which of `chunks`, all needed at once, must be loaded. The others are pinned until those have arrived.
    pub(crate) fn missing(&self, chunks: impl Iterator<Item = ChunkId>) -> BTreeSet<ChunkId> {
        chunks.inspect(|chunk| self.0.keep(*chunk)).filter(|chunk| self.is_evicted(*chunk)).collect()
    }

    /// Takes the page of `chunk`; `None` if the store has none.
    pub(crate) fn load_chunk(&mut self, chunk: ChunkId, page: Option<&[u8]>) -> Result<(), PageError> {
        if self.is_evicted(chunk) { self.0.load_chunk(chunk, page.ok_or(PageError::NotStored(chunk))?) } else { Ok(()) }
    }

    /// Evicts cold chunks until about `bytes` are free; returns their number.
    pub fn evict_cold(&mut self, bytes: usize) -> usize {
        self.0.evict_cold(bytes)
    }

    /// The size of the chunks in memory.
    pub fn chunk_bytes(&self) -> usize {
        self.0.chunk_bytes()
    }

    /// Removes and returns the buckets from `first` on.
    pub(crate) fn split_off(&mut self, first: Bucket) -> Self {
        Self(self.0.split_off(first))
    }

    pub(crate) fn absorb(&mut self, other: Self) {
        self.0.absorb(other.0);
    }
}
