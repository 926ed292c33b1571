//! Assembles a page of a collection's list from the parts that the shards have.
//!
//! Each part says where the next one begins. Most shards have little of a collection, so the following shards are read ahead. The window
//! grows with each shard that has not filled the page, so a dense collection wastes few reads.

use crate::error::Error;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;
use world::KeyHash;
use world::shared::DocumentPage;

/// After this time, a page ends with what it has.
const PAGE_TIME: Duration = Duration::from_secs(2);
/// The most shards that are read ahead.
const MAX_WINDOW: usize = 128;

/// Up to `limit` documents from `first` on. `shards` are the hashes at which shards probably begin: a wrong guess only costs time.
pub(crate) async fn read_page<F: Future<Output = Result<DocumentPage, Error>>>(
    shards: &BTreeSet<KeyHash>,
    first: KeyHash,
    limit: u32,
    read: impl Fn(KeyHash, u32) -> F,
) -> Result<DocumentPage, Error> {
    let began = Instant::now();
    let mut page = DocumentPage::default();
    page.next = Some(first);

    let mut asked = BTreeSet::new();
    let mut in_flight = FuturesUnordered::new();
    let mut arrived = BTreeMap::new();
    let mut window = 0;
    while let Some(next) = page.next
        && let left @ 1.. = limit.saturating_sub(u32::try_from(page.documents.len()).unwrap_or(u32::MAX))
        && began.elapsed() < PAGE_TIME
    {
        for start in std::iter::once(next).chain(shards.range(next..).copied().take(window)) {
            if asked.insert(start) {
                in_flight.push(read(start, left).map(move |part| (start, part)));
            }
        }

        // A shard that is down delays or fails only the page that needs it.
        while !arrived.contains_key(&next)
            && let Some((start, part)) = in_flight.next().await
        {
            arrived.insert(start, part);
        }
        let part: DocumentPage = match arrived.remove(&next).transpose()? {
            Some(part) if part.documents.len() <= left as usize => part,
            // The page had more room when the part was read ahead.
            Some(_) | None => read(next, left).await?,
        };

        page.documents.extend(part.documents);
        page.next = part.next;
        if shards.contains(&next) {
            window = MAX_WINDOW.min(window + 1);
        }
    }
    Ok(page)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;
    use world::{Bucket, Document};

    const BUCKETS: u16 = 1_024;

    fn hash(bucket: u16) -> KeyHash {
        KeyHash::first_in(Bucket(bucket))
    }

    fn founders() -> BTreeSet<KeyHash> {
        (0..BUCKETS).step_by(4).map(hash).collect()
    }

    /// The answer of a shard of `width` buckets, if every `spacing`th bucket has a document. Its version is its bucket.
    fn part(start: KeyHash, limit: u32, width: u16, spacing: u16) -> DocumentPage {
        let Bucket(first) = start.bucket();
        let end = (first / width + 1) * width;
        let mut buckets = (first..end).filter(|bucket| bucket % spacing == 0);
        let document = |bucket: u16| Document::new(None, "chest".parse().unwrap(), bucket.into(), None);

        let mut part = DocumentPage::default();
        part.documents = buckets.by_ref().take(limit as usize).map(document).collect();
        part.next = buckets.next().or((end < BUCKETS).then_some(end)).map(hash);
        part
    }

    #[tokio::test]
    async fn every_document_is_listed_once_also_after_splits_and_merges() {
        for (width, spacing) in [(4, 1), (4, 50), (2, 3), (16, 3)] {
            let read = |start, limit| std::future::ready(Ok(part(start, limit, width, spacing)));
            let mut listed = Vec::new();
            let mut next = Some(hash(0));
            while let Some(first) = next {
                let page = read_page(&founders(), first, 23, read).await.unwrap();
                assert!(page.documents.len() <= 23);
                listed.extend(page.documents.iter().map(|document| document.version));
                next = page.next;
            }
            assert!(listed.into_iter().eq((0..BUCKETS).step_by(spacing.into()).map(u64::from)), "{width}, {spacing}");
        }
    }

    #[tokio::test]
    async fn a_sparse_collection_is_read_ahead_and_a_failure_beyond_the_page_does_not_count() {
        let farthest = Cell::new(hash(0));
        let read = |start, limit| {
            farthest.set(farthest.get().max(start));
            std::future::ready(if start > hash(400) { Err(Error::Closed) } else { Ok(part(start, limit, 4, 400)) })
        };

        assert_eq!(read_page(&founders(), hash(0), 2, read).await.unwrap().next, Some(hash(404)));
        assert!(farthest.get() > hash(700));
        assert_eq!(read_page(&founders(), hash(0), 3, read).await, Err(Error::Closed));
    }
}
