//! The cache of one chunk: a bounded history of its changes, and an encoded snapshot.
//!
//! The fields themselves are not kept: a new viewer causes a read if there is no snapshot. The history is complete after the slot `floor`,
//! so a viewer at or after the floor gets a delta.
//!
//! Slots are comparable only within a shard, so the cache is reset when the chunk moves to another shard.

use super::frames;
use bytes::Bytes;
use paxos::Slot;
use placement::ShardId;
use std::collections::{BTreeMap, VecDeque};
use wire::stream::Position;
use world::{ChunkId, FieldId, FieldView};

const MAX_HISTORY: usize = 4_096;

/// Turns reads and changes into frames for viewers at any position.
#[derive(Debug)]
pub struct ChunkCache {
    chunk: ChunkId,
    /// The latest receipt; `None` before the first.
    receipt: Option<wire::Receipt>,
    /// No change up to this receipt is missing. `receipt` may be later, after a read for a single viewer.
    complete_to: Option<wire::Receipt>,
    /// The history holds every change after this slot.
    floor: Option<Slot>,
    changes: VecDeque<(Slot, FieldView)>,
    /// The encoded chunk, as of a slot.
    snapshot: Option<(Slot, Bytes)>,
    /// The last encoded delta, with the slots that it spans.
    last: Option<(Slot, Slot, Bytes)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Update {
    /// The viewer is up to date.
    Nothing,
    /// Frames, each with the viewer's position after it.
    Frames(Vec<(Bytes, Position)>),
    /// The chunk must be read first.
    Unknown,
}

impl ChunkCache {
    pub fn new(chunk: ChunkId) -> Self {
        Self {
            chunk,
            receipt: None,
            complete_to: None,
            floor: None,
            changes: VecDeque::new(),
            snapshot: None,
            last: None,
        }
    }

    /// The shard that the chunk belongs to, as far as is known.
    pub fn shard(&self) -> Option<ShardId> {
        self.receipt.map(|receipt| receipt.shard)
    }

    pub fn receipt(&self) -> Option<&wire::Receipt> {
        self.receipt.as_ref()
    }

    /// Stores a snapshot. The subscription begins at the first read, so no later change is missing.
    pub fn read(&mut self, receipt: wire::Receipt, fields: &[FieldView]) {
        self.belongs_to(receipt.shard);
        let frame = frames::land(self.chunk, true, &receipt, fields);
        self.snapshot = Some((receipt.slot, frame));
        self.observe(receipt);
    }

    /// Records the receipt of a read.
    pub fn observe(&mut self, receipt: wire::Receipt) {
        self.belongs_to(receipt.shard);
        if self.floor.is_none() {
            self.floor = Some(receipt.slot);
            raise(&mut self.complete_to, receipt);
        }
        raise(&mut self.receipt, receipt);
    }

    /// Appends changes to the history. The snapshot may already contain them.
    pub fn changed(&mut self, receipt: wire::Receipt, fields: Vec<FieldView>) {
        self.belongs_to(receipt.shard);
        for field in fields {
            if self.changes.len() >= MAX_HISTORY
                && let Some((oldest, _)) = self.changes.pop_front()
            {
                self.floor = self.floor.map(|floor| floor.max(oldest));
            }
            self.changes.push_back((receipt.slot, field));
        }
        raise(&mut self.complete_to, receipt);
        raise(&mut self.receipt, receipt);
    }

    /// The position up to which no change is missing.
    pub fn position(&self) -> Option<Position> {
        self.complete_to.map(|receipt| (receipt.shard, receipt.slot))
    }

    /// Whether no change up to this position is missing.
    pub fn is_complete_to(&self, (shard, slot): Position) -> bool {
        self.complete_to.is_some_and(|known| known.shard == shard && known.slot >= slot)
    }

    /// Whether the chunk belonged to another shard, as far as was known.
    pub fn is_moved_to(&self, shard: ShardId) -> bool {
        self.shard().is_some_and(|before| before != shard)
    }

    /// Resets the cache if the chunk has moved to another shard.
    fn belongs_to(&mut self, shard: ShardId) {
        if self.is_moved_to(shard) {
            *self = Self::new(self.chunk);
        }
    }

    /// Some changes were lost: the chunk must be read again.
    pub fn invalidate(&mut self) {
        let chunk = self.chunk;
        *self = Self { receipt: self.receipt, ..Self::new(chunk) };
    }

    pub fn history_len(&self) -> usize {
        self.changes.len()
    }

    /// Drops the older half of the history. Viewers that needed it get a snapshot.
    pub fn trim_history(&mut self) {
        for (slot, _) in self.changes.drain(..self.changes.len() / 2) {
            self.floor = self.floor.map(|floor| floor.max(slot));
        }
        self.changes.shrink_to_fit();
    }

    pub fn encoded_bytes(&self) -> usize {
        self.snapshot.as_ref().map_or(0, |(_, frame)| frame.len())
    }

    pub fn drop_encoded(&mut self) {
        (self.snapshot, self.last) = (None, None);
    }

