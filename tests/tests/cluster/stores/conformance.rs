//! One suite for both stores: order, cursors, filters, inboxes, privacy, gaps, retention and rankings.

use super::*;
use history::{Consumer, Retention, RetentionChoice};
use wire::history::{News, RankingPart, ScoreQuery};
use world::{FieldId, RankingName, Rect};

macro_rules! on_both_stores {
    ($($case:ident,)*) => {$(
        mod $case {
            #[test]
            fn file() {
                super::run(&history::Feed::in_memory(7).unwrap(), super::$case);
            }

            #[test]
            #[ignore = "needs PostgreSQL"]
            fn postgres() {
                let server = harness::Postgres::start().unwrap();
                super::run(&super::Process::holder(&server, 1).feed, super::$case);
            }
        }
    )*};
}

on_both_stores! {
    the_index_finds_what_a_scan_finds_in_both_directions_across_segments,
    a_player_reads_what_is_public_and_what_names_the_player,
    an_expired_or_foreign_cursor_is_reported_and_the_rankings_outlive_their_events,
    ties_share_a_rank_and_a_restart_counts_nothing_twice,
    a_week_begins_on_monday_and_the_last_one_is_kept_with_its_late_events,
    cursors_and_consumers_outlast_their_writer,
    a_limit_that_is_not_named_stays_and_the_default_covers_what_the_feed_holds,
    a_new_base_corrects_the_land_and_tells_gateways_that_anybody_may_have_news,
    a_ban_hides_a_player_until_it_is_lifted_and_a_cheer_for_oneself_does_not_count,
    a_clock_that_was_a_year_ahead_costs_no_event_and_no_weekly_score,
    a_declared_ranking_has_values_once_it_is_filled_and_gains_by_day_and_week,
}

fn run(feed: &Feed, case: fn(&Feed)) {
    set_base(feed, &[]);
    case(feed);
}

fn the_index_finds_what_a_scan_finds_in_both_directions_across_segments(feed: &Feed) {
    begin_at(feed, BOUNDARY - 1_500);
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
    all.chunks(333).for_each(|round| append(feed, MONDAY, round.to_vec()));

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
    for (nth, filter) in filters.iter().chain(&filters).enumerate() {
        if nth == filters.len() {
            feed.reload().unwrap();
        }
        let read = |start| read_all(feed, filter, start, Audience::Public).unwrap().into_iter().map(|it| it.event);
        let expected = || all.iter().filter(|event| filter.matches(event)).cloned();
        assert!(read(PageStart::Oldest).eq(expected()) && read(PageStart::Latest).eq(expected().rev()), "{filter:?}");
        assert_eq!(expected().filter(|event| event.kind == EventKind::Gap).count(), 3, "{filter:?}");
    }
}

fn a_player_reads_what_is_public_and_what_names_the_player(feed: &Feed) {
    let offer = event(EventKind::TradeOffered, "sid", |event| event.other = Some(name("scrat")));
    append(feed, MONDAY, [claim("sid"), offer, WorldEvent::of(EventKind::Granted, name("sid"))]);
    let count = |audience| read_all(feed, &EventFilter::default(), PageStart::Oldest, audience).unwrap().len();
    let players = ["manny", "scrat", "sid"].map(|player| count(Audience::Player(name(player))));
    assert_eq!((count(Audience::Public), players, count(Audience::Trusted)), (1, [1, 2, 3], 3));
}

fn an_expired_or_foreign_cursor_is_reported_and_the_rankings_outlive_their_events(feed: &Feed) {
    for day in 0..4 {
        append(feed, MONDAY + day * 86_400_000, [claim("sid"), claim("sid")]);
        feed.prune(Retention { age: Duration::from_hours(60), events: 100 }, Duration::from_hours(1 + 24 * day))
            .unwrap();
    }
    let at = |position| feed.cursor(position);
    let after = |cursor| count_after(feed, cursor);
    let now = Millis(MONDAY + 3 * 86_400_000);
    assert_eq!((after(at(1)), after(at(2))), (Err(HistoryFailure::Expired(at(2))), Ok(6)));
    feed.prune(Retention { age: Duration::from_hours(60), events: 3 }, Duration::from_hours(73)).unwrap();
    feed.reload().unwrap();
    assert_eq!((after(at(4)), after(at(5))), (Err(HistoryFailure::Expired(at(5))), Ok(3)));
    assert_eq!([after(at(9)), after(Cursor { feed: 8, position: 6 })], [Err(HistoryFailure::OtherFeed(at(5))); 2]);
    assert_eq!(ranking(feed, (Board::Land, Period::AllTime), None, now.0), "1.sid=8");
}

