//! The estate index: the chunks in which this land's players have fields, wherever those chunks are.
//!
//! It follows the [reports](super::estate_reports) of the chunks' shards, and is exact once they have all arrived. An entry without fields
//! stays as a tombstone for [a week](super::expiry), so that a delayed report cannot revive it.
//!
//! From feature level 5, small estates share a checkpoint page, in *groups* that fill in the order of arrival. A wave of newcomers then
//! appends a few pages, where a page for each name would rewrite most of the store's B-tree.

use super::dirty_set::DirtySet;
use super::expiry::{ExpiryPass, IdleDays};
use crate::page;
use crate::page::{Checkpoint, PageError, PageFault, PageKey, of_kind};
use primitives::SeededMap;
use primitives::part::{Cut, PageWriter, Part, Size};
use serde::Deserialize;
use smallvec::SmallVec;
use std::collections::BTreeSet;
use world::{ChunkId, FeatureLevel, PlayerName};

/// The players in each group but the last. This is part of the format.
const GROUP: u32 = 64;
/// An estate with more chunks gets a page of its own, so that a change of a small estate never rewrites a large one.
const MAX_GROUPED_CHUNKS: usize = 16;

/// The latest report of one chunk. A list of them, by chunk, is the page of [`PageKey::EstateIndex`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub struct IndexEntry {
    pub chunk: ChunkId,
    pub fields: u16,
    pub version: u64,
    /// The age of a tombstone.
    #[serde(default)]
    pub idle: IdleDays,
}

primitives::serialize_trailing!(IndexEntry as "IndexEntry" { chunk, fields, version; idle });

/// A player's entries. Most players have one chunk, which needs no allocation.
type Entries = SmallVec<[IndexEntry; 1]>;

/// The page of [`PageKey::EstateGroup`].
pub type Group = Vec<(PlayerName, Vec<IndexEntry>)>;

/// Each player is in at most one of the two maps.
#[derive(Clone, Debug, Default)]
pub struct EstateIndex {
    /// A player's position in this map determines the group.
    grouped: SeededMap<PlayerName, Entries>,
    /// The estates with a page of their own.
    single: SeededMap<PlayerName, Entries>,
    changed_groups: DirtySet<u32>,
    changed_single: BTreeSet<PlayerName>,
    may_have_tombstones: bool,
}

impl EstateIndex {
    pub fn prefetch<'a>(&self, players: impl Iterator<Item = &'a PlayerName>) {
        self.grouped.prefetch(players);
    }

    pub fn of(&self, player: &PlayerName) -> &[IndexEntry] {
        self.grouped.get(player).or_else(|| self.single.get(player)).map_or(&[], Entries::as_slice)
    }

    /// All entries, tombstones included.
    pub fn entries(&self) -> impl Iterator<Item = (PlayerName, IndexEntry)> {
        let estates = self.grouped.sorted().chain(self.single.sorted());
        estates.flat_map(|(player, entries)| entries.iter().map(|entry| (*player, *entry)))
    }

    /// Returns false if the index has a later version of `entry`.
    pub fn update(&mut self, player: PlayerName, entry: IndexEntry, level: FeatureLevel) -> bool {
        self.may_have_tombstones |= entry.fields == 0;

        // A merge may have brought groups into a log of level 4.
        let may_group = level >= FeatureLevel::FIFTH || self.grouped.get(&player).is_some();
        if !may_group || !self.single.is_empty() && self.single.get(&player).is_some() {
            self.changed_single.insert(player);
            return keep_latest(self.single.get_or_insert_with(player, Entries::new), entry);
        }

        let (position, entries) = self.grouped.locate_or_insert_with(player, Entries::new);
        let is_latest = keep_latest(entries, entry);
        self.changed_groups.insert(position / GROUP);

        if entries.len() > MAX_GROUPED_CHUNKS {
            let entries = std::mem::take(entries);
            self.remove(player);
            self.single.get_or_insert_with(player, || entries);
            self.changed_single.insert(player);
        }
        is_latest
    }

    pub fn remove(&mut self, player: PlayerName) {
        let last_group = self.groups().saturating_sub(1);
        if let Some(position) = self.grouped.remove(&player) {
            self.changed_groups.extend([position / GROUP, last_group]);
        } else if self.single.remove(&player).is_some() {
            self.changed_single.insert(player);
        }
    }

    pub fn may_have_tombstones(&self) -> bool {
        self.may_have_tombstones
    }

    /// Ages the tombstones, and removes those that have expired.
    pub fn expire(&mut self, pass: ExpiryPass) {
        if !self.may_have_tombstones {
            return;
        }
        let is_due = |entry: &IndexEntry| entry.fields == 0 && pass.reaches(entry.chunk.pack());
        let due = self.estates().filter(|(_, entries)| entries.iter().any(is_due));

        for player in due.map(|(player, _)| *player).collect::<Vec<_>>() {
            let entries = if let Some(entries) = self.single.get_mut(&player) {
                self.changed_single.insert(player);
                entries
            } else {
                let (position, entries) = self.grouped.locate_or_insert_with(player, Entries::new);
                self.changed_groups.insert(position / GROUP);
                entries
            };

            entries.retain(|entry| !is_due(entry) || entry.idle.next().inspect(|idle| entry.idle = *idle).is_some());
            entries.shrink_to_fit();
            if entries.is_empty() {
                self.remove(player);
            }
        }
        self.may_have_tombstones = self.has_tombstones();
    }

    fn has_tombstones(&self) -> bool {
        self.estates().flat_map(|(_, entries)| entries).any(|entry| entry.fields == 0)
    }

    /// Only the grouped estates have the same order on every replica.
    fn estates(&self) -> impl Iterator<Item = &(PlayerName, Entries)> {
        self.grouped.at(0..u32::MAX).chain(self.single.at(0..u32::MAX))
    }

    fn restore_group(&mut self, number: u32, group: Group) -> Result<(), PageFault> {
        let is_next = self.grouped.len() as u64 == u64::from(number) * u64::from(GROUP);
        if !is_next || !(1..=GROUP as usize).contains(&group.len()) {
            return Err(PageFault::Invalid("a group that does not continue the one before"));
        }

        for (player, entries) in group {
            if !self.of(&player).is_empty() {
                return Err(PageFault::Invalid("a player who is indexed twice"));
            }
            let entries = checked(entries)?;
            self.grouped.get_or_insert_with(player, || entries);
        }
        Ok(())
    }

    fn groups(&self) -> u32 {
        u32::try_from(self.grouped.len()).expect("positions have 32 bits").div_ceil(GROUP)
    }
}

