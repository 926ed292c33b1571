//! Advice on stopping nodes while links are cut and disks are bad.

use crate::harness::*;
use crate::trades::lead;

/// Three nodes with one shard, which n1 leads. Only n1 hears both others.
fn star(sabotage: Sabotage) -> Cluster {
    let mut cluster = managed_cluster_of(Plan { sabotage, ..quiet(7, 3, 3, 1) });
    lead(&mut cluster, SHARD, N1);
    cluster.partition(&Partition::Star(N1));
    cluster
}

/// The nodes that may stop, each alone.
fn may_stop(cluster: &mut Cluster) -> Vec<NodeId> {
    [N1, N2, N3].into_iter().filter(|node| !cluster.spared_by_advice(&[*node].into()).is_empty()).collect()
}

/// After scylladb#13156.
#[test]
fn only_node_that_hears_both_others_must_not_stop() {
    let mut cluster = star(Sabotage::None);
    cluster.run_for(3 * SECOND);
    assert_eq!(may_stop(&mut cluster), [N2, N3]);

    cluster.heal();
    cluster.run_for(SECOND);
    assert_eq!(may_stop(&mut cluster), [N1, N2, N3]);
}

#[test]
fn advice_that_overlooks_a_cut_link_is_detected() {
    let mut cluster = star(Sabotage::HiddenImpairments);
    cluster.begin_advice_check(&[N1]);
    cluster.run_for(30 * SECOND);
    let violation = cluster.oracle().violation().expect("the oracle reports a violation").to_string();
    assert!(violation.contains("is not served without {n1}"), "{violation}");
}

#[test]
fn flapping_link_counts_as_cut_also_while_it_is_up() {
    let mut cluster = star(Sabotage::None);
    for _ in 0..2 {
        cluster.partition(&Partition::Star(N1));
        cluster.run_for(2 * SECOND);
        cluster.heal();
        cluster.run_for(2 * SECOND);
    }
    assert_eq!(may_stop(&mut cluster), [N2, N3]);

    cluster.run_for(10 * SECOND);
    assert_eq!(may_stop(&mut cluster), [N1, N2, N3]);
}

/// After yugabyte-db#17510 and lavinmq#2151, where heartbeats never touched the disk.
#[test]
fn disk_that_hangs_in_an_idle_cluster_forbids_other_stops_until_it_returns() {
    let mut cluster = managed_cluster(7, 3, 1);
    cluster.stall(N3, 60 * SECOND);
    cluster.run_for(7 * SECOND);
    assert_eq!(may_stop(&mut cluster), [N3]);

    cluster.run_for(56 * SECOND);
    assert_eq!(may_stop(&mut cluster), [N1, N2, N3]);
    recover_and_check(&mut cluster);
}

/// A cut beside a full disk; a voter with damage that it has not found; advice that is asked for while the disks are unmounted.
#[test]
fn checks_of_health_and_advice_allow_for_faults_of_disks() {
    for seed in [7_400_304, 7_400_311, 7_400_407] {
        assert_eq!(sim::run::run(Plan::of_seed(seed), false).failure, None, "seed {seed}");
    }
}

/// A relay that is no voter; a split just before the time-out of the recovery; a banned player's claim that is forwarded to a stalled
/// leader.
#[test]
fn checks_hold_beside_distant_relays_and_late_changes() {
    for seed in [7_402_590, 7_405_631, 7_414_686] {
        assert_eq!(sim::run::run(Plan::of_seed(seed), false).failure, None, "seed {seed}");
    }
}

#[test]
fn rehearsal_covers_no_shard_whose_voters_have_changed_since_its_snapshot() {
    // The controller polls once a second, so the change must fall at each phase of that second in turn.
    for phase in 0..10 {
        let mut cluster = managed_cluster(7, 5, 1);
        cluster.run_for(phase * 100 * MS);
        replace(&mut cluster, SHARD, N3, N4);
        assert!(cluster.spared_by_advice(&[N2, N4].into()).is_empty(), "phase {phase}");
    }
}

#[test]
fn a_rehearsal_promises_no_time_if_all_survivors_have_a_long_backlog() {
    assert_eq!(sim::run::run(Plan::of_seed(7_434_061), false).failure, None);
}

#[test]
fn a_rehearsal_promises_no_time_while_a_surviving_voter_installs_a_snapshot() {
    assert_eq!(sim::run::run(Plan::of_seed(248_001_301), false).failure, None);
}
