//! Subscriptions and the estate index, while shards move, split, merge and lose their leaders.

use crate::harness::*;
use sim::player::Operation;
use sim::releases::Releases;
use wire::peer::PeerMessage;
use wire::stream::Topic;
use world::{Block, Command, FeatureLevel, FieldId, Zoom};

fn plan(seed: u64, nodes: u32, shards: u32) -> Plan {
    quiet(seed, nodes, 3, shards).with(|plan| {
        plan.features.subscriptions = true;
        plan.features.estate_index = true;
    })
}

/// Player 1 subscribes to these fields' chunks, to the whole world, and to player 0.
fn subscribe(cluster: &mut Cluster, fields: &[FieldId]) {
    let others = [
        Topic::Tiles(Block::of(Zoom::all().last().expect("there are levels"), fields[0])),
        Topic::Player(name(cluster, 0)),
    ];
    for topic in fields.iter().map(|field| Topic::Chunk(field.chunk())).chain(others) {
        cluster.subscribe(1, topic);
    }
}

fn abandon(cluster: &mut Cluster, field: FieldId) {
    must_do(cluster, 0, Operation::Command(Command::Abandon { field }));
}

/// The number of player 0's fields, as it was pushed to player 1.
fn indexed_fields(cluster: &Cluster) -> Option<u64> {
    Some(cluster.mirror(1, Topic::Player(name(cluster, 0))).state.as_ref()?.estate.as_ref()?.fields)
}

#[track_caller]
fn assert_current(cluster: &mut Cluster, fields: u64) {
    cluster.run_for(3 * SECOND);
    assert_no_violation(cluster);
    assert_eq!((cluster.stale_subscriber(), indexed_fields(cluster)), (None, Some(fields)));
}

#[test]
fn subscriptions_follow_a_merge_a_split_and_the_move_of_their_replica() {
    let mut cluster = managed_cluster_of(plan(3, 4, 1));
    let child = split(&mut cluster, SHARD);
    let fields = [SHARD, child].map(|shard| field_of(&cluster, shard, 0));
    subscribe(&mut cluster, &fields);
    must_claim(&mut cluster, 0, fields[1]);
    assert_current(&mut cluster, 1);

    merge(&mut cluster, child);
    abandon(&mut cluster, fields[1]);
    assert_current(&mut cluster, 0);

    let source = cluster.mirror(1, Topic::Chunk(fields[0].chunk())).receipt.unwrap().node;
    let spare = [N1, N2, N3, N4].into_iter().find(|node| !voters(&cluster, SHARD).contains(node)).unwrap();
    replace(&mut cluster, SHARD, source, spare);
    must_claim(&mut cluster, 0, fields[0]);
    assert_current(&mut cluster, 1);

    split(&mut cluster, SHARD);
    must_claim(&mut cluster, 0, fields[1]);
    assert_current(&mut cluster, 2);
    recover_and_check(&mut cluster);
}

#[test]
fn a_slow_clock_does_not_advance_the_proof_of_a_replica_that_is_cut_off() {
    let mut plan = plan(5, 3, 1);
    for clock in &mut plan.clocks {
        clock.drift_ppm = -sim::plan::MAX_DRIFT_PPM.cast_signed();
    }
    let mut cluster = managed_cluster_of(plan);
    let field = field(&cluster, 0);
    subscribe(&mut cluster, &[field]);
    assert_current(&mut cluster, 0);

    let cut_at = cluster.now();
    cluster.interceptor().frames(|_, _, _| drop_if(true));
    cluster.run_for(100 * SECOND);

    assert!(cluster.mirror(1, Topic::Chunk(field.chunk())).proven.unwrap() < cut_at.plus(SECOND));
}

