//! A database that is down, full, lost, or has gone back in time. The operator is told, and play goes on.

use super::site::{Site, await_deliveries, deliveries, end_of, ids, small_cluster};
use cluster_tests::feed::events;
use cluster_tests::{LONG, N1, SmallDisk, TempDir, must, until, until_contains};
use harness::Postgres;
use history_postgres::Database;
use serde_json::json;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

const WORKING: &str = "icefarm_service_working{service=\"history\"}";
const UNAVAILABLE: &str = "the database is unavailable";
const FULL: &str = "the database is full";
/// Covers several heartbeats and retries.
const OBSERVATION: Duration = Duration::from_secs(5);

/// Plays until `admin status` names the cause, and the metric of the alert is 0.
fn await_alert(site: &mut Site, cause: &str) {
    site.play_until("the nodes report the outage", |site| {
        let warnings = site.cluster().cli().words("admin status --json").json()["warnings"].take();
        let is_named = warnings[0]["kind"] == "service_stalled" && warnings[0]["problem"].to_string().contains(cause);
        if is_named && site.cluster().metric(N1, WORKING) == 0 { Ok(()) } else { Err(warnings.to_string()) }
    });
}

fn await_all_clear(site: &Site) {
    site.cluster().wait_metric(N1, WORKING, |working| working == 1);
    until("`admin status` has no warning", LONG, || {
        let status = site.cluster().cli().words("admin status --json").json();
        if status["warnings"] == json!([]) { Ok(()) } else { Err(status.to_string()) }
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_crashed_database_is_reported_and_the_feed_resumes_after_its_restart() {
    let mut site = Site::start("database-crash");
    let (receiver, mut holder) = (site.webhook("a"), site.holder("a"));
    site.claim(10);
    let before = site.assert_complete();

    site.claim(10);
    must(site.database_mut().kill());
    await_alert(&mut site, UNAVAILABLE);
    holder.wait_stderr(UNAVAILABLE);
    until_contains("cannot use its database", || site.cluster().cli().words("events --timeout 1s").expect(4).stderr);
    assert_eq!(site.player().get("/v1/events").status, 503);

    // A process that starts during the outage waits for its end.
    let late = site.process("b", UNAVAILABLE);
    must(site.database_mut().restart());
    late.wait_stderr("the history service has started");

    let feed = site.assert_complete();
    assert_eq!(feed[..before.len()], before);
    await_deliveries(&receiver, &feed);
    await_all_clear(&site);
    must(holder.check_running());
    assert!(!(holder.stderr() + &late.stderr()).contains(Postgres::PASSWORD));
}

#[test]
#[ignore = "needs root and PostgreSQL"]
fn a_full_database_is_reported_until_it_has_space_again() {
    // The server's user may be unable to reach `TMPDIR`.
    let (cluster, folder) = (small_cluster("database-full"), must(TempDir::new_in(Path::new("/tmp"), "small-disk")));
    let disk = must(SmallDisk::mount(folder.path(), 96 << 20));
    let mut site = Site::new(cluster, must(Postgres::start_in(folder.path())));
    let (holder, _standby) = (site.holder("a"), site.standby("b"));
    site.claim(10);
    site.assert_complete();

    // Writes succeed until the table's last page is full.
    must(disk.fill_but(0));
    site.claim(100);
    await_alert(&mut site, FULL);
    holder.wait_stderr(FULL);

    // An alert fires only if its condition lasts. Neither a retry nor the standby, which can still read, may clear it.
    let began = Instant::now();
    site.play_until("the alert has lasted", |site| {
        assert_eq!(site.cluster().metric(N1, WORKING), 0, "{}", holder.stderr());
        if began.elapsed() > OBSERVATION { Ok(()) } else { Err(String::new()) }
    });

    must(disk.clear());
    site.assert_complete();
    await_all_clear(&site);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_database_that_goes_back_in_time_gets_the_same_events_and_refuses_lost_cursors() {
    let mut site = Site::start("database-rewind");
    let (receiver, _holder) = (site.webhook("a"), site.holder("a"));
    site.claim(10);
    let kept = site.assert_complete();
    must(site.database_mut().save_copy());
    site.claim(10);
    let lost = site.assert_complete().split_off(kept.len());

    must(site.database_mut().kill());
    await_alert(&mut site, UNAVAILABLE);
    must(site.database_mut().go_back());
    site.claim(10);

    let feed = site.assert_complete();
    let published = BTreeSet::from_iter(ids(&feed));
    assert_eq!(feed[..kept.len()], kept);
    assert!(ids(&lost).iter().all(|id| published.contains(id)), "{lost:?} have other ids in {feed:?}");

    let resume = |events| site.player().get(&format!("/v1/events?limit=1&after={}", end_of(events)));
    assert_eq!(resume(&kept).expect(200)["events"][0], feed[kept.len()]);
    assert_eq!(resume(&lost).expect(410)["reason"], "other_feed");

    // The events of different shards may be in another order the second time.
    until("the webhook has delivered every event", LONG, || match deliveries(&receiver) {
        delivered if BTreeSet::from_iter(ids(&delivered)) == published => Ok(()),
        delivered => Err(format!("{} deliveries for {} events", delivered.len(), feed.len())),
    });
    await_all_clear(&site);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_process_that_outlives_its_database_begins_the_new_feed_with_a_gap() {
    let mut site = Site::start("database-lost");
    let _holder = site.holder("a");
    site.claim(3);
    site.assert_complete();

    // A rename waits for none of the holder's locks.
    must(site.database().sql("ALTER SCHEMA icefarm RENAME TO lost; ALTER SCHEMA icefarm_store RENAME TO lost_store"));
    await_alert(&mut site, "icefarm_store");

    // This is what another process does when it starts.
    let database = must(Database::connect(&must(site.database().url().parse()), 1));
    must(database.create_feed(7));
    await_all_clear(&site);
    site.claim(1);

    let types: Vec<_> = events(&site.cluster().cli(), "").iter().map(|event| event["type"].clone()).collect();
    assert_eq!(types, ["gap", "claimed"]);
}
