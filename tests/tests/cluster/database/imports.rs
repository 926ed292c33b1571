//! Directories that move into the database.

use super::site::{Site, await_deliveries, deliveries, end_of};
use cluster_tests::feed::{events, service, types};
use cluster_tests::http_server::response;
use cluster_tests::{Api, Cluster, LONG, N1, Program, SMALL, Signal, clock, must, until};
use harness::Postgres;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

fn stop(mut process: Program) {
    process.signal(Signal::TERM);
    assert!(process.wait_ended(LONG).success(), "{}", process.stderr());
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_directory_moves_with_its_cursors_scores_and_webhook_position() {
    let mut site = Site::start("database-import");
    let (cli, receiver, on_files) = (site.cluster().cli(), site.webhook("history"), service(site.cluster(), ""));
    site.claim(5);
    let accepted = events(&cli, "");
    await_deliveries(&receiver, &accepted);

    // This leaves the webhook in the middle of the feed.
    receiver.answer(|_| response("410 Gone", ""));
    site.claim(5);
    let before = events(&cli, "");
    on_files.wait_stderr("410 Gone");
    stop(on_files);

    let earlier_requests = receiver.requests().len();
    receiver.answer(|_| response("200 OK", ""));
    site.claim(5);
    let _holder = site.holder("history");

    let feed = site.assert_complete();
    assert_eq!(feed[..before.len()], before);
    assert_eq!(events(&cli, &format!("--after {}", end_of(&accepted))), feed[accepted.len()..]);
    await_deliveries(&receiver, &feed);
    assert_eq!(deliveries(&receiver)[earlier_requests..], feed[accepted.len()..]);

    assert!(site.cluster().folder().join("history/events.redb.imported").exists());
    let _ = cli.words("history --data history").expect(2).mentions(&["--database"]);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_directory_that_has_continued_since_a_rehearsed_import_is_refused() {
    let mut site = Site::start("database-rehearsal");
    let cli = site.cluster().cli();
    let real = site.cluster().folder().join("history");
    let rehearsal = site.cluster().folder().join("rehearsal");
    stop(service(site.cluster(), ""));
    cluster_tests::copy(&real, &rehearsal);

    let on_files = service(site.cluster(), "");
    site.claim(2);
    assert_eq!(events(&cli, "").len(), 2);
    stop(on_files);

    must(fs::write(rehearsal.join("events.redb.imported"), "an earlier import"));
    stop(site.holder("rehearsal"));

    let mut refused = site.process("history", "database");
    assert!(real.join("events.redb").exists(), "{}", refused.stderr());
    assert_eq!(refused.wait_ended(LONG).code(), Some(2));
    assert_eq!(must(fs::read_dir(rehearsal.join("earlier.imported"))).count(), 1);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_directory_of_release_3_moves_and_its_feed_goes_on() {
    // The release's data fixes the QUIC ports.
    let mut cluster = Cluster::prepare_exclusive("database-release", SMALL);
    let release = Path::new(env!("CARGO_MANIFEST_DIR")).join("releases/3");
    cluster_tests::unpack(&release.join("data.tar.xz"), cluster.folder());
    let facts: Value = must(serde_json::from_slice(&must(fs::read(release.join("facts.json")))));
    cluster.up();

    let (cli, database) = (cluster.cli(), must(Postgres::start()));
    let holder = cli.spawn(&format!("history --data data/history --keep 36500d --database {}", database.url()));
    holder.wait_stderr("following the cluster");

    let feed = events(&cli, "");
    assert_eq!(feed.iter().map(|event| json!([event["id"], event["cursor"]])).collect::<Value>(), facts["events"]);
    assert_eq!(must(database.sql("SELECT count(*) FROM icefarm.events")), feed.len().to_string());
    for (board, expected) in facts["rankings"].as_object().expect("rankings") {
        assert_eq!(cli.json(&format!("ranking {board}"), 0)["entries"], expected["entries"], "{board}");
    }

    cli.json("admin grant diego 5 --key after-the-import", 0);
    assert_eq!(types(&events(&cli, &format!("--after {} --type granted", end_of(&feed)))), ["granted"]);
}

#[test]
#[ignore = "needs PostgreSQL and faketime"]
fn the_week_that_has_ended_is_ranked_before_and_after_the_move() {
    let mut site = Site::start("database-last-week");
    let (cli, on_files) = (site.cluster().cli(), service(site.cluster(), ""));
    site.claim(3);
    assert_eq!(cli.json("ranking land --last-week --timeout 60s", 0)["entries"], json!([]));

    // The service follows the nodes' clock.
    site.cluster().stop(N1);
    let mut node = site.cluster().node_command(N1);
    node.envs(clock::shifted("+7d"));
    must(site.cluster_mut().start_node(N1, node));
    site.cluster_mut().wait_ready(&[N1], LONG);

    let ranks = json!([{ "rank": 1, "player": "sid", "score": 3 }]);
    let assert_ranked = || {
        until("the week has ended", LONG, || match cli.json("ranking land --last-week --timeout 60s", 0) {
            ranking if ranking["entries"] == ranks => Ok(()),
            ranking => Err(ranking.to_string()),
        });
        let anybody = Api::of(site.cluster(), N1);
        assert_eq!(anybody.get("/v1/rankings/land?period=last_week").expect(200)["entries"], ranks);
        assert_eq!(anybody.get("/v1/rankings/land?period=week").expect(200)["entries"], json!([]));
    };
    assert_ranked();

    stop(on_files);
    let _holder = site.holder("history");
    assert_ranked();
}
