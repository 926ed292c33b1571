//! Holds every part of the state to the contract of [`Part`].
//!
//! Two states apply the same random log. One is never written until the end. The other is checkpointed, evicted, restored, split and merged all the
//! time. The test fails for a part that the log never fills, so a new part needs an item in `workload`.

mod scope;
mod workload;
mod year;

use super::*;
use crate::checkpoint::{CheckpointDelta, RangeChange, StoredCheckpoint, moves_in_merge};
use bytes::Bytes;
use land::PageKey;
use std::collections::BTreeMap;
use workload::{Dice, Workload};

const STEPS: u64 = 600;
/// These parts do not know their stored pages.
const PAGED_TABLES: [&str; 6] = ["timers", "channels", "activities", "histories", "documents", "shared_documents"];

/// A state, and a model of its store.
#[derive(Default)]
struct Stored {
    state: State,
    head: Bytes,
    pages: BTreeMap<Bytes, Bytes>,
}

impl Stored {
    fn apply(&mut self, slot: Slot, batch: &Batch) -> Applied {
        self.load(self.state.missing(batch));
        self.state.apply(slot, batch)
    }

    fn load(&mut self, pages: impl IntoIterator<Item = LazyPage>) {
        for wanted in pages {
            let page = self.pages.get(&wanted.key().to_bytes()[..]);
            self.state.load_page(wanted, page.map(|page| &page[..])).unwrap();
        }
    }

    /// Must follow a checkpoint.
    fn evict_all(&mut self) {
        let game = self.state.game.as_mut().unwrap();
        // A pass may only clear reference bits.
        while game.evict_cold(usize::MAX) + game.evict_cold(usize::MAX) > 0 {}
    }

    fn write(&mut self, head: Bytes, pages: Vec<(Bytes, Option<Bytes>)>) {
        self.head = head;
        for (key, page) in pages {
            match page {
                Some(page) => self.pages.insert(key, page),
                None => self.pages.remove(&key),
            };
        }
    }

    fn checkpoint(&mut self, slot: Slot) {
        let delta = self.state.take_delta(slot);
        self.write(delta.head, delta.pages);
    }

    /// Compares each part with the store, and perhaps goes on with what the store restores.
    fn check(&mut self, slot: Slot, dice: &mut Dice) {
        let mut stored = StoredCheckpoint { slot, head: self.head.clone(), ..StoredCheckpoint::default() };
        for (key, page) in &self.pages {
            match LazyPage::needed(key, page) {
                Some(prefix) => stored.chunks.push((key.clone(), page.slice(..prefix))),
                None => stored.pages.push((key.clone(), page.clone())),
            }
        }
        let mut restored = State::restore(&stored).unwrap();

        let [sizes, restored_sizes] = [&self.state, &restored].map(|state| {
            state.sizes().into_iter().filter(|(part, _)| !PAGED_TABLES.contains(part)).collect::<Vec<_>>()
        });
        for ((part, size), (_, after)) in sizes.iter().zip(restored_sizes) {
            assert_eq!(size.pages, after.pages, "the pages of {part} in memory, and in the store");
            assert!(size.bytes > 0 || size.pages == 0, "{part} reports no memory");
        }
        let rows = stored.chunks.iter().filter(|(key, _)| PageKey::needed(key, &[]).is_none()).count();
        assert_eq!(rows + sizes.iter().map(|(_, size)| size.pages).sum::<usize>(), self.pages.len(), "{sizes:?}");
        for state in [&mut self.state, &mut restored] {
            assert_eq!(state.take_delta(slot).pages, [], "unchanged pages are written again");
        }

        if dice.below(2) == 0 {
            self.state = restored;
        }
    }

