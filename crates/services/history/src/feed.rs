//! The feed's database. One thread appends, and any number read.

use crate::epochs::Epochs;
use crate::error::Error;
use crate::news::RecentNews;
use crate::rankings::{Rankings, week_of};
use crate::retention::{self, Retention};
use crate::schema::{
    CONSUMER_TAGS, CONSUMERS, EPOCHS, EVENTS, FORMAT, FORMAT_KEY, HEAD_KEY, Head, INDEX, LINEAGE_KEY, META, RANKINGS,
    Row, SEGMENT, Term,
};
use redb::backends::InMemoryBackend;
use redb::{Database, ReadableDatabase, ReadableTable, WriteTransaction};
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::Duration;
use wire::codec;
use wire::history::{Cursor, HistoryFailure, News, Ranking, RankingQuery};
use world::{Millis, PlayerName};

const CACHE_BYTES: usize = 64 << 20;
/// The rankings are stored after this many events, which bounds the time of a start.
const RANKINGS_INTERVAL: u64 = 1 << 20;
/// The most events that one call drops, which bounds the pause of the feed.
const MAX_PRUNED: u64 = 32_768;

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
    news: RecentNews,
    epochs: Arc<Epochs>,
    /// How long the service has run before this start.
    ran_before: Duration,
}

