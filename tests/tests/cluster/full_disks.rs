//! Disks that fill up under load. The node refuses claims with a clear error, frees space itself where it can, and continues when there is
//! space again. Nothing acknowledged is lost.

use cluster_tests::workload::{Plan, Workload};
use cluster_tests::{Cluster, LONG, N1, N2, N3, Program, Size, SmallDisk, THREE, http, must, until, until_contains};
use paxos::NodeId;
use std::time::{Duration, Instant};

/// More claims than are made before the disk is full, because a node first uses up the space that it has.
const ENDLESS: Plan = Plan { clients: 32, distinct: 60_000, contested: 5_000, timeout: Duration::from_secs(50) };
/// The longest that clients may wait because of a full disk.
const FAILOVER_LIMIT: Duration = Duration::from_secs(10);
/// Enough claims to reach every shard.
const SOME: usize = 1_500;
/// The space that a node needs in these tests, and a little more.
const DISK: u64 = 24 << 20;
/// Early checkpoints and small segments, so that a small load has the effects of a large one.
const SMALL_SEGMENTS: [&str; 2] = ["segment_mib = 1", "checkpoint_kib = 64"];

/// A cluster, not started yet, in which `node` has a small disk of its own.
fn cluster_with_small_disk(name: &str, nodes: u32, node: NodeId) -> (Cluster, SmallDisk) {
    let cluster = Cluster::prepare(name, Size { nodes, shards: 8 });
    cluster.found();
    cluster.configure(node, &SMALL_SEGMENTS);
    let disk = must(SmallDisk::mount(&cluster.home(node).join("data"), DISK));
    (cluster, disk)
}

/// Waits until the node reports its full disk to load balancers, to Prometheus and in its log. At first it may find space again for a moment,
/// by dropping old segments of its log.
fn wait_full(cluster: &Cluster, node: NodeId) {
    let addr = cluster.http(node);
    let body = until("the node says that its disk is full", LONG, || {
        let body = match http::get(&addr, "/readyz")? {
            (503, body) if body.contains("\"disk\"") => body,
            (status, body) => return Err(format!("{status} {body}")),
        };
        let (_, figures) = http::get(&addr, "/metrics")?;
        let full = figures.lines().find(|line| line.starts_with("icefarm_disk_full "));
        if full == Some("icefarm_disk_full 1") { Ok(body) } else { Err(format!("{body}, but {full:?}")) }
    });
    let data = cluster.home(node).join("data").display().to_string();
    assert!(body.contains(&data) && body.contains("free space"), "{body}");
    until_contains("the disk is full", || cluster.log(node));
}

#[test]
#[ignore = "needs root"]
fn a_node_starts_without_space_for_its_pid_file() {
    let mut cluster = Cluster::prepare("full-home", Size { nodes: 1, shards: 1 });
    cluster.found();
    let home = cluster.home(N1);
    let aside = cluster.folder().join("aside");
    must(std::fs::rename(&home, &aside));
    let disk = must(SmallDisk::mount(&home, 256 << 20));
    for entry in must(std::fs::read_dir(&aside)).flatten() {
        cluster_tests::copy(&entry.path(), &home.join(entry.file_name()));
    }
    cluster.run_nodes(&[N1]);
    cluster.stop(N1);

    must(disk.fill_but(0));
    let _node = cluster.cli().spawn(&format!("node --config {}/node.toml", home.display()));
    until("the node answers", LONG, || http::get(&cluster.http(N1), "/readyz"));
    must(disk.clear());
    cluster.cli().retry("claim 30980,8190 --as scrat");
}

/// n2 leads a third of the shards when its disk fills up. It stops leading, the others serve its shards, and with space
/// it catches up.
#[test]
#[ignore = "needs root"]
fn a_leader_whose_disk_fills_up_gives_way_and_comes_back_when_there_is_space() {
    let (mut cluster, disk) = cluster_with_small_disk("full-leader", 3, N2);
    cluster.up();
    let operator = cluster.operator();
    let led = operator.wait_leads(N2);
    let workload = Workload::start(cluster.profile(), ENDLESS);
    workload.wait_more(SOME, LONG);
    must(disk.fill_but(0));
    let filled = Instant::now();
    wait_full(&cluster, N2);
    println!(
        "n2 says that its disk is full {:?} after it was, {} claims answered",
        filled.elapsed(),
        workload.answered()
    );
    workload.wait_more(SOME, LONG);
    workload.stop_claiming();
    let history = workload.finish();
    // n2 serves claims until its space has run out, so the others' delay counts from its last answer.
    let served = history.claims.iter().filter(|claim| claim.receipt.node == N2).map(|claim| claim.answered);
    let last = served.max().map_or(filled, |last| last.max(filled));
    let (shard, pause) = history.longest_pause(last, &led, |receipt| receipt.node != N2);
    println!(
        "what n2 led was served by others {pause:?} later (shard {} was last); the slowest claim took {:?}",
        shard.0,
        history.slowest()
    );
    assert!(pause < FAILOVER_LIMIT, "the others took over only after {pause:?}");
    assert!(history.slowest() < FAILOVER_LIMIT, "a claim took {:?}", history.slowest());
    assert!(operator.led_by(N2).is_empty(), "n2 leads without a disk");
    assert!(!cluster.log(N2).contains("checkpoints wait for space"), "the reserve's space must go to the checkpoint");
    history.assert_equal_at(&operator, [N1, N3].into_iter());

    must(disk.clear());
    cluster.wait_ready(&[N2], LONG);
    operator.wait_caught_up(LONG);
    history.assert_equal_at(&operator, [N2].into_iter());
    cluster.down();
}

