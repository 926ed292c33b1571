//! Replicas that move while nodes stop, programs change, and messages are late.

use crate::harness::*;
use client_proto::{Read, Success};
use paxos::NodeId;
use placement::ShardId;
use placement::directory::HOME;
use shard::Replica;
use sim::clock::{MS, SECOND};
use sim::cluster::Cluster;
use sim::interceptor::Delivery;
use sim::network::Partition;
use sim::oracle::PlayerNo;
use sim::plan::Plan;
use sim::player::Operation;
use sim::releases::Releases;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use wire::peer::PeerMessage;
use wire::{Change, Level};
use world::{Acorns, Bucket, Command, CropId, FeatureLevel, Outcome};

const N4: NodeId = NodeId(4);
const N5: NodeId = NodeId(5);

/// Moves `shard` from its three voters among the first nodes to three others.
fn move_away(cluster: &mut Cluster, shard: ShardId) -> [NodeId; 3] {
    let configuration = cluster.oracle().configuration(shard).expect("it has one");
    let old: [NodeId; 3] = configuration.quorum.voters().try_into().expect("three voters");
    let others = (1..=6).map(NodeId).filter(|node| !old.contains(node));
    for (old, new) in old.into_iter().zip(others) {
        replace(cluster, shard, old, new);
    }
    let gone = |cluster: &Cluster| old.iter().all(|node| cluster.paxos(*node, shard).is_none());
    assert!(cluster.run_until(10 * SECOND, gone), "{old:?} keep a shard that has left them");
    old
}

#[test]
fn five_nodes_one_that_returns_to_a_shard_loses_power_while_cut_off_before_its_snapshot_is_there() {
    for step in 0..6 {
        let plan = Plan { players: 5, checkpoint_bytes: 200, trim_eagerly: true, ..Plan::quiet(step, 5, 3, 1) };
        let mut cluster = cluster_of(plan);
        for nth in 0..40 {
            let field = field(&cluster, nth);
            must_claim(&mut cluster, 0, field);
        }
        change(&mut cluster, SHARD, Change::Add(N4), |configuration| configuration.contains(N4));
        cluster.run_for(2 * SECOND);
        change(&mut cluster, SHARD, Change::Remove(N4), |configuration| !configuration.contains(N4));
        assert!(cluster.run_until(10 * SECOND, |cluster| cluster.paxos(N4, SHARD).is_none()), "its replica goes");
        cluster.interceptor().frames(|_, to, frame| {
            let is_part = frame.messages.iter().any(|message| matches!(message, PeerMessage::Part(_)));
            if to == N4 && is_part { Delivery::Delay(100 * MS) } else { Delivery::Normal }
        });
        let leads = leader(&cluster).expect("somebody does");
        cluster.ask_for(leads, SHARD, Change::Add(N4));
        cluster.run_for(step * 90 * MS);
        cluster.partition(&Partition::Sides(vec![N4]));
        cluster.crash(N4);
        cluster.run_for(SECOND);
        cluster.start(N4);
        cluster.run_for(2 * SECOND);
        cluster.heal();
        cluster.interceptor().clear();
        change(&mut cluster, SHARD, Change::Add(N4), |configuration| configuration.contains(N4));
        change(&mut cluster, SHARD, Change::Promote(N4), |configuration| configuration.quorum.contains(N4));
        recover_and_check(&mut cluster);
    }
}

#[test]
fn five_nodes_replicas_move_while_nodes_are_upgraded_set_back_and_upgraded_again() {
    let plan = Plan { players: 5, releases: Releases::Mixed(3 * SECOND), ..Plan::quiet(7, 5, 3, 1) };
    let mut cluster = cluster_of(plan);
    // As long as n5 has the old program, the others may return to it.
    run_release(&mut cluster, N5, FeatureLevel::FIRST);
    let moves = [(N1, N4), (N2, N1), (N3, N2), (N4, N3)];
    let mut nth = 0;
    for (reads, (old, new)) in [FeatureLevel::NEWEST, FeatureLevel::FIRST].into_iter().cycle().zip(moves) {
        for node in [N1, N2, N3, N4] {
            run_release(&mut cluster, node, reads);
            if node == N2 {
                replace(&mut cluster, SHARD, old, new);
            }
            let field = field(&cluster, nth);
            must_claim(&mut cluster, nth % 5, field);
            nth += 1;
        }
    }
    assert!(cluster.stats().downgrades >= 4 && cluster.stats().upgrades >= 4, "nobody went back and forth");
    for node in (1..=5).map(NodeId) {
        run_release(&mut cluster, node, FeatureLevel::NEWEST);
    }
    let raised = |cluster: &Cluster| cluster.machines().iter().all(|m| m.levels().data() == FeatureLevel::NEWEST);
    assert!(cluster.run_until(20 * SECOND, raised), "all have the newest program");
    recover_and_check(&mut cluster);
}

