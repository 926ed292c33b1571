//! A feed: its store, and what a process keeps of it in memory. One thread writes, and any number read.

use crate::epochs::Epochs;
use crate::error::Error;
use crate::file::FileStore;
use crate::news::RecentNews;
use crate::retention::{self, Retention};
use crate::scoring::week_of;
use crate::store::{self, Ages, Commit, Head, Loaded, Rankings, Row, Scores, Segment, Store, StoredRow, Tip};
use archive::Workers;
use placement::ClusterId;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::Duration;
use wire::history::{Cursor, HistoryFailure, News, Ranking, ScoreQuery};
use world::{FeatureLevel, Millis, PlayerName, RankingName};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The rankings are stored whole after this many events, or as many as they have scores, or after this many commits. That bounds the
/// time of a start.
const RANKINGS_EVENTS: u64 = 1 << 20;
const RANKINGS_COMMITS: u32 = 16_384;

/// The events of one world, and the rankings that follow from them.
#[derive(Debug)]
pub struct Feed {
    store: Arc<dyn Store>,
    state: RwLock<State>,
    /// Held from a change of the store until `state` shows it.
    updating: Mutex<()>,
}

#[derive(Debug)]
pub(crate) struct State {
    head: Head,
    /// As of `head.next`.
    rankings: Rankings,
    epochs: Arc<Epochs>,
    ages: Ages,
    /// The index of the events that the store has not indexed.
    last_segment: Option<Segment>,
    news: RecentNews,
    /// How long the service has run before this state was loaded.
    ran_before: Duration,
    /// The appends since `head.ranked`.
    commits: u32,
}

impl Feed {
    /// Opens the file for writing, or creates a feed in it. `on_repair` gets the progress, from 0 to 1, of reading a whole file that version
    /// 0.3.0 has not closed.
    pub fn open(path: &Path, random: u64, on_repair: fn(f64)) -> Result<Self, Error> {
        let feed = Self::new(Arc::new(FileStore::open(path, random, on_repair)?))?;
        // Until then the service may go back to version 0.3.0, which knows only the first epoch.
        if feed.head().level >= FeatureLevel::FOURTH {
            feed.begin_epoch(random)?;
        }
        Ok(feed)
    }

    /// An empty feed in memory.
    pub fn in_memory(id: u64) -> Result<Self, Error> {
        Self::new(Arc::new(FileStore::in_memory(id)?))
    }

    /// Loads the feed in `store`. To write, [begin an epoch](Feed::begin_epoch).
    pub fn new(store: Arc<dyn Store>) -> Result<Self, Error> {
        Ok(Self { state: RwLock::new(State::load(&*store)?), store, updating: Mutex::new(()) })
    }

    /// Forgets what is only in memory, as a crash does.
    pub fn reload(&self) -> Result<(), Error> {
        self.replace_state(&self.lock())
    }

    /// Catches up with whatever another process has committed, and notices a store that has gone back in time.
    pub fn refresh(&self) -> Result<(), Error> {
        let known = self.read().tip();
        if self.store.tip()?.is_none_or(|tip| tip == known) {
            return Ok(());
        }

        self.catch_up(&self.lock(), false)
    }

    /// The store.
    pub fn store(&self) -> &dyn Store {
        &*self.store
    }

    /// The position after the latest event.
    pub fn end(&self) -> Cursor {
        let state = self.read();
        state.epochs.cursor(state.head.next)
    }

    /// A random number that identifies the feed and its copies.
    pub fn id(&self) -> u64 {
        self.read().head.id
    }

    /// The cursor after this many events.
    pub fn cursor(&self, position: u64) -> Cursor {
        self.read().epochs.cursor(position)
    }

    /// The positions of the events that are kept.
    pub fn kept(&self) -> Range<u64> {
        let head = &self.read().head;
        head.first..head.next
    }

    /// Whether the world's store has a whole base that belongs to this feed.
    pub fn has_base(&self) -> bool {
        self.read().head.has_base
    }

    /// Fails if the feed is that of another cluster.
    pub fn check_cluster(&self, cluster: ClusterId) -> Result<(), Error> {
        let is_other = self.read().head.source.is_some_and(|source| source.cluster != cluster);
        if is_other { Err(Error::OtherCluster) } else { Ok(()) }
    }

    /// The head.
    pub fn head(&self) -> Head {
        self.read().head.clone()
    }

    /// Whether the player is banned or deleted.
    pub fn hides(&self, player: world::PlayerName) -> bool {
        self.read().rankings().hides(player)
    }

    /// A part of a ranking. `now` selects the week and the day.
    pub fn ranking(&self, query: impl Into<ScoreQuery>, now: Millis) -> Result<Ranking, HistoryFailure> {
        let State { head, rankings, epochs, .. } = &*self.read();
        head.source.ok_or(HistoryFailure::Behind)?;
        let (entries, players) = rankings.page(&query.into(), now).ok_or(HistoryFailure::Behind)?;
        Ok(Ranking { entries, players, cursor: epochs.cursor(head.next) })
    }

