//! The latest [`FieldChange`] events of a shard, by slot. Watchers and subscriptions both read their changes from here.

use crate::game::FieldChange;
use paxos::Slot;
use primitives::{FieldId, Rect};
use std::collections::{BTreeSet, VecDeque};

/// How many changes are kept. A reader that is further behind must reload its whole view.
const CAPACITY: usize = 4_096;

#[derive(Debug)]
pub(super) struct RecentChanges {
    /// Every change after `floor`, in order.
    changes: VecDeque<(Slot, FieldChange)>,
    floor: Slot,
}

impl RecentChanges {
    /// Knows of no change up to `floor`.
    pub fn new(floor: Slot) -> Self {
        Self { changes: VecDeque::new(), floor }
    }

    pub fn heap_bytes(&self) -> usize {
        self.changes.capacity() * size_of::<(Slot, FieldChange)>()
    }

    pub fn push(&mut self, slot: Slot, change: FieldChange) {
        if self.changes.len() >= CAPACITY
            && let Some((oldest, _)) = self.changes.pop_front()
        {
            self.floor = oldest;
        }
        self.changes.push_back((slot, change));
    }

    /// All changes after `seen`, in order; `None` if some are no longer kept.
    pub fn after(&self, seen: Slot) -> Option<impl Iterator<Item = FieldChange>> {
        if seen < self.floor {
            return None;
        }

        // Readers are nearly always up to date, and a binary search would miss the cache at each step.
        let from = self.changes.iter().rposition(|(slot, _)| *slot <= seen).map_or(0, |last| last + 1);
        Some(self.changes.range(from..).map(|(_, change)| *change))
    }

    /// The fields of `rect` among those.
    pub fn fields_in(&self, rect: Rect, seen: Slot) -> Option<BTreeSet<FieldId>> {
        Some(self.after(seen)?.map(|change| change.field).filter(|field| rect.contains(*field)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn field(x: u32, y: u32) -> FieldId {
        FieldId::new(x, y).unwrap()
    }

    fn since(changes: &RecentChanges, seen: u64) -> Option<BTreeSet<FieldId>> {
        changes.fields_in(Rect::new(field(0, 0), 10, 10).unwrap(), Slot(seen))
    }

    #[test]
    fn changes_since_a_slot_are_listed_exactly_or_not_at_all() {
        let mut changes = RecentChanges::new(Slot(5));
        for (slot, field) in [(6, field(1, 1)), (7, field(2, 2)), (7, field(90, 1)), (8, field(1, 1))] {
            changes.push(Slot(slot), FieldChange { field, shift: None });
        }
        assert_eq!(since(&changes, 4), None, "below the floor");
        assert_eq!(since(&changes, 5), Some([field(1, 1), field(2, 2)].into()));
        assert_eq!(since(&changes, 7), Some([field(1, 1)].into()));
        assert_eq!(since(&changes, 8), Some([].into()));
    }

    #[test]
    fn the_floor_rises_as_old_changes_are_dropped() {
        let mut changes = RecentChanges::new(Slot::ZERO);
        for slot in 1..=CAPACITY as u64 + 2 {
            changes.push(Slot(slot), FieldChange { field: field(1, 1), shift: None });
        }
        assert_eq!(changes.changes.len(), CAPACITY);
        assert_eq!((since(&changes, 1), since(&changes, 2)), (None, Some([field(1, 1)].into())));
    }
}
