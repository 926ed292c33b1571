//! What nodes report of the shards, while faults stand still.

use crate::harness::*;
use paxos::NodeId;
use sim::clock::SECOND;
use sim::cluster::Cluster;
use sim::fault::FREEZE_DURATION;
use sim::network::Partition;
use sim::plan::Plan;
use sim::sabotage::Sabotage;

/// Three voters and a node without a replica. The disks of both followers are full, and they have noticed it.
fn followers_full(sabotage: Sabotage) -> Cluster {
    let mut cluster = managed_cluster_of(Plan { players: 4, sabotage, ..Plan::quiet(7, 4, 3, 1) });
    let leader = leader(&cluster).expect("a leader");
    for node in (1..=3).map(NodeId).filter(|node| *node != leader) {
        cluster.fill(node);
    }
    let field = field(&cluster, 0);
    claim(&mut cluster, 0, field);
    cluster.run_for(SECOND);
    cluster.freeze_faults();
    cluster.run_for(FREEZE_DURATION);
    cluster
}

#[test]
fn the_disks_of_both_followers_are_full_and_every_node_reports_the_shard_as_unserved() {
    let mut cluster = followers_full(Sabotage::None);
    assert_eq!((cluster.stats().seen_unserved, cluster.stats().seen_served), (4, 0));
    recover_and_check(&mut cluster);
}

#[test]
fn a_report_that_hides_an_outage_is_seen() {
    let cluster = followers_full(Sabotage::FalseHealth);
    let violation = cluster.oracle().violation().expect("somebody objects").to_string();
    assert!(violation.contains("as served: true"), "{violation}");
}

#[test]
fn one_node_is_down_and_every_other_reports_the_shard_as_served() {
    let mut cluster = managed_cluster(7, 4, 1);
    cluster.crash(N1);
    cluster.freeze_faults();
    cluster.run_for(FREEZE_DURATION);
    assert_eq!((cluster.stats().seen_unserved, cluster.stats().seen_served), (0, 3));
    recover_and_check(&mut cluster);
}

#[test]
fn a_former_voter_that_hears_only_the_new_leader_sends_its_clients_there() {
    let mut cluster = managed_cluster_of(Plan { players: 5, ..Plan::quiet(7, 5, 3, 1) });
    let former = leader(&cluster).expect("a leader");
    // The clients remember it as the leader.
    for player in 0..5 {
        let field = field(&cluster, player);
        must_claim(&mut cluster, player, field);
    }
    replace(&mut cluster, SHARD, former, NodeId(4));
    cluster.run_for(3 * SECOND);
    cluster.partition(&Partition::Star(leader(&cluster).expect("a successor")));
    cluster.freeze_faults();
    cluster.run_for(FREEZE_DURATION);
    assert_no_violation(&cluster);
    assert_eq!((cluster.stats().seen_unserved, cluster.stats().seen_served), (0, 5));
    recover_and_check(&mut cluster);
}
