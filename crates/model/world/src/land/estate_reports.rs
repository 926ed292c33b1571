//! The sending side of the estate index: the reports that this land's chunks owe to their owners' shards.
//!
//! A report states a number, not a difference, and the highest version wins. So reports may be lost, repeated and reordered, and a later
//! change replaces a report that is not yet acknowledged.
//!
//! Land from before feature level 4 is *backfilled* chunk by chunk, so that an upgrade does not stall a large shard.

use super::Land;
use crate::{ChunkId, PlayerName};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

/// How many fields a player has in a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EstateReport {
    /// The chunk.
    pub chunk: ChunkId,
    /// The player, who need not be registered.
    pub player: PlayerName,
    /// Zero once the player has lost the last field there.
    pub fields: u16,
    /// Rises with every change of `fields`.
    pub version: u64,
}

/// How far the backfill has got. The variants are in the order of its progress.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Backfill {
    /// Nothing is reported below feature level 4.
    #[default]
    Disabled,
    /// The chunks after this one remain, or all chunks.
    After(Option<ChunkId>),
    /// Every chunk has been reported.
    Done,
}

/// The version of each owner's unacknowledged report: the page of [`PageKey::EstateReports`](super::PageKey::EstateReports).
pub(super) type ChunkReports = BTreeMap<PlayerName, u64>;

#[derive(Clone, Debug, Default)]
pub(super) struct EstateReports {
    pending: BTreeMap<ChunkId, ChunkReports>,
    /// The highest version so far. Both shards keep it in a split, and a merge takes the higher one.
    version: u64,
    backfill: Backfill,
}

impl EstateReports {
    pub fn is_enabled(&self) -> bool {
        self.backfill != Backfill::Disabled
    }

    pub fn version(&self) -> u64 {
        self.version
    }

    pub fn len(&self) -> usize {
        self.pending.values().map(BTreeMap::len).sum()
    }

    /// The part of the head page; `None` below feature level 4.
    pub fn head(&self) -> Option<(u64, Backfill)> {
        self.is_enabled().then_some((self.version, self.backfill))
    }

    pub fn restore_head(&mut self, head: Option<(u64, Backfill)>) {
        (self.version, self.backfill) = head.unwrap_or_default();
    }

    pub fn page(&self, chunk: ChunkId) -> Option<&ChunkReports> {
        self.pending.get(&chunk)
    }

    /// Returns false if the chunk had a page already.
    pub fn restore(&mut self, chunk: ChunkId, page: ChunkReports) -> bool {
        self.pending.insert(chunk, page).is_none()
    }

    /// Gives later reports a version above `floor`.
    pub fn skip_versions(&mut self, floor: u64) {
        self.version = self.version.max(floor);
        self.backfill = self.backfill.max(Backfill::After(None));
    }

    pub fn split_off(&mut self, moves: impl Fn(ChunkId) -> bool) -> Self {
        Self { pending: self.pending.extract_if(.., |chunk, _| moves(*chunk)).collect(), ..*self }
    }

    pub fn absorb(&mut self, other: Self) {
        if self.is_enabled() || other.is_enabled() {
            self.backfill = self.backfill.min(other.backfill);
            self.skip_versions(other.version);
        }
        self.pending.extend(other.pending);
    }
}

impl Land {
    /// The unacknowledged reports, by chunk and player, beginning after those of `after`.
    pub fn estate_reports(&self, after: Option<(ChunkId, PlayerName)>) -> impl Iterator<Item = EstateReport> {
        let from = after.map_or(Bound::Unbounded, |(chunk, _)| Bound::Included(chunk));
        let chunks = self.reports.pending.range((from, Bound::Unbounded));

        chunks
            .flat_map(|(chunk, owners)| owners.iter().map(|(player, version)| ((*chunk, *player), *version)))
            .skip_while(move |(key, _)| Some(*key) <= after)
            .map(|((chunk, player), version)| EstateReport {
                chunk,
                player,
                fields: self.estates.fields_in(&player, chunk),
                version,
            })
    }

    /// Whether a report is unacknowledged, or a chunk has yet to be backfilled.
    pub fn owes_estate_reports(&self) -> bool {
        !self.reports.pending.is_empty() || self.chunks_to_backfill().next().is_some()
    }

    /// The number of such reports and chunks.
    pub fn pending_estate_reports(&self) -> usize {
        self.reports.len() + self.chunks_to_backfill().count()
    }

    /// Applies the acknowledgement of a report, unless a later report has replaced it.
    pub fn acknowledge_estate(&mut self, report: &EstateReport) {
        let Some(owners) = self.reports.pending.get_mut(&report.chunk) else { return };
        if owners.get(&report.player) != Some(&report.version) {
            return;
        }

        owners.remove(&report.player);
        if owners.is_empty() {
            self.reports.pending.remove(&report.chunk);
        }
        self.changes.reports.insert(report.chunk);
    }

    /// The chunks whose owners may never have been reported, in the order in which [`Land::backfill`] takes them.
    pub fn chunks_to_backfill(&self) -> impl Iterator<Item = ChunkId> {
        let after = if let Backfill::After(after) = self.reports.backfill { Some(after) } else { None };
        after.into_iter().flat_map(|after| self.estates.chunks_after(after))
    }

    /// Reports all owners of `chunk`, if it is the next to backfill. The chunk must be in memory.
    pub fn backfill(&mut self, chunk: ChunkId) {
        if self.chunks_to_backfill().next() != Some(chunk) {
            return;
        }

        // Sorted, because their order in memory depends on when a replica has loaded the chunk.
        let owners = self.chunk(chunk).into_iter().flat_map(super::Chunk::owners);
        for player in owners.map(|(player, _)| *player).collect::<BTreeSet<_>>() {
            self.report_estate(chunk, player);
        }
        self.backfill_after(Some(chunk));
    }

    pub(super) fn backfill_after(&mut self, after: Option<ChunkId>) {
        let has_more = self.estates.chunks_after(after).next().is_some();
        self.reports.backfill = if has_more { Backfill::After(after) } else { Backfill::Done };
        self.changes.head = true;
    }

    /// The number of a player's fields in a chunk has changed.
    pub(super) fn report_estate(&mut self, chunk: ChunkId, player: PlayerName) {
        if !self.reports.is_enabled() {
            return;
        }

        self.reports.version += 1;
        self.reports.pending.entry(chunk).or_default().insert(player, self.reports.version);
        self.changes.reports.insert(chunk);
        self.changes.head = true;
    }
}
