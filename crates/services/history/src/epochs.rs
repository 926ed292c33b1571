//! Gives cursors their ids. Each writer begins an *epoch* with a random id, and a cursor names the epoch that stored the event before it.
//! A store that has gone back in time reuses positions, but in another epoch, so it refuses the cursors that it has forgotten.

use std::collections::BTreeMap;
use std::ops::Range;
use wire::history::Cursor;

#[derive(Clone, Debug)]
pub(crate) struct Epochs {
    /// The id of the first epoch, which is that of the feed.
    first: u64,
    /// The id of each later epoch, by the position of its first event.
    later: BTreeMap<u64, u64>,
}

impl Epochs {
    pub fn new(first: u64, later: BTreeMap<u64, u64>) -> Self {
        Self { first, later }
    }

    pub fn later(&self) -> &BTreeMap<u64, u64> {
        &self.later
    }

    /// Begins an epoch after the events that are `kept`, and forgets those whose events have expired.
    pub fn begin(&mut self, kept: Range<u64>, random: u64) {
        // Ids ascend, so that cursors still sort by position.
        self.later.insert(kept.end, self.last().wrapping_add(1 + (random & u64::from(u32::MAX))));

        let oldest = self.later.range(..kept.start).next_back().map_or(0, |(start, _)| *start);
        self.later = self.later.split_off(&oldest);
    }

    pub fn last(&self) -> u64 {
        self.later.last_key_value().map_or(self.first, |(_, id)| *id)
    }

    pub fn cursor(&self, position: u64) -> Cursor {
        Cursor { feed: self.later.range(..position).next_back().map_or(self.first, |(_, id)| *id), position }
    }

    /// Whether this feed has issued `cursor`. The exact epoch is known only from the position `oldest` on.
    pub fn has_issued(&self, cursor: Cursor, oldest: u64) -> bool {
        if cursor.position < oldest {
            return (self.first..=self.cursor(oldest).feed).contains(&cursor.feed);
        }
        cursor == self.cursor(cursor.position)
    }
}
