//! The journal from feature level 4 on: segments that are appended to, loaded on demand, and expire whole.
//!
//! A checkpoint writes the new segments and the open one, so each entry is written about once. Where a segment ends follows from the
//! log alone, so all replicas have the same pages.

use super::key_index::{Fingerprint, KeyIndex};
use super::segment::short_hash;
use super::segment::{Body, Outline, is_open};
use super::{Summary, scoped_key};
use crate::page::{PageFault, SegmentId};
use crate::parts::MAX_SCANNED;
use crate::parts::clock_hand::ClockHand;
use actions::journal::{EntryId, JournalEntry, JournalFilter};
use primitives::part::btree_bytes;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use world::{Bucket, FeatureLevel};

/// A split cuts only the latest segments in memory, and evicts the others. Copying a full cache would stall the node for seconds.
const CUT_IN_MEMORY: usize = 256;

#[derive(Clone, Debug)]
struct Segment {
    id: SegmentId,
    outline: Outline,
    entries: usize,
}

#[derive(Clone, Debug)]
struct Loaded {
    body: Body,
    /// The reference bit of the clock algorithm.
    is_used: Cell<bool>,
}

#[derive(Clone, Debug, Default)]
pub struct Segments {
    /// The key index names a segment by its position here.
    list: Vec<Segment>,
    ids: BTreeSet<SegmentId>,
    keys: KeyIndex,
    entries: usize,
    /// The segment that takes the next entry. It is never evicted, so that appending loads nothing.
    open: Option<(usize, Body)>,
    /// The other segments in memory, and their size.
    loaded: BTreeMap<SegmentId, Loaded>,
    loaded_bytes: usize,
    hand: ClockHand<SegmentId>,
    /// The segments that have changed since the last checkpoint, each with its outline; `None` if it has expired.
    changed: BTreeMap<SegmentId, Option<Outline>>,
    has_open_changed: bool,
}

impl Segments {
    pub(super) fn len(&self) -> usize {
        self.list.len()
    }

    pub(super) fn entries(&self) -> usize {
        self.entries
    }

    /// The size of what is always in memory.
    pub(super) fn index_bytes(&self) -> usize {
        self.keys.bytes()
            + self.list.capacity() * size_of::<Segment>()
            + self.list.iter().map(|segment| segment.outline.heap_bytes()).sum::<usize>()
            + btree_bytes::<SegmentId>(self.ids.len())
            + self.open.as_ref().map_or(0, |(_, body)| body.bytes())
    }

    /// The size of the segments that can be evicted.
    pub fn loaded_bytes(&self) -> usize {
        self.loaded_bytes
    }

    /// How many they are.
    pub fn loaded(&self) -> usize {
        self.loaded.len()
    }

    /// Adds a segment from what is needed of its page. [`Segments::finish_restore`] must follow.
    pub fn restore(&mut self, id: SegmentId, page: &[u8]) -> Result<(), PageFault> {
        let (outline, keys) = Summary::decode(page)?.into_parts();
        let (number, entries) = (self.list.len(), keys.len());
        keys.for_each(|key| self.keys.push(key, number));
        if is_open(page) && self.open.replace((number, Body::decode(page)?.1)).is_some() {
            return Err(PageFault::Invalid("a second open segment"));
        }
        self.add(Segment { id, outline, entries });
        Ok(())
    }

    pub fn finish_restore(&mut self) {
        self.keys.sort();
    }

    fn add(&mut self, segment: Segment) {
        self.ids.insert(segment.id);
        self.entries += segment.entries;
        self.list.push(segment);
    }

    /// The segment's entries, if they are in memory. They count as used.
    fn body(&self, id: SegmentId) -> Option<&Body> {
        let open = self.open.as_ref().filter(|(number, _)| self.list[*number].id == id).map(|(_, body)| body);
        open.or_else(|| self.loaded.get(&id).inspect(|loaded| loaded.is_used.set(true)).map(|loaded| &loaded.body))
    }

    /// Whether the segment is only in the store. Otherwise it counts as used.
    pub fn is_stored(&self, id: SegmentId) -> bool {
        self.body(id).is_none() && self.ids.contains(&id)
    }

    /// Brings a stored segment into memory. A page that arrives twice or late changes nothing.
    pub fn load(&mut self, id: SegmentId, page: &[u8]) -> Result<(), PageFault> {
        if self.is_stored(id) {
            self.keep(id, Body::decode(page)?.1);
        }
        Ok(())
    }

