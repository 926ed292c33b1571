//! Operators see where the load is, and keep balancing away from one shard or from all.

use super::{await_status, operator_api};
use cluster_tests::{Api, Cluster, LONG, N1, N2, SMALL, Size, until};
use placement::ShardId;
use serde_json::{Value, json};

#[test]
fn the_hot_shard_chunk_and_player_are_named_but_strangers_see_no_names() {
    let cluster = Cluster::start("heat", SMALL);
    let cli = cluster.cli();
    let scrat = Api::enter(&cluster, N1, "scrat");
    let claim = || scrat.command((30_930, 8_190), "claim", &json!({}));
    claim().expect(200);
    cli.json("claim 30980,8190 --as sid", 0);
    let shard = cli.json("field 30930,8190", 0)["receipt"]["shard"].take();

    // A rejected command is load too.
    let hot = until("scrat is the heaviest writer", LONG, || {
        for _ in 0..20 {
            claim();
        }
        let hot = cli.json("admin hot", 0);
        if hot["players"][0]["player"] == "scrat" { Ok(hot) } else { Err(hot.to_string()) }
    });
    let text = cli.words("admin hot").expect(0).stdout;
    let named = operator_api(&cluster).get("/v1/cluster/heat?minutes=2").expect(200);
    let public = Api::of(&cluster, N2).get("/v1/cluster/heat?minutes=2").expect(200);

    let place = |heat: &Value| {
        let chunk = &heat["chunks"][0];
        json!([heat["shards"][0]["shard"], chunk["shard"], chunk["x"], chunk["y"], chunk["player"]])
    };
    assert_eq!(place(&hot), json!([shard, shard, 30_912, 8_128, "scrat"]), "{hot}");
    assert_eq!(place(&named), place(&hot));
    assert!(text.lines().any(|line| line.contains("30912,8128") && line.contains("scrat")), "{text}");

    assert_eq!(place(&public), json!([shard, shard, 30_912, 8_128, null]), "{public}");
    assert!(public["minutes"] != json!([]) && !public.to_string().contains("scrat"), "{public}");
    assert_eq!(Api::of(&cluster, N2).get("/v1/cluster/heat?minutes=61").status, 400);
}

#[test]
fn a_transfer_pins_only_its_shard_and_balancing_pauses_only_on_purpose() {
    let cluster = Cluster::start("pins", Size { nodes: 3, shards: 4 });
    let cli = cluster.cli();
    let api = operator_api(&cluster);
    let controls = |is_paused: bool, pinned: &[u32]| json!({ "is_balancing_paused": is_paused, "pinned": pinned, "restart": null });

    // Until a new node has heard the levels of all others, it treats a transfer as earlier releases do.
    for node in cluster.nodes() {
        cluster.wait_metric(node, "icefarm_feature_level", |level| level >= 6);
    }
    let other = if cluster.operator().led_by(N1).contains(&ShardId(2)) { N2 } else { N1 };
    cli.retry(&format!("admin transfer-leader 2 {other}"));
    await_status(&cluster, "/controls", &controls(false, &[2]));
    assert_eq!(cli.json("admin status", 0)["balancing"], "on");
    assert_eq!(cli.json("admin why 2", 0)["is_pinned"], true);
    assert!(cli.words("admin status").stdout.contains("pinned  1 shard"));

    cli.json("admin unpin 2", 0);
    cli.json("admin balancing pause", 0);
    assert_eq!(api.get("/v1/cluster/controls").expect(200), controls(true, &[]));
    assert!(cli.words("admin status").stdout.contains("`icefarm admin balancing resume`"));
    cli.json("admin balancing resume", 0);
    let _ = cli.words("admin unpin 99").expect(3).mentions(&["no shard 99"]);

    for (path, wanted) in [
        ("shards/3/pin", controls(false, &[3])),
        ("balancing/pause", controls(true, &[3])),
        ("shards/3/unpin", controls(true, &[])),
        ("balancing/resume", controls(false, &[])),
    ] {
        let path = format!("/v1/cluster/{path}");
        assert_eq!(Api::of(&cluster, N1).post(&path, &json!({})).status, 401, "{path}");
        api.post(&path, &json!({})).expect(200);
        assert_eq!(cli.json("admin status", 0)["controls"], wanted, "{path}");
    }
    assert_eq!(api.post("/v1/cluster/shards/99/pin", &json!({})).status, 400);
}
