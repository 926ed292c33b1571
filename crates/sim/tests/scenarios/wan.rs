//! Nodes on different continents.

use crate::harness::*;
use paxos::NodeId;
use placement::Deciding;
use sim::clock::{MS, SECOND};
use sim::cluster::Cluster;
use sim::plan::Plan;
use sim::player::Operation;
use sim::releases::Releases;
use wire::Change;
use world::{CharacterId, Command};

/// One way, in microseconds.
const FAR: u64 = 100 * MS;

/// Five nodes, each a tenth of a second from the others, and a player near each.
fn far_apart() -> Cluster {
    let mut plan = Plan { players: 5, ..Plan::quiet(7, 5, 3, 1) };
    for (a, row) in plan.latency.iter_mut().enumerate() {
        for (b, way) in row.iter_mut().enumerate().filter(|(b, _)| a != *b) {
            *way = FAR + 100 * (a.abs_diff(b) as u64);
        }
    }
    cluster_of(plan)
}

/// Has every player claim a field and abandon it, again and again, while `does` happens; returns the longest time that one of these took.
fn longest(cluster: &mut Cluster, does: impl FnOnce(&mut Cluster)) -> u64 {
    let mut waits = [None; 5];
    let (mut longest, mut does) = (0, Some(does));
    for step in 0..500 {
        if step == 50 {
            does.take().expect("once")(cluster);
        }
        for (player, wait) in waits.iter_mut().enumerate() {
            let field = field(cluster, player);
            let mut owned = false;
            if let Some((op, invocation)) = *wait {
                let Some(result) = cluster.result(player, op) else { continue };
                owned = is_claimed(result);
                assert!(result.is_ok(), "{result:?}");
                longest = longest.max(cluster.now().0 - invocation);
            }
            let command =
                if owned { Command::Abandon { field } } else { Command::Claim { field, character: CharacterId(0) } };
            let op = cluster.begin(player, Operation::Command(command)).expect("it has a connection");
            *wait = Some((op, cluster.now().0));
        }
        cluster.run_for(10 * MS);
        assert_no_violation(cluster);
    }
    longest
}

#[test]
fn five_nodes_far_apart_a_new_leader_or_member_holds_claims_up_for_few_round_trips() {
    let mut cluster = far_apart();
    let usual = longest(&mut cluster, |_| ());
    let leader = leader(&cluster).expect("somebody leads");
    let other = [N1, N2, N3].into_iter().find(|node| *node != leader).expect("another voter");
    let lead = longest(&mut cluster, |cluster| cluster.ask_for(leader, SHARD, Change::Lead(other)));
    let add = longest(&mut cluster, |cluster| cluster.ask_for(other, SHARD, Change::Add(NodeId(4))));
    println!("a claim takes at most {usual} us, {lead} while the leader changes, {add} while a node joins");
    assert!(usual < 5 * FAR, "{usual}");
    assert!(lead < 13 * FAR && add < 9 * FAR, "{lead} and {add} with {FAR} one way");
    cluster.run_for(SECOND);
    recover_and_check(&mut cluster);
}

/// Five nodes, of which n1 and n2 are neighbours; returns how long a claim beside n1 takes while n1 leads.
fn claim_beside_two_neighbours(deciding: Deciding) -> (Cluster, u64) {
    let mut plan = Plan { players: 5, deciding, releases: Releases::Newest, ..Plan::quiet(7, 5, 5, 1) };
    for (a, row) in plan.latency.iter_mut().enumerate() {
        for (b, way) in row.iter_mut().enumerate().filter(|(b, _)| a != *b) {
            *way = if a + b == 1 { 2 * MS } else { FAR };
        }
    }
    let mut cluster = cluster_of(plan);
    cluster.run_for(15 * SECOND);
    let first = leader(&cluster).expect("somebody leads");
    cluster.ask_for(first, SHARD, Change::Lead(N1));
    cluster.run_for(2 * SECOND);
    let (field, invocation) = (field(&cluster, 0), cluster.now().0);
    must_claim(&mut cluster, 0, field);
    let took = cluster.now().0 - invocation;
    (cluster, took)
}

#[test]
fn five_nodes_of_which_any_two_decide_a_claim_waits_for_the_nearest_and_one_node_may_be_lost() {
    let (_, by_majority) = claim_beside_two_neighbours(Deciding::Majority);
    let (mut cluster, by_any_two) = claim_beside_two_neighbours(Deciding::Any(2));
    assert!(by_majority > 2 * FAR && by_any_two < FAR / 4, "{by_majority} and {by_any_two} us");
    cluster.crash(N1);
    cluster.run_for(5 * SECOND);
    let another = field(&cluster, 1);
    must_claim(&mut cluster, 1, another);
    recover_and_check(&mut cluster);
}

#[test]
fn three_nodes_one_far_from_the_others_leads_if_it_is_to_and_nobody_stands_against_it() {
    let mut plan = Plan { players: 3, ..Plan::quiet(7, 3, 3, 1) };
    for (a, row) in plan.latency.iter_mut().enumerate() {
        for (b, way) in row.iter_mut().enumerate().filter(|(b, _)| a != *b) {
            *way = if a == 2 || b == 2 { FAR } else { 5 * MS };
        }
    }
    let mut cluster = cluster_of(plan);
    for to in [N1, N3, N2, N3, N1] {
        let (leads, before) = (leader(&cluster).expect("somebody leads"), elections(&cluster));
        cluster.ask_for(leads, SHARD, Change::Lead(to));
        cluster.run_for(3 * SECOND);
        let held = elections(&cluster) - before;
        assert_eq!((leader(&cluster), held), (Some(to), u64::from(to != leads)), "after {leads}");
    }
    recover_and_check(&mut cluster);
}
