//! An LRU cache of encoded views, so that a popular rectangle is encoded once per change.
//!
//! A view is admitted on its second recent request, so one-off views cost no memory. Any change within it invalidates it, so the cache
//! always matches the state.

use primitives::{ChunkId, FieldId, Rect};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use wire::{CheerCounts, Rows};

const MAX_VIEWS: usize = 64;
const MAX_BYTES: usize = 256 << 10;
/// The most candidates: views that were requested once.
const MAX_CANDIDATES: usize = 64;
/// The estimated bytes of an entry besides its rows, and of each chunk that indexes it.
const ENTRY_BYTES: usize = 256;
const INDEX_BYTES: usize = 64;
/// The estimated bytes of a field's count of cheers.
const COUNT_BYTES: usize = 24;

#[derive(Debug, Default)]
pub(super) struct ViewCache {
    entries: BTreeMap<Rect, Entry>,
    by_chunk: BTreeMap<ChunkId, BTreeSet<Rect>>,
    /// The entries in order of last use.
    by_age: BTreeMap<u64, Rect>,
    candidates: VecDeque<Rect>,
    bytes: usize,
    clock: u64,
}

#[derive(Debug)]
struct Entry {
    rows: Rows,
    cheers: CheerCounts,
    last_used: u64,
}

impl ViewCache {
    pub fn get(&mut self, rect: Rect) -> Option<(Rows, CheerCounts)> {
        let entry = self.entries.get_mut(&rect)?;
        self.clock += 1;
        self.by_age.remove(&entry.last_used);
        self.by_age.insert(self.clock, rect);
        entry.last_used = self.clock;
        Some((entry.rows.clone(), entry.cheers.clone()))
    }

    /// Offers a freshly encoded view, which is cached if it is a candidate already.
    pub fn offer(&mut self, rect: Rect, rows: &Rows, cheers: &CheerCounts) {
        let Some(index) = self.candidates.iter().position(|candidate| *candidate == rect) else {
            if self.candidates.len() == MAX_CANDIDATES {
                self.candidates.pop_front();
            }
            return self.candidates.push_back(rect);
        };
        let weight = weight(rect, rows, cheers);
        if weight > MAX_BYTES / 2 {
            return;
        }
        self.candidates.remove(index);
        while self.bytes + weight > MAX_BYTES || self.entries.len() >= MAX_VIEWS {
            let Some((_, oldest)) = self.by_age.first_key_value() else { break };
            self.evict(*oldest);
        }
        self.clock += 1;
        self.bytes += weight;
        self.by_age.insert(self.clock, rect);
        self.entries.insert(rect, Entry { rows: rows.clone(), cheers: cheers.clone(), last_used: self.clock });
        for chunk in rect.chunks() {
            self.by_chunk.entry(chunk).or_default().insert(rect);
        }
    }

    /// Invalidates the views that contain `field`.
    pub fn changed(&mut self, field: FieldId) {
        let Some(rects) = self.by_chunk.get(&field.chunk()) else { return };
        let stale: Vec<Rect> = rects.iter().copied().filter(|rect| rect.contains(field)).collect();
        for rect in stale {
            self.evict(rect);
            // The view is still popular, so the next request caches it again.
            self.candidates.push_back(rect);
            if self.candidates.len() > MAX_CANDIDATES {
                self.candidates.pop_front();
            }
        }
    }

    pub fn clear(&mut self) {
        *self = Self { clock: self.clock, ..Self::default() };
    }

    pub fn bytes(&self) -> usize {
        self.bytes
    }

    fn evict(&mut self, rect: Rect) {
        let Some(entry) = self.entries.remove(&rect) else { return };
        self.bytes -= weight(rect, &entry.rows, &entry.cheers);
        self.by_age.remove(&entry.last_used);
        for chunk in rect.chunks() {
            if let Some(rects) = self.by_chunk.get_mut(&chunk) {
                rects.remove(&rect);
                if rects.is_empty() {
                    self.by_chunk.remove(&chunk);
                }
            }
        }
    }
}

