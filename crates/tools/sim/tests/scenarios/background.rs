//! Payments, estate reports and their deferred acknowledgements, on more nodes than replicas.

use crate::harness::*;
use crate::trades::lead;
use land::Land;
use placement::ShardId;
use sim::oracle::PlayerNo;
use sim::player::Operation;
use wire::peer::PeerMessage;
use world::{Command, CropId, FieldId};

pub fn wide_cluster() -> Cluster {
    let mut cluster = managed_cluster_of(quiet(7, 8, 3, 8).with(|plan| plan.features.estate_index = true));
    must_do(&mut cluster, 0, Operation::Command(Command::Register));
    cluster
}

/// A shard that shares no node with the wallet of player 0.
pub fn far_shard(cluster: &Cluster) -> ShardId {
    ShardId((wallet_of(cluster, 0).0 + 3) % 8 + 1)
}

fn land(cluster: &Cluster, shard: ShardId) -> Option<&Land> {
    Some(cluster.machine(cluster.leader(shard)?).replica(shard)?.state().game()?.land())
}

pub fn acorns(cluster: &Cluster) -> u64 {
    land(cluster, wallet_of(cluster, 0)).and_then(|land| land.player(&name(cluster, 0))).expect("a wallet").acorns.0
}

fn indexed(cluster: &Cluster, player: PlayerNo) -> usize {
    land(cluster, wallet_of(cluster, player))
        .map_or(0, |land| land.estates().indexed_estate(&name(cluster, player)).count())
}

/// Fields of player 0 in one chunk of the far shard, with ripe crops.
pub fn ripe_fields(cluster: &mut Cluster) -> [FieldId; 2] {
    let fields = [0, 8].map(|nth| field_of(cluster, far_shard(cluster), nth));
    for field in fields {
        must_claim(cluster, 0, field);
        must_do(cluster, 0, Operation::Command(Command::Plant { field, crop: CropId(0) }));
    }
    cluster.run_for(3 * SECOND);
    fields
}

/// Harvests, and asserts that the acorns arrive without a retry.
#[track_caller]
pub fn harvest(cluster: &mut Cluster, field: FieldId) {
    let before = acorns(cluster);
    must_do(cluster, 0, Operation::Command(Command::Harvest { field }));
    assert!(cluster.run_until(50 * MS, |cluster| acorns(cluster) > before));
}

#[test]
fn a_payment_reaches_a_leader_that_its_sender_has_not_heard_of() {
    let mut cluster = wide_cluster();
    let wallet = wallet_of(&cluster, 0);
    for field in ripe_fields(&mut cluster) {
        let successor = voters(&cluster, wallet).into_iter().find(|node| Some(*node) != cluster.leader(wallet));
        lead(&mut cluster, wallet, successor.unwrap());
        harvest(&mut cluster, field);
        cluster.run_for(2 * SECOND);
    }
    recover_and_check(&mut cluster);
}

#[test]
fn earnings_do_not_wait_for_the_deferral_of_the_acknowledgement_before_them() {
    let mut cluster = wide_cluster();
    let before = acorns(&cluster);
    for field in ripe_fields(&mut cluster) {
        must_do(&mut cluster, 0, Operation::Command(Command::Harvest { field }));
    }

    cluster.run_for(150 * MS);
    let early = acorns(&cluster);
    cluster.run_for(3 * SECOND);
    assert!(early > before && early == acorns(&cluster));
}

#[test]
fn a_leader_dies_with_deferred_acknowledgements() {
    let mut cluster = wide_cluster();
    let shard = far_shard(&cluster);
    let [field, _] = ripe_fields(&mut cluster);
    let other = field_of(&cluster, shard, 1);
    must_claim(&mut cluster, 0, other);
    harvest(&mut cluster, field);
    cluster.run_for(600 * MS);

    let leader = cluster.leader(shard).unwrap();
    assert_eq!(cluster.machine(leader).replica(shard).unwrap().queued(), 2);
    let paid = acorns(&cluster);
    cluster.crash(leader);

    let is_settled = |land: &Land| !land.estates().owes_estate_reports() && land.accounts().payments().next().is_none();
    assert!(cluster.run_until(10 * SECOND, |cluster| land(cluster, shard).is_some_and(is_settled)));
    assert_eq!((acorns(&cluster), indexed(&cluster, 0)), (paid, 2));
    recover_and_check(&mut cluster);
}

#[test]
fn an_acknowledgement_from_before_a_merge_does_not_cover_the_other_shards_report_of_the_same_version() {
    let mut cluster = wide_cluster();
    let parent = far_shard(&cluster);
    let child = split(&mut cluster, parent);
    let fields = [parent, child].map(|shard| field_of(&cluster, shard, 0));
    cluster.interceptor().frames(move |_, _, frame| {
        let delivery = |message: &PeerMessage| match message {
            PeerMessage::Estates { reports, .. } if reports.iter().any(|it| it.chunk == fields[1].chunk()) => {
                Some(Delivery::Drop)
            }
            PeerMessage::EstateAcks { .. } => Some(Delivery::Delay(10 * SECOND)),
            _ => None,
        };
        frame.messages.iter().find_map(delivery).unwrap_or_default()
    });

    for field in fields {
        must_claim(&mut cluster, 0, field);
        cluster.run_for(400 * MS);
    }
    merge(&mut cluster, child);
    let pending = |cluster: &Cluster| land(cluster, parent).unwrap().estates().pending_estate_reports();
    assert_eq!(pending(&cluster), 2);
    cluster.run_for(15 * SECOND);
    assert_eq!((pending(&cluster), indexed(&cluster, 0)), (1, 1));
    recover_and_check(&mut cluster);
}

#[test]
fn a_shard_that_is_down_for_an_hour_costs_its_senders_no_slots_and_delays_no_other_report() {
    let plan = Plan { skips_idle_turns: true, ..quiet(7, 2, 1, 2) }.with(|plan| {
        plan.features.estate_index = true;
        plan.workload.players = 8;
    });
    let mut cluster = managed_cluster_of(plan);
    let [near, far] = [1, 2].map(|shard| (0..8).find(|it| wallet_of(&cluster, *it) == ShardId(shard)).unwrap());
    cluster.crash(N2);
    (0..8).for_each(|nth| _ = claim_nth(&mut cluster, far, nth));

    cluster.run_for(60 * SECOND);
    let before = applied(&cluster, N1);
    cluster.run_for(3_600 * SECOND);
    assert_eq!(applied(&cluster, N1), before);

    claim_nth(&mut cluster, near, 8);
    assert!(cluster.run_until(400 * MS, |cluster| indexed(cluster, near) == 1));
    cluster.start(N2);
    assert!(cluster.run_until(10 * SECOND, |cluster| indexed(cluster, far) == 8));
}

#[test]
fn the_acknowledgements_of_a_burst_are_logged_after_the_next_round_and_a_single_one_a_second_later() {
    let mut cluster = managed_cluster_of(quiet(7, 3, 3, 4).with(|plan| {
        plan.features.estate_index = true;
        plan.workload.players = 33;
    }));
    let is_settled =
        |cluster: &Cluster| land(cluster, ShardId(1)).is_some_and(|land| !land.estates().owes_estate_reports());
    for (players, within) in [(0..32, 440 * MS), (32..33, 1_440 * MS)] {
        for player in players {
            claim_nth(&mut cluster, player, player);
        }
        assert!(cluster.run_until(within, is_settled), "{within:?}");
    }
}
