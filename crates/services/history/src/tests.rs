//! Pages, retention and rankings of a feed that is filled directly. The simulator tests the publisher.

use crate::schema::{Head, Row, SEGMENT};
use crate::{Feed, Retention};
use archive::Source;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;
use wire::history::{
    Audience, Board, Cursor, EventFilter, EventId, EventQuery, FeedEvent, HistoryFailure, PageStart, Period,
    RankingQuery,
};
use world::{Acorns, EventKind, FieldId, Millis, PlayerName, Rect, WorldEvent};

/// Monday, 2026-12-21, 00:00 UTC.
const MONDAY: u64 = 1_797_811_200_000;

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

fn feed_with(owners: &[(&str, u64)]) -> Feed {
    let feed = Feed::in_memory(7).unwrap();
    let source = Source {
        cluster: placement::ClusterId(1),
        world: placement::WorldId(1),
        seed: world::WorldSeed(1),
        founding_shards: 1,
    };
    let owners = owners.iter().map(|(player, fields)| (name(player), *fields));
    feed.rebase(Head { source: Some(source), has_base: true, ..feed.head() }, &[], (owners, BTreeSet::new())).unwrap();
    feed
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

#[test]
fn the_index_finds_what_a_scan_finds_in_both_directions_across_segments() {
    let feed = feed_with(&[]);
    // The feed begins shortly before the end of a segment.
    feed.append(Head { first: SEGMENT - 1_500, next: SEGMENT - 1_500, ranked: SEGMENT - 1_500, ..feed.head() }, &[])
        .unwrap();
    let nth = |nth: u32| match nth % 1_000 {
        999 => WorldEvent::new(EventKind::Gap),
        _ => event(
            if nth.is_multiple_of(3) { EventKind::Bought } else { EventKind::Tended },
            &format!("p{}", nth % 7),
            |event| {
                event.other = Some(name(&format!("p{}", nth % 5)));
                event.field = FieldId::new(nth * 37 % 300, nth % 100).ok();
            },
        ),
    };
    let all: Vec<WorldEvent> = (0..3_000).map(nth).collect();
    append(&feed, MONDAY, all.clone());
    let (none, area) = (EventFilter::default(), Rect::new(FieldId::new(50, 50).unwrap(), 150, 30).unwrap());
    let filters = [
        none.clone().player(name("p1")),
        none.clone().inbox(name("p2")),
        none.clone().area(area),
        none.clone().kinds([EventKind::Bought]),
        none.clone().player(name("p3")).area(area).kinds([EventKind::Tended]),
        none.clone().player(name("nobody")),
        none,
    ];
    for filter in filters {
        let read = |start| read_all(&feed, &filter, start, Audience::Public).unwrap().into_iter().map(|it| it.event);
        let expected = || all.iter().filter(|event| filter.matches(event)).cloned();
        assert!(read(PageStart::Oldest).eq(expected()) && read(PageStart::Latest).eq(expected().rev()), "{filter:?}");
        assert_eq!(expected().filter(|event| event.kind == EventKind::Gap).count(), 3, "{filter:?}");
    }
}

#[test]
fn a_player_reads_what_is_public_and_what_names_the_player() {
    let feed = feed_with(&[]);
    let offer = event(EventKind::TradeOffered, "sid", |event| event.other = Some(name("scrat")));
    append(&feed, MONDAY, [claim("sid"), offer, WorldEvent::of(EventKind::Granted, name("sid"))]);
    let count = |audience| read_all(&feed, &EventFilter::default(), PageStart::Oldest, audience).unwrap().len();
    let players = ["manny", "scrat", "sid"].map(|player| count(Audience::Player(name(player))));
    assert_eq!((count(Audience::Public), players, count(Audience::Trusted)), (1, [1, 2, 3], 3));
}

#[test]
fn an_expired_or_foreign_cursor_is_reported_and_the_rankings_outlive_their_events() {
    let feed = feed_with(&[]);
    let start = feed.end();
    for day in 0..4 {
        append(&feed, MONDAY + day * 86_400_000, [claim("sid"), claim("sid")]);
        feed.prune(Retention { age: Duration::from_hours(60), events: 100 }, Duration::from_hours(1 + 24 * day))
            .unwrap();
    }
    let at = |position| Cursor { position, ..start };
    let after = |cursor| {
        read_all(&feed, &EventFilter::default(), PageStart::After(cursor), Audience::Public).map(|events| events.len())
    };
    let now = Millis(MONDAY + 3 * 86_400_000);
    assert_eq!((after(at(1)), after(at(2))), (Err(HistoryFailure::Expired(at(2))), Ok(6)));
    feed.prune(Retention { age: Duration::from_hours(60), events: 3 }, Duration::from_hours(73)).unwrap();
    feed.reload().unwrap();
    assert_eq!((after(at(4)), after(at(5))), (Err(HistoryFailure::Expired(at(5))), Ok(3)));
    assert_eq!([after(at(9)), after(Cursor { feed: 8, position: 6 })], [Err(HistoryFailure::OtherFeed(at(5))); 2]);
    assert_eq!(ranking(&feed, (Board::Land, Period::AllTime), None, now.0), "1.sid=8");
}

#[test]
fn ties_share_a_rank_and_a_restart_counts_nothing_twice() {
    let feed = feed_with(&[("a", 5), ("b", 3), ("c", 1), ("c", 1), ("d", 1), ("e", 1)]);
    append(&feed, MONDAY, [event(EventKind::Bought, "c", |event| event.other = Some(name("a"))), claim("f")]);
    for _ in 0..2 {
        let land = |period, around| ranking(&feed, (Board::Land, period), around, MONDAY);
        assert_eq!(land(Period::AllTime, None), "1.a=4 2.b=3 2.c=3");
        assert_eq!(land(Period::AllTime, Some("d")), "2.c=3 4.d=1 4.e=1");
        assert_eq!(land(Period::AllTime, Some("f")), "4.d=1 4.e=1 4.f=1");
        assert_eq!(
            (land(Period::ThisWeek, None).as_str(), land(Period::ThisWeek, Some("a")).as_str()),
            ("1.c=1 1.f=1", "")
        );
        feed.reload().unwrap();
    }
}

#[test]
fn a_week_begins_on_monday_and_a_late_event_counts_only_for_all_time() {
    let feed = feed_with(&[]);
    let harvest = |acorns| [event(EventKind::Harvested, "sid", |event| event.acorns = Some(Acorns(acorns)))];
    let week = |now| ranking(&feed, (Board::Harvest, Period::ThisWeek), None, now);
    append(&feed, MONDAY - 1, harvest(1));
    assert_eq!((week(MONDAY - 1).as_str(), week(MONDAY).as_str()), ("1.sid=1", ""));
    append(&feed, MONDAY, harvest(10));
    append(&feed, MONDAY - 1, harvest(100));
    assert_eq!(week(MONDAY), "1.sid=10");
    assert_eq!(ranking(&feed, (Board::Harvest, Period::AllTime), None, MONDAY), "1.sid=111");
}

#[test]
fn a_ban_hides_a_player_until_it_is_lifted_and_a_cheer_for_oneself_does_not_count() {
    let feed = feed_with(&[]);
    let cheer = |by| event(EventKind::Cheered, by, |event| event.other = Some(name("sid")));
    let after = |events: Vec<WorldEvent>| {
        append(&feed, MONDAY, events);
        ranking(&feed, (Board::Cheers, Period::AllTime), None, MONDAY)
    };
    assert_eq!(after(vec![cheer("sid"), cheer("scrat")]), "1.sid=1");
    assert_eq!(after(vec![WorldEvent::of(EventKind::Banned, name("sid")), cheer("manny")]), "");
    assert_eq!(after(vec![WorldEvent::of(EventKind::Unbanned, name("sid"))]), "1.sid=2");
    assert_eq!(after(vec![WorldEvent::of(EventKind::Deleted, name("sid")), cheer("diego")]), "");
}

#[test]
fn a_clock_that_was_a_year_ahead_costs_no_event_and_no_weekly_score() {
    let (feed, month) = (feed_with(&[]), Retention { age: Duration::from_hours(720), events: 100 });
    for (minutes, now) in [(1, MONDAY), (2, MONDAY + 365 * 86_400_000), (3, MONDAY + 1)] {
        feed.follow_week(Millis(now)).unwrap();
        append(&feed, now, [claim("sid")]);
        feed.prune(month, Duration::from_mins(minutes)).unwrap();
    }
    feed.reload().unwrap();
    assert_eq!((feed.kept(), &*ranking(&feed, (Board::Land, Period::ThisWeek), None, MONDAY)), (0..3, "1.sid=3"));

    feed.prune(month, month.age).unwrap();
    assert_eq!(feed.kept(), 3..3, "the event from the future expires with the others");
}

/// Opens a copy of the file as it is now, which is also what a crash leaves.
fn open_copy(folder: &Path, name: &str, random: u64) -> Feed {
    std::fs::copy(folder.join("feed"), folder.join(name)).unwrap();
    Feed::open(&folder.join(name), random, |_| panic!("the whole file is read")).unwrap()
}

#[test]
fn a_crashed_feed_opens_without_a_repair_and_an_older_copy_refuses_later_cursors() {
    let folder = tempfile::tempdir().unwrap();
    let feed = Feed::open(&folder.path().join("feed"), 7, |_| {}).unwrap();
    feed.append(Head { level: world::FeatureLevel::FOURTH, ..feed.head() }, &[]).unwrap();
    append(&feed, MONDAY, [claim("sid")]);
    let (shared, older) = (feed.end(), open_copy(folder.path(), "older", 8));
    append(&feed, MONDAY, [claim("sid")]);
    let (later, restarted) = (feed.end(), open_copy(folder.path(), "restarted", 9));

    let after = |feed, cursor| {
        read_all(feed, &EventFilter::default(), PageStart::After(cursor), Audience::Public).map(|events| events.len())
    };
    for copy in [&older, &restarted] {
        append(copy, MONDAY, [claim("manny"), claim("manny")]);
    }
    assert_eq!((after(&older, shared), after(&older, later)), (Ok(2), Err(HistoryFailure::OtherFeed(older.cursor(0)))));
    assert_eq!((after(&restarted, later), later < restarted.end()), (Ok(2), true));
}

#[test]
fn a_feed_of_level_3_keeps_its_ages_and_the_id_in_its_cursors() {
    let folder = tempfile::tempdir().unwrap();
    let feed = Feed::open(&folder.path().join("feed"), 7, |_| {}).unwrap();
    (0..4).for_each(|day| append(&feed, MONDAY + day * 86_400_000, [claim("sid")]));

    let upgraded = open_copy(folder.path(), "upgraded", 8);
    upgraded.prune(Retention { age: Duration::from_hours(36), events: 100 }, Duration::ZERO).unwrap();
    assert_eq!((upgraded.kept(), upgraded.cursor(5).feed), (2..4, 7));
}