fn weight(rect: Rect, rows: &Rows, cheers: &CheerCounts) -> usize {
    rows.bytes() + cheers.len() * COUNT_BYTES + ENTRY_BYTES + rect.chunks().count() * INDEX_BYTES
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::{FieldView, Terrain};

    fn rect(x: u32, w: u32) -> Rect {
        Rect::new(FieldId::new(x, 0).unwrap(), w, 8).unwrap()
    }

    fn rows(count: u32) -> Rows {
        let row = |x| FieldView {
            field: FieldId::new(x, 0).unwrap(),
            terrain: Terrain::Pine,
            owner: None,
            character: None,
            crop: None,
            structures: Vec::new(),
            price: None,
            version: u32::MAX,
        };
        (0..count).map(row).collect()
    }

    /// Checks the indexes and the limits.
    fn check_invariants(views: &ViewCache) {
        assert_eq!(
            views.bytes,
            views.entries.iter().map(|(rect, entry)| weight(*rect, &entry.rows, &entry.cheers)).sum::<usize>()
        );
        assert_eq!(views.by_age.values().collect::<BTreeSet<_>>(), views.entries.keys().collect::<BTreeSet<_>>());
        let chunks: BTreeSet<(ChunkId, Rect)> =
            views.entries.keys().flat_map(|rect| rect.chunks().map(|chunk| (chunk, *rect))).collect();
        let listed = views.by_chunk.iter().flat_map(|(chunk, rects)| rects.iter().map(|rect| (*chunk, *rect)));
        assert_eq!(listed.collect::<BTreeSet<_>>(), chunks);
        assert!(views.by_chunk.values().all(|rects| !rects.is_empty()));
        assert!(
            views.bytes <= MAX_BYTES && views.entries.len() <= MAX_VIEWS && views.candidates.len() <= MAX_CANDIDATES
        );
    }

    #[test]
    fn a_view_is_cached_on_second_use_until_it_changes() {
        let mut views = ViewCache::default();
        let (hot, beside) = (rect(0, 100), rect(100, 8));
        for view in [hot, beside] {
            assert!(views.get(view).is_none());
            views.offer(view, &rows(3), &CheerCounts::NONE);
            assert!(views.get(view).is_none(), "asked for once");
            views.offer(view, &rows(4), &CheerCounts::NONE);
            assert_eq!(views.get(view), Some((rows(4), CheerCounts::NONE)));
        }
        check_invariants(&views);
        views.changed(FieldId::new(99, 7).unwrap());
        assert_eq!((views.get(hot), views.get(beside)), (None, Some((rows(4), CheerCounts::NONE))));
        check_invariants(&views);
        views.offer(hot, &rows(5), &CheerCounts::NONE);
        assert_eq!(views.get(hot), Some((rows(5), CheerCounts::NONE)), "it was hot before");
        views.changed(FieldId::new(99, 8).unwrap());
        assert_eq!(views.get(hot), Some((rows(5), CheerCounts::NONE)), "same chunk, but outside the view");
        views.clear();
        assert_eq!((views.get(hot), views.bytes()), (None, 0));
        check_invariants(&views);
    }

    #[test]
    fn evicts_the_least_recently_used_to_stay_within_its_limits() {
        let mut views = ViewCache::default();
        let twice = |views: &mut ViewCache, x, count| {
            let view = rect(x, 8);
            views.offer(view, &rows(count), &CheerCounts::NONE);
            views.offer(view, &rows(count), &CheerCounts::NONE);
            view
        };
        let first = twice(&mut views, 0, 10);
        for x in (1..).take(MAX_VIEWS - 1) {
            twice(&mut views, x * 8, 10);
            assert!(views.get(first).is_some(), "it is asked for all the time");
        }
        check_invariants(&views);
        twice(&mut views, 80_000, 10);
        assert!(views.get(first).is_some() && views.get(rect(8, 8)).is_none(), "the least recently used is evicted");
        assert_eq!(views.entries.len(), MAX_VIEWS);
        let [large, other] = [90_000, 95_000].map(|x| twice(&mut views, x, 18_000));
        assert!(views.get(large).is_some() && views.get(other).is_some() && views.entries.len() < MAX_VIEWS - 8);
        check_invariants(&views);
        let too_large = twice(&mut views, 91_000, 40_000);
        assert!(views.get(too_large).is_none() && views.get(large).is_some());
        for x in 0..200 {
            views.offer(rect(x * 9, 9), &rows(1), &CheerCounts::NONE);
        }
        check_invariants(&views);
    }
}
