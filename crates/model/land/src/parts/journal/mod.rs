//! A land's [journal](actions::journal).
//!
//! Entries age by logged *ticks*, one for each hour that a leader has measured on its monotonic clock. So a wrong wall clock, an outage or a
//! restore expires no key.
//!
//! | module | content |
//! |---|---|
//! | `segments` | the entries from feature level 4 on, which are loaded on demand |
//! | `segment` | one page of them |
//! | `key_index` | the segments in which a key may be |
//! | `resident` | the entries of feature level 3, each with a page of its own, and all in memory |

mod key_index;
mod resident;
mod segment;
mod segments;

pub use segment::{SegmentHalves, Summary, needed_len};

use crate::page;
use crate::page::{Checkpoint, Counters, LatestEntry, PageError, PageFault, PageKey, SegmentId, of_kind};
use actions::journal::{EntryId, JournalEntry, JournalFilter, MAX_PAGE};
use actions::{Action, ActionOutcome, ActionRejection, ActionRequest};
use primitives::part::{Cut, PageWriter, Part, Size};
use resident::ResidentEntries;
use segments::Segments;
use serde::Serialize;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use world::{Bucket, FeatureLevel, Millis};
use xxhash_rust::xxh3::xxh3_128;

/// 90 days, and one tick for the part of an hour that had passed when the entry was made.
const RETENTION_TICKS: u64 = 90 * 24 + 1;
/// With this many entries, keyed commands are refused. Bans and other audited actions are still recorded.
const MAX_ENTRIES: usize = 1 << 24;
/// Changes are refused earlier, so that a service which writes many documents leaves room for grants and charges.
const MAX_ENTRIES_FOR_CHANGES: usize = MAX_ENTRIES / 4 * 3;
/// [`MAX_ENTRIES`] below feature level 4.
const MAX_RESIDENT_ENTRIES: usize = 1 << 20;
/// How many entries of feature level 3 a tick moves into segments. All at once would stall the shard for seconds.
const MOVED_PER_TICK: usize = 16_384;

/// An entry, and the tick at which it was made: the page of [`PageKey::Journal`].
pub type StoredEntry = (JournalEntry, u64);

#[derive(Clone, Debug, Default)]
pub struct Journal {
    /// The ticks so far.
    ticks: u64,
    latest: Option<LatestEntry>,
    resident: ResidentEntries,
    /// The resident entries that were added or removed since the last checkpoint.
    changed: BTreeSet<EntryId>,
    segments: Segments,
}

/// The hash of a key and its scope. The scope of a keyed command is its wallet or its field. Changes have keys of their own.
fn scoped_key(request: &ActionRequest) -> u128 {
    if let Some(channel) = request.action.declaration().target.channel() {
        return hash(&(channel, &request.key));
    }
    if let Action::Change(player, change) = &request.action {
        if let (None, Some(part)) = (player, &change.other) {
            return hash(&(part.holder, &request.key));
        }
        let field = change.field.as_ref().filter(|_| player.is_none()).map(|part| part.field);
        return hash(&(player, field, &request.key));
    }

    let command = if let Action::Keyed(command) = request.action { Some(command) } else { None };
    let scope = command.map(|command| (command.wallet().map(|(player, _)| player), command.field()));
    hash(&(scope, &request.key))
}

fn hash(value: &impl Serialize) -> u128 {
    xxh3_128(&page::to_vec(value))
}

impl Journal {
    pub fn ticks(&self) -> u64 {
        self.ticks
    }

    /// The segments, for the cache.
    pub fn segments(&self) -> &Segments {
        &self.segments
    }

    /// The same, for loading and evicting them.
    pub fn segments_mut(&mut self) -> &mut Segments {
        &mut self.segments
    }

    pub fn latest_entry(&self) -> Option<LatestEntry> {
        self.latest
    }

    pub fn len(&self) -> usize {
        self.resident.len() + self.segments.entries()
    }

    pub fn is_full(&self, level: FeatureLevel) -> bool {
        self.len() >= if level >= FeatureLevel::FOURTH { MAX_ENTRIES } else { MAX_RESIDENT_ENTRIES }
    }

    pub fn is_full_for_changes(&self) -> bool {
        self.len() >= MAX_ENTRIES_FOR_CHANGES
    }

    /// The segments that [`Journal::earlier`] reads.
    pub fn segments_of(&self, bucket: Bucket, request: &ActionRequest) -> impl Iterator<Item = SegmentId> {
        self.segments.candidates(bucket, scoped_key(request))
    }

    /// The entry of an earlier request with the same key and scope.
    pub fn earlier(&self, bucket: Bucket, request: &ActionRequest) -> Option<JournalEntry> {
        let key = scoped_key(request);
        self.resident.by_key(key).cloned().or_else(|| self.segments.by_key(bucket, key))
    }

    /// The earliest time from `time` on that a new entry may have.
    pub fn not_before(&self, time: Millis) -> Millis {
        self.latest.map_or(time, |latest| latest.time.max(time))
    }

