//! Wrong wall clocks must not disturb log time.

use crate::harness::*;
use client_proto::{Failure, Reason};
use placement::ShardId;
use std::time::Duration;

const MINUTE: i64 = 60_000;

fn log_time(cluster: &Cluster) -> u64 {
    replica(cluster, N1).state().log_time().0
}

fn set_all(cluster: &mut Cluster, ahead_ms: i64) {
    for node in [N1, N2, N3] {
        cluster.machine_mut(node).set_wall_clock(ahead_ms);
    }
}

#[test]
fn log_time_runs_steadily_when_all_clocks_are_stepped_and_corrected() {
    for off in [5 * MINUTE, 60 * MINUTE, 24 * 60 * MINUTE] {
        for off in [off, -off] {
            let mut cluster = cluster(3);
            let mut fields = (0..).map(|nth| field(&cluster, nth)).take(5).collect::<Vec<_>>().into_iter();
            let mut claim_at_once = |cluster: &mut Cluster| {
                let begin = cluster.now();
                must_claim(cluster, 1, fields.next().expect("one for each"));
                let took = cluster.now().since(begin);
                assert!(took < SECOND, "{off} ms off: it took {took:?}");
                (cluster.now().0 / MS, log_time(cluster))
            };
            let mut before = claim_at_once(&mut cluster);
            for ahead in [off, 0] {
                set_all(&mut cluster, ahead);
                for _ in 0..2 {
                    let now = claim_at_once(&mut cluster);
                    let (passed, ran) = (now.0 - before.0, now.1 - before.1);
                    let (least, most) = (passed - passed / 16, passed + passed / 16);
                    assert!(
                        (least.saturating_sub(20)..=most + 20).contains(&ran),
                        "{off} ms off: {ran} ms in {passed}"
                    );
                    before = now;
                    cluster.run_for(16 * SECOND);
                }
            }
            recover_and_check(&mut cluster);
        }
    }
}

#[test]
fn a_leaders_clock_that_is_a_day_off_does_not_move_log_time() {
    for off in [24 * 60 * MINUTE, -24 * 60 * MINUTE] {
        let mut cluster = cluster(3);
        claim_nth(&mut cluster, 1, 0);
        let begin = (cluster.now().0 / MS, log_time(&cluster));
        cluster.machine_mut(N1).set_wall_clock(off);
        for nth in 1..4 {
            cluster.run_for(5 * SECOND);
            claim_nth(&mut cluster, 1, nth);
        }
        let (passed, ran) = (cluster.now().0 / MS - begin.0, log_time(&cluster) - begin.1);
        assert!(ran.abs_diff(passed) < 3_000, "{ran} ms in {passed}");
        recover_and_check(&mut cluster);
    }
}

#[test]
fn a_client_whose_attempts_overlap_learns_a_log_time_that_is_a_day_ahead() {
    let mut plan = quiet(7, 3, 3, 1);
    plan.workload.options.attempt_timeout = Duration::from_millis(300);
    let mut cluster = cluster_of(plan);
    for ahead in [24 * 60 * MINUTE, 0] {
        crash_all(&mut cluster, [N1, N2, N3]);
        set_all(&mut cluster, ahead);
        start_all(&mut cluster, [N1, N2, N3]);
        cluster.run_for(5 * SECOND);
        claim_nth(&mut cluster, 0, usize::from(ahead == 0));
    }

    // Each refusal arrives after the next attempt has left, so the client cannot rule out that its first claim was applied.
    cluster.interceptor().answers(|_, _, _| Delivery::Delay(400 * MS));
    let field = field(&cluster, 2);
    let first = claim(&mut cluster, 1, field);
    let first = result(&mut cluster, 1, first, 10);
    assert!(matches!(first, Err(Failure::Unavailable { reason: Reason::Forgotten, .. })), "{first:?}");

    must_claim(&mut cluster, 1, field);
    recover_and_check(&mut cluster);
}

#[test]
fn shards_that_were_idle_under_wrong_clocks_follow_the_one_that_is_ahead() {
    // With one voter for each shard, only a message can tell the other nodes.
    let mut cluster = managed_cluster_of(Plan::quiet(7, 3, 1, 4));
    let time_of_claim = |cluster: &mut Cluster, shard: u32, nth: usize| {
        let field = field_of(cluster, ShardId(shard), nth);
        must_claim(cluster, 0, field);
        let mut replicas = cluster.machines().iter().filter_map(|machine| machine.host()?.replica(ShardId(shard)));
        replicas.next().unwrap().state().log_time().0
    };
    let mut ahead = 0;
    for (nth, offset) in [40 * 24 * 60 * MINUTE, 0].into_iter().enumerate() {
        crash_all(&mut cluster, [N1, N2, N3]);
        set_all(&mut cluster, offset);
        start_all(&mut cluster, [N1, N2, N3]);
        cluster.run_for(5 * SECOND);
        ahead = time_of_claim(&mut cluster, 2, nth);
    }

    for shard in [1, 3, 4] {
        let time = time_of_claim(&mut cluster, shard, 0);
        assert!(time.abs_diff(ahead) < 2_000, "shard {shard} is at {time}, not at {ahead}");
    }
    recover_and_check(&mut cluster);
}

#[test]
fn a_leader_with_a_wrong_clock_keeps_the_majoritys_time_while_it_is_cut_off() {
    let mut cluster = cluster(3);
    claim_nth(&mut cluster, 1, 0);
    let before = log_time(&cluster);
    cluster.machine_mut(N1).set_wall_clock(24 * 60 * MINUTE);
    cluster.run_for(5 * SECOND);
    cluster.partition(&Partition::Sides(vec![N1]));
    cluster.run_for(5 * SECOND);

    // A batch that it stamps now may still be chosen, and all shards would follow.
    let machine = cluster.machine(N1);
    let ran = machine.host().unwrap().log_time(machine.now(cluster.now())).0 - before;
    assert!(ran < 13_000, "{ran} ms in 10 s");
    recover_and_check(&mut cluster);
}
