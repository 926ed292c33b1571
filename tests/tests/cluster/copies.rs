//! Copies of nodes' data: moved to another disk, or restored over newer data.

use cluster_tests::{Cluster, Options, http, until};
use paxos::NodeId;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);
const N3: NodeId = NodeId(3);
/// The time limit for everything that just has to finish.
const LONG: Duration = Duration::from_mins(1);

fn copy(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-a").args([from, to]).status().expect("cp is there");
    assert!(copied.success(), "{} to {}", from.display(), to.display());
}

/// Replaces the data of `node` with a copy.
fn put_back(cluster: &Cluster, node: NodeId, kept: &Path) {
    let data = cluster.home(node).join("data");
    fs::remove_dir_all(&data).expect("nobody uses it");
    copy(kept, &data);
}

/// Waits until `/readyz` of `node` reports this.
fn says(cluster: &Cluster, node: NodeId, word: &str) {
    until(word, LONG, || match http::get(&cluster.http(node), "/readyz") {
        Ok((_, body)) if body.contains(word) => Ok(()),
        other => Err(format!("{other:?}")),
    });
}

#[test]
fn a_node_set_back_to_an_older_copy_gives_no_field_away_twice_and_is_repaired_like_one_with_an_empty_disk() {
    let mut cluster = Cluster::start("copy-old", Options { nodes: 3, shards: 4 });
    let (cli, kept) = (cluster.cli(), cluster.folder().join("kept"));
    cluster.down();
    copy(&cluster.home(N3).join("data"), &kept);
    for node in [N1, N2, N3] {
        cluster.restart(node);
    }
    cluster.wait_ready(&[N1, N2, N3], LONG);
    cluster.stop(N1);
    cli.json("claim 30980,8190 --as sid", 0);
    cluster.stop(N2);
    cluster.stop(N3);
    put_back(&cluster, N3, &kept);
    cluster.restart(N1);
    cluster.restart(N3);
    says(&cluster, N3, "set back to an older copy");
    cli.json("claim 30980,8190 --as scrat --timeout 3s", 4);
    cluster.restart(N2);
    cluster.wait_ready(&[N1, N2], LONG);
    says(&cluster, N3, "icefarm admin repair n3");
    assert_eq!(cli.json("field 30980,8190", 0)["field"]["owner"], "sid");
    cli.json("admin repair n3", 0);
    cluster.wait_ready(&[N1, N2, N3], LONG);
    assert_eq!(cli.json("claim 30980,8190 --as scrat", 3)["reason"], "already_owned");
    let compared = cli.json("admin verify --cluster", 0);
    assert_eq!((&compared["shards"], &compared["replicas"]), (&4.into(), &12.into()), "{compared}");
}

#[test]
fn replicas_that_hold_something_else_are_named_with_the_field_and_counted() {
    let mut cluster = Cluster::start("copy-differ", Options { nodes: 3, shards: 4 });
    let (cli, kept) = (cluster.cli(), cluster.folder().join("kept"));
    cluster.stop(N3);
    copy(&cluster.home(N3).join("data"), &kept);
    cluster.restart(N3);
    cluster.wait_ready(&[N1, N2, N3], LONG);
    cluster.stop(N1);
    cli.json("claim 30980,8190 --as sid", 0);
    cluster.stop(N2);
    cluster.stop(N3);
    put_back(&cluster, N3, &kept);
    // An operator who knows that n2 is still there should never do this.
    let data = cluster.home(N3).join("data").display().to_string();
    cli.json(&format!("admin adopt {data}"), 0);
    cluster.restart(N1);
    cluster.restart(N3);
    cluster.wait_ready(&[N1, N3], LONG);
    cli.json("claim 30980,8190 --as scrat", 0);
    cluster.restart(N2);
    let differ = until("all three are compared", LONG, || {
        let answer = cli.run(&["admin", "verify", "--cluster", "--json"]);
        let found = answer.json();
        let compared = found["shards"][0]["checksums"].as_object().map_or(0, serde_json::Map::len);
        if answer.status == Some(6) && compared == 3 { Ok(found) } else { Err(format!("{answer:?}")) }
    });
    let field = &differ["shards"][0]["fields"][0];
    assert_eq!((&differ["outcome"], &field["field"]), (&"differ".into(), &"30980,8190".into()), "{differ}");
    assert_eq!((&field["owners"]["n2"], &field["owners"]["n3"]), (&"sid".into(), &"scrat".into()), "{differ}");
    until("it is counted", LONG, || {
        let counts = |node: NodeId| {
            let (_, body) = http::get(&cluster.http(node), "/metrics")?;
            let line = body.lines().find(|line| line.starts_with("icefarm_replicas_differing "));
            Ok::<_, String>(line.is_some_and(|line| !line.ends_with(" 0")))
        };
        if counts(N1)? || counts(N2)? || counts(N3)? { Ok(()) } else { Err("all say 0".to_owned()) }
    });
}

#[test]
fn a_cluster_moved_to_other_disks_goes_on_and_a_copy_that_is_all_there_is_does_when_an_operator_says_so() {
    let mut cluster = Cluster::start("copy-all", Options { nodes: 3, shards: 4 });
    let cli = cluster.cli();
    let kept = |cluster: &Cluster, node: NodeId| cluster.folder().join(format!("kept-{node}"));
    cli.json("claim 30980,8190 --as sid", 0);
    cluster.down();
    for node in [N1, N2, N3] {
        copy(&cluster.home(node).join("data"), &kept(&cluster, node));
        put_back(&cluster, node, &kept(&cluster, node));
        cluster.restart(node);
    }
    cluster.wait_ready(&[N1, N2, N3], LONG);
    cli.json("claim 30981,8190 --as sid", 0);
    for node in [N3, N2, N1] {
        cluster.stop(node);
    }
    // n3 is lost for good, and only a copy of n2 is left.
    put_back(&cluster, N2, &kept(&cluster, N2));
    cluster.restart(N1);
    cluster.restart(N2);
    says(&cluster, N2, "icefarm admin adopt");
    cluster.stop(N2);
    let data = cluster.home(N2).join("data").display().to_string();
    assert_eq!(cli.json(&format!("admin adopt {data}"), 0)["outcome"], "adopted");
    cluster.restart(N2);
    cluster.wait_ready(&[N1, N2], LONG);
    for at in ["30980,8190", "30981,8190"] {
        assert_eq!(cli.json(&format!("field {at}"), 0)["field"]["owner"], "sid");
    }
}