    /// Appends an entry.
    pub fn record(
        &mut self,
        level: FeatureLevel,
        time: Millis,
        bucket: Bucket,
        request: ActionRequest,
        outcome: Result<ActionOutcome, ActionRejection>,
    ) {
        // A merge can bring segments into a land of level 3, so both kinds of entries count at either level.
        let after_segments = self.latest.filter(|latest| latest.time >= time).map(|it| it.number.saturating_add(1));
        let number = self.resident.next_number(time, bucket).max(after_segments.unwrap_or(0));
        let entry = JournalEntry { id: EntryId { time, bucket, number }, request, outcome };

        if level >= FeatureLevel::FOURTH {
            self.append(&(entry, self.ticks), level);
        } else {
            self.changed.insert(entry.id);
            self.resident.insert((entry, self.ticks));
        }
    }

    fn append(&mut self, (entry, tick): &StoredEntry, level: FeatureLevel) {
        self.latest = self.latest.max(Some(LatestEntry { time: entry.id.time, number: entry.id.number }));
        self.segments.append(entry, *tick, level);
    }

    /// Counts `ticks` more, and removes the entries that have expired.
    pub fn advance(&mut self, level: FeatureLevel, ticks: u64) {
        self.ticks = self.ticks.saturating_add(ticks);
        if let Some(expired) = self.ticks.checked_sub(RETENTION_TICKS) {
            while let Some((entry, _)) = self.resident.pop_oldest(expired) {
                self.changed.insert(entry.id);
            }
            self.segments.expire(expired);
        }

        for _ in 0..if level >= FeatureLevel::FOURTH { MOVED_PER_TICK } else { 0 } {
            let Some(stored) = self.resident.pop_oldest(u64::MAX) else { break };
            self.changed.insert(stored.0.id);
            self.append(&stored, level);
        }
    }

    /// The entries that `filter` selects, the latest first; or the segments to load before that is known.
    pub fn latest(&self, filter: JournalFilter) -> Result<Vec<JournalEntry>, Vec<SegmentId>> {
        let (before, limit) = (filter.before.unwrap_or(EntryId::LAST), filter.limit.min(MAX_PAGE) as usize);
        let mut entries = self.segments.latest(before, filter, limit)?;
        entries.extend(self.resident.latest(before, filter.player, limit).cloned());
        entries.sort_by_key(|entry| Reverse(entry.id));
        entries.truncate(limit);
        for entry in &mut entries {
            if let Action::Change(_, change) = &mut entry.request.action {
                **change = change.masked();
            }
        }

        Ok(if filter.redacted { entries.into_iter().map(JournalEntry::redacted).collect() } else { entries })
    }

    /// The count of ticks after a merge with `other`. The lower one goes on, so that no entry ages by the merge.
    pub fn merged_ticks(&self, other: &Self) -> u64 {
        match (self.len(), other.len()) {
            (_, 0) => self.ticks,
            (0, _) => other.ticks,
            _ => self.ticks.min(other.ticks),
        }
    }
}

impl Part<PageKey> for Journal {
    fn restore(checkpoint: &Checkpoint<'_>) -> Result<Self, PageError> {
        let Counters { ticks, latest_entry, .. } = checkpoint.counters();
        let mut journal = Self { ticks, latest: latest_entry, ..Self::default() };

        for (id, page) in checkpoint.pages(of_kind!(Journal)) {
            let key = PageKey::Journal(id);
            let stored: StoredEntry = page::decode(page).map_err(|fault| fault.at(key))?;
            if stored.0.id != id {
                return Err(PageFault::Invalid("the entry of another key").at(key));
            }
            journal.resident.insert(stored);
        }

        for (id, page) in checkpoint.pages(of_kind!(JournalSegment)) {
            journal.segments.restore(id, page).map_err(|fault| fault.at(PageKey::JournalSegment(id)))?;
        }
        journal.segments.finish_restore();
        Ok(journal)
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        for id in std::mem::take(&mut self.changed) {
            page::write(pages, PageKey::Journal(id), self.resident.get(&id));
        }
        self.segments.drain_changes(|id, page| pages.set(PageKey::JournalSegment(id), page));
    }

    fn size(&self) -> Size {
        Size {
            pages: self.resident.len() + self.segments.len(),
            bytes: self.resident.bytes() + self.segments.index_bytes() + self.segments.loaded_bytes(),
        }
    }

    fn split_off(&mut self, cut: Cut) -> Self {
        debug_assert!(self.changed.is_empty(), "a checkpoint of the whole comes first");
        Self {
            resident: self.resident.split_off(cut.first),
            changed: BTreeSet::new(),
            segments: self.segments.split_off(cut.first),
            ..*self
        }
    }

    fn absorb(&mut self, other: Self) {
        self.ticks = self.merged_ticks(&other);
        self.latest = self.latest.max(other.latest);
        self.resident.absorb(other.resident);
        self.segments.absorb(other.segments);
    }
}

/// The entries in the page of a segment.
pub fn entries_in_segment(id: SegmentId, page: &[u8]) -> Result<Vec<JournalEntry>, PageError> {
    let (_, body) = segment::Body::decode(page).map_err(|fault| fault.at(PageKey::JournalSegment(id)))?;
    Ok(body.rows().iter().map(|row| body.entry(row)).collect())
}