    /// What to send to a viewer at position `seen`. A new viewer, or one whose position is in another shard, gets a snapshot, but none
    /// older than `at_least`.
    pub fn update(&mut self, seen: Option<Position>, at_least: Slot) -> Update {
        let (Some(complete_to), Some(floor)) = (self.complete_to, self.floor) else { return Update::Unknown };
        let cursor = |slot| (complete_to.shard, slot);
        let seen = seen.filter(|(shard, _)| *shard == complete_to.shard).map(|(_, slot)| slot);
        match (seen, &self.snapshot) {
            (Some(seen), _) if seen >= complete_to.slot => Update::Nothing,
            (Some(seen), _) if seen >= floor => {
                let frame = self.since(seen, complete_to);
                frame.map_or(Update::Nothing, |frame| Update::Frames(vec![(frame, cursor(complete_to.slot))]))
            }
            (_, Some((slot, frame))) if *slot >= floor && complete_to.slot.max(*slot) >= at_least => {
                let (slot, mut frames) = (*slot, vec![(frame.clone(), cursor(*slot))]);
                if slot < complete_to.slot {
                    frames.extend(self.since(slot, complete_to).map(|frame| (frame, cursor(complete_to.slot))));
                }
                Update::Frames(frames)
            }
            _ => Update::Unknown,
        }
    }

