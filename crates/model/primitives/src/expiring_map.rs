//! A map whose entries are written once, and expire after [`RETENTION_MS`].
//!
//! Entries are appended to *segments*, and a hash index has their positions. A segment is also a checkpoint page. So a checkpoint appends
//! a few large pages and deletes the oldest, where a page for each random key would rewrite most of the store's B-tree.
//!
//! A segment is the number of its period (8 bytes) and its entries. An entry is a key (16 bytes), a length (2 bytes) and a value. Integers
//! are big-endian.

use crate::{Millis, SeededMap};
use std::collections::{BTreeMap, BTreeSet};

/// An entry stays for at least this long, and at most one period longer.
pub const RETENTION_MS: u64 = 600_000;
/// The largest value.
pub const MAX_VALUE_BYTES: usize = 4_096;

/// All entries of a segment are from one period, and expire together.
const PERIOD_MS: u64 = 10_000;
/// With its key and checksum, a segment fits into 16 KiB of the page store.
const SEGMENT_BYTES: usize = 16_000;
const HEADER_BYTES: usize = 8;
const ENTRY_HEADER_BYTES: usize = 18;
/// A position is the segment's number, shifted by this many bits, plus the entry's offset.
const OFFSET_BITS: u32 = 16;

/// Unlike `u128`, it needs no padding in the index.
type Key = [u8; 16];

/// The bytes are not a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a page of recent requests is malformed")]
pub struct MalformedSegment;

/// See the [module](self).
#[derive(Clone, Debug, Default)]
pub struct ExpiringMap {
    segments: BTreeMap<u64, Segment>,
    positions: SeededMap<Key, u64>,
    /// The segments that the next checkpoint writes or deletes.
    changed: BTreeSet<u64>,
}

#[derive(Clone, Debug)]
struct Segment {
    period: u64,
    bytes: Vec<u8>,
}

struct Entry<'a> {
    offset: usize,
    key: Key,
    value: &'a [u8],
}

impl Entry<'_> {
    fn end(&self) -> usize {
        self.offset + ENTRY_HEADER_BYTES + self.value.len()
    }
}

impl Segment {
    fn has_expired(&self, now: Millis) -> bool {
        self.period < now.0.saturating_sub(RETENTION_MS) / PERIOD_MS
    }

    fn entry(&self, offset: usize) -> Option<Entry<'_>> {
        let (key, rest) = self.bytes.get(offset..)?.split_first_chunk()?;
        let (len, rest) = rest.split_first_chunk()?;
        Some(Entry { offset, key: *key, value: rest.get(..usize::from(u16::from_be_bytes(*len)))? })
    }

    fn entries(&self) -> impl Iterator<Item = Entry<'_>> {
        std::iter::successors(self.entry(HEADER_BYTES), |entry| self.entry(entry.end()))
    }
}

fn position(segment: u64, offset: usize) -> u64 {
    segment << OFFSET_BITS | offset as u64
}

impl ExpiringMap {
    /// Mixes `secret` into the seed of the index.
    pub fn reseed(&mut self, secret: u64) {
        self.positions.reseed(secret);
    }

    /// The number of keys.
    pub fn len(&self) -> usize {
        self.positions.len()
    }

    /// Whether there is no key.
    pub fn is_empty(&self) -> bool {
        self.positions.is_empty()
    }

    /// The value of `key`.
    pub fn get(&self, key: u128) -> Option<&[u8]> {
        let position = *self.positions.get(&key.to_be_bytes())?;
        let offset = usize::try_from(position % (1 << OFFSET_BITS)).ok()?;
        Some(self.segments.get(&(position >> OFFSET_BITS))?.entry(offset)?.value)
    }

    /// Whether [`ExpiringMap::expire`] would drop `key` at `now`.
    pub fn has_expired(&self, key: u128, now: Millis) -> bool {
        let segment = self.positions.get(&key.to_be_bytes()).and_then(|at| self.segments.get(&(at >> OFFSET_BITS)));
        segment.is_some_and(|segment| segment.has_expired(now))
    }

