//! Nodes that are drained while others fail.

use crate::harness::*;
use paxos::NodeId;
use placement::directory::Task;
use placement::{JobId, ShardId};
use sim::clock::{MS, SECOND};
use sim::cluster::Cluster;
use wire::{Change, DirectoryAsk};

const SHARDS: u32 = 8;

/// How many shards `node` votes in or follows.
fn held(cluster: &Cluster, node: NodeId) -> usize {
    let configurations = cluster.map().shards().iter().filter_map(|info| cluster.oracle().configuration(info.shard));
    configurations.filter(|configuration| configuration.contains(node)).count()
}

#[test]
fn five_nodes_a_drain_goes_on_whichever_step_its_steward_dies_at_also_if_it_is_ordered_twice() {
    for step in 0..12 {
        let mut cluster = managed_cluster(step, 5, SHARDS);
        let drain = DirectoryAsk::Begin(Task::Drain(N2));
        assert!(held(&cluster, N2) > 0);
        order(&mut cluster, drain.clone());
        cluster.run_for(step * 170 * MS);
        let dies = controller(&cluster).expect("somebody looks after it");
        cluster.crash(dies);
        let next = |cluster: &Cluster| controller(cluster).is_some_and(|node| node != dies);
        assert!(cluster.run_until(10 * SECOND, next), "step {step}: nobody takes over from {dies}");
        order(&mut cluster, drain);
        cluster.run_for(SECOND);
        cluster.start(dies);
        let done = cluster.run_until(60 * SECOND, |cluster| held(cluster, N2) == 0);
        assert!(done, "step {step}: n2 still holds {} shards", held(&cluster, N2));
        let field = field(&cluster, 0);
        must_claim(&mut cluster, 0, field);
        recover_and_check(&mut cluster);
    }
}

#[test]
fn five_nodes_one_dies_while_another_is_drained_and_claims_go_on() {
    for dies in [N1, N3, NodeId(4), NodeId(5)] {
        let mut cluster = managed_cluster(7, 5, SHARDS);
        order(&mut cluster, DirectoryAsk::Begin(Task::Drain(N2)));
        cluster.run_for(400 * MS);
        cluster.crash(dies);
        let field = field(&cluster, 0);
        must_claim(&mut cluster, 0, field);
        let done = cluster.run_until(60 * SECOND, |cluster| held(cluster, N2) == 0);
        assert!(done, "without {dies} n2 still holds {} shards", held(&cluster, N2));
        cluster.start(dies);
        recover_and_check(&mut cluster);
    }
}

#[test]
fn five_nodes_one_that_was_away_while_its_shards_were_split_moved_and_merged_returns_and_serves_nothing() {
    let mut cluster = managed_cluster(7, 5, SHARDS);
    let away = if controller(&cluster) == Some(N3) { N2 } else { N3 };
    let votes = |shard: &ShardId| cluster.oracle().configuration(*shard).is_some_and(|now| now.quorum.contains(away));
    let whole = (1..=SHARDS).map(ShardId).find(votes).expect("it votes somewhere");
    let ends = split(&mut cluster, whole);
    cluster.crash(away);
    cluster.run_for(2 * SECOND);
    merge(&mut cluster, ends);
    split(&mut cluster, whole);
    order(&mut cluster, DirectoryAsk::Begin(Task::Drain(away)));
    assert!(cluster.run_until(60 * SECOND, |cluster| held(cluster, away) == 0), "{away} still votes");
    cluster.start(away);
    let serves_none = |cluster: &Cluster| cluster.machine(away).host().is_some_and(|host| host.replicas().count() == 0);
    assert!(cluster.run_until(10 * SECOND, serves_none), "{away} keeps what it no longer has a say in");
    let field = field(&cluster, 0);
    must_claim(&mut cluster, 0, field);
    recover_and_check(&mut cluster);
}

#[test]
fn five_nodes_a_paused_drain_wakes_up_after_others_have_moved_what_it_planned_to_move() {
    let mut cluster = managed_cluster(7, 5, SHARDS);
    order(&mut cluster, DirectoryAsk::Begin(Task::Drain(N2)));
    let invocation = held(&cluster, N2);
    assert!(cluster.run_until(20 * SECOND, |cluster| held(cluster, N2) < invocation));
    order(&mut cluster, DirectoryAsk::Pause(JobId(1), true));
    cluster.run_for(2 * SECOND);
    let left = held(&cluster, N2);
    // An operator moves one of them by hand, to a node of her own choice.
    let moved = (1..=SHARDS).map(ShardId).find(|shard| {
        cluster.oracle().configuration(*shard).is_some_and(|configuration| configuration.quorum.contains(N2))
    });
    if let Some(shard) = moved {
        let configuration = cluster.oracle().configuration(shard).expect("it has one");
        let new = (1..=5).map(NodeId).find(|node| !configuration.contains(*node)).expect("a shard has three voters");
        for change in [Change::Add(new), Change::Replace { old: N2, new }] {
            let lead = cluster.leader(shard).expect("it has one");
            if lead == N2 {
                let other = configuration.quorum.voters().iter().copied().find(|node| *node != N2).expect("three");
                assert!(cluster.transfer(shard, other));
                cluster.run_for(SECOND);
            }
            let lead = cluster.leader(shard).expect("it has one");
            cluster.ask_for(lead, shard, change);
            cluster.run_for(2 * SECOND);
        }
        assert_eq!(held(&cluster, N2), left - 1, "the job is paused, and one shard moved by hand");
    }
    order(&mut cluster, DirectoryAsk::Pause(JobId(1), false));
    assert!(cluster.run_until(60 * SECOND, |cluster| held(cluster, N2) == 0), "n2 holds {}", held(&cluster, N2));
    recover_and_check(&mut cluster);
}

#[test]
fn seven_nodes_without_the_directorys_shard_claims_and_failover_go_on_in_the_others() {
    let mut cluster = managed_cluster(7, 7, SHARDS);
    let voters = |cluster: &Cluster, shard| {
        cluster.oracle().configuration(shard).map_or(Vec::new(), |configuration| configuration.quorum.voters().to_vec())
    };
    let dead = voters(&cluster, home(&cluster))[..2].to_vec();
    for &node in &dead {
        cluster.crash(node);
    }
    cluster.run_for(3 * SECOND);
    assert!(!cluster.ask_directory(DirectoryAsk::Jobs), "the directory has no quorum");
    // A shard that keeps its quorum also without one more node.
    let lives = |shard: &ShardId| voters(&cluster, *shard).iter().all(|node| !dead.contains(node));
    let shard = (1..=SHARDS).map(ShardId).find(lives).expect("some shard has none of them");
    let leader = cluster.leader(shard).expect("it has one");
    cluster.crash(leader);
    let next = |cluster: &Cluster| cluster.leader(shard).is_some_and(|node| node != leader);
    assert!(cluster.run_until(10 * SECOND, next), "nobody takes over in {shard:?}");
    let pools = &cluster.pools()[shard.0 as usize - 1];
    let field = pools.field(100).expect("there are enough");
    must_claim(&mut cluster, 0, field);
    for node in dead.into_iter().chain([leader]) {
        cluster.start(node);
    }
    recover_and_check(&mut cluster);
}
