//! [`Database`]: one feed, as one process reaches it.

use crate::blocks::{self, PARTITION};
use crate::lease::Lease;
use crate::pool::Pool;
use crate::statement::{Record, altered, only, script, sql};
use crate::url::DatabaseUrl;
use crate::world::World;
use crate::{migrations, points, postings};
use archive::WorldStore;
use history::store::{Commit, Consumer, Found, Head, Loaded, Lookup, Store, StoredRow, Tip};
use history::{DatabaseError, DatabaseFault, Error, Feed, RetentionChoice};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use wire::codec;

/// The time between two deletions of expired events, unless a whole partition has expired.
const RECLAIM_INTERVAL: Duration = Duration::from_secs(30);

/// A database with the history of one world.
#[derive(Debug)]
pub struct Database {
    pool: Pool,
    lease: Arc<Lease>,
    /// The last reclamation of this term.
    reclaimed: Mutex<Option<Reclamation>>,
}

#[derive(Clone, Copy, Debug)]
struct Reclamation {
    at: Instant,
    /// The first partition that had not expired.
    kept: u64,
    is_delayed: bool,
}

impl Database {
    /// Connects, and migrates the schema. `process` is random.
    pub fn connect(url: &DatabaseUrl, process: u64) -> Result<Self, DatabaseError> {
        let pool = Pool::new(url)?;
        migrations::migrate(&pool)?;
        Ok(Self { lease: Arc::new(Lease::new(pool.for_holder(), process)), pool, reclaimed: Mutex::new(None) })
    }

    /// Begins an empty feed with this id, unless there is a feed.
    pub fn create_feed(&self, id: u64) -> Result<(), DatabaseError> {
        self.pool.query(sql(CREATE_FEED).number(id).bind(false)).map(drop)
    }

    /// Copies a feed and its world into a database without a feed. An import that was interrupted starts over, and one that has finished
    /// is not repeated. Until the end, other processes cannot load the feed.
    pub fn import(
        &self,
        feed: &Feed,
        world: Option<&mut dyn WorldStore>,
        random: u64,
        on_progress: &dyn Fn(u64),
    ) -> Result<(), Error> {
        let create = sql(CREATE_FEED).number(feed.id()).bind(true);
        let found = only(self.pool.transaction(vec![create, sql("SELECT id, is_importing FROM icefarm_store.feed")])?)?;
        if found.number("id")? != feed.id() {
            let why =
                "it has another feed, so events.redb cannot be imported: use an empty database, or another --data";
            return Err(DatabaseFault::Misconfigured.because(why).into());
        }
        if !found.get::<bool>("is_importing")? {
            if feed.is_exported_to(self)? {
                return Ok(());
            }
            let why = "it has an earlier copy of this feed, and lacks the later events of events.redb: use an empty database, or \
                       another --data to give those events up";
            return Err(DatabaseFault::Misconfigured.because(why).into());
        }

        if !self.lease.acquire(random, Duration::ZERO)? {
            return Err(DatabaseFault::Unavailable.because("an earlier import has not ended yet").into());
        }
        self.lease.write(vec![script("TRUNCATE icefarm_store.blocks, icefarm_store.postings, icefarm_store.ages")])?;
        feed.export(self, on_progress)?;
        let mut target = self.empty_world()?;
        world.map(|world| archive::copy_world(world, &mut *target)).transpose()?;
        Ok(self.lease.write(vec![sql("UPDATE icefarm_store.feed SET is_importing = false")]).map(drop)?)
    }

    /// Only the lease's holder can write to the feed, or use the world.
    pub fn lease(&self) -> &Lease {
        &self.lease
    }

    /// The checkpoints of the replay.
    pub fn world(&self) -> Box<dyn WorldStore> {
        Box::new(World(self.lease.clone()))
    }

    /// Like [`Database::world`], after removing all checkpoints.
    pub fn empty_world(&self) -> Result<Box<dyn WorldStore>, DatabaseError> {
        World(self.lease.clone()).clear().map(|()| self.world())
    }

    /// The text of `webhooks.toml`, if one was stored.
    pub fn webhooks(&self) -> Result<Option<String>, DatabaseError> {
        self.pool.query(sql("SELECT file FROM icefarm_store.webhooks"))?.first().map(|it| it.get("file")).transpose()
    }

    /// Replaces that text, and returns its version. Any process may.
    pub fn set_webhooks(&self, text: &str) -> Result<u64, DatabaseError> {
        only(self.pool.query(sql(SET_WEBHOOKS).bind(text.to_owned()).bind(true))?)?.number("version")
    }

