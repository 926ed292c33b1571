//! Follows and lists the documents under keys. They are read and written like [any other](crate::documents).

use crate::client::{Client, ReadOptions};
use crate::document_list;
use crate::documents::DocumentRead;
use crate::error::Error;
use crate::player::mismatched_answer;
use crate::subscriptions::LatestShared;
use client_proto::{Read, Success};
use tokio::sync::watch;
use wire::records::{RecordQuery, RecordReply};
use wire::stream::Position;
use wire::{Level, Receipt};
use world::document::Reader;
use world::rules::logic::HolderKind;
use world::shared::{DocumentPage, SharedState};
use world::{CollectionName, DocumentKey, KeyHash, SharedId};

/// The most documents in one page of a list.
pub const MAX_LISTED_DOCUMENTS: u32 = 200;

/// These methods need feature level 5, and a token that may `read`.
impl Client {
    /// Up to `limit` documents of a collection on keys, by strong reads. Pass each page's `next` as `after` until it is `None`: a page
    /// may be short, or empty. A document that exists all the while is listed once.
    pub async fn list_documents(
        &self,
        collection: CollectionName,
        after: Option<KeyHash>,
        limit: u32,
    ) -> Result<DocumentPage, Error> {
        self.check_shared(collection)?;
        if !(1..=MAX_LISTED_DOCUMENTS).contains(&limit) {
            return Err(Error::Invalid {
                reason: format!("a page has 1 to {MAX_LISTED_DOCUMENTS} documents, not {limit}"),
            });
        }

        let shards = self.founders().values().copied().map(KeyHash::first_in).collect();
        let service = &self.service();
        let read = |hash, limit| async move {
            let query = RecordQuery::List(SharedId { collection, hash }, limit);
            let RecordReply::List(part) = service.record(query).await? else { return Err(mismatched_answer()) };
            Ok(part)
        };
        document_list::read_page(&shards, after.unwrap_or_default(), limit, read).await
    }

    /// Follows the document under `key` as `reader` sees it. The nodes push its changes.
    pub fn follow_document(
        &self,
        key: DocumentKey,
        collection: CollectionName,
        reader: Reader,
    ) -> Result<FollowedDocument, Error> {
        self.check_shared(collection)?;
        Ok(FollowedDocument {
            client: self.clone(),
            id: SharedId::new(collection, &key),
            key,
            reader,
            updates: None,
            last: None,
            seen: None,
        })
    }

    /// For a gateway: the size of the followed documents and channels, of which the client keeps one copy each.
    #[doc(hidden)]
    pub fn followed_bytes(&self) -> usize {
        self.subscribers().followed_bytes()
    }

    fn check_shared(&self, collection: CollectionName) -> Result<(), Error> {
        let found = self.rules().mechanics.logic.collection_on(HolderKind::Key, collection).map(drop);
        found.map_err(|rejection| Error::Rejected(rejection, Vec::new()))
    }
}

/// A subscription to a shared document. Dropping it ends the subscription.
#[derive(Debug)]
pub struct FollowedDocument {
    client: Client,
    id: SharedId,
    key: DocumentKey,
    reader: Reader,
    updates: Option<watch::Receiver<LatestShared>>,
    /// The version that was returned last, which is 0 for no document.
    last: Option<u64>,
    /// The position of that version, from which a new subscription resumes.
    seen: Option<Position>,
}

impl FollowedDocument {
    /// The first call returns the document from the nearest replica, and each later one waits for a change. A document that the reader
    /// may not read is missing. A slow caller skips some versions, and cancelling loses nothing.
    pub async fn next(&mut self) -> Result<DocumentRead, Error> {
        loop {
            let Some(updates) = &mut self.updates else {
                // Boxed, because a gateway holds this future for every follower, and the read is usually needed once.
                Box::pin(self.subscribe()).await?;
                continue;
            };
            if updates.changed().await.is_err() {
                self.updates = None;
                continue;
            }

            let view = |(state, receipt): &(SharedState, Receipt)| DocumentRead {
                document: state.view(&self.key, self.reader),
                receipt: *receipt,
                sla: None,
            };
            let Some(read) = updates.borrow_and_update().as_ref().map(view) else { continue };
            let version = read.document.as_ref().map_or(0, |document| document.version);
            if self.last.replace(version) != Some(version) {
                self.seen = Some((read.receipt.shard, read.receipt.slot));
                return Ok(read);
            }
        }
    }

    /// A subscription reports no refusal, so a read comes first. The caller gets only pushed states, which never go back.
    async fn subscribe(&mut self) -> Result<(), Error> {
        let read = self.client.read(Read::Record(RecordQuery::Shared(self.id)), ReadOptions::at(Level::Eventual));
        let Success::Record(_, receipt) = read.await? else { return Err(mismatched_answer()) };
        self.updates =
            Some(self.client.subscribers().follow(self.id, self.seen.unwrap_or((receipt.shard, receipt.slot))));
        Ok(())
    }
}

impl Drop for FollowedDocument {
    fn drop(&mut self) {
        if let Some(updates) = self.updates.take() {
            self.client.subscribers().unfollow(self.id, updates);
        }
    }
}
