//! The public documents of one chunk. Their versions only grow, so they may come from any replica in any order.

use super::frames;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::ops::Bound;
use world::{ChunkId, CollectionName, Document, FieldId};

/// A frame ends after this many bytes, so that a chunk full of documents reaches a viewer at the pace of its mailbox.
const FRAME_BYTES: usize = 32 << 10;

/// The position of a document in the order of arrival. A viewer has all documents up to its cursor.
pub type DocumentCursor = u64;

#[derive(Debug, Default)]
pub struct DocumentCache {
    /// The latest version of each document.
    by_arrival: BTreeMap<DocumentCursor, Document>,
    arrivals: BTreeMap<(Option<FieldId>, CollectionName), DocumentCursor>,
    bytes: usize,
    /// The last encoded frame, the cursor that it follows, and the one that it leads to.
    last: Option<(DocumentCursor, Bytes, DocumentCursor)>,
}

impl DocumentCache {
    pub fn bytes(&self) -> usize {
        /// A document's place in both trees.
        const OVERHEAD: usize = 150;
        self.bytes + self.arrivals.len() * OVERHEAD + self.last.as_ref().map_or(0, |(_, frame, _)| frame.len())
    }

    /// Returns whether any of the documents is news.
    pub fn merge(&mut self, documents: Vec<Document>) -> bool {
        let before = self.end();
        for document in documents {
            let next = self.end() + 1;
            let arrival = self.arrivals.entry((document.field, document.collection)).or_default();
            if self.by_arrival.get(arrival).is_none_or(|known| known.version < document.version) {
                let replaced = self.by_arrival.remove(&std::mem::replace(arrival, next));
                self.bytes = self.bytes + document.bytes() - replaced.as_ref().map_or(0, Document::bytes);
                self.by_arrival.insert(next, document);
                self.last = None;
            }
        }
        self.end() > before
    }

    /// The next frame for a viewer at the cursor `seen`, and the cursor after it; `None` if the viewer lacks nothing.
    pub fn after(&mut self, chunk: ChunkId, seen: DocumentCursor) -> Option<(Bytes, DocumentCursor)> {
        if seen >= self.end() {
            return None;
        }

        if self.last.as_ref().is_none_or(|(from, ..)| *from != seen) {
            let (mut bytes, mut cursor) = (0, seen);
            let documents =
                self.by_arrival.range((Bound::Excluded(seen), Bound::Unbounded)).map_while(|(at, document)| {
                    (bytes < FRAME_BYTES).then(|| {
                        (bytes, cursor) = (bytes + document.bytes(), *at);
                        document
                    })
                });
            let frame = frames::documents(chunk, documents);
            self.last = Some((seen, frame, cursor));
        }
        self.last.as_ref().map(|(_, frame, cursor)| (frame.clone(), *cursor))
    }

    fn end(&self) -> DocumentCursor {
        self.by_arrival.last_key_value().map_or(0, |(at, _)| *at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::Json;

    type Row = (u16, String, u64, Option<String>);

    fn sign(x: u32, version: u64, text: Option<&str>) -> Document {
        let value = text.map(|text| Json::parse(text).unwrap());
        let parts = (FieldId::new(x % 64, x / 64).ok(), "sign", version, value);
        rmp_serde::from_slice(&rmp_serde::to_vec(&parts).unwrap()).unwrap()
    }

    fn frames_after(cache: &mut DocumentCache, seen: &mut DocumentCursor) -> Vec<Vec<Row>> {
        let next = || {
            let (frame, cursor) = cache.after(FieldId::new(0, 0).unwrap().chunk(), *seen)?;
            *seen = cursor;
            Some(rmp_serde::from_slice::<(u8, u32, u32, Vec<Row>)>(&frame).unwrap().3)
        };
        std::iter::from_fn(next).collect()
    }

    #[test]
    fn a_viewer_gets_the_latest_version_once_and_never_an_older_one() {
        let (mut cache, mut seen) = (DocumentCache::default(), 0);
        assert!(cache.merge(vec![sign(1, 5, Some("1")), sign(2, 5, Some("2")), sign(1, 6, Some("3"))]));
        let row = |offset, version, text: Option<&str>| (offset, "sign".to_owned(), version, text.map(str::to_owned));
        assert_eq!(frames_after(&mut cache, &mut seen), [[row(2, 5, Some("2")), row(1, 6, Some("3"))]]);

        assert!(!cache.merge(vec![sign(1, 5, Some("1")), sign(2, 5, Some("2"))]));
        assert!(cache.merge(vec![sign(1, 7, None)]));
        assert_eq!(frames_after(&mut cache, &mut seen), [[row(1, 7, None)]]);
    }

    #[test]
    fn a_full_chunk_comes_in_small_frames() {
        let (mut cache, text) = (DocumentCache::default(), format!("\"{}\"", "x".repeat(1_022)));
        cache.merge((0..4_096).map(|x| sign(x, 1, Some(&text))).collect());

        let frames = frames_after(&mut cache, &mut 0);
        assert!(frames.iter().all(|rows| rows.len() <= 32));
        assert!(frames.concat().iter().map(|row| row.0).eq(0..4_096));
    }
}
