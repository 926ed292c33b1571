//! The documents under keys. Each has a page of its own, and only the hashes of those that exist stay in memory, for lists.

use super::paged_table::{FORMAT_BYTES, Paged, PagedRow, PagedTable};
use super::table::{Row, keyed_by};
use crate::page::{self, Checkpoint, PageError, PageFault, PageKey};
use primitives::part::{Cut, PageWriter, Part, Size, btree_bytes};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use world::{CollectionName, Document, DocumentKey, KeyHash, SharedId};

/// The documents and tombstones of one [`SharedId`], by key. There is more than one only if hashes collide.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SharedRow(Vec<Document>);

impl SharedRow {
    fn has_values(&self) -> bool {
        self.0.iter().any(|document| document.value.is_some())
    }
}

impl Row for SharedRow {
    type Key = SharedId;
    type Index = ();

    keyed_by!(Shared(id));

    fn check(&self) -> Result<(), PageFault> {
        let is_valid =
            self.0.first().and_then(Document::key).is_some() && self.0.is_sorted_by(|one, next| one.key() < next.key());
        is_valid.then_some(()).ok_or(PageFault::Invalid("an impossible list of shared documents"))
    }

    fn extra_bytes(&self) -> usize {
        self.0.iter().map(Document::bytes).sum()
    }
}

impl PagedRow for SharedRow {
    const TAG: u8 = PageKey::SHARED_TAG;

    fn is_idle(&self) -> bool {
        true
    }

    /// The length alone tells a restore whether the row is listed.
    fn needed_len(page: &[u8]) -> usize {
        page::decode(page).map_or(page.len(), |row: Self| if row.has_values() { FORMAT_BYTES } else { 0 })
    }
}

#[derive(Clone, Debug, Default)]
pub struct SharedDocuments {
    rows: PagedTable<SharedRow>,
    /// The rows that have more than tombstones.
    listed: BTreeMap<CollectionName, BTreeSet<KeyHash>>,
}

impl SharedDocuments {
    pub fn get(&self, id: SharedId) -> &[Document] {
        self.rows.get(&id).map_or(&[], |row| &row.0)
    }

    /// A document or its tombstone.
    pub fn find(&self, collection: CollectionName, key: DocumentKey) -> Option<&Document> {
        self.get(SharedId::new(collection, &key)).iter().find(|document| document.key() == Some(key))
    }

    pub fn insert(&mut self, id: SharedId, document: Document) {
        let has_values = self.rows.update(id, |row| {
            row.0.retain(|other| other.key() != document.key());
            row.0.reserve_exact(1);
            row.0.push(document);
            row.0.sort_by_key(Document::key);
            row.has_values()
        });

        let listed = self.listed.entry(id.collection).or_default();
        if has_values {
            listed.insert(id.hash);
        } else {
            listed.remove(&id.hash);
        }
    }

    /// The ids of a collection's documents, in order, from `first` on.
    pub fn ids_from(&self, first: SharedId) -> impl Iterator<Item = SharedId> {
        let hashes = self.listed.get(&first.collection).into_iter().flat_map(move |listed| listed.range(first.hash..));
        hashes.map(move |&hash| SharedId { hash, ..first })
    }
}

impl Paged for SharedDocuments {
    type Row = SharedRow;

    fn rows(&self) -> &PagedTable<SharedRow> {
        &self.rows
    }

    fn rows_mut(&mut self) -> &mut PagedTable<SharedRow> {
        &mut self.rows
    }
}

impl Part<PageKey> for SharedDocuments {
    fn restore(checkpoint: &Checkpoint<'_>) -> Result<Self, PageError> {
        let mut part = Self { rows: PagedTable::restore(checkpoint)?, listed: BTreeMap::new() };
        for (id, needed) in checkpoint.pages(SharedRow::key_of) {
            if part.rows.peek(&id).map_or(!needed.is_empty(), SharedRow::has_values) {
                part.listed.entry(id.collection).or_default().insert(id.hash);
            }
        }
        Ok(part)
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        self.rows.drain_changes(pages);
    }

    fn size(&self) -> Size {
        let listed = self.listed.values().map(BTreeSet::len).sum();
        let rows = self.rows.size();
        Size { bytes: rows.bytes + btree_bytes::<KeyHash>(listed), ..rows }
    }

    fn split_off(&mut self, cut: Cut) -> Self {
        let first = KeyHash::first_in(cut.first);
        let listed = self.listed.iter_mut().map(|(collection, hashes)| (*collection, hashes.split_off(&first)));
        Self { rows: self.rows.split_off(cut), listed: listed.collect() }
    }

    fn absorb(&mut self, other: Self) {
        self.rows.absorb(other.rows);
        for (collection, mut hashes) in other.listed {
            self.listed.entry(collection).or_default().append(&mut hashes);
        }
    }
}
