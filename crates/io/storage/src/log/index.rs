//! The log's in-memory index: the location of each slot's record, and the live bytes of each segment.

use super::LogError;
use paxos::{Ballot, Recovered, Slot};
use placement::ShardId;
use std::collections::{BTreeMap, VecDeque};
use std::path::Path;

/// A slot further than this from its neighbours goes into a map, so that a jump does not create a long run of vacant
/// entries.
const MAX_JUMP: u64 = 4096;

/// Where a record is. It takes 12 bytes, because there is one for every slot that the log still holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RecordLocation {
    /// Number of the segment; 0 means that there is no record.
    pub segment: u32,
    /// Offset in the segment.
    pub offset: u32,
    /// Length in bytes.
    pub len: u32,
}

impl RecordLocation {
    const VACANT: Self = Self { segment: 0, offset: 0, len: 0 };
}

/// The locations of one shard's slots: a dense run, and a map for the few that lie far from it.
#[derive(Debug, Default)]
pub(super) struct SlotIndex {
    base: u64,
    dense: VecDeque<RecordLocation>,
    sparse: BTreeMap<u64, RecordLocation>,
}

impl SlotIndex {
    /// The location of `slot`'s last record.
    pub fn get(&self, slot: Slot) -> Option<RecordLocation> {
        let near = slot.0.checked_sub(self.base).and_then(|at| self.dense.get(usize::try_from(at).ok()?));
        near.copied()
            .filter(|location| *location != RecordLocation::VACANT)
            .or_else(|| self.sparse.get(&slot.0).copied())
    }

    /// The locations of all slots.
    pub fn locations(&self) -> impl Iterator<Item = RecordLocation> {
        self.dense
            .iter()
            .copied()
            .filter(|location| *location != RecordLocation::VACANT)
            .chain(self.sparse.values().copied())
    }

    /// Sets the location of `slot`, and returns the one it had.
    pub fn set(&mut self, slot: Slot, location: RecordLocation) -> Option<RecordLocation> {
        let slot = slot.0;
        if self.dense.is_empty() {
            self.base = slot;
        }
        let end = self.base + self.dense.len() as u64;
        if slot + MAX_JUMP < self.base || slot > end + MAX_JUMP {
            return self.sparse.insert(slot, location);
        }
        for _ in slot..self.base {
            self.dense.push_front(RecordLocation::VACANT);
        }
        self.base = self.base.min(slot);
        for _ in end..=slot {
            self.dense.push_back(RecordLocation::VACANT);
        }
        let at = usize::try_from(slot - self.base).expect("within the run");
        let before = std::mem::replace(&mut self.dense[at], location);
        let sparse = self.sparse.remove(&slot);
        Some(before).filter(|location| *location != RecordLocation::VACANT).or(sparse)
    }

    /// Forgets all slots up to `through`, and calls `on_release` with the location of each.
    pub fn release(&mut self, through: Slot, mut on_release: impl FnMut(RecordLocation)) {
        while self.base <= through.0
            && let Some(location) = self.dense.pop_front()
        {
            self.base += 1;
            if location != RecordLocation::VACANT {
                on_release(location);
            }
        }
        if self.dense.is_empty() {
            self.dense = VecDeque::new();
        } else if self.dense.capacity() > 1024 && self.dense.capacity() / 4 > self.dense.len() {
            self.dense.shrink_to(self.dense.len() * 2);
        }
        if !self.sparse.is_empty() {
            let kept = self.sparse.split_off(&(through.0.saturating_add(1)));
            std::mem::replace(&mut self.sparse, kept).into_values().for_each(on_release);
        }
    }

    /// The slots from `first` to `last` whose last record is in `segment`, in no particular order.
    pub fn within(&self, first: Slot, last: Slot, segment: u32) -> impl Iterator<Item = (Slot, RecordLocation)> {
        let from = usize::try_from(first.0.saturating_sub(self.base)).unwrap_or(usize::MAX);
        let near = self.dense.iter().enumerate().skip(from);
        let near =
            near.map(|(at, location)| (self.base + at as u64, *location)).take_while(move |(slot, _)| *slot <= last.0);
        let sparse = self.sparse.iter().map(|(slot, location)| (*slot, *location));
        let sparse = sparse.filter(move |(slot, _)| (first.0..=last.0).contains(slot));
        near.chain(sparse)
            .filter(move |(_, location)| location.segment == segment)
            .map(|(slot, location)| (Slot(slot), location))
    }
}

