//! A holder of the lease that is killed, paused or stopped.

use super::site::{Site, await_deliveries, end_of};
use cluster_tests::feed::{events, types};
use cluster_tests::{LONG, Program, Signal, must};
use serde_json::json;
use std::fs;
use std::time::{Duration, Instant};

const TAKEOVER_LIMIT: Duration = Duration::from_secs(30);

/// Plays until a successor of the process `former` has published everything. The standbys must answer queries meanwhile.
pub fn await_takeover(site: &mut Site, former: u32) {
    let began = Instant::now();
    site.play_until("another process holds the lease", |site| {
        let _ = site.player().get("/v1/rankings/land").expect(200);
        if site.holder_pid() == former { Err("the lease has not moved".to_owned()) } else { Ok(()) }
    });

    site.assert_complete();
    assert!(began.elapsed() < TAKEOVER_LIMIT, "the takeover took {:?}", began.elapsed());
}

/// Kills the holder, with claims that it has yet to publish, and deletes its directory.
fn lose_holder(site: &mut Site, processes: &mut Vec<(&str, Program)>) {
    let pid = site.holder_pid();
    let nth = processes.iter().position(|(_, it)| it.pid() == pid).expect("a running process holds the lease");
    let (directory, mut holder) = processes.remove(nth);

    site.claim(10);
    holder.kill();
    must(fs::remove_dir_all(site.cluster().folder().join(directory)));
    await_takeover(site, pid);
}

/// Splits both shards and merges one child back, with claims in between.
fn reshape(site: &mut Site) {
    site.claim(20);
    site.cluster().cli().retry("admin split 1");
    let child = site.cluster().operator().shards().shards.iter().map(|it| it.shard.0).max().expect("a shard");

    for words in ["admin split 2", &format!("admin merge 1 {child}")] {
        site.claim(20);
        site.cluster().cli().retry(words);
    }
}

/// Plays until the database has a checkpoint of each shard that is newer than this call.
fn await_checkpoints(site: &mut Site) {
    let shards = site.cluster().operator().shards().shards;
    let wanted: Vec<_> = shards.iter().map(|it| format!("({}, {})", it.shard.0, it.chosen.0)).collect();
    let lagging = format!(
        "SELECT * FROM (VALUES {}) AS wanted (id, chosen)
         WHERE id > 0 AND NOT EXISTS (SELECT FROM icefarm_store.shards WHERE shard = id AND slot >= chosen)",
        wanted.join(", ")
    );

    site.play_until("every shard has a new checkpoint", |site| match must(site.database().sql(&lagging)) {
        rows if rows.is_empty() => Ok(()),
        rows => Err(rows),
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn standbys_continue_the_feed_and_the_webhook_of_holders_that_lose_their_disks() {
    let mut site = Site::start("database-takeover");
    let cli = site.cluster().cli();
    cli.json("admin grant sid 5000 --key before-the-feed", 0);

    let receiver = site.webhook("a");
    let mut processes = vec![("a", site.holder("a")), ("b", site.standby("b")), ("c", site.standby("c"))];
    processes[0].1.wait_stderr("stored webhooks.toml");

    reshape(&mut site);
    let before = site.assert_complete();

    // The first successor starts from checkpoints before the splits and the merge, the second from those after them.
    lose_holder(&mut site, &mut processes);
    await_checkpoints(&mut site);
    lose_holder(&mut site, &mut processes);

    let feed = site.assert_complete();
    assert_eq!(feed[..before.len()], before);
    await_deliveries(&receiver, &feed);

    // Unlike claims, these commands have events only if the checkpoints have kept the land and the wallet.
    for claim in &before {
        let field = must(serde_json::from_value(claim["field"].clone()));
        let _ = site.player().command(field, "abandon", &json!({})).expect(200);
    }
    cli.json("admin charge sid 5000 --key after-the-takeovers", 0);

    let later = |kind| events(&cli, &format!("--after {} --type {kind}", end_of(&feed)));
    assert_eq!(types(&later("abandoned")), vec!["abandoned"; before.len()]);
    assert_eq!(types(&later("charged")), ["charged"]);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_holder_that_wakes_after_its_lease_stands_by_and_can_take_over_again() {
    let mut site = Site::start("database-pause");
    let receiver = site.webhook("a");
    let (mut first, mut second) = (site.holder("a"), site.standby("b"));
    first.wait_stderr("stored webhooks.toml");

    site.claim(10);
    first.signal(Signal::STOP);
    await_takeover(&mut site, first.pid());

    let logged = first.stderr().len();
    first.signal(Signal::CONT);
    site.play_until("the former holder stands by", |_| {
        let log = first.stderr().split_off(logged);
        if log.contains("standing by") { Ok(()) } else { Err(log) }
    });
    site.assert_complete();
    assert_eq!(site.holder_pid(), second.pid());

    second.signal(Signal::TERM);
    assert!(second.wait_ended(LONG).success(), "{}", second.stderr());
    let held = format!(
        "SELECT 1 FROM icefarm.status WHERE holder_pid = {} AND renewed_at > now() - interval '8 s'",
        second.pid()
    );
    assert_eq!(must(site.database().sql(&held)), "", "SIGTERM releases the lease");

    site.claim(10);
    await_deliveries(&receiver, &site.assert_complete());
}
