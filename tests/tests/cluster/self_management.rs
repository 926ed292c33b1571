//! Shards that the policy splits, and changes that `admin simulate` rehearses.

use cluster_tests::{Cli, Cluster, LONG, Size, until, until_contains};
use serde_json::{Value, json};
use std::fs;

fn shards(cli: &Cli) -> Vec<Value> {
    cli.json("admin shards", 0)["shards"].as_array().cloned().unwrap_or_default()
}

/// Claims `count` of these fields. The others may be lakes or rocks.
fn claim(cli: &Cli, fields: impl Iterator<Item = (u32, u32)>, count: usize) {
    let claimed = fields.filter(|(x, y)| cli.words(&format!("claim {x},{y} --as sid")).status == Some(0));
    assert_eq!(claimed.take(count).count(), count);
}

#[test]
fn a_large_shard_is_split_and_a_full_chunk_is_named() {
    let cluster = Cluster::start("auto-split", Size { nodes: 3, shards: 1 });
    let cli = cluster.cli();
    claim(&cli, (30_980..31_000).map(|x| (x, 8_190)), 6);
    claim(&cli, (1..100).map(|nth| (30_980 + 64 * nth, 8_190)), 4);

    // `cluster init` sets limits, and 0 lifts them.
    until_contains("split_above_per_s = 1000", || cli.words("admin policy show").stdout);
    fs::write(cluster.folder().join("policy.toml"), "[[policies]]\nsplit_above_per_s = 0").unwrap();
    cli.json("admin policy apply policy.toml", 0);
    until_contains("it is split only by hand", || cli.words("admin why 1").stdout);

    fs::write(cluster.folder().join("policy.toml"), "[[policies]]\nsplit_above_fields = 5").unwrap();
    cli.json("admin policy apply policy.toml", 0);
    let warning = until("the chunk is named", LONG, || {
        let status = cli.words("admin status --json").json();
        status["warnings"].get(0).cloned().ok_or_else(|| status.to_string())
    });
    assert!(warning["problem"].as_str().unwrap().starts_with("the chunk at 30976,8128 has 6 of the"), "{warning}");

    let why = cli.json(&format!("admin why {}", warning["about"].as_str().unwrap().trim_start_matches("shard ")), 0);
    assert_eq!((&why["splits"]["state"], &why["splits"]["hot_chunk"]), (&json!("indivisible"), &json!([484, 127])));
    assert!(cli.words("admin why 1").stdout.contains("it had 10 fields, above split_above_fields = 5"));
    until("all land is served", LONG, || {
        match shards(&cli).iter().filter_map(|it| it["fields"].as_u64()).sum::<u64>() {
            10 => Ok(()),
            fields => Err(format!("{fields} fields")),
        }
    });
}

#[test]
fn a_rehearsal_says_what_would_stop_and_move_and_changes_nothing() {
    let cluster = Cluster::start("rehearsal", Size { nodes: 3, shards: 16 });
    let cli = cluster.cli();
    claim(&cli, (1..100).map(|nth| (30_980 + 64 * nth, 8_190)), 3);
    let layout = || shards(&cli).iter().map(|it| it["voters"].clone()).collect::<Vec<_>>();
    let before = layout();

    let one = until("the controller has counted the land", LONG, || {
        let one = cli.json("admin simulate --add 1 --lose n3", 0);
        if one["moved"]["fields"].as_u64() >= Some(3) { Ok(one) } else { Err(one.to_string()) }
    });
    assert_eq!((&one["stopped"]["shards"], &one["degraded"]), (&json!([]), &json!([])), "{one}");
    assert_eq!(one["moved"]["replicas"], 12 + 12, "n4 gets its share, and n3's share is replaced: {one}");

    let two = cli.words("admin simulate --lose n2 --lose n3").expect(0).stdout;
    assert!(two.contains("16 of 16 shards, with 3 owned fields") && two.contains("nothing would be repaired"), "{two}");

    fs::write(cluster.folder().join("policy.toml"), "[[policies]]\nreplicas = 5").unwrap();
    let _ = cli.words("admin simulate --policy policy.toml").expect(3).mentions(&["5 replicas", "3 nodes"]);
    assert_eq!(cli.json("admin simulate --policy policy.toml --add 2", 0)["unmet"]["replicas"], json!([]));
    let _ = cli.words("admin simulate --lose Mars").expect(2).mentions(&["no such node, zone or region"]);

    assert_eq!((layout(), &cli.json("admin jobs", 0)["jobs"]), (before, &json!([])));
    assert_eq!(cli.json("admin policy show", 0)["source"], "files");
}
