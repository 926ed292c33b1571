//! Replicas that move between nodes during crashes, upgrades and delayed payments.

use crate::harness::*;
use client_proto::{Read, Success};
use placement::ShardId;
use placement::directory::HOME;
use shard::Replica;
use sim::oracle::PlayerNo;
use sim::player::Operation;
use sim::releases::Releases;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use wire::Change;
use wire::peer::PeerMessage;
use world::{Acorns, Bucket, Command, CropId, FeatureLevel};

/// Moves `shard` from its three voters among the first nodes to three others.
fn move_away(cluster: &mut Cluster, shard: ShardId) -> [NodeId; 3] {
    let configuration = configuration(cluster, shard);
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
fn a_returning_replica_survives_a_crash_before_its_snapshot_is_complete() {
    for step in 0..6 {
        let plan = quiet(step, 5, 3, 1).with(|plan| {
            plan.settings.checkpoint_bytes = 200;
            plan.settings.trim_eagerly = true;
        });
        let mut cluster = cluster_of(plan);
        claim_many(&mut cluster, 40);
        add(&mut cluster, N4);
        cluster.run_for(2 * SECOND);
        remove(&mut cluster, N4);
        assert!(cluster.run_until(10 * SECOND, |cluster| cluster.paxos(N4, SHARD).is_none()), "its replica goes");
        cluster.interceptor().frames(delay_parts_to_n4);
        let leads = leader(&cluster).expect("there is a leader");
        cluster.ask_for(leads, SHARD, Change::Add(N4));
        cluster.run_for(step * 90 * MS);
        cluster.partition(&Partition::Sides(vec![N4]));
        cluster.crash(N4);
        cluster.run_for(SECOND);
        cluster.start(N4);
        cluster.run_for(2 * SECOND);
        cluster.heal();
        cluster.interceptor().clear();
        add(&mut cluster, N4);
        promote(&mut cluster, N4);
        recover_and_check(&mut cluster);
    }
}

#[test]
fn replicas_move_during_rolling_upgrades_and_downgrades() {
    let plan = Plan { releases: Releases::Mixed(3 * SECOND), ..quiet(7, 5, 3, 1) };
    let mut cluster = cluster_of(plan);
    // As long as n5 runs the old release, the others may be downgraded.
    run_release(&mut cluster, N5, FeatureLevel::FIRST);
    let moves = [(N1, N4), (N2, N1), (N3, N2), (N4, N3)];
    let mut nth = 0;
    for (reads, (old, new)) in [FeatureLevel::NEWEST, FeatureLevel::FIRST].into_iter().cycle().zip(moves) {
        for node in [N1, N2, N3, N4] {
            run_release(&mut cluster, node, reads);
            if node == N2 {
                replace(&mut cluster, SHARD, old, new);
            }
            claim_nth(&mut cluster, nth % 5, nth);
            nth += 1;
        }
    }
    assert!(cluster.stats().downgrades >= 4 && cluster.stats().upgrades >= 4, "too few upgrades and downgrades");
    for node in (1..=5).map(NodeId) {
        run_release(&mut cluster, node, FeatureLevel::NEWEST);
    }
    await_newest_level(&mut cluster);
    recover_and_check(&mut cluster);
}

#[test]
fn a_client_with_the_founding_map_finds_a_fully_moved_shard_in_two_redirects() {
    let mut cluster = cluster_of(quiet(7, 6, 3, 1));
    move_away(&mut cluster, SHARD);
    for player in 0..6 {
        let asked: Arc<AtomicUsize> = Arc::default();
        let count = Arc::clone(&asked);
        cluster.interceptor().requests(move |from, _, requests| {
            count.fetch_add(if from == player { requests.len() } else { 0 }, Ordering::Relaxed);
            Delivery::Normal
        });
        claim_nth(&mut cluster, player, player);
        let asked = asked.load(Ordering::Relaxed);
        assert!((1..=3).contains(&asked), "player {player} asked {asked} times");
    }
    recover_and_check(&mut cluster);
}

#[test]
fn two_former_voters_that_restart_alone_do_not_refound_the_shard() {
    let mut cluster = cluster_of(quiet(7, 5, 3, 1));
    let claimed = claim_nth(&mut cluster, 0, 0);
    replace(&mut cluster, SHARD, N1, N4);
    replace(&mut cluster, SHARD, N2, N5);
    let gone = |cluster: &Cluster| [N1, N2].iter().all(|node| cluster.paxos(*node, SHARD).is_none());
    assert!(cluster.run_until(10 * SECOND, gone));
    // A node drops its replica before it stores the departure. After a crash between the two, it would still have the replica.
    cluster.run_for(SECOND);
    crash_all(&mut cluster, (1..=5).map(NodeId));
    cluster.start(N1);
    cluster.start(N2);
    cluster.run_for(10 * SECOND);
    assert_no_violation(&cluster);
    assert!(gone(&cluster), "the former voters refounded the shard");
    start_all(&mut cluster, [N3, N4, N5]);
    assert!(cluster.run_until(10 * SECOND, |cluster| cluster.players()[3].is_connected()));
    assert_owner(&mut cluster, 3, claimed, 0, 10);
    recover_and_check(&mut cluster);
}

#[test]
fn two_racing_controllers_found_one_directory() {
    for step in 0..8 {
        let plan = Plan { releases: Releases::Newest, ..quiet(step, 5, 3, 2) };
        let mut cluster = Cluster::new(plan, false);
        let home = cluster.map().shard_of(HOME).shard;
        assert!(cluster.run_until(10 * SECOND, |cluster| cluster.leader(home).is_some()));
        cluster.run_for(step * 120 * MS);
        let first = cluster.leader(home).expect("it led just now");
        cluster.pause(first);
        let next = |cluster: &Cluster| cluster.leader(home).is_some_and(|node| node != first);
        assert!(cluster.run_until(10 * SECOND, next), "no node takes over from {first}");
        // It resumes, and still believes that it is the controller.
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

/// Harvests a field outside the wallet's shard, delays payments to that shard's initial voters by `late`, and runs `happens`. The harvest
/// must be credited exactly once.
fn harvest_late(mut cluster: Cluster, late: Micros, happens: impl FnOnce(&mut Cluster, Bucket)) {
    let wallet_of = |cluster: &Cluster, player| {
        let bucket = Bucket::of_player(sim::test_world::SEED, &name(cluster, player));
        (bucket, cluster.map().shard_of(bucket).clone())
    };
    // The wallet must be in the upper half of its shard, which a split moves to the child.
    let is_apart = |player: &PlayerNo| {
        let (bucket, info) = wallet_of(&cluster, *player);
        info.shard != SHARD && bucket > Bucket(u16::midpoint(info.first.0, info.last.0))
    };
    let player = (0..cluster.players().len()).find(is_apart).expect("a quarter of them");
    let (bucket, info) = wallet_of(&cluster, player);
    let field = field(&cluster, 0);
    let acorns = |cluster: &mut Cluster| {
        let read = Operation::Read(Read::Wallet(name(cluster, player)), Level::Strong, None);
        let op = begin(cluster, player, read);
        match result(cluster, player, op, 10) {
            Ok(Success::Wallet { player: Some(player), .. }) => player.acorns,
            other => panic!("{other:?}"),
        }
    };
    must_do(&mut cluster, player, Operation::Command(Command::Register));
    must_claim(&mut cluster, player, field);
    must_do(&mut cluster, player, Operation::Command(Command::Plant { field, crop: CropId(0) }));
    cluster.run_for(2 * SECOND);
    let before = acorns(&mut cluster);
    let voters = voters(&cluster, info.shard);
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
    must_do(&mut cluster, player, Operation::Command(Command::Harvest { field }));
    happens(&mut cluster, bucket);
    assert!(delayed.load(Ordering::Relaxed) > 0, "no payment was late");
    cluster.run_for(60 * SECOND);
    // A mammoth brings in a fifth more than the three acorns of the moss.
    assert_eq!(acorns(&mut cluster), Acorns(before.0 + 3));
    recover_and_check(&mut cluster);
}

#[test]
fn a_payment_delayed_past_a_move_of_the_wallets_shard_is_credited_once() {
    let cluster = cluster_of(Plan::quiet(7, 6, 3, 2).with(|plan| plan.workload.players = 12));
    harvest_late(cluster, 60 * SECOND, |cluster, wallet| {
        let home = cluster.map().shard_of(wallet).shard;
        let first = configuration(cluster, home);
        // The shard's next nodes are paid at once. Then it returns to the first ones, which the late payment reaches.
        move_away(cluster, home);
        cluster.run_for(5 * SECOND);
        cluster.interceptor().clear();
        move_away(cluster, home);
        assert_eq!(configuration(cluster, home).quorum, first.quorum);
    });
}

#[test]
fn a_payment_delayed_past_a_split_of_the_wallets_shard_is_credited_once() {
    let cluster = managed_cluster_of(Plan::quiet(7, 3, 3, 2).with(|plan| plan.workload.players = 12));
    harvest_late(cluster, 10 * SECOND, |cluster, wallet| {
        let home = cluster.map().shard_of(wallet).shard;
        let child = split(cluster, home);
        assert_eq!(cluster.map().shard_of(wallet).shard, child);
        cluster.interceptor().clear();
    });
}