    fn split_and_merge(&mut self, slot: Slot, dice: &mut Dice) {
        let first = Bucket(1 + u16::try_from(dice.below(u16::MAX.into())).unwrap());
        let configuration = Configuration::first(paxos::QuorumSystem::majority([crate::tests::ME]).unwrap());
        let (child, delta) = self.state.split(slot, first, configuration).unwrap();
        let CheckpointDelta { head, pages, range_change: Some(RangeChange::Split(split)), .. } = delta else {
            panic!("the delta lacks the split");
        };

        self.write(head, pages);
        let mut right = Stored { state: child.restored.state, ..Stored::default() };
        for (key, page) in std::mem::take(&mut self.pages) {
            let [stays, moves] = match split.division.page_homes(&key) {
                Some((stays, moves)) => [stays, moves].map(|has| has.then(|| (key.clone(), page.clone()))),
                None => split.division.cut(&key, &page),
            };
            self.pages.extend(stays);
            right.pages.extend(moves);
        }
        right.write(split.head, split.pages);
        self.check(slot, dice);
        right.check(slot, dice);

        let delta = right.state.take_delta(slot);
        let merged = self.state.absorb(slot, FrozenShard { shard: child.shard, state: right.state, delta });
        self.pages.extend(right.pages.into_iter().filter(|(key, _)| moves_in_merge(key)));
        self.write(merged.head, merged.pages);
    }

    /// The pages, except those that pack many entries in an order which a split changes.
    fn canonical_pages(&self) -> impl Iterator<Item = (&Bytes, &Bytes)> {
        self.pages.iter().filter(|(key, _)| {
            let of_game = PageKey::from_bytes(key);
            !matches!(of_game, Ok(PageKey::EstateGroup(_) | PageKey::JournalSegment(_) | PageKey::RequestKeys(_)))
                && !matches!(EngineKey::parse(key), Ok(Some(EngineKey::FirstRequests(_))))
        })
    }
}

#[test]
fn every_part_survives_checkpoints_restores_splits_and_merges() {
    let mut largest = BTreeMap::<&str, usize>::new();
    for seed in 0..8 {
        println!("seed {seed}");
        let mut workload = Workload::new(seed);
        let mut dice = Dice(!seed);
        let mut plain = Stored::default();
        let mut restless = Stored::default();

        for slot in (1..=STEPS).map(Slot) {
            let batch = workload.next(slot, &plain.state);
            let applied = plain.apply(slot, &batch);
            assert_eq!(restless.apply(slot, &batch), applied, "{batch:?}");

            match dice.below(16) {
                0..3 => restless.checkpoint(slot),
                3 => restless.split_and_merge(slot, &mut dice),
                _ => continue,
            }
            restless.check(slot, &mut dice);
            restless.load(workload::observed_rows());
            assert_eq!(workload::observe(&restless.state), workload::observe(&plain.state));
            if dice.below(2) == 0 {
                restless.evict_all();
            }
            for (part, size) in plain.state.sizes() {
                let bytes = largest.entry(part).or_default();
                *bytes = size.bytes.max(*bytes);
            }
        }

        plain.checkpoint(Slot(STEPS));
        restless.checkpoint(Slot(STEPS));
        assert_eq!(restless.canonical_pages().count(), plain.canonical_pages().count());
        for (page, expected) in restless.canonical_pages().zip(plain.canonical_pages()) {
            assert_eq!(page, expected, "{:?}", PageKey::from_bytes(page.0));
        }
    }

    largest.retain(|_, bytes| *bytes == 0);
    assert!(largest.is_empty(), "the workload never fills {:?}", largest.keys());
}

#[test]
#[should_panic(expected = "shard 7 cannot apply slot ")]
fn a_panic_in_apply_names_the_shard_and_the_slot() {
    let (mut workload, mut plain, mut evicted) = (Workload::new(0), Stored::default(), Stored::default());
    for slot in (1..=STEPS).map(Slot) {
        let batch = workload.next(slot, &plain.state);
        plain.apply(slot, &batch);

        // Nothing loads the pages that a batch needs.
        evicted.state.apply_as(ShardId(7), slot, &batch);
        evicted.checkpoint(slot);
        evicted.evict_all();
    }
}
