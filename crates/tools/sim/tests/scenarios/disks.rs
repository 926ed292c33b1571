//! Disks that fill up, fail, corrupt data, and are replaced.

use crate::harness::*;
use paxos::Incarnation;
use sim::disk::DiskSpeed;
use wire::Change;

/// Nodes n1 to n5; shard 1 begins at n1, n2 and n3.
fn five() -> Cluster {
    cluster_of(quiet(7, 5, 3, 1))
}

fn incarnation(cluster: &Cluster, node: NodeId) -> Incarnation {
    cluster.machine(node).incarnation()
}

#[test]
fn one_full_disk_is_tolerated_and_two_block_claims_until_there_is_space() {
    let mut cluster = cluster(3);
    cluster.fill(N2);
    claim_nth(&mut cluster, 0, 0);
    // A spare voter writes late, and only then notices its disk.
    cluster.run_for(100 * MS);
    cluster.fill(N3);
    // The first write of n3 still fits into its reserve. After that it knows that its disk is full, and stops voting.
    claim_nth(&mut cluster, 0, 1);
    let before = applied(&cluster, N1);
    let third = field(&cluster, 2);
    let op = claim(&mut cluster, 0, third);
    cluster.run_for(3 * SECOND);
    assert_no_violation(&cluster);
    assert_eq!((cluster.result(0, op), applied(&cluster, N1)), (None, before), "one disk of three took it");
    cluster.clear_space(N2);
    cluster.clear_space(N3);
    assert!(is_claimed(&result(&mut cluster, 0, op, 10)));
    recover_and_check(&mut cluster);
}

#[test]
fn a_node_restarts_on_a_full_disk_and_catches_up_when_there_is_space() {
    let mut cluster = cluster(3);
    let fields: Vec<_> = (0..4).map(|nth| field(&cluster, nth)).collect();
    cluster.fill(N2);
    for &field in &fields {
        must_claim(&mut cluster, 0, field);
    }
    restart(&mut cluster, N2);
    cluster.run_for(SECOND);
    let full = cluster.machine(N2).host().is_some_and(host::Host::is_disk_full);
    assert!(full, "n2 does not know that its disk is full");
    cluster.clear_space(N2);
    cluster.crash(N3);
    for field in fields {
        assert_owner(&mut cluster, 1, field, 0, 10);
    }
    recover_and_check(&mut cluster);
}

#[test]
fn a_failed_sync_stops_the_leader_and_the_others_take_over() {
    let mut cluster = cluster(3);
    cluster.fail_sync(N1);
    let claimed = field(&cluster, 0);
    let op = claim(&mut cluster, 0, claimed);
    assert!(cluster.run_until(SECOND, |cluster| cluster.machine(N1).host().is_none()));
    assert_eq!(cluster.stats().failed_syncs, 1);
    let answer = result(&mut cluster, 0, op, 10);
    assert!(is_claimed(&answer) && leader(&cluster) != Some(N1), "the others go on: {answer:?}");
    cluster.start(N1);
    recover_and_check(&mut cluster);
    assert!(applied(&cluster, N1) > paxos::Slot::ZERO, "it is back");
}

#[test]
fn a_corrupt_disk_is_replaced_and_its_node_votes_again() {
    let mut found_at_start = 0;
    for seed in 0..8 {
        let mut cluster = cluster_of(quiet(seed, 3, 3, 1).with(|plan| plan.settings.checkpoint_bytes = 600));
        claim_many(&mut cluster, 8);
        let before = incarnation(&cluster, N2);
        assert!((0..50).any(|_| cluster.corrupt(N2)), "there is data to corrupt");
        assert!(!cluster.corrupt(N3), "the shard cannot lose a second disk");
        restart(&mut cluster, N2);
        found_at_start += cluster.stats().damaged_starts;
        recover_and_check(&mut cluster);
        assert_ne!(incarnation(&cluster, N2), before);
        assert_eq!(cluster.stats().wipes, 1);
        let configuration = configuration(&cluster, SHARD);
        assert!(configuration.quorum.contains(N2) && configuration.incarnations[&N2] == incarnation(&cluster, N2));
    }
    assert!(found_at_start >= 3, "only {found_at_start} starts were refused");
}

#[test]
fn a_wiped_node_does_not_vote_until_it_is_added_again() {
    wiped_and_added_again(cluster(3));
}

#[test]
fn a_wiped_node_of_a_later_configuration_does_not_vote_until_it_is_added_again() {
    let mut cluster = cluster(3);
    // Now the shard's own log says which incarnation of n2's disk votes.
    add_again(&mut cluster, N3);
    wiped_and_added_again(cluster);
}

/// Removes a node, and makes it a voter again.
fn add_again(cluster: &mut Cluster, node: NodeId) {
    remove(cluster, node);
    add(cluster, node);
    promote(cluster, node);
}

fn wiped_and_added_again(mut cluster: Cluster) {
    claim_nth(&mut cluster, 0, 0);
    // Nobody repairs the loss, since the operator is not told of it.
    cluster.crash(N2);
    cluster.machine_mut(N2).replace_disk();
    cluster.start(N2);
    cluster.run_for(2 * SECOND);
    assert_no_violation(&cluster);
    cluster.crash(N3);
    let before = applied(&cluster, N1);
    let late = field(&cluster, 1);
    let op = claim(&mut cluster, 0, late);
    cluster.run_for(8 * SECOND);
    assert_no_violation(&cluster);
    assert!(!cluster.result(0, op).is_some_and(is_claimed), "the wiped node's vote was counted");
    assert_eq!(applied(&cluster, N1), before);
    cluster.start(N3);
    add_again(&mut cluster, N2);
    cluster.crash(N3);
    claim_nth(&mut cluster, 0, 2);
    recover_and_check(&mut cluster);
}

