//! Partial sums of a player's fields and pending acorns, per shard and per node.

use placement::ShardId;
use serde::{Deserialize, Serialize};
use world::Acorns;

/// What a player has on one shard's land.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holdings {
    /// The number of fields the player owns.
    pub fields: u64,
    /// Harvested acorns still on their way to the wallet.
    pub pending: Acorns,
}

/// What a player has on the land of all shards that one node leads and can answer for without asking other nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedHoldings {
    /// The sum over these shards.
    pub holdings: Holdings,
    /// The shards that were counted.
    pub counted: ShardSetDigest,
    /// All shards of the world.
    pub all: ShardSetDigest,
}

/// A fingerprint of a set of shards, which shows whether the counts of several nodes together cover every shard exactly
/// once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Tally")]
pub struct ShardSetDigest {
    shards: u32,
    /// The sum of their ids, each mixed first.
    sum: u64,
}

impl ShardSetDigest {
    /// The number of shards.
    pub fn shards(&self) -> u32 {
        self.shards
    }

    /// Adds one shard.
    pub fn count(&mut self, shard: ShardId) {
        self.add(Self { shards: 1, sum: xxhash_rust::xxh3::xxh3_64(&shard.0.to_le_bytes()) });
    }

    /// Adds another tally.
    pub fn add(&mut self, other: Self) {
        self.shards += other.shards;
        self.sum = self.sum.wrapping_add(other.sum);
    }
}
