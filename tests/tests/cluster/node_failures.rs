//! Nodes are killed or paused under a workload of claims. Every acknowledged claim survives, with the same owner on every replica.

use cluster_tests::workload::{History, Plan, Workload};
use cluster_tests::{Cluster, LONG, Operator, Signal, Size};
use paxos::NodeId;
use std::time::{Duration, Instant};

const SIZE: Size = Size { nodes: 3, shards: 16 };
const PLAN: Plan = Plan { clients: 24, distinct: 2_400, contested: 400, timeout: Duration::from_secs(50) };
/// The goal is 3 s; a machine that is busy with other work may take longer.
const FAILOVER_LIMIT: Duration = Duration::from_secs(15);

#[test]
fn claims_survive_the_death_of_their_leader() {
    kill_the_leader(SIZE, PLAN);
}

fn kill_the_leader(size: Size, plan: Plan) {
    let mut cluster = Cluster::start("storm-leader", size);
    let operator = cluster.operator();
    let workload = Workload::start(cluster.profile(), plan);
    workload.wait_percent(30, LONG);
    let (victim, led) = operator.busiest();
    assert!(led.len() > size.shards as usize / 4, "{victim} leads most shards, and these are only {}", led.len());
    cluster.kill(victim);
    let killed = Instant::now();
    workload.wait_percent(70, LONG);
    cluster.run_nodes(&[victim]);
    let ready = killed.elapsed();
    let history = workload.finish();

    let (shard, pause) = history.longest_pause(killed, &led, |receipt| receipt.node != victim);
    println!(
        "{victim} led {} shards; claims resumed {pause:?} after its end (shard {} was last), it was ready again after {ready:?}",
        led.len(),
        shard.0
    );
    print_summary(&history);
    assert!(pause < FAILOVER_LIMIT, "claims resumed only after {pause:?}");
    let caught_up = every_replica_has(&cluster, &operator, &history);
    println!("every replica had caught up {caught_up:?} after the workload's end");
    cluster.down();
}

#[test]
fn claims_survive_the_death_of_all_nodes_at_once() {
    kill_all_nodes(SIZE, PLAN);
}

fn kill_all_nodes(size: Size, plan: Plan) {
    let mut cluster = Cluster::start("storm-all", size);
    let nodes: Vec<NodeId> = cluster.nodes().collect();
    let workload = Workload::start(cluster.profile(), plan);
    workload.wait_percent(40, LONG);
    cluster.kill_together(&nodes);
    let before = workload.answered();
    for node in &nodes {
        cluster.restart(*node);
    }
    let restarted = Instant::now();
    cluster.wait_ready(&nodes, LONG);
    let ready = restarted.elapsed();
    let history = workload.finish();

    let operator = cluster.operator();
    let shards = operator.shards().shards.iter().map(|shard| shard.shard).collect();
    let (shard, pause) = history.longest_pause(restarted, &shards, |_| true);
    println!(
        "all killed after {before} answers; ready {ready:?} after the restart, the last shard ({}) served claims after {pause:?}",
        shard.0
    );
    print_summary(&history);
    assert!(pause < FAILOVER_LIMIT, "claims resumed only after {pause:?}");
    every_replica_has(&cluster, &operator, &history);
    cluster.down();
    cluster.up();
    let operator = cluster.operator();
    every_replica_has(&cluster, &operator, &history);
    cluster.down();
}

