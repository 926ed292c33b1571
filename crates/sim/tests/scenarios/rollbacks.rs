//! Disks that were set back to an older copy.

use crate::harness::*;
use host::Doubt;
use paxos::NodeId;
use placement::directory::Task;
use sim::clock::SECOND;
use sim::cluster::Cluster;
use sim::plan::Plan;
use sim::sabotage::Sabotage;
use wire::{Change, DirectoryAsk, Level};
use world::FieldId;

/// Copies the disk of n3, which then gives a field to player 1 together with n2, while n1 is off. Then the copy is put
/// back, and only n1 and n3 are on.
fn without_the_one_that_knows(sabotage: Sabotage) -> (Cluster, FieldId) {
    let mut cluster = cluster_of(Plan { players: 3, sabotage, ..Plan::quiet(7, 3, 3, 1) });
    cluster.crash(N3);
    cluster.copy_disk(N3);
    cluster.start(N3);
    cluster.run_for(2 * SECOND);
    cluster.crash(N1);
    let field = field(&cluster, 0);
    must_claim(&mut cluster, 1, field);
    cluster.crash(N2);
    cluster.roll_back(&[N3]);
    cluster.start(N1);
    cluster.start(N3);
    cluster.run_for(5 * SECOND);
    (cluster, field)
}

#[test]
fn three_nodes_one_set_back_to_an_older_copy_gives_no_field_away_twice_and_comes_back_with_an_empty_disk() {
    let (mut cluster, field) = without_the_one_that_knows(Sabotage::None);
    let doubt = cluster.machine(N3).host().and_then(host::Host::doubt);
    assert!(matches!(doubt, Some(Doubt::SetBack { by: N1, .. })), "{doubt:?}");
    let late = claim(&mut cluster, 0, field);
    cluster.run_for(3 * SECOND);
    assert!(cluster.result(0, late).is_none_or(Result::is_err), "n1 is alone");
    cluster.start(N2);
    assert!(
        cluster.run_until(10 * SECOND, |cluster| cluster.stats().discarded_disks == 1),
        "n1 and n2 go on without it"
    );
    let op = read(&mut cluster, 0, field, Level::Strong, None);
    assert_eq!(owner(result(&mut cluster, 0, op, 20)), Some(name(&cluster, 1)));
    recover_and_check(&mut cluster);
}

#[test]
fn four_nodes_no_voter_leaves_while_the_disk_of_another_is_in_doubt() {
    let mut cluster = cluster_of(Plan::quiet(7, 4, 3, 1));
    let shard = home(&cluster);
    let voters =
        |cluster: &Cluster| cluster.oracle().configuration(shard).expect("it has one").quorum.voters().to_vec();
    let leader = leader(&cluster).expect("it has one");
    let others: Vec<NodeId> = voters(&cluster).into_iter().filter(|voter| *voter != leader).collect();
    let outsider = (1..=4).map(NodeId).find(|node| !voters(&cluster).contains(node)).expect("one of four");
    cluster.crash(others[0]);
    cluster.copy_disk(others[0]);
    cluster.start(others[0]);
    cluster.run_for(2 * SECOND);
    // It has to wait for the word of this one before it can be given up.
    cluster.crash(outsider);
    cluster.roll_back(&[others[0]]);
    cluster.start(others[0]);
    cluster.run_for(2 * SECOND);
    assert!(cluster.machine(others[0]).host().and_then(host::Host::doubt).is_some());
    cluster.ask_for(leader, shard, Change::Remove(others[1]));
    cluster.run_for(2 * SECOND);
    assert_eq!(voters(&cluster).len(), 3, "the leader would be alone");
    cluster.start(outsider);
    recover_and_check(&mut cluster);
}

#[test]
fn five_nodes_one_moved_to_another_disk_hears_that_a_node_whose_word_it_waits_for_was_removed() {
    let mut cluster = managed_cluster(7, 5, 4);
    cluster.crash(N3);
    cluster.copy_disk(N3);
    cluster.roll_back(&[N3]);
    order(&mut cluster, DirectoryAsk::Begin(Task::Remove(N1)));
    let is_gone = |cluster: &Cluster| cluster.machine(N1).host().is_none();
    assert!(cluster.run_until(60 * SECOND, is_gone), "n1 is still there");
    cluster.start(N3);
    assert!(cluster.run_until(20 * SECOND, |cluster| cluster.stats().trusted == 1), "n3 waits for n1");
    recover_and_check(&mut cluster);
}

#[test]
fn three_nodes_all_moved_to_other_disks_go_on_by_themselves() {
    let mut cluster = cluster(3);
    let field = field(&cluster, 0);
    must_claim(&mut cluster, 0, field);
    for node in [N1, N2, N3] {
        cluster.crash(node);
        cluster.copy_disk(node);
    }
    cluster.roll_back(&[N1, N2, N3]);
    for node in [N1, N2, N3] {
        cluster.start(node);
    }
    let op = read(&mut cluster, 1, field, Level::Strong, None);
    assert_eq!(owner(result(&mut cluster, 1, op, 20)), Some(name(&cluster, 0)));
    assert_eq!((cluster.stats().trusted, cluster.stats().discarded_disks), (3, 0));
    recover_and_check(&mut cluster);
}

#[test]
fn a_field_given_away_twice_by_a_disk_that_was_set_back_is_seen() {
    let (mut cluster, field) = without_the_one_that_knows(Sabotage::HiddenRollbacks);
    let late = claim(&mut cluster, 0, field);
    cluster.run_until(10 * SECOND, |cluster| cluster.result(0, late).is_some());
    cluster.start(N2);
    let seen = |cluster: &Cluster| cluster.oracle().violation().is_some();
    assert!(cluster.run_until(20 * SECOND, seen), "nobody objects to two owners of {field}");
}
