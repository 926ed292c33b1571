//! Reads and lists the [documents under keys](world::shared). They are written like any other document.

use super::borrows::DocumentsRef;
use crate::page::LazyPage;
use crate::parts::paged_table::Paged;
use world::document::Reader;
use world::rules::logic::{Access, Collection};
use world::shared::{DocumentPage, SharedState};
use world::{Bucket, Document, DocumentKey, KeyHash, Rejection, SharedId};

/// The most pages that one step of a list loads. With the largest documents, that is 800 KiB.
const MAX_LISTED: u32 = 32;

impl DocumentsRef<'_> {
    /// What `id` holds. Its page must be in memory.
    pub fn shared_state(self, id: SharedId) -> SharedState {
        // A shard that has yet to adopt the collection has none of its documents.
        let read = self.env.rules.mechanics.logic.collection(id.collection).map_or(Access::Service, |it| it.read);
        let existing = self.shared_documents.get(id).iter().filter(|document| document.value.is_some());
        SharedState { read, documents: existing.cloned().collect() }
    }

    /// Up to `limit` documents from `first` on, in a land whose range ends with `last`; or the pages to load before it is asked again.
    pub fn list_documents(self, first: SharedId, limit: u32, last: Bucket) -> Result<DocumentPage, Vec<LazyPage>> {
        let mut rest = self.shared_documents.ids_from(first);
        let ids: Vec<SharedId> = rest.by_ref().take(limit.clamp(1, MAX_LISTED) as usize).collect();
        let missing: Vec<LazyPage> =
            ids.iter().copied().filter(|id| self.shared_documents.rows().lacks(id)).map(LazyPage::Shared).collect();
        if !missing.is_empty() {
            return Err(missing);
        }

        let next_shard = last.0.checked_add(1).map(|bucket| KeyHash::first_in(Bucket(bucket)));
        let mut page = DocumentPage::default();
        page.documents = ids.into_iter().flat_map(|id| self.shared_state(id).documents).collect();
        page.next = rest.next().map(|id| id.hash).or(next_shard);
        Ok(page)
    }

    /// Whoever may not read a document does not learn whether it exists.
    pub(super) fn read_shared(
        self,
        collection: &Collection,
        key: &DocumentKey,
        reader: Reader,
    ) -> Result<Option<Document>, Rejection> {
        let found = self.shared_state(SharedId::new(collection.name, key)).view(key, reader);
        if found.is_none() && !collection.read.admits(reader, &[]) {
            return Err(Rejection::Forbidden { collection: collection.name });
        }
        Ok(found)
    }
}
