//! How chunks are spread over the hash space, and so over the shards, and how well each way of doing it works.
//!
//! There are two conflicting goals: *balance* (a busy city is spread over many shards) and *fan-out* (a viewport
//! touches few shards). The tests measure both.
//!
//! | partitioner | balance | fan-out |
//! |---|---|---|
//! | [`Partitioner::Hash`] | even, even within a city | as many shards as chunks in sight |
//! | [`Partitioner::Range`] | even over the world, but a city lies on one shard | one to four shards |
//! | [`Partitioner::RoundRobin`] | even over the world, nearly so within a city | as many shards as chunks in sight |

use crate::{ShardId, ShardMap};
use primitives::grid::CHUNKS;
use primitives::{Bucket, ChunkId, Rect, WorldSeed};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fmt, str::FromStr};

/// The side of the square of cells that [`Partitioner::Range`] lays over the grid: 256 x 256 cells, one for each bucket.
const CELLS: u32 = 256;
const _: () = assert!(CELLS * CELLS == Bucket::COUNT, "one cell for each bucket");

/// How a chunk is assigned to its bucket. Players are always hashed, because names have no neighbours.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Partitioner {
    /// By a hash, salted with the world's seed.
    #[default]
    Hash,
    /// By the Z-order curve (G. M. Morton, 1966) through the grid: neighbours share a shard, except across the curve's
    /// seams.
    Range,
    /// Round robin, row by row: if there are 64 shards or more, no two chunks of a screen share one.
    RoundRobin,
}

impl Partitioner {
    /// All partitioners.
    pub const ALL: [Self; 3] = [Self::Hash, Self::Range, Self::RoundRobin];

    /// The bucket that `chunk` belongs to. Only [`Partitioner::Hash`] uses the seed.
    pub fn bucket(self, seed: WorldSeed, chunk: ChunkId) -> Bucket {
        match self {
            Self::Hash => Bucket::of_chunk(seed, chunk),
            Self::Range => {
                let cell = |c: u32| c * CELLS / CHUNKS;
                let position = spread(cell(chunk.cy())) << 1 | spread(cell(chunk.cx()));
                Bucket(u16::try_from(position).expect("two interleaved bytes"))
            }
            Self::RoundRobin => {
                // A shard is a range of buckets, so its number is the bucket's high bits. Here these are the low bits
                // of the chunk's running number, reversed. So chunks are assigned to the shards in turn, whatever power of
                // two the number of shards is.
                let number = chunk.cy() * CHUNKS + chunk.cx();
                Bucket(u16::try_from(number % Bucket::COUNT).expect("below 65,536").reverse_bits())
            }
        }
    }

    /// The shard of `map` that holds `chunk`.
    pub fn shard(self, seed: WorldSeed, chunk: ChunkId, map: &ShardMap) -> ShardId {
        map.shard_of(self.bucket(seed, chunk)).shard
    }

    fn name(self) -> &'static str {
        match self {
            Self::Hash => "hash",
            Self::Range => "range",
            Self::RoundRobin => "round_robin",
        }
    }
}

/// Puts a zero bit between each two of the low eight bits.
fn spread(byte: u32) -> u32 {
    (0..8).fold(0, |wide, bit| wide | (byte >> bit & 1) << (2 * bit))
}

impl fmt::Display for Partitioner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The text is not a partitioner.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{0}' is not a partitioner: use hash, range or round_robin")]
pub struct NotAPartitioner(pub String);

impl FromStr for Partitioner {
    type Err = NotAPartitioner;

    fn from_str(text: &str) -> Result<Self, NotAPartitioner> {
        Self::ALL.into_iter().find(|known| known.name() == text).ok_or_else(|| NotAPartitioner(text.to_owned()))
    }
}

/// How many shards a client must ask to see `view`.
pub fn fan_out(partitioner: Partitioner, seed: WorldSeed, map: &ShardMap, view: Rect) -> usize {
    view.chunks().map(|chunk| partitioner.shard(seed, chunk, map)).collect::<BTreeSet<_>>().len()
}

#[cfg(test)]
mod tests;
