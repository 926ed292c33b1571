//! The default store: one redb file, which one process has open.

mod rankings;
mod schema;

use self::schema::{
    AGES, CONSUMER_TAGS, CONSUMERS, DECLARED, EPOCHS, EVENTS, FORMAT, FORMAT_KEY, HEAD_KEY, INDEX, LINEAGE_KEY, META,
    OTHER_WEEKS, RANKINGS, RETENTION_KEY, SEGMENT,
};
use crate::error::Error;
use crate::retention::RetentionChoice;
use crate::store::{Commit, Consumer, Found, Head, Loaded, Lookup, Rankings, Row, Store, StoredRow, Term, Tip};
use redb::backends::InMemoryBackend;
use redb::{Database, ReadableDatabase, ReadableTable, WriteTransaction};
use std::collections::BTreeMap;
use std::path::Path;
use wire::codec;

const CACHE_BYTES: usize = 64 << 20;
/// The most events that one call reclaims, which bounds the pause of the feed.
const MAX_RECLAIMED: u64 = 32_768;
/// How many events are sampled for the first marks of a feed that has none.
const FIRST_MARKS: u64 = 1_024;

#[derive(Debug)]
pub(crate) struct FileStore(Database);

impl FileStore {
    pub fn open(path: &Path, id: u64, on_repair: fn(f64)) -> Result<Self, Error> {
        let mut builder = Database::builder();
        if path.exists() {
            builder.set_repair_callback(move |repair| on_repair(repair.progress()));
        }
        Self::prepare(builder.set_cache_size(CACHE_BYTES).create(path)?, id)
    }

    pub fn in_memory(id: u64) -> Result<Self, Error> {
        Self::prepare(Database::builder().create_with_backend(InMemoryBackend::new())?, id)
    }

    /// Creates what the file lacks. A new feed gets `id`.
    fn prepare(database: Database, id: u64) -> Result<Self, Error> {
        let transaction = begin_write(&database)?;
        {
            let mut meta = transaction.open_table(META)?;
            let format = meta.get(FORMAT_KEY)?.map(|bytes| codec::decode("format", bytes.value())).transpose()?;
            match format {
                Some(FORMAT) => {}
                Some(other) => return Err(Error::LaterFormat(other)),
                None => {
                    meta.insert(FORMAT_KEY, &*codec::encode(&FORMAT))?;
                    meta.insert(HEAD_KEY, &*codec::encode(&Head { id, ..Head::default() }))?;
                }
            }

            transaction.open_table(RANKINGS)?;
            transaction.open_table(OTHER_WEEKS)?;
            transaction.open_table(DECLARED)?;
            transaction.open_table(EVENTS)?;
            transaction.open_table(INDEX)?;
            transaction.open_table(CONSUMERS)?;
            transaction.open_table(CONSUMER_TAGS)?;
            transaction.open_table(EPOCHS)?;
            ensure_marks(&transaction, &read_head(&meta)?)?;
        }
        transaction.commit()?;
        Ok(Self(database))
    }
}

impl Store for FileStore {
    fn load(&self, with_rankings: bool) -> Result<Loaded, Error> {
        let transaction = self.0.begin_read()?;
        let numbers = |table| -> Result<BTreeMap<u64, u64>, Error> {
            let table = transaction.open_table::<u64, u64>(table)?;
            table.iter()?.map(|entry| Ok(entry.map(|(key, value)| (key.value(), value.value()))?)).collect()
        };

        let head = read_head(&transaction.open_table(META)?)?;
        let rankings = if with_rankings { rankings::read(&transaction)? } else { Rankings::default() };
        Ok(Loaded {
            counted: head.ranked,
            head,
            rankings,
            epochs: numbers(EPOCHS)?,
            ages: numbers(AGES)?,
            indexes_segments: false,
        })
    }

    fn tip(&self) -> Result<Option<Tip>, Error> {
        Ok(None)
    }

    fn commit(&self, commit: &Commit<'_>) -> Result<(), Error> {
        let (transaction, head) = (begin_write(&self.0)?, commit.head);
        insert(&transaction, commit.start(), commit.rows)?;
        commit.rankings.map(|rankings| rankings::write(&transaction, rankings)).transpose()?;

        if let Some(epochs) = commit.epochs {
            transaction.delete_table(EPOCHS)?;
            let mut table = transaction.open_table(EPOCHS)?;
            epochs.iter().try_for_each(|(start, id)| table.insert(*start, *id).map(drop))?;
        }
        if !commit.marks.is_empty() {
            let mut ages = transaction.open_table(AGES)?;
            while ages.first()?.is_some_and(|(_, end)| end.value() <= head.first) {
                ages.pop_first()?;
            }
            commit.marks.iter().try_for_each(|(time, end)| ages.insert(*time, *end).map(drop))?;
        }

        transaction.open_table(META)?.insert(HEAD_KEY, &*codec::encode(head))?;
        transaction.open_table(META)?.insert(LINEAGE_KEY, &*codec::encode(&(&head.lineage, head.level)))?;
        Ok(transaction.commit()?)
    }

