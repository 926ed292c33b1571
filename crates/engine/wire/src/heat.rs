//! Where a node's requests go: its busiest shards, chunks, players and keys, now and in the last hour.

use placement::ShardId;
use serde::{Deserialize, Serialize};
use world::{Bucket, ChunkId, DocumentKey, Millis, PlayerName};

/// How many minutes a node remembers.
pub const MAX_MINUTES: u8 = 60;
/// A minute counts its writes in ranges of this many buckets.
pub const BUCKETS_PER_RANGE: u16 = 256;

/// One node's measurements. Under load, the counts are estimates from a sample.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeatReport {
    /// The world's time.
    pub time: Millis,
    /// The time that `shards` and `heaviest` cover: the last 10 to 20 seconds.
    pub span_ms: u64,
    /// The shards with any request or viewer.
    pub shards: Vec<ShardHeat>,
    /// The subjects with the most writes.
    pub heaviest: Vec<HeavyWriter>,
    /// The minutes with any write, the oldest first.
    pub minutes: Vec<HeatMinute>,
}

/// The requests for one shard at one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardHeat {
    /// The shard.
    pub shard: ShardId,
    /// Commands, actions and cheers.
    pub writes: u64,
    /// Queries.
    pub reads: u64,
    /// The present subscriptions to its chunks. A gateway has one for all its viewers of a chunk.
    pub viewers: u64,
}

/// What writes are counted by.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum HeatSubject {
    /// The chunk that they change.
    Chunk(ChunkId),
    /// The player who sends them.
    Player(PlayerName),
    /// The key whose documents they change.
    Key(DocumentKey),
}

/// A subject with many writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeavyWriter {
    /// The chunk, player or key.
    pub subject: HeatSubject,
    /// The bucket of its last write.
    pub bucket: Bucket,
    /// The shard that has that bucket at the time of the report.
    pub shard: ShardId,
    /// A lower bound of its writes.
    pub writes: u64,
    /// The player who sends most of them, if one does.
    pub player: Option<PlayerName>,
}

/// The writes of one minute.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeatMinute {
    /// The world's time, in minutes.
    pub minute: u64,
    /// How much of the minute has passed.
    pub span_ms: u64,
    /// Each range of buckets that has any writes, with their number.
    pub ranges: Vec<(u8, u64)>,
    /// The subjects with the most writes.
    pub heaviest: Vec<HeavyWriter>,
}
