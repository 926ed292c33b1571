//! Cluster-wide operator errors: empty data directories, intruding nodes, divergent policies and racing orders.

use crate::harness::*;
use placement::ClusterPolicy;
use placement::directory::{Duty, Task};
use wire::{Directory, DirectoryAsk};

fn directory(cluster: &Cluster) -> &Directory {
    cluster.controller_replica().expect("there is a controller").state().directory()
}

/// A cluster whose nodes all know the cluster record.
fn recorded(nodes: u32, sabotage: Sabotage) -> Cluster {
    let mut cluster =
        managed_cluster_of(Plan { sabotage, ..Plan::quiet(7, nodes, 3, 1) }.with(|plan| plan.workload.players = 3));
    cluster.run_for(3 * SECOND);
    cluster
}

/// A field is claimed. Then all nodes start with empty data directories, and another player tries to claim it.
fn started_empty(sabotage: Sabotage) -> Cluster {
    let mut cluster = recorded(3, sabotage);
    let field = claim_nth(&mut cluster, 0, 0);
    assert!(cluster.unmount());
    cluster.run_for(12 * SECOND);
    claim(&mut cluster, 1, field);
    cluster.run_for(6 * SECOND);
    cluster
}

#[test]
fn all_nodes_start_with_empty_data_directories_and_found_no_second_world() {
    let mut cluster = started_empty(Sabotage::None);
    assert_eq!(leader(&cluster), None);
    cluster.mount();
    cluster.run_for(5 * SECOND);
    let field = field(&cluster, 0);
    assert_owner(&mut cluster, 2, field, 0, 10);
    recover_and_check(&mut cluster);
}

#[test]
fn a_second_world_founded_without_marks_is_detected() {
    assert!(started_empty(Sabotage::LostMarks).oracle().violation().is_some(), "the oracle missed the second world");
}

#[test]
fn intruders_are_refused_while_a_node_is_down_and_the_node_votes_again() {
    let mut cluster = recorded(3, Sabotage::None);
    cluster.crash(N3);
    for kind in 0..3 {
        cluster.intrude(N3, 300 + kind);
        claim_nth(&mut cluster, 0, usize::try_from(kind).unwrap());
    }
    assert_eq!(cluster.stats().intruders, 6);
    cluster.start(N3);
    cluster.run_for(2 * SECOND);
    cluster.crash(N2);
    claim_nth(&mut cluster, 0, 9);
    recover_and_check(&mut cluster);
}

#[test]
fn a_divergent_policy_in_the_controllers_file_has_no_effect() {
    let mut cluster = recorded(3, Sabotage::None);
    cluster.crash(N2);
    cluster.edit_policy(N2);
    cluster.start(N2);
    cluster.run_for(3 * SECOND);
    assert!(cluster.controller() == Some(N2) || cluster.transfer(SHARD, N2));
    cluster.run_for(15 * SECOND);
    assert_eq!(cluster.controller(), Some(N2));
    assert_eq!(configuration(&cluster, SHARD).quorum.voters().len(), 3);
    recover_and_check(&mut cluster);
}

#[test]
fn simultaneous_drains_of_all_nodes_leave_enough_in_service() {
    let mut cluster = recorded(5, Sabotage::None);
    let in_service = |cluster: &Cluster| -> Vec<NodeId> {
        let nodes = directory(cluster).nodes().iter();
        nodes.filter(|(_, listed)| listed.duty == Duty::Full).map(|(node, _)| *node).collect()
    };
    for _retry in 0..5 {
        for node in in_service(&cluster) {
            cluster.ask_directory(DirectoryAsk::Begin(Task::Drain(node)));
        }
        cluster.run_for(5 * SECOND);
    }
    assert_eq!(in_service(&cluster).len(), 3);
    assert_no_violation(&cluster);
}

#[test]
fn a_drain_races_with_a_policy_that_needs_the_node_and_only_the_first_is_applied() {
    let mut cluster = recorded(5, Sabotage::None);
    let policy =
        Box::new(ClusterPolicy { book: Some(Plan::quiet(7, 5, 3, 1).policies(Some(5))), ..ClusterPolicy::default() });
    cluster.ask_directory(DirectoryAsk::Begin(Task::Drain(N5)));
    for _retry in 0..2 {
        cluster.ask_directory(DirectoryAsk::ApplyPolicy { policy: policy.clone(), dry_run: false });
        cluster.run_for(SECOND);
    }
    assert_eq!(directory(&cluster).nodes()[&N5].duty, Duty::Nothing);
    assert_ne!(directory(&cluster).record().policy.book, policy.book);
}
