//! The feed's database. One thread appends, and any number read.

use crate::error::Error;
use crate::rankings::Rankings;
use crate::schema::{CONSUMERS, EVENTS, FORMAT, FORMAT_KEY, HEAD_KEY, Head, INDEX, META, RANKINGS, Row, SEGMENT, Term};
use redb::backends::InMemoryBackend;
use redb::{Database, ReadableDatabase, ReadableTable, WriteTransaction};
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::Duration;
use wire::codec;
use wire::history::{Cursor, HistoryFailure, Ranking, RankingQuery};
use world::{Millis, PlayerName};

const CACHE_BYTES: usize = 64 << 20;
/// The rankings are stored after this many events, which bounds the time of a start.
const RANKINGS_INTERVAL: u64 = 1 << 20;
/// The most events that one call drops, which bounds the pause of the feed.
const MAX_PRUNED: usize = 32_768;

/// How long events are kept: until either limit is exceeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    /// The greatest age.
    pub age: Duration,
    /// The greatest number.
    pub events: u64,
}

/// The events of one world, and the rankings that follow from them.
#[derive(Debug)]
pub struct Feed {
    pub(crate) database: Database,
    state: RwLock<State>,
}

#[derive(Debug)]
struct State {
    head: Head,
    /// As of `head.next`.
    rankings: Rankings,
}

impl Feed {
    /// Opens the file, or creates a feed with the random id `new_id` in it.
    pub fn open(path: &Path, new_id: u64) -> Result<Self, Error> {
        Self::load(Database::builder().set_cache_size(CACHE_BYTES).create(path)?, new_id)
    }

    /// An empty feed in memory.
    pub fn in_memory(id: u64) -> Result<Self, Error> {
        Self::load(Database::builder().create_with_backend(InMemoryBackend::new())?, id)
    }

    /// Forgets what is only in memory, as a crash does.
    pub fn reload(&self) -> Result<(), Error> {
        *self.write() = State::load(&self.database)?;
        Ok(())
    }

    fn load(database: Database, new_id: u64) -> Result<Self, Error> {
        let transaction = database.begin_write()?;
        {
            let mut meta = transaction.open_table(META)?;
            let format = meta.get(FORMAT_KEY)?.map(|bytes| codec::decode("format", bytes.value())).transpose()?;
            match format {
                Some(FORMAT) => {}
                Some(other) => return Err(Error::LaterFormat(other)),
                None => {
                    meta.insert(FORMAT_KEY, &*codec::encode(&FORMAT))?;
                    meta.insert(HEAD_KEY, &*codec::encode(&Head { id: new_id, ..Head::default() }))?;
                }
            }
            transaction.open_table(RANKINGS)?;
            transaction.open_table(EVENTS)?;
            transaction.open_table(INDEX)?;
            transaction.open_table(CONSUMERS)?;
        }
        transaction.commit()?;
        Ok(Self { state: RwLock::new(State::load(&database)?), database })
    }

    /// The position after the latest event.
    pub fn end(&self) -> Cursor {
        let (feed, kept) = self.kept();
        Cursor { feed, position: kept.end }
    }

    /// The feed's id, and the positions of the events that are kept.
    pub(crate) fn kept(&self) -> (u64, Range<u64>) {
        let head = &self.read().head;
        (head.id, head.first..head.next)
    }

    /// Whether the world's store has a whole base that belongs to this feed.
    pub fn has_base(&self) -> bool {
        self.read().head.has_base
    }

    pub(crate) fn head(&self) -> Head {
        self.read().head.clone()
    }

    /// A part of a ranking. `now` selects the week.
    pub fn ranking(&self, query: RankingQuery, now: Millis) -> Result<Ranking, HistoryFailure> {
        let State { head, rankings } = &*self.read();
        head.source.ok_or(HistoryFailure::Behind)?;
        let (entries, players) = rankings.page(query, now);
        Ok(Ranking { entries, players, cursor: Cursor { feed: head.id, position: head.next } })
    }

    /// Stores `rows` and the changes to `head` atomically, and then shows them to readers.
    pub(crate) fn append(&self, mut head: Head, rows: &[Row]) -> Result<(), Error> {
        let transaction = self.database.begin_write()?;
        insert(&transaction, &mut head, rows)?;
        commit(transaction, &head)?;
        let mut state = self.write();
        for row in rows {
            state.rankings.count(&row.event, row.ranking_time());
        }
        let is_due = head.next - head.ranked >= RANKINGS_INTERVAL;
        state.head = head;
        drop(state);
        if is_due { self.store_rankings() } else { Ok(()) }
    }