    /// Like [`Database::set_webhooks`], for a text of unknown age. Returns `None`, and stores nothing, if another has replaced it before.
    pub fn offer_webhooks(&self, text: &str) -> Result<Option<u64>, DatabaseError> {
        // With the lock, the check sees a replacement that is being committed.
        let lock = sql("SELECT FROM icefarm_store.webhooks FOR UPDATE");
        let stored = self.pool.transaction(vec![lock, sql(SET_WEBHOOKS).bind(text.to_owned()).bind(false)])?;
        stored.first().map(|record| record.number("version")).transpose()
    }

    /// Stores this version again if the database has gone back to before it.
    pub fn restore_webhooks(&self, text: &str, version: u64) -> Result<(), DatabaseError> {
        let upsert = sql("
            INSERT INTO icefarm_store.webhooks (file, version)
            SELECT $1, $2::bigint WHERE NOT EXISTS (SELECT FROM icefarm_store.webhooks WHERE version >= $2)
            ON CONFLICT (is_only) DO UPDATE SET file = $1, version = $2 WHERE webhooks.version < $2");
        self.pool.query(upsert.bind(text.to_owned()).number(version)).map(drop)
    }

    /// Whether another session's lock has kept this holder's last attempt from dropping expired partitions.
    pub fn is_retention_delayed(&self) -> bool {
        self.reclaimed().is_some_and(|last| last.is_delayed)
    }

    fn reclaimed(&self) -> MutexGuard<'_, Option<Reclamation>> {
        self.reclaimed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// `$2` allows a superseded text. The clock keeps the versions ascending after a restore.
const SET_WEBHOOKS: &str = "
    INSERT INTO icefarm_store.webhooks (file, version)
    SELECT $1::text, extract(epoch FROM now()) * 1000
    WHERE $2 OR NOT EXISTS (SELECT FROM icefarm_store.superseded_webhooks WHERE hash = sha256(convert_to($1, 'UTF8')))
    ON CONFLICT (is_only) DO UPDATE SET file = $1, version = greatest(excluded.version, webhooks.version + 1)
    RETURNING version";

/// The check spares a process that starts the wait for the holder's transaction.
const CREATE_FEED: &str = "
    INSERT INTO icefarm_store.feed (id, is_importing) SELECT $1, $2 WHERE NOT EXISTS (SELECT FROM icefarm_store.feed)
    ON CONFLICT DO NOTHING";

impl Store for Database {
    fn load(&self, with_rankings: bool) -> Result<Loaded, Error> {
        let [feed, points, hidden, epochs, ages] = self.pool.snapshot([
            sql("SELECT id, is_importing, revision, week, filled_rules, filled_rankings, crops, head FROM icefarm_store.feed"),
            sql("SELECT week, day, board, players, amounts FROM icefarm_store.points WHERE $1").bind(with_rankings),
            sql("SELECT player, is_erased FROM icefarm_store.hidden WHERE $1").bind(with_rankings),
            sql("SELECT start AS key, id AS value FROM icefarm_store.epochs"),
            sql("SELECT running_ms AS key, next_position AS value FROM icefarm_store.ages"),
        ])?;
        let feed = only(feed)?;
        if feed.get("is_importing")? {
            return Err(DatabaseFault::Unavailable
                .because("the process with events.redb has not finished its import")
                .into());
        }

        let stored = feed.get::<Option<&[u8]>>("head")?.map(|bytes| codec::decode("head", bytes)).transpose()?;
        let (head, lineage, level) = stored.unwrap_or_default();
        let head = Head {
            id: feed.number("id")?,
            lineage,
            level,
            revision: feed.number("revision")?,
            crops: feed.get("crops")?,
            ..head
        };
        let rankings = points::sum(&feed, points, &hidden)?;
        Ok(Loaded {
            counted: head.next,
            head,
            rankings,
            epochs: numbers(&epochs)?,
            ages: numbers(&ages)?,
            indexes_segments: true,
        })
    }

    fn tip(&self) -> Result<Option<Tip>, Error> {
        let query = sql("
            SELECT revision, first_position, next_position,
                   coalesce((SELECT id FROM icefarm_store.epochs ORDER BY start DESC LIMIT 1), feed.id) AS epoch
            FROM icefarm_store.feed");
        let feed = only(self.pool.query(query)?)?;
        Ok(Some(Tip {
            epoch: feed.number("epoch")?,
            revision: feed.number("revision")?,
            first: feed.number("first_position")?,
            next: feed.number("next_position")?,
        }))
    }

    fn commit(&self, commit: &Commit<'_>) -> Result<(), Error> {
        let Commit { head, rows, segments, rankings, epochs, marks, workers } = *commit;
        let mut statements = blocks::insert(commit.start(), rows, workers);
        statements.extend(segments.iter().map(postings::insert));
        statements.extend(rankings.map_or_else(|| points::count(rows), points::replace));

        if let Some(epochs) = epochs {
            // A term begins, and other holders may have reclaimed since the last one.
            *self.reclaimed() = None;

            let insert = sql("INSERT INTO icefarm_store.epochs SELECT * FROM unnest($1::bigint[], $2::bigint[])");
            statements.push(sql("DELETE FROM icefarm_store.epochs"));
            statements.push(insert.numbers(epochs.keys().copied()).numbers(epochs.values().copied()));
        }
        if !marks.is_empty() {
            let insert = sql(
                "INSERT INTO icefarm_store.ages SELECT * FROM unnest($1::bigint[], $2::bigint[]) ON CONFLICT DO NOTHING",
            );
            statements.push(sql("DELETE FROM icefarm_store.ages WHERE next_position <= $1").number(head.first));
            statements.push(insert.numbers(marks.iter().map(|mark| mark.0)).numbers(marks.iter().map(|mark| mark.1)));
        }

        let update = sql(
            "UPDATE icefarm_store.feed SET revision = $1, first_position = $2, next_position = $3, crops = $4, head = $5",
        );
        let update = update.number(head.revision).number(head.first).number(head.next).bind(head.crops.clone());
        statements.push(update.bind(Vec::from(codec::encode(&(head, &head.lineage, head.level)))));
        Ok(self.lease.write(statements).map(drop)?)
    }

    fn reclaim(&self, first: u64) -> Result<(), Error> {
        let kept = first / PARTITION;
        if first == 0 || self.reclaimed().is_some_and(|last| last.at.elapsed() < RECLAIM_INTERVAL && last.kept == kept)
        {
            return Ok(());
        }

        let expired = blocks::expired_partitions(&self.pool, first)?;
        for statement in blocks::reclaim(first) {
            self.lease.fenced(vec![statement])?;
        }

        // One attempt drops a limited number, so a remainder alone is no delay.
        let is_delayed = expired > 0 && blocks::expired_partitions(&self.pool, first)? == expired;
        *self.reclaimed() = Some(Reclamation { at: Instant::now(), kept, is_delayed });
        Ok(())
    }

    fn counts_points(&self) -> bool {
        true
    }

    fn rows(&self, positions: &[u64]) -> Result<Vec<StoredRow>, Error> {
        blocks::read(&self.pool, positions)
    }

    fn find(&self, lookup: &Lookup<'_>) -> Result<Found, Error> {
        Ok(postings::find(&self.pool, lookup)?)
    }

    fn consumers(&self) -> Result<BTreeMap<String, Consumer>, Error> {
        let consumer = |record: &Record| {
            let name = String::from_utf8(record.get("name")?).map_err(altered)?;
            Ok((name, Consumer { position: record.number("next_position")?, tag: record.get("tag")? }))
        };
        self.pool
            .query(sql("SELECT name, next_position, tag FROM icefarm_store.consumers"))?
            .iter()
            .map(consumer)
            .collect()
    }

    fn save_consumer(&self, name: &str, Consumer { position, tag }: &Consumer) -> Result<(), Error> {
        let upsert = sql("
            INSERT INTO icefarm_store.consumers VALUES ($1, $2, $3)
            ON CONFLICT (name) DO UPDATE SET next_position = $2, tag = $3");
        Ok(self.lease.fenced(vec![upsert.bind(Vec::from(name)).number(*position).bind(tag.clone())]).map(drop)?)
    }

    fn retention(&self) -> Result<RetentionChoice, Error> {
        let stored = only(self.pool.query(sql("SELECT age_ms, events FROM icefarm_store.retention"))?)?;
        let limit = |column| stored.get::<Option<i64>>(column).map(|limit| limit.map(i64::cast_unsigned));
        Ok(RetentionChoice { age_ms: limit("age_ms")?, events: limit("events")? })
    }

    fn save_retention(&self, choice: RetentionChoice) -> Result<(), Error> {
        let update =
            sql("UPDATE icefarm_store.retention SET age_ms = coalesce($1, age_ms), events = coalesce($2, events)");
        let update = update.bind(choice.age_ms.map(u64::cast_signed)).bind(choice.events.map(u64::cast_signed));
        Ok(self.pool.query(update).map(drop)?)
    }
}

fn numbers(records: &[Record]) -> Result<BTreeMap<u64, u64>, DatabaseError> {
    records.iter().map(|record| Ok((record.number("key")?, record.number("value")?))).collect()
}