#[test]
fn six_nodes_a_client_with_the_first_map_finds_a_shard_that_has_left_all_its_nodes_in_two_steps() {
    let mut cluster = cluster_of(Plan { players: 6, ..Plan::quiet(7, 6, 3, 1) });
    move_away(&mut cluster, SHARD);
    for player in 0..6 {
        let asked: Arc<AtomicUsize> = Arc::default();
        let count = Arc::clone(&asked);
        cluster.interceptor().requests(move |from, _, requests| {
            count.fetch_add(if from == player { requests.len() } else { 0 }, Ordering::Relaxed);
            Delivery::Normal
        });
        let field = field(&cluster, player);
        must_claim(&mut cluster, player, field);
        let asked = asked.load(Ordering::Relaxed);
        assert!((1..=3).contains(&asked), "player {player} asked {asked} times");
    }
    recover_and_check(&mut cluster);
}

#[test]
fn five_nodes_two_that_the_shard_has_left_start_alone_and_do_not_found_it_again() {
    let mut cluster = cluster_of(Plan { players: 5, ..Plan::quiet(7, 5, 3, 1) });
    let claimed = field(&cluster, 0);
    must_claim(&mut cluster, 0, claimed);
    replace(&mut cluster, SHARD, N1, N4);
    replace(&mut cluster, SHARD, N2, N5);
    let gone = |cluster: &Cluster| [N1, N2].iter().all(|node| cluster.paxos(*node, SHARD).is_none());
    assert!(cluster.run_until(10 * SECOND, gone));
    for node in (1..=5).map(NodeId) {
        cluster.crash(node);
    }
    cluster.start(N1);
    cluster.start(N2);
    cluster.run_for(10 * SECOND);
    assert_no_violation(&cluster);
    assert!(gone(&cluster), "they were a majority once");
    for node in [N3, N4, N5] {
        cluster.start(node);
    }
    let whose = name(&cluster, 0);
    assert!(cluster.run_until(10 * SECOND, |cluster| cluster.players()[3].is_connected()));
    let op = read(&mut cluster, 3, claimed, Level::Strong, None);
    assert_eq!(owner(result(&mut cluster, 3, op, 10)), Some(whose));
    recover_and_check(&mut cluster);
}

#[test]
fn five_nodes_two_stewards_found_the_directory_at_once_and_there_is_one() {
    for step in 0..8 {
        let plan = Plan { players: 5, releases: Releases::Newest, ..Plan::quiet(step, 5, 3, 2) };
        let mut cluster = Cluster::new(plan, false);
        let home = cluster.map().shard_of(HOME).shard;
        assert!(cluster.run_until(10 * SECOND, |cluster| cluster.leader(home).is_some()));
        cluster.run_for(step * 120 * MS);
        let first = cluster.leader(home).expect("it led just now");
        cluster.pause(first);
        let next = |cluster: &Cluster| cluster.leader(home).is_some_and(|node| node != first);
        assert!(cluster.run_until(10 * SECOND, next), "nobody takes over from {first}");
        // It wakes up and still believes that it is the one to list the nodes.
        cluster.resume(first);
        let listed = |cluster: &Cluster| {
            let replicas = cluster.machines().iter().filter_map(|machine| machine.replica(home));
            replicas.filter(|replica| replica.state().directory().nodes().len() == 5).count() == 3
        };
        assert!(cluster.run_until(20 * SECOND, listed), "step {step}: not every node is listed everywhere");
        let replicas = cluster.machines().iter().filter_map(|machine| machine.host()).flat_map(host::Host::replicas);
        let is_second =
            |(shard, replica): &(ShardId, &Replica)| *shard != home && !replica.state().directory().is_empty();
        let second = replicas.filter(is_second).map(|(shard, _)| shard).next();
        assert_eq!(second, None, "step {step}: another shard has a directory too");
        recover_and_check(&mut cluster);
    }
}

