//! Restore points, and the clusters that are restored from them.

use crate::{Cli, Cluster, LONG, Program, must, until};
use serde_json::{Value, json};
use std::fs;
use std::time::SystemTime;

/// Waits until `archiver` reports a complete point whose round begins after now, and returns the point's time.
pub fn await_point(archiver: &Program) -> String {
    let now = must(SystemTime::UNIX_EPOCH.elapsed()).as_millis();
    until("there is a new restore point", LONG, || {
        let lines = archiver.stdout();
        let mut points =
            lines.lines().filter_map(|line| Some(serde_json::from_str::<Value>(line).ok()?["point"].take()));
        let is_new =
            |point: &Value| point["began_ms"].as_u64().map(u128::from) > Some(now) && point["silent"] == json!([]);
        points
            .find(is_new)
            .and_then(|point| Some(point["time"].as_str()?.to_owned()))
            .ok_or_else(|| lines.clone() + &archiver.stderr())
    })
}

/// Stops the cluster, moves its files to `old`, and starts a restored one of `nodes` nodes on the same ports.
pub fn restore(cluster: &mut Cluster, cli: &Cli, words: &str, nodes: u32) -> Value {
    cluster.down();
    restore_stopped(cluster, cli, words, nodes)
}

/// Like [`restore`], for a cluster whose processes have all ended.
pub fn restore_stopped(cluster: &mut Cluster, cli: &Cli, words: &str, nodes: u32) -> Value {
    must(fs::rename(cluster.data(), cluster.folder().join("old")));
    cluster.set_nodes(nodes);
    let sites: Vec<String> = cluster.nodes().map(|node| format!("--node {}", must(cluster.site(node)))).collect();
    let restored = cli.words(&format!("admin restore {words} --data data --json {}", sites.join(" "))).expect(0);
    cluster.up();
    restored.last_json()
}