/// What the index must know of a record.
pub(super) struct IndexEntry {
    pub shard: ShardId,
    /// The replica has left the shard, so nothing indexed for it before counts.
    pub retires: bool,
    pub ballot: Ballot,
    pub chosen: Slot,
    /// The slot, the record's offset in the segment, and the record's length.
    pub slot: Option<(Slot, u32, u32)>,
}

/// What the log knows about one shard.
#[derive(Debug, Default)]
struct ShardState {
    /// Slots up to here are no longer needed.
    released: Slot,
    /// Highest ballot promised or accepted.
    promised: Ballot,
    /// The newest segment that records this ballot.
    promised_in: u32,
    /// Highest watermark.
    chosen: Slot,
    /// The newest segment that records this watermark.
    chosen_in: u32,
    /// Where the shard's slots are.
    slots: SlotIndex,
}

/// What the records in one segment are about.
#[derive(Debug, Default)]
struct Usage {
    /// For each shard, the lowest and highest slot that has a record in the segment.
    slots: BTreeMap<ShardId, (Slot, Slot)>,
    /// Bytes of the records that are still needed: those that are the last of their slot.
    pinned: u64,
}

/// Where the log holds which slot, and what of each segment is still needed.
#[derive(Debug, Default)]
pub(super) struct Index {
    shards: BTreeMap<ShardId, ShardState>,
    segments: BTreeMap<u32, Usage>,
}

impl Index {
    /// Indexes a record in `segment`.
    pub fn record(&mut self, entry: &IndexEntry, segment: u32) {
        let &IndexEntry { shard, retires, ballot, chosen, slot } = entry;
        if retires {
            self.retire(shard);
        }
        let state = self.shards.entry(shard).or_default();
        if ballot >= state.promised {
            (state.promised, state.promised_in) = (ballot, segment);
        }
        if chosen >= state.chosen {
            (state.chosen, state.chosen_in) = (chosen, segment);
        }
        if let Some((slot, offset, len)) = slot {
            let usage = self.segments.entry(segment).or_default();
            let (low, high) = usage.slots.entry(shard).or_insert((slot, slot));
            (*low, *high) = (slot.min(*low), slot.max(*high));
            if slot > state.released {
                usage.pinned += u64::from(len);
                if let Some(before) = state.slots.set(slot, RecordLocation { segment, offset, len }) {
                    unpin(&mut self.segments, before.segment, before.len.into());
                }
            }
        }
    }

    /// Forgets everything about `shard`, which the replica has left.
    pub fn retire(&mut self, shard: ShardId) {
        if let Some(state) = self.shards.remove(&shard) {
            state
                .slots
                .locations()
                .for_each(|location| unpin(&mut self.segments, location.segment, location.len.into()));
        }
    }

    /// Releases the slots of `shard` up to `through`.
    pub fn release(&mut self, shard: ShardId, through: Slot) {
        let state = self.shards.entry(shard).or_default();
        if through > state.released {
            state.released = through;
            // Neighbouring slots are mostly in the same segment, so their bytes are added up first.
            let (mut segment, mut bytes) = (0, 0);
            state.slots.release(through, |location| {
                if location.segment != segment {
                    unpin(&mut self.segments, segment, std::mem::take(&mut bytes));
                    segment = location.segment;
                }
                bytes += u64::from(location.len);
            });
            unpin(&mut self.segments, segment, bytes);
        }
    }

    /// Forgets the segments up to `through`.
    pub fn drop_through(&mut self, through: u32) {
        self.segments = self.segments.split_off(&(through + 1));
    }

    /// Where the slots of `shard` are, if the log knows the shard.
    pub fn slots(&self, shard: ShardId) -> Option<&SlotIndex> {
        self.shards.get(&shard).map(|state| &state.slots)
    }

    /// Whether the log holds a value for this slot.
    pub fn holds(&self, shard: ShardId, slot: Slot) -> bool {
        self.slots(shard).is_some_and(|slots| slots.get(slot).is_some())
    }

    /// Bytes of the records in `segment` that are still needed.
    pub fn pinned(&self, segment: u32) -> u64 {
        self.segments.get(&segment).map_or(0, |usage| usage.pinned)
    }