/// Has a player harvest a field of another shard than its wallet's. Payments to the first voters of the wallet's shard are
/// `late`, until `happens` is over. Each harvest is received once all the same.
fn harvest_late(mut cluster: Cluster, late: u64, happens: impl FnOnce(&mut Cluster, Bucket)) {
    let wallet_of = |cluster: &Cluster, player| {
        let bucket = Bucket::of_player(sim::test_world::SEED, &name(cluster, player));
        (bucket, cluster.map().shard_of(bucket).clone())
    };
    // (In the upper half of its shard, which a split takes away.)
    let is_apart = |player: &PlayerNo| {
        let (bucket, info) = wallet_of(&cluster, *player);
        info.shard != SHARD && bucket > Bucket(u16::midpoint(info.first.0, info.last.0))
    };
    let player = (0..cluster.players().len()).find(is_apart).expect("a quarter of them");
    let (bucket, info) = wallet_of(&cluster, player);
    let field = field(&cluster, 0);
    let does = |cluster: &mut Cluster, command| {
        let op = cluster.begin(player, Operation::Command(command)).expect("it has a connection");
        match result(cluster, player, op, 10) {
            Ok(Success::Command { outcome: Outcome::Rejected(why), .. }) => panic!("{command:?}: {why:?}"),
            Ok(_) => {}
            Err(failure) => panic!("{command:?}: {failure:?}"),
        }
    };
    let acorns = |cluster: &mut Cluster| {
        let read = Operation::Read(Read::Wallet(name(cluster, player)), Level::Strong, None);
        let op = cluster.begin(player, read).expect("it has a connection");
        match result(cluster, player, op, 10) {
            Ok(Success::Wallet { player: Some(player), .. }) => player.acorns,
            other => panic!("{other:?}"),
        }
    };
    does(&mut cluster, Command::Register);
    must_claim(&mut cluster, player, field);
    does(&mut cluster, Command::Plant { field, crop: CropId(0) });
    cluster.run_for(2 * SECOND);
    let before = acorns(&mut cluster);
    let voters = cluster.oracle().configuration(info.shard).expect("it has one").quorum.voters().to_vec();
    let delayed: Arc<AtomicUsize> = Arc::default();
    let count = Arc::clone(&delayed);
    cluster.interceptor().frames(move |_, to, frame| {
        let pays = frame.messages.iter().any(|message| matches!(message, PeerMessage::Pay { .. }));
        if !pays || !voters.contains(&to) {
            return Delivery::Normal;
        }
        count.fetch_add(1, Ordering::Relaxed);
        Delivery::Delay(late)
    });
    does(&mut cluster, Command::Harvest { field });
    happens(&mut cluster, bucket);
    assert!(delayed.load(Ordering::Relaxed) > 0, "no payment was late");
    cluster.run_for(60 * SECOND);
    // A mammoth brings in a fifth more than the three acorns of the moss.
    assert_eq!(acorns(&mut cluster), Acorns(before.0 + 3));
    recover_and_check(&mut cluster);
}

#[test]
fn six_nodes_a_payment_that_arrives_after_its_players_shard_has_moved_is_received_once() {
    let cluster = cluster_of(Plan { players: 12, ..Plan::quiet(7, 6, 3, 2) });
    harvest_late(cluster, 60 * SECOND, |cluster, wallet| {
        let home = cluster.map().shard_of(wallet).shard;
        let first = cluster.oracle().configuration(home).expect("it has one");
        // The shard's next nodes are paid at once. Then it returns to the first ones, which the late payment reaches.
        move_away(cluster, home);
        cluster.run_for(5 * SECOND);
        cluster.interceptor().clear();
        move_away(cluster, home);
        assert_eq!(cluster.oracle().configuration(home).expect("it has one").quorum, first.quorum);
    });
}

#[test]
fn three_nodes_a_payment_that_arrives_after_its_players_bucket_was_split_off_is_received_once() {
    let cluster = managed_cluster_of(Plan { players: 12, ..Plan::quiet(7, 3, 3, 2) });
    harvest_late(cluster, 10 * SECOND, |cluster, wallet| {
        let home = cluster.map().shard_of(wallet).shard;
        let child = split(cluster, home);
        assert_eq!(cluster.map().shard_of(wallet).shard, child);
        cluster.interceptor().clear();
    });
}
