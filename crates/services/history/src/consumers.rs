//! The saved positions of the consumers that the service runs itself.

use crate::error::Error;
use crate::feed::{Feed, begin_write};
use crate::schema::{CONSUMER_TAGS, CONSUMERS};
use redb::{ReadableDatabase, ReadableTable};
use std::collections::BTreeMap;
use wire::history::Cursor;

/// What is saved of a consumer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Consumer {
    /// The position after the last event that it has handled.
    pub cursor: Cursor,
    /// Tells the consumer from a later one of the same name. It is empty if version 0.3.0 has saved the cursor.
    pub tag: String,
}

impl Feed {
    /// The saved consumers, by name.
    pub fn consumers(&self) -> Result<BTreeMap<String, Consumer>, Error> {
        let transaction = self.database.begin_read()?;
        let (tags, mut consumers) = (transaction.open_table(CONSUMER_TAGS)?, BTreeMap::new());
        for entry in transaction.open_table(CONSUMERS)?.iter()? {
            let (name, position) = entry?;
            let tag = tags.get(name.value())?.map(|tag| tag.value().to_owned()).unwrap_or_default();
            consumers.insert(name.value().to_owned(), Consumer { cursor: self.cursor(position.value()), tag });
        }
        Ok(consumers)
    }

    /// Saves a consumer.
    pub fn save_consumer(&self, name: &str, consumer: &Consumer) -> Result<(), Error> {
        let transaction = begin_write(&self.database)?;
        transaction.open_table(CONSUMERS)?.insert(name, consumer.cursor.position)?;
        transaction.open_table(CONSUMER_TAGS)?.insert(name, consumer.tag.as_str())?;
        Ok(transaction.commit()?)
    }
}
