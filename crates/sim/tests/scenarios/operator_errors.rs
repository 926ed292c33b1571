//! Operators' mistakes that concern the whole cluster.

use crate::harness::*;
use paxos::NodeId;
use placement::ClusterPolicy;
use placement::directory::{Duty, Task};
use sim::clock::SECOND;
use sim::cluster::Cluster;
use sim::plan::Plan;
use sim::sabotage::Sabotage;
use wire::{Directory, DirectoryAsk, Level};

fn directory(cluster: &Cluster) -> &Directory {
    let host = cluster.machine(controller(cluster).expect("a steward")).host().expect("it runs");
    host.replica(home(cluster)).expect("it leads").state().directory()
}

/// A cluster whose nodes all know the cluster record.
fn recorded(nodes: u32, sabotage: Sabotage) -> Cluster {
    let mut cluster = managed_cluster_of(Plan { players: 3, sabotage, ..Plan::quiet(7, nodes, 3, 1) });
    cluster.run_for(3 * SECOND);
    cluster
}

/// A field is claimed. Then all nodes start with empty data directories, and another player tries to claim it.
fn started_empty(sabotage: Sabotage) -> Cluster {
    let mut cluster = recorded(3, sabotage);
    let field = field(&cluster, 0);
    must_claim(&mut cluster, 0, field);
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
    let op = read(&mut cluster, 2, field, Level::Strong, None);
    assert_eq!(owner(result(&mut cluster, 2, op, 10)), Some(name(&cluster, 0)));
    recover_and_check(&mut cluster);
}

#[test]
fn a_second_world_is_seen_if_nodes_leave_no_mark() {
    assert!(started_empty(Sabotage::LostMarks).oracle().violation().is_some(), "nobody objects to a second world");
}

#[test]
fn a_twin_a_stray_and_a_node_of_another_world_call_while_a_node_is_down_and_it_votes_again() {
    let mut cluster = recorded(3, Sabotage::None);
    cluster.crash(N3);
    for kind in 0..3 {
        cluster.intrude(N3, 300 + kind);
        let field = field(&cluster, usize::try_from(kind).unwrap());
        must_claim(&mut cluster, 0, field);
    }
    assert_eq!(cluster.stats().intruders, 6);
    cluster.start(N3);
    cluster.run_for(2 * SECOND);
    cluster.crash(N2);
    let field = field(&cluster, 9);
    must_claim(&mut cluster, 0, field);
    recover_and_check(&mut cluster);
}

#[test]
fn the_stewards_file_asks_for_one_replica_and_the_shard_keeps_three() {
    let mut cluster = recorded(3, Sabotage::None);
    cluster.crash(N2);
    cluster.edit_policy(N2);
    cluster.start(N2);
    cluster.run_for(3 * SECOND);
    assert!(controller(&cluster) == Some(N2) || cluster.transfer(SHARD, N2));
    cluster.run_for(15 * SECOND);
    assert_eq!(controller(&cluster), Some(N2));
    assert_eq!(cluster.oracle().configuration(SHARD).unwrap().quorum.voters().len(), 3);
    recover_and_check(&mut cluster);
}

#[test]
fn all_five_nodes_are_drained_at_the_same_moment_and_the_orders_are_judged_one_after_the_other() {
    let mut cluster = recorded(5, Sabotage::None);
    let in_service = |cluster: &Cluster| -> Vec<NodeId> {
        directory(cluster)
            .nodes()
            .iter()
            .filter(|(_, listed)| listed.duty == Duty::Full)
            .map(|(node, _)| *node)
            .collect()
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
        Box::new(ClusterPolicy { book: Some(Plan::quiet(7, 5, 3, 1).policies(Some(5))), replace_after_s: None });
    cluster.ask_directory(DirectoryAsk::Begin(Task::Drain(NodeId(5))));
    for _retry in 0..2 {
        cluster.ask_directory(DirectoryAsk::ApplyPolicy { policy: policy.clone(), dry_run: false });
        cluster.run_for(SECOND);
    }
    assert_eq!(directory(&cluster).nodes()[&NodeId(5)].duty, Duty::Nothing);
    assert_ne!(directory(&cluster).record().policy.book, policy.book);
}
