//! Recovery without a majority. Random seeds cover the settlement of payments, errands and trades; these cover single rules.

use crate::harness::*;
use archive::recovery::{Concern, LossReport};
use client_proto::{Read, Success};
use land::Discrepancy;
use placement::ShardId;
use sim::plan::BackupPlan;
use sim::player::Operation;
use sim::run::run;
use std::cell::Cell;
use std::rc::Rc;
use wire::peer::PeerMessage;
use wire::{BackupAsk, DirectoryAsk, RequestBody};
use world::{Command, CropId, FieldId, PlayerName, Rect};

/// Recovers the cluster without `lost`, and waits until it serves.
pub fn recover(cluster: &mut Cluster, lost: &[NodeId]) -> LossReport {
    cluster.lose(lost);
    cluster.interceptor().clear();
    cluster.run_until(60 * SECOND, |cluster| cluster.salvage_report().is_some());
    cluster.run_to_end();
    assert_no_violation(cluster);
    cluster.salvage_report().expect("it has ended").clone()
}

fn owner_of(cluster: &mut Cluster, field: FieldId) -> Option<PlayerName> {
    let op = read(cluster, 0, field, Level::Strong, None);
    owner(result(cluster, 0, op, 20))
}

#[test]
fn a_chosen_value_beats_the_longer_tail_of_a_deposed_leader() {
    let mut cluster = managed_cluster_of(quiet(7, 5, 5, 1));
    assert_eq!(leader(&cluster), Some(N1));
    let contested = field(&cluster, 0);
    // Only n1 accepts the claims of player 0, whose client then forgets them.
    cluster.interceptor().frames(|from, to, _| drop_if(from == N1 || to == N1));
    for nth in 0..6 {
        let field = field(&cluster, nth);
        claim(&mut cluster, 0, field);
        cluster.run_for(20 * MS);
    }
    cluster.interceptor().requests(|player, node, _| drop_if((player == 0) != (node == N1)));
    cluster.run_for(10 * SECOND);
    // n2 accepts the new value, and never learns that it is chosen.
    let successor = leader(&cluster).unwrap();
    let follower = if successor == N2 { N3 } else { N2 };
    let is_accept = |message: &paxos::Message| matches!(message, paxos::Message::Accept { .. });
    cluster.interceptor().frames(move |from, to, frame| {
        drop_if(from == N1 || to == N1 || to == follower && !paxos_of(frame).any(is_accept))
    });
    must_claim(&mut cluster, 1, contested);

    let lost: Vec<NodeId> = [N2, N3, N4, N5].into_iter().filter(|node| *node != follower).collect();
    let report = recover(&mut cluster, &lost);
    assert!(report.recovered[0].adopted > 0, "{report:?}");
    assert_eq!(owner_of(&mut cluster, contested), Some(name(&cluster, 1)));
}

#[test]
fn the_archive_supplies_what_only_the_lost_nodes_had() {
    let mut cluster = managed_cluster(7, 3, 2);
    cluster.interceptor().frames(|from, to, _| drop_if(from == N3 || to == N3));
    cluster.start_backups(BackupPlan::default());
    let archived = claim_nth(&mut cluster, 0, 0);
    await_point(&mut cluster);
    let lost = claim_nth(&mut cluster, 0, 1);

    let report = recover(&mut cluster, &[N1, N2]);
    assert!(report.recovered[0].is_from_archive, "{report:?}");
    assert_eq!([archived, lost].map(|field| owner_of(&mut cluster, field)), [Some(name(&cluster, 0)), None]);
}

