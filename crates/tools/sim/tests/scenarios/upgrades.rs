//! Releases of two feature levels side by side.

use crate::harness::*;
use sim::machine::Machine;
use sim::releases::Releases;
use world::FeatureLevel;

/// The level of the shard's log, as `node` has applied it.
fn log_level(cluster: &Cluster, node: NodeId) -> FeatureLevel {
    replica(cluster, node).state().level()
}

/// The machines that run an earlier release.
fn old(cluster: &Cluster) -> Vec<NodeId> {
    let earlier = cluster.machines().iter().filter(|machine| machine.levels().reads() < FeatureLevel::NEWEST);
    earlier.map(Machine::id).collect()
}

#[test]
fn the_feature_level_is_raised_only_after_the_last_node_is_upgraded() {
    let mixed = |seed| Plan { releases: Releases::Mixed(SECOND), ..quiet(seed, 3, 3, 1) };
    let has_one_first = |cluster: &Cluster| matches!(old(cluster)[..], [node] if cluster.machine(node).levels().reads() == FeatureLevel::FIRST);
    let clusters = (0..50).map(|seed| cluster_of(mixed(seed)));
    let mut cluster = clusters.into_iter().find(has_one_first).expect("some seed draws exactly one old release");
    let old_node = old(&cluster)[0];
    for nth in 0..5 {
        claim_nth(&mut cluster, nth % 3, nth);
        cluster.run_for(SECOND);
        assert!(
            (1..=3).all(|node| log_level(&cluster, NodeId(node)) == FeatureLevel::FIRST),
            "the old release could not read the log"
        );
    }
    while old(&cluster) == [old_node] {
        restart(&mut cluster, old_node);
    }
    let goes_on = |cluster: &Cluster| (1..=3).all(|node| log_level(cluster, NodeId(node)) == FeatureLevel::NEWEST);
    assert!(cluster.run_until(10 * SECOND, goes_on), "the level was not raised");
    claim_nth(&mut cluster, 0, 9);
    recover_and_check(&mut cluster);
}

#[test]
fn a_node_that_restarts_between_the_two_steps_from_level_1_learns_that_no_settings_are_stored() {
    let mut cluster = cluster_of(Plan { releases: Releases::Mixed(5 * SECOND), ..quiet(1, 3, 3, 1) });
    while let Some(node) = old(&cluster).first() {
        restart(&mut cluster, *node);
    }
    let is_raised = |cluster: &Cluster, node| cluster.machine(node).levels().data() == FeatureLevel::NEWEST;
    assert!(cluster.run_until(20 * SECOND, |cluster| [N1, N2, N3].iter().any(|node| is_raised(cluster, *node))));
    let (ahead, behind): (Vec<_>, Vec<_>) = [N1, N2, N3].into_iter().partition(|node| is_raised(&cluster, *node));
    cluster.crash(behind[0]);

    restart(&mut cluster, ahead[0]);
    let knows = |cluster: &Cluster| cluster.machine(ahead[0]).host().and_then(|host| host.stored_settings()).is_some();
    assert!(cluster.run_until(20 * SECOND, knows), "the node admits nobody");
    assert_eq!(log_level(&cluster, ahead[0]), FeatureLevel::FIRST);
}

#[test]
fn a_node_learns_that_no_settings_are_stored_while_a_downgraded_node_leads_the_directory() {
    for seed in [7_302_200, 7_302_688] {
        assert_eq!(sim::run::run(Plan::of_seed(seed), false).failure, None, "seed {seed}");
    }
}
