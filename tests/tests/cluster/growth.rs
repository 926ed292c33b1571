//! A cluster changes its nodes while players play: new ones join, others are drained or removed.

use client::Shards;
use cluster_tests::workload::{Plan, Workload};
use cluster_tests::{Cli, Cluster, Size, until};
use paxos::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::time::{Duration, Instant};

const LONG: Duration = Duration::from_mins(2);

/// How many replicas each node has, according to the leaders.
fn replica_counts(cluster: &Cluster) -> BTreeMap<NodeId, usize> {
    let (operator, mut replica_counts) = (cluster.operator(), BTreeMap::new());
    let shards = until("all nodes tell", LONG, || {
        let Shards { shards, missing } = operator.shards();
        if missing.is_empty() { Ok(shards) } else { Err(format!("{missing:?}")) }
    });
    for shard in shards {
        for voter in shard.voters {
            *replica_counts.entry(voter).or_default() += 1;
        }
    }
    replica_counts
}

/// Three nodes become six, and then the first three leave. Players notice nothing, and programs that know only the first three nodes go on.
#[test]
fn three_nodes_become_six_and_the_first_three_leave_under_load() {
    let plan = Plan { clients: 16, distinct: 20_000, contested: 1_000, timeout: Duration::from_secs(50) };
    let mut cluster = Cluster::start("growth", Size { nodes: 3, shards: 16 });
    // Somebody was given this profile before the cluster grew.
    let old = cluster.folder().join("old.toml");
    let text = fs::read_to_string(cluster.profile_file()).expect("the profile");
    fs::write(&old, text.replace("\"ca/", "\"data/ca/")).expect("a copy");
    fs::set_permissions(&old, fs::metadata(cluster.profile_file()).expect("its mode").permissions()).expect("a secret");
    let outsider = Cli::new(&old, cluster.folder());
    let workload = Workload::start(cluster.profile(), plan).throttled();
    workload.wait_percent(5, LONG);
    let new: Vec<NodeId> = (0..3).map(|_| cluster.add_node()).collect();
    assert_eq!(new, [4, 5, 6].map(NodeId));
    cluster.wait_ready(&new, LONG);
    let (cli, begin) = (cluster.cli(), Instant::now());
    until("six nodes are listed", LONG, || match cli.json("admin nodes", 0)["nodes"].as_array() {
        Some(nodes) if nodes.len() == 6 => Ok(()),
        nodes => Err(format!("{nodes:?}")),
    });
    let _ = cli.words("admin rebalance").expect(0);
    let even = replica_counts(&cluster);
    assert!(even.len() == 6 && even.values().all(|count| (7..=9).contains(count)), "{even:?} of 48 replicas");
    println!("six nodes were even after {:?}", begin.elapsed());
    // A program that knew only the first three nodes hears of the others while one of them is there.
    let _ = outsider.words("admin jobs").expect(0);
    for node in [1, 2, 3].map(NodeId) {
        let begin = Instant::now();
        let _ = cli.words(&format!("admin remove-node {node}")).expect(0);
        println!("{node} has left after {:?}, with {} claims answered", begin.elapsed(), workload.answered());
    }
    workload.stop_claiming();
    let history = workload.finish();
    until("the first three nodes have ended", LONG, || {
        let left: Vec<NodeId> =
            [1, 2, 3].map(NodeId).into_iter().filter(|node| cluster.running(*node).is_some()).collect();
        if left.is_empty() { Ok(()) } else { Err(format!("{left:?} run")) }
    });
    let operator = cluster.operator();
    operator.wait_caught_up(LONG);
    history.assert_equal_at(&operator, new.iter().copied());
    let nodes: BTreeSet<NodeId> = replica_counts(&cluster).into_keys().collect();
    assert_eq!(nodes, new.into_iter().collect());
    let _ = outsider.words("claim 30980,8190 --as scrat").expect(0);
    // The files of the first nodes name only nodes that have left.
    let last = cluster.add_node();
    cluster.wait_ready(&[last], LONG);
    let _ = cluster.cli().words("admin remove-node n1").expect(0);
}

/// The shards; one that was split off comes last.
fn shards(cluster: &Cluster) -> Vec<u64> {
    let answer = cluster.cli().json("admin shards", 0);
    let shards = answer["shards"].as_array().cloned().unwrap_or_default();
    shards.iter().filter_map(|shard| shard["shard"].as_u64()).collect()
}

#[test]
fn shards_are_split_and_merged_under_load_while_one_node_after_the_other_is_killed() {
    // More claims than can be made before the last node is back.
    let plan = Plan { clients: 16, distinct: 60_000, contested: 2_000, timeout: Duration::from_secs(50) };
    let mut cluster = Cluster::start("split-merge", Size { nodes: 3, shards: 4 });
    let nodes: Vec<NodeId> = cluster.nodes().collect();
    let workload = Workload::start(cluster.profile(), plan).throttled();
    workload.wait_more(1_600, LONG);
    let founded = shards(&cluster);
    for node in &nodes {
        for order in ["split", "merge"] {
            let before = shards(&cluster);
            let about = if order == "split" { "1".to_owned() } else { format!("1 {}", before[before.len() - 1]) };
            let _ = cluster.cli().words(&format!("admin {order} {about} --detach")).expect(0);
            workload.wait_more(50, LONG);
            cluster.kill(*node);
            workload.wait_more(200, LONG);
            cluster.run_nodes(&[*node]);
            until(&format!("{order} {about} is done"), LONG, || match shards(&cluster) {
                now if now.len() == before.len() => Err(format!("{now:?}")),
                _ => Ok(()),
            });
            // A new child shard may still be without a leader, and until it has one no other order is taken.
            until("the job has ended", LONG, || {
                let jobs = cluster.cli().words("admin jobs --json");
                let goes_on = ["running", "waiting"].iter().any(|state| jobs.stdout.contains(state));
                if jobs.status == Some(0) && !goes_on { Ok(()) } else { Err(format!("{jobs:?}")) }
            });
        }
    }
    assert_eq!(shards(&cluster), founded);
    workload.stop_claiming();
    let history = workload.finish();
    println!("{} claims, the slowest took {:?}", history.claims.len(), history.slowest());
    let operator = cluster.operator();
    operator.wait_caught_up(LONG);
    history.assert_equal_at(&operator, nodes.into_iter());
    drop(operator);
    let _ = cluster.cli().words("admin verify --cluster").expect(0);
    cluster.down();
    let _ = cluster.cli().words(&format!("admin verify {}", cluster.data().display())).expect(0);
}
