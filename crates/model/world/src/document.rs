//! Documents: a studio's own data on players, fields and keys, in the [collections](crate::rules::logic::Collection) of the rule book.

use crate::shared::{DocumentKey, KeyHash, Sharing};
use crate::short_name::short_name;
use crate::{Bucket, ChunkId, FieldId, Json, PlayerName, WorldSeed};
use serde::{Deserialize, Serialize};

short_name! {
    /// The name of a collection: 1 to 24 of `a-z`, `0-9` and `-`.
    CollectionName, NotACollectionName, "collection"
}

/// What a document is on. The document lives in the bucket of its holder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Holder {
    /// A player.
    Player(PlayerName),
    /// A field.
    Field(FieldId),
    /// A key, whose documents are [shared](crate::shared).
    Key(DocumentKey),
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

    /// The key, if the holder is one.
    pub fn key(self) -> Option<DocumentKey> {
        if let Self::Key(key) = self { Some(key) } else { None }
    }

    /// The bucket that has its documents.
    pub fn bucket(self, seed: WorldSeed) -> Bucket {
        match self {
            Self::Player(player) => Bucket::of_player(seed, &player),
            Self::Field(field) => Bucket::of_chunk(seed, field.chunk()),
            Self::Key(key) => KeyHash::of(&key).bucket(),
        }
    }
}

impl From<DocumentKey> for Holder {
    fn from(key: DocumentKey) -> Self {
        Self::Key(key)
    }
}

/// A document, or the tombstone that its removal has left.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Document {
    /// The field that it is on, if it is on one.
    pub field: Option<FieldId>,
    /// Its collection.
    pub collection: CollectionName,
    /// Grows with every write and removal, and is at least the log time of the last write. So a restore or a recovery, which loses
    /// writes, does not lead to their versions again.
    pub version: u64,
    /// `None` in a tombstone.
    pub value: Option<Json>,
    /// Omitted unless the document is shared, so that feature level 4 reads the others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sharing: Option<Box<Sharing>>,
}

impl Document {
    #[doc(hidden)]
    pub fn new(field: Option<FieldId>, collection: CollectionName, version: u64, value: Option<Json>) -> Self {
        Self { field, collection, version, value, sharing: None }
    }

    #[doc(hidden)]
    #[must_use]
    pub fn with_sharing(self, sharing: Option<Sharing>) -> Self {
        Self { sharing: sharing.map(Box::new), ..self }
    }

    /// The key of a shared document.
    pub fn key(&self) -> Option<DocumentKey> {
        self.sharing.as_ref().map(|sharing| sharing.key)
    }

    /// The players who may read a shared document. Only services see them.
    pub fn readers(&self) -> &[PlayerName] {
        self.sharing.as_ref().map_or(&[], |sharing| &sharing.readers)
    }

    pub(crate) fn without_readers(&self) -> Self {
        let sharing = self.key().map(|key| Sharing { key, readers: Vec::new() });
        Self::new(self.field, self.collection, self.version, self.value.clone()).with_sharing(sharing)
    }

    /// About the size of the document, in memory or encoded.
    pub fn bytes(&self) -> usize {
        let sharing = self.sharing.as_ref().map_or(0, |_| size_of::<Sharing>() + size_of_val(self.readers()));
        size_of::<Self>() + sharing + self.value.as_ref().map_or(0, Json::bytes)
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
            Self::Player(player) => Bucket::of_player(seed, &player),
            Self::One(holder, _) => holder.bucket(seed),
            Self::Estate(_, chunk) => Bucket::of_chunk(seed, chunk),
        }
    }
}
