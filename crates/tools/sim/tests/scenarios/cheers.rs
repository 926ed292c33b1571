//! Cheers in regions that are cut off, through lost answers and dead nodes, and across splits and removals.

use crate::harness::*;
use client_proto::{OpId, Success};
use placement::directory::Task;
use sim::oracle::PlayerNo;
use sim::player::Operation;
use std::cell::OnceCell;
use std::rc::Rc;
use wire::peer::{Frame, PeerMessage};
use wire::{AnswerBody, Cheered, DirectoryAsk, Durability};
use world::{FieldId, Rect};

fn receipt(cluster: &mut Cluster, player: PlayerNo, op: OpId) -> Cheered {
    match result(cluster, player, op, 20) {
        Ok(Success::Cheered(cheered)) => cheered,
        other => panic!("{other:?}"),
    }
}

fn cheer(cluster: &mut Cluster, player: PlayerNo, field: FieldId) -> Cheered {
    let op = begin(cluster, player, Operation::Cheer(field));
    receipt(cluster, player, op)
}

/// The count that `player` reads.
fn count(cluster: &mut Cluster, player: PlayerNo, field: FieldId, level: Level, from: Option<NodeId>) -> u32 {
    let op = begin(cluster, player, Operation::ReadCheers(Rect::new(field, 1, 1).expect("one field"), level, from));
    result(cluster, player, op, 20).expect("the read is answered");
    cluster.players()[player].details(op).expect("it has ended").cheers.of(field)
}

/// Heals the cluster, runs the final checks, and asserts the count of `field`.
#[track_caller]
fn assert_final_count(cluster: &mut Cluster, field: FieldId, expected: u32) {
    recover_and_check(cluster);
    assert_eq!(count(cluster, 0, field, Level::Strong, None), expected);
}

fn cut_off(cluster: &mut Cluster, nodes: &[NodeId]) {
    cluster.partition(&Partition::Sides(nodes.to_vec()));
    cluster.run_for(3 * SECOND);
}

fn drop_cheers(_: NodeId, _: NodeId, frame: &Frame) -> Delivery {
    drop_if(frame.messages.iter().any(|message| matches!(message, PeerMessage::Cheer(_))))
}

#[test]
fn a_healthy_cluster_decides_a_cheer_once_and_writes_no_outbox() {
    let mut cluster = managed_cluster(7, 3, 1);
    let field = field(&cluster, 0);
    let receipts = [1, 2, 1].map(|player| {
        // For a second, a node answers a repeat with the count of the first receipt.
        cluster.run_for(2 * SECOND);
        cheer(&mut cluster, player, field)
    });
    assert!(receipts.iter().all(|cheered| cheered.durability.decided_at().is_some()), "{receipts:?}");
    assert_eq!(receipts.map(|cheered| cheered.cheers), [1, 2, 2]);
    assert_final_count(&mut cluster, field, 2);
    assert_eq!(cluster.stats().outbox_writes, 0);
}

#[test]
fn a_region_that_is_cut_off_for_an_hour_shows_its_own_cheers_and_converges() {
    let mut cluster = managed_cluster(7, 3, 1);
    let field = field(&cluster, 0);
    cut_off(&mut cluster, &[N3]);
    assert_eq!(cheer(&mut cluster, 2, field).durability, Durability::OneDisk(N3));
    cheer(&mut cluster, 0, field);
    cheer(&mut cluster, 1, field);
    cluster.run_for(3_600 * SECOND);
    assert_eq!(count(&mut cluster, 2, field, Level::Eventual, Some(N3)), 1);
    assert_eq!(count(&mut cluster, 0, field, Level::Strong, None), 2);
    assert_final_count(&mut cluster, field, 3);
    assert_eq!(count(&mut cluster, 2, field, Level::Eventual, Some(N3)), 3);
}

#[test]
fn a_cheer_whose_answer_is_lost_is_repeated_at_another_node_and_counts_once() {
    let mut cluster = managed_cluster(7, 3, 1);
    let field = field(&cluster, 0);
    let first = Rc::new(OnceCell::new());
    let silenced = Rc::clone(&first);
    cluster.interceptor().answers(move |node, _, answers| {
        let is_receipt = answers.iter().any(|answer| matches!(answer.body, AnswerBody::Cheered(_)));
        drop_if(is_receipt && *silenced.get_or_init(|| node) == node)
    });
    let cheered = cheer(&mut cluster, 1, field);
    assert!(cheered.cheers == 1 && first.get().is_some_and(|node| *node != cheered.node), "{first:?}, {cheered:?}");
    assert_final_count(&mut cluster, field, 1);
}