#[test]
fn a_subscription_leaves_a_replica_that_has_lost_its_leader_while_the_stream_stays_open() {
    let mut cluster = managed_cluster_of(plan(5, 3, 1));
    let field = field(&cluster, 0);
    let topic = Topic::Chunk(field.chunk());
    subscribe(&mut cluster, &[field]);
    assert_current(&mut cluster, 0);

    let (source, cut_at) = (cluster.mirror(1, topic).receipt.unwrap().node, cluster.now());
    cluster.interceptor().frames(move |from, to, _| drop_if(from == source || to == source));
    cluster.run_for(2 * SECOND);
    assert!(cluster.mirror(1, topic).proven < Some(cut_at.plus(SECOND)), "nothing vouches for it beyond the lease");

    must_claim(&mut cluster, 0, field);
    let has_arrived =
        |cluster: &Cluster| cluster.mirror(1, topic).fields.contains_key(&field) && indexed_fields(cluster) == Some(1);
    assert!(cluster.run_until(5 * SECOND, has_arrived));
    cluster.interceptor().clear();
    recover_and_check(&mut cluster);
}

#[test]
fn a_subscription_leaves_a_replica_whose_disk_hangs_within_a_heartbeat() {
    let mut cluster = managed_cluster_of(plan(5, 3, 1));
    let field = field(&cluster, 0);
    let topic = Topic::Chunk(field.chunk());
    subscribe(&mut cluster, &[field]);
    assert_current(&mut cluster, 0);

    let source = cluster.mirror(1, topic).receipt.unwrap().node;
    cluster.stall(source, 60 * SECOND);
    cluster.run_for(5 * SECOND);
    // The replica follows its shard in memory until its backlog of writes is full.
    for nth in 0..100 {
        let before = cluster.mirror(1, topic).receipt.unwrap().slot;
        if nth % 2 == 0 {
            must_claim(&mut cluster, 0, field);
        } else {
            abandon(&mut cluster, field);
        }
        let has_arrived = |cluster: &Cluster| cluster.mirror(1, topic).receipt.unwrap().slot > before;
        assert!(cluster.run_until(1_500 * MS, has_arrived), "change {nth}");
    }
    assert_ne!(cluster.mirror(1, topic).receipt.unwrap().node, source);
    recover_and_check(&mut cluster);
}

#[test]
fn a_player_leaves_a_chunk_and_returns_while_its_shard_splits_and_the_index_is_rebuilt() {
    let clusters = (0..50).map(|seed| cluster_of(Plan { releases: Releases::Mixed(SECOND), ..plan(seed, 3, 4) }));
    let is_old = |cluster: &Cluster| cluster.machine(N1).levels().reads() == FeatureLevel::THIRD;
    let mut cluster = clusters.into_iter().find(is_old).expect("some seed draws release 3");
    let fields: Vec<FieldId> = cluster.pools().iter().filter_map(|pool| pool.field(0)).collect();
    subscribe(&mut cluster, &fields);
    for field in &fields {
        must_claim(&mut cluster, 0, *field);
    }

    // The reports of the player's return overtake those of the absence.
    cluster.interceptor().frames(|_, _, frame| {
        match frame.messages.iter().find(|it| matches!(it, PeerMessage::Estates { .. })) {
            Some(PeerMessage::Estates { reports, .. }) => {
                Delivery::Delay(if reports[0].fields == 0 { 5 * SECOND } else { 2 * SECOND })
            }
            _ => drop_if(false),
        }
    });
    for node in [N3, N2, N1] {
        run_release(&mut cluster, node, FeatureLevel::NEWEST);
    }
    await_newest_level(&mut cluster);
    for field in &fields {
        let shard = shard_of(&cluster, *field);
        abandon(&mut cluster, *field);
        split(&mut cluster, shard);
        must_claim(&mut cluster, 0, *field);
    }

    cluster.interceptor().clear();
    cluster.run_for(5 * SECOND);
    assert_current(&mut cluster, 4);
    recover_and_check(&mut cluster);
}

#[test]
fn without_leases_a_subscription_has_no_bound_and_stays_at_its_replica() {
    let mut plan = plan(5, 3, 1);
    plan.settings.tunings.iter_mut().for_each(|tuning| tuning.leases = false);
    let mut cluster = managed_cluster_of(plan);
    let topic = Topic::Chunk(field(&cluster, 0).chunk());
    cluster.subscribe(1, topic);

    cluster.run_for(20 * SECOND);
    assert_eq!((cluster.mirror(1, topic).proven, cluster.stats().pushed), (None, 1));
}

#[test]
fn a_first_state_of_many_pushes_arrives_over_a_link_with_much_jitter() {
    assert_eq!(sim::run::run(Plan::of_seed(380_070_209).with_splits(), false).failure, None);
}
