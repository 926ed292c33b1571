//! Latency of claims, leadership transfers and flexible quorums across continents.

use crate::harness::*;
use placement::QuorumPolicy;
use sim::disk::DiskSpeed;
use sim::player::Operation;
use sim::releases::Releases;
use std::time::Duration;
use wire::Change;
use world::{CharacterId, Command};

/// One way.
const FAR: Micros = Micros::from_ms(100);

/// Sets the one-way latency between every two machines, by their indexes.
fn set_latencies(plan: &mut Plan, latency: impl Fn(usize, usize) -> Micros) {
    for (a, row) in plan.network.latency.iter_mut().enumerate() {
        for (b, way) in row.iter_mut().enumerate().filter(|(b, _)| a != *b) {
            *way = latency(a, b);
        }
    }
}

/// Five nodes, each a tenth of a second from the others, and a player near each.
fn far_apart() -> Cluster {
    let mut plan = quiet(7, 5, 3, 1);
    set_latencies(&mut plan, |a, b| FAR + Micros(100 * a.abs_diff(b) as u64));
    cluster_of(plan)
}

/// Has every player claim and abandon a field repeatedly while `does` runs, and returns the highest latency.
fn longest(cluster: &mut Cluster, does: impl FnOnce(&mut Cluster)) -> Micros {
    let mut waits = [None; 5];
    let (mut longest, mut does) = (Micros(0), Some(does));
    for step in 0..500 {
        if step == 50 {
            does.take().expect("once")(cluster);
        }
        for (player, wait) in waits.iter_mut().enumerate() {
            let field = field(cluster, player);
            let mut owned = false;
            if let Some((op, start)) = *wait {
                let Some(result) = cluster.result(player, op) else { continue };
                owned = is_claimed(result);
                assert!(result.is_ok(), "{result:?}");
                longest = longest.max(cluster.now().0 - start);
            }
            let command =
                if owned { Command::Abandon { field } } else { Command::Claim { field, character: CharacterId(0) } };
            let op = begin(cluster, player, Operation::Command(command));
            *wait = Some((op, cluster.now().0));
        }
        cluster.run_for(10 * MS);
        assert_no_violation(cluster);
    }
    longest
}

#[test]
fn a_leadership_transfer_or_new_member_delays_claims_by_few_round_trips() {
    let mut cluster = far_apart();
    let usual = longest(&mut cluster, |_| ());
    let leader = leader(&cluster).expect("there is a leader");
    let other = [N1, N2, N3].into_iter().find(|node| *node != leader).expect("another voter");
    let lead = longest(&mut cluster, |cluster| cluster.ask_for(leader, SHARD, Change::Lead(other)));
    let add = longest(&mut cluster, |cluster| cluster.ask_for(other, SHARD, Change::Add(N4)));
    println!("a claim takes at most {usual:?}, {lead:?} while the leader changes, {add:?} while a node joins");
    assert!(usual < 5 * FAR, "{usual:?}");
    assert!(lead < 13 * FAR && add < 9 * FAR, "{lead:?} and {add:?} with {FAR:?} one way");
    cluster.run_for(SECOND);
    recover_and_check(&mut cluster);
}

/// Five nodes, of which n1 and n2 are neighbours; returns how long a claim beside n1 takes while n1 leads.
fn claim_beside_two_neighbours(deciding: QuorumPolicy) -> (Cluster, Micros) {
    let mut plan =
        Plan { releases: Releases::Newest, ..quiet(7, 5, 5, 1) }.with(|plan| plan.policy.deciding = deciding);
    set_latencies(&mut plan, |a, b| if a + b == 1 { 2 * MS } else { FAR });
    let mut cluster = cluster_of(plan);
    cluster.run_for(15 * SECOND);
    let first = leader(&cluster).expect("there is a leader");
    cluster.ask_for(first, SHARD, Change::Lead(N1));
    cluster.run_for(2 * SECOND);
    let (field, start) = (field(&cluster, 0), cluster.now().0);
    must_claim(&mut cluster, 0, field);
    let took = cluster.now().0 - start;
    (cluster, took)
}

#[test]
fn with_a_quorum_of_any_two_a_claim_waits_only_for_the_nearest_voter() {
    let (_, by_majority) = claim_beside_two_neighbours(QuorumPolicy::Majority);
    let (mut cluster, by_any_two) = claim_beside_two_neighbours(QuorumPolicy::Any(2));
    assert!(by_majority > 2 * FAR && by_any_two < FAR / 4, "{by_majority:?} and {by_any_two:?}");
    cluster.crash(N1);
    cluster.run_for(5 * SECOND);
    claim_nth(&mut cluster, 1, 1);
    recover_and_check(&mut cluster);
}

#[test]
fn a_transfer_to_a_distant_node_takes_one_election() {
    let mut plan = quiet(7, 3, 3, 1);
    set_latencies(&mut plan, |a, b| if a == 2 || b == 2 { FAR } else { 5 * MS });
    let mut cluster = cluster_of(plan);
    for to in [N1, N3, N2, N3, N1] {
        let (leads, before) = (leader(&cluster).expect("there is a leader"), cluster.elections(SHARD));
        cluster.ask_for(leads, SHARD, Change::Lead(to));
        cluster.run_for(3 * SECOND);
        let held = cluster.elections(SHARD) - before;
        assert_eq!((leader(&cluster), held), (Some(to), u64::from(to != leads)), "after {leads}");
    }
    recover_and_check(&mut cluster);
}

#[test]
fn nine_nodes_on_a_starved_machine_found_a_world_and_take_a_claim() {
    let mut plan = Plan { releases: Releases::Newest, ..Plan::quiet(7, 9, 3, 8) }
        .with(|plan| plan.settings.turn_delay = 700 * MS)
        .with_zones();
    set_latencies(&mut plan, |a, b| if a % 3 == b % 3 { MS } else { FAR });
    plan.disks.fill(DiskSpeed { sync: 350 * MS, jitter: 700 * MS, pages: 2 });
    plan.workload.options.request_timeout = Duration::from_secs(15);
    let mut cluster = Cluster::new(plan, false);

    // `icefarm up` waits a minute for a moment at which all nodes are ready.
    let is_ready = |cluster: &Cluster| {
        let mut hosts = cluster.machines().iter().map(|machine| machine.host());
        hosts.all(|host| host.is_some_and(host::Host::is_ready)) && leader(cluster).is_some()
    };
    assert!(cluster.run_until(60 * SECOND, is_ready), "{:?}", cluster.recovery_blocker());
    claim_nth(&mut cluster, 0, 0);
}
