//! The default store.

use super::*;
use harness::TempDir;
use history::Retention;
use std::path::Path;

/// Opens a copy of the file as it is now, which is also what a crash leaves.
fn open_copy(folder: &Path, name: &str, random: u64) -> Feed {
    std::fs::copy(folder.join("feed"), folder.join(name)).unwrap();
    Feed::open(&folder.join(name), random, |_| panic!("the whole file is read")).unwrap()
}

#[test]
fn a_crashed_feed_opens_without_a_repair_and_an_older_copy_refuses_later_cursors() {
    let folder = TempDir::new("feed").unwrap();
    let feed = Feed::open(&folder.path().join("feed"), 7, |_| {}).unwrap();
    feed.append(Head { level: world::FeatureLevel::FOURTH, ..feed.head() }, &[]).unwrap();
    append(&feed, MONDAY, [claim("sid")]);
    let (shared, older) = (feed.end(), open_copy(folder.path(), "older", 8));
    append(&feed, MONDAY, [claim("sid")]);
    let (later, restarted) = (feed.end(), open_copy(folder.path(), "restarted", 9));

    for copy in [&older, &restarted] {
        append(copy, MONDAY, [claim("manny"), claim("manny")]);
    }
    assert_eq!(
        (count_after(&older, shared), count_after(&older, later)),
        (Ok(2), Err(HistoryFailure::OtherFeed(older.cursor(0))))
    );
    assert_eq!((count_after(&restarted, later), later < restarted.end()), (Ok(2), true));
}

#[test]
fn a_feed_of_level_3_keeps_its_ages_and_the_id_in_its_cursors() {
    let folder = TempDir::new("feed").unwrap();
    let feed = Feed::open(&folder.path().join("feed"), 7, |_| {}).unwrap();
    (0..4).for_each(|day| append(&feed, MONDAY + day * 86_400_000, [claim("sid")]));

    let upgraded = open_copy(folder.path(), "upgraded", 8);
    upgraded.prune(Retention { age: Duration::from_hours(36), events: 100 }, Duration::ZERO).unwrap();
    assert_eq!((upgraded.kept(), upgraded.cursor(5).feed), (2..4, 7));
}