fn ties_share_a_rank_and_a_restart_counts_nothing_twice(feed: &Feed) {
    set_base(feed, &[("a", 5), ("b", 3), ("c", 1), ("c", 1), ("d", 1), ("e", 1)]);
    append(feed, MONDAY, [event(EventKind::Bought, "c", |event| event.other = Some(name("a"))), claim("f")]);
    for _ in 0..2 {
        let land = |period, around| ranking(feed, (Board::Land, period), around, MONDAY);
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

fn a_week_begins_on_monday_and_the_last_one_is_kept_with_its_late_events(feed: &Feed) {
    let weeks =
        |now| [Period::LastWeek, Period::ThisWeek].map(|period| ranking(feed, (Board::Harvest, period), None, now));
    feed.follow_week(Millis(MONDAY - 1)).unwrap();
    append(feed, MONDAY - 1, [harvest("sid", 1)]);
    assert_eq!([weeks(MONDAY - 1), weeks(MONDAY)], [["", "1.sid=1"], ["1.sid=1", ""]]);

    feed.follow_week(Millis(MONDAY)).unwrap();
    append(feed, MONDAY - 1, [harvest("sid", 100)]);
    append(feed, MONDAY, [harvest("sid", 10)]);
    feed.prune(Retention { age: Duration::MAX, events: 1 }, Duration::ZERO).unwrap();
    for now in [MONDAY + 52 * WEEK, MONDAY, WEEK, MONDAY] {
        feed.follow_week(Millis(now)).unwrap();
        feed.reload().unwrap();
    }
    assert_eq!(weeks(MONDAY), ["1.sid=101", "1.sid=10"], "neither retention nor a wrong clock costs a score");

    feed.follow_week(Millis(MONDAY + WEEK)).unwrap();
    assert_eq!([weeks(MONDAY + WEEK), weeks(MONDAY)], [["1.sid=10", ""], ["", "1.sid=10"]]);
    assert_eq!(ranking(feed, (Board::Harvest, Period::AllTime), None, MONDAY), "1.sid=111");
}

fn cursors_and_consumers_outlast_their_writer(feed: &Feed) {
    append(feed, MONDAY, [claim("sid"), claim("scrat")]);
    let (earlier, consumer) = (feed.cursor(1), Consumer { position: 1, tag: "now https://a.example".to_owned() });
    feed.store().save_consumer("it's", &consumer).unwrap();

    feed.begin_epoch(99).unwrap();
    append(feed, MONDAY, [claim("manny")]);
    let later = feed.end();
    feed.reload().unwrap();
    assert_eq!((count_after(feed, earlier), count_after(feed, later), earlier < later), (Ok(2), Ok(0), true));
    assert_eq!(count_after(feed, Cursor { position: 3, ..earlier }), Err(HistoryFailure::OtherFeed(feed.cursor(0))));
    assert_eq!(feed.store().consumers().unwrap(), [("it's".to_owned(), consumer)].into());
}

fn a_new_base_corrects_the_land_and_tells_gateways_that_anybody_may_have_news(feed: &Feed) {
    let start = Some(feed.end());
    append(feed, MONDAY, [claim("sid"), harvest("sid", 5), WorldEvent::of(EventKind::Granted, name("scrat"))]);
    assert_eq!(feed.news(start, None).unwrap().players, Some(vec![News::key(&name("scrat"))]));

    let gap =
        Row { id: EventId(9), time: Millis(MONDAY), stored: Millis(MONDAY), event: WorldEvent::new(EventKind::Gap) };
    let owners = [(name("manny"), 2), (name("diego"), 3)];
    feed.rebase(feed.head(), &[gap], (owners.into_iter(), [name("diego")].into())).unwrap();
    assert_eq!(feed.news(start, None).unwrap().players, None);

    feed.reload().unwrap();
    assert_eq!(
        [Board::Land, Board::Harvest].map(|board| ranking(feed, (board, Period::AllTime), None, MONDAY)),
        ["1.manny=2", "1.sid=5"]
    );
}

fn a_ban_hides_a_player_until_it_is_lifted_and_a_cheer_for_oneself_does_not_count(feed: &Feed) {
    let cheer = |by| event(EventKind::Cheered, by, |event| event.other = Some(name("sid")));
    let after = |events: Vec<WorldEvent>| {
        append(feed, MONDAY, events);
        let before = ranking(feed, (Board::Cheers, Period::AllTime), None, MONDAY);
        feed.reload().unwrap();
        assert_eq!(ranking(feed, (Board::Cheers, Period::AllTime), None, MONDAY), before);
        before
    };
    assert_eq!(after(vec![cheer("sid"), cheer("scrat")]), "1.sid=1");
    assert_eq!(after(vec![WorldEvent::of(EventKind::Banned, name("sid")), cheer("manny")]), "");
    assert_eq!(after(vec![WorldEvent::of(EventKind::Unbanned, name("sid"))]), "1.sid=2");
    assert_eq!(after(vec![WorldEvent::of(EventKind::Deleted, name("sid")), cheer("diego")]), "");
}

fn a_clock_that_was_a_year_ahead_costs_no_event_and_no_weekly_score(feed: &Feed) {
    let month = Retention { age: Duration::from_hours(720), events: 100 };
    for (minutes, now) in [(1, MONDAY), (2, MONDAY + 365 * 86_400_000), (3, MONDAY + 1)] {
        feed.follow_week(Millis(now)).unwrap();
        append(feed, now, [claim("sid")]);
        feed.prune(month, Duration::from_mins(minutes)).unwrap();
    }
    feed.reload().unwrap();
    assert_eq!((feed.kept(), &*ranking(feed, (Board::Land, Period::ThisWeek), None, MONDAY)), (0..3, "1.sid=3"));

    feed.prune(month, month.age).unwrap();
    assert_eq!(feed.kept(), 3..3, "the event from the future expires with the others");
}

fn a_limit_that_is_not_named_stays_and_the_default_covers_what_the_feed_holds(feed: &Feed) {
    let days = |count: u64| Duration::from_hours(24 * count);
    assert_eq!(feed.default_retention().age, days(30));
    for day in [1, 101] {
        append(feed, MONDAY, [claim("sid")]);
        feed.prune(Retention { age: days(365), events: 9 }, days(day)).unwrap();
    }
    assert_eq!(feed.default_retention().age, days(100));

    feed.store().save_retention(RetentionChoice::new(Some(days(365)), Some(u64::MAX))).unwrap();
    feed.store().save_retention(RetentionChoice::new(Some(days(7)), None)).unwrap();
    let limits = feed.store().retention().unwrap().resolve(feed.default_retention());
    assert_eq!(limits, Retention { age: days(7), events: u64::MAX });
}

fn a_declared_ranking_has_values_once_it_is_filled_and_gains_by_day_and_week(feed: &Feed) {
    const DAY: u64 = 86_400_000;
    let fame: RankingName = "fame".parse().unwrap();
    let gain = |player, amount| event(EventKind::DocumentWritten, player, |event| event.gains = vec![(fame, amount)]);
    let read = |period, part| {
        let entries = feed.ranking(ScoreQuery::new(fame, period, part, 9), Millis(MONDAY + 2 * DAY))?.entries;
        Ok(entries.iter().map(|it| format!("{}.{}={}", it.rank, it.player, it.score)).collect::<Vec<_>>().join(" "))
    };
    let top = |period| read(period, RankingPart::Top);

    feed.follow_week(Millis(MONDAY)).unwrap();
    append(feed, MONDAY, [gain("a", 1)]);
    assert_eq!(top(Period::AllTime), Err(HistoryFailure::Behind));
    feed.fill(2, [(fame, [(name("a"), 50), (name("b"), 20), (name("c"), 7)].into())].into()).unwrap();
    append(feed, MONDAY + DAY, [gain("b", 4), gain("a", -3)]);
    append(feed, MONDAY + 2 * DAY, [gain("d", 7), gain("b", 1)]);

    for _ in 0..2 {
        let periods = [Period::AllTime, Period::ThisWeek, Period::Yesterday, Period::Today];
        assert_eq!(
            periods.map(|it| top(it).unwrap()),
            ["1.a=47 2.b=25 3.c=7 3.d=7", "1.d=7 2.b=5", "1.b=4", "1.d=7 2.b=1"]
        );
        let among = RankingPart::Among(["d", "nobody", "b", "d"].map(name).into());
        assert_eq!(read(Period::AllTime, among).unwrap(), "2.b=25 3.d=7");
        feed.reload().unwrap();
    }

    feed.fill(3, [].into()).unwrap();
    feed.reload().unwrap();
    assert_eq!(top(Period::AllTime), Err(HistoryFailure::Behind));
}