    /// Adds an entry, whose value must not exceed [`MAX_VALUE_BYTES`].
    pub fn insert(&mut self, now: Millis, key: u128, value: &[u8]) {
        assert!(value.len() <= MAX_VALUE_BYTES, "the caller checks the size");
        self.append(now.0 / PERIOD_MS, key.to_be_bytes(), value);
    }

    fn append(&mut self, period: u64, key: Key, value: &[u8]) {
        let size = ENTRY_HEADER_BYTES + value.len();
        let number = match self.segments.iter_mut().next_back() {
            Some((number, last)) if last.period >= period && last.bytes.len() + size <= SEGMENT_BYTES => *number,
            Some((number, last)) => {
                last.bytes.shrink_to_fit();
                number + 1
            }
            None => 0,
        };

        let new = || Segment { period, bytes: period.to_be_bytes().into() };
        let bytes = &mut self.segments.entry(number).or_insert_with(new).bytes;
        *self.positions.get_or_insert_with(key, || 0) = position(number, bytes.len());
        bytes.extend_from_slice(&key);
        bytes.extend_from_slice(&u16::try_from(value.len()).expect("it fits into a segment").to_be_bytes());
        bytes.extend_from_slice(value);
        self.changed.insert(number);
    }

    /// Drops the entries that have expired at `now`.
    pub fn expire(&mut self, now: Millis) {
        while self.segments.first_key_value().is_some_and(|(_, oldest)| oldest.has_expired(now)) {
            self.drop_oldest_segment();
        }
    }

    /// Drops the oldest entries until at most `len` are left.
    pub fn truncate(&mut self, len: usize) {
        while self.len() > len {
            self.drop_oldest_segment();
        }
    }

    fn drop_oldest_segment(&mut self) {
        let Some((number, segment)) = self.segments.pop_first() else { return };
        for Entry { offset, key, .. } in segment.entries() {
            if self.positions.get(&key) == Some(&position(number, offset)) {
                self.positions.remove(&key);
            }
        }
        self.changed.insert(number);
    }

    /// A copy for a child shard. No page is marked as changed, because the split copies the stored pages.
    #[must_use]
    pub fn copy(&self) -> Self {
        Self { changed: BTreeSet::new(), ..self.clone() }
    }

    /// Merges in another map, and rewrites all pages. Of two entries with the same key, the later one counts.
    pub fn absorb(&mut self, other: Self) {
        let own = std::mem::take(&mut self.segments);
        self.changed.extend(own.keys());
        self.positions.clear();

        let mut all: Vec<Segment> = own.into_values().chain(other.segments.into_values()).collect();
        all.sort_by_key(|segment| segment.period);
        for segment in all {
            for Entry { key, value, .. } in segment.entries() {
                // Both maps have the entries from before a split.
                let known = self.positions.get(&key).and_then(|position| self.segments.get(&(position >> OFFSET_BITS)));
                if known.is_none_or(|known| known.period < segment.period) {
                    self.append(segment.period, key, value);
                }
            }
        }
    }

    /// Takes the pages that changed since the last call, by number; `None` for one that was dropped.
    pub fn take_changes(&mut self) -> impl Iterator<Item = (u64, Option<&[u8]>)> {
        let changed = std::mem::take(&mut self.changed);
        changed.into_iter().map(|number| (number, self.segments.get(&number).map(|segment| &segment.bytes[..])))
    }

    /// Adds a page of a checkpoint. Pages may come in any order.
    pub fn restore(&mut self, number: u64, page: &[u8]) -> Result<(), MalformedSegment> {
        let period = u64::from_be_bytes(*page.first_chunk().ok_or(MalformedSegment)?);
        let segment = Segment { period, bytes: page.to_vec() };
        let is_whole =
            page.len() <= SEGMENT_BYTES && segment.entries().last().is_some_and(|last| last.end() == page.len());
        if !is_whole || number.leading_zeros() <= OFFSET_BITS || self.segments.contains_key(&number) {
            return Err(MalformedSegment);
        }

        for Entry { offset, key, .. } in segment.entries() {
            let latest = self.positions.get_or_insert_with(key, || 0);
            *latest = position(number, offset).max(*latest);
        }
        self.segments.insert(number, segment);
        Ok(())
    }

