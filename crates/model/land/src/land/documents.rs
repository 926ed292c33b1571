//! Stores and reads [documents](world::document). A field's documents are in its chunk's page, and a player's have a page of their own.
//!
//! A document does not change its field's version, or a new sign would void purchases and offers. The exception is a document that the
//! next owner gets, while the field is on offer.

use super::Land;
use crate::page::LazyPage;
use crate::parts::documents::DocumentSet;
use std::collections::BTreeSet;
use world::document::{Reader, Selection};
use world::rules::logic::Collection;
use world::rules::logic::HolderKind;
use world::shared::{SharedId, Sharing};
use world::{Change, Edit};
use world::{ChunkId, CollectionName, Document, Holder, Millis, PlayerName, Rejection, WorldEvent};
use world::{FeatureLevel, FieldId};

/// The pages concerned must be in memory.
impl Land {
    /// The selected documents that exist, and that `reader` may read. Only the read of a single document can be rejected.
    pub fn read_documents(&self, selection: Selection, reader: Reader) -> Result<Vec<Document>, Rejection> {
        let (documents, owner) = match selection {
            Selection::One(holder, name) => {
                let collection = self.rules.mechanics.logic.collection_on(holder.into(), name)?;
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
    pub fn public_documents(&self, chunk: ChunkId, offsets: Option<&BTreeSet<u16>>) -> Vec<Document> {
        let is_public = |document: &&Document| self.shows(document, Reader::Public, None);
        let Some(offsets) = offsets else {
            return self.documents_in(chunk).iter().filter(is_public).cloned().collect();
        };

        let fields = offsets.iter().filter_map(|offset| chunk.field(*offset));
        fields.flat_map(|field| self.documents_on(field.into())).filter(is_public).cloned().collect()
    }

    /// Whether a change would create a document, as far as the pages in memory tell. Only the part that begins here counts.
    pub fn adds_document(&self, player: Option<PlayerName>, change: &Change) -> bool {
        let (holder, edits) = match (change.only_field(), player, change.only_key()) {
            (Some(part), ..) => (Holder::Field(part.field), &part.documents),
            (None, Some(player), _) => (player.into(), &change.documents),
            (None, None, Some(part)) => (part.holder, &part.documents),
            (None, None, None) => return false,
        };
        // The change that has locked a document may be an earlier attempt of this one.
        let is_locked = |edit: &Edit| player.is_some_and(|player| self.is_locked(&player, edit.collection));
        let is_absent =
            |name| !self.lacks_page(LazyPage::of_document(holder, name)) && self.document(holder, name).is_none();
        let is_new = |edit: &Edit| edit.may_create() && !is_locked(edit) && is_absent(edit.collection);

        // A call begins at its player even if it changes only a field, whose chunk is then in another shard.
        let is_here = holder.field().is_none_or(|field| self.parts.chunks.peek(field.chunk()).is_some());
        is_here && edits.iter().any(is_new)
    }

    /// A document or its tombstone.
    pub(super) fn document(&self, holder: Holder, collection: CollectionName) -> Option<&Document> {
        if let Holder::Key(key) = holder {
            let row = self.parts.shared_documents.get(SharedId::new(collection, &key));
            return row.iter().find(|document| document.key() == Some(key));
        }
        self.documents_on(holder).iter().find(|document| document.collection == collection)
    }

    /// Writes a document, or removes it. Returns its new version, which is 0 if there was nothing to remove.
    pub(super) fn store(&mut self, now: Millis, holder: Holder, edit: &Edit) -> u64 {
        let earlier = self.document(holder, edit.collection);
        let earlier_value = earlier.and_then(|document| document.value.as_ref());
        let version = earlier.map_or(0, |document| document.version);
        let value = if edit.value.is_some() { edit.stored() } else { earlier_value };
        if value.is_none() && earlier_value.is_none() {
            return version;
        }

        // Readers end with their document, so that none reads a later one under the same key.
        let readers = value.and(edit.readers.as_deref().or(earlier.map(Document::readers))).unwrap_or_default();
        let sharing = holder.key().map(|key| Sharing { key, readers: readers.to_vec() });
        let changes_goods = value != earlier_value && self.goes_with_field(edit.collection);
        let version = now.0.max(version + 1);
        self.insert_document(
            holder,
            Document::new(holder.field(), edit.collection, version, value.cloned()).with_sharing(sharing),
        );

        if let Some(field) = holder.field().filter(|_| changes_goods) {
            self.void_offers(field);
        }
        version
    }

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

    fn void_offers(&mut self, field: FieldId) {
        if self.play(field.chunk(), |play| play.void_offers(field)) {
            self.notices.field_changed(field);
        }
    }

    /// The event of a write that is about to be made.
    fn event_of(&self, holder: Holder, document: &Document) -> WorldEvent {
        let earlier = self.document(holder, document.collection);
        let rankings = self.rules.mechanics.logic.rankings.iter();
        let gains = rankings.map(|it| (it.name, it.score(document) - earlier.map_or(0, |earlier| it.score(earlier))));

        let mut event = WorldEvent::of_document(self.owner_of(holder), document);
        event.gains = gains.filter(|(_, gain)| *gain != 0).collect();
        event
    }

    fn insert_document(&mut self, holder: Holder, document: Document) {
        self.emit(|land| land.event_of(holder, &document));
        match holder {
            Holder::Player(player) => {
                self.parts.documents.update(player, |documents| documents.insert(document));
                self.notices.player_changed(player);
            }
            Holder::Field(field) => {
                self.parts.chunks.update(field.chunk(), |chunk| chunk.documents_mut().insert(document));
                self.notices.documents_changed(field);
            }
            Holder::Key(key) => {
                let id = SharedId::new(document.collection, &key);
                self.parts.shared_documents.insert(id, document);
                self.notices.shared_changed(id);
            }
        }
    }

    /// Removes the documents of `holder` whose collection `ends`.
    pub(super) fn remove_documents(&mut self, holder: Holder, ends: fn(&Collection) -> bool) {
        let Some(documents) = self.document_set(holder) else { return };
        for tombstone in documents.tombstones(&self.rules.mechanics.logic, holder, ends) {
            self.insert_document(holder, tombstone);
        }
    }

    /// Forgets the documents of a deleted player. They need no tombstones, because the name is never used again.
    pub(super) fn erase_documents(&mut self, player: PlayerName) {
        self.remove_documents(player.into(), |_| true);
        self.parts.documents.remove(player);
    }

    pub(super) fn owner_of(&self, holder: Holder) -> Option<PlayerName> {
        match holder {
            Holder::Player(player) => Some(player),
            Holder::Field(field) => self.parts.chunks.plots(field.chunk()).owner(field.offset()),
            Holder::Key(_) => None,
        }
    }

    fn document_set(&self, holder: Holder) -> Option<&DocumentSet> {
        match holder {
            Holder::Player(player) => self.parts.documents.get(&player),
            Holder::Field(field) => self.parts.chunks.get(field.chunk())?.documents(),
            Holder::Key(_) => None,
        }
    }

    fn documents_on(&self, holder: Holder) -> &[Document] {
        self.document_set(holder).map_or(&[], |set| set.on(holder.field()))
    }

    fn documents_in(&self, chunk: ChunkId) -> &[Document] {
        self.parts.chunks.get(chunk).and_then(|chunk| chunk.documents()).map_or(&[], DocumentSet::all)
    }

    fn shows(&self, document: &Document, reader: Reader, owner: Option<PlayerName>) -> bool {
        let collection = self.rules.mechanics.logic.collection(document.collection);
        collection.is_some_and(|collection| collection.read.admits(reader, owner.as_slice()))
    }
}
