//! Disks that fill up, fail, rot, and are replaced.

use crate::harness::*;
use paxos::{Incarnation, NodeId};
use sim::clock::{MS, SECOND};
use sim::disk::DiskSpeed;
use sim::plan::Plan;
use wire::{Change, Level};

/// Nodes n1 to n5; shard 1 begins at n1, n2 and n3.
fn five() -> sim::cluster::Cluster {
    cluster_of(Plan { players: 5, ..Plan::quiet(7, 5, 3, 1) })
}

fn incarnation(cluster: &sim::cluster::Cluster, node: NodeId) -> Incarnation {
    cluster.machine(node).incarnation()
}

#[test]
fn three_nodes_one_disk_full_claims_go_on_and_with_two_full_nothing_is_acknowledged_until_there_is_space() {
    let mut cluster = cluster(3);
    cluster.fill(N2);
    let first = field(&cluster, 0);
    must_claim(&mut cluster, 0, first);
    cluster.fill(N3);
    // The first thing that n3 is asked still fits into its reserve; from then on it knows that its disk is full, and is deaf.
    let second = field(&cluster, 1);
    must_claim(&mut cluster, 0, second);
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
fn three_nodes_a_node_that_dies_on_a_full_disk_starts_again_when_there_is_space_and_nothing_is_lost() {
    let mut cluster = cluster(3);
    let whose = name(&cluster, 0);
    let fields: Vec<_> = (0..4).map(|nth| field(&cluster, nth)).collect();
    cluster.fill(N2);
    for &field in &fields {
        must_claim(&mut cluster, 0, field);
    }
    cluster.crash(N2);
    cluster.start(N2);
    cluster.run_for(SECOND);
    let full = cluster.machine(N2).host().is_some_and(host::Host::is_disk_full);
    assert!(full, "it runs, and decides nothing");
    cluster.clear_space(N2);
    cluster.crash(N3);
    for field in fields {
        let op = read(&mut cluster, 1, field, Level::Strong, None);
        assert_eq!(owner(result(&mut cluster, 1, op, 10)), Some(whose));
    }
    recover_and_check(&mut cluster);
}

#[test]
fn three_nodes_a_sync_that_fails_ends_the_leader_which_acknowledges_nothing_any_more() {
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
fn three_nodes_a_bit_flipped_on_one_disk_is_damage_the_disk_is_replaced_and_its_node_votes_again() {
    let mut found_at_start = 0;
    for seed in 0..8 {
        let mut cluster = cluster_of(Plan { players: 3, checkpoint_bytes: 600, ..Plan::quiet(seed, 3, 3, 1) });
        for nth in 0..8 {
            let field = field(&cluster, nth);
            must_claim(&mut cluster, 0, field);
        }
        let before = incarnation(&cluster, N2);
        assert!((0..50).any(|_| cluster.corrupt(N2)), "there is something to rot");
        assert!(!cluster.corrupt(N3), "that would be one too many");
        cluster.crash(N2);
        cluster.start(N2);
        found_at_start += cluster.stats().damaged_starts;
        recover_and_check(&mut cluster);
        assert_ne!(incarnation(&cluster, N2), before);
        assert_eq!(cluster.stats().wipes, 1);
        let configuration = cluster.oracle().configuration(SHARD).expect("it has one");
        assert!(configuration.quorum.contains(N2) && configuration.incarnations[&N2] == incarnation(&cluster, N2));
    }
    assert!(found_at_start >= 3, "only {found_at_start} starts were refused");
}

#[test]
fn three_nodes_a_wiped_node_under_its_old_name_gives_nobody_its_vote_until_it_is_added_again() {
    wiped_and_added_again(cluster(3));
}

#[test]
fn three_nodes_a_wiped_node_of_a_later_configuration_gives_nobody_its_vote_until_it_is_added_again() {
    let mut cluster = cluster(3);
    // Now the shard's own log says which incarnation of n2's disk votes.
    add_again(&mut cluster, N3);
    wiped_and_added_again(cluster);
}

/// Removes a node, and makes it a voter again.
fn add_again(cluster: &mut sim::cluster::Cluster, node: NodeId) {
    change(cluster, SHARD, Change::Remove(node), |configuration| !configuration.contains(node));
    change(cluster, SHARD, Change::Add(node), |configuration| configuration.contains(node));
    change(cluster, SHARD, Change::Promote(node), |configuration| configuration.quorum.contains(node));
}

fn wiped_and_added_again(mut cluster: sim::cluster::Cluster) {
    let early = field(&cluster, 0);
    must_claim(&mut cluster, 0, early);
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
    assert!(!cluster.result(0, op).is_some_and(is_claimed), "n1 and a vote that does not count");
    assert_eq!(applied(&cluster, N1), before);
    cluster.start(N3);
    add_again(&mut cluster, N2);
    cluster.crash(N3);
    let last = field(&cluster, 2);
    must_claim(&mut cluster, 0, last);
    recover_and_check(&mut cluster);
}

#[test]
fn a_shard_that_has_moved_on_is_not_founded_again_by_two_of_its_first_nodes_on_empty_disks() {
    let mut cluster = five();
    let claimed = field(&cluster, 0);
    must_claim(&mut cluster, 0, claimed);
    replace(&mut cluster, SHARD, N1, NodeId(4));
    replace(&mut cluster, SHARD, N2, NodeId(5));
    for node in [N1, N2] {
        assert!(cluster.wipe(node), "the shard does not need it");
    }
    // These two nodes hear only each other.
    cluster.partition(&sim::network::Partition::Sides(vec![N1, N2]));
    for node in [N1, N2] {
        cluster.start(node);
    }
    cluster.run_for(10 * SECOND);
    assert_no_violation(&cluster);
    for node in [N1, N2] {
        assert!(!cluster.paxos(node, SHARD).is_some_and(paxos::Replica::is_leader), "{node} leads what it has lost");
    }
    cluster.heal();
    cluster.run_for(5 * SECOND);
    assert!([N1, N2].iter().all(|&node| cluster.paxos(node, SHARD).is_none()), "they have let go of it");
    let whose = name(&cluster, 0);
    let op = read(&mut cluster, 3, claimed, Level::Strong, None);
    assert_eq!(owner(result(&mut cluster, 3, op, 5)), Some(whose));
    recover_and_check(&mut cluster);
}

#[test]
fn a_node_added_again_on_an_empty_disk_and_then_removed_lets_go_of_the_shard() {
    let mut cluster = five();
    assert!(cluster.wipe(N2));
    cluster.start(N2);
    assert!(cluster.run_until(20 * SECOND, |cluster| cluster.pending_repair().is_none()), "the operator is at work");
    change(&mut cluster, SHARD, Change::Add(N2), |configuration| configuration.contains(N2));
    change(&mut cluster, SHARD, Change::Remove(N2), |configuration| !configuration.contains(N2));
    assert!(cluster.run_until(10 * SECOND, |cluster| cluster.paxos(N2, SHARD).is_none()), "it still holds the shard");
    recover_and_check(&mut cluster);
}

#[test]
fn a_node_that_joins_hears_from_nodes_whose_disks_were_replaced_since_it_met_them() {
    let mut cluster = cluster_of(Plan { players: 5, always_readd: true, ..Plan::quiet(7, 5, 3, 1) });
    let n4 = NodeId(4);
    let claimed = field(&cluster, 0);
    must_claim(&mut cluster, 0, claimed);
    // One node after the other gets an empty disk and is brought back; n4, which met the old disks, has no part in it.
    for node in [N1, N2, N3] {
        assert!(cluster.wipe(node), "{node} can be spared");
        cluster.start(node);
        // The operator repairs the loss, perhaps with n5.
        let done = |cluster: &sim::cluster::Cluster| cluster.pending_repair().is_none();
        assert!(cluster.run_until(60 * SECOND, done), "{:?}", cluster.pending_repair());
        let n5 = NodeId(5);
        if cluster.oracle().configuration(SHARD).is_some_and(|configuration| configuration.quorum.contains(n5)) {
            change(&mut cluster, SHARD, Change::Remove(node), |configuration| !configuration.contains(node));
            replace(&mut cluster, SHARD, n5, node);
        }
        assert!(cluster.oracle().configuration(SHARD).is_some_and(|configuration| !configuration.contains(n4)));
    }
    replace(&mut cluster, SHARD, N2, n4);
    let whose = name(&cluster, 0);
    let op = read(&mut cluster, 3, claimed, Level::Session, Some(n4));
    assert_eq!(owner(result(&mut cluster, 3, op, 5)), Some(whose));
    recover_and_check(&mut cluster);
}

#[test]
fn no_disk_is_replaced_that_a_change_under_way_is_about_to_count_on() {
    // A turn comes a little after what wakes it.
    let mut cluster = cluster_of(Plan { players: 3, turn_delay: 300, ..Plan::quiet(7, 3, 3, 1) });
    let claimed = field(&cluster, 0);
    must_claim(&mut cluster, 0, claimed);
    let leader = leader(&cluster).expect("claims are served");
    let others: Vec<NodeId> = [N1, N2, N3].into_iter().filter(|node| *node != leader).collect();
    assert!(cluster.can_lose_disk(others[1]), "either can be spared so far");
    cluster.ask_for(leader, SHARD, Change::Remove(others[0]));
    // Nothing of the change has been written or sent, yet the two voters that it leaves must already be spared.
    assert!(!cluster.wipe(others[1]), "with it, {leader} alone would be left of two voters");
    assert!(cluster.run_until(5 * SECOND, |cluster| {
        cluster.oracle().configuration(SHARD).is_some_and(|configuration| !configuration.contains(others[0]))
    }));
    assert!(!cluster.wipe(others[1]), "now neither");
    recover_and_check(&mut cluster);
}

#[test]
fn patience_begins_when_slow_disks_have_done_what_they_were_about() {
    let slow = DiskSpeed { sync: 10 * MS, jitter: 1, pages: 1_000 };
    let mut cluster = cluster_of(Plan { disks: vec![slow; 3], checkpoint_bytes: 1, ..Plan::quiet(7, 3, 3, 1) });
    let claimed = field(&cluster, 0);
    must_claim(&mut cluster, 0, claimed);
    let now = cluster.now();
    cluster.repair_all();
    let since = cluster.repaired_at().expect("all is mended");
    assert!(
        since.since(now) > 5 * SECOND,
        "a checkpoint of 10 s is being written, and {since} is not much after {now}"
    );
    cluster.run_to_end();
    assert_no_violation(&cluster);
}
