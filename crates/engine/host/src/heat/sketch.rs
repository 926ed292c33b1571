//! Finds the subjects with the most writes in bounded memory.
//!
//! This is Space-Saving (Metwally, Agrawal and El Abbadi, 2005), with evictions in batches, so that a write costs one lookup.

use placement::ShardId;
use primitives::{Bucket, PlayerName};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use wire::heat::{HeatSubject, HeavyWriter};

/// A subject with more than one part in half this many of the writes is never evicted.
const CAPACITY: usize = 256;
/// A player is named if the lead in the majority vote is at least this part of the writes. A smaller lead may be chance.
const MIN_LEAD_DIVISOR: u64 = 4;

#[derive(Clone, Debug, Default)]
pub(super) struct Sketch {
    entries: BTreeMap<HeatSubject, Entry>,
    /// The most writes that a subject without an entry may have had.
    floor: u64,
}

#[derive(Clone, Copy, Debug)]
struct Entry {
    /// The floor when the entry was made.
    missed: u64,
    writes: u64,
    bucket: Bucket,
    /// Boyer and Moore's majority vote among the writers.
    candidate: Option<PlayerName>,
    lead: u64,
}

impl Entry {
    fn absorb(&mut self, other: &Self) {
        self.writes += other.writes;
        self.bucket = other.bucket;

        if self.candidate == other.candidate {
            self.lead += other.lead;
        } else {
            if other.lead > self.lead {
                self.candidate = other.candidate;
            }
            self.lead = self.lead.abs_diff(other.lead);
        }
    }
}

impl Sketch {
    pub fn add(&mut self, subject: HeatSubject, bucket: Bucket, player: Option<PlayerName>, writes: u64) {
        self.insert(subject, &Entry { missed: 0, writes, bucket, candidate: player, lead: writes });
    }

    pub fn absorb(&mut self, later: &Self) {
        for (subject, entry) in &later.entries {
            self.insert(*subject, entry);
        }
    }

    fn insert(&mut self, subject: HeatSubject, new: &Entry) {
        if let Some(entry) = self.entries.get_mut(&subject) {
            return entry.absorb(new);
        }
        if self.entries.len() >= CAPACITY {
            let mut bounds: Vec<u64> = self.entries.values().map(|entry| entry.missed + entry.writes).collect();
            let median = *bounds.select_nth_unstable(CAPACITY / 2).1;
            self.entries.retain(|_, entry| entry.missed + entry.writes > median);
            self.floor = median;
        }
        self.entries.insert(subject, Entry { missed: self.floor, ..*new });
    }

    /// The `count` subjects with the most writes, the heaviest first.
    pub fn heaviest(&self, count: usize) -> Vec<HeavyWriter> {
        let writer = |(subject, entry): (&HeatSubject, &Entry)| HeavyWriter {
            subject: *subject,
            bucket: entry.bucket,
            // Shards split and merge, so the host looks this up for each report.
            shard: ShardId(0),
            writes: entry.writes,
            player: entry.candidate.filter(|_| MIN_LEAD_DIVISOR * entry.lead >= entry.writes),
        };
        let mut writers: Vec<HeavyWriter> = self.entries.iter().map(writer).collect();
        writers.sort_by_key(|writer| Reverse(writer.writes));
        writers.truncate(count);
        writers
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use primitives::ChunkId;

    fn chunk(nth: u32) -> HeatSubject {
        HeatSubject::Chunk(ChunkId::new(nth % 10_000, nth / 10_000).unwrap())
    }

    #[test]
    fn a_chunk_that_gets_hot_late_is_found_among_many_with_its_player() {
        let mut sketch = Sketch::default();
        let scripter = "scripter".parse().ok();
        for nth in 1..100_000 {
            sketch.add(chunk(nth), Bucket(1), None, 1);
            if nth > 50_000 && nth % 20 == 0 {
                sketch.add(chunk(0), Bucket(7), scripter, 1);
            }
            assert!(sketch.entries.len() <= CAPACITY);
        }

        let [first, second] = sketch.heaviest(2)[..] else { panic!("two are asked for") };
        assert_eq!((first.subject, first.bucket, first.player), (chunk(0), Bucket(7), scripter));
        assert!((2_400..2_500).contains(&first.writes), "{first:?}");
        assert_eq!(second.writes, 1, "a count is never too high");
    }

    #[test]
    fn a_chunk_that_many_players_share_names_none() {
        let mut sketch = Sketch::default();
        for nth in 0..99 {
            sketch.add(chunk(0), Bucket(7), format!("player{}", nth % 7).parse().ok(), 1);
        }
        assert_eq!(sketch.heaviest(1)[0].player, None);
    }
}
