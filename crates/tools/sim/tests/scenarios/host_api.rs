//! The parts of `Host`'s interface beside turns: late answers, status reports and clean shutdown.

use crate::harness::*;
use host::Now;
use shard::ConnId;
use wire::{AnswerBody, Query, Refusal, Request, RequestBody};

fn now(cluster: &Cluster, node: NodeId) -> Now {
    cluster.machine(node).now(cluster.now())
}

fn status(cluster: &Cluster, node: NodeId) -> host::NodeStatus {
    let host = cluster.machine(node).host().expect("it runs");
    host.status(now(cluster, node))
}

/// The answer of `node` to a read, if the answer is sent `delay` after the turn.
fn answer_after(cluster: &mut Cluster, node: NodeId, level: Level, delay: Micros) -> AnswerBody {
    let (field, now) = (field(cluster, 0), now(cluster, node));
    let host = cluster.machine_mut(node).host_mut().expect("it runs");
    let query = Query::Field(field);
    let body = RequestBody::Read { shard: SHARD, query, level, after: paxos::Slot::ZERO, past: Vec::new() };
    host.handle_request(now, ConnId(77), Request::new(5, body));
    host.finish_turn(now);
    let answers = host.take_answers(now.mono.plus(delay));
    let (_, answers) = answers.into_iter().find(|(conn, _)| *conn == ConnId(77)).expect("it is answered");
    assert_eq!(answers.len(), 1);
    answers.into_iter().next().expect("one").body
}

#[test]
fn an_answer_sent_after_its_lease_or_bound_has_expired_becomes_a_refusal() {
    let mut cluster = cluster(3);
    let read = |answer: &AnswerBody| matches!(answer, AnswerBody::Read { .. });
    assert!(read(&answer_after(&mut cluster, N1, Level::Strong, 100 * MS)), "the lease still holds");
    let late = answer_after(&mut cluster, N1, Level::Strong, 2 * SECOND);
    assert_eq!(late, AnswerBody::Refused(Refusal::LeaseExpired));
    let late = answer_after(&mut cluster, N1, Level::Bounded(500), 2 * SECOND);
    assert_eq!(late, AnswerBody::Refused(Refusal::TooStale { bound_ms: None }));
    assert!(read(&answer_after(&mut cluster, N2, Level::Bounded(500), 100 * MS)));
    let late = answer_after(&mut cluster, N2, Level::Bounded(500), 600 * MS);
    assert_eq!(late, AnswerBody::Refused(Refusal::TooStale { bound_ms: None }));
    assert!(read(&answer_after(&mut cluster, N2, Level::Eventual, 600 * MS)), "it promised nothing");
}