#[test]
fn a_payment_whose_harvest_is_lost_is_reported_and_its_number_is_not_used_again() {
    let mut cluster = managed_cluster_of(Plan::quiet(7, 5, 3, 8).with(|plan| plan.workload.players = 2));
    let (player, wallet) = (name(&cluster, 0), wallet_of(&cluster, 0));
    // Two nodes that are a majority of the field's shard, and not of the wallet's.
    let outside =
        |shard| voters(&cluster, shard).into_iter().filter(|node| !voters(&cluster, wallet).contains(node)).collect();
    let shards = cluster.map().shards().iter().map(|info| (info.shard, outside(info.shard)));
    let (shard, lost): (_, Vec<NodeId>) = shards.max_by_key(|(_, outside): &(_, Vec<_>)| outside.len()).unwrap();
    let field = field_of(&cluster, shard, 0);
    must_do(&mut cluster, 0, Operation::Command(Command::Register));
    must_claim(&mut cluster, 0, field);
    must_do(&mut cluster, 0, Operation::Command(Command::Plant { field, crop: CropId(0) }));
    cluster.run_for(SECOND);
    let survivor = voters(&cluster, shard).into_iter().find(|node| !lost.contains(node)).unwrap();
    let is_of_shard =
        move |message: &PeerMessage| matches!(message, PeerMessage::Paxos { shard: of, .. } if *of == shard);
    while cluster.leader(shard) != Some(lost[0]) {
        cluster.transfer(shard, lost[0]);
        cluster.run_for(200 * MS);
    }
    // A payment to the survivor would share a frame with the slots that the survivor must miss.
    let payee = voters(&cluster, wallet).into_iter().find(|node| *node != survivor).unwrap();
    crate::trades::lead(&mut cluster, wallet, payee);
    cluster.interceptor().frames(move |_, to, frame| drop_if(to == survivor && frame.messages.iter().any(is_of_shard)));
    must_do(&mut cluster, 0, Operation::Command(Command::Harvest { field }));
    cluster.run_for(500 * MS);
    let harvest = acorns(&mut cluster) - 100;

    let report = recover(&mut cluster, &lost);
    assert!(report.recovered.iter().any(|loss| loss.shard == shard && loss.has_lost_changes), "{report:?}");
    assert!(report.players[&player].contains(&Concern::Settled(Discrepancy::PaymentWithoutOrigin)));
    assert_eq!(report.difference, i128::from(harvest));
    must_do(&mut cluster, 0, Operation::Command(Command::Harvest { field }));
    cluster.run_for(SECOND);
    assert_eq!(acorns(&mut cluster), 100 + 2 * harvest, "the second payment was taken for a duplicate");
}

#[test]
fn a_child_that_a_healthy_shard_splits_off_during_the_recovery_is_left_alone() {
    let mut cluster = managed_cluster(7, 5, 4);
    let (healthy, broken) = (ShardId(2), ShardId(3));
    assert_eq!((voters(&cluster, healthy), voters(&cluster, broken)), (vec![N2, N3, N4], vec![N3, N4, N5]));
    let is_change = |message: &PeerMessage| matches!(message, PeerMessage::Change { .. });
    cluster.interceptor().frames(move |_, _, frame| drop_if(frame.messages.iter().any(is_change)));
    cluster.run_for(3 * SECOND);
    order(&mut cluster, DirectoryAsk::Split(healthy));
    cluster.run_for(SECOND);

    // The controller's request gets through between the checkpoints of the two shards.
    let is_loading = Rc::new(Cell::new(false));
    let flag = is_loading.clone();
    cluster.interceptor().calls(move |_, body| {
        let is_of_broken = |ask: &BackupAsk| matches!(ask, BackupAsk::Part { shard, .. } if *shard == broken);
        let is_first = matches!(body, RequestBody::Backup(ask) if is_of_broken(ask)) && !flag.replace(true);
        if is_first { Delivery::Delay(9 * SECOND) } else { Delivery::Normal }
    });
    cluster.lose(&[N4, N5]);
    assert!(cluster.run_until(20 * SECOND, |_| is_loading.get()));
    cluster.interceptor().clear();

    cluster.run_to_end();
    assert_no_violation(&cluster);
    let report = cluster.salvage_report().unwrap();
    let recovered: Vec<ShardId> = report.recovered.iter().map(|loss| loss.shard).collect();
    assert_eq!((report.shards, recovered), (5, vec![broken, ShardId(4)]));
}

