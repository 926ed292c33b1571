//! Pins and stored settings, with real elections and restarts. The controller's own tests cover the rules of balancing.

use crate::harness::*;
use paxos::NodeId;
use placement::{ShardId, StoredSettings};
use wire::controls::ControlAsk;
use wire::peer::PeerMessage;
use wire::{Change, DirectoryAsk};

fn closed() -> StoredSettings {
    StoredSettings([("accounts.registration".to_owned(), "\"closed\"".to_owned())].into())
}

fn close(cluster: &mut Cluster) {
    let base = StoredSettings::default();
    let changes = base.changes_to(&closed());
    order(cluster, DirectoryAsk::Control(Box::new(ControlAsk::Settings { base, changes })));
    cluster.run_for(2 * SECOND);
}

fn settings(cluster: &Cluster, node: NodeId) -> Option<&StoredSettings> {
    cluster.machine(node).host()?.stored_settings()
}

/// The settings with which `node` first admits players.
fn first_settings(cluster: &mut Cluster, node: NodeId) -> StoredSettings {
    assert!(cluster.run_until(10 * SECOND, |cluster| settings(cluster, node).is_some()), "{node} admits nobody");
    settings(cluster, node).cloned().unwrap_or_default()
}

#[test]
fn a_node_that_was_down_admits_nobody_before_it_has_the_new_settings() {
    let mut cluster = managed_cluster(1, 3, 4);
    cluster.crash(N3);
    close(&mut cluster);
    assert_eq!(settings(&cluster, N2), Some(&closed()));

    cluster.start(N3);
    assert_eq!(first_settings(&mut cluster, N3), closed());
    recover_and_check(&mut cluster);
}

#[test]
fn node_that_connects_late_still_waits_for_the_new_settings() {
    let mut cluster = managed_cluster(1, 3, 4);
    cluster.crash(N3);
    close(&mut cluster);

    cluster.interceptor().frames(|_, to, _| drop_if(to == N3));
    cluster.start(N3);
    cluster.run_for(4 * SECOND);
    let has_settings = |message: &PeerMessage| matches!(message, PeerMessage::Roster(_) | PeerMessage::RosterCheck(_));
    cluster.interceptor().frames(move |_, to, frame| drop_if(to == N3 && frame.messages.iter().any(has_settings)));
    assert!(!cluster.run_until(3 * SECOND, |cluster| settings(cluster, N3).is_some()));

    cluster.interceptor().clear();
    assert_eq!(first_settings(&mut cluster, N3), closed());
    recover_and_check(&mut cluster);
}

#[test]
fn controller_leaves_a_cut_link_and_its_settings_reach_both_ends() {
    let mut cluster = managed_cluster(1, 3, 8);
    let first = cluster.leader(SHARD).expect("it is led");
    let hub = if first == N1 { N2 } else { N1 };
    cluster.partition(&Partition::Star(hub));
    assert!(cluster.run_until(8 * SECOND, |cluster| cluster.leader(SHARD) == Some(hub)));
    assert!(!cluster.run_until(60 * SECOND, |cluster| cluster.leader(SHARD) != Some(hub)), "balancing has moved it");

    close(&mut cluster);
    assert_eq!([N1, N2, N3].map(|node| settings(&cluster, node)), [Some(&closed()); 3]);
    recover_and_check(&mut cluster);
}

#[test]
fn settings_reach_a_node_whose_disk_hangs() {
    let mut cluster = managed_cluster(1, 3, 4);
    cluster.stall(N3, 30 * SECOND);
    claim_many(&mut cluster, 40);
    cluster.run_for(10 * SECOND);

    close(&mut cluster);
    assert_eq!(settings(&cluster, N3), Some(&closed()));
    recover_and_check(&mut cluster);
}

#[test]
fn without_the_directory_a_stale_node_gets_the_settings_from_a_peer() {
    let mut cluster = managed_cluster(2, 5, 4);
    let directory = voters(&cluster, SHARD);
    let others: Vec<NodeId> = [N1, N2, N3, N4, N5].into_iter().filter(|node| !directory.contains(node)).collect();
    cluster.crash(others[1]);
    close(&mut cluster);

    crash_all(&mut cluster, directory.iter().copied().chain([others[0]]));
    start_all(&mut cluster, others.clone());
    assert_eq!(first_settings(&mut cluster, others[1]), closed());
    assert_eq!(first_settings(&mut cluster, others[0]), closed());
    recover_and_check(&mut cluster);
}

#[test]
fn a_node_with_an_empty_disk_admits_nobody_until_it_has_met_the_cluster() {
    let mut cluster = managed_cluster(4, 3, 4);
    close(&mut cluster);
    assert!(cluster.wipe(N3));
    crash_all(&mut cluster, [N1, N2, N3]);
    cluster.start(N3);
    cluster.run_for(15 * SECOND);
    assert_eq!(settings(&cluster, N3), None);

    start_all(&mut cluster, [N1, N2]);
    assert_eq!(first_settings(&mut cluster, N3), closed());
    recover_and_check(&mut cluster);
}

#[test]
fn a_transfer_pins_its_shard_alone_and_the_pin_does_not_keep_it_on_a_lost_node() {
    let mut cluster = managed_cluster_of(quiet(3, 4, 3, 8).with(|plan| plan.policy.replace_after_s = 20));
    let shard = ShardId(2);
    let from = cluster.leader(shard).unwrap();
    let to = voters(&cluster, shard).into_iter().find(|node| *node != from).unwrap();
    cluster.ask_for(from, shard, Change::Lead(to));
    cluster.run_for(30 * SECOND);

    let directory = cluster.controller_replica().unwrap().state().directory();
    assert!(directory.pinned().iter().eq([&shard]) && !directory.is_balancing_suspended());
    assert_eq!(cluster.leader(shard), Some(to));

    cluster.crash(to);
    let is_replaced = |cluster: &Cluster| cluster.leader(shard).is_some() && !voters(cluster, shard).contains(&to);
    assert!(cluster.run_until(60 * SECOND, is_replaced));
    recover_and_check(&mut cluster);
}
