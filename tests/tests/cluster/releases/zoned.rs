//! A killed cluster of an earlier release that had regions opens with everything in its place.

use super::{includes, kept, kept_json};
use client::ReadOptions;
use cluster_tests::{Api, Cluster, LONG, Operator, Size, must, unpack, until};
use paxos::NodeId;
use serde_json::{Value, json};

#[test]
fn the_zoned_cluster_of_release_4_keeps_its_homes_copies_and_towns() {
    let (cluster, facts) = open(4, Size { nodes: 9, shards: 8 });
    let cli = cluster.cli();

    for (region, town) in facts["towns"].as_object().expect("towns") {
        let site = cli.json(&format!("sites --region {region}"), 0)["sites"][0].take();
        assert_eq!(chunk_of(&site), *town, "{region}");
        cli.json(&format!("claim {},{} --as newcomer", site["x"], site["y"]), 0);
    }
}

#[test]
fn the_cluster_of_release_5_keeps_its_machines_tagged_players_local_wallets_and_credentials() {
    let (cluster, facts) = open(5, Size { nodes: 6, shards: 8 });
    let operator = cluster.operator();
    let home_of_wallet = |name: &Value| {
        let shard = shard_of_wallet(&operator, name.as_str().expect("a name"));
        cluster.cli().json(&format!("admin why {shard}"), 0)["home"].take()
    };

    for (name, shard) in facts["wallets"].as_object().expect("wallets") {
        assert_eq!(shard_of_wallet(&operator, name), *shard, "{name}");
    }

    for account in facts["accounts"].as_array().expect("accounts") {
        let region = account["region"].as_str().expect("a region");
        let node = cluster.profile().nodes.iter().find(|node| node.region == region).expect("a node there").id;
        let gateway = Api::of(&cluster, node);
        assert_eq!(home_of_wallet(&account["name"]), region);

        let player = Api::holding(&cluster, node, account);
        let site = player.get("/v1/sites").expect(200)["sites"][0].take();
        assert_eq!(chunk_of(&site), facts["towns"][region], "{region}");
        let claimed = player.post(&format!("/v1/fields/{}/{}/claim", site["x"], site["y"]), &json!({})).expect(200);
        assert_eq!(claimed["field"]["owner"], account["name"]);
        assert_eq!(gateway.post("/v1/players", &recovery_of(account)).expect(201)["player"]["name"], account["name"]);

        // The setting is still in force.
        let namesake = gateway.post("/v1/players", &json!({ "name": "Anna" })).expect(201)["player"]["name"].take();
        assert!(namesake != account["name"] && namesake != "Anna", "{namesake}");
        assert_eq!(home_of_wallet(&namesake), region);
    }

    let login = &facts["login"];
    let studio = Api::holding(&cluster, NodeId(1), &login["service"]);
    let entered = studio.post("/v1/logins", &json!({ "external_id": login["external_id"] })).expect(200);
    assert_eq!(entered["player"]["name"], login["name"]);

    let revoked = &facts["revoked"];
    assert_eq!(Api::holding(&cluster, NodeId(1), revoked).get("/v1/me").status, 401);
    assert_eq!(Api::of(&cluster, NodeId(1)).post("/v1/players", &recovery_of(revoked)).status, 403);
}

#[test]
fn the_cluster_of_release_6_keeps_its_settings_pins_and_lines_and_masks_the_url_in_its_audit_log() {
    let (cluster, _) = open(6, Size { nodes: 6, shards: 8 });
    let cli = cluster.cli();

    assert_eq!(Api::of(&cluster, NodeId(1)).post("/v1/players", &json!({ "name": "stranger" })).status, 403);
    assert_eq!(cli.json("channel post sid mail 7 --as scrat", 0)["number"], 6);

    // The release has written the URL's password and key into the entry.
    for words in ["admin settings show", "admin audit"] {
        let shown = cli.words(words).expect(0).stdout;
        assert!(shown.contains("http://***@127.0.0.1:9/calls?***") && !shown.contains("tundra-root"), "{shown}");
    }
}

/// Starts the cluster, and waits until its commands give the `answers` in its facts. Returns all of its facts.
fn open(level: u32, size: Size) -> (Cluster, Value) {
    let mut cluster = Cluster::prepare("release-zones", size);
    unpack(&kept(level, "zoned/data.tar.xz"), cluster.folder());
    cluster.up();

    let cli = cluster.cli();
    let facts = kept_json(level, "zoned/facts.json");
    for (words, expected) in facts["answers"].as_object().expect("answers") {
        // Leaders return to their homes a moment after the start.
        until(&format!("`{words}` answers {expected}"), LONG, || match cli.words(&format!("{words} --json")) {
            answer if answer.status == Some(0) && includes(&without_read_standbys(answer.json()), expected) => Ok(()),
            answer => Err(format!("{answer:?}")),
        });
    }
    (cluster, facts)
}

/// The cluster may add a read standby at any time, so a slow run would see one.
fn without_read_standbys(mut answer: Value) -> Value {
    if let Some(replicas) = answer.get_mut("replicas").and_then(|it| it.as_array_mut()) {
        replicas.retain(|replica| replica["role"] != "read_standby");
    }
    answer
}

fn chunk_of(site: &Value) -> Value {
    json!(["x", "y"].map(|axis| site[axis].as_u64().expect("a coordinate") / 64))
}

fn shard_of_wallet(operator: &Operator, name: &str) -> u32 {
    let player = must(operator.client().player(name));
    let (_, receipt) = must(operator.run(player.wallet(ReadOptions::strong())));
    receipt.shard.0
}

fn recovery_of(account: &Value) -> Value {
    json!({ "name": account["name"], "recovery_code": account["recovery_code"] })
}
