//! Stores and reads [documents](crate::document). A field's documents are in its chunk's page, and a player's have a page of their own.
//!
//! A removal leaves a tombstone, so that versions only grow and copies of a document converge in any order. A document does not change its
//! field's version, or it would void purchases and offers.

use super::Land;
use super::page::PageFault;
use crate::document::{Reader, Selection};
use crate::rules::logic::{Access, Collection};
use crate::{ChunkId, CollectionName, Document, FieldId, Holder, Json, Millis, PlayerName, Rejection, WorldEvent};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The documents of one player or one chunk, by field and collection.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct DocumentSet(Vec<Document>);

fn key(document: &Document) -> (Option<FieldId>, CollectionName) {
    (document.field, document.collection)
}

impl DocumentSet {
    fn on(&self, field: Option<FieldId>) -> &[Document] {
        let first = self.0.partition_point(|document| document.field < field);
        &self.0[first..self.0.partition_point(|document| document.field <= field)]
    }

    fn insert(&mut self, document: Document) {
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
    pub fn check(self, chunk: Option<ChunkId>) -> Result<Self, PageFault> {
        let is_sorted = self.0.is_sorted_by(|one, next| key(one) < key(next));
        let is_here = |document: &Document| document.field.map(FieldId::chunk) == chunk;
        let is_valid = !self.0.is_empty() && is_sorted && self.0.iter().all(is_here);
        is_valid.then_some(self).ok_or(PageFault::Invalid("an impossible list of documents"))
    }

    pub fn bytes(&self) -> usize {
        size_of::<Self>() + self.0.iter().map(Document::bytes).sum::<usize>()
    }
}

/// The chunks concerned must be [`Readiness::Ready`](super::Readiness::Ready).
impl Land {
    /// The selected documents that exist, and that `reader` may read. Only the read of a single document can be rejected.
    pub fn read_documents(&self, selection: Selection, reader: Reader) -> Result<Vec<Document>, Rejection> {
        let (documents, owner) = match selection {
            Selection::One(holder, name) => {
                let collection = self.rules.mechanics.logic.collection_on(holder.into(), name)?;
                if !may_read(collection, reader, self.owner_of(holder)) {
                    return Err(Rejection::Forbidden { collection: name });
                }
                return Ok(self.document(holder, name).filter(|it| it.value.is_some()).cloned().into_iter().collect());
            }
            Selection::Player(player) => (self.documents_on(player.into()), player),
            Selection::Estate(player, chunk) => (self.documents_in(chunk), player),
        };

        let is_owned = |document: &&Document| document.field.is_none_or(|it| self.owner_of(it.into()) == Some(owner));
        let existing = documents.iter().filter(|document| document.value.is_some()).filter(is_owned);
        Ok(existing.filter(|document| self.shows(document, reader, Some(owner))).cloned().collect())
    }

    /// The public documents of a chunk, with their tombstones; perhaps only those of the fields at these `offsets`.
    pub fn public_documents(&self, chunk: ChunkId, offsets: Option<&BTreeSet<u16>>) -> Vec<Document> {
        let is_public = |document: &&Document| self.shows(document, Reader::Public, None);
        let Some(offsets) = offsets else {
            return self.documents_in(chunk).iter().filter(is_public).cloned().collect();
        };

        let fields = offsets.iter().filter_map(|offset| chunk.field(*offset));
        fields.flat_map(|field| self.documents_on(field.into())).filter(is_public).cloned().collect()
    }

    /// The fields whose documents have changed since the last call.
    pub fn take_changed_documents(&mut self) -> BTreeSet<FieldId> {
        std::mem::take(&mut self.changed_documents)
    }

    /// A document or its tombstone.
    pub(super) fn document(&self, holder: Holder, collection: CollectionName) -> Option<&Document> {
        self.documents_on(holder).iter().find(|document| document.collection == collection)
    }

    /// Writes a document, or removes it. Returns its new version, which is 0 if there was nothing to remove.
    pub(super) fn store(
        &mut self,
        now: Millis,
        holder: Holder,
        collection: CollectionName,
        value: Option<Json>,
    ) -> u64 {
        let earlier = self.document(holder, collection);
        let version = earlier.map_or(0, |document| document.version);
        if value.is_none() && earlier.is_none_or(|document| document.value.is_none()) {
            return version;
        }

        let version = now.0.max(version + 1);
        let document = Document { field: holder.field(), collection, version, value };
        self.emit(|land| WorldEvent::of_document(land.owner_of(holder), &document));
        match holder {
            Holder::Player(player) => {
                self.documents.entry(player).or_default().insert(document);
                self.changes.documents.insert(player);
                self.changed_players.insert(player);
            }
            Holder::Field(field) => {
                self.chunks.entry(field.chunk()).or_default().documents_mut().insert(document);
                self.changes.chunks.insert(field.chunk());
                self.changed_documents.insert(field);
            }
        }
        version
    }

    /// Removes the documents of `holder` whose collection `ends`.
    pub(super) fn remove_documents(&mut self, holder: Holder, ends: fn(&Collection) -> bool) {
        let collections = self.rules.mechanics.logic.collections.iter();
        let ending = collections.filter(|collection| collection.on == holder.into() && ends(collection));
        for name in ending.map(|collection| collection.name).collect::<Vec<_>>() {
            self.store(Millis(0), holder, name, None);
        }
    }

    /// The owner of `field` is about to lose it.
    #[inline]
    pub(super) fn end_ownership(&mut self, field: FieldId) {
        if !self.rules.mechanics.logic.collections.is_empty() {
            self.remove_documents(field.into(), |collection| collection.ends_with_ownership);
        }
    }

    /// Forgets the documents of a deleted player. They need no tombstones, because the name is never used again.
    pub(super) fn erase_documents(&mut self, player: PlayerName) {
        self.remove_documents(player.into(), |_| true);
        if self.documents.remove(&player).is_some() {
            self.changes.documents.insert(player);
        }
    }

    pub(super) fn owner_of(&self, holder: Holder) -> Option<PlayerName> {
        match holder {
            Holder::Player(player) => Some(player),
            Holder::Field(field) => self.chunk(field.chunk())?.owner(field.offset()),
        }
    }

    fn documents_on(&self, holder: Holder) -> &[Document] {
        let set = match holder {
            Holder::Player(player) => self.documents.get(&player),
            Holder::Field(field) => self.chunk(field.chunk()).and_then(|chunk| chunk.documents()),
        };
        set.map_or(&[], |set| set.on(holder.field()))
    }

    fn documents_in(&self, chunk: ChunkId) -> &[Document] {
        self.chunk(chunk).and_then(|chunk| chunk.documents()).map_or(&[], |set| &set.0)
    }

    fn shows(&self, document: &Document, reader: Reader, owner: Option<PlayerName>) -> bool {
        let collection = self.rules.mechanics.logic.collection(document.collection);
        collection.is_some_and(|collection| may_read(collection, reader, owner))
    }
}

fn may_read(collection: &Collection, reader: Reader, owner: Option<PlayerName>) -> bool {
    match (collection.read, reader) {
        (Access::Public, _) | (_, Reader::Service) => true,
        (Access::Owner, Reader::Player(player)) => owner == Some(player),
        (Access::Owner | Access::Service, _) => false,
    }
}
