//! The sending side of the estate index: the reports that this land's chunks owe to their owners' shards.
//!
//! A report states a number, not a difference, and the highest version wins. So reports may be lost, repeated and reordered, and a later
//! change replaces a report that is not yet acknowledged.
//!
//! Land from before feature level 4 is *backfilled* chunk by chunk, so that an upgrade does not stall a large shard.

use super::chunk::reserve_one;
use super::dirty_set::DirtySet;
use super::page::Page;
use super::{Land, PageKey};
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

/// A report's chunk and version. The versions of a chunk never repeat, whatever splits, merges and recoveries it goes through.
pub type EstateReportId = (ChunkId, u64);

impl EstateReport {
    /// What identifies the report.
    pub fn id(&self) -> EstateReportId {
        (self.chunk, self.version)
    }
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

/// The version of each owner's unacknowledged report: the page of [`PageKey::EstateReports`].
pub(super) type ChunkReports = BTreeMap<PlayerName, u64>;

/// The same in memory, by version. Most reports are appended, and leave together a moment later.
type Pending = Vec<(PlayerName, u64)>;

#[derive(Clone, Debug, Default)]
pub(super) struct EstateReports {
    pending: BTreeMap<ChunkId, Pending>,
    /// The highest version so far. Both shards keep it in a split, and a merge takes the higher one.
    version: u64,
    backfill: Backfill,
    /// The chunks that have a page in the last checkpoint. Most reports come and go between two checkpoints, and never get one.
    stored: BTreeSet<ChunkId>,
    /// The chunks whose page the next checkpoint writes or deletes.
    changed: DirtySet<ChunkId>,
}

impl EstateReports {
    pub fn is_enabled(&self) -> bool {
        self.backfill != Backfill::Disabled
    }

    pub fn version(&self) -> u64 {
        self.version
    }

    pub fn len(&self) -> usize {
        self.pending.values().map(Vec::len).sum()
    }

    /// The part of the head page; `None` below feature level 4.
    pub fn head(&self) -> Option<(u64, Backfill)> {
        self.is_enabled().then_some((self.version, self.backfill))
    }

    pub fn restore_head(&mut self, head: Option<(u64, Backfill)>) {
        (self.version, self.backfill) = head.unwrap_or_default();
    }

    pub fn drain_changes(&mut self, take: &mut impl FnMut(PageKey, Option<&[u8]>)) {
        let mut page = Vec::new();
        for chunk in std::mem::take(&mut self.changed) {
            if let Some(reports) = self.pending.get_mut(&chunk) {
                reports.shrink_to_fit();
                page.clear();
                Page::encode(&mut page, &reports.iter().copied().collect::<ChunkReports>());
                take(PageKey::EstateReports(chunk), Some(&page));
                self.stored.insert(chunk);
            } else {
                take(PageKey::EstateReports(chunk), None);
                self.stored.remove(&chunk);
            }
        }
    }

    fn add(&mut self, chunk: ChunkId, player: PlayerName) {
        let reports = self.pending.entry(chunk).or_default();
        if let Some(replaced) = reports.iter().rposition(|(owner, _)| *owner == player) {
            reports.remove(replaced);
        }

        self.version += 1;
        reserve_one(reports);
        reports.push((player, self.version));
        self.changed.insert(chunk);
    }

    fn acknowledge(&mut self, chunk: ChunkId, is_acknowledged: impl Fn(&PlayerName, u64) -> bool) {
        let Some(reports) = self.pending.get_mut(&chunk) else { return };
        reports.retain(|(player, version)| !is_acknowledged(player, *version));

        self.changed.insert(chunk);
        if reports.is_empty() {
            self.pending.remove(&chunk);
            if !self.stored.contains(&chunk) {
                self.changed.remove(&chunk);
            }
        }
    }

    /// Returns false if the chunk had a page already.
    pub fn restore(&mut self, chunk: ChunkId, page: ChunkReports) -> bool {
        self.stored.insert(chunk);
        let mut reports: Pending = page.into_iter().collect();
        reports.sort_by_key(|(_, version)| *version);
        self.pending.insert(chunk, reports).is_none()
    }

    /// Gives later reports a version above `floor`.
    pub fn skip_versions(&mut self, floor: u64) {
        self.version = self.version.max(floor);
        self.backfill = self.backfill.max(Backfill::After(None));
    }

    pub fn split_off(&mut self, moves: impl Fn(ChunkId) -> bool) -> Self {
        Self {
            pending: self.pending.extract_if(.., |chunk, _| moves(*chunk)).collect(),
            stored: self.stored.extract_if(.., |chunk| moves(*chunk)).collect(),
            changed: DirtySet::default(),
            ..*self
        }
    }

    pub fn absorb(&mut self, other: Self) {
        if self.is_enabled() || other.is_enabled() {
            self.backfill = self.backfill.min(other.backfill);
            self.skip_versions(other.version);
        }
        self.pending.extend(other.pending);
        self.stored.extend(other.stored);
    }
}

impl Land {
    /// The chunks with unacknowledged reports, in order, beginning after `after`.
    pub fn reporting_chunks(&self, after: Option<ChunkId>) -> impl Iterator<Item = ChunkId> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.reports.pending.range((from, Bound::Unbounded)).map(|(chunk, _)| *chunk)
    }

    /// The unacknowledged reports of `chunk` whose versions are `wanted`.
    pub fn estate_reports(&self, chunk: ChunkId, wanted: impl Fn(u64) -> bool) -> impl Iterator<Item = EstateReport> {
        let reports = self.reports.pending.get(&chunk).into_iter().flatten();
        // The owners of a chunk are adjacent in memory, whereas each costs cache misses in the ownership index.
        let resident = self.chunks.get(&chunk);
        reports.filter(move |(_, version)| wanted(*version)).map(move |&(player, version)| EstateReport {
            chunk,
            player,
            fields: resident.map_or_else(|| self.estates.fields_in(&player, chunk), |it| it.plots_of(&player)),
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
        self.reports.acknowledge(report.chunk, |player, version| *player == report.player && version == report.version);
    }

    /// The same for many reports, in ascending order.
    pub fn acknowledge_estates(&mut self, ids: &[EstateReportId]) {
        for of_chunk in ids.chunk_by(|one, next| one.0 == next.0) {
            let chunk = of_chunk[0].0;
            self.reports.acknowledge(chunk, |_, version| of_chunk.binary_search_by_key(&version, |id| id.1).is_ok());
        }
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

        self.reports.add(chunk, player);
        self.changes.head = true;
    }
}
