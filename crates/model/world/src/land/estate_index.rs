//! The estate index: the chunks in which this land's players have fields, wherever those chunks are.
//!
//! It follows the [reports](super::estate_reports) of the chunks' shards, and is exact once they have all arrived. An entry without fields
//! stays as a tombstone, so that a delayed report cannot revive it.

use super::{EstateReport, Land};
use crate::document::{Reader, Selection};
use crate::{ChunkId, Estate, Millis, PlayerName, PlayerState};
use primitives::SeededMap;
use serde::{Deserialize, Serialize};

/// The latest report of one chunk. A list of them, by chunk, is the page of [`PageKey::EstateIndex`](super::PageKey::EstateIndex).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct IndexEntry {
    pub chunk: ChunkId,
    pub fields: u16,
    pub version: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct EstateIndex(SeededMap<PlayerName, Vec<IndexEntry>>);

impl EstateIndex {
    pub fn reseed(&mut self, secret: u64) {
        self.0.reseed(secret);
    }

    pub fn page(&self, player: &PlayerName) -> Option<&Vec<IndexEntry>> {
        self.0.get(player)
    }

    /// Returns false if the player had a page already.
    pub fn restore(&mut self, player: PlayerName, page: Vec<IndexEntry>) -> bool {
        std::mem::replace(self.0.get_or_insert_with(player, Vec::new), page).is_empty()
    }

    /// All entries, tombstones included.
    pub fn entries(&self) -> impl Iterator<Item = (PlayerName, IndexEntry)> {
        self.0.sorted().flat_map(|(player, entries)| entries.iter().map(|entry| (*player, *entry)))
    }

    pub fn split_off(&mut self, moves: impl Fn(&PlayerName) -> bool) -> Self {
        let mut moved = Vec::new();
        self.0.retain(|player, entries| {
            let stays = !moves(&player);
            if !stays {
                moved.push((player, std::mem::take(entries)));
            }
            stays
        });
        Self(SeededMap::of_distinct(moved))
    }

    pub fn absorb(&mut self, other: Self) {
        for (player, entries) in other.0.into_sorted() {
            self.restore(player, entries);
        }
    }

    pub fn heap_bytes(&self) -> usize {
        self.0.heap_bytes(|entries| entries.capacity() * size_of::<IndexEntry>())
    }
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
        let entries = self.index.page(player).into_iter().flatten();
        entries.filter(|entry| entry.fields > 0).map(|entry| (entry.chunk, entry.fields))
    }

    /// Whether the index has `report` or a later one.
    pub fn has_indexed(&self, report: &EstateReport) -> bool {
        let entries = self.index.page(&report.player).map_or(&[][..], Vec::as_slice);
        let found = entries.binary_search_by_key(&report.chunk, |entry| entry.chunk);
        found.is_ok_and(|at| entries[at].version >= report.version)
    }

    /// Applies a report, unless it is outdated or its player is deleted. Either way, it may be acknowledged.
    pub fn index_estate(&mut self, &EstateReport { chunk, player, fields, version }: &EstateReport) {
        if self.is_deleted(&player) {
            return;
        }

        // Most players have one chunk.
        let entries = self.index.0.get_or_insert_with(player, || Vec::with_capacity(1));
        let entry = IndexEntry { chunk, fields, version };
        match entries.binary_search_by_key(&chunk, |entry| entry.chunk) {
            Ok(at) if entries[at].version >= version => return,
            Ok(at) => entries[at] = entry,
            Err(at) => entries.insert(at, entry),
        }

        self.changes.index.insert(player);
        self.changed_players.insert(player);
    }

    /// Forgets where a deleted player had land.
    pub(super) fn erase_estate(&mut self, player: PlayerName) {
        if self.index.page(&player).is_some() {
            self.index.0.remove(&player);
            self.changes.index.insert(player);
        }
    }
}