#[test]
fn two_wiped_founders_do_not_refound_a_shard_that_has_moved() {
    let mut cluster = five();
    let claimed = claim_nth(&mut cluster, 0, 0);
    replace(&mut cluster, SHARD, N1, N4);
    replace(&mut cluster, SHARD, N2, N5);
    for node in [N1, N2] {
        assert!(cluster.wipe(node), "the shard does not need it");
    }
    // These two nodes hear only each other.
    cluster.partition(&Partition::Sides(vec![N1, N2]));
    start_all(&mut cluster, [N1, N2]);
    cluster.run_for(10 * SECOND);
    assert_no_violation(&cluster);
    for node in [N1, N2] {
        assert!(!cluster.paxos(node, SHARD).is_some_and(paxos::Replica::is_leader), "{node} leads what it has lost");
    }
    cluster.heal();
    cluster.run_for(5 * SECOND);
    assert!([N1, N2].iter().all(|&node| cluster.paxos(node, SHARD).is_none()), "they keep their replicas");
    assert_owner(&mut cluster, 3, claimed, 0, 5);
    recover_and_check(&mut cluster);
}

#[test]
fn a_wiped_node_that_is_added_and_removed_again_drops_its_replica() {
    let mut cluster = five();
    assert!(cluster.wipe(N2));
    cluster.start(N2);
    assert!(
        cluster.run_until(20 * SECOND, |cluster| cluster.pending_repair().is_none()),
        "the operator has not finished"
    );
    add(&mut cluster, N2);
    remove(&mut cluster, N2);
    assert!(cluster.run_until(10 * SECOND, |cluster| cluster.paxos(N2, SHARD).is_none()), "it still holds the shard");
    recover_and_check(&mut cluster);
}

#[test]
fn a_joining_node_accepts_peers_whose_disks_were_replaced_since_it_met_them() {
    let mut cluster = cluster_of(Plan { always_readd: true, ..quiet(7, 5, 3, 1) });
    let claimed = claim_nth(&mut cluster, 0, 0);
    // One node after the other gets an empty disk and is brought back; n4, which met the old disks, has no part in it.
    for node in [N1, N2, N3] {
        assert!(cluster.wipe(node), "{node} can be spared");
        cluster.start(node);
        // The operator repairs the loss, perhaps with n5.
        let done = |cluster: &Cluster| cluster.pending_repair().is_none();
        assert!(cluster.run_until(60 * SECOND, done), "{:?}", cluster.pending_repair());
        if cluster.oracle().configuration(SHARD).is_some_and(|configuration| configuration.quorum.contains(N5)) {
            remove(&mut cluster, node);
            replace(&mut cluster, SHARD, N5, node);
        }
        assert!(!configuration(&cluster, SHARD).contains(N4));
    }
    replace(&mut cluster, SHARD, N2, N4);
    let whose = name(&cluster, 0);
    let op = read(&mut cluster, 3, claimed, Level::Session, Some(N4));
    assert_eq!(owner(result(&mut cluster, 3, op, 5)), Some(whose));
    recover_and_check(&mut cluster);
}

#[test]
fn the_simulator_wipes_no_disk_that_a_pending_configuration_change_needs() {
    // Turns are delayed, so that the change is still unwritten below.
    let mut cluster = cluster_of(quiet(7, 3, 3, 1).with(|plan| plan.settings.turn_delay = Micros(300)));
    claim_nth(&mut cluster, 0, 0);
    let leader = leader(&cluster).expect("claims are served");
    let others: Vec<NodeId> = [N1, N2, N3].into_iter().filter(|node| *node != leader).collect();
    assert!(cluster.can_lose_disk(others[1]), "either can be spared so far");
    cluster.ask_for(leader, SHARD, Change::Remove(others[0]));
    // The change is neither written nor sent yet, but the two remaining voters are already indispensable.
    assert!(!cluster.wipe(others[1]), "with it, {leader} alone would be left of two voters");
    assert!(cluster.run_until(5 * SECOND, |cluster| { !configuration(cluster, SHARD).contains(others[0]) }));
    assert!(!cluster.wipe(others[1]), "the shard needs both remaining voters");
    recover_and_check(&mut cluster);
}

#[test]
fn the_recovery_time_out_starts_when_slow_disks_have_finished_their_jobs() {
    let slow = DiskSpeed { sync: 10 * MS, jitter: Micros(1), pages: 1_000 };
    let mut cluster = cluster_of(
        Plan { disks: vec![slow; 3], ..Plan::quiet(7, 3, 3, 1) }.with(|plan| plan.settings.checkpoint_bytes = 1),
    );
    claim_nth(&mut cluster, 0, 0);
    let now = cluster.now();
    cluster.repair_all();
    let since = cluster.repaired_at().expect("all faults are repaired");
    assert!(since.since(now) > 5 * SECOND, "{since} is too soon after {now} for a checkpoint of 10 s");
    cluster.run_to_end();
    assert_no_violation(&cluster);
}