/// In a cluster of one node no other node can take over. The node reports the full disk, also after it was killed, and keeps what it
/// acknowledged.
#[test]
#[ignore = "needs root"]
fn one_node_alone_refuses_claims_while_its_disk_is_full_also_after_kill_nine_and_then_goes_on() {
    let (mut cluster, disk) = cluster_with_small_disk("full-alone", 1, N1);
    cluster.up();
    let operator = cluster.operator();
    let workload = Workload::start(cluster.profile(), ENDLESS);
    workload.wait_more(SOME, LONG);
    must(disk.fill_but(0));
    wait_full(&cluster, N1);
    // Whatever filled the disk goes on doing so, and takes the rest of the space that the node's reserve has freed.
    must(disk.fill_but(0));
    wait_full(&cluster, N1);
    let cli = cluster.cli();
    let claim = || {
        let refused = cli.words("claim 30980,8190 --as scrat --timeout 2s --json").expect(4);
        let body = refused.json();
        assert_eq!(body["outcome"], "unavailable", "{body}");
        assert_eq!((&body["reason"], &body["missing"]), (&"disk_full".into(), &serde_json::json!(["n1"])), "{body}");
        let _ = refused.mentions(&["space", "n1"]);
        if body["applied"] == "no" { Ok(()) } else { Err(body.to_string()) }
    };
    // The client retries until its time-out. If a retry is in flight then, the outcome is rightly unknown.
    let refused = || until("a claim is known not to be applied", LONG, claim);
    refused();
    assert_eq!(cli.json("field 30980,8190 --read eventual", 0)["field"]["owner"], serde_json::Value::Null);

    cluster.kill(N1);
    cluster.restart(N1);
    wait_full(&cluster, N1);
    refused();
    must(disk.clear());
    cluster.wait_ready(&[N1], LONG);
    workload.wait_more(SOME, LONG);
    workload.stop_claiming();
    let history = workload.finish();
    history.assert_equal_at(&operator, [N1].into_iter());
    until_contains("there is space on the disk again", || cluster.log(N1));
    cluster.down();
    // An operator who suspects a disk mounts it read-only to inspect it.
    must(disk.make_read_only());
    let _ = cli.words(&format!("admin verify {}", cluster.data().display())).expect(0);
    let mut node = Program::start("icefarm node", &mut cluster.node_command(N1));
    assert!(!node.wait_ended(LONG).success());
    assert!(node.stderr().contains("Read-only file system"), "{}", node.stderr());
}

mod extended {
    use super::*;

    /// n3 is down, so n1 and n2 keep their logs for it, and these fill n1's disk. No operator frees any space: n1 writes checkpoints, and drops
    /// the log that n3 can replace with a checkpoint. Every claim needs both n1 and n2, so the workload can end only if n1 continues.
    #[test]
    #[ignore = "needs root, and takes a long time"]
    fn a_disk_full_of_log_kept_for_a_dead_node_is_cleaned_up_by_its_own_node() {
        let (mut cluster, disk) = cluster_with_small_disk("full-log", 3, N1);
        cluster.up();
        cluster.kill(N3);
        // The space must be too small for the log, and hold the land and its index twice: a checkpoint copies the pages that it replaces. So
        // the fields are contested, which puts two claims for each into the log, and the workload stops once n1 has recovered.
        must(disk.fill_but(3_328 << 10));
        let workload =
            Workload::start(cluster.profile(), Plan { clients: 64, distinct: 2_000, contested: 34_000, ..ENDLESS });
        while !cluster.log(N1).contains("there is space on the disk again") {
            workload.wait_more(SOME, LONG);
        }
        workload.wait_more(SOME, LONG);
        workload.stop_claiming();
        let history = workload.finish();

        until_contains("the disk is full", || cluster.log(N1));
        println!("{} claims; the slowest took {:?}", history.claims.len(), history.slowest());
        let operator = cluster.operator();
        history.assert_equal_at(&operator, [N1, N2].into_iter());
        must(disk.clear());
        cluster.restart(N3);
        cluster.wait_ready(&THREE, LONG);
        operator.wait_caught_up(LONG);
        history.assert_equal_at(&operator, [N3].into_iter());
        cluster.down();
    }
}