#[test]
fn a_paused_leader_that_wakes_up_serves_nothing_stale() {
    let mut cluster = Cluster::start("storm-pause", SIZE);
    let operator = cluster.operator();
    let plan = Plan { clients: 16, distinct: 2_000, contested: 200, ..PLAN };
    let workload = Workload::start(cluster.profile(), plan);
    workload.wait_percent(30, LONG);
    let (sleeper, led) = operator.busiest();
    cluster.signal(sleeper, Signal::STOP);
    let paused = Instant::now();
    let history = workload.finish();
    let (_, pause) = history.longest_pause(paused, &led, |receipt| receipt.node != sleeper);
    print_summary(&history);
    println!("claims resumed {pause:?} after {sleeper}, leader of {} shards, was stopped", led.len());
    assert!(pause < FAILOVER_LIMIT, "claims resumed only after {pause:?}");
    let ownership = history.ownership();
    // Send the reads while the node is paused, so that they are the first thing it sees when it wakes up and still believes that it leads.
    let read = client::ReadOptions::strong().from(sleeper);
    let mut reads = tokio::task::JoinSet::new();
    let served = operator.run(async {
        for (field, owner) in ownership.iter().step_by(10) {
            let client = operator.client().clone();
            reads.spawn(async move { (client.field(field, read).await, owner) });
        }
        cluster.signal(sleeper, Signal::CONT);
        let mut served = 0;
        while let Some(done) = reads.join_next().await {
            match done.expect("reads do not panic") {
                (Ok(seen), owner) => {
                    served += 1;
                    assert_eq!(seen.field.owner, Some(owner), "a stale answer to a strong read: {seen:?}");
                }
                (Err(client::Error::Unavailable { .. }), _) => {}
                (Err(other), _) => panic!("{other}"),
            }
        }
        served
    });
    println!("{sleeper} answered {served} strong reads when it woke up, none of them stale");
    every_replica_has(&cluster, &operator, &history);
    cluster.down();
}

/// A node that leads nothing gets SIGSTOP: no claim waits for it, no leader changes, and it catches up afterwards.
#[test]
#[ignore = "needs the machine for itself"]
fn a_paused_follower_hurts_nobody() {
    let mut cluster = Cluster::prepare_exclusive("storm-follower", SIZE);
    cluster.found();
    for node in cluster.nodes() {
        // A leader resigns if a sync takes longer than this, and here none may.
        cluster.configure(node, &["election_timeout_ms = 3000"]);
    }
    cluster.up();
    cluster.pin_leaders();
    let operator = cluster.operator();
    let (sleeper, led) = operator.busiest();
    // A node that has just come back leads nothing.
    cluster.kill(sleeper);
    let plan = Plan { clients: 16, distinct: 1_500, contested: 150, ..PLAN };
    let first = Workload::start(cluster.profile(), plan).finish();
    cluster.run_nodes(&[sleeper]);
    operator.wait_caught_up(LONG);
    let before = operator.ballots();
    let workload = Workload::start_after(cluster.profile(), plan, first.claims.len());
    workload.wait_percent(20, LONG);
    cluster.signal(sleeper, Signal::STOP);
    let paused = Instant::now();
    let history = workload.finish();
    let other = cluster.nodes().find(|node| *node != sleeper).expect("there are three");
    cluster.wait_metric(other, &format!(r#"icefarm_peer_heard{{peer="{sleeper}"}}"#), |heard| heard == 0);
    let (shard, pause) = history.longest_pause(paused, &led, |receipt| receipt.node != sleeper);
    println!("with {sleeper} stopped, each shard served a claim within {pause:?} (shard {} was last)", shard.0);
    print_summary(&history);
    assert!(pause < FAILOVER_LIMIT, "shard {} waited for a follower: {pause:?}", shard.0);
    assert!(history.claims.iter().all(|claim| !claim.unknown && claim.receipt.node != sleeper));
    cluster.signal(sleeper, Signal::CONT);
    cluster.wait_ready(&[sleeper], LONG);
    operator.wait_caught_up(LONG);
    assert_eq!(operator.ballots(), before, "a follower that slept changed who leads");
    history.assert_included_at(&operator, sleeper);
    cluster.down();
}

fn print_summary(history: &History) {
    println!(
        "{} claims answered in {:?}; the slowest took {:?}, {} over 3 s; {} had a try that ended with 'perhaps applied'",
        history.claims.len(),
        history.length(),
        history.slowest(),
        history.slower_than(Duration::from_secs(3)),
        history.unknown()
    );
}

/// Compares what was acknowledged with what every replica holds; returns how long the replicas took to catch up.
fn every_replica_has(cluster: &Cluster, operator: &Operator, history: &History) -> Duration {
    let begin = Instant::now();
    operator.wait_caught_up(LONG);
    let took = begin.elapsed();
    history.assert_equal_at(operator, cluster.nodes());
    took
}

mod extended {
    use super::*;

    #[test]
    #[ignore = "takes a long time"]
    fn ten_thousand_claims_in_64_shards_survive_the_same_deaths() {
        let plan = Plan { clients: 64, distinct: 10_000, contested: 2_000, ..PLAN };
        kill_the_leader(Size::default(), plan);
        kill_all_nodes(Size::default(), plan);
    }
}
