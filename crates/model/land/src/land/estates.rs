//! Both ends of the estate index.

use super::borrows::{EstatesMut, EstatesRef};
use crate::page::Backfill;
use crate::parts::estate_index::IndexEntry;
use crate::parts::expiry::IdleDays;
use intershard::{EstateReport, EstateReportId};
use std::collections::BTreeSet;
use world::{ChunkId, PlayerName};

impl EstatesRef<'_> {
    /// The unacknowledged reports of `chunk` whose versions are `wanted`.
    pub fn estate_reports(self, chunk: ChunkId, wanted: impl Fn(u64) -> bool) -> impl Iterator<Item = EstateReport> {
        let reports = self.estate_reports.of(chunk).iter();
        // The owners of a chunk are adjacent in memory, whereas each costs cache misses in the ownership index.
        let resident = self.chunks.peek(chunk);
        reports.filter(move |(_, version)| wanted(*version)).map(move |&(player, version)| EstateReport {
            chunk,
            player,
            fields: resident.map_or_else(|| self.ownership.fields_in(&player, chunk), |it| it.fields_of(&player)),
            version,
        })
    }

    /// Whether a report is unacknowledged, or a chunk has yet to be backfilled.
    pub fn owes_estate_reports(self) -> bool {
        !self.estate_reports.is_empty() || self.chunks_to_backfill().next().is_some()
    }

    /// The number of such reports and chunks.
    pub fn pending_estate_reports(self) -> usize {
        self.estate_reports.len() + self.chunks_to_backfill().count()
    }

    /// The chunks whose owners may never have been reported, in the order in which [`EstatesMut::backfill`] takes them.
    pub fn chunks_to_backfill(self) -> impl Iterator<Item = ChunkId> {
        let after = if let Backfill::After(after) = self.estate_reports.backfill() { Some(after) } else { None };
        after.into_iter().flat_map(|after| self.ownership.chunks_after(after))
    }

    /// The chunks in which the index says that a player has fields, and how many in each.
    pub fn indexed_estate(self, player: &PlayerName) -> impl Iterator<Item = (ChunkId, u16)> {
        let entries = self.estate_index.of(player).iter();
        entries.filter(|entry| entry.fields > 0).map(|entry| (entry.chunk, entry.fields))
    }

    /// Whether the index has `report` or a later one.
    pub fn has_indexed(self, report: &EstateReport) -> bool {
        let entries = self.estate_index.of(&report.player);
        let found = entries.binary_search_by_key(&report.chunk, |entry| entry.chunk);
        found.is_ok_and(|at| entries[at].version >= report.version)
    }
}

impl EstatesMut<'_> {
    /// Applies the acknowledgement of a report, unless a later report has replaced it.
    pub fn acknowledge_estate(&mut self, report: &EstateReport) {
        self.estate_reports
            .acknowledge(report.chunk, |player, version| *player == report.player && version == report.version);
    }

    /// Applies the acknowledgements of many reports, whose ids are in ascending order.
    pub fn acknowledge_estates(&mut self, ids: &[EstateReportId]) {
        for of_chunk in ids.chunk_by(|one, next| one.0 == next.0) {
            let chunk = of_chunk[0].0;
            self.estate_reports
                .acknowledge(chunk, |_, version| of_chunk.binary_search_by_key(&version, |id| id.1).is_ok());
        }
    }

    /// Reports all owners of `chunk`, if it is the next to backfill. The chunk must be in memory.
    pub fn backfill(&mut self, chunk: ChunkId) {
        if self.view().chunks_to_backfill().next() != Some(chunk) {
            return;
        }

        // Sorted, because their order in memory depends on when a replica has loaded the chunk.
        let owners = self.chunks.plots(chunk).owners();
        for player in owners.map(|(player, _)| *player).collect::<BTreeSet<_>>() {
            self.estate_reports.add(chunk, player);
        }
        self.backfill_after(Some(chunk));
    }

    pub(super) fn backfill_after(&mut self, after: Option<ChunkId>) {
        let has_more = self.ownership.chunks_after(after).next().is_some();
        self.estate_reports.set_backfill(if has_more { Backfill::After(after) } else { Backfill::Done });
    }

    /// Applies a report, unless it is outdated or its player is deleted. Returns whether the player's state has changed.
    pub fn index_estate(&mut self, &EstateReport { chunk, player, fields, version }: &EstateReport) -> bool {
        !self.profiles.is_deleted(&player)
            && self.estate_index.update(
                player,
                IndexEntry { chunk, fields, version, idle: IdleDays::default() },
                self.env.level,
            )
    }
}