    fn keep(&mut self, id: SegmentId, body: Body) {
        self.loaded_bytes += body.bytes();
        self.loaded.insert(id, Loaded { body, is_used: Cell::new(true) });
    }

    fn unload(&mut self, id: SegmentId) -> Option<Body> {
        let Loaded { body, .. } = self.loaded.remove(&id)?;
        self.loaded_bytes -= body.bytes();
        Some(body)
    }

    /// Like [`Land::evict_cold`](crate::Land::evict_cold).
    pub fn evict_cold(&mut self, bytes: usize) -> usize {
        let (enough, before) = (self.loaded_bytes.saturating_sub(bytes), self.loaded.len());
        for _ in 0..before.min(MAX_SCANNED) {
            if self.loaded_bytes <= enough {
                break;
            }
            let Some((id, loaded)) = self.hand.advance(&self.loaded) else { break };

            if !loaded.is_used.take() && !self.changed.contains_key(&id) {
                self.unload(id);
            }
        }
        before - self.loaded.len()
    }

    /// The segments that may have this key.
    pub(super) fn candidates(&self, bucket: Bucket, key: u128) -> impl Iterator<Item = SegmentId> {
        self.keys.get(Fingerprint::of(bucket, key)).map(|number| self.list[number].id)
    }

    /// The entry with this key. Its [candidates](Segments::candidates) must be in memory.
    pub(super) fn by_key(&self, bucket: Bucket, key: u128) -> Option<JournalEntry> {
        self.candidates(bucket, key).find_map(|id| {
            let body = self.body(id).unwrap_or_else(|| panic!("{id:?} must be loaded before it is read"));
            let alike = body.rows().iter().filter(|row| row.key == Fingerprint::of(bucket, key));
            alike.map(|row| body.entry(row)).find(|entry| scoped_key(&entry.request) == key)
        })
    }

    /// Appends an entry that was made at `tick`.
    pub(super) fn append(&mut self, entry: &JournalEntry, tick: u64, level: FeatureLevel) {
        let open = self.open.as_mut().filter(|(number, _)| self.list[*number].outline.tick() == tick);
        let Some((number, key)) = open.and_then(|(number, body)| Some((*number, body.push(entry)?))) else {
            self.close();
            self.open = Some((self.list.len(), Body::default()));
            self.add(Segment { id: SegmentId::new(entry.id), outline: Outline::new(entry.id, tick), entries: 0 });
            // An empty segment takes any entry.
            return self.append(entry, tick, level);
        };

        let segment = &mut self.list[number];
        segment.outline.add(entry, level);
        segment.entries += 1;
        self.entries += 1;
        self.keys.insert(key, number);
        self.has_open_changed = true;
    }

    fn close(&mut self) {
        let Some((number, mut body)) = self.open.take() else { return };
        let Segment { id, outline, .. } = &mut self.list[number];
        body.seal(outline);
        let id = *id;
        self.changed.insert(id, Some(outline.clone()));
        self.keep(id, body);
    }

    /// Removes the entries that were made at the tick `until` or before.
    pub(super) fn expire(&mut self, until: u64) {
        if self.list.iter().all(|segment| segment.outline.tick() > until) {
            return;
        }
        self.close();

        let mut numbers = Vec::with_capacity(self.list.len());
        for segment in std::mem::take(&mut self.list) {
            let stays = segment.outline.tick() > until;
            numbers.push(stays.then_some(self.list.len()));
            if stays {
                self.list.push(segment);
            } else {
                self.entries -= segment.entries;
                self.ids.remove(&segment.id);
                self.unload(segment.id);
                self.changed.insert(segment.id, None);
            }
        }
        self.keys.renumber(&numbers);
    }

