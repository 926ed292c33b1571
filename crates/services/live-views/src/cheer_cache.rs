//! The cheer counts of one chunk. Counts only grow, so they may come from any replica in any order.

use super::frames;
use bytes::Bytes;
use std::collections::BTreeMap;
use wire::CheerCounts;
use world::ChunkId;

#[derive(Clone, Copy, Debug, Default)]
struct Count {
    cheers: u32,
    /// The cache's version in which the count last grew.
    version: u64,
}

#[derive(Debug, Default)]
pub struct CheerCache {
    counts: BTreeMap<u16, Count>,
    version: u64,
    /// The last encoded frame, and the version that it follows.
    last: Option<(u64, Bytes)>,
}

impl CheerCache {
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Returns whether any count has grown.
    pub fn raise(&mut self, counts: &CheerCounts) -> bool {
        let version = self.version + 1;
        for (field, cheers) in counts.iter() {
            let count = self.counts.entry(field.offset()).or_default();
            if cheers > count.cheers {
                (*count, self.version, self.last) = (Count { cheers, version }, version, None);
            }
        }
        self.version == version
    }

    /// The frame with the counts that have grown since version `seen`, if any have.
    pub fn since(&mut self, chunk: ChunkId, seen: u64) -> Option<Bytes> {
        if seen >= self.version {
            return None;
        }

        if self.last.as_ref().is_none_or(|(from, _)| *from != seen) {
            let grown = self.counts.iter().filter(|(_, count)| count.version > seen);
            self.last =
                Some((seen, frames::cheers(chunk, grown.map(|(offset, count)| (*offset, count.cheers)).collect())));
        }
        self.last.as_ref().map(|(_, frame)| frame.clone())
    }
}