    /// The players who have news after a position, and pass `filter`.
    pub fn news(&self, after: Option<Cursor>, filter: Option<&wire::NewsFilter>) -> Result<News, HistoryFailure> {
        let State { head, news, epochs, .. } = &*self.read();
        head.source.ok_or(HistoryFailure::Behind)?;

        let known = after.filter(|after| after.position <= head.next && epochs.cursor(after.position) == *after);
        Ok(News { players: known.and_then(|after| news.since(after.position, filter)), next: epochs.cursor(head.next) })
    }

    /// Makes this process the writer. No other may write any more. After a failed write, call it again.
    pub fn begin_epoch(&self, random: u64) -> Result<(), Error> {
        let updating = self.lock();
        self.catch_up(&updating, true)?;

        let (head, mut epochs) = (self.head(), Epochs::clone(&self.read().epochs));
        epochs.begin(head.first..head.next, random);
        self.store.commit(&Commit { epochs: Some(epochs.later()), ..Commit::of(&head) })?;

        self.write().epochs = Arc::new(epochs);
        Ok(())
    }

    /// Stores `rows` and the changes to `head` atomically, and then shows them to readers.
    pub fn append(&self, head: Head, rows: &[Row]) -> Result<(), Error> {
        self.append_with(head, rows, None)
    }

    /// The same, with `workers` that encode and count the events.
    pub fn append_with(&self, head: Head, rows: &[Row], workers: Option<&dyn Workers>) -> Result<(), Error> {
        let updating = self.lock();
        self.commit(&updating, head, rows, false, workers)?;

        let is_due = self.read().are_rankings_due();
        if is_due { self.commit(&updating, self.head(), &[], true, None) } else { Ok(()) }
    }

    /// Like [`Feed::append`], for a new base, which has these owners and hides these players.
    pub fn rebase(
        &self,
        head: Head,
        gap: &[Row],
        (owners, hidden): (impl Iterator<Item = (PlayerName, u64)>, BTreeSet<PlayerName>),
    ) -> Result<(), Error> {
        let updating = self.lock();
        self.write().revise().rebase(owners, hidden);
        let revision = self.read().head.revision;
        self.commit(&updating, Head { revision, ..head }, gap, true, None)
    }

    /// Sets the scores of all time in the rankings that version `rules` declares. They must be as of the feed's end.
    pub fn fill(&self, rules: u64, scores: BTreeMap<RankingName, Scores>) -> Result<(), Error> {
        let updating = self.lock();
        let tables = self.read().rankings.ordered(scores);
        self.write().revise().fill(rules, tables);
        self.commit(&updating, self.head(), &[], true, None)
    }

    /// Makes the week of `now` the current one.
    pub fn follow_week(&self, now: Millis) -> Result<(), Error> {
        if week_of(now) == self.read().rankings.week() {
            return Ok(());
        }

        let updating = self.lock();
        self.write().revise().enter_week(week_of(now));
        self.commit(&updating, self.head(), &[], true, None)
    }

    /// The limits that apply where none is chosen.
    pub fn default_retention(&self) -> Retention {
        let State { head, ages, .. } = &*self.read();
        Retention::default_for(ages, &(head.first..head.next))
    }

    /// Drops the events that exceed `limits`. `uptime` is the time since this process became the writer.
    pub fn prune(&self, limits: Retention, uptime: Duration) -> Result<(), Error> {
        let (updating, kept) = (self.lock(), self.kept());
        let running = self.read().ran_before + uptime;
        let first = limits.first_kept(&self.read().ages, &kept, running);
        let mark = limits.due_mark(&self.read().ages, &kept, running);

        if first > self.read().head.ranked && !self.store.counts_points() {
            self.commit(&updating, self.head(), &[], true, None)?;
        }
        if first > kept.start || mark.is_some() {
            let head = Head { first, ..self.head() };
            self.store.commit(&Commit { marks: mark.as_slice(), ..Commit::of(&head) })?;
            self.write().head = head;
        }
        if let Some((time, end)) = mark {
            let ages = &mut self.write().ages;
            ages.retain(|_, end| *end > first);
            ages.insert(time, end);
        }

        drop(updating);
        self.store.reclaim(first)
    }

    /// With `stores_rankings`, the rows must not change any score.
    fn commit(
        &self,
        _updating: &MutexGuard<'_, ()>,
        mut head: Head,
        rows: &[Row],
        stores_rankings: bool,
        workers: Option<&dyn Workers>,
    ) -> Result<(), Error> {
        let state = self.read();
        let segments = state.last_segment.as_ref().map(|last| last.completed_by(head.next, rows)).unwrap_or_default();
        head.next += rows.len() as u64;
        head.ranked = if stores_rankings { head.next } else { head.ranked };
        let rankings = stores_rankings.then_some(&state.rankings);
        self.store.commit(&Commit { rows, segments: &segments, rankings, workers, ..Commit::of(&head) })?;
        drop(state);

        let mut state = self.write();
        state.extend(rows, workers);
        (state.head, state.commits) = (head, if stores_rankings { 0 } else { state.commits + 1 });
        Ok(())
    }

