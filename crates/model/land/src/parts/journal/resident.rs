//! The journal's entries of feature level 3. They are all in memory, until they expire or move into segments.

use super::{StoredEntry, scoped_key};
use actions::journal::{EntryId, JournalEntry};
use std::collections::{BTreeMap, BTreeSet};
use world::{Bucket, Millis, PlayerName};

/// About the size of an entry with a short key and reason, and of its indices.
const ENTRY_BYTES: usize = 700;

#[derive(Clone, Debug, Default)]
pub(super) struct ResidentEntries {
    entries: BTreeMap<EntryId, Box<StoredEntry>>,
    by_key: BTreeMap<u128, EntryId>,
    by_player: BTreeSet<(PlayerName, EntryId)>,
    by_tick: BTreeSet<(u64, EntryId)>,
}

impl ResidentEntries {
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn bytes(&self) -> usize {
        self.entries.len() * ENTRY_BYTES
    }

    pub fn get(&self, id: &EntryId) -> Option<&StoredEntry> {
        self.entries.get(id).map(Box::as_ref)
    }

    pub fn by_key(&self, key: u128) -> Option<&JournalEntry> {
        Some(&self.get(self.by_key.get(&key)?)?.0)
    }

    /// The lowest number above those of the entries with this time and bucket.
    pub fn next_number(&self, time: Millis, bucket: Bucket) -> u32 {
        let first = EntryId { time, bucket, number: 0 };
        let last = self.entries.range(first..=EntryId { number: u32::MAX, ..first }).next_back();
        last.map_or(0, |(last, _)| last.number.saturating_add(1))
    }

    pub fn insert(&mut self, stored: StoredEntry) {
        let (entry, tick) = &stored;
        self.by_key.insert(scoped_key(&entry.request), entry.id);
        self.by_player.extend(entry.player().map(|player| (player, entry.id)));
        self.by_tick.insert((*tick, entry.id));
        self.entries.insert(entry.id, Box::new(stored));
    }

    fn remove(&mut self, id: EntryId) -> Option<StoredEntry> {
        let (entry, tick) = *self.entries.remove(&id)?;
        self.by_key.remove(&scoped_key(&entry.request));
        if let Some(player) = entry.player() {
            self.by_player.remove(&(player, id));
        }
        self.by_tick.remove(&(tick, id));
        Some((entry, tick))
    }

    /// Removes the oldest entry, unless it was made after the tick `until`.
    pub fn pop_oldest(&mut self, until: u64) -> Option<StoredEntry> {
        let &(_, id) = self.by_tick.first().filter(|(made, _)| *made <= until)?;
        self.remove(id)
    }

    /// The last `limit` entries before `before`, of one player or of all.
    pub fn latest(
        &self,
        before: EntryId,
        player: Option<PlayerName>,
        limit: usize,
    ) -> impl Iterator<Item = &JournalEntry> {
        let ids: Vec<&EntryId> = match player {
            Some(player) => {
                let about = self.by_player.range((player, EntryId::FIRST)..(player, before));
                about.rev().take(limit).map(|(_, id)| id).collect()
            }
            None => self.entries.range(..before).rev().take(limit).map(|(id, _)| id).collect(),
        };
        ids.into_iter().filter_map(|id| Some(&self.get(id)?.0))
    }

    /// Moves out the entries of the buckets from `first` on.
    pub fn split_off(&mut self, first: Bucket) -> Self {
        let mut child = Self::default();
        let ids: Vec<EntryId> = self.entries.keys().copied().filter(|id| id.bucket >= first).collect();
        for stored in ids.into_iter().filter_map(|id| self.remove(id)) {
            child.insert(stored);
        }
        child
    }

    pub fn absorb(&mut self, other: Self) {
        for stored in other.entries.into_values() {
            self.insert(*stored);
        }
    }
}
