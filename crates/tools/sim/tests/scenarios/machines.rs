//! Four machines with four nodes each: one dies, returns from an old image, or has a wrong clock.

use crate::harness::*;
use placement::ShardId;
use std::collections::BTreeSet;

const MACHINE: [NodeId; 4] = [N1, NodeId(5), NodeId(9), NodeId(13)];
const SHARDS: u32 = 16;

fn plan() -> Plan {
    Plan { shared_machines: Some(4), ..quiet(7, 16, 3, SHARDS) }
}

fn settled(plan: Plan) -> Cluster {
    let mut cluster = managed_cluster_of(plan);
    await_newest_level(&mut cluster);
    cluster.run_for(5 * SECOND);
    cluster
}

fn claim_everywhere(cluster: &mut Cluster, nth: usize) {
    for shard in (1..=SHARDS).map(ShardId) {
        let field = field_of(cluster, shard, nth);
        must_claim(cluster, 1, field);
    }
}

#[test]
fn the_replicas_of_a_dead_machine_are_replaced_on_machines_without_a_voter() {
    let mut cluster = settled(plan().with(|plan| plan.policy.replace_after_s = 10));
    crash_all(&mut cluster, MACHINE);
    cluster.run_for(3 * SECOND);
    claim_everywhere(&mut cluster, 0);

    cluster.run_for(40 * SECOND);
    for shard in (1..=SHARDS).map(ShardId) {
        let machines: BTreeSet<u32> = voters(&cluster, shard).iter().map(|voter| voter.0 % 4).collect();
        assert_eq!(machines, [0, 2, 3].into(), "shard {shard}");
    }
    recover_and_check(&mut cluster);
}

#[test]
fn a_move_within_a_machine_never_gives_that_machine_two_votes() {
    let mut cluster = settled(Plan { shared_machines: Some(3), ..quiet(7, 6, 3, 1) });
    begin_job(&mut cluster, placement::directory::Task::Drain(N2));

    assert!(cluster.run_until(30 * SECOND, |cluster| voters(cluster, SHARD) != [N1, N2, N3]));
    assert_eq!(voters(&cluster, SHARD), [N1, N3, N5]);
}

/// The nodes return before their lease grants expire, and with the boot numbers under which they have led.
#[test]
fn the_nodes_of_an_old_image_lose_their_shards_and_discard_their_disks() {
    let mut cluster = settled(plan());
    crash_all(&mut cluster, MACHINE);
    for node in MACHINE {
        cluster.copy_disk(node);
    }
    start_all(&mut cluster, MACHINE);
    cluster.run_for(5 * SECOND);
    claim_everywhere(&mut cluster, 0);

    cluster.roll_back(&MACHINE);
    start_all(&mut cluster, MACHINE);
    if !cluster.run_until(10 * SECOND, |cluster| cluster.stats().discarded_disks == 4) {
        let doubts = MACHINE.map(|node| cluster.machine(node).host().and_then(host::Host::doubt));
        fail(&cluster, &format!("{} disks are discarded: {doubts:?}", cluster.stats().discarded_disks));
    }
    claim_everywhere(&mut cluster, 1);
    recover_and_check(&mut cluster);
}

#[test]
fn a_machine_whose_clock_is_a_day_ahead_does_not_move_log_time() {
    const DAY_MS: u32 = 86_400_000;
    let mut cluster = settled(plan());
    let time = |cluster: &Cluster| replica(cluster, N1).state().log_time().0;
    claim_everywhere(&mut cluster, 0);
    let before = time(&cluster);

    for node in MACHINE {
        cluster.machine_mut(node).set_wall_clock(DAY_MS.into());
    }
    cluster.run_for(5 * SECOND);
    assert_eq!(leader(&cluster), Some(N1));
    claim_everywhere(&mut cluster, 1);
    assert!(time(&cluster) < before + u64::from(DAY_MS) / 1_000);
    recover_and_check(&mut cluster);
}
