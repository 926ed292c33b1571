//! Wall clocks that are wrong, and are corrected.

use crate::harness::*;
use sim::clock::{MS, SECOND};
use sim::cluster::Cluster;

const MINUTE: i64 = 60_000;

fn log_time(cluster: &Cluster) -> u64 {
    let host = cluster.machine(N1).host().expect("it runs");
    host.replica(SHARD).expect("it votes").state().log_time().0
}

fn set_all(cluster: &mut Cluster, ahead_ms: i64) {
    for node in [N1, N2, N3] {
        cluster.machine_mut(node).set_wall_clock(ahead_ms);
    }
}

#[test]
fn three_nodes_all_clocks_set_by_minutes_an_hour_or_a_day_and_corrected_claims_go_on_and_log_time_runs_on() {
    for off in [5 * MINUTE, 60 * MINUTE, 24 * 60 * MINUTE] {
        for off in [off, -off] {
            let mut cluster = cluster(3);
            let mut fields = (0..).map(|nth| field(&cluster, nth)).take(5).collect::<Vec<_>>().into_iter();
            let mut claim_at_once = |cluster: &mut Cluster| {
                let begin = cluster.now();
                must_claim(cluster, 1, fields.next().expect("one for each"));
                assert!(
                    cluster.now().0 - begin.0 < SECOND,
                    "{off} ms off: it took {} ms",
                    (cluster.now().0 - begin.0) / MS
                );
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
fn three_nodes_one_clock_a_day_off_dates_nothing_whoever_leads() {
    for off in [24 * 60 * MINUTE, -24 * 60 * MINUTE] {
        let mut cluster = cluster(3);
        let first = field(&cluster, 0);
        must_claim(&mut cluster, 1, first);
        let begin = (cluster.now().0 / MS, log_time(&cluster));
        cluster.machine_mut(N1).set_wall_clock(off);
        for nth in 1..4 {
            cluster.run_for(5 * SECOND);
            let next = field(&cluster, nth);
            must_claim(&mut cluster, 1, next);
        }
        let (passed, ran) = (cluster.now().0 / MS - begin.0, log_time(&cluster) - begin.1);
        assert!(ran.abs_diff(passed) < 3_000, "{ran} ms in {passed}");
        recover_and_check(&mut cluster);
    }
}
