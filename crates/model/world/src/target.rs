//! Where a request goes, and which pages must be in memory there. Every command, action and record query declares its [`Target`].

use crate::{
    Bucket, Change, ChannelAddress, ChunkId, CollectionName, Holder, OtherPart, PlayerName, SharedId, WorldSeed,
};

/// The state that a request works on. It determines the request's bucket, and the pages to load before it is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target<'a> {
    /// A player's wallet and profile, which are always in memory, and these pages of the player.
    Player(PlayerName, &'static [PlayerPage]),
    /// A chunk's fields, with their cheers and documents.
    Chunk(ChunkId),
    /// A channel's lines, and the document that lists its readers.
    Channel(&'a ChannelAddress),
    /// A shared document.
    Shared(SharedId),
    /// The documents of a key or of a second player that a change edits.
    Part(&'a OtherPart),
    /// The records of a player's errands, in a run of buckets that begins with this one.
    ReceivedErrands(PlayerName, Bucket),
    /// State that is always in memory, or whose pages the request finds while it is answered.
    Bucket(Bucket),
}

/// A player's state that may be evicted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlayerPage {
    /// The player's errands, offers and trades.
    Activity,
    /// The player's documents.
    Documents,
    /// The player's timers.
    Timers,
    /// Every row that has the player as its key, and all channels on the player. A deletion needs these.
    All,
}

impl PlayerPage {
    /// The pages for the player's part of `change`.
    pub fn of_change(change: &Change) -> &'static [Self] {
        use PlayerPage::{Activity, Documents, Timers};
        if change.timers.is_empty() { &[Activity, Documents] } else { &[Activity, Documents, Timers] }
    }
}

impl<'a> Target<'a> {
    /// The target of a request about one document.
    pub fn document(holder: Holder, collection: CollectionName) -> Self {
        match holder {
            Holder::Player(player) => Self::Player(player, &[PlayerPage::Documents]),
            Holder::Field(field) => Self::Chunk(field.chunk()),
            Holder::Key(key) => Self::Shared(SharedId::new(collection, &key)),
        }
    }

    /// The bucket whose shard has the target.
    #[inline]
    pub fn bucket(self, seed: WorldSeed) -> Bucket {
        match self {
            Self::Player(player, _) => Bucket::of_player(seed, &player),
            Self::Chunk(chunk) => Bucket::of_chunk(seed, chunk),
            Self::Channel(channel) => channel.bucket(seed),
            Self::Shared(id) => id.hash.bucket(),
            Self::Part(part) => part.holder.bucket(seed),
            Self::ReceivedErrands(_, bucket) | Self::Bucket(bucket) => bucket,
        }
    }

    /// The chunk, if the target is one.
    #[inline]
    pub fn chunk(self) -> Option<ChunkId> {
        if let Self::Chunk(chunk) = self { Some(chunk) } else { None }
    }

    /// The channel, if the target is one.
    pub fn channel(self) -> Option<&'a ChannelAddress> {
        if let Self::Channel(channel) = self { Some(channel) } else { None }
    }
}
