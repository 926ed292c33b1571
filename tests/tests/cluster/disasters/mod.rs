//! Failures in combination, one at a time. `cargo xtask drill` searches for more.

mod clocks;
mod encryption;
mod feed;
mod folders;
mod keys;
mod numbers;
mod outages;
mod recoveries;
mod restores;
mod stores;
mod webhooks;

use crate::backups::{claim, recover, register};
use cluster_tests::backup::{await_point, restore};
use cluster_tests::feed::{events, service, types};
use cluster_tests::{Cluster, LONG, N1, N3, Program, SMALL, Size, copy, http, must, until, until_contains};
use serde_json::{Value, json};
use std::fs;

const SINGLE: Size = Size { nodes: 1, shards: 4 };

/// Starts an archiver, and waits for its first point.
fn archiver(cluster: &Cluster) -> Program {
    let archiver = cluster.cli().spawn("admin backup create archive --follow --json");
    await_point(&archiver);
    archiver
}

/// The number of owned fields at the archive's last point, or at that of `options`.
fn archived_fields(cluster: &Cluster, options: &str) -> Value {
    cluster.cli().words(&format!("admin backup verify archive --json {options}")).expect(0).last_json()["world"]["fields"].take()
}

fn claim_nth(cluster: &Cluster, player: &str, nth: u32) {
    cluster.cli().retry(&format!("claim {},8190 --as {player}", 30_930 + nth));
}

/// Waits until `admin status` and the console's route have exactly these kinds of warnings.
fn await_warnings(cluster: &Cluster, expected: &[&str]) {
    until(&format!("the warnings are {expected:?}"), LONG, || {
        let console = serde_json::from_str(&http::get(&cluster.http(N1), "/v1/cluster/vitals")?.1).unwrap_or_default();
        let reports = [cluster.cli().words("admin status --json").json(), console];
        let agrees = |report: &Value| {
            report["warnings"].as_array().is_some_and(|all| all.iter().map(|it| &it["kind"]).eq(expected))
        };
        if reports.iter().all(agrees) { Ok(()) } else { Err(json!(reports).to_string()) }
    });
}

fn await_metric(cluster: &Cluster, line: &str) {
    until_contains(line, || must(http::get(&cluster.http(N1), "/metrics")).1);
}
