//! Copies of nodes' data: moved to another disk, or restored over newer data.

use cluster_tests::{Cluster, LONG, N1, N2, N3, Size, THREE, copy, until};
use paxos::NodeId;
use std::path::Path;

/// Replaces the data of `node` with a copy.
fn restore(cluster: &Cluster, node: NodeId, kept: &Path) {
    cluster.wipe(node);
    copy(kept, &cluster.home(node).join("data"));
}

#[test]
fn a_rolled_back_node_grants_no_field_twice_and_is_repaired_like_a_wiped_one() {
    let mut cluster = Cluster::start("copy-old", Size { nodes: 3, shards: 4 });
    let (cli, kept) = (cluster.cli(), cluster.folder().join("kept"));
    cluster.down();
    copy(&cluster.home(N3).join("data"), &kept);
    cluster.run_nodes(&THREE);
    cluster.stop(N1);
    cli.json("claim 30980,8190 --as sid", 0);
    cluster.stop(N2);
    cluster.stop(N3);
    restore(&cluster, N3, &kept);
    cluster.restart(N1);
    cluster.restart(N3);
    cluster.wait_unready(N3, "rolled back to an older copy");
    cli.json("claim 30980,8190 --as scrat --timeout 3s", 4);
    cluster.restart(N2);
    cluster.wait_ready(&[N1, N2], LONG);
    cluster.wait_unready(N3, "icefarm admin repair n3");
    assert_eq!(cli.json("field 30980,8190", 0)["field"]["owner"], "sid");
    cli.json("admin repair n3", 0);
    cluster.wait_ready(&THREE, LONG);
    assert_eq!(cli.json("claim 30980,8190 --as scrat", 3)["reason"], "already_owned");
    let compared = cli.json("admin verify --cluster", 0);
    assert_eq!((&compared["shards"], &compared["replicas"]), (&4.into(), &12.into()), "{compared}");
}

#[test]
fn replicas_that_hold_something_else_are_named_with_the_field_and_counted() {
    let mut cluster = Cluster::start("copy-differ", Size { nodes: 3, shards: 4 });
    let (cli, kept) = (cluster.cli(), cluster.folder().join("kept"));
    cluster.stop(N3);
    copy(&cluster.home(N3).join("data"), &kept);
    cluster.restart(N3);
    cluster.wait_ready(&THREE, LONG);
    cluster.stop(N1);
    cli.json("claim 30980,8190 --as sid", 0);
    cluster.stop(N2);
    cluster.stop(N3);
    restore(&cluster, N3, &kept);
    // An operator who knows that n2 is still there should never do this.
    let data = cluster.home(N3).join("data").display().to_string();
    let _ = cli.words(&format!("admin adopt {data}")).expect(0).mentions(&["n3 is older", "n2", "bans"]);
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
        let counts = THREE.map(|node| cluster.metric(node, "icefarm_replicas_differing"));
        if counts == [0; 3] { Err("all report 0".to_owned()) } else { Ok(()) }
    });
}

#[test]
fn a_cluster_runs_on_copied_disks_and_on_an_old_copy_only_after_adopt() {
    let mut cluster = Cluster::start("copy-all", Size { nodes: 3, shards: 4 });
    let cli = cluster.cli();
    let kept = |cluster: &Cluster, node: NodeId| cluster.folder().join(format!("kept-{node}"));
    cli.json("claim 30980,8190 --as sid", 0);
    cluster.down();
    for node in THREE {
        copy(&cluster.home(node).join("data"), &kept(&cluster, node));
        restore(&cluster, node, &kept(&cluster, node));
        cluster.restart(node);
    }
    cluster.wait_ready(&THREE, LONG);
    cli.json("claim 30981,8190 --as sid", 0);
    for node in [N3, N2, N1] {
        cluster.stop(node);
    }
    // n3 is lost for good, and only a copy of n2 is left.
    restore(&cluster, N2, &kept(&cluster, N2));
    cluster.restart(N1);
    cluster.restart(N2);
    cluster.wait_unready(N2, "icefarm admin adopt");
    cluster.stop(N2);
    let data = cluster.home(N2).join("data").display().to_string();
    assert_eq!(cli.json(&format!("admin adopt {data}"), 0)["outcome"], "adopted");
    cluster.restart(N2);
    cluster.wait_ready(&[N1, N2], LONG);
    for at in ["30980,8190", "30981,8190"] {
        assert_eq!(cli.json(&format!("field {at}"), 0)["field"]["owner"], "sid");
    }
}

#[test]
fn adopt_changes_no_disk_while_a_node_runs_or_the_disks_are_of_different_moments() {
    let mut cluster = Cluster::start("copy-mixed", Size { nodes: 3, shards: 1 });
    let cli = cluster.cli();
    let kept = cluster.folder().join("kept");
    cluster.down();
    copy(&cluster.home(N3).join("data"), &kept);
    cluster.run_nodes(&THREE);
    cluster.stop(N1);
    cli.json("claim 30980,8190 --as sid", 0);

    let starts = cluster.home(N1).join("data/STARTS");
    let before = std::fs::read_to_string(&starts).unwrap();
    assert_ne!(cli.words("admin adopt data").status, Some(0));

    cluster.stop(N2);
    cluster.stop(N3);
    restore(&cluster, N3, &kept);
    let _ = cli.words("admin adopt data").expect(2).mentions(&["n3 is older", "n2", "--yes"]);
    assert_eq!(std::fs::read_to_string(&starts).unwrap(), before);

    assert_eq!(cli.json("admin adopt data --yes", 0)["outcome"], "adopted");
}