    /// Reads the events that others have appended, or else everything. Only a writer needs the whole head to be current.
    fn catch_up(&self, updating: &MutexGuard<'_, ()>, will_write: bool) -> Result<(), Error> {
        let Some(tip) = self.store.tip()? else { return Ok(()) };
        let is_new_epoch = tip.epoch != self.read().tip().epoch;
        let loaded = (will_write || is_new_epoch).then(|| self.store.load(false)).transpose()?;
        let continues = loaded.is_none_or(|loaded| self.write().adopt(loaded));

        let known = self.read().tip();
        if !continues || !tip.extends(known) || tip.first > known.next {
            return self.replace_state(updating);
        }
        store::scan(&*self.store, known.next..tip.next, &mut |rows| {
            let are_valid = self.store.tip()?.is_some_and(|now| now.extends(tip));
            let mut state = self.write();
            for StoredRow { position, row, .. } in &rows {
                if are_valid && *position == state.head.next {
                    state.extend(std::slice::from_ref(row), None);
                }
            }
            Ok(())
        })?;

        if self.kept().end != tip.next {
            return self.replace_state(updating);
        }
        self.write().head.first = tip.first;
        Ok(())
    }

    fn replace_state(&self, _updating: &MutexGuard<'_, ()>) -> Result<(), Error> {
        let loaded = State::load(&*self.store)?;
        // Readers need not wait while the old state is freed.
        let _old = std::mem::replace(&mut *self.write(), loaded);
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, ()> {
        self.updating.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn read(&self) -> RwLockReadGuard<'_, State> {
        self.state.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, State> {
        self.state.write().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Reads the store, and the latest events as far as it has not counted or indexed them.
    fn load(store: &dyn Store) -> Result<Self, Error> {
        let Loaded { head, mut rankings, counted, epochs, ages, indexes_segments } = store.load(true)?;
        rankings.restore_order();

        let mut last_segment = indexes_segments.then(Segment::default);
        let indexed = if indexes_segments { Segment::start_of(head.next).max(head.first) } else { head.next };
        store::scan(store, counted.min(indexed)..head.next, &mut |rows| {
            for StoredRow { position, row, .. } in &rows {
                if *position >= counted {
                    rankings.count(std::slice::from_ref(row), None);
                }
                if let Some(segment) = &mut last_segment {
                    segment.push(*position, row);
                }
            }
            Ok(())
        })?;

        let (epochs, ran_before) = (Arc::new(Epochs::new(head.id, epochs)), retention::last_mark(&ages));
        Ok(Self {
            news: RecentNews::new(head.next),
            head,
            rankings,
            epochs,
            ages,
            last_segment,
            ran_before,
            commits: 0,
        })
    }

    pub fn rankings(&self) -> &Rankings {
        &self.rankings
    }

    pub fn epochs(&self) -> &Arc<Epochs> {
        &self.epochs
    }

    pub fn ages(&self) -> &Ages {
        &self.ages
    }

    pub fn last_segment(&self) -> Option<&Segment> {
        self.last_segment.as_ref()
    }

    pub fn tip(&self) -> Tip {
        Tip { epoch: self.epochs.last(), revision: self.head.revision, first: self.head.first, next: self.head.next }
    }

    /// The rankings, for a change that no event causes. Other processes will load them again, and so will this one if its commit fails.
    fn revise(&mut self) -> &mut Rankings {
        self.head.revision = xxh3_64_with_seed(&self.head.revision.to_le_bytes(), self.epochs.last());
        &mut self.rankings
    }

    /// Takes all but the events and the rankings from `loaded`, if that continues what this state has counted.
    fn adopt(&mut self, Loaded { head, epochs, ages, .. }: Loaded) -> bool {
        let (epochs, Tip { revision, first, next, .. }) = (Epochs::new(head.id, epochs), self.tip());
        let continues = head.revision == revision && epochs.cursor(next) == self.epochs.cursor(next);
        if continues {
            (self.head, self.epochs) = (Head { first, next, ..head }, Arc::new(epochs));
            (self.ran_before, self.ages) = (retention::last_mark(&ages), ages);
        }
        continues
    }

    /// Takes the next events, which are stored.
    fn extend(&mut self, rows: &[Row], workers: Option<&dyn Workers>) {
        self.rankings.count(rows, workers);
        for row in rows {
            self.news.push(self.head.next, &row.event);
            if let Some(segment) = &mut self.last_segment {
                segment.push(self.head.next, row);
            }
            self.head.next += 1;
        }
    }

    fn are_rankings_due(&self) -> bool {
        let scores: usize = self.rankings.scores().map(|(.., scores)| scores.len()).sum();
        self.head.next - self.head.ranked >= RANKINGS_EVENTS.max(scores as u64) || self.commits >= RANKINGS_COMMITS
    }
}
