//! The documents of players. Those of fields are in their chunks, in sets of the same type.
//!
//! A removal leaves a tombstone, so that versions only grow and copies of a document converge in any order.

use super::paged_table::{PagedRow, PagedTable};
use super::table::{Row, keyed_by};
use crate::page::{PageError, PageFault, PageKey};
use serde::{Deserialize, Serialize};
use world::rules::logic::{Collection, GameLogic};
use world::{ChunkId, CollectionName, Document, FieldId, Holder, PlayerName};

pub type PlayerDocuments = PagedTable<DocumentSet>;

/// The documents of one player or one chunk, by field and collection.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct DocumentSet(Vec<Document>);

/// The documents and tombstones in the page of a player.
pub fn documents_in_page(player: PlayerName, page: &[u8]) -> Result<Vec<Document>, PageError> {
    DocumentSet::from_page(player, page).map(|set| set.0)
}

fn key(document: &Document) -> (Option<FieldId>, CollectionName) {
    (document.field, document.collection)
}

impl DocumentSet {
    pub fn all(&self) -> &[Document] {
        &self.0
    }

    /// The tombstones for those documents of `holder` whose collection `ends`.
    pub fn tombstones(&self, logic: &GameLogic, holder: Holder, ends: fn(&Collection) -> bool) -> Vec<Document> {
        let tombstone = |collection: &Collection| {
            let document =
                self.on(holder.field()).iter().find(|it| it.collection == collection.name && it.value.is_some())?;
            Some(Document::new(holder.field(), collection.name, document.version + 1, None))
        };
        logic.collections.iter().filter(|it| it.on == holder.into() && ends(it)).filter_map(tombstone).collect()
    }

    pub fn on(&self, field: Option<FieldId>) -> &[Document] {
        let first = self.0.partition_point(|document| document.field < field);
        &self.0[first..self.0.partition_point(|document| document.field <= field)]
    }

    pub fn insert(&mut self, document: Document) {
        match self.0.binary_search_by_key(&key(&document), key) {
            Ok(at) => self.0[at] = document,
            Err(at) => {
                // Most players have one or two documents, and the default capacity would double their memory.
                self.0.reserve_exact(usize::from(document.field.is_none()));
                self.0.insert(at, document);
            }
        }
    }

    /// Checks a set that was decoded from the page of `chunk`, or of a player.
    pub fn check_in(&self, chunk: Option<ChunkId>) -> Result<(), PageFault> {
        let is_sorted = self.0.is_sorted_by(|one, next| key(one) < key(next));
        let is_here = |document: &Document| document.field.map(FieldId::chunk) == chunk;
        let is_valid = !self.0.is_empty() && is_sorted && self.0.iter().all(is_here);
        is_valid.then_some(()).ok_or(PageFault::Invalid("an impossible list of documents"))
    }

    pub fn bytes(&self) -> usize {
        size_of::<Self>() + self.0.iter().map(Document::bytes).sum::<usize>()
    }
}

impl Row for DocumentSet {
    type Key = PlayerName;
    type Index = ();

    keyed_by!(Documents(player));

    fn check(&self) -> Result<(), PageFault> {
        self.check_in(None)
    }

    fn extra_bytes(&self) -> usize {
        self.bytes()
    }
}

impl PagedRow for DocumentSet {
    const TAG: u8 = PageKey::DOCUMENTS_TAG;

    fn is_idle(&self) -> bool {
        true
    }

    /// Every row is idle, so a restore need not decode it.
    fn needed_len(_: &[u8]) -> usize {
        0
    }
}
