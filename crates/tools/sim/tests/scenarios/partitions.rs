//! Full, partial and one-way network partitions.

use crate::harness::*;
use client_proto::{Applied, Failure, Reason};
use placement::ShardId;
use std::collections::BTreeMap;

const ELECTION_TIMEOUT: Micros = SECOND;

#[test]
fn in_a_partition_the_majority_serves_and_the_minority_serves_only_eventual_reads() {
    let mut cluster = cluster(3);
    let (old, new) = (field(&cluster, 0), field(&cluster, 1));
    must_claim(&mut cluster, 0, old);
    cluster.run_for(SECOND);
    cluster.partition(&Partition::Sides(vec![N1]));
    cluster.run_for(3 * SECOND);
    // The leader was n1; the others have another leader by now.
    must_claim(&mut cluster, 1, new);
    let strong = read(&mut cluster, 0, old, Level::Strong, None);
    match result(&mut cluster, 0, strong, 20) {
        Err(Failure::Unavailable { applied: Applied::No, reason: Reason::NoQuorum, missing, .. }) => {
            assert_eq!(missing, [N2, N3]);
        }
        other => panic!("the minority answered a strong read with {other:?}"),
    }
    let third = field(&cluster, 2);
    let claimed = claim(&mut cluster, 0, third);
    let refused = result(&mut cluster, 0, claimed, 20);
    assert!(matches!(refused, Err(Failure::Unavailable { .. })), "{refused:?}");
    let eventual = read(&mut cluster, 0, old, Level::Eventual, Some(N1));
    let here = name(&cluster, 0);
    assert_eq!(owner(result(&mut cluster, 0, eventual, 5)), Some(here));
    let unseen = read(&mut cluster, 0, new, Level::Eventual, Some(N1));
    assert_eq!(owner(result(&mut cluster, 0, unseen, 5)), None, "what the majority did cannot have come here");
    recover_and_check(&mut cluster);
    assert_owner(&mut cluster, 0, new, 1, 5);
}

#[test]
fn the_hub_of_a_star_leads_within_four_election_time_outs() {
    for hub in (1..=5).map(NodeId) {
        let mut cluster = cluster(5);
        cluster.partition(&Partition::Star(hub));
        let led = cluster.run_until(4 * ELECTION_TIMEOUT, |cluster| {
            cluster.paxos(hub, SHARD).is_some_and(paxos::Replica::is_leader) && leader(cluster) == Some(hub)
        });
        assert_no_violation(&cluster);
        assert!(led, "{hub} does not lead");
        let (player, field) = (hub.0 as usize - 1, field(&cluster, 0));
        must_claim(&mut cluster, player, field);
        recover_and_check(&mut cluster);
    }
}

/// What holds for one shard holds for all shards of a node at once.
#[test]
fn the_hub_of_a_star_leads_256_shards_within_four_election_time_outs() {
    let mut cluster = cluster_of(quiet(7, 5, 5, 256));
    let shards: Vec<ShardId> = cluster.map().shards().iter().map(|info| info.shard).collect();
    assert_eq!(shards.len(), 256);
    cluster.partition(&Partition::Star(N3));
    let begin = cluster.now();
    let mut led = BTreeMap::new();
    let all = cluster.run_until(4 * ELECTION_TIMEOUT, |cluster| {
        for &shard in &shards {
            if cluster.leader(shard) == Some(N3) {
                led.entry(shard).or_insert(cluster.now().since(begin));
            }
        }
        led.len() == shards.len()
    });
    assert_no_violation(&cluster);
    println!("the hub led the last of them after {:?} us", led.values().max());
    assert!(all, "it leads {} of them", led.len());
    recover_and_check(&mut cluster);
}

#[test]
fn the_hub_of_a_star_leads_despite_the_shortest_log_and_loses_nothing() {
    let mut cluster = cluster(5);
    // n3 misses a few claims.
    cluster.interceptor().frames(|_, to, frame| drop_if(to == N3 && has_paxos(frame)));
    let fields: Vec<_> = (0..6).map(|nth| field(&cluster, nth)).collect();
    for &field in &fields {
        must_claim(&mut cluster, 0, field);
    }
    assert!(applied(&cluster, N3) < applied(&cluster, N1));
    cluster.partition(&Partition::Star(N3));
    cluster.interceptor().clear();
    assert!(cluster.run_until(4 * ELECTION_TIMEOUT, |cluster| leader(cluster) == Some(N3)), "n3 does not lead");
    for field in fields {
        assert_owner(&mut cluster, 2, field, 0, 5);
    }
    recover_and_check(&mut cluster);
}

