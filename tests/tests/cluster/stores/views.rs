//! The views for analysts.

use super::*;
use std::time::{SystemTime, UNIX_EPOCH};
use world::FieldId;

const MANUAL: &str = include_str!("../../../../docs/database.md");

#[test]
#[ignore = "needs PostgreSQL"]
fn the_example_queries_of_the_manual_have_the_right_results() {
    let server = Postgres::start().unwrap();
    let feed = Process::holder(&server, 1).feed;
    let now = u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis()).unwrap();
    let of_crop = |crop, mut event: WorldEvent| {
        event.crop = Some(world::CropId(crop));
        event
    };

    feed.append(Head { crops: vec!["moss".to_owned(), "oak".to_owned()], ..feed.head() }, &[]).unwrap();
    feed.follow_week(Millis(now)).unwrap();
    append(
        &feed,
        now - WEEK,
        [("sid", 7), ("scrat", 4), ("manny", 2), ("scrat", 3), ("diego", 1), ("rudy", 99)]
            .map(|(player, acorns)| harvest(player, acorns)),
    );
    append(
        &feed,
        now,
        [claim("manny"), of_crop(1, harvest("sid", 20)), of_crop(0, harvest("sid", 1)), of_crop(0, harvest("sid", 2))],
    );
    append(&feed, now, [WorldEvent::of(EventKind::Banned, name("rudy"))]);

    let date = |unit, time: u64| {
        server
            .sql(&format!("SELECT date_trunc('{unit}', to_timestamp({}) AT TIME ZONE 'UTC')::date", time / 1_000))
            .unwrap()
    };
    let monday = date("week", now - WEEK);
    let examples = MANUAL.split_once("### Examples").unwrap().1.split("```sql").skip(1);
    let results: Vec<String> = examples.map(|block| server.sql(block.split_once("```").unwrap().0).unwrap()).collect();
    assert_eq!(
        results,
        [
            format!("{}|5\n{}|2", date("day", now - WEEK), date("day", now)),
            "oak|1|20\nmoss|2|3".to_owned(),
            format!("{monday}|1|scrat|7\n{monday}|1|sid|7\n{monday}|3|manny|2"),
        ]
    );

    for column in
        server.sql("SELECT column_name FROM information_schema.columns WHERE table_schema = 'icefarm'").unwrap().lines()
    {
        assert!(MANUAL.contains(&format!("`{column}`")), "{column} is not documented");
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn names_and_keys_stay_text() {
    let server = Postgres::start().unwrap();
    let feed = Process::holder(&server, 1).feed;
    let names = ["'); DROP SCHEMA icefarm; --", "{\"a\",NULL}\\", "NULL", "$1 %s 猛犸"];
    let taken = event(EventKind::Taken, "sid", |event| {
        let origin = rmp_serde::to_vec(&(actions::Role::Service, "shop", "a\0b")).unwrap();
        (event.origin, event.field) = (rmp_serde::from_slice(&origin).unwrap(), FieldId::new(3, 4).ok());
    });
    append(&feed, MONDAY + 1, names.map(claim).into_iter().chain([taken.clone()]));

    let ranked =
        "SELECT player FROM icefarm.events JOIN icefarm.rankings USING (player) WHERE period = 'all' ORDER BY position";
    assert_eq!(server.sql(ranked).unwrap(), names.join("\n"));
    let last =
        "SELECT id, time AT TIME ZONE 'UTC', x, y, origin_name, origin_key FROM icefarm.events WHERE position = 5";
    assert_eq!(server.sql(last).unwrap(), format!("{}|2026-12-21 00:00:00.001|3|4|shop|a\u{fffd}b", EventId(4)));

    let latest =
        |audience| read_all(&feed, &EventFilter::default(), PageStart::Latest, audience).unwrap().remove(0).event;
    assert_eq!((latest(Audience::Trusted), &*latest(Audience::Public).origin.unwrap().key), (taken, ""));
}