#[test]
fn an_archiver_that_reads_the_same_checkpoint_does_not_end_the_recoverys_transfer() {
    let mut cluster = managed_cluster(7, 3, 1);
    claim_many(&mut cluster, 40);
    let is_waiting = Rc::new(Cell::new(false));
    let flag = is_waiting.clone();
    cluster.interceptor().calls(move |_, body| {
        let resumes =
            matches!(body, RequestBody::Backup(ask) if matches!(**ask, BackupAsk::Part { resume: Some(_), .. }));
        if resumes && !flag.replace(true) { Delivery::Delay(SECOND) } else { Delivery::Normal }
    });
    cluster.lose(&[N1, N2]);
    assert!(cluster.run_until(20 * SECOND, |_| is_waiting.get()));

    // A second attempt would wait for the leases again.
    cluster.start_backups(BackupPlan::default());
    assert!(cluster.run_until(2 * SECOND, |cluster| applied(cluster, N3).0 >= placement::SKIPPED_SLOTS));
}

#[test]
fn a_checkpoint_stays_pinned_while_a_slow_disk_reads_it() {
    let mut plan = quiet(7, 3, 3, 1).with(|plan| plan.settings.snapshot_kept = 100 * MS);
    let survivor = &mut plan.disks[2];
    survivor.pages = 2 * plan.settings.snapshot_kept / survivor.sync;
    let mut cluster = managed_cluster_of(plan);
    claim_many(&mut cluster, 40);

    assert_eq!(recover(&mut cluster, &[N1, N2]).recovered.len(), 1);
}

#[test]
fn a_recovery_waits_for_a_slow_survivor_that_truncates_its_log_as_it_applies() {
    let plan = Plan::of_seed(9_009_649);
    assert!(plan.settings.trim_eagerly);

    assert_eq!(run(plan, false).failure, None);
}

/// Recovers from a split that only client 1 knows of. Returns a field of the former child and one of its parent, which player 0 owns.
fn lose_a_split() -> (Cluster, [FieldId; 2]) {
    let mut cluster = managed_cluster_of(quiet(7, 5, 5, 1));
    claim_many(&mut cluster, 8);
    cluster.run_for(SECOND);
    cluster.interceptor().frames(|from, to, _| drop_if((from < N4) != (to < N4)));
    let child = split(&mut cluster, SHARD);
    let fields = [child, SHARD].map(|shard| field_of(&cluster, shard, 0));
    assert_owner(&mut cluster, 1, fields[0], 0, 10);

    recover(&mut cluster, &[N1, N2, N3]);
    (cluster, fields)
}

#[test]
fn a_session_that_has_seen_the_child_of_a_lost_split_is_served() {
    let (mut cluster, [in_child, _]) = lose_a_split();
    let op = read(&mut cluster, 1, in_child, Level::Session, None);
    assert_eq!(owner(result(&mut cluster, 1, op, 20)), Some(name(&cluster, 0)));
}

#[test]
fn a_view_of_the_parent_of_a_lost_split_is_served() {
    let (mut cluster, [_, in_parent]) = lose_a_split();
    let view = Read::View(Rect::new(in_parent, 1, 1).unwrap());
    must_do(&mut cluster, 1, Operation::Read(view, Level::Eventual, None));
}

/// The acorns in the wallet of player 0.
fn acorns(cluster: &mut Cluster) -> u64 {
    let read = Operation::Read(Read::Player(name(cluster, 0)), Level::Strong, None);
    match must_do(cluster, 0, read) {
        Success::Player { player: Some(player), .. } => player.acorns.0,
        other => panic!("{other:?}"),
    }
}

#[test]
fn splits_and_merges_that_are_lost_in_part_leave_a_world_that_serves() {
    let seeds = [
        (3_769, "a survivor knows of a lost merge"),
        (4_224, "only the directory does"),
        (66_004_561, "only a client does"),
        (66_004_782, "only a client knows of a lost split"),
        (68_005_833, "only a cause does"),
        (66_002_377, "a child is newer than its parent's copy"),
        (66_033_681, "a replica needs a peer's snapshot soon after it was installed"),
        (66_052_362, "an election timer has backed off"),
        (66_060_474, "an offer's addressee has seen later errands"),
        (66_069_483, "a survivor has left a shard that another still lists it in"),
    ];
    for (seed, case) in seeds {
        let report = run(Plan::of_seed(seed).plain().with_splits(), false);
        assert_eq!(report.failure, None, "seed {seed}: {case}");
    }
}
