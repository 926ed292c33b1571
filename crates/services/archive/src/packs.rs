//! Packs: the files that hold blocks of checkpoint pages. Small shards share a pack, and a large shard spans many.

use crate::envelope::{self, Sealed, compress, decompress};
use crate::error::Error;
use crate::layout::{Block, Entry, PackId};
use crate::store::Store;
use bytes::Bytes;
use std::collections::VecDeque;

/// A pack is uploaded when it has about this size.
const PACK_BYTES: usize = 4 << 20;
/// A reader goes through the packs of each base in order, so it needs one pack per layer.
const CACHED_PACKS: usize = 10;

pub(crate) struct PackWriter<'a> {
    store: &'a dyn Store,
    first: PackId,
    id: PackId,
    buffer: Vec<u8>,
    uploaded: u64,
}

impl<'a> PackWriter<'a> {
    pub fn new(store: &'a dyn Store, first: PackId) -> Self {
        Self { store, first, id: first, buffer: Vec::new(), uploaded: 0 }
    }

    /// Adds a block. It is durable after [`PackWriter::finish`].
    pub async fn push(&mut self, entries: &[Entry]) -> Result<Block, Error> {
        if self.buffer.len() >= PACK_BYTES {
            self.upload().await?;
        }
        let bytes = compress(&entries);
        let block = Block { pack: self.id, offset: self.buffer.len() as u64, length: bytes.len() as u64 };
        self.buffer.extend(bytes);
        Ok(block)
    }

    /// Uploads the rest. Returns the size of all blocks.
    pub async fn finish(&mut self) -> Result<u64, Error> {
        if !self.buffer.is_empty() {
            self.upload().await?;
        }
        Ok(self.uploaded)
    }

    /// Deletes the packs. Any that stays is pruned after a later base.
    pub async fn discard(self) {
        let path = |number| PackId { number, ..self.first }.path();
        let _ = self.store.delete(&(self.first.number..=self.id.number).map(path).collect::<Vec<_>>()).await;
    }

    async fn upload(&mut self) -> Result<(), Error> {
        Sealed::new(self.id.path(), &self.buffer).write(self.store).await?;
        self.uploaded += self.buffer.len() as u64;
        self.id.number += 1;
        self.buffer.clear();
        Ok(())
    }
}

pub(crate) struct PackReader<'a> {
    store: &'a dyn Store,
    /// The most recently used pack is last.
    cache: VecDeque<(PackId, Bytes)>,
}

impl<'a> PackReader<'a> {
    pub fn new(store: &'a dyn Store) -> Self {
        Self { store, cache: VecDeque::new() }
    }

    pub async fn read(&mut self, block: Block) -> Result<Vec<Entry>, Error> {
        let path = block.pack.path();
        let cached = self.cache.iter().position(|(id, _)| *id == block.pack).and_then(|at| self.cache.remove(at));
        let pack = match cached {
            Some((_, pack)) => pack,
            None => envelope::read(self.store, &path).await?.0,
        };
        if self.cache.len() == CACHED_PACKS {
            self.cache.pop_front();
        }
        self.cache.push_back((block.pack, pack.clone()));
        let [start, end] = [block.offset, block.offset.saturating_add(block.length)]
            .map(|at| usize::try_from(at).unwrap_or(usize::MAX));
        decompress(&path, pack.get(start..end).ok_or_else(|| Error::damaged(&path, "lacks a block"))?)
    }
}
