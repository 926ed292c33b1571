//! A land's [journal](crate::journal), with its indices.
//!
//! Entries age by logged *ticks*, one for each hour that a leader has measured on its monotonic clock. So a wrong wall clock, an outage or a
//! restore expires no key.

use crate::action::{Action, ActionOutcome, ActionRejection, ActionRequest, Actor};
use crate::journal::{EntryId, JournalEntry, JournalFilter, MAX_PAGE};
use crate::{Bucket, Millis, PlayerName};
use std::collections::{BTreeMap, BTreeSet};
use xxhash_rust::xxh3::xxh3_128;

/// 90 days, and one tick for the part of an hour that had passed when the entry was made.
const RETENTION_TICKS: u64 = 90 * 24 + 1;
/// With this many entries, keyed commands are refused. Bans and other audited actions are still recorded.
const MAX_ENTRIES: usize = 1 << 20;

/// An entry, and the tick at which it was made: the page of [`PageKey::Journal`](super::PageKey::Journal).
pub(super) type Stored = (JournalEntry, u64);

#[derive(Clone, Debug, Default)]
pub(super) struct Journal {
    /// The ticks so far.
    ticks: u64,
    entries: BTreeMap<EntryId, Box<Stored>>,
    by_key: BTreeMap<u128, EntryId>,
    by_player: BTreeSet<(PlayerName, EntryId)>,
    by_tick: BTreeSet<(u64, EntryId)>,
}

/// The hash of a key and its scope. The scope of a keyed command is its wallet or its field.
fn scoped_key(request: &ActionRequest) -> u128 {
    let command = if let Action::Keyed(command) = request.action { Some(command) } else { None };
    let scope = command.map(|command| (command.wallet().map(|(player, _)| player), command.field()));
    xxh3_128(&rmp_serde::to_vec(&(scope, &request.key)).expect("writing to memory, of types that have a length"))
}

impl Journal {
    pub fn ticks(&self) -> u64 {
        self.ticks
    }

    /// For a journal that is being loaded.
    pub fn restore_ticks(&mut self, ticks: u64) {
        self.ticks = ticks;
    }

    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn is_full(&self) -> bool {
        self.entries.len() >= MAX_ENTRIES
    }

    pub fn get(&self, id: &EntryId) -> Option<&Stored> {
        self.entries.get(id).map(Box::as_ref)
    }

    /// The entry of an earlier request with the same key and scope.
    pub fn earlier(&self, request: &ActionRequest) -> Option<&JournalEntry> {
        Some(&self.get(self.by_key.get(&scoped_key(request))?)?.0)
    }

    /// Appends an entry, and returns its id.
    pub fn record(
        &mut self,
        (time, bucket): (Millis, Bucket),
        request: ActionRequest,
        outcome: Result<ActionOutcome, ActionRejection>,
    ) -> EntryId {
        let first = EntryId { time, bucket, number: 0 };
        let last = self.entries.range(first..=EntryId { number: u32::MAX, ..first }).next_back();
        let id = last.map_or(first, |(last, _)| EntryId { number: last.number.saturating_add(1), ..first });
        self.insert((JournalEntry { id, request, outcome }, self.ticks));
        id
    }

    /// Adds an entry; false if its id was taken.
    pub fn insert(&mut self, stored: Stored) -> bool {
        let (entry, tick) = &stored;
        self.by_key.insert(scoped_key(&entry.request), entry.id);
        self.by_player.extend(entry.player().map(|player| (player, entry.id)));
        self.by_tick.insert((*tick, entry.id));
        self.entries.insert(entry.id, Box::new(stored)).is_none()
    }

    fn remove(&mut self, id: EntryId) -> Option<Stored> {
        let (entry, tick) = *self.entries.remove(&id)?;
        self.by_key.remove(&scoped_key(&entry.request));
        if let Some(player) = entry.player() {
            self.by_player.remove(&(player, id));
        }
        self.by_tick.remove(&(tick, id));
        Some((entry, tick))
    }

    /// Counts `ticks` more, and returns the entries that have expired.
    pub fn advance(&mut self, ticks: u64) -> Vec<EntryId> {
        self.ticks = self.ticks.saturating_add(ticks);
        let is_expired = |(made, _): &&(u64, EntryId)| made.saturating_add(RETENTION_TICKS) <= self.ticks;
        let expired: Vec<EntryId> = self.by_tick.iter().take_while(is_expired).map(|(_, id)| *id).collect();
        for id in &expired {
            self.remove(*id);
        }
        expired
    }

    /// The entries that `filter` selects, the latest first.
    pub fn latest(&self, JournalFilter { before, player, limit, redacted }: JournalFilter) -> Vec<JournalEntry> {
        let (before, limit) = (before.unwrap_or(EntryId::LAST), limit.min(MAX_PAGE) as usize);
        let ids: Vec<&EntryId> = match player {
            Some(player) => {
                let about = self.by_player.range((player, EntryId::FIRST)..(player, before));
                about.rev().take(limit).map(|(_, id)| id).collect()
            }
            None => self.entries.range(..before).rev().take(limit).map(|(id, _)| id).collect(),
        };
        let mut entries: Vec<JournalEntry> = ids.into_iter().filter_map(|id| Some(self.get(id)?.0.clone())).collect();
        for JournalEntry { request, .. } in entries.iter_mut().filter(|_| redacted) {
            request.actor = Actor { role: request.actor.role, ..Actor::default() };
            request.key.clear();
            request.reason.clear();
        }
        entries
    }

    /// Moves out the entries of these buckets.
    pub fn split_off(&mut self, moves: impl Fn(Bucket) -> bool) -> Self {
        let mut child = Self { ticks: self.ticks, ..Self::default() };
        let ids: Vec<EntryId> = self.entries.keys().copied().filter(|id| moves(id.bucket)).collect();
        for stored in ids.into_iter().filter_map(|id| self.remove(id)) {
            child.insert(stored);
        }
        child
    }

    /// Adds the entries of other buckets. The lower count of ticks goes on, so that no entry ages by the merge.
    pub fn absorb(&mut self, other: Self) {
        self.ticks = match (self.entries.is_empty(), other.entries.is_empty()) {
            (_, true) => self.ticks,
            (true, false) => other.ticks,
            (false, false) => self.ticks.min(other.ticks),
        };
        for stored in other.entries.into_values() {
            self.insert(*stored);
        }
    }
}
