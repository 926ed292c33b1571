//! Shared documents: those that are under a key of the studio's choice, and belong to no player and no field.

use crate::document::Reader;
use crate::rules::logic::Access;
use crate::{Bucket, CollectionName, Document, PlayerName};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;
use xxhash_rust::xxh3::xxh3_64;

/// The longest key, in bytes.
pub const MAX_KEY_BYTES: usize = 64;
/// The most players that one document names as its readers.
pub const MAX_READERS: usize = 256;

/// The key of shared documents: 1 to 64 bytes of UTF-8 without control characters. Keys are compared byte by byte.
///
/// None begins with a tilde, which marks the hexadecimal form in a path.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct DocumentKey([u8; MAX_KEY_BYTES]);

/// The text is not a [`DocumentKey`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{0:?} cannot be a document's key: write 1 to {MAX_KEY_BYTES} bytes without control characters, and no ~ first"
)]
pub struct NotADocumentKey(String);

impl DocumentKey {
    /// The key.
    pub fn as_str(&self) -> &str {
        std::str::from_utf8(&self.0).expect("it was made from a text").trim_end_matches('\0')
    }
}

impl FromStr for DocumentKey {
    type Err = NotADocumentKey;

    fn from_str(text: &str) -> Result<Self, NotADocumentKey> {
        if !(1..=MAX_KEY_BYTES).contains(&text.len()) || text.chars().any(char::is_control) || text.starts_with('~') {
            return Err(NotADocumentKey(text.chars().take(2 * MAX_KEY_BYTES).collect()));
        }

        let mut key = [0; MAX_KEY_BYTES];
        key[..text.len()].copy_from_slice(text.as_bytes());
        Ok(Self(key))
    }
}

impl TryFrom<String> for DocumentKey {
    type Error = NotADocumentKey;

    fn try_from(text: String) -> Result<Self, NotADocumentKey> {
        text.parse()
    }
}

impl From<DocumentKey> for String {
    fn from(key: DocumentKey) -> Self {
        key.as_str().to_owned()
    }
}

impl fmt::Display for DocumentKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl fmt::Debug for DocumentKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_str().fmt(f)
    }
}

/// The hash of a key. It selects the bucket, and is the position in the list of a collection. As text it is 16 hexadecimal digits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct KeyHash(u64);

/// The text is not a [`KeyHash`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this is no position in a collection: use the `next` of the previous page")]
pub struct NotAKeyHash;

impl KeyHash {
    const BUCKET_SHIFT: u32 = 48;

    /// The hash of `key`.
    pub fn of(key: &DocumentKey) -> Self {
        Self(xxh3_64(key.as_str().as_bytes()))
    }

    /// The lowest hash in `bucket`.
    pub fn first_in(bucket: Bucket) -> Self {
        Self(u64::from(bucket.0) << Self::BUCKET_SHIFT)
    }

    /// The bucket that has the key's documents.
    pub fn bucket(self) -> Bucket {
        Bucket(u16::try_from(self.0 >> Self::BUCKET_SHIFT).expect("16 bits remain"))
    }
}

impl fmt::Display for KeyHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl FromStr for KeyHash {
    type Err = NotAKeyHash;

    fn from_str(text: &str) -> Result<Self, NotAKeyHash> {
        u64::from_str_radix(text, 16).ok().filter(|_| text.len() == 16).map(Self).ok_or(NotAKeyHash)
    }
}

/// Where a shared document is stored and subscribed. Documents whose keys have the same hash lie side by side there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SharedId {
    /// The document's collection.
    pub collection: CollectionName,
    /// The hash of its key.
    pub hash: KeyHash,
}

impl SharedId {
    /// The id of the document under `key`.
    pub fn new(collection: CollectionName, key: &DocumentKey) -> Self {
        Self { collection, hash: KeyHash::of(key) }
    }
}

/// What only a shared document has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sharing {
    /// Its key.
    pub key: DocumentKey,
    /// The players who may read it, if its collection has [`Access::Readers`].
    pub readers: Vec<PlayerName>,
}

/// What a [`SharedId`] holds at one moment. A gateway subscribes to it once, and gives each follower a [view](SharedState::view).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedState {
    /// Who reads the collection, by the rules of that moment.
    pub read: Access,
    /// The documents that exist.
    pub documents: Vec<Document>,
}

impl SharedState {
    /// The document under `key`, if it exists and `reader` may read it. Only a service learns who the readers are.
    pub fn view(&self, key: &DocumentKey, reader: Reader) -> Option<Document> {
        let document = self.documents.iter().find(|document| document.key() == Some(*key))?;
        let is_admitted = self.read.admits(reader, document.readers());
        is_admitted.then(|| if reader == Reader::Service { document.clone() } else { document.without_readers() })
    }
}

/// A page of the list of a collection.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DocumentPage {
    /// The documents, in the order of their keys' hashes.
    pub documents: Vec<Document>,
    /// Where the next page begins; `None` after the last one.
    pub next: Option<KeyHash>,
}
