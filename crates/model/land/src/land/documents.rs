//! Stores and reads [documents](world::document). A field's documents are in its chunk's page, and a player's have a page of their own.
//!
//! A document does not change its field's version, or a new sign would void purchases and offers. The exception is a document that the
//! next owner gets, while the field is on offer.

use super::Environment;
use super::borrows::{DocumentsMut, DocumentsRef};
use crate::parts::documents::DocumentSet;
use std::collections::BTreeSet;
use world::counters::{self, AdditionFault};
use world::document::{Reader, Selection};
use world::rules::logic::{Collection, HolderKind};
use world::shared::{SharedId, Sharing};
use world::{ChunkId, CollectionName, Document, Edit, FeatureLevel, Holder, Millis, PlayerName, Rejection, WorldEvent};

impl<'a> DocumentsRef<'a> {
    /// The selected documents that exist, and that `reader` may read. Only the read of a single document can be rejected.
    pub fn read_documents(self, selection: Selection, reader: Reader) -> Result<Vec<Document>, Rejection> {
        let (documents, owner) = match selection {
            Selection::One(holder, name) => {
                let collection = self.env.rules.mechanics.logic.collection_on(holder.into(), name)?;
                if let Holder::Key(key) = holder {
                    return self.read_shared(collection, &key, reader).map(Vec::from_iter);
                }
                if !collection.read.admits(reader, self.owner_of(holder).as_slice()) {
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
    pub fn public_documents(self, chunk: ChunkId, offsets: Option<&BTreeSet<u16>>) -> Vec<Document> {
        let is_public = |document: &&Document| self.shows(document, Reader::Public, None);
        let Some(offsets) = offsets else {
            return self.documents_in(chunk).iter().filter(is_public).cloned().collect();
        };

        let fields = offsets.iter().filter_map(|offset| chunk.field(*offset));
        fields.flat_map(|field| self.documents_on(field.into())).filter(is_public).cloned().collect()
    }

    /// A document or its tombstone.
    pub(super) fn document(self, holder: Holder, collection: CollectionName) -> Option<&'a Document> {
        if let Holder::Key(key) = holder {
            return self.shared_documents.find(collection, key);
        }
        self.documents_on(holder).iter().find(|document| document.collection == collection)
    }

    /// The event of a write that is about to be made.
    fn event_of(self, holder: Holder, document: &Document) -> WorldEvent {
        let earlier = self.document(holder, document.collection);
        let rankings = self.env.rules.mechanics.logic.rankings.iter();
        let gains = rankings.map(|it| (it.name, it.score(document) - earlier.map_or(0, |earlier| it.score(earlier))));

        let mut event = WorldEvent::of_document(self.owner_of(holder), document);
        event.gains = gains.filter(|(_, gain)| *gain != 0).collect();
        event
    }

    pub(super) fn owner_of(self, holder: Holder) -> Option<PlayerName> {
        match holder {
            Holder::Player(player) => Some(player),
            Holder::Field(field) => self.chunks.plots(field.chunk()).owner(field.offset()),
            Holder::Key(_) => None,
        }
    }

    fn document_set(self, holder: Holder) -> Option<&'a DocumentSet> {
        match holder {
            Holder::Player(player) => self.documents.get(&player),
            Holder::Field(field) => self.chunks.get(field.chunk())?.documents(),
            Holder::Key(_) => None,
        }
    }

    fn documents_on(self, holder: Holder) -> &'a [Document] {
        self.document_set(holder).map_or(&[], |set| set.on(holder.field()))
    }

    fn documents_in(self, chunk: ChunkId) -> &'a [Document] {
        self.chunks.get(chunk).and_then(|chunk| chunk.documents()).map_or(&[], DocumentSet::all)
    }

    fn shows(self, document: &Document, reader: Reader, owner: Option<PlayerName>) -> bool {
        let collection = self.env.rules.mechanics.logic.collection(document.collection);
        collection.is_some_and(|collection| collection.read.admits(reader, owner.as_slice()))
    }

    /// Checks the edits, and replaces their additions with the values that result.
    pub(super) fn resolve_edits(self, holder: Holder, edits: &[Edit]) -> Result<Vec<Edit>, Rejection> {
        edits.iter().map(|edit| self.resolve_edit(holder, edit.clone(), false)).collect()
    }

    /// The same for a field. If it `loses_owner` first, additions do not count on from the documents that end with that.
    pub(super) fn resolve_field_edits(
        self,
        field: world::FieldId,
        edits: &[Edit],
        loses_owner: bool,
    ) -> Result<Vec<Edit>, Rejection> {
        let ends = |edit: &Edit| loses_owner && !self.env.goes_with_field(edit.collection);
        edits.iter().map(|edit| self.resolve_edit(field.into(), edit.clone(), ends(edit))).collect()
    }

