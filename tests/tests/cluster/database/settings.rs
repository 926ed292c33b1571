//! Processes whose webhooks or retention differ, and retention that is delayed.

use super::site::Site;
use crate::stores::postgres::hang_after;
use cluster_tests::{LONG, Program, Signal, must, until};
use std::fs;

fn await_value(site: &Site, query: &str, expected: &str) {
    until(query, LONG, || match must(site.database().sql(query)) {
        found if found == expected => Ok(()),
        found => Err(found),
    });
}

fn holder_that_keeps_one_event(site: &Site) -> Program {
    let holder =
        site.cluster().cli().spawn(&format!("history --data a --keep-events 1 --database {}", site.database().url()));
    holder.wait_stderr("following the cluster");
    holder
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_new_process_does_not_store_superseded_webhooks_but_an_edit_does() {
    const STORED: &str = "SELECT file FROM icefarm_store.webhooks";
    let site = Site::start("database-stale-webhooks");
    let write = |directory: &str, text: &str| {
        let folder = site.cluster().folder().join(directory);
        must(fs::create_dir_all(&folder).and_then(|()| fs::write(folder.join("webhooks.toml"), text)));
    };
    let _holder = site.holder("a");
    for text in ["# old", "# new"] {
        write("a", text);
        await_value(&site, STORED, text);
    }

    write("b", "# old");
    let _standby = site.process("b", "webhooks.toml");
    assert_eq!(must(site.database().sql(STORED)), "# new");

    write("a", "# old");
    await_value(&site, STORED, "# old");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_successor_without_limits_applies_those_of_the_feed() {
    let mut site = Site::start("database-retention");
    let mut first = holder_that_keeps_one_event(&site);
    first.signal(Signal::TERM);
    first.wait_ended(LONG);

    let _second = site.holder("b");
    site.claim(3);
    await_value(&site, "SELECT last_position >= 3 AND events = 1 FROM icefarm.status", "t");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn status_warns_while_an_analyst_keeps_an_expired_partition() {
    let site = Site::start("database-analyst");
    let cli = site.cluster().cli();
    let await_warning = |is_expected: bool| {
        until("the warning has changed", LONG, || {
            let warnings = cli.words("admin status --json").json()["warnings"].to_string();
            if warnings.contains("keeps expired events") == is_expected { Ok(()) } else { Err(warnings) }
        });
    };
    let _holder = holder_that_keeps_one_event(&site);

    // A real partition takes too many events to fill.
    must(site.database().sql("SELECT icefarm_store.add_partition(1000000000, 1000000001)"));
    must(site.database().sql("UPDATE icefarm_store.partitions SET stop = 0 WHERE start = 1000000000"));
    hang_after(site.database(), "SELECT FROM icefarm.events", || {
        for key in ["first", "second"] {
            cli.json(&format!("admin grant sid 5 --key {key}"), 0);
        }
        await_warning(true);
    });

    // The next term tries again at once.
    must(site.database().sql("UPDATE icefarm_store.lease SET epoch = 0"));
    await_value(&site, "SELECT count(*) FROM icefarm_store.partitions WHERE stop = 0", "0");
    await_warning(false);
}