    fn reclaim(&self, first: u64) -> Result<(), Error> {
        let oldest = self.0.begin_read()?.open_table(EVENTS)?.first()?.map(|(position, _)| position.value());
        let Some(oldest) = oldest.filter(|oldest| *oldest < first) else { return Ok(()) };

        let (end, transaction) = (first.min(oldest + MAX_RECLAIMED), begin_write(&self.0)?);
        transaction.open_table(EVENTS)?.retain_in(..end, |_, _| false)?;
        transaction.open_table(INDEX)?.retain_in(..schema::key(Term::Gap, end / SEGMENT * SEGMENT), |_, ()| false)?;
        Ok(transaction.commit()?)
    }

    fn rows(&self, positions: &[u64]) -> Result<Vec<StoredRow>, Error> {
        let (events, mut rows) = (self.0.begin_read()?.open_table(EVENTS)?, Vec::with_capacity(positions.len()));
        for &position in positions {
            let Some(stored) = events.get(position)? else { continue };
            rows.push(StoredRow {
                position,
                row: codec::decode("event", stored.value())?,
                bytes: stored.value().len(),
            });
        }
        Ok(rows)
    }

    fn find(&self, lookup: &Lookup<'_>) -> Result<Found, Error> {
        let (index, searched) = (self.0.begin_read()?.open_table(INDEX)?, lookup.first_segments(SEGMENT, 1));
        let mut positions = Vec::new();
        for term in lookup.terms {
            for entry in
                lookup.nearest(index.range(schema::key(*term, searched.start)..=schema::key(*term, searched.end - 1))?)
            {
                positions.push(schema::position(entry?.0.value()));
            }
        }
        Ok(Found { searched, positions, probes: lookup.terms.len() })
    }

    fn consumers(&self) -> Result<BTreeMap<String, Consumer>, Error> {
        let transaction = self.0.begin_read()?;
        let (tags, mut consumers) = (transaction.open_table(CONSUMER_TAGS)?, BTreeMap::new());
        for entry in transaction.open_table(CONSUMERS)?.iter()? {
            let (name, position) = entry?;
            let tag = tags.get(name.value())?.map(|tag| tag.value().to_owned()).unwrap_or_default();
            consumers.insert(name.value().to_owned(), Consumer { position: position.value(), tag });
        }
        Ok(consumers)
    }

    fn save_consumer(&self, name: &str, consumer: &Consumer) -> Result<(), Error> {
        let transaction = begin_write(&self.0)?;
        transaction.open_table(CONSUMERS)?.insert(name, consumer.position)?;
        transaction.open_table(CONSUMER_TAGS)?.insert(name, consumer.tag.as_str())?;
        Ok(transaction.commit()?)
    }

    fn retention(&self) -> Result<RetentionChoice, Error> {
        let stored = self.0.begin_read()?.open_table(META)?.get(RETENTION_KEY)?;
        Ok(stored.map(|bytes| codec::decode("retention", bytes.value())).transpose()?.unwrap_or_default())
    }

    fn save_retention(&self, choice: RetentionChoice) -> Result<(), Error> {
        let merged = choice.or(self.retention()?);
        let transaction = begin_write(&self.0)?;
        transaction.open_table(META)?.insert(RETENTION_KEY, &*codec::encode(&merged))?;
        Ok(transaction.commit()?)
    }
}

/// Every commit saves the allocator's state. Otherwise the start after a crash would read the whole file.
fn begin_write(database: &Database) -> Result<WriteTransaction, Error> {
    let mut transaction = database.begin_write()?;
    transaction.set_quick_repair(true);
    Ok(transaction)
}

fn read_head(meta: &impl ReadableTable<&'static str, &'static [u8]>) -> Result<Head, Error> {
    let head = codec::decode("head", meta.get(HEAD_KEY)?.as_ref().map_or(&[][..], |bytes| bytes.value()))?;
    let lineage = meta.get(LINEAGE_KEY)?.map(|bytes| codec::decode("lineage", bytes.value())).transpose()?;
    let (lineage, level) = lineage.unwrap_or_default();
    Ok(Head { lineage, level, ..head })
}

fn insert(transaction: &WriteTransaction, start: u64, rows: &[Row]) -> Result<(), Error> {
    let (mut events, mut keys, mut buffer) = (transaction.open_table(EVENTS)?, Vec::new(), Vec::new());
    for (position, row) in (start..).zip(rows) {
        codec::encode_into(row, &mut buffer);
        events.insert(position, buffer.as_slice())?;
        keys.extend(Term::of(&row.event).map(|term| schema::key(term, position)));
    }

    keys.sort_unstable();
    let mut index = transaction.open_table(INDEX)?;
    Ok(keys.into_iter().try_for_each(|key| index.insert(key, ()).map(drop))?)
}

/// Derives marks from the times at which the events were stored, if there are none: version 0.3.0 wrote no marks.
fn ensure_marks(transaction: &WriteTransaction, head: &Head) -> Result<(), Error> {
    let (mut ages, events) = (transaction.open_table(AGES)?, transaction.open_table(EVENTS)?);
    if ages.first()?.is_some() {
        return Ok(());
    }

    let stride = usize::try_from((head.next - head.first) / FIRST_MARKS + 1).unwrap_or(usize::MAX);
    let mut later = u64::MAX;
    for position in (head.first..head.next).rev().step_by(stride) {
        let Some(row) = events.get(position)? else { continue };
        let Row { stored, .. } = codec::decode("event", row.value())?;
        if stored.0 < later {
            later = stored.0;
            ages.insert(later, position + 1)?;
        }
    }
    Ok(())
}
