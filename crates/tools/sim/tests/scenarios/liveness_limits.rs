//! Runs in which the protocol's own timers delay the recovery or the health reports. The checks must allow for those timers, and no more.

use crate::harness::*;
use archive::Schedule;
use placement::directory::Task;
use sim::clock::Time;
use sim::disk::DiskSpeed;
use sim::plan::BackupPlan;
use sim::player::Player;
use std::time::Duration;
use wire::DirectoryAsk;

/// Like [`recover_and_check`], but the interceptor stays. Returns how long the recovery took.
fn time_to_recover(cluster: &mut Cluster) -> Micros {
    let began = cluster.now();
    cluster.repair_all();
    cluster.run_to_end();
    assert_no_violation(cluster);
    cluster.now().since(began)
}

#[test]
fn an_archiver_waits_out_a_request_that_was_lost_just_before_the_repair() {
    let mut cluster = managed_cluster(7, 3, 1);
    cluster.interceptor().calls(|_, body| drop_if(is_part(body)));
    cluster.start_backups(BackupPlan::default());
    cluster.run_for(100 * MS);

    let mut transfer = Some(Delivery::Delay(6 * SECOND));
    cluster.interceptor().calls(move |_, body| transfer.take_if(|_| is_part(body)).unwrap_or_default());
    assert!(time_to_recover(&mut cluster) > 15 * SECOND);
}

#[test]
fn an_archiver_that_never_gets_a_base_is_detected() {
    let mut cluster = managed_cluster(7, 3, 1);
    cluster.interceptor().calls(|_, body| drop_if(is_part(body)));
    cluster.start_backups(BackupPlan::default());
    cluster.repair_all();
    cluster.run_to_end();
    assert!(cluster.oracle().violation().is_some_and(|it| it.what.contains("restore point")));
}

#[test]
fn the_repair_ends_the_log_pressure_that_overrides_an_archivers_hold() {
    let plan = quiet(7, 3, 3, 1).with(|plan| {
        plan.settings.trim_eagerly = true;
        plan.settings.checkpoint_bytes = 1;
    });
    let mut cluster = managed_cluster_of(plan);
    cluster.interceptor().calls(|_, _| Delivery::Delay(300 * MS));
    cluster.start_backups(BackupPlan::default());
    let claim_steadily = |cluster: &mut Cluster, first: usize| {
        for nth in first..first + 20 {
            claim_nth(cluster, 0, nth);
            cluster.run_for(400 * MS);
        }
    };

    claim_steadily(&mut cluster, 0);
    assert_eq!(cluster.backed_up_at(), None, "each base has lost its log");
    cluster.repair_all();
    claim_steadily(&mut cluster, 20);
    assert!(cluster.backed_up_at().is_some());
}

#[test]
fn confirmations_in_step_with_the_check_are_not_taken_for_retransmissions() {
    let mut plan = quiet(7, 3, 3, 1);
    plan.settings.tunings.iter_mut().for_each(|tuning| tuning.leases = false);
    let mut cluster = managed_cluster_of(plan);
    cluster.interceptor().frames(|_, _, _| Delivery::Delay(50 * MS));
    let schedule = Schedule { round_interval: Duration::from_millis(250), ..Schedule::default() };
    cluster.start_backups(BackupPlan { schedule, ..BackupPlan::default() });
    await_point(&mut cluster);

    // The rounds and the checks have the same interval, so every check finds a strong read waiting for its quorum.
    let is_confirming = |cluster: &Cluster| cluster.machine(N1).host().unwrap().retrying_shard().is_some();
    assert!(cluster.run_until(SECOND, is_confirming));
    cluster.run_for(50 * MS);
    assert!(time_to_recover(&mut cluster) < 3 * SECOND);
}

