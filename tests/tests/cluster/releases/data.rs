//! The data that a killed cluster of an earlier release left behind opens whole: every fact in its `facts.json` still holds.

use super::{assert_includes, kept, kept_json};
use cluster_tests::backup::restore;
use cluster_tests::feed::{events, types};
use cluster_tests::viewer::Viewer;
use cluster_tests::{Api, Cli, Cluster, LONG, Program, SMALL, Size, http, must, unpack, until};
use harness::Postgres;
use paxos::NodeId;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::fs;
use world::FeatureLevel;

#[test]
fn the_data_of_release_1_opens_whole_and_stays_whole_when_the_upgrade_is_finalized() {
    let (mut cluster, facts) = open(1);
    let _ = cluster.cli().words("admin upgrade finalize").expect(0);
    cluster.down();
    cluster.up();
    until("the level is remembered", LONG, || match cluster.cli().json("admin upgrade status", 0) {
        status if status["level"] == FeatureLevel::NEWEST.0 => Ok(()),
        status => Err(status.to_string()),
    });
    assert_fields_and_players(&cluster.cli(), &facts);
    cluster.end();
}

#[test]
fn the_data_of_release_2_opens_whole_with_trades_rules_splits_and_accounts() {
    let (cluster, facts) = open(2);
    assert_trades_rules_and_shards(&cluster.cli(), &facts);
    assert_account(&cluster.http(NodeId(1)), &facts["account"]);
    assert_a_page_can_buy(&cluster);
    assert_its_token_can_be_revoked(&cluster, &facts["account"]);
    cluster.end();
}

#[test]
#[ignore = "takes a long time"]
fn the_data_feed_and_backup_of_release_3_open_whole() {
    assert_data_feed_and_backup(3);
}

#[test]
fn the_data_feed_and_backup_of_release_4_open_whole_with_documents_and_the_estate_index() {
    assert_data_feed_and_backup(4);
    assert_a_key_stays_bound_across_the_upgrade();
}

#[test]
fn the_data_feed_and_backup_of_release_5_open_whole_with_shared_documents() {
    assert_data_feed_and_backup(5);
}

#[test]
fn the_data_feed_and_backup_of_release_6_open_whole_with_channels_and_stored_settings() {
    assert_data_feed_and_backup(6);
}