#[test]
fn in_a_chain_claims_continue_and_the_leader_changes_at_most_once() {
    for order in [[N1, N2, N3], [N2, N1, N3], [N2, N3, N1]] {
        let mut cluster = cluster(3);
        let before = cluster.elections(SHARD);
        cluster.partition(&Partition::Chain(order.to_vec()));
        // The node in the middle reaches all others, so a client near it reaches the leader wherever that is.
        let player = order[1].0 as usize - 1;
        for nth in 0..20 {
            claim_nth(&mut cluster, player, nth);
            cluster.run_for(SECOND);
        }
        let changes = cluster.elections(SHARD) - before;
        assert!(changes <= 1, "{order:?}: {changes} elections in 20 s");
        recover_and_check(&mut cluster);
    }
}

#[test]
fn a_follower_returning_from_a_long_partition_does_not_disrupt_the_leader() {
    let mut cluster = cluster(3);
    let before = ballot(&cluster, N1);
    cluster.partition(&Partition::Sides(vec![N3]));
    cluster.run_for(12 * SECOND);
    claim_nth(&mut cluster, 0, 0);
    cluster.heal();
    cluster.run_for(5 * SECOND);
    assert_no_violation(&cluster);
    assert_eq!(leader(&cluster), Some(N1));
    assert_eq!([N1, N2, N3].map(|node| ballot(&cluster, node)), [before; 3]);
    assert_eq!(applied(&cluster, N3), applied(&cluster, N1), "it has caught up");
    recover_and_check(&mut cluster);
}

#[test]
fn a_follower_behind_a_one_way_partition_does_not_disrupt_the_leader() {
    let mut cluster = cluster(3);
    let before = ballot(&cluster, N1);
    cluster.partition(&Partition::OneWay(N1, N3));
    for nth in 0..5 {
        claim_nth(&mut cluster, 1, nth);
        cluster.run_for(2 * SECOND);
    }
    assert_eq!((leader(&cluster), ballot(&cluster, N1)), (Some(N1), before));
    recover_and_check(&mut cluster);
}

#[test]
fn an_idle_shard_fails_over_when_its_leader_is_isolated() {
    let mut cluster = cluster(3);
    cluster.run_for(30 * SECOND);
    cluster.partition(&Partition::Sides(vec![N1]));
    let field = field(&cluster, 0);
    let op = claim(&mut cluster, 1, field);
    let answer = result(&mut cluster, 1, op, 5);
    assert!(is_claimed(&answer), "{answer:?}");
    recover_and_check(&mut cluster);
}

#[test]
fn an_idle_cluster_sends_no_paxos_messages_and_writes_only_to_test_its_disks() {
    let mut cluster = cluster(3);
    cluster.run_for(2 * SECOND);
    let (messages, writes, tests) = (cluster.stats().messages, cluster.stats().writes, cluster.stats().disk_tests);
    cluster.run_for(60 * SECOND);
    assert_eq!((cluster.stats().messages, cluster.stats().writes), (messages, writes));
    assert!(
        (3 * 11..=3 * 12).contains(&(cluster.stats().disk_tests - tests)),
        "each of three nodes every five seconds"
    );
}

#[test]
fn a_paused_leader_that_resumes_in_isolation_serves_no_stale_strong_read() {
    let mut cluster = cluster(3);
    let field = field(&cluster, 0);
    cluster.partition(&Partition::Sides(vec![N1]));
    cluster.pause(N1);
    must_claim(&mut cluster, 1, field);
    // The read is the first thing that the old leader finds when it wakes up, before it can notice anything.
    let strong = read(&mut cluster, 0, field, Level::Strong, Some(N1));
    cluster.run_for(SECOND / 10);
    cluster.resume(N1);
    let answer = result(&mut cluster, 0, strong, 20);
    assert!(answer.is_err(), "alone, it cannot know: {answer:?}");
    recover_and_check(&mut cluster);
}
