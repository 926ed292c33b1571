//! Long polls that wait for a change in a rectangle.
//!
//! A replica keeps no state for a watch between two polls. Each poll names the last slot that the client has seen, and is answered when
//! the rectangle has changed after that slot, or at a deadline. A watch can therefore continue at any replica without a gap or a
//! duplicate, and a slow client gets larger answers instead of a growing queue.

use crate::clock::Mono;
use crate::effect::Origin;
use paxos::Slot;
use primitives::{Bucket, ChunkId, FieldId, Rect};
use std::collections::{BTreeMap, BTreeSet};
use wire::Level;

const MAX_WATCHERS: usize = 16_384;

#[derive(Clone, Copy, Debug)]
pub(super) struct Watcher {
    pub origin: Origin,
    pub rect: Rect,
    /// The last slot that the client has seen.
    pub seen: Slot,
    /// As in [`super::Read`].
    pub level: Level,
    pub after: Slot,
    /// The time-out.
    pub until: Mono,
    /// The shard's last bucket on arrival.
    pub last: Bucket,
}

#[derive(Debug, Default)]
pub(super) struct Watchers {
    by_id: BTreeMap<u64, Watcher>,
    next: u64,
    by_chunk: BTreeMap<ChunkId, BTreeSet<u64>>,
    due: BTreeSet<(Mono, u64)>,
    /// The watchers whose rectangle has changed.
    ready: BTreeSet<u64>,
}

impl Watchers {
    pub fn wake_all(&mut self) {
        self.ready.extend(self.by_id.keys());
    }

    /// `field` has changed at `slot`.
    pub fn changed(&mut self, slot: Slot, field: FieldId) {
        for id in self.by_chunk.get(&field.chunk()).into_iter().flatten() {
            if self.by_id[id].rect.contains(field) && self.by_id[id].seen < slot {
                self.ready.insert(*id);
            }
        }
    }

    pub fn has_room(&self) -> bool {
        self.by_id.len() < MAX_WATCHERS
    }

    /// Parks a watcher. `chunks` are the chunks of its rectangle that this shard holds.
    pub fn park(&mut self, watcher: Watcher, chunks: impl Iterator<Item = ChunkId>) {
        let id = self.next;
        self.next += 1;
        for chunk in chunks {
            self.by_chunk.entry(chunk).or_default().insert(id);
        }
        self.due.insert((watcher.until, id));
        self.by_id.insert(id, watcher);
    }

    /// Takes the watchers that have a change or have timed out.
    pub fn wake(&mut self, now: Mono) -> Vec<Watcher> {
        while let Some(&(until, id)) = self.due.first()
            && until <= now
        {
            self.due.remove(&(until, id));
            self.ready.insert(id);
        }
        let woken = std::mem::take(&mut self.ready).into_iter().filter_map(|id| {
            let watcher = self.by_id.remove(&id)?;
            self.due.remove(&(watcher.until, id));
            for chunk in watcher.rect.chunks() {
                if let Some(ids) = self.by_chunk.get_mut(&chunk) {
                    ids.remove(&id);
                    if ids.is_empty() {
                        self.by_chunk.remove(&chunk);
                    }
                }
            }
            Some(watcher)
        });
        woken.collect()
    }

    pub fn next_due(&self) -> Option<Mono> {
        self.due.first().map(|&(until, _)| until)
    }

    pub fn len(&self) -> usize {
        self.by_id.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::effect::ConnId;

    fn field(x: u32, y: u32) -> FieldId {
        FieldId::new(x, y).unwrap()
    }

    fn rect(x: u32, y: u32, w: u32, h: u32) -> Rect {
        Rect::new(field(x, y), w, h).unwrap()
    }

    fn watcher(id: u64, rect: Rect, seen: u64) -> Watcher {
        let (origin, seen) = (Origin { conn: ConnId(1), id }, Slot(seen));
        Watcher { origin, rect, seen, level: Level::Eventual, after: seen, until: Mono(1_000), last: Bucket(9) }
    }

    fn woken(watchers: &mut Watchers, now: u64) -> Vec<u64> {
        watchers.wake(Mono(now)).iter().map(|watcher| watcher.origin.id).collect()
    }

    #[test]
    fn a_watcher_wakes_once_for_an_unseen_change_in_its_rectangle() {
        let mut watchers = Watchers::default();
        for (id, land, seen) in [(1, rect(0, 0, 10, 10), 5), (2, rect(70, 0, 10, 10), 5), (3, rect(0, 0, 200, 100), 9)]
        {
            watchers.park(watcher(id, land, seen), land.chunks());
        }
        watchers.changed(Slot(9), field(4, 4));
        assert_eq!(woken(&mut watchers, 0), [1], "2 looks elsewhere, 3 has seen it");
        watchers.changed(Slot(10), field(63, 63));
        assert_eq!(woken(&mut watchers, 0), [3], "in the same chunk as 1's land, and 1 is answered");
        assert_eq!(woken(&mut watchers, 999), [0; 0]);
        assert_eq!(woken(&mut watchers, 1_000), [2], "its time is up");
        assert_eq!((watchers.len(), watchers.next_due()), (0, None));
        assert!(watchers.by_chunk.is_empty(), "the index is empty");
    }

    #[test]
    fn wake_all_wakes_in_arrival_order() {
        let mut watchers = Watchers::default();
        for id in [1, 2, 3] {
            watchers.park(watcher(id, rect(0, 0, 10, 10), 5), rect(0, 0, 10, 10).chunks());
        }
        watchers.wake_all();
        assert_eq!(woken(&mut watchers, 0), [1, 2, 3], "in the order in which they came");
    }

    #[test]
    fn the_number_of_watchers_is_limited() {
        let mut watchers = Watchers::default();
        let land = rect(0, 0, 1, 1);
        for id in 1..=MAX_WATCHERS as u64 {
            assert!(watchers.has_room(), "{id}");
            watchers.park(watcher(id, land, 5), land.chunks());
        }
        assert!(!watchers.has_room());
        watchers.changed(Slot(6), field(0, 0));
        assert_eq!(woken(&mut watchers, 0).len(), MAX_WATCHERS);
        assert!(watchers.has_room());
    }
}