/// Level 5 binds keys in another bucket. This is no test of its own, because the archive fixes the ports.
fn assert_a_key_stays_bound_across_the_upgrade() {
    let (cluster, _) = open(4);
    let player = Api::enter(&cluster, NodeId(1), "latecomer");
    let site = player.get("/v1/sites").expect(200)["sites"][0].take();
    let send = |node, verb: &str| {
        let line = format!("POST /v1/fields/{}/{}/{verb}", site["x"], site["y"]);
        player.at(&cluster, NodeId(node)).ask(&line, &[("Idempotency-Key", "once")], Some("{}"))
    };
    let first = send(1, "claim").expect(200);

    let _ = cluster.cli().words("admin settings set log=warn").expect(3).mentions(&["admin upgrade finalize"]);

    // This cluster has had a history service.
    let _ = cluster.cli().words("admin upgrade finalize").expect(4).mentions(&["admin retire history"]);
    cluster.cli().retry("admin retire history");
    cluster.cli().retry("admin upgrade finalize");
    assert_eq!(send(2, "abandon").problem(422), "key-reused");
    assert_eq!(send(3, "claim").expect(200)["field"], first["field"]);
    cluster.end();
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_database_of_release_4_keeps_its_feed_and_views_and_goes_on_without_a_gap() {
    assert_database(4);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_database_of_release_5_keeps_its_feed_and_views_and_goes_on_without_a_gap() {
    assert_database(5);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_database_of_release_6_keeps_its_feed_and_views_and_goes_on_without_a_gap() {
    assert_database(6);
}

fn assert_database(level: u32) {
    let mut cluster = Cluster::prepare("release-database", Size { nodes: 1, shards: 4 });
    unpack(&kept(level, "postgres/data.tar.xz"), cluster.folder());
    cluster.up();
    let database = must(Postgres::start());
    must(database.sql(&must(fs::read_to_string(cluster.folder().join("history.sql")))));

    let cli = cluster.cli();
    let facts = kept_json(level, "postgres/facts.json");
    let _service = assert_feed(&cli, &facts, &format!("--data history --database {}", database.url()));
    for (query, rows) in facts["queries"].as_object().expect("queries") {
        assert_eq!(must(database.sql(query)).lines().collect::<Value>(), *rows, "{query}");
    }

    // Replaying this needs the field from the database's checkpoint.
    cli.json("plant 30981,8190 lichen --as sid", 0);
    let known = facts["events"].as_array().expect("events").len();
    assert_eq!(types(&events(&cli, "")[known..]), ["planted"]);
}

fn assert_data_feed_and_backup(level: u32) {
    let (mut cluster, facts) = open(level);
    let cli = cluster.cli();
    let assert_state = |cluster: &Cluster| {
        assert_trades_rules_and_shards(&cli, &facts);
        assert_journal_and_access_list(cluster, &facts);
        if level >= 4 {
            assert_documents_and_estate(cluster, &facts);
        }
        if level >= 6 {
            assert_channels_and_settings(&cli, &facts);
        }
        assert_account(&cluster.http(NodeId(1)), &facts["account"]);
    };
    assert_feed(&cli, &facts, "--data data/history");
    assert_state(&cluster);

    restore(&mut cluster, &cli, "old/archive --keys old", 3);
    assert_fields_and_players(&cli, &facts);
    assert_state(&cluster);
    cluster.end();
}

fn assert_channels_and_settings(cli: &Cli, facts: &Value) {
    let channels: Vec<(String, String, Value)> = must(serde_json::from_value(facts["channels"].clone()));
    for (holder, name, lines) in channels {
        assert_includes(&holder, &cli.json(&format!("channel read {holder} {name}"), 0)["lines"], &lines);
    }
    let shown = cli.words("admin settings show").expect(0).stdout;
    assert!(shown.contains(facts["settings"].as_str().expect("a setting")), "{shown}");
}

fn assert_documents_and_estate(cluster: &Cluster, facts: &Value) {
    let documents: Vec<(String, String, Value)> = must(serde_json::from_value(facts["documents"].clone()));
    for (holder, collection, expected) in documents {
        assert_includes(&holder, &cluster.cli().json(&format!("data read {holder} {collection}"), 0), &expected);
    }

    let mut me = Api::holding(cluster, NodeId(1), &facts["account"]).get("/v1/me").expect(200);
    let chunks: BTreeSet<[u32; 2]> = must(serde_json::from_value(me["chunks"].take()));
    assert_eq!(json!(chunks), facts["chunks"]);
}

/// Starts the history service on `store`, which must have the same events, cursors and rankings.
fn assert_feed(cli: &Cli, facts: &Value, store: &str) -> Program {
    // With the default retention, the events would expire a month after the release.
    let service = cli.spawn(&format!("history {store} --keep 36500d"));
    service.wait_stderr("following the cluster");

    let ids_and_cursors = |options: &str| -> Vec<Value> {
        events(cli, options).iter().map(|event| json!([event["id"], event["cursor"]])).collect()
    };
    let expected = facts["events"].as_array().expect("events");
    assert_eq!(ids_and_cursors(""), *expected);
    let middle = expected.len() / 2;
    let cursor = expected[middle][1].as_str().expect("a cursor");
    assert_eq!(ids_and_cursors(&format!("--after {cursor}")), expected[middle + 1..]);

    for (board, expected) in facts["rankings"].as_object().expect("rankings") {
        assert_includes(board, &cli.json(&format!("ranking {board}"), 0), expected);
    }
    service
}

/// A keyed command is not executed again, and banned or revoked tokens stay refused.
fn assert_journal_and_access_list(cluster: &Cluster, facts: &Value) {
    let grant: Vec<String> = serde_json::from_value(facts["grant"].clone()).expect("arguments");
    assert_eq!(cluster.cli().json(&format!("admin grant {}", grant.join(" ")), 0)["repeated"], true);

    for (status, token) in facts["refused"].as_object().expect("tokens") {
        let player = Api::holding(cluster, NodeId(1), &json!({ "token": token }));
        assert_eq!(player.command((30_981, 8_190), "claim", &json!({})).status.to_string(), *status);
    }
}

fn assert_trades_rules_and_shards(cli: &Cli, facts: &Value) {
    assert_trades(cli, &facts["trades"]);
    assert_includes("the rule book", &cli.json("rules", 0)["rules"], &facts["rules"]);

    let shards = cli.json("admin shards", 0);
    let shards = shards["shards"].as_array().expect("shards").iter();
    let buckets: Map<_, _> = shards.map(|shard| (shard["shard"].to_string(), shard["buckets"].clone())).collect();
    assert_eq!(Value::Object(buckets), facts["buckets"]);
}

fn assert_its_token_can_be_revoked(cluster: &Cluster, account: &Value) {
    let (cli, revoke) = (cluster.cli(), format!("admin token revoke {}", account["token"].as_str().expect("a token")));
    let _ = cli.words(&revoke).expect(2).mentions(&["feature level 3"]);
    let _ = cli.words("admin upgrade finalize").expect(0);
    let player = Api::holding(cluster, NodeId(2), account);
    assert_eq!(player.get("/v1/trades").status, 200);
    assert_eq!(Api::of(cluster, NodeId(2)).post("/v1/players", &json!({"name": "DIEGO"})).status, 409);
    cli.retry(&revoke);
    until("the token is refused", LONG, || match player.get("/v1/trades").status {
        401 => Ok(()),
        status => Err(status.to_string()),
    });
}

/// A cluster at level 2 cannot check the version that a buyer names. The command line says so; the page, which always names one, goes on.
fn assert_a_page_can_buy(cluster: &Cluster) {
    let (cli, gateway) = (cluster.cli(), cluster.http(NodeId(1)));
    let claims = (0..64).map(|nth| (500_000 + 64 * nth, 500_000));
    let mut claims = claims.filter(|(x, y)| cli.words(&format!("claim {x},{y} --as seller")).status == Some(0));
    let (x, y) = claims.next().expect("some land is free");
    cli.json(&format!("offer {x},{y} 0 --as seller"), 0);
    let _ = cli.words(&format!("buy {x},{y} --if-version 2 --as buyer")).expect(2).mentions(&["feature level 3"]);
    let token = cli.json("cluster token buyer", 0);
    let (mut viewer, _) = Viewer::welcomed(&gateway, "one-instance-of-a-page", token["token"].as_str());
    viewer.send(&json!({
        "type": "command", "id": 1, "number": 1, "floor": 1, "do": "buy", "x": x, "y": y, "at_most": 0, "version": 2
    }));
    assert_eq!(viewer.control("answer")["result"]["outcome"], "bought");
}

/// Starts a cluster on a release's data, and checks the facts that every release has. Returns all of its facts.
fn open(level: u32) -> (Cluster, Value) {
    // The archive fixes the QUIC ports. Those of release 1 are ephemeral ports, which another cluster's clients might bind.
    let prepare = if level == 1 { Cluster::prepare_exclusive } else { Cluster::prepare };
    let mut cluster = prepare("release-data", SMALL);
    unpack(&kept(level, "data.tar.xz"), cluster.folder());
    cluster.up();
    let (cli, facts) = (cluster.cli(), kept_json(level, "facts.json"));
    assert_fields_and_players(&cli, &facts);
    // The session file of a client of that release is still understood.
    let session = cluster.folder().join("session");
    fs::copy(kept(level, "session"), &session).expect("room");
    let at = facts["fields"].as_object().and_then(|fields| fields.keys().next()).expect("a field");
    cli.json(&format!("field {at} --session {}", session.display()), 0);
    // The feature level was not raised, so the old release could start again.
    let status = cli.json("admin upgrade status", 0);
    assert_eq!((&status["level"], &status["target"]), (&level.into(), &FeatureLevel::NEWEST.0.into()), "{status}");
    (cluster, facts)
}

fn assert_fields_and_players(cli: &Cli, facts: &Value) {
    for (at, expected) in facts["fields"].as_object().expect("fields") {
        assert_includes(at, &cli.json(&format!("field {at}"), 0)["field"], expected);
    }
    for (name, expected) in facts["players"].as_object().expect("players") {
        let answer = cli.run(&["player", name, "--json"]).expect(0).json();
        assert_includes(name, &answer["player"], expected);
    }
}

fn assert_trades(cli: &Cli, by_player: &Value) {
    for (name, trades) in by_player.as_object().expect("players") {
        let listed = cli.run(&["trade", "list", "--as", name, "--json"]).expect(0).json();
        for expected in trades.as_array().expect("trades") {
            let mut found = listed["trades"].as_array().expect("trades").iter();
            let found = found.find(|trade| trade["trade"] == expected["trade"]);
            assert_includes(name, found.unwrap_or_else(|| panic!("no {expected} in {listed}")), expected);
        }
    }
}

/// The token and the recovery code that the release issued still open their account.
fn assert_account(gateway: &str, account: &Value) {
    let bearer = format!("Bearer {}", account["token"].as_str().expect("a token"));
    let claim = http::ask(gateway, "POST /v1/fields/30980/8190/claim", &[("Authorization", &bearer)], Some("{}"));
    assert_eq!(claim.expect("an answer").expect(200)["field"]["owner"], account["name"]);
    let recovery = json!({ "name": account["name"], "recovery_code": account["recovery_code"] }).to_string();
    let entered = http::ask(gateway, "POST /v1/players", &[], Some(&recovery));
    assert_eq!(entered.expect("an answer").expect(201)["new"], false);
}