impl Part<PageKey> for EstateIndex {
    fn restore(checkpoint: &Checkpoint<'_>) -> Result<Self, PageError> {
        let mut index = Self::default();
        for (player, page) in checkpoint.pages(of_kind!(EstateIndex)) {
            let entries =
                page::decode(page).and_then(checked).map_err(|fault| fault.at(PageKey::EstateIndex(player)))?;
            index.single.get_or_insert_with(player, || entries);
        }
        for (number, page) in checkpoint.pages(of_kind!(EstateGroup)) {
            let restored = page::decode(page).and_then(|group| index.restore_group(number, group));
            restored.map_err(|fault| fault.at(PageKey::EstateGroup(number)))?;
        }
        index.may_have_tombstones = index.has_tombstones();
        Ok(index)
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        for player in std::mem::take(&mut self.changed_single) {
            page::write(pages, PageKey::EstateIndex(player), self.single.get(&player).map(Entries::as_slice));
        }
        for number in std::mem::take(&mut self.changed_groups) {
            let estates = self.grouped.at(number * GROUP..(number + 1) * GROUP);
            let group: Vec<_> = estates.map(|(player, entries)| (player, entries.as_slice())).collect();
            page::write(pages, PageKey::EstateGroup(number), (!group.is_empty()).then_some(group));
        }
    }

    fn size(&self) -> Size {
        let of_estate =
            |entries: &Entries| usize::from(entries.spilled()) * entries.capacity() * size_of::<IndexEntry>();
        Size {
            pages: self.groups() as usize + self.single.len(),
            bytes: self.grouped.heap_bytes(of_estate) + self.single.heap_bytes(of_estate),
        }
    }

    fn split_off(&mut self, cut: Cut) -> Self {
        // Both shards rewrite all their groups.
        self.changed_groups.extend(0..self.groups());

        let moves = |player: &PlayerName| cut.moves_player(player);
        let mut child = Self {
            grouped: self.grouped.split_off(moves),
            single: self.single.split_off(moves),
            may_have_tombstones: self.may_have_tombstones,
            ..Self::default()
        };
        child.changed_groups.extend(0..child.groups());
        child
    }

    fn absorb(&mut self, other: Self) {
        self.may_have_tombstones |= other.may_have_tombstones;
        for (player, entries) in other.grouped.into_sorted() {
            let (position, _) = self.grouped.locate_or_insert_with(player, || entries);
            self.changed_groups.insert(position / GROUP);
        }
        for (player, entries) in other.single.into_sorted() {
            self.single.get_or_insert_with(player, || entries);
        }
    }

    fn reseed(&mut self, secret: u64) {
        self.grouped.reseed(secret);
        self.single.reseed(secret);
    }
}

fn keep_latest(entries: &mut Entries, entry: IndexEntry) -> bool {
    match entries.binary_search_by_key(&entry.chunk, |entry| entry.chunk) {
        Ok(at) if entries[at].version >= entry.version => return false,
        Ok(at) => entries[at] = entry,
        Err(at) => entries.insert(at, entry),
    }
    true
}

fn checked(entries: Vec<IndexEntry>) -> Result<Entries, PageFault> {
    let is_valid = !entries.is_empty() && entries.is_sorted_by(|one, next| one.chunk < next.chunk);
    is_valid.then(|| entries.into()).ok_or(PageFault::Invalid("an impossible list of chunks"))
}