impl Feed {
    /// Opens the file, or creates a feed in it. `on_repair` gets the progress, from 0 to 1, of reading a whole file that version 0.3.0
    /// has not closed.
    pub fn open(path: &Path, random: u64, on_repair: fn(f64)) -> Result<Self, Error> {
        let mut builder = Database::builder();
        if path.exists() {
            builder.set_repair_callback(move |repair| on_repair(repair.progress()));
        }
        Self::load(builder.set_cache_size(CACHE_BYTES).create(path)?, random)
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

    fn load(database: Database, random: u64) -> Result<Self, Error> {
        let transaction = begin_write(&database)?;
        {
            let mut meta = transaction.open_table(META)?;
            let format = meta.get(FORMAT_KEY)?.map(|bytes| codec::decode("format", bytes.value())).transpose()?;
            match format {
                Some(FORMAT) => Epochs::begin(&transaction, &read_head(&meta)?, random)?,
                Some(other) => return Err(Error::LaterFormat(other)),
                None => {
                    meta.insert(FORMAT_KEY, &*codec::encode(&FORMAT))?;
                    meta.insert(HEAD_KEY, &*codec::encode(&Head { id: random, ..Head::default() }))?;
                }
            }
            transaction.open_table(RANKINGS)?;
            transaction.open_table(EVENTS)?;
            transaction.open_table(INDEX)?;
            transaction.open_table(CONSUMERS)?;
            transaction.open_table(CONSUMER_TAGS)?;
            transaction.open_table(EPOCHS)?;
            retention::ensure_marks(&transaction, &read_head(&meta)?)?;
        }
        transaction.commit()?;
        Ok(Self { state: RwLock::new(State::load(&database)?), database })
    }

    /// The position after the latest event.
    pub fn end(&self) -> Cursor {
        self.cursor(self.kept().end)
    }

    /// A random number that identifies the feed and its copies.
    pub fn id(&self) -> u64 {
        self.read().head.id
    }

    /// The cursor after this many events.
    pub fn cursor(&self, position: u64) -> Cursor {
        self.read().epochs.cursor(position)
    }

    pub(crate) fn epochs(&self) -> Arc<Epochs> {
        self.read().epochs.clone()
    }

    /// The positions of the events that are kept.
    pub(crate) fn kept(&self) -> Range<u64> {
        let head = &self.read().head;
        head.first..head.next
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
        let State { head, rankings, epochs, .. } = &*self.read();
        head.source.ok_or(HistoryFailure::Behind)?;
        let (entries, players) = rankings.page(query, now);
        Ok(Ranking { entries, players, cursor: epochs.cursor(head.next) })
    }

    /// The players who have news after a position.
    pub fn news(&self, after: Option<Cursor>) -> Result<News, HistoryFailure> {
        let State { head, news, epochs, .. } = &*self.read();
        head.source.ok_or(HistoryFailure::Behind)?;

        let known = after.filter(|after| after.position <= head.next && epochs.cursor(after.position) == *after);
        Ok(News { players: known.and_then(|after| news.since(after.position)), next: epochs.cursor(head.next) })
    }

    /// Stores `rows` and the changes to `head` atomically, and then shows them to readers.
    pub(crate) fn append(&self, mut head: Head, rows: &[Row]) -> Result<(), Error> {
        let transaction = begin_write(&self.database)?;
        insert(&transaction, &mut head, rows)?;
        commit(transaction, &head)?;
        let mut state = self.write();
        for (position, row) in (state.head.next..).zip(rows) {
            state.news.push(position, &row.event);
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
        let (transaction, mut state) = (begin_write(&self.database)?, self.write());
        state.rankings.rebase(owners, hidden);
        insert(&transaction, &mut head, gap)?;
        head.ranked = head.next;
        transaction.open_table(RANKINGS)?.insert((), &*codec::encode(&state.rankings))?;
        commit(transaction, &head)?;
        state.news = RecentNews::new(head.next);
        state.head = head;
        Ok(())
    }

    fn store_rankings(&self) -> Result<(), Error> {
        let (head, transaction) = (self.head(), begin_write(&self.database)?);
        let (head, bytes) = (Head { ranked: head.next, ..head }, codec::encode(&self.read().rankings));
        transaction.open_table(RANKINGS)?.insert((), &*bytes)?;
        commit(transaction, &head)?;
        self.write().head = head;
        Ok(())
    }

    /// Makes the week of `now` that of the weekly rankings. After a jump of the clock, it counts the week's events again.
    pub(crate) fn follow_week(&self, now: Millis) -> Result<(), Error> {
        let (week, counted) = (week_of(now), self.read().rankings.week());
        if week == counted {
            return Ok(());
        }

        let (mut recount, mut has_begun) = (Rankings::of_week(week), false);
        if week != counted + 1 {
            for entry in self.database.begin_read()?.open_table(EVENTS)?.range(self.kept())? {
                let row: Row = codec::decode("event", entry?.1.value())?;
                // Rows with a later date were stored under the wrong clock.
                has_begun |= week_of(row.stored) == week;
                if has_begun {
                    recount.count(&row.event, row.ranking_time().min(now));
                }
            }
        }
        self.write().rankings.replace_week(recount);
        self.store_rankings()
    }

    /// Drops some of the events that exceed `limits`. `uptime` is the time since the feed was opened.
    pub(crate) fn prune(&self, limits: Retention, uptime: Duration) -> Result<(), Error> {
        let kept = self.kept();
        let (running, snapshot) = (self.read().ran_before + uptime, self.database.begin_read()?);
        if !kept.is_empty() && running >= retention::last_mark(&snapshot)? + limits.mark_interval() {
            let transaction = begin_write(&self.database)?;
            retention::mark(&transaction, &kept, running)?;
            transaction.commit()?;
        }

        let first = limits.first_kept(&snapshot, &kept, running)?.min(kept.start + MAX_PRUNED);
        if first == kept.start {
            return Ok(());
        }
        if first > self.head().ranked {
            self.store_rankings()?;
        }
        let (head, transaction) = (Head { first, ..self.head() }, begin_write(&self.database)?);
        transaction.open_table(EVENTS)?.retain_in(..first, |_, _| false)?;
        transaction.open_table(INDEX)?.retain_in(..Term::Gap.key(first / SEGMENT * SEGMENT), |_, ()| false)?;
        // Readers must learn that the events have expired before these vanish.
        self.write().head = head.clone();
        commit(transaction, &head)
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
        let head = read_head(&transaction.open_table(META)?)?;
        let stored = transaction.open_table(RANKINGS)?.get(())?;
        let mut rankings: Rankings =
            stored.map(|bytes| codec::decode("rankings", bytes.value())).transpose()?.unwrap_or_default();
        rankings.restore_order();
        for entry in transaction.open_table(EVENTS)?.range(head.ranked..)? {
            let row: Row = codec::decode("event", entry?.1.value())?;
            rankings.count(&row.event, row.ranking_time());
        }

        let (epochs, ran_before) = (Epochs::load(&transaction, &head)?, retention::last_mark(&transaction)?);
        Ok(Self { news: RecentNews::new(head.next), head, rankings, epochs: Arc::new(epochs), ran_before })
    }
}

/// Every commit saves the allocator's state. Otherwise the start after a crash would read the whole file.
pub(crate) fn begin_write(database: &Database) -> Result<WriteTransaction, Error> {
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
    transaction.open_table(META)?.insert(LINEAGE_KEY, &*codec::encode(&(&head.lineage, head.level)))?;
    Ok(transaction.commit()?)
}