    /// The last `limit` entries before `before`, of one player or of all; or the segments to load before those are known.
    pub(super) fn latest(
        &self,
        before: EntryId,
        JournalFilter { player, redacted, .. }: JournalFilter,
        limit: usize,
    ) -> Result<Vec<JournalEntry>, Vec<SegmentId>> {
        // A redacted entry is for its player, who must not see the wallet of another.
        let concerns = |entry: JournalEntry| entry.player() == player || !redacted && entry.second_player() == player;
        let hash = player.map(short_hash);
        let may_match =
            |outline: &Outline| outline.first() < before && hash.is_none_or(|hash| outline.may_concern(hash));
        let candidates = self.list.iter().enumerate().filter(|(_, segment)| may_match(&segment.outline));
        let mut candidates: BinaryHeap<_> =
            candidates.map(|(number, segment)| (segment.outline.last(), number)).collect();

        // After a merge, segments overlap in time. So the search ends only at one that is older than everything in a full result.
        let (mut found, mut missing, mut expected) = (BTreeMap::new(), Vec::new(), 0);
        while let Some((last, number)) = candidates.pop()
            && (found.len() < limit || found.first_key_value().is_some_and(|(oldest, _)| *oldest < last))
        {
            let Segment { id, entries, .. } = self.list[number];
            if let Some(body) = self.body(id) {
                let rows = body.rows().iter().filter(|row| {
                    row.id < before && hash.is_none_or(|_| [row.player, row.second_player].contains(&hash))
                });
                let rows = rows.filter(|row| player.is_none_or(|_| concerns(body.entry(row))));
                found.extend(rows.map(|row| (row.id, (body, row))));
                while found.len() > limit {
                    found.pop_first();
                }
            } else if expected < limit {
                missing.push(id);
                expected += if player.is_none() && last < before { entries } else { 1 };
            } else {
                break;
            }
        }
        if missing.is_empty() {
            Ok(found.into_values().map(|(body, row)| body.entry(row)).collect())
        } else {
            Err(missing)
        }
    }

    pub(super) fn drain_changes(&mut self, mut take: impl FnMut(SegmentId, Option<&[u8]>)) {
        for (id, outline) in std::mem::take(&mut self.changed) {
            // A changed segment is never evicted.
            take(id, outline.map(|outline| self.loaded[&id].body.encode(&outline, false)).as_deref());
        }
        if let Some((number, body)) = self.open.as_ref().filter(|_| self.has_open_changed) {
            take(self.list[*number].id, Some(&body.encode(&self.list[*number].outline, true)));
        }
        self.has_open_changed = false;
    }

    /// Moves out the entries of the buckets from `first` on, without loading any. The store [cuts](SegmentId::cut) the pages.
    pub(super) fn split_off(&mut self, first: Bucket) -> Self {
        debug_assert!(self.changed.is_empty() && !self.has_open_changed, "a checkpoint of the whole comes first");
        self.close();
        let mut whole = std::mem::take(self);
        let first_recent = whole.list.len().saturating_sub(CUT_IN_MEMORY);
        let mut child = Self { keys: whole.keys.split_off(first), ..Self::default() };
        self.keys = std::mem::take(&mut whole.keys);

        for (side, half) in [&mut *self, &mut child].into_iter().enumerate() {
            let mut shares = vec![(0, (Bucket(u16::MAX), Bucket(0))); whole.list.len()];
            for (bucket, number) in half.keys.iter() {
                let (entries, (lowest, highest)) = shares[number];
                shares[number] = (entries + 1, (bucket.min(lowest), bucket.max(highest)));
            }

            let mut numbers = Vec::with_capacity(shares.len());
            for (number, (segment, (entries, buckets))) in whole.list.iter().zip(shares).enumerate() {
                numbers.push((entries > 0).then_some(half.list.len()));
                if entries == 0 {
                    continue;
                }
                let id = if entries == segment.entries { segment.id } else { segment.id.narrowed(buckets) };
                half.add(Segment { id, outline: segment.outline.clone(), entries });
                match whole.loaded.get_mut(&segment.id) {
                    Some(loaded) if entries == segment.entries => half.keep(id, std::mem::take(&mut loaded.body)),
                    Some(loaded) if number >= first_recent => {
                        half.keep(id, std::mem::take(&mut loaded.body.cut(first)[side]));
                    }
                    Some(_) | None => {}
                }
            }
            half.keys.renumber(&numbers);
        }
        child
    }

    /// Adds the segments of other buckets, all of whose changes must have been taken.
    pub(super) fn absorb(&mut self, mut other: Self) {
        debug_assert!(other.changed.is_empty() && !other.has_open_changed, "a last checkpoint of it comes first");
        other.close();
        self.changed.append(&mut other.changed);
        self.keys.absorb(other.keys, self.list.len());
        for segment in other.list {
            self.add(segment);
        }
        self.loaded.append(&mut other.loaded);
        self.loaded_bytes += other.loaded_bytes;
    }
}
