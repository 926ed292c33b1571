//! The cache of one zoomed-out block: the owner counts of its cells, and which cells have changed recently.
//!
//! Such a block spans many shards. Each shard is read at some slot, and later changes of owner are added, so reads and changes may arrive
//! in any order. The changes are kept for a while, because a later read may return older counts for some shard. If a read lacks changes
//! that were already dropped, the block must be read again.

use super::frames;
use bytes::Bytes;
use paxos::Slot;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use world::{Block, Census, FieldId, Shift};

/// Enough for the changes in a busy cluster while a large block is being read.
const MAX_HISTORY: usize = 65_536;
const MAX_CHANGED_CELLS: usize = 8_192;

/// Turns reads and changes into frames for viewers at any version.
#[derive(Debug)]
pub struct TileCache {
    block: Block,
    cells: BTreeMap<u16, Census>,
    /// The slot up to which each shard's part is known.
    slots: BTreeMap<ShardId, Slot>,
    shifts: VecDeque<(ShardId, Slot, FieldId, Shift)>,
    /// The slot of the newest change of each shard that was forgotten.
    forgotten: BTreeMap<ShardId, Slot>,
    /// The version that viewers are shown; 0 before the first read.
    version: u64,
    /// Cells that have changed since the last version.
    dirty: BTreeSet<u16>,
    /// Every cell that changed after version `floor`.
    changed: VecDeque<(u64, u16)>,
    floor: u64,
    snapshot: Option<(u64, Bytes)>,
    last: Option<(u64, u64, Bytes)>,
    bound_ms: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Update {
    /// The viewer is up to date.
    Nothing,
    /// This frame; after it, the viewer has seen this version.
    Frame(Bytes, u64),
    /// The block must be read first.
    Unknown,
}

impl TileCache {
    pub fn new(block: Block) -> Self {
        Self {
            block,
            cells: BTreeMap::new(),
            slots: BTreeMap::new(),
            shifts: VecDeque::new(),
            forgotten: BTreeMap::new(),
            version: 0,
            dirty: BTreeSet::new(),
            changed: VecDeque::new(),
            floor: 0,
            snapshot: None,
            last: None,
            bound_ms: None,
        }
    }

    pub fn is_known(&self) -> bool {
        self.version > 0
    }

    /// The staleness bound of the shards that have no local replica.
    pub fn bound_ms(&self) -> Option<u64> {
        self.bound_ms
    }

    /// Whether changes were forgotten that a read of these shards at these slots does not contain.
    pub fn has_forgotten(&self, slots: impl IntoIterator<Item = (ShardId, Slot)>) -> bool {
        slots.into_iter().any(|(shard, slot)| self.forgotten.get(&shard).is_some_and(|forgotten| slot < *forgotten))
    }

    /// Stores a read: the counts, the slot of each shard, and the staleness bound of the remote shards.
    pub fn read(
        &mut self,
        cells: &[(u16, Census)],
        slots: impl IntoIterator<Item = (ShardId, Slot)>,
        bound_ms: Option<u64>,
    ) {
        self.bound_ms = bound_ms;
        let mut read: BTreeMap<u16, Census> = cells.iter().copied().collect();
        self.slots = slots.into_iter().collect();
        for (shard, slot, field, shift) in &self.shifts {
            if self.slots.get(shard).is_some_and(|known| slot > known) {
                read.entry(self.block.offset(*field)).or_default().shift(*shift);
            }
        }
        for (shard, slot, ..) in &self.shifts {
            if let Some(known) = self.slots.get_mut(shard) {
                *known = (*slot).max(*known);
            }
        }
        read.retain(|_, census| *census != Census::NOBODY);
        if self.version == 0 {
            (self.version, self.cells) = (1, read);
            self.floor = 1;
            return;
        }
        let both = self.cells.keys().chain(read.keys()).copied();
        let differs = |offset: &u16| self.cells.get(offset) != read.get(offset);
        let differing: BTreeSet<u16> = both.filter(differs).collect();
        self.dirty.extend(differing);
        self.cells = read;
    }

    /// These fields of `shard` have changed owners, up to `slot`. Returns whether that changes this block.
    pub fn shifted(&mut self, shard: ShardId, slot: Slot, shifts: &[(FieldId, Shift)]) -> bool {
        let block = self.block;
        let here = shifts.iter().filter(|(field, _)| Block::of(block.zoom(), *field) == block);
        let known = self.slots.get(&shard).copied();
        let mut any = false;
        for (field, shift) in here {
            if self.shifts.len() >= MAX_HISTORY {
                self.forget(1);
            }
            self.shifts.push_back((shard, slot, *field, *shift));
            if known.is_some_and(|known| slot > known) {
                any = true;
                let offset = self.block.offset(*field);
                let census = self.cells.entry(offset).or_default();
                census.shift(*shift);
                if *census == Census::NOBODY {
                    self.cells.remove(&offset);
                }
                self.dirty.insert(offset);
            }
        }
        if let (true, Some(known)) = (any, self.slots.get_mut(&shard)) {
            *known = slot;
        }
        any
    }