#[test]
fn a_rebalance_that_begins_once_the_nodes_are_stable_may_finish() {
    let mut cluster = managed_cluster_of(quiet(7, 4, 3, 8).with(|plan| plan.limits.min_duration = Time(60 * SECOND)));
    order(&mut cluster, DirectoryAsk::Begin(Task::Drain(N4)));
    assert!(cluster.run_until(20 * SECOND, |cluster| cluster.machine(N4).host().unwrap().replicas().count() == 0));
    cluster.crash(N4);
    cluster.run_for(4 * SECOND);
    order(&mut cluster, DirectoryAsk::Undrain(N4));
    cluster.run_for(SECOND);

    // Over these distances the moves back to n4 end more than 15 s after the repair.
    cluster.interceptor().frames(|_, _, _| Delivery::Delay(200 * MS));
    time_to_recover(&mut cluster);
    assert!(cluster.machine(N4).host().unwrap().replicas().count() > 0);
}

#[test]
fn a_rebalance_after_a_recovery_without_a_majority_may_finish() {
    let mut cluster = managed_cluster_of(quiet(7, 5, 3, 1).with(|plan| plan.limits.min_duration = Time(60 * SECOND)));
    for _ in 0..3 {
        split(&mut cluster, SHARD);
    }
    cluster.run_for(SECOND);
    let spare = NodeId(5);
    let replicas = |cluster: &Cluster| cluster.machine(spare).host().unwrap().replicas().count();
    assert_eq!(replicas(&cluster), 0);

    cluster.lose(&[N2, N3, N4]);
    cluster.interceptor().frames(|_, _, _| Delivery::Delay(200 * MS));
    assert!(cluster.run_until(60 * SECOND, |cluster| cluster.repaired_at().is_some()));
    cluster.run_for(15 * SECOND);
    assert!(cluster.run_until(5 * SECOND, |cluster| cluster.recovery_blocker().is_some()), "replicas still move");

    cluster.run_to_end();
    assert_no_violation(&cluster);
    assert_eq!(replicas(&cluster), 2);
}

#[test]
fn a_leader_that_waits_for_a_chunk_is_reported_within_its_election_timeouts() {
    let mut plan = quiet(7, 3, 3, 1).with(|plan| plan.settings.checkpoint_bytes = 1);
    plan.settings.tunings.iter_mut().for_each(|tuning| tuning.election_timeout = 3 * SECOND);
    // The logs are fast, but each page takes half a minute.
    plan.disks.fill(DiskSpeed { sync: MS, jitter: Micros(1), pages: 30_000 });
    let mut cluster = managed_cluster_of(plan);
    let probed = Player::health_field(&cluster.pools()[0]).unwrap();
    must_claim(&mut cluster, 0, probed);
    cluster.run_for(100 * SECOND);
    // After a restart, all chunks are on the disk.
    crash_all(&mut cluster, [N1, N2, N3]);
    start_all(&mut cluster, [N1, N2, N3]);
    cluster.run_for(10 * SECOND);

    let duration = cluster.freeze_faults();
    cluster.run_for(duration);
    assert_no_violation(&cluster);
    for machine in cluster.machines() {
        assert_eq!(machine.host().unwrap().unserved(machine.now(cluster.now()).mono), [SHARD]);
    }
}

#[test]
fn the_final_check_waits_until_a_slow_disk_has_stored_a_merge() {
    let mut plan = quiet(7, 3, 3, 1).with(|plan| {
        plan.settings.checkpoint_bytes = 1;
        plan.settings.memory_bytes = 1;
    });
    plan.disks[2].pages = SECOND / plan.disks[2].sync;
    let mut cluster = managed_cluster_of(plan);
    let child = split(&mut cluster, SHARD);
    let field = field_of(&cluster, child, 0);
    must_claim(&mut cluster, 0, field);
    cluster.run_for(10 * SECOND);

    merge(&mut cluster, child);
    let waits = |cluster: &Cluster| cluster.recovery_blocker().is_some_and(|it| it.starts_with("n3 has yet to store"));
    assert!(cluster.run_until(10 * SECOND, waits));
    recover_and_check(&mut cluster);
}
