//! Shards that the policy has split, under real commands. The controller's own tests cover when a split waits.

use crate::harness::*;
use placement::splits::{Load, SplitLimits};
use sim::plan::BackupPlan;
use sim::player::Operation;
use world::{Command, FieldId};

fn limited(split: SplitLimits) -> Cluster {
    managed_cluster_of(quiet(7, 3, 3, 1).with(|plan| plan.policy.split = split))
}

fn shards(cluster: &Cluster) -> usize {
    cluster.map().shards().len()
}

/// Sends `per_s` commands a second, to `fields` in turn. Nobody owns them, so the commands cause no other log item.
fn play(cluster: &mut Cluster, fields: &[FieldId], per_s: u64, seconds: u64) {
    for (_, &field) in (0..per_s * seconds).zip(fields.iter().cycle()) {
        begin(cluster, 0, Operation::Command(Command::Harvest { field }));
        cluster.run_for(SECOND / per_s);
    }
    assert_no_violation(cluster);
}

/// One field in each of eight chunks.
fn scattered(cluster: &Cluster) -> Vec<FieldId> {
    (0..8).map(|nth| field(cluster, nth)).collect()
}

#[test]
fn a_growing_shard_is_split_during_a_backup_until_every_part_is_within_the_limit() {
    let split = SplitLimits { fields: Some(12), per_s: None };
    let mut cluster = managed_cluster_of(
        Plan { backups: Some(BackupPlan::default()), ..quiet(7, 3, 3, 1) }.with(|plan| plan.policy.split = split),
    );
    claim_many(&mut cluster, 12);
    cluster.run_for(15 * SECOND);
    assert_eq!(shards(&cluster), 1);

    (12..40).for_each(|nth| _ = claim_nth(&mut cluster, 0, nth));
    cluster.run_for(15 * SECOND);
    let fields =
        |info: &placement::ShardInfo| cluster.oracle().land_at(info.first).unwrap().0.parts().ownership.owned();
    assert_eq!(cluster.map().shards().iter().map(fields).collect::<Vec<_>>(), [10; 4]);

    await_point(&mut cluster);
    recover_and_check(&mut cluster);
}

#[test]
fn a_load_that_swings_around_the_limit_splits_once_and_a_burst_never() {
    let mut cluster = limited(SplitLimits { fields: None, per_s: Some(10) });
    let fields = scattered(&cluster);
    play(&mut cluster, &fields, 1, 60);
    play(&mut cluster, &fields, 200, 4);
    play(&mut cluster, &fields, 1, 60);
    assert_eq!(shards(&cluster), 1, "the average was above the limit, but the window was not");

    for _ in 0..6 {
        play(&mut cluster, &fields, 18, 30);
        play(&mut cluster, &fields, 6, 15);
    }
    assert_eq!(shards(&cluster), 2);

    let directory = cluster.controller_replica().unwrap().state().directory();
    let [past] = directory.splits_of(SHARD).collect::<Vec<_>>()[..] else { panic!("{directory:?}") };
    assert!(past.decision.load == Load::Commands && (11..=18).contains(&past.decision.measured), "{past:?}");
    recover_and_check(&mut cluster);
}

#[test]
fn a_hot_chunk_is_named_and_splits_nothing() {
    let mut cluster = limited(SplitLimits { fields: None, per_s: Some(10) });
    let hot_spots = |cluster: &Cluster| {
        let machine = cluster.machine(cluster.controller().unwrap());
        machine.host().unwrap().vitals(machine.now(cluster.now())).hot_spots
    };
    let (hot, other) = (field(&cluster, 0), field(&cluster, 1));
    play(&mut cluster, &[vec![hot; 19], vec![other]].concat(), 40, 100);

    let [spot] = hot_spots(&cluster)[..] else { panic!("{:?}", hot_spots(&cluster)) };
    assert_eq!((shards(&cluster), spot.peak.chunk, spot.peak.load, spot.total), (1, Some(hot.chunk()), 38, 40));

    cluster.run_for(60 * SECOND);
    assert_eq!(hot_spots(&cluster), []);
}
