//! Repair of a damaged disk: what the node and `admin verify` report, and how `admin repair` restores the replicas under load.

use cluster_tests::workload::{Plan, Workload};
use cluster_tests::{Cluster, LONG, N2, N3, Program, Size, log_damage};
use paxos::NodeId;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

/// The exit status for a problem with this machine.
const MACHINE: i32 = 6;
const SHARDS: u32 = 16;

/// Every file below `folder` with its contents, except the lock, which names the process that has it.
fn contents(folder: &Path) -> Vec<(String, Vec<u8>)> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("it can be listed").path();
        if path.is_dir() {
            found.extend(contents(&path));
        } else if !path.ends_with("LOCK") {
            found.push((path.display().to_string(), fs::read(&path).expect("a file")));
        }
    }
    found.sort();
    found
}

#[test]
fn a_damaged_disk_is_reported_wiped_and_repaired_under_load() {
    let mut cluster = Cluster::start("repair", Size { nodes: 3, shards: SHARDS });
    let cli = cluster.cli();
    let first = Plan { clients: 16, distinct: 2_000, contested: 200, timeout: Duration::from_secs(50) };
    let early = Workload::start(cluster.profile(), first).finish();
    let home = cluster.home(N3);
    let path = home.display().to_string();

    let _ = cli.words(&format!("admin verify {path}")).expect(MACHINE).mentions(&["in use", "pid"]);
    cluster.kill(N3);
    let sound = cli.json(&format!("admin verify {path}"), 0);
    let node = &sound["nodes"][0];
    assert_eq!((&node["node"], &node["sound"]), (&"n3".into(), &true.into()), "{sound}");
    assert_eq!(node["shards"].as_array().map(Vec::len), Some(SHARDS as usize), "{sound}");

    let segment = log_damage::newest_segment(&home);
    let at = segment.flip_a_bit_in_the_middle();
    let before = contents(&home.join("data"));
    let damaged = cli.json(&format!("admin verify {path}"), MACHINE);
    let node = &damaged["nodes"][0];
    let file = segment.path.display().to_string();
    assert_eq!((&node["sound"], &node["file"]), (&false.into(), &file.as_str().into()), "{damaged}");
    assert_eq!(node["offset"], Value::from(at), "{damaged}");
    let _ =
        cli.words(&format!("admin verify {path}")).expect(MACHINE).mentions(&["damaged at byte", "docs/runbook.md"]);
    assert!(contents(&home.join("data")) == before, "looking at it changed something");
    let refusal = cluster.refused_start(N3);
    assert!(refusal.contains(&format!("byte {at}")), "the node reports the same offset: {refusal}");
    fs::rename(home.join("data"), home.join("damaged")).expect("the damaged data is put aside");
    let second = Plan { clients: 16, distinct: 12_000, contested: 500, timeout: Duration::from_secs(50) };
    let workload = Workload::start_after(cluster.profile(), second, early.claims.len()).throttled();
    workload.wait_percent(5, LONG);
    cluster.restart(N3);
    // (It waits until n3 is there.)
    let plan = cli.json("admin repair n3 --dry-run --timeout 60s", 0);
    assert_eq!(plan["shards"].as_array().map(Vec::len), Some(SHARDS as usize), "{plan}");

    // The repair is interrupted in the middle, and then repeated.
    let mut interrupted = Program::start("icefarm admin repair", cli.command().args(["admin", "repair", "n3"]));
    interrupted.wait_stderr("[3/16] shard");
    interrupted.kill();
    let repaired = cli.json("admin repair n3", 0);
    let left = repaired["shards"].as_array().map_or(0, Vec::len);
    assert!((1..SHARDS as usize).contains(&left), "the second time only the rest: {repaired}");
    println!("{left} shards were left after the interruption, {} claims answered", workload.answered());
    workload.stop_claiming();
    let late = workload.finish();

    cluster.wait_ready(&[N3], LONG);
    let operator = cluster.operator();
    let all: BTreeSet<NodeId> = cluster.nodes().collect();
    for shard in operator.shards().shards {
        assert_eq!(shard.voters.iter().copied().collect::<BTreeSet<_>>(), all, "shard {}", shard.shard.0);
    }
    assert_eq!(cli.json("admin repair n3", 0)["shards"], serde_json::json!([]), "nothing is left to do");
    operator.wait_caught_up(LONG);
    early.assert_included_at(&operator, N3);
    late.assert_included_at(&operator, N3);
    // The votes of n3 count again.
    cluster.kill(N2);
    cli.retry("claim 30980,8190 --as scrat");
}
