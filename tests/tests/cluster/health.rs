//! `admin status`, `/readyz` and the metrics agree with what a client experiences.

use cluster_tests::{Cluster, LONG, N1, N2, N3, Size, SmallDisk, THREE, must, until_contains};
use paxos::NodeId;

#[test]
fn a_leader_whose_two_followers_have_lost_their_disks_is_reported_as_an_outage() {
    let mut cluster = Cluster::prepare("two-wiped", Size { nodes: 3, shards: 1 });
    cluster.found();
    cluster.run_nodes(&THREE);
    let cli = cluster.cli();
    cli.json("claim 30980,8190 --as scrat", 0);
    let _ = cli.words("admin transfer-leader 1 n1").expect(0);
    cluster.wait_metric(N1, "icefarm_shards_unserved", |shards| shards == 0);
    cluster.kill_together(&[N2, N3]);
    for node in [N2, N3] {
        cluster.wipe(node);
        cluster.restart(node);
    }
    for node in [N2, N3] {
        cluster.wait_unready(node, "with another disk");
        cluster.wait_metric(N1, &format!(r#"icefarm_peer_heard{{peer="{node}"}}"#), |heard| heard == 1);
    }
    cli.json("claim 30981,8190 --as scrat --timeout 2s", 4);

    assert!(cli.words("admin status").expect(4).stdout.contains("too few old disks are left for a repair"));
    cluster.wait_unready(N1, "too few voters");
    cluster.wait_metric(N1, "icefarm_shards_without_quorum", |shards| shards == 1);
    for node in THREE {
        cluster.wait_metric(node, "icefarm_shards_unserved", |shards| shards == 1);
    }
    let _ =
        cli.words("admin repair n2 --timeout 1s").expect(4).mentions(&["cannot be repaired", "put an old disk back"]);
}

#[test]
fn a_node_without_replicas_reports_the_outage_of_the_nodes_that_have_them() {
    let mut cluster = Cluster::prepare("bystander", Size { nodes: 4, shards: 1 });
    cluster.found();
    cluster.run_nodes(&cluster.nodes().collect::<Vec<_>>());
    let bystander = NodeId(4);
    cluster.wait_metric(bystander, "icefarm_shards_unserved", |shards| shards == 0);
    cluster.kill_together(&THREE);
    cluster.wait_unready(bystander, "no shard is served");
    cluster.wait_metric(bystander, "icefarm_shards_unserved", |shards| shards == 1);
}

#[test]
fn disk_whose_writes_time_out_is_reported_and_does_not_count_for_a_stop() {
    let mut cluster = Cluster::prepare("stuck-disk", Size { nodes: 3, shards: 1 });
    cluster.found();
    cluster.run_nodes(&THREE);
    cluster.stop(N2);
    must(harness::Cluster::configure(&cluster, N2, Some("[storage]"), "sync_delay_ms = 2000"));
    cluster.restart(N2);
    cluster.cli().json("claim 30980,8190 --as scrat", 0);

    until_contains("a write to the log has timed out", || cluster.log(N2));
    cluster.wait_unready(N2, "is stalled");
    until_contains("the disk of n2 is stalled", || cluster.cli().words("admin status").stdout);
    let _ = cluster.cli().words("admin ok-to-stop n1").expect(3).mentions(&["n2 has a stalled disk"]);
    cluster.cli().retry("admin ok-to-stop n2");
}

#[test]
#[ignore = "needs root and mkfs.ext4"]
fn disk_that_hangs_in_an_idle_cluster_is_reported_until_it_is_back() {
    let mut cluster = Cluster::prepare("hung-disk", Size { nodes: 3, shards: 1 });
    cluster.found();
    cluster.configure(N2, &["segment_mib = 1"]);
    let disk = must(SmallDisk::mount_image(&cluster.home(N2).join("data"), 64 << 20, &cluster.folder().join("disk")));
    cluster.run_nodes(&THREE);
    let stalled = r#"icefarm_process_fault{fault="disk_stalled"}"#;

    must(disk.freeze());
    cluster.wait_metric(N2, stalled, |fault| fault == 1);
    cluster.cli().json("claim 30980,8190 --as scrat", 0);

    must(disk.thaw());
    until_contains("the disk has caught up", || cluster.log(N2));
    cluster.wait_metric(N2, stalled, |fault| fault == 0);
    cluster.wait_ready(&THREE, LONG);
    cluster.cli().retry("admin ok-to-stop n1");
}
