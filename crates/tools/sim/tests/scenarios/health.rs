//! Health reports must match what clients experience while faults are frozen.

use crate::harness::*;

/// Three voters and a node without a replica. The disks of both followers are full, and they have noticed it.
fn followers_full(sabotage: Sabotage) -> Cluster {
    let mut cluster = managed_cluster_of(Plan { sabotage, ..quiet(7, 4, 3, 1) });
    let leader = leader(&cluster).expect("a leader");
    for node in (1..=3).map(NodeId).filter(|node| *node != leader) {
        cluster.fill(node);
    }
    let field = field(&cluster, 0);
    claim(&mut cluster, 0, field);
    cluster.run_for(SECOND);
    let duration = cluster.freeze_faults();
    cluster.run_for(duration);
    cluster
}

#[test]
fn the_disks_of_both_followers_are_full_and_every_node_reports_the_shard_as_unserved() {
    let mut cluster = followers_full(Sabotage::None);
    assert_eq!((cluster.stats().seen_unserved, cluster.stats().seen_served), (4, 0));
    recover_and_check(&mut cluster);
}

#[test]
fn a_health_report_that_hides_an_outage_is_detected() {
    let cluster = followers_full(Sabotage::FalseHealth);
    let violation = cluster.oracle().violation().expect("the oracle reports a violation").to_string();
    assert!(violation.contains("as served: true"), "{violation}");
}

#[test]
fn one_node_is_down_and_every_other_reports_the_shard_as_served() {
    let mut cluster = managed_cluster(7, 4, 1);
    cluster.crash(N1);
    let duration = cluster.freeze_faults();
    cluster.run_for(duration);
    assert_eq!((cluster.stats().seen_unserved, cluster.stats().seen_served), (0, 3));
    recover_and_check(&mut cluster);
}

#[test]
fn a_former_voter_that_reaches_only_the_new_leader_redirects_its_clients() {
    let mut cluster = managed_cluster_of(quiet(7, 5, 3, 1));
    let former = leader(&cluster).expect("a leader");
    // The clients remember it as the leader.
    for player in 0..5 {
        claim_nth(&mut cluster, player, player);
    }
    replace(&mut cluster, SHARD, former, N4);
    cluster.run_for(3 * SECOND);
    cluster.partition(&Partition::Star(leader(&cluster).expect("a successor")));
    let duration = cluster.freeze_faults();
    cluster.run_for(duration);
    assert_no_violation(&cluster);
    assert_eq!((cluster.stats().seen_unserved, cluster.stats().seen_served), (0, 5));
    recover_and_check(&mut cluster);
}

#[test]
fn a_client_is_served_through_a_non_voter_if_its_only_voter_knows_no_way_to_the_leader() {
    assert_eq!(sim::run::run(Plan::of_seed(7_431_713), false).failure, None);
}