    /// The number of its pages.
    pub fn pages(&self) -> usize {
        self.segments.len()
    }

    /// An upper bound of the size of its entries.
    pub fn value_bytes(&self) -> usize {
        self.segments.len() * SEGMENT_BYTES
    }

    /// About how much memory the map takes.
    pub fn heap_bytes(&self) -> usize {
        self.positions.heap_bytes(|_| 0) + self.segments.values().map(|segment| segment.bytes.capacity()).sum::<usize>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Store = BTreeMap<u64, Vec<u8>>;

    /// Writes the changes to `store`, and restores a map from there.
    fn checkpoint(map: &mut ExpiringMap, store: &mut Store) -> ExpiringMap {
        for (number, page) in map.take_changes() {
            match page {
                Some(page) => store.insert(number, page.to_vec()),
                None => store.remove(&number),
            };
        }

        let mut restored = ExpiringMap::default();
        for (number, page) in store.iter().rev() {
            restored.restore(*number, page).unwrap();
        }
        restored
    }

    #[test]
    fn a_steady_rate_keeps_ten_minutes_in_few_pages() {
        let (mut map, mut store) = (ExpiringMap::default(), Store::new());
        for now in (0..=2 * RETENTION_MS).step_by(10) {
            map.expire(Millis(now));
            map.insert(Millis(now), now.into(), &now.to_be_bytes());

            let oldest = now.saturating_sub(RETENTION_MS);
            assert_eq!(map.get(oldest.into()), Some(&oldest.to_be_bytes()[..]));
            assert_eq!(oldest.checked_sub(PERIOD_MS).and_then(|gone| map.get(gone.into())), None);
            if now % 333_330 == 0 {
                map = checkpoint(&mut map, &mut store);
            }
        }
        assert!(
            store.len() < 130 && map.heap_bytes() / map.len() < 70,
            "{} pages, {} bytes",
            store.len(),
            map.heap_bytes()
        );

        map.expire(Millis(4 * RETENTION_MS));
        assert!(checkpoint(&mut map, &mut store).is_empty() && store.is_empty());
    }

    #[test]
    fn a_merge_prefers_the_later_entry_and_keeps_its_expiry() {
        let (mut parent, mut store) = (ExpiringMap::default(), Store::new());
        parent.insert(Millis(0), 1, b"expired in the child");
        parent.insert(Millis(RETENTION_MS), 2, b"in both");
        checkpoint(&mut parent, &mut store);

        let (mut child, later) = (parent.copy(), Millis(RETENTION_MS + PERIOD_MS));
        child.expire(later);
        child.insert(later, 1, b"anew");
        parent.absorb(child);

        let mut merged = checkpoint(&mut parent, &mut store);
        merged.expire(later);
        assert_eq!([merged.get(1), merged.get(2)], [Some(&b"anew"[..]), Some(b"in both")]);
        assert_eq!(merged.segments.values().flat_map(Segment::entries).count(), 2);
        merged.truncate(1);
        assert_eq!([merged.get(1), merged.get(2)], [Some(&b"anew"[..]), None]);
    }

    #[test]
    fn a_truncated_or_repeated_page_is_refused() {
        let (mut map, mut store) = (ExpiringMap::default(), Store::new());
        map.insert(Millis(0), 1, b"value");
        let mut restored = checkpoint(&mut map, &mut store);

        let page = &store[&0];
        assert!((0..page.len()).all(|len| restored.restore(1, &page[..len]).is_err()));
        assert!([0, u64::MAX].into_iter().all(|number| restored.restore(number, page).is_err()));
    }
}
