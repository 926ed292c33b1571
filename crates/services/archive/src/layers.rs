//! A shard's pages as sorted layers: the first has all pages, and each later one what has changed since. Reading and comparing are
//! merges of sorted streams, so their memory does not depend on the shard's size.

use crate::error::Error;
use crate::layout::{Block, Entry, Layer};
use crate::packs::{PackReader, PackWriter};
use bytes::Bytes;
use std::collections::VecDeque;

/// A block holds about this many bytes before compression.
const BLOCK_BYTES: usize = 512 << 10;
const MAX_LAYERS: usize = 8;

/// Reads the pages of some layers, by ascending key.
pub(crate) struct LayerReader<'a> {
    /// For each layer, the entries of the current block, and the blocks after it.
    cursors: Vec<(VecDeque<Entry>, &'a [Block])>,
}

impl<'a> LayerReader<'a> {
    pub fn new(layers: &'a [Layer]) -> Self {
        Self { cursors: layers.iter().map(|layer| (VecDeque::new(), &layer[..])).collect() }
    }

    /// The next page, unless its key is above `limit`.
    pub async fn next(
        &mut self,
        packs: &mut PackReader<'_>,
        limit: Option<&Bytes>,
    ) -> Result<Option<(Bytes, Bytes)>, Error> {
        loop {
            for (entries, blocks) in &mut self.cursors {
                while entries.is_empty()
                    && let Some(block) = blocks.split_off_first()
                {
                    *entries = packs.read(*block).await?.into();
                }
            }
            let lowest = self.cursors.iter().filter_map(|(entries, _)| Some(&entries.front()?.0)).min();
            let Some(key) = lowest.filter(|key| limit.is_none_or(|limit| *key <= limit)).cloned() else {
                return Ok(None);
            };
            let mut newest = None;
            for (entries, _) in &mut self.cursors {
                if let Some((_, page)) = entries.pop_front_if(|(of, _)| *of == key) {
                    newest = page;
                }
            }
            if let Some(page) = newest {
                return Ok(Some((key, page)));
            }
        }
    }
}

/// Writes the layer that turns earlier layers into a new set of pages.
pub(crate) struct LayerWriter<'a> {
    below: &'a [Layer],
    earlier: LayerReader<'a>,
    entries: Vec<Entry>,
    bytes: usize,
    layer: Layer,
}

impl<'a> LayerWriter<'a> {
    /// Builds on as many of the `previous` layers as keeps a restore from reading more than about twice the shard's size.
    pub fn new(previous: &'a [Layer]) -> Self {
        let size = |layers: &[Layer]| layers.iter().flatten().map(|block| block.length).sum::<u64>();
        let (first, changes) = previous.split_at(previous.len().min(1));
        let below = match previous.len() {
            _ if size(changes) > size(first) => &[],
            MAX_LAYERS.. => first,
            _ => previous,
        };
        Self { below, earlier: LayerReader::new(below), entries: Vec::new(), bytes: 0, layer: Vec::new() }
    }

    /// Takes the next page. Keys must ascend.
    pub async fn push(&mut self, (key, page): (Bytes, Bytes), packs: &mut Packs<'_>) -> Result<(), Error> {
        while let Some((old_key, old_page)) = self.earlier.next(&mut packs.reader, Some(&key)).await? {
            if old_key < key {
                self.add((old_key, None), packs).await?;
            } else if old_page == page {
                return Ok(());
            }
        }
        self.add((key, Some(page)), packs).await
    }

    /// Returns all layers of the new pages.
    pub async fn finish(mut self, packs: &mut Packs<'_>) -> Result<Vec<Layer>, Error> {
        while let Some((key, _)) = self.earlier.next(&mut packs.reader, None).await? {
            self.add((key, None), packs).await?;
        }
        if !self.entries.is_empty() {
            self.layer.push(packs.writer.push(&self.entries).await?);
        }
        Ok(self.below.iter().cloned().chain((!self.layer.is_empty()).then_some(self.layer)).collect())
    }

    async fn add(&mut self, entry: Entry, packs: &mut Packs<'_>) -> Result<(), Error> {
        self.bytes += entry.0.len() + entry.1.as_ref().map_or(0, Bytes::len);
        self.entries.push(entry);
        if self.bytes >= BLOCK_BYTES {
            self.layer.push(packs.writer.push(&self.entries).await?);
            self.entries.clear();
            self.bytes = 0;
        }
        Ok(())
    }
}

/// The packs of earlier bases, and those of a new one.
pub(crate) struct Packs<'a> {
    pub reader: PackReader<'a>,
    pub writer: PackWriter<'a>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MemoryStore;
    use crate::layout::PackId;
    use futures_util::FutureExt;
    use std::collections::BTreeMap;
    use xxhash_rust::xxh3::xxh3_64;

    type Pages = BTreeMap<Bytes, Bytes>;

    /// Writes `pages` on top of `layers`, checks that they read back, and returns the uploaded size.
    async fn back_up(store: &MemoryStore, start: u64, layers: &mut Vec<Layer>, pages: &Pages) -> Result<u64, Error> {
        let writer = PackWriter::new(store, PackId { start, writer: 0, number: 0 });
        let mut packs = Packs { reader: PackReader::new(store), writer };
        let mut layer = LayerWriter::new(layers);
        for page in pages.clone() {
            layer.push(page, &mut packs).await?;
        }
        *layers = layer.finish(&mut packs).await?;
        let uploaded = packs.writer.finish().await?;
        let (mut reader, mut read) = (LayerReader::new(layers), Vec::new());
        while let Some(page) = reader.next(&mut packs.reader, None).await? {
            read.push(page);
        }
        assert!(read.iter().map(|(key, page)| (key, page)).eq(pages), "base {start}");
        Ok(uploaded)
    }

    #[test]
    fn later_bases_upload_only_the_changes_and_keep_few_layers() {
        let random = |seed: u64| xxh3_64(&seed.to_le_bytes());
        let key = |number: u64| Bytes::from(number.to_be_bytes().to_vec());
        let page = |seed: u64| (0..100).flat_map(|nth| random(seed * 100 + nth).to_le_bytes()).collect::<Bytes>();
        let (store, mut layers) = (MemoryStore::default(), Vec::new());
        let mut pages: Pages = (0..6_000).map(|number| (key(2 * number), page(number))).collect();
        let mut upload = |start, pages: &Pages| {
            let uploaded = back_up(&store, start, &mut layers, pages).now_or_never().expect("ready").expect("intact");
            assert!(layers.len() <= MAX_LAYERS);
            uploaded
        };
        let whole = upload(0, &pages);
        assert_eq!(upload(1, &pages), 0);
        for start in 2..20 {
            for nth in start * 10..start * 10 + 5 {
                pages.insert(key(random(nth) % 12_010), page(10_000 + nth));
                pages.remove(&key(random(nth + 5) % 12_000));
            }
            pages.pop_last();
            assert!(upload(start, &pages) < whole / 50);
        }
    }
}