    /// Makes the pending changes a new version. Returns whether there were any.
    pub fn commit_version(&mut self) -> bool {
        if self.dirty.is_empty() {
            return false;
        }
        self.version += 1;
        for offset in std::mem::take(&mut self.dirty) {
            if self.changed.len() >= MAX_CHANGED_CELLS
                && let Some((oldest, _)) = self.changed.pop_front()
            {
                self.floor = self.floor.max(oldest);
            }
            self.changed.push_back((self.version, offset));
        }
        true
    }

    /// Changes were lost, so the block must be read again. Viewers then get the difference.
    pub fn invalidate(&mut self) {
        self.slots.clear();
        self.forget(self.shifts.len());
    }

    pub fn history_len(&self) -> usize {
        self.shifts.len()
    }

    /// Drops the older half of the history.
    pub fn trim_history(&mut self) {
        self.forget(self.shifts.len() / 2);
        self.shifts.shrink_to_fit();
    }

    fn forget(&mut self, count: usize) {
        for (shard, slot, ..) in self.shifts.drain(..count) {
            let forgotten = self.forgotten.entry(shard).or_default();
            *forgotten = slot.max(*forgotten);
        }
    }

    pub fn encoded_bytes(&self) -> usize {
        self.snapshot.as_ref().map_or(0, |(_, frame)| frame.len())
    }

    pub fn drop_encoded(&mut self) {
        (self.snapshot, self.last) = (None, None);
    }

