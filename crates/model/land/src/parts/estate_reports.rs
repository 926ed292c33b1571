//! The sending side of the estate index: the reports that this land's chunks owe to their owners' shards.
//!
//! A report states a number, not a difference, and the highest version wins. So reports may be lost, repeated and reordered, and a later
//! change replaces a report that is not yet acknowledged.
//!
//! Land from before feature level 4 is *backfilled* chunk by chunk, so that an upgrade does not stall a large shard.

use super::dirty_set::DirtySet;
use crate::page;
use crate::page::{Backfill, Checkpoint, Counters, PageError, PageFault, PageKey, of_kind};
use primitives::part::{Cut, PageWriter, Part, Size, btree_bytes};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use world::plots::reserve_one;
use world::{ChunkId, PlayerName};

/// The version of each owner's unacknowledged report: the page of [`PageKey::EstateReports`].
pub type ChunkReports = BTreeMap<PlayerName, u64>;

/// The same in memory, by version. Most reports are appended, and leave together a moment later.
type Pending = Vec<(PlayerName, u64)>;

#[derive(Clone, Debug, Default)]
pub struct EstateReports {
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

    pub fn backfill(&self) -> Backfill {
        self.backfill
    }

    pub fn set_backfill(&mut self, backfill: Backfill) {
        self.backfill = backfill;
    }

    /// The chunks with unacknowledged reports, in order, beginning after `after`.
    pub fn chunks_after(&self, after: Option<ChunkId>) -> impl Iterator<Item = ChunkId> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.pending.range((from, Bound::Unbounded)).map(|(chunk, _)| *chunk)
    }

    pub fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }

    /// The owner and the version of each unacknowledged report of `chunk`.
    pub fn of(&self, chunk: ChunkId) -> &[(PlayerName, u64)] {
        self.pending.get(&chunk).map_or(&[], Vec::as_slice)
    }

    /// The number of a player's fields in a chunk has changed.
    pub fn add(&mut self, chunk: ChunkId, player: PlayerName) {
        if !self.is_enabled() {
            return;
        }

        let reports = self.pending.entry(chunk).or_default();
        if let Some(replaced) = reports.iter().rposition(|(owner, _)| *owner == player) {
            reports.remove(replaced);
        }

        self.version += 1;
        reserve_one(reports);
        reports.push((player, self.version));
        self.changed.insert(chunk);
    }

    pub fn acknowledge(&mut self, chunk: ChunkId, is_acknowledged: impl Fn(&PlayerName, u64) -> bool) {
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

    /// Gives later reports a version above `floor`.
    pub fn skip_versions(&mut self, floor: u64) {
        self.version = self.version.max(floor);
        self.backfill = self.backfill.max(Backfill::After(None));
    }
}

impl Part<PageKey> for EstateReports {
    fn restore(checkpoint: &Checkpoint<'_>) -> Result<Self, PageError> {
        let mut pending = BTreeMap::new();
        for (chunk, page) in checkpoint.pages(of_kind!(EstateReports)) {
            let key = PageKey::EstateReports(chunk);
            let mut reports = Pending::from_iter(page::decode::<ChunkReports>(page).map_err(|fault| fault.at(key))?);
            if reports.is_empty() {
                return Err(PageFault::Invalid("no reports").at(key));
            }
            reports.sort_by_key(|(_, version)| *version);
            pending.insert(chunk, reports);
        }

        let Counters { report_version: version, backfill, .. } = checkpoint.counters();
        Ok(Self { stored: pending.keys().copied().collect(), pending, version, backfill, changed: DirtySet::default() })
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        for chunk in std::mem::take(&mut self.changed) {
            let key = PageKey::EstateReports(chunk);
            if let Some(reports) = self.pending.get_mut(&chunk) {
                reports.shrink_to_fit();
                page::write(pages, key, Some(reports.iter().copied().collect::<ChunkReports>()));
                self.stored.insert(chunk);
            } else {
                pages.set(key, None);
                self.stored.remove(&chunk);
            }
        }
    }

    fn size(&self) -> Size {
        let lists: usize =
            self.pending.values().map(|reports| reports.capacity() * size_of::<(PlayerName, u64)>()).sum();
        let maps = btree_bytes::<(ChunkId, Pending)>(self.pending.len()) + btree_bytes::<ChunkId>(self.stored.len());
        Size { pages: self.pending.len(), bytes: lists + maps }
    }

    fn split_off(&mut self, cut: Cut) -> Self {
        Self {
            pending: self.pending.extract_if(.., |chunk, _| cut.moves_chunk(*chunk)).collect(),
            stored: self.stored.extract_if(.., |chunk| cut.moves_chunk(*chunk)).collect(),
            changed: DirtySet::default(),
            ..*self
        }
    }

    fn absorb(&mut self, other: Self) {
        if self.is_enabled() || other.is_enabled() {
            self.backfill = self.backfill.min(other.backfill);
            self.skip_versions(other.version);
        }
        self.pending.extend(other.pending);
        self.stored.extend(other.stored);
    }
}