#[test]
fn a_cheer_on_one_disk_survives_a_crash_of_its_node() {
    let mut cluster = managed_cluster(7, 3, 1);
    let field = field(&cluster, 0);
    cut_off(&mut cluster, &[N3]);
    assert_eq!(cheer(&mut cluster, 2, field).durability, Durability::OneDisk(N3));
    cluster.crash(N3);
    assert_final_count(&mut cluster, field, 1);
}

#[test]
fn a_cheer_on_two_disks_survives_the_loss_of_either() {
    for lost in [N4, N5] {
        let mut cluster = managed_cluster_of(quiet(7, 5, 5, 1));
        let field = field(&cluster, 0);
        cut_off(&mut cluster, &[N4, N5]);
        let mut disks = cheer(&mut cluster, 4, field).durability.disks();
        disks.sort_unstable();
        assert_eq!(disks, [N4, N5]);
        assert!(cluster.wipe(lost));
        assert_final_count(&mut cluster, field, 1);
    }
}

#[test]
fn a_node_with_a_full_disk_that_is_cut_off_promises_nothing() {
    let mut cluster = managed_cluster(7, 3, 1);
    let field = field(&cluster, 0);
    cut_off(&mut cluster, &[N3]);
    cluster.fill(N3);
    let op = begin(&mut cluster, 2, Operation::Cheer(field));
    let refused = result(&mut cluster, 2, op, 20);
    assert!(refused.is_err(), "{refused:?}");
    recover_and_check(&mut cluster);
}

#[test]
fn a_cheer_whose_leader_is_deposed_after_proposing_it_counts_once() {
    let mut cluster = managed_cluster(7, 3, 1);
    let field = field(&cluster, 0);
    cluster.interceptor().frames(|from, to, _| drop_if(from == N1 || to == N1));
    assert_eq!(cheer(&mut cluster, 0, field).durability, Durability::OneDisk(N1));
    assert!(cluster.run_until(10 * SECOND, |cluster| leader(cluster).is_some_and(|node| node != N1)));
    assert_final_count(&mut cluster, field, 1);
}

#[test]
fn held_cheers_find_their_shards_after_a_split_and_stay_through_a_merge() {
    let mut cluster = managed_cluster(7, 3, 1);
    let fields: Vec<FieldId> = (0..8).map(|nth| field(&cluster, nth)).collect();
    cut_off(&mut cluster, &[N3]);
    for &field in &fields {
        cheer(&mut cluster, 0, field);
        assert_eq!(cheer(&mut cluster, 2, field).durability, Durability::OneDisk(N3));
    }
    cluster.interceptor().frames(drop_cheers);
    cluster.heal();
    let child = split(&mut cluster, SHARD);
    assert!(fields.iter().any(|field| shard_of(&cluster, *field) == child), "no cheer has moved");
    assert_eq!(cluster.machine(N3).stored_cheers().len(), fields.len());
    cluster.interceptor().clear();
    cluster.run_for(2 * SECOND);
    assert!(cluster.machine(N3).stored_cheers().is_empty());
    merge(&mut cluster, child);
    recover_and_check(&mut cluster);
    for field in fields {
        assert_eq!(count(&mut cluster, 0, field, Level::Strong, None), 2, "{field}");
    }
}

#[test]
fn the_removal_of_a_live_node_waits_for_its_outbox_through_a_change_of_controller() {
    let mut cluster = managed_cluster(7, 5, 4);
    let node = if cluster.controller() == Some(N4) { N5 } else { N4 };
    let field = field(&cluster, 0);
    cluster.interceptor().frames(drop_cheers);
    cut_off(&mut cluster, &[node]);
    assert_eq!(cheer(&mut cluster, node.0 as usize - 1, field).durability, Durability::OneDisk(node));
    cluster.heal();
    cluster.run_for(3 * SECOND);
    order(&mut cluster, DirectoryAsk::Begin(Task::Remove(node)));
    let has_no_replica = |cluster: &Cluster| cluster.machine(node).host().is_some_and(|it| it.replicas().count() == 0);
    assert!(cluster.run_until(60 * SECOND, has_no_replica), "{node} is not drained");
    cluster.run_for(10 * SECOND);
    let controller = cluster.controller().expect("there is one");
    // The next controller misses the node's first answers to its polls.
    let mut reports = 0;
    cluster.interceptor().frames(move |from, to, frame| {
        let is_report = from == node && frame.messages.iter().any(|it| matches!(it, PeerMessage::StatusReport(_)));
        reports += u32::from(is_report);
        if is_report && reports <= 2 { Delivery::Drop } else { drop_cheers(from, to, frame) }
    });
    restart(&mut cluster, controller);
    cluster.run_for(10 * SECOND);
    assert!(!cluster.machine(node).is_retired(), "{node} was removed with its cheer");
    cluster.interceptor().clear();
    assert!(cluster.run_until(20 * SECOND, |cluster| cluster.machine(node).is_retired()), "{node} is still there");
    assert_final_count(&mut cluster, field, 1);
}
