//! The history's two stores, with feeds that are filled directly. The simulator tests the publisher.
//!
//! | module | what it tests |
//! |---|---|
//! | `conformance` | what both stores must do |
//! | `file` | crashes, copies and the format of version 0.3.0 |
//! | `postgres` | several processes, the lease, partitions, checkpoints and the import |
//! | `views` | what analysts read, and the queries in `docs/database.md` |

#![cfg(test)]

mod conformance;
mod file;
pub mod postgres;
mod views;

use archive::Source;
use harness::Postgres;
use history::Feed;
use history::store::{Head, Row, Segment};
use history_postgres::Database;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use wire::history::{
    Audience, Board, Cursor, EventFilter, EventId, EventQuery, FeedEvent, HistoryFailure, PageStart, Period,
    RankingQuery,
};
use world::{Acorns, EventKind, Millis, PlayerName, WorldEvent};

/// Monday, 2026-12-21, 00:00 UTC.
const MONDAY: u64 = 1_797_811_200_000;
const WEEK: u64 = 7 * 86_400_000;
/// A segment of either store ends here, and so does a partition.
const BOUNDARY: u64 = 4 * Segment::EVENTS;

fn name(text: &str) -> PlayerName {
    text.parse().unwrap()
}

fn event(kind: EventKind, player: &str, change: impl FnOnce(&mut WorldEvent)) -> WorldEvent {
    let mut event = WorldEvent::of(kind, name(player));
    change(&mut event);
    event
}

fn claim(player: &str) -> WorldEvent {
    WorldEvent::of(EventKind::Claimed, name(player))
}

fn harvest(player: &str, acorns: u64) -> WorldEvent {
    event(EventKind::Harvested, player, |event| event.acorns = Some(Acorns(acorns)))
}

/// A process of the service.
struct Process {
    database: Arc<Database>,
    feed: Feed,
}

impl Process {
    fn connect(server: &Postgres, number: u64) -> Arc<Database> {
        Arc::new(Database::connect(&server.url().parse().unwrap(), number).unwrap())
    }

    fn standby(server: &Postgres, number: u64) -> Self {
        let database = Self::connect(server, number);
        database.create_feed(7).unwrap();
        Self { feed: Feed::new(database.clone()).unwrap(), database }
    }

    /// Takes the lease as if it had expired.
    fn holder(server: &Postgres, number: u64) -> Self {
        let process = Self::standby(server, number);
        assert!(process.database.lease().acquire(number, Duration::ZERO).unwrap());
        process.feed.begin_epoch(number << 16).unwrap();
        process
    }
}

fn set_base(feed: &Feed, owners: &[(&str, u64)]) {
    let source = Source {
        cluster: placement::ClusterId(1),
        world: placement::WorldId(1),
        seed: world::WorldSeed(1),
        founding_shards: 1,
    };
    let owners = owners.iter().map(|(player, fields)| (name(player), *fields));
    feed.rebase(Head { source: Some(source), has_base: true, ..feed.head() }, &[], (owners, BTreeSet::new())).unwrap();
}

/// Lets an empty feed begin at this position.
fn begin_at(feed: &Feed, position: u64) {
    feed.append(Head { first: position, next: position, ranked: position, ..feed.head() }, &[]).unwrap();
}

fn append(feed: &Feed, time: u64, events: impl IntoIterator<Item = WorldEvent>) {
    let row = |(id, event)| Row { id: EventId(id), time: Millis(time), stored: Millis(time), event };
    let rows: Vec<Row> = (u128::from(feed.end().position)..).zip(events).map(row).collect();
    feed.append(feed.head(), &rows).unwrap();
}

fn read_all(
    feed: &Feed,
    filter: &EventFilter,
    mut start: PageStart,
    audience: Audience,
) -> Result<Vec<FeedEvent>, HistoryFailure> {
    let mut all = Vec::new();
    loop {
        let page =
            feed.page(&EventQuery { filter: filter.clone(), start, limit: 300, wait_ms: 0 }, audience).unwrap()?;
        all.extend(page.events);
        start = if start.is_backwards() { PageStart::Before(page.next) } else { PageStart::After(page.next) };
        if !page.has_more {
            return Ok(all);
        }
    }
}

fn ranking(feed: &Feed, (board, period): (Board, Period), around: Option<&str>, now: u64) -> String {
    let ranking =
        feed.ranking(RankingQuery { board, period, around: around.map(name), limit: 3 }, Millis(now)).unwrap();
    ranking
        .entries
        .iter()
        .map(|entry| format!("{}.{}={}", entry.rank, entry.player, entry.score))
        .collect::<Vec<_>>()
        .join(" ")
}

fn count_after(feed: &Feed, cursor: Cursor) -> Result<usize, HistoryFailure> {
    read_all(feed, &EventFilter::default(), PageStart::After(cursor), Audience::Public).map(|events| events.len())
}
