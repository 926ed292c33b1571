//! The index of a *segment*, a run of consecutive events, as sorted keys. The keys are stored data.
//!
//! A row for each key would cost a database server more than all its other work. So each process indexes the last segment in memory, and
//! the commit that completes a segment stores its keys at once.

use crate::row::Row;
use crate::terms::{Found, Lookup, MAX_FOUND, Term};
use std::ops::{Range, RangeInclusive};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// A lookup scans up to this many keys.
const MAX_UNSORTED: usize = 512;

/// The index of one segment.
#[derive(Clone, Debug, Default)]
pub struct Segment {
    start: u64,
    /// Sorted runs, each longer than the next. Merging them costs far fewer cache misses than a tree would.
    runs: Vec<Vec<u64>>,
    unsorted: Vec<u64>,
}

#[expect(clippy::stable_sort_primitive, reason = "it merges the runs that are sorted already")]
impl Segment {
    /// The number of events in a segment.
    pub const EVENTS: u64 = 1 << 20;

    /// The position of its first event.
    pub fn start(&self) -> u64 {
        self.start
    }

    /// Ascending. Each has a hash of the term in the upper bits, and the event's offset in the lower. The highest bit is clear.
    pub fn keys(&self) -> Vec<u64> {
        let mut keys: Vec<u64> = self.runs.iter().flatten().chain(&self.unsorted).copied().collect();
        keys.sort();
        keys.dedup();
        keys
    }

    /// The start of the segment with this position.
    pub fn start_of(position: u64) -> u64 {
        position - position % Self::EVENTS
    }

    /// The keys that `term` can have at `positions`, which are in one segment.
    pub fn keys_of(term: Term, positions: &Range<u64>) -> RangeInclusive<u64> {
        key(term, positions.start)..=key(term, positions.end - 1)
    }

    /// Adds an event. The first of another segment replaces this one.
    pub(crate) fn push(&mut self, position: u64, row: &Row) {
        if Self::start_of(position) != self.start {
            *self = Self { start: Self::start_of(position), ..Self::default() };
        }
        self.unsorted.extend(Term::of(&row.event).map(|term| key(term, position)));
        if self.unsorted.len() < MAX_UNSORTED {
            return;
        }

        let mut run = std::mem::take(&mut self.unsorted);
        while let Some(earlier) = self.runs.pop_if(|earlier| earlier.len() < 2 * run.len()) {
            run.extend(earlier);
        }
        run.sort();
        run.dedup();
        self.runs.push(run);
    }

    /// The segments that `rows`, from position `first` on, would complete.
    pub(crate) fn completed_by(&self, first: u64, rows: &[Row]) -> Vec<Self> {
        let (end, mut completed, mut open) = (Self::start_of(first + rows.len() as u64), Vec::new(), None);
        for (position, row) in (first..end).zip(rows) {
            let segment = open.get_or_insert_with(|| self.clone());
            segment.push(position, row);
            if (position + 1).is_multiple_of(Self::EVENTS) {
                completed.push(std::mem::take(segment));
            }
        }
        completed
    }

    /// Searches positions of this segment.
    pub(crate) fn find(&self, lookup: &Lookup<'_>) -> Found {
        let mut keys = Vec::<&u64>::new();
        for wanted in lookup.terms.iter().map(|term| Self::keys_of(*term, &lookup.positions)) {
            keys.extend(self.unsorted.iter().filter(|key| wanted.contains(key)));
            let first = keys.len();

            // A later run has later events.
            let mut runs = self.runs.iter();
            while keys.len() - first < MAX_FOUND
                && let Some(run) = if lookup.is_backwards { runs.next_back() } else { runs.next() }
            {
                let found =
                    run.partition_point(|key| key < wanted.start())..run.partition_point(|key| key <= wanted.end());
                keys.extend(lookup.nearest(run[found].iter()));
            }
        }

        let positions = keys.into_iter().map(|key| self.start + key % Self::EVENTS).collect();
        Found { searched: lookup.positions.clone(), positions, probes: lookup.terms.len() }
    }
}

fn key(term: Term, position: u64) -> u64 {
    let (kind, value) = term.parts();
    Segment::start_of(xxh3_64_with_seed(&value.to_le_bytes(), kind.into()) >> 1) + position % Segment::EVENTS
}
