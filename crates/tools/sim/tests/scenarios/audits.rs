//! The consistency audit against the truth. The oracle checks every verdict; these tests check that the expected ones occur.

use crate::harness::*;
use consistency_audit::{Finding, ReadFinding};
use sim::oracle::Oracle;
use std::time::Duration;
use wire::audit::{AuditReport, AuditedAnswer, AuditedLevel, Freshness, RegionPair};
use wire::{Answer, AnswerBody, Receipt, Reply};

/// Three audited nodes. The clock of n3 drifts by this much.
fn audited_cluster(drift_ppm: i64) -> Cluster {
    let mut plan = quiet(7, 3, 3, 1).with(|plan| plan.features.audit_interval = Some(10 * MS));
    plan.clocks[2].drift_ppm = drift_ppm;
    managed_cluster_of(plan)
}

fn report(cluster: &Cluster, node: NodeId) -> AuditReport {
    cluster.machine(node).auditor().expect("it runs").report(cluster.now())
}

/// The verdicts of the auditor of `node` on reads at `level`; `None` is a read without an answer.
fn verdicts(cluster: &Cluster, node: NodeId, level: AuditedLevel) -> Vec<Option<Freshness>> {
    let rows = report(cluster, node).reads.into_iter().filter(|((of, _), _)| *of == level);
    rows.flat_map(|(_, answers)| answers).map(|answer| answer.map(|answer| answer.freshness)).collect()
}

/// Has n3 miss a write. It hears no peer, but still answers clients and auditors.
fn write_without_n3(cluster: &mut Cluster) {
    cluster.interceptor().frames(|from, to, _| drop_if(from == N3 || to == N3));
    claim_nth(cluster, 0, 0);
    cluster.run_for(5 * SECOND);
}

fn read_at_n3(cluster: &mut Cluster) {
    let op = read(cluster, 2, field(cluster, 0), Level::Eventual, Some(N3));
    result(cluster, 2, op, 5).expect("an eventual read is answered");
    cluster.run_for(3 * SECOND);
}

#[test]
fn a_replica_that_keeps_up_is_fresh_at_every_level_and_converges() {
    let mut cluster = audited_cluster(0);
    claim_nth(&mut cluster, 0, 0);
    cluster.run_for(SECOND);
    read_at_n3(&mut cluster);
    for level in [AuditedLevel::Strong, AuditedLevel::Bounded, AuditedLevel::Session, AuditedLevel::Eventual] {
        assert_eq!(verdicts(&cluster, N3, level), [Some(Freshness::Fresh)], "{level:?}");
    }
    let times: Vec<Option<u32>> = report(&cluster, N1).convergence.into_values().flatten().collect();
    assert!(times.len() == 2 && times.iter().all(Option::is_some), "{times:?}");
    recover_and_check(&mut cluster);
}

#[test]
fn a_replica_that_lags_with_drift_at_the_margin_is_stale_and_raises_no_alarm() {
    let mut cluster = audited_cluster(-20_000);
    write_without_n3(&mut cluster);
    read_at_n3(&mut cluster);
    let eventual = verdicts(&cluster, N3, AuditedLevel::Eventual);
    assert!(matches!(eventual[..], [Some(Freshness::Stale(_))]), "{eventual:?}");
    assert_eq!(verdicts(&cluster, N3, AuditedLevel::Bounded), [None]);
    let at_leader = report(&cluster, N1);
    assert!(at_leader.convergence.values().flatten().any(Option::is_none), "{at_leader:?}");
    assert_eq!(at_leader.false_receipts, 0);
    recover_and_check(&mut cluster);
}

#[test]
fn clock_drift_beyond_the_margin_raises_an_alarm() {
    let mut cluster = audited_cluster(-400_000);
    // The oracle would see the false receipt before the auditor does.
    cluster.tolerate("receipts");
    write_without_n3(&mut cluster);
    assert_eq!(cluster.oracle().violation().map(|violation| violation.property), Some("alarm"));
    let alarms = report(&cluster, N1).alarms;
    assert!(matches!(alarms[..], [alarm] if alarm.receipt.node == N3), "{alarms:?}");
}

#[test]
fn a_wrong_verdict_is_detected() {
    let cluster = cluster(3);
    let (now, machine, slot) = (cluster.now(), cluster.machine(N1), applied(&cluster, N1));
    let latest = Receipt { shard: SHARD, node: N1, slot, level: Level::Strong, bound_ms: Some(0) };
    // The read is sent one millisecond after the latest slot was acknowledged.
    let is_accepted = |slot, freshness| {
        let mut oracle = Oracle::new(cluster.map().clone(), Vec::new(), false);
        oracle.on_answer_sent(
            now,
            machine,
            &Answer::new(1, AnswerBody::Read { reply: Reply::Cheers, receipt: latest }),
        );
        let sent = Duration::from_micros(machine.now(now.plus(MS)).mono.0);
        let answer = Some((AuditedAnswer { latency_us: 0, bound_ms: None, freshness }, Receipt { slot, ..latest }));
        let regions = RegionPair { region: String::new(), leader: String::new() };
        oracle.on_finding(
            now,
            machine,
            &Finding::Read(ReadFinding { level: AuditedLevel::Eventual, regions, sent, answer }),
        );
        oracle.violation().is_none()
    };
    let verdicts = [Freshness::Fresh, Freshness::Stale(1_000), Freshness::Stale(1_001)];
    assert_eq!(verdicts.map(|verdict| is_accepted(slot, verdict)), [true, false, false]);
    assert_eq!(verdicts.map(|verdict| is_accepted(slot.prev(), verdict)), [false, true, false]);
}
