//! The identifiers that the hub and its fetch tasks share.

use wire::Level;
use wire::stream::Topic;
use world::Block;

/// One viewer, for as long as its connection lives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ViewerId(pub u64);

/// A block and its read level; `None` reads from the nearest replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SceneKey {
    pub block: Block,
    pub level: Option<Level>,
}

impl SceneKey {
    pub fn streamed(block: Block) -> Self {
        Self { block, level: None }
    }

    /// The topic of its subscription. A scene at a strong or bounded level has none.
    pub fn topic(self) -> Option<Topic> {
        self.level.is_none().then(|| self.block.as_chunk().map_or(Topic::Tiles(self.block), Topic::Chunk))
    }
}

/// Increases whenever a chunk moves to another shard, and with a recovery. A query carries the epoch in which it was sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct LossEpoch(pub u64);
