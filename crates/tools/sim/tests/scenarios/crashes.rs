//! Power failures under load: torn log tails, and crashes around checkpoints and answers.

use crate::harness::*;
use sim::clock::Time;
use sim::fault::Fault;
use sim::run::run;

const ALL: [NodeId; 3] = [N1, N2, N3];

/// Players who act ten times a second each, for twenty seconds, on disks that are slow to sync.
fn under_load(seed: u64, script: Vec<(Time, Fault)>) -> Plan {
    let mut plan = Plan::quiet(seed, 3, 3, 2);
    for disk in &mut plan.disks {
        (disk.sync, disk.jitter) = (4 * MS, 8 * MS);
    }
    let end = Time(20 * SECOND);
    let script = script.into_iter().chain([(end, Fault::RepairAll)]).collect();
    Plan { script, ..plan }.with(|plan| {
        plan.workload.players = 6;
        plan.workload.hot_fields = 3;
        plan.workload.act_every = 100 * MS;
        plan.workload.act_until = end;
        plan.workload.min_commands = 500;
    })
}

fn assert_passes(plan: Plan, check_stats: impl FnOnce(&sim::stats::Stats)) {
    let seed = plan.seed;
    let report = run(plan, false);
    assert_eq!(report.failure, None, "seed {seed}");
    check_stats(&report.stats);
}

#[test]
fn acknowledged_claims_survive_a_power_failure_of_all_nodes() {
    for seed in 0..12 {
        let outages = [3, 7, 11, 15].into_iter().flat_map(|second| {
            let at = Time(second * SECOND + seed * 13 * MS);
            ALL.into_iter().flat_map(move |node| [(at, Fault::Crash(node)), (at.plus(200 * MS), Fault::Start(node))])
        });
        let mut script: Vec<_> = outages.collect();
        script.sort_by_key(|(at, _)| *at);
        assert_passes(under_load(seed, script), |stats| {
            assert_eq!(stats.crashes, 12);
            assert!(stats.done > 100, "{stats}");
        });
    }
}

#[test]
fn tails_torn_by_power_failures_lose_nothing_acknowledged() {
    let mut torn = 0;
    for seed in 0..12 {
        let mut script = Vec::new();
        for nth in 0..30 {
            let (at, node) = (Time(SECOND + nth * 600 * MS), ALL[usize::try_from((nth + seed) % 3).unwrap()]);
            script.extend([(at, Fault::Crash(node)), (at.plus(80 * MS), Fault::Start(node))]);
        }
        let mut plan = under_load(seed, script);
        plan.workload.act_every = 50 * MS;
        plan.disks.iter_mut().for_each(|disk| disk.sync = 15 * MS);
        assert_passes(plan, |stats| torn += stats.partly_torn);
    }
    assert!(torn >= 5, "only {torn} tails were torn in the middle: too few to prove anything");
}

#[test]
fn power_failures_around_checkpoints_and_log_trimming_lose_nothing() {
    let (mut from_checkpoint, mut trimmed, mut loads) = (0, 0, 0);
    for seed in 0..12 {
        let mut script = Vec::new();
        for nth in 0..25 {
            let (at, node) = (Time(SECOND + nth * 700 * MS + seed * 7 * MS), ALL[usize::try_from(nth % 3).unwrap()]);
            script.extend([(at, Fault::Crash(node)), (at.plus(60 * MS), Fault::Start(node))]);
        }
        let plan = under_load(seed, script).with(|plan| plan.settings.checkpoint_bytes = 400);
        assert_passes(plan, |stats| {
            from_checkpoint += stats.from_checkpoint;
            trimmed += stats.releases;
            loads += stats.chunk_loads;
        });
    }
    assert!(from_checkpoint > 100 && trimmed > 100 && loads > 100, "{from_checkpoint} {trimmed} {loads}");
}

#[test]
fn a_crash_between_checkpoint_and_log_trim_loses_nothing() {
    // Turns are delayed, so that a node can crash between a disk completion and the turn that handles it.
    let mut cluster = cluster_of(quiet(5, 3, 3, 1).with(|plan| {
        plan.settings.checkpoint_bytes = 200;
        plan.settings.turn_delay = 5 * MS;
    }));
    let (before, released) = (cluster.stats().checkpoints, cluster.stats().releases);
    let mut nth = 0;
    loop {
        let field = field(&cluster, nth);
        let op = claim(&mut cluster, 0, field);
        let durable = |cluster: &Cluster| cluster.stats().checkpoints > before;
        cluster.run_until(SECOND, |cluster| durable(cluster) || cluster.result(0, op).is_some());
        if durable(&cluster) {
            break;
        }
        nth += 1;
        assert!(nth < 50, "no checkpoint after {nth} claims");
    }
    assert_eq!(cluster.stats().releases, released, "no log has been trimmed yet");
    crash_all(&mut cluster, ALL);
    start_all(&mut cluster, ALL);
    let whose = name(&cluster, 0);
    for claimed in 0..nth {
        let field = field(&cluster, claimed);
        let op = read(&mut cluster, 1, field, Level::Strong, None);
        assert_eq!(owner(result(&mut cluster, 1, op, 10)), Some(whose));
    }
    recover_and_check(&mut cluster);
}

#[test]
fn an_answer_from_a_leader_with_a_stalled_disk_survives_its_crash() {
    let mut cluster = cluster(3);
    cluster.stall(N1, 3 * SECOND);
    // The vote of n1 is stuck on its disk; the others' votes are enough.
    let claimed = claim_nth(&mut cluster, 0, 0);
    cluster.crash(N1);
    let whose = name(&cluster, 0);
    let op = read(&mut cluster, 1, claimed, Level::Strong, None);
    assert_eq!(owner(result(&mut cluster, 1, op, 10)), Some(whose));
    recover_and_check(&mut cluster);
}

#[test]
fn a_claim_in_flight_at_an_isolated_leaders_crash_has_one_outcome() {
    for seed in 0..10 {
        let mut cluster = cluster_of(quiet(seed, 3, 3, 1));
        cluster.partition(&Partition::Sides(vec![N1]));
        let lonely = field(&cluster, 0);
        let op = claim(&mut cluster, 0, lonely);
        cluster.run_for(200 * MS);
        assert_eq!(cluster.result(0, op), None, "n1 alone cannot decide");
        cluster.crash(N1);
        cluster.heal();
        let other = claim(&mut cluster, 1, lonely);
        // The first client asks again as soon as it reaches a node: either may win, but not both, and not neither.
        let won = [(0, op), (1, other)].map(|(player, op)| is_claimed(&result(&mut cluster, player, op, 10)));
        assert_ne!(won[0], won[1]);
        recover_and_check(&mut cluster);
    }
}
