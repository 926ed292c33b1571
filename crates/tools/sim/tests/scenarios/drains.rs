//! Drain jobs under failures of the controller and of other nodes.

use crate::harness::*;
use placement::directory::Task;
use placement::{JobId, ShardId};
use wire::{Change, DirectoryAsk};

const SHARDS: u32 = 8;

/// How many shards `node` is a member of.
fn held(cluster: &Cluster, node: NodeId) -> usize {
    let configurations = cluster.map().shards().iter().filter_map(|info| cluster.oracle().configuration(info.shard));
    configurations.filter(|configuration| configuration.contains(node)).count()
}

#[test]
fn a_drain_survives_a_controller_crash_at_any_step_and_a_repeated_order() {
    for step in 0..12 {
        let mut cluster = managed_cluster(step, 5, SHARDS);
        let drain = DirectoryAsk::Begin(Task::Drain(N2));
        assert!(held(&cluster, N2) > 0);
        order(&mut cluster, drain.clone());
        cluster.run_for(step * 170 * MS);
        let dies = cluster.controller().expect("there is a controller");
        cluster.crash(dies);
        let next = |cluster: &Cluster| cluster.controller().is_some_and(|node| node != dies);
        assert!(cluster.run_until(10 * SECOND, next), "step {step}: no node takes over from {dies}");
        order(&mut cluster, drain);
        cluster.run_for(SECOND);
        cluster.start(dies);
        let done = cluster.run_until(60 * SECOND, |cluster| held(cluster, N2) == 0);
        assert!(done, "step {step}: n2 still holds {} shards", held(&cluster, N2));
        claim_nth(&mut cluster, 0, 0);
        recover_and_check(&mut cluster);
    }
}

#[test]
fn a_drain_and_claims_continue_when_another_node_dies() {
    for dies in [N1, N3, N4, N5] {
        let mut cluster = managed_cluster(7, 5, SHARDS);
        order(&mut cluster, DirectoryAsk::Begin(Task::Drain(N2)));
        cluster.run_for(400 * MS);
        cluster.crash(dies);
        claim_nth(&mut cluster, 0, 0);
        let done = cluster.run_until(60 * SECOND, |cluster| held(cluster, N2) == 0);
        assert!(done, "without {dies} n2 still holds {} shards", held(&cluster, N2));
        cluster.start(dies);
        recover_and_check(&mut cluster);
    }
}

#[test]
fn a_node_absent_during_splits_merges_and_its_drain_drops_its_replicas() {
    let mut cluster = managed_cluster(7, 5, SHARDS);
    let away = if cluster.controller() == Some(N3) { N2 } else { N3 };
    let votes = |shard: &ShardId| cluster.oracle().configuration(*shard).is_some_and(|now| now.quorum.contains(away));
    let parent = (1..=SHARDS).map(ShardId).find(votes).expect("it votes somewhere");
    let child = split(&mut cluster, parent);
    cluster.crash(away);
    cluster.run_for(2 * SECOND);
    merge(&mut cluster, child);
    split(&mut cluster, parent);
    begin_job(&mut cluster, Task::Drain(away));
    assert!(cluster.run_until(60 * SECOND, |cluster| held(cluster, away) == 0), "{away} still votes");
    cluster.start(away);
    let serves_none = |cluster: &Cluster| cluster.machine(away).host().is_some_and(|host| host.replicas().count() == 0);
    assert!(cluster.run_until(10 * SECOND, serves_none), "{away} keeps replicas of shards that it has left");
    claim_nth(&mut cluster, 0, 0);
    recover_and_check(&mut cluster);
}

#[test]
fn a_paused_drain_resumes_after_a_replica_was_moved_manually() {
    let mut cluster = managed_cluster(7, 5, SHARDS);
    order(&mut cluster, DirectoryAsk::Begin(Task::Drain(N2)));
    let initially = held(&cluster, N2);
    assert!(cluster.run_until(20 * SECOND, |cluster| held(cluster, N2) < initially));
    order(&mut cluster, DirectoryAsk::Pause(JobId(1), true));
    cluster.run_for(2 * SECOND);
    let left = held(&cluster, N2);
    // An operator moves one of the remaining replicas manually.
    let moved = (1..=SHARDS).map(ShardId).find(|shard| {
        cluster.oracle().configuration(*shard).is_some_and(|configuration| configuration.quorum.contains(N2))
    });
    if let Some(shard) = moved {
        let configuration = configuration(&cluster, shard);
        let new = (1..=5).map(NodeId).find(|node| !configuration.contains(*node)).expect("a shard has three voters");
        for change in [Change::Add(new), Change::Replace { old: N2, new }] {
            let lead = cluster.leader(shard).expect("there is one");
            if lead == N2 {
                let other = configuration.quorum.voters().iter().copied().find(|node| *node != N2).expect("three");
                assert!(cluster.transfer(shard, other));
                cluster.run_for(SECOND);
            }
            let lead = cluster.leader(shard).expect("there is one");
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
fn other_shards_serve_and_fail_over_while_the_directory_has_no_quorum() {
    let mut cluster = managed_cluster(7, 7, SHARDS);
    let dead = voters(&cluster, cluster.directory_shard())[..2].to_vec();
    crash_all(&mut cluster, dead.clone());
    cluster.run_for(3 * SECOND);
    assert!(!cluster.ask_directory(DirectoryAsk::Jobs), "the directory has no quorum");
    // A shard that can lose one more node and keep its quorum.
    let peer_boots = |shard: &ShardId| voters(&cluster, *shard).iter().all(|node| !dead.contains(node));
    let shard = (1..=SHARDS).map(ShardId).find(peer_boots).expect("some shard has none of them");
    let leader = cluster.leader(shard).expect("there is one");
    cluster.crash(leader);
    let next = |cluster: &Cluster| cluster.leader(shard).is_some_and(|node| node != leader);
    assert!(cluster.run_until(10 * SECOND, next), "no node takes over in {shard:?}");
    let pools = &cluster.pools()[shard.0 as usize - 1];
    let field = pools.field(100).expect("there are enough");
    must_claim(&mut cluster, 0, field);
    start_all(&mut cluster, dead.into_iter().chain([leader]));
    recover_and_check(&mut cluster);
}