    fn resolve_edit(self, holder: Holder, mut edit: Edit, ends_first: bool) -> Result<Edit, Rejection> {
        let collection = edit.collection;
        let limit = self.env.rules.mechanics.logic.collection_on(HolderKind::from(holder), collection)?.max_bytes;
        let check_size = |edit: &Edit| match edit.stored() {
            Some(value) if value.bytes() > limit as usize => Err(Rejection::DocumentTooLarge { collection, limit }),
            _ => Ok(()),
        };
        check_size(&edit)?;

        // The answer to a removal has the tombstone's version, so that stands for "no document" too.
        let stored = self.document(holder, collection);
        let version = stored.filter(|document| document.value.is_some()).map_or(0, |document| document.version);
        if edit.expects.is_some_and(|it| it != version && Some(it) != stored.map(|document| document.version)) {
            return Err(Rejection::StaleVersion { collection, version });
        }

        if edit.has_additions() {
            let sum = counters::add(
                stored.filter(|_| !ends_first).and_then(|document| document.value.as_ref()),
                &std::mem::take(&mut edit.add),
            );
            edit.value = Some(sum.map_err(|fault| match fault {
                AdditionFault::NotAnInteger => Rejection::NotAnInteger { collection },
                AdditionFault::OutOfRange => Rejection::OutOfRange { collection },
            })?);
            check_size(&edit)?;
        }
        Ok(edit)
    }
}

impl DocumentsMut<'_> {
    /// Writes a document, or removes it. Returns its new version, which is 0 if there was nothing to remove, and whether the
    /// write changes the goods of a field's offers.
    pub(super) fn store(&mut self, now: Millis, holder: Holder, edit: &Edit) -> (u64, bool) {
        let earlier = self.view().document(holder, edit.collection);
        let earlier_value = earlier.and_then(|document| document.value.as_ref());
        let version = earlier.map_or(0, |document| document.version);
        let value = if edit.value.is_some() { edit.stored() } else { earlier_value };
        if value.is_none() && earlier_value.is_none() {
            return (version, false);
        }

        // Readers end with their document, so that none reads a later one under the same key.
        let readers = value.and(edit.readers.as_deref().or(earlier.map(Document::readers))).unwrap_or_default();
        let sharing = holder.key().map(|key| Sharing { key, readers: readers.to_vec() });
        let changes_goods = value != earlier_value && self.env.goes_with_field(edit.collection);
        let version = now.0.max(version + 1);
        self.insert_document(
            holder,
            Document::new(holder.field(), edit.collection, version, value.cloned()).with_sharing(sharing),
        );
        (version, changes_goods)
    }

    fn insert_document(&mut self, holder: Holder, document: Document) {
        if self.notices.events().is_some() {
            let event = self.view().event_of(holder, &document);
            self.notices.emit(|| event);
        }
        match holder {
            Holder::Player(player) => {
                self.documents.update(player, |documents| documents.insert(document));
                self.notices.touched().players.insert(player);
            }
            Holder::Field(field) => {
                self.chunks.update(field.chunk(), |chunk| chunk.documents_mut().insert(document));
                self.notices.touched().documents.insert(field);
            }
            Holder::Key(key) => {
                let id = SharedId::new(document.collection, &key);
                self.shared_documents.insert(id, document);
                self.notices.touched().shared.insert(id);
            }
        }
    }

    /// Removes the documents of `holder` whose collection `ends`.
    pub(super) fn remove_documents(&mut self, holder: Holder, ends: fn(&Collection) -> bool) {
        let Some(documents) = self.view().document_set(holder) else { return };
        for tombstone in documents.tombstones(&self.env.rules.mechanics.logic, holder, ends) {
            self.insert_document(holder, tombstone);
        }
    }

    /// Forgets the documents of a deleted player. They need no tombstones, because the name is never used again.
    pub(super) fn erase_documents(&mut self, player: PlayerName) {
        self.remove_documents(player.into(), |_| true);
        self.documents.remove(player);
    }
}

impl Environment {
    /// Whether a field's document of this collection counts among the goods of an offer.
    fn goes_with_field(&self, collection: CollectionName) -> bool {
        self.level >= FeatureLevel::FIFTH
            && self.rules.mechanics.logic.collection(collection).is_some_and(|it| !it.ends_with_ownership)
    }

    /// Whether fields can have such documents.
    pub(super) fn has_lasting_documents(&self) -> bool {
        self.rules
            .mechanics
            .logic
            .collections
            .iter()
            .any(|it| it.on == HolderKind::Field && self.goes_with_field(it.name))
    }
}