    /// The slots that are still needed and whose last record is in `segment`, shard by shard.
    pub fn needed(&self, segment: u32) -> impl Iterator<Item = (ShardId, Slot, RecordLocation)> {
        let slots = self.segments.get(&segment).into_iter().flat_map(|usage| &usage.slots);
        slots.flat_map(move |(shard, (low, high))| {
            let state = self.shards.get(shard);
            let within = state.map(|state| state.slots.within((*low).max(state.released.next()), *high, segment));
            within.into_iter().flatten().map(|(slot, location)| (*shard, slot, location))
        })
    }

    /// Promise and watermark of every shard whose newest record of either is in a segment up to `through`.
    pub fn states(&self, through: u32) -> impl Iterator<Item = (ShardId, Ballot, Slot)> {
        let is_in = move |segment: u32| (1..=through).contains(&segment);
        let states = self.shards.iter().filter(move |(_, state)| is_in(state.promised_in) || is_in(state.chosen_in));
        states.map(|(shard, state)| (*shard, state.promised, state.chosen))
    }
}

/// Subtracts `bytes` from a segment's live bytes.
fn unpin(segments: &mut BTreeMap<u32, Usage>, segment: u32, bytes: u64) {
    if let Some(usage) = segments.get_mut(&segment) {
        usage.pinned -= bytes;
    }
}

/// What a replica with a checkpoint at `applied` starts from, before its log has been read.
pub(super) fn starting_at(applied: Slot) -> Recovered {
    Recovered { applied, chosen: applied, first: applied.next(), ..Recovered::fresh() }
}

/// The lowest slot from which the log holds every chosen value up to `applied`. What the log holds up to `base` does
/// not count, because it may never have been chosen.
pub(super) fn first_held(applied: Slot, base: Slot, held: impl Fn(Slot) -> bool) -> Slot {
    let mut first = applied.next();
    while first > base.next() && held(first.prev()) {
        first = first.prev();
    }
    first
}

/// Checks that the log holds every slot that is known to be chosen and is not in the checkpoint.
pub(super) fn check_no_gap(dir: &Path, shard: ShardId, recovered: &Recovered) -> Result<(), LogError> {
    let Recovered { applied, chosen, .. } = *recovered;
    let mut next = applied.next();
    for slot in recovered.entries.range(next..=chosen.max(next)).map(|(slot, _)| *slot) {
        if slot != next {
            break;
        }
        next = slot.next();
    }
    if next <= chosen {
        return Err(LogError::Gap { dir: dir.to_owned(), shard, applied, missing: next, chosen });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn location(offset: u32) -> RecordLocation {
        RecordLocation { segment: 1, offset, len: 9 }
    }

    #[test]
    fn index_agrees_with_a_plain_map_under_jumps_overwrites_and_releases() {
        let mut numbers = crate::scratch::Random(7);
        let mut random = |below: u64| u64::from(numbers.below(u32::try_from(below).expect("few slots")));
        let (mut index, mut plain, mut released) = (SlotIndex::default(), BTreeMap::new(), 0);
        let mut front = 1;
        for round in 0..20_000_u32 {
            let slot = match random(100) {
                0 => front + random(20_000),
                1 => random(front) + 1,
                2 => {
                    released = (released + random(300)).min(front);
                    let mut on_release = Vec::new();
                    index.release(Slot(released), |location| on_release.push(location));
                    let kept = plain.split_off(&(released + 1));
                    on_release.sort_by_key(|location| location.offset);
                    let mut expected: Vec<RecordLocation> = std::mem::replace(&mut plain, kept).into_values().collect();
                    expected.sort_by_key(|location| location.offset);
                    assert_eq!(on_release, expected, "round {round}");
                    continue;
                }
                _ => front + 1,
            };
            front = front.max(slot);
            if slot > released {
                let place = location(round);
                assert_eq!(index.set(Slot(slot), place), plain.insert(slot, place), "round {round}");
            }
        }
        for slot in 0..front + 10 {
            assert_eq!(index.get(Slot(slot)), plain.get(&slot).copied(), "slot {slot}");
        }
        assert_eq!(index.locations().count(), plain.len());
        let mut within: Vec<_> = index.within(Slot(released + 5), Slot(front), 1).map(|(slot, _)| slot.0).collect();
        within.sort_unstable();
        assert_eq!(within, plain.range(released + 5..).map(|(slot, _)| *slot).collect::<Vec<_>>());
    }

    #[test]
    fn an_index_entry_takes_at_most_sixteen_bytes() {
        assert!(size_of::<RecordLocation>() <= 16);
    }
}