    /// Like [`Feed::append`], for a new base, which has these owners and hides these players.
    pub(crate) fn rebase(
        &self,
        mut head: Head,
        gap: &[Row],
        (owners, hidden): (impl Iterator<Item = (PlayerName, u64)>, BTreeSet<PlayerName>),
    ) -> Result<(), Error> {
        let (transaction, mut state) = (self.database.begin_write()?, self.write());
        state.rankings.rebase(owners, hidden);
        insert(&transaction, &mut head, gap)?;
        head.ranked = head.next;
        transaction.open_table(RANKINGS)?.insert((), &*codec::encode(&state.rankings))?;
        commit(transaction, &head)?;
        state.head = head;
        Ok(())
    }

    fn store_rankings(&self) -> Result<(), Error> {
        let (head, transaction) = (self.head(), self.database.begin_write()?);
        let (head, bytes) = (Head { ranked: head.next, ..head }, codec::encode(&self.read().rankings));
        transaction.open_table(RANKINGS)?.insert((), &*bytes)?;
        commit(transaction, &head)?;
        self.write().head = head;
        Ok(())
    }

    /// Drops some of the events that exceed `retention`.
    pub(crate) fn prune(&self, retention: Retention, now: Millis) -> Result<(), Error> {
        let (_, kept) = self.kept();
        let oldest = Millis(now.0.saturating_sub(u64::try_from(retention.age.as_millis()).unwrap_or(u64::MAX)));
        let mut first = kept.start;
        for entry in self.database.begin_read()?.open_table(EVENTS)?.range(kept.clone())?.take(MAX_PRUNED) {
            let row: Row = codec::decode("event", entry?.1.value())?;
            if row.stored >= oldest && kept.end - first <= retention.events {
                break;
            }
            first += 1;
        }
        if first == kept.start {
            return Ok(());
        }
        if first > self.head().ranked {
            self.store_rankings()?;
        }
        let (head, transaction) = (Head { first, ..self.head() }, self.database.begin_write()?);
        transaction.open_table(EVENTS)?.retain_in(..first, |_, _| false)?;
        transaction.open_table(INDEX)?.retain_in(..Term::Gap.key(first / SEGMENT * SEGMENT), |_, ()| false)?;
        // Readers must learn that the events have expired before these vanish.
        self.write().head = head.clone();
        commit(transaction, &head)
    }

    /// The saved position of a consumer.
    pub fn consumer(&self, name: &str) -> Result<Option<Cursor>, Error> {
        let position = self.database.begin_read()?.open_table(CONSUMERS)?.get(name)?.map(|position| position.value());
        Ok(position.map(|position| Cursor { position, ..self.end() }))
    }

    /// Saves the position of a consumer.
    pub fn save_consumer(&self, name: &str, cursor: Cursor) -> Result<(), Error> {
        let transaction = self.database.begin_write()?;
        transaction.open_table(CONSUMERS)?.insert(name, cursor.position)?;
        Ok(transaction.commit()?)
    }

    fn read(&self) -> RwLockReadGuard<'_, State> {
        self.state.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, State> {
        self.state.write().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Reads the stored rankings, and counts the events after them.
    fn load(database: &Database) -> Result<Self, Error> {
        let transaction = database.begin_read()?;
        let head = transaction.open_table(META)?.get(HEAD_KEY)?;
        let head: Head = codec::decode("head", head.as_ref().map_or(&[][..], |bytes| bytes.value()))?;
        let stored = transaction.open_table(RANKINGS)?.get(())?;
        let mut rankings: Rankings =
            stored.map(|bytes| codec::decode("rankings", bytes.value())).transpose()?.unwrap_or_default();
        rankings.restore_order();
        for entry in transaction.open_table(EVENTS)?.range(head.ranked..)? {
            let row: Row = codec::decode("event", entry?.1.value())?;
            rankings.count(&row.event, row.ranking_time());
        }
        Ok(Self { head, rankings })
    }
}

fn insert(transaction: &WriteTransaction, head: &mut Head, rows: &[Row]) -> Result<(), Error> {
    let (mut events, mut keys, mut buffer) = (transaction.open_table(EVENTS)?, Vec::new(), Vec::new());
    for row in rows {
        codec::encode_into(row, &mut buffer);
        events.insert(head.next, buffer.as_slice())?;
        keys.extend(Term::of(&row.event).map(|term| term.key(head.next)));
        head.next += 1;
    }
    keys.sort_unstable();
    let mut index = transaction.open_table(INDEX)?;
    for key in keys {
        index.insert(key, ())?;
    }
    Ok(())
}

fn commit(transaction: WriteTransaction, head: &Head) -> Result<(), Error> {
    transaction.open_table(META)?.insert(HEAD_KEY, &*codec::encode(head))?;
    Ok(transaction.commit()?)
}
