//! What subscriptions tell the embedder.

use crate::packed_fields::PackedFields;
use crate::timers::Now;
use wire::stream::{Position, Topic};
use wire::{CheerCounts, Receipt};
use world::channel::{ChannelId, ChannelState};
use world::shared::{SharedId, SharedState};
use world::{Block, Census, ChunkId, Document, PlayerName, PlayerState};

/// An update of a subscription, or a report on all of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// A chunk has changed, or a replica has taken over its subscription.
    Chunk(ChunkUpdate),
    /// A player's state, which may equal the previous one.
    Player(PlayerName, Box<PlayerState>, Receipt),
    /// The same for a shared document.
    Shared(SharedId, SharedState, Receipt),
    /// An update of a channel, which extends the earlier ones.
    Channel(ChannelId, ChannelState, Receipt),
    /// Cells of a zoomed-out block have changed.
    Tiles(TilesUpdate),
    /// How fresh the land in the earlier notices is. It comes every second.
    Freshness(Freshness),
    /// The topic cannot be streamed, as from the nodes of an earlier release. The embedder should poll until an update arrives.
    Unsupported(Topic),
}

/// See [`Notice::Chunk`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChunkUpdate {
    /// The chunk.
    pub chunk: ChunkId,
    /// Where the subscription began, or the position of its previous update.
    pub since: Position,
    /// At least the fields that have changed since. If the receipt names another shard, all that ever had an owner.
    pub fields: PackedFields,
    /// At least the counts that have changed since the previous update.
    pub cheers: CheerCounts,
    /// Likewise the public documents, with their tombstones.
    pub documents: Vec<Document>,
    /// The position of the fields.
    pub receipt: Receipt,
}

/// See [`Notice::Tiles`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TilesUpdate {
    /// The block.
    pub block: Block,
    /// Whether the cells replace all earlier ones.
    pub is_whole: bool,
    /// The counts over all shards.
    pub cells: Vec<(u16, Census)>,
    /// As in [`Freshness`].
    pub proven: Option<Now>,
}

/// Each entry lacks no change that was acknowledged before its time. Land without a proof has no entry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Freshness {
    /// Chunks, as of the positions of their latest updates.
    pub chunks: Vec<(ChunkId, Position, Now)>,
    /// Zoomed-out blocks.
    pub blocks: Vec<(Block, Now)>,
}
