//! Gives cursors their ids. Each start of the service begins an *epoch* with a random id, and a cursor names the epoch that stored the
//! event before it. An older copy of the file reuses positions, but in another epoch, so it refuses the cursors that it has forgotten.

use crate::error::Error;
use crate::schema::{EPOCHS, Head};
use redb::{ReadTransaction, ReadableTable, WriteTransaction};
use std::collections::BTreeMap;
use wire::history::Cursor;
use world::FeatureLevel;

#[derive(Debug)]
pub(crate) struct Epochs {
    /// The id of the first epoch, which is that of the feed.
    first: u64,
    later: BTreeMap<u64, u64>,
}

impl Epochs {
    /// Begins an epoch at the end of the feed, and forgets those whose events have expired.
    pub fn begin(transaction: &WriteTransaction, head: &Head, random: u64) -> Result<(), Error> {
        // Until then the service may go back to version 0.3.0, which knows only the first id.
        if head.level < FeatureLevel::FOURTH {
            return Ok(());
        }

        let mut table = transaction.open_table(EPOCHS)?;
        let last = table.last()?.map_or(head.id, |(_, id)| id.value());
        // Ids ascend, so that cursors still sort by position.
        table.insert(head.next, last.wrapping_add(1 + (random & u64::from(u32::MAX))))?;

        let oldest = table.range(..head.first)?.next_back().transpose()?.map_or(0, |(start, _)| start.value());
        Ok(table.retain_in(..oldest, |_, _| false)?)
    }

    pub fn load(transaction: &ReadTransaction, head: &Head) -> Result<Self, Error> {
        let table = transaction.open_table(EPOCHS)?;
        let later = table.iter()?.map(|entry| entry.map(|(start, id)| (start.value(), id.value())));
        Ok(Self { first: head.id, later: later.collect::<Result<_, _>>()? })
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