    /// What to send to a viewer that has version `seen`.
    pub fn update(&mut self, seen: Option<u64>) -> Update {
        if self.version == 0 {
            return Update::Unknown;
        }
        let version = self.version;
        let frame = match seen {
            Some(seen) if seen >= version => return Update::Nothing,
            Some(seen) if seen >= self.floor => match &self.last {
                Some((from, to, frame)) if (*from, *to) == (seen, version) => frame.clone(),
                _ => {
                    let from = self.changed.partition_point(|(version, _)| *version <= seen);
                    let cells: BTreeSet<u16> = self.changed.range(from..).map(|(_, offset)| *offset).collect();
                    let cells =
                        cells.into_iter().map(|cell| (cell, self.cells.get(&cell).copied().unwrap_or_default()));
                    let frame = frames::tiles(self.block, false, self.bound_ms, cells);
                    self.last = Some((seen, version, frame.clone()));
                    frame
                }
            },
            _ => match &self.snapshot {
                Some((of, frame)) if *of == version => frame.clone(),
                _ => {
                    let cells = self.cells.iter().map(|(offset, census)| (*offset, *census));
                    let frame = frames::tiles(self.block, true, self.bound_ms, cells);
                    self.snapshot = Some((version, frame.clone()));
                    frame
                }
            },
        };
        Update::Frame(frame, version)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::{Banner, Zoom};

    const A: ShardId = ShardId(1);
    const B: ShardId = ShardId(2);

    fn at(x: u32) -> FieldId {
        FieldId::new(x, 0).unwrap()
    }

    fn banner() -> Banner {
        Banner::of(&"scrat".parse().unwrap())
    }

    fn claim(x: u32) -> (FieldId, Shift) {
        (at(x), Shift { from: None, to: Some(banner()) })
    }

    fn abandon(x: u32) -> (FieldId, Shift) {
        (at(x), Shift { from: Some(banner()), to: None })
    }

    fn census(count: usize) -> Census {
        let mut census = Census::NOBODY;
        (0..count).for_each(|_| census.enter(banner()));
        census
    }

    fn tiles() -> TileCache {
        TileCache::new(Block::of(Zoom::try_from(1).unwrap(), at(0)))
    }

    fn counts(tiles: &TileCache) -> Vec<(u16, u32)> {
        tiles.cells.iter().map(|(offset, census)| (*offset, census.sum())).collect()
    }

    /// Whether the frame is the whole block, and the offset and sum of each cell.
    fn decode(update: Update) -> (bool, Vec<(u32, u32)>) {
        let Update::Frame(frame, _) = update else { panic!("{update:?}") };
        let raw: (u8, u8, u32, u32, bool, Option<u64>, Vec<Vec<u32>>) = rmp_serde::from_slice(&frame).expect("tiles");
        let sum = |row: &Vec<u32>| (row[0], row[1..].chunks(2).map(|pair| pair[1]).sum());
        (raw.4, raw.6.iter().map(sum).collect())
    }

    #[test]
    fn earlier_changes_count_only_if_the_read_lacks_them() {
        let mut tiles = tiles();
        assert!(!tiles.shifted(A, Slot(5), &[claim(0)]) && !tiles.shifted(A, Slot(7), &[claim(1)]));
        tiles.shifted(B, Slot(3), &[claim(8)]);
        assert_eq!(tiles.update(None), Update::Unknown);
        tiles.read(&[(0, census(1))], [(A, Slot(5)), (B, Slot(2))], None);
        assert_eq!(counts(&tiles), [(0, 2), (2, 1)]);
        assert!(!tiles.shifted(A, Slot(7), &[claim(1)]), "a duplicate");
        assert!(tiles.shifted(A, Slot(8), &[abandon(1)]));
        assert_eq!(counts(&tiles), [(0, 1), (2, 1)]);
    }

    #[test]
    fn a_later_read_that_is_older_in_one_shard_undoes_no_change() {
        let mut tiles = tiles();
        tiles.read(&[], [(A, Slot(1)), (B, Slot(1))], None);
        tiles.shifted(A, Slot(9), &[claim(0)]);
        tiles.commit_version();
        // This read knows a newer state of B, and of A the same as before.
        tiles.read(&[(2, census(3))], [(A, Slot(4)), (B, Slot(6))], None);
        assert_eq!(counts(&tiles), [(0, 1), (2, 3)]);
        tiles.commit_version();
        assert_eq!(decode(tiles.update(Some(2))), (false, vec![(2, 3)]));
    }

    #[test]
    fn a_read_that_lacks_dropped_changes_is_detected() {
        let mut tiles = tiles();
        for slot in 1..=MAX_HISTORY as u64 + 9 {
            tiles.shifted(A, Slot(slot), &[if slot % 2 == 0 { abandon(0) } else { claim(0) }]);
        }
        assert_eq!(tiles.history_len(), MAX_HISTORY);
        assert!(tiles.has_forgotten([(B, Slot(1)), (A, Slot(8))]));
        assert!(!tiles.has_forgotten([(B, Slot(1)), (A, Slot(9))]));
        tiles.trim_history();
        assert!(tiles.has_forgotten([(A, Slot(9))]) && tiles.history_len() == MAX_HISTORY / 2);
    }

    #[test]
    fn viewers_get_a_delta_or_a_snapshot() {
        let mut tiles = tiles();
        tiles.read(&[(0, census(1)), (9, census(2))], [(A, Slot(1))], None);
        assert_eq!(decode(tiles.update(None)), (true, vec![(0, 1), (9, 2)]));
        assert!(!tiles.commit_version());
        tiles.shifted(A, Slot(2), &[abandon(0), claim(4)]);
        assert_eq!(tiles.update(Some(1)), Update::Nothing, "the version is not committed yet");
        assert!(tiles.commit_version());
        assert_eq!(decode(tiles.update(Some(1))), (false, vec![(0, 0), (1, 1)]));
        tiles.shifted(A, Slot(3), &[claim(5)]);
        tiles.commit_version();
        assert_eq!(decode(tiles.update(Some(2))), (false, vec![(1, 2)]));
        assert_eq!(decode(tiles.update(Some(1))), (false, vec![(0, 0), (1, 2)]));
        assert_eq!(decode(tiles.update(None)), (true, vec![(1, 2), (9, 2)]));
        assert_eq!(tiles.update(Some(3)), Update::Nothing);
    }

    #[test]
    fn a_viewer_below_the_floor_gets_a_snapshot() {
        let mut tiles = tiles();
        tiles.read(&[], [(A, Slot(1))], None);
        for slot in 2..=MAX_CHANGED_CELLS as u64 + 2 {
            tiles.shifted(A, Slot(slot), &[if slot % 2 == 0 { claim(0) } else { abandon(0) }]);
            tiles.commit_version();
        }
        assert!(decode(tiles.update(Some(1))).0);
        assert!(!decode(tiles.update(Some(tiles.version - 1))).0);
    }

    #[test]
    fn after_a_loss_viewers_get_only_the_difference() {
        let mut tiles = tiles();
        tiles.read(&[(0, census(1)), (9, census(2))], [(A, Slot(1))], None);
        tiles.invalidate();
        assert!(!tiles.shifted(A, Slot(7), &[claim(0)]), "until it has been read again");
        tiles.read(&[(0, census(3)), (9, census(2))], [(A, Slot(6))], None);
        tiles.commit_version();
        assert_eq!(decode(tiles.update(Some(1))), (false, vec![(0, 4)]));
    }
}
