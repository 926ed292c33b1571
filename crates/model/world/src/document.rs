//! Documents: a studio's own data on players and fields, in the [collections](crate::rules::logic::Collection) of the rule book.

use crate::{Bucket, ChunkId, FieldId, Json, PlayerName, WorldSeed};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

const MAX_NAME: usize = 24;

/// The name of a collection: 1 to 24 of `a-z`, `0-9` and `-`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct CollectionName([u8; MAX_NAME]);

/// The text is not a [`CollectionName`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} cannot name a collection: write 1 to {MAX_NAME} of a-z, 0-9 and -")]
pub struct NotACollectionName(String);

impl CollectionName {
    /// The name.
    pub fn as_str(&self) -> &str {
        std::str::from_utf8(&self.0).expect("a name is ASCII").trim_end_matches('\0')
    }
}

impl FromStr for CollectionName {
    type Err = NotACollectionName;

    fn from_str(text: &str) -> Result<Self, NotACollectionName> {
        let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
        if !(1..=MAX_NAME).contains(&text.len()) || !text.bytes().all(is_allowed) {
            return Err(NotACollectionName(text.chars().take(2 * MAX_NAME).collect()));
        }

        let mut name = [0; MAX_NAME];
        name[..text.len()].copy_from_slice(text.as_bytes());
        Ok(Self(name))
    }
}

impl TryFrom<String> for CollectionName {
    type Error = NotACollectionName;

    fn try_from(text: String) -> Result<Self, NotACollectionName> {
        text.parse()
    }
}

impl From<CollectionName> for String {
    fn from(name: CollectionName) -> Self {
        name.as_str().to_owned()
    }
}

impl fmt::Display for CollectionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl fmt::Debug for CollectionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_str().fmt(f)
    }
}

/// What a document is on. The document lives in the bucket of its holder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Holder {
    /// A player.
    Player(PlayerName),
    /// A field.
    Field(FieldId),
}

impl Holder {
    /// The player, if the holder is one.
    pub fn player(self) -> Option<PlayerName> {
        if let Self::Player(player) = self { Some(player) } else { None }
    }

    /// The field, if the holder is one.
    pub fn field(self) -> Option<FieldId> {
        if let Self::Field(field) = self { Some(field) } else { None }
    }
}

impl From<PlayerName> for Holder {
    fn from(player: PlayerName) -> Self {
        Self::Player(player)
    }
}

impl From<FieldId> for Holder {
    fn from(field: FieldId) -> Self {
        Self::Field(field)
    }
}

/// A document, or the tombstone that its removal has left.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Document {
    /// The field that it is on; `None` for a player's document.
    pub field: Option<FieldId>,
    /// Its collection.
    pub collection: CollectionName,
    /// Grows with every write and removal, and is at least the log time of the last write. So a restore or a recovery, which loses
    /// writes, does not lead to their versions again.
    pub version: u64,
    /// `None` in a tombstone.
    pub value: Option<Json>,
}

impl Document {
    #[doc(hidden)]
    pub fn new(field: Option<FieldId>, collection: CollectionName, version: u64, value: Option<Json>) -> Self {
        Self { field, collection, version, value }
    }

    /// About the size of the document, in memory or encoded.
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + self.value.as_ref().map_or(0, Json::bytes)
    }
}

/// Whose rights a read has. The node checks that the caller's token has them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reader {
    /// Anybody.
    Public,
    /// This player.
    Player(PlayerName),
    /// A service or an operator, who reads every collection.
    Service,
}

/// Which documents a read asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Selection {
    /// One document.
    One(Holder, CollectionName),
    /// All documents on a player.
    Player(PlayerName),
    /// All documents on a player's fields in one chunk.
    Estate(PlayerName, ChunkId),
}

impl Selection {
    /// The bucket that has the documents.
    pub fn bucket(self, seed: WorldSeed) -> Bucket {
        match self {
            Self::One(Holder::Player(player), _) | Self::Player(player) => Bucket::of_player(seed, &player),
            Self::One(Holder::Field(field), _) => Bucket::of_chunk(seed, field.chunk()),
            Self::Estate(_, chunk) => Bucket::of_chunk(seed, chunk),
        }
    }

    /// The chunk that must be in memory.
    pub fn chunk(self) -> Option<ChunkId> {
        match self {
            Self::One(holder, _) => holder.field().map(FieldId::chunk),
            Self::Estate(_, chunk) => Some(chunk),
            Self::Player(_) => None,
        }
    }
}
