//! The estate index: the chunks in which this land's players have fields, wherever those chunks are.
//!
//! It follows the [reports](super::estate_reports) of the chunks' shards, and is exact once they have all arrived. An entry without fields
//! stays as a tombstone, so that a delayed report cannot revive it.
//!
//! From feature level 5, small estates share a checkpoint page, in *groups* that fill in the order of arrival. A wave of newcomers then
//! appends a few pages, where a page for each name would rewrite most of the store's B-tree.

use super::dirty_set::DirtySet;
use super::page::{Page, PageFault};
use super::{EstateReport, Land, PageError, PageKey};
use crate::document::{Reader, Selection};
use crate::{ChunkId, Estate, FeatureLevel, Millis, PlayerName, PlayerState};
use primitives::SeededMap;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;
use std::collections::{BTreeMap, BTreeSet};

/// The players in each group but the last. This is part of the format.
const GROUP: u32 = 64;
/// An estate with more chunks gets a page of its own, so that a change of a small estate never rewrites a large one.
const MAX_GROUPED_CHUNKS: usize = 16;

/// The latest report of one chunk. A list of them, by chunk, is the page of [`PageKey::EstateIndex`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct IndexEntry {
    pub chunk: ChunkId,
    pub fields: u16,
    pub version: u64,
}

/// A player's entries. Most players have one chunk, which needs no allocation.
type Entries = SmallVec<[IndexEntry; 1]>;

/// The page of [`PageKey::EstateGroup`].
pub(super) type Group = Vec<(PlayerName, Vec<IndexEntry>)>;

/// Each player is in at most one of the two maps.
#[derive(Clone, Debug, Default)]
pub(super) struct EstateIndex {
    /// A player's position in this map determines the group.
    grouped: SeededMap<PlayerName, Entries>,
    /// The estates with a page of their own.
    single: SeededMap<PlayerName, Entries>,
    changed_groups: DirtySet<u32>,
    changed_single: BTreeSet<PlayerName>,
}

impl EstateIndex {
    pub fn reseed(&mut self, secret: u64) {
        self.grouped.reseed(secret);
        self.single.reseed(secret);
    }

    fn of(&self, player: &PlayerName) -> &[IndexEntry] {
        self.grouped.get(player).or_else(|| self.single.get(player)).map_or(&[], Entries::as_slice)
    }

    /// All entries, tombstones included.
    pub fn entries(&self) -> impl Iterator<Item = (PlayerName, IndexEntry)> {
        let estates = self.grouped.sorted().chain(self.single.sorted());
        estates.flat_map(|(player, entries)| entries.iter().map(|entry| (*player, *entry)))
    }

    /// Returns false if the index has a later version of `entry`.
    fn update(&mut self, player: PlayerName, entry: IndexEntry, level: FeatureLevel) -> bool {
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

    fn groups(&self) -> u32 {
        u32::try_from(self.grouped.len()).expect("positions have 32 bits").div_ceil(GROUP)
    }

    /// Both parts then rewrite all their groups.
    pub fn split_off(&mut self, moves: impl Fn(&PlayerName) -> bool) -> Self {
        self.changed_groups.extend(0..self.groups());

        let mut child =
            Self { grouped: self.grouped.split_off(&moves), single: self.single.split_off(&moves), ..Self::default() };
        child.changed_groups.extend(0..child.groups());
        child
    }

    pub fn absorb(&mut self, other: Self) {
        for (player, entries) in other.grouped.into_sorted() {
            let (position, _) = self.grouped.locate_or_insert_with(player, || entries);
            self.changed_groups.insert(position / GROUP);
        }
        for (player, entries) in other.single.into_sorted() {
            self.single.get_or_insert_with(player, || entries);
        }
    }

    pub fn heap_bytes(&self) -> usize {
        let of_estate =
            |entries: &Entries| usize::from(entries.spilled()) * entries.capacity() * size_of::<IndexEntry>();
        self.grouped.heap_bytes(of_estate) + self.single.heap_bytes(of_estate)
    }
}

/// Checkpoints.
impl EstateIndex {
    pub fn drain_changes(&mut self, take: &mut impl FnMut(PageKey, Option<&[u8]>)) {
        let mut page = Vec::new();
        for player in std::mem::take(&mut self.changed_single) {
            let entries = self.of(&player);
            page.clear();
            Page::encode(&mut page, &entries);
            take(PageKey::EstateIndex(player), self.single.get(&player).map(|_| &page[..]));
        }
        for number in std::mem::take(&mut self.changed_groups) {
            let estates = self.grouped.at(number * GROUP..(number + 1) * GROUP);
            let group: Vec<_> = estates.map(|(player, entries)| (player, entries.as_slice())).collect();
            page.clear();
            Page::encode(&mut page, &group);
            take(PageKey::EstateGroup(number), (!group.is_empty()).then_some(&page));
        }
    }

    /// Returns false if the player had a page already.
    pub fn restore_single(&mut self, player: PlayerName, page: &[u8]) -> Result<bool, PageFault> {
        let entries = checked(Page::decode(page)?)?;
        Ok(std::mem::replace(self.single.get_or_insert_with(player, Entries::new), entries).is_empty())
    }

    /// Takes all groups, after the single pages.
    pub fn restore_groups(&mut self, groups: BTreeMap<u32, Group>) -> Result<(), PageError> {
        groups.into_iter().try_for_each(|(number, group)| {
            let restored = self.restore_group(number, group);
            restored.map_err(|fault| PageError::Refused { key: PageKey::EstateGroup(number), fault })
        })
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

impl Land {
    /// The state of a player whose bucket belongs to this land, at log time `now`.
    pub fn player_state(&self, player: &PlayerName, now: Millis) -> PlayerState {
        let estate = || Estate {
            fields: self.indexed_estate(player).map(|(_, fields)| u64::from(fields)).sum(),
            chunks: self.indexed_estate(player).take(Estate::MAX_CHUNKS).collect(),
        };
        PlayerState {
            time: now,
            wallet: self.player(player),
            progress: self.progress(player),
            trades: self.trades(player, now),
            estate: self.reports.is_enabled().then(estate),
            documents: self.read_documents(Selection::Player(*player), Reader::Player(*player)).unwrap_or_default(),
        }
    }

    /// The chunks in which the index says that a player has fields, and how many in each.
    pub fn indexed_estate(&self, player: &PlayerName) -> impl Iterator<Item = (ChunkId, u16)> {
        let entries = self.index.of(player).iter();
        entries.filter(|entry| entry.fields > 0).map(|entry| (entry.chunk, entry.fields))
    }

    /// Warms the CPU's cache for applying these reports.
    pub fn prefetch_index<'a>(&self, reports: impl Iterator<Item = &'a EstateReport>) {
        self.index.grouped.prefetch(reports.map(|report| &report.player));
    }

    /// Whether the index has `report` or a later one.
    pub fn has_indexed(&self, report: &EstateReport) -> bool {
        let entries = self.index.of(&report.player);
        let found = entries.binary_search_by_key(&report.chunk, |entry| entry.chunk);
        found.is_ok_and(|at| entries[at].version >= report.version)
    }

    /// Applies a report, unless it is outdated or its player is deleted. Returns whether the player's state has changed.
    pub fn index_estate(&mut self, &EstateReport { chunk, player, fields, version }: &EstateReport) -> bool {
        !self.is_deleted(&player) && self.index.update(player, IndexEntry { chunk, fields, version }, self.level)
    }
}
