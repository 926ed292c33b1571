//! Disks rolled back to an older copy must be detected before their nodes vote.

use crate::harness::*;
use host::DiskDoubt;
use placement::directory::Task;
use wire::{Change, DirectoryAsk};
use world::FieldId;

/// Copies n3's disk. Then n2 and n3 give a field to player 1 while n1 is down. Finally n3 is rolled back, and only n1 and n3 run.
fn rolled_back_without_witness(sabotage: Sabotage) -> (Cluster, FieldId) {
    let mut cluster = cluster_of(Plan { sabotage, ..quiet(7, 3, 3, 1) });
    cluster.crash(N3);
    cluster.copy_disk(N3);
    cluster.start(N3);
    cluster.run_for(2 * SECOND);
    cluster.crash(N1);
    let field = claim_nth(&mut cluster, 1, 0);
    cluster.crash(N2);
    cluster.roll_back(&[N3]);
    cluster.start(N1);
    cluster.start(N3);
    cluster.run_for(5 * SECOND);
    (cluster, field)
}

#[test]
fn a_rolled_back_node_grants_no_field_twice_and_discards_its_disk() {
    let (mut cluster, field) = rolled_back_without_witness(Sabotage::None);
    let doubt = cluster.machine(N3).host().and_then(host::Host::doubt);
    assert!(matches!(doubt, Some(DiskDoubt::RolledBack { by: N1, .. })), "{doubt:?}");
    let late = claim(&mut cluster, 0, field);
    cluster.run_for(3 * SECOND);
    assert!(cluster.result(0, late).is_none_or(Result::is_err), "n1 is alone");
    cluster.start(N2);
    assert!(
        cluster.run_until(10 * SECOND, |cluster| cluster.stats().discarded_disks == 1),
        "n1 and n2 go on without it"
    );
    assert_owner(&mut cluster, 0, field, 1, 20);
    recover_and_check(&mut cluster);
}

#[test]
fn a_disk_from_before_a_split_is_kept_until_the_child_shard_is_served() {
    let mut cluster = managed_cluster(7, 5, 1);
    cluster.crash(N3);
    cluster.copy_disk(N3);
    cluster.start(N3);
    let child = split(&mut cluster, SHARD);
    replace(&mut cluster, child, N1, N4);
    replace(&mut cluster, child, N2, N5);

    cluster.roll_back(&[N3]);
    cluster.interceptor().frames(|from, to, _| drop_if(from >= N4 && to >= N4));
    cluster.run_for(5 * SECOND);
    cluster.start(N3);
    cluster.run_for(10 * SECOND);
    assert!(leader(&cluster).is_some());
    assert_eq!(cluster.stats().discarded_disks, 0);

    cluster.interceptor().clear();
    assert!(cluster.run_until(10 * SECOND, |cluster| cluster.stats().discarded_disks == 1));
    recover_and_check(&mut cluster);
}

#[test]
fn no_voter_is_removed_while_another_voters_disk_is_in_doubt() {
    let mut cluster = cluster_of(Plan::quiet(7, 4, 3, 1));
    let shard = cluster.directory_shard();
    let leader = leader(&cluster).expect("there is one");
    let others: Vec<NodeId> = voters(&cluster, shard).into_iter().filter(|voter| *voter != leader).collect();
    let outsider = (1..=4).map(NodeId).find(|node| !voters(&cluster, shard).contains(node)).expect("one of four");
    cluster.crash(others[0]);
    cluster.copy_disk(others[0]);
    cluster.start(others[0]);
    cluster.run_for(2 * SECOND);
    // The rolled-back node cannot decide about its disk until it has heard from this one.
    cluster.crash(outsider);
    cluster.roll_back(&[others[0]]);
    cluster.start(others[0]);
    cluster.run_for(2 * SECOND);
    assert!(cluster.machine(others[0]).host().and_then(host::Host::doubt).is_some());
    cluster.ask_for(leader, shard, Change::Remove(others[1]));
    cluster.run_for(2 * SECOND);
    assert_eq!(voters(&cluster, shard).len(), 3, "the leader would be alone");
    cluster.start(outsider);
    recover_and_check(&mut cluster);
}

#[test]
fn a_node_on_a_copied_disk_stops_waiting_for_a_peer_that_was_removed() {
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
fn a_cluster_moved_to_copies_of_its_disks_resumes_by_itself() {
    let mut cluster = cluster(3);
    let field = claim_nth(&mut cluster, 0, 0);
    for node in [N1, N2, N3] {
        cluster.crash(node);
        cluster.copy_disk(node);
    }
    cluster.roll_back(&[N1, N2, N3]);
    start_all(&mut cluster, [N1, N2, N3]);
    assert_owner(&mut cluster, 1, field, 0, 20);
    assert_eq!((cluster.stats().trusted, cluster.stats().discarded_disks), (3, 0));
    recover_and_check(&mut cluster);
}

#[test]
fn a_field_granted_twice_after_a_hidden_rollback_is_detected() {
    let (mut cluster, field) = rolled_back_without_witness(Sabotage::HiddenRollbacks);
    let late = claim(&mut cluster, 0, field);
    cluster.run_until(10 * SECOND, |cluster| cluster.result(0, late).is_some());
    cluster.start(N2);
    let seen = |cluster: &Cluster| cluster.oracle().violation().is_some();
    assert!(cluster.run_until(20 * SECOND, seen), "the oracle missed two owners of {field}");
}