    /// The frame with the changes after `seen`, each field once; `None` if there are none.
    fn since(&mut self, seen: Slot, receipt: wire::Receipt) -> Option<Bytes> {
        if let Some((from, to, frame)) = &self.last
            && (*from, *to) == (seen, receipt.slot)
        {
            return Some(frame.clone());
        }
        let from = self.changes.partition_point(|(slot, _)| *slot <= seen);
        let mut latest = BTreeMap::<FieldId, &FieldView>::new();
        for (_, field) in self.changes.range(from..) {
            latest.insert(field.field, field);
        }
        if latest.is_empty() {
            return None;
        }
        let frame = frames::land(self.chunk, false, &receipt, latest.into_values());
        self.last = Some((seen, receipt.slot, frame.clone()));
        Some(frame)
    }
}

fn raise(receipt: &mut Option<wire::Receipt>, by: wire::Receipt) {
    if receipt.is_none_or(|last| last.slot <= by.slot) {
        *receipt = Some(by);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::NodeId;
    use wire::Level;
    use world::Terrain;

    fn receipt(slot: u64) -> wire::Receipt {
        wire::Receipt {
            shard: ShardId(4),
            node: NodeId(1),
            slot: Slot(slot),
            level: Level::Eventual,
            bound_ms: Some(1),
        }
    }

    fn field(x: u32, version: u32) -> FieldView {
        FieldView {
            field: FieldId::new(x, 0).unwrap(),
            terrain: Terrain::Snow,
            owner: Some("scrat".parse().unwrap()),
            character: Some(world::CharacterId(1)),
            crop: None,
            structures: Vec::new(),
            price: None,
            version,
        }
    }

    fn seen(slot: u64) -> Position {
        (ShardId(4), Slot(slot))
    }

    fn land() -> ChunkCache {
        ChunkCache::new(ChunkId::new(0, 0).unwrap())
    }

    /// Whether the frame is the whole chunk, its slot, and the column and version of each field.
    type Decoded = (bool, u64, Vec<(u64, u64)>);

    fn decode(update: Update) -> Vec<Decoded> {
        decode_from(ShardId(4), update)
    }

    fn decode_from(shard: ShardId, update: Update) -> Vec<Decoded> {
        let Update::Frames(frames) = update else { panic!("{update:?}") };
        let decoded = frames.iter().map(|(frame, _)| {
            type Raw = (u8, u32, u32, bool, (u32, String, u64, String, Option<u64>), Vec<String>, Vec<RawRow>);
            type RawRow = (u64, u64, Option<u32>, Option<u8>, Option<(u8, u64, u64)>, Vec<u8>, Option<u64>);
            let raw: Raw = rmp_serde::from_slice(frame).expect("a frame of land");
            assert_eq!((raw.0, raw.4.0), (0, shard.0));
            (raw.3, raw.4.2, raw.6.iter().map(|row| (row.0, row.1)).collect())
        });
        decoded.collect()
    }

    #[test]
    fn a_new_viewer_gets_a_snapshot_and_then_a_delta() {
        let mut land = land();
        assert_eq!(land.update(None, Slot::ZERO), Update::Unknown);
        land.changed(receipt(11), vec![field(1, 2)]);
        assert_eq!(land.update(None, Slot::ZERO), Update::Unknown, "there is no snapshot yet");
        land.read(receipt(10), &[field(1, 1), field(2, 1)]);
        let all = decode(land.update(None, Slot::ZERO));
        assert_eq!(all, [(true, 10, vec![(1, 1), (2, 1)]), (false, 11, vec![(1, 2)])]);
        assert_eq!(land.update(Some(seen(11)), Slot::ZERO), Update::Nothing);
    }

    #[test]
    fn a_delta_holds_each_field_once() {
        let mut land = land();
        land.read(receipt(10), &[]);
        for (slot, x, version) in [(11, 1, 1), (12, 2, 1), (13, 1, 2), (14, 1, 3)] {
            land.changed(receipt(slot), vec![field(x, version)]);
        }
        assert_eq!(decode(land.update(Some(seen(11)), Slot::ZERO)), [(false, 14, vec![(1, 3), (2, 1)])]);
        assert_eq!(decode(land.update(Some(seen(13)), Slot::ZERO)), [(false, 14, vec![(1, 3)])]);
    }

    #[test]
    fn a_viewer_below_the_floor_needs_a_snapshot() {
        let mut land = land();
        land.read(receipt(10), &[]);
        for slot in 11..=(11 + MAX_HISTORY as u64) {
            land.changed(receipt(slot), vec![field(1, 1)]);
        }
        assert!(matches!(land.update(Some(seen(11)), Slot::ZERO), Update::Frames(_)));
        assert_eq!(land.update(Some(seen(10)), Slot::ZERO), Update::Unknown, "one change is forgotten");
        land.invalidate();
        assert_eq!((land.update(Some(seen(11)), Slot::ZERO), land.shard()), (Update::Unknown, Some(ShardId(4))));
        land.read(receipt(20), &[]);
        assert_eq!(decode(land.update(None, Slot::ZERO)).len(), 1);
    }

    #[test]
    fn trimming_the_history_raises_the_floor() {
        let mut land = land();
        land.read(receipt(10), &[]);
        for slot in 11..=18 {
            land.changed(receipt(slot), vec![field(1, 1)]);
        }
        land.trim_history();
        assert_eq!(land.history_len(), 4);
        assert_eq!(land.update(Some(seen(13)), Slot::ZERO), Update::Unknown);
        assert_eq!(decode(land.update(Some(seen(14)), Slot::ZERO)), [(false, 18, vec![(1, 1)])]);
    }

    #[test]
    fn a_viewer_that_has_seen_more_elsewhere_is_not_shown_less() {
        let mut land = land();
        land.read(receipt(10), &[]);
        assert_eq!(land.update(None, Slot(12)), Update::Unknown);
        land.changed(receipt(12), vec![field(1, 1)]);
        assert_eq!(decode(land.update(None, Slot(12))).len(), 2);
        assert_eq!(land.update(Some(seen(40)), Slot::ZERO), Update::Nothing, "it waits until this one has caught up");
    }

    #[test]
    fn a_move_to_another_shard_resets_the_cache_whatever_its_slots() {
        let other = |slot| wire::Receipt { shard: ShardId(5), ..receipt(slot) };
        let snapshot = |land: &mut ChunkCache, seen| decode_from(ShardId(5), land.update(seen, Slot::ZERO));
        for slot in [501, 100_501] {
            let mut land = land();
            land.read(receipt(100_000), &[field(1, 1)]);
            land.changed(other(slot + 1), vec![field(1, 3)]);
            assert_eq!(land.update(Some(seen(100_000)), Slot::ZERO), Update::Unknown, "the chunk must be read again");
            land.read(other(slot), &[field(1, 2)]);
            let all = [(true, slot, vec![(1, 2)]), (false, slot + 1, vec![(1, 3)])];
            assert_eq!(snapshot(&mut land, Some(seen(100_000))), all);
            let seen = Some((ShardId(5), Slot(slot)));
            assert_eq!(snapshot(&mut land, seen), all[1..]);
        }
    }

    #[test]
    fn a_read_for_one_viewer_does_not_hide_earlier_changes_from_the_others() {
        let mut land = land();
        land.read(receipt(10), &[]);
        land.observe(receipt(20));
        assert_eq!(land.update(Some(seen(10)), Slot::ZERO), Update::Nothing);
        land.changed(receipt(12), vec![field(1, 1)]);
        assert_eq!(decode(land.update(Some(seen(10)), Slot::ZERO)), [(false, 12, vec![(1, 1)])]);
        land.changed(receipt(15), vec![field(2, 1)]);
        assert_eq!(decode(land.update(Some(seen(12)), Slot::ZERO)), [(false, 15, vec![(2, 1)])]);
        assert_eq!(land.update(Some(seen(20)), Slot::ZERO), Update::Nothing, "it knows them already");
        // After a loss, a lagging node may answer. The changes that it lacks arrive later.
        land.invalidate();
        land.read(receipt(13), &[field(1, 1)]);
        land.changed(receipt(14), vec![field(3, 1)]);
        assert_eq!(decode(land.update(Some(seen(13)), Slot::ZERO)), [(false, 14, vec![(3, 1)])]);
    }

    #[test]
    fn an_update_for_many_viewers_is_encoded_once() {
        let mut land = land();
        land.read(receipt(10), &[]);
        land.changed(receipt(11), vec![field(1, 1)]);
        let mut frame = || match land.update(Some(seen(10)), Slot::ZERO) {
            Update::Frames(frames) => frames[0].0.clone(),
            other => panic!("{other:?}"),
        };
        assert_eq!(frame().as_ptr(), frame().as_ptr());
        assert!(land.encoded_bytes() > 0);
        land.drop_encoded();
        assert_eq!(land.encoded_bytes(), 0);
    }
}
