//! The list of all players, which the shards give in parts.
//!
//! A shard lists its players by name. So a position in the list is a range of buckets, and a name in it.

use crate::{Bucket, CollectionName, Document, PlayerName};
use serde::{Deserialize, Serialize};

/// Asks the shard of `first` for a part of the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlayerRange {
    /// The first bucket.
    pub first: Bucket,
    /// The last bucket. The shard may end before it.
    pub last: Bucket,
    /// The name after which the part begins.
    pub after: Option<PlayerName>,
    /// The most players.
    pub limit: u32,
    /// Lists only the players who have a document in this collection, with that document.
    pub collection: Option<CollectionName>,
}

/// The answer to a [`PlayerRange`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlayerPart {
    /// The players, by name.
    pub players: Vec<(PlayerName, Option<Document>)>,
    /// The last bucket that the part covers.
    pub last: Bucket,
    /// The name after which those buckets have more; `None` if they are complete.
    pub resume: Option<PlayerName>,
}