#[test]
fn the_status_shows_leaders_reachable_peers_and_lag() {
    let mut cluster = cluster_of(quiet(7, 3, 3, 1).with(|plan| plan.settings.checkpoint_bytes = 100));
    for nth in 0..6 {
        claim_nth(&mut cluster, 0, nth);
        cluster.run_for(SECOND);
    }
    let (leader, follower) = (status(&cluster, N1), status(&cluster, N2));
    assert_eq!((leader.replicas, leader.leads, leader.leaderless, leader.leases, leader.standbys), (1, 1, 0, 1, 0));
    assert_eq!((follower.replicas, follower.leads, follower.leaderless, follower.leases), (1, 0, 0, 0));
    assert_eq!((leader.writes, leader.checkpoints, leader.disk_full), (0, 0, false));
    assert!(leader.clock_lead_ms.abs() <= 2, "{leader:?}");
    assert!(leader.chunk_bytes > 0 && leader.evicted == 0, "{leader:?}");
    let nodes: Vec<_> = leader.peers.iter().map(|peer| peer.node).collect();
    assert_eq!(nodes, [N2, N3]);
    for peer in &leader.peers {
        assert!(peer.heard && peer.lag == 0, "{peer:?}");
        assert!(peer.round_trip.is_some_and(|micros| (100..50_000).contains(&micros.0)), "{peer:?}");
        assert!((500 * MS..SECOND).contains(&peer.lease_grant), "{peer:?}");
    }
    let [shard] = leader.shards[..] else { panic!("{:?}", leader.shards) };
    assert_eq!((shard.shard, shard.leader), (SHARD, Some(N1)));
    assert_eq!((shard.chosen, shard.applied), (applied(&cluster, N1), shard.chosen));
    assert_eq!((shard.in_flight, shard.queued, shard.waiting_reads, shard.watchers, shard.lag), (0, 0, 0, 0, 0));
    assert!(shard.batches > 0 && shard.batched >= shard.batches);
    assert!((500 * MS..SECOND).contains(&shard.lease), "{shard:?}");
    let [shard] = follower.shards[..] else { panic!("{:?}", follower.shards) };
    assert_eq!((shard.leader, shard.lease, shard.lag, shard.batches), (Some(N1), Micros::ZERO, 0, 0));

    cluster.crash(N3);
    cluster.partition(&Partition::Sides(vec![N3]));
    claim_nth(&mut cluster, 0, 7);
    cluster.run_for(3 * SECOND);
    let leader = status(&cluster, N1);
    let [heard, silent] = leader.peers[..] else { panic!("{:?}", leader.peers) };
    assert!(
        heard.heard && !silent.heard && silent.lease_grant.0 == 0 && silent.lag > 0 && heard.lag == 0,
        "{leader:?}"
    );
    assert_eq!(leader.shards[0].lag, silent.lag);
    cluster.start(N3);
    recover_and_check(&mut cluster);
}

#[test]
fn the_status_shows_a_stalled_disk_a_full_disk_and_clock_skew() {
    let mut cluster = cluster(3);
    cluster.machine_mut(N2).set_wall_clock(60_000);
    cluster.run_for(SECOND);
    assert!((59_900..60_100).contains(&status(&cluster, N2).clock_lead_ms), "{:?}", status(&cluster, N2));
    assert!(status(&cluster, N1).clock_lead_ms.abs() <= 2);
    cluster.stall(N1, 700 * MS);
    let contested = field(&cluster, 0);
    let op = claim(&mut cluster, 0, contested);
    cluster.run_for(100 * MS);
    let stalled = status(&cluster, N1);
    assert!(stalled.writes > 0, "{stalled:?}");
    assert!(is_claimed(&result(&mut cluster, 0, op, 5)));
    cluster.fill(N3);
    claim_nth(&mut cluster, 0, 1);
    cluster.run_for(SECOND);
    assert!(status(&cluster, N3).disk_full && !status(&cluster, N1).disk_full);
    recover_and_check(&mut cluster);
}

#[test]
fn a_clean_shutdown_checkpoints_every_shard() {
    let mut cluster = cluster_of(quiet(7, 3, 3, 4));
    claim_nth(&mut cluster, 0, 0);
    cluster.run_for(SECOND);
    let is_checkpointing = |cluster: &Cluster| cluster.machine(N1).host().expect("it runs").is_checkpointing();
    let applied: Vec<_> = status(&cluster, N1).shards.iter().map(|shard| shard.applied).collect();
    let whole = |cluster: &Cluster| {
        status(cluster, N1).shards.iter().zip(&applied).all(|(shard, applied)| shard.checkpointed >= *applied)
    };
    assert!(!whole(&cluster) && !is_checkpointing(&cluster), "no checkpoint was requested");
    let at = now(&cluster, N1);
    let host = cluster.machine_mut(N1).host_mut().expect("it runs");
    host.step_down(at);
    host.checkpoint_all();
    assert!(host.is_checkpointing());
    // Stepping down sends messages, whose replies trigger the next turn.
    assert!(cluster.run_until(5 * SECOND, |cluster| !is_checkpointing(cluster)));
    assert!(whole(&cluster));
    recover_and_check(&mut cluster);
}
