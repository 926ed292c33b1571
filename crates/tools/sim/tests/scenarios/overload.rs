//! Overload and isolation: a cluster refuses excess work, loses nothing that it has accepted, and keeps serving other shards.

use crate::harness::*;
use client_proto::{Failure, OpId, Options, Read, Reason, Success};
use placement::ShardId;
use sim::player::Operation;
use std::cell::Cell;
use std::rc::Rc;
use wire::peer::PeerMessage;
use world::{Command, FieldId, Rect};

/// A cluster whose clients allow many operations in flight and have a long time-out.
fn busy_cluster(nodes: u32, shards: u32) -> Cluster {
    let timeout = std::time::Duration::from_mins(1);
    let options = Options { max_in_flight: 1 << 16, request_timeout: timeout, ..Options::default() };
    // Without jitter, messages arrive in order, as on a stream.
    cluster_of(quiet(7, nodes, 3, shards).with(|plan| {
        plan.workload.options = options;
        plan.network.jitter = Micros(1);
    }))
}

/// Submits `count` commands at once, and returns the slot of each.
fn slots(cluster: &mut Cluster, count: usize) -> Vec<u64> {
    let ops = cluster.begin_all(0, (0..count).map(|_| Operation::Command(Command::Register)));
    let slot = |result: Result<Success, Failure>| match result {
        Ok(Success::Command { receipt, .. }) => receipt.slot.0,
        other => panic!("{other:?}"),
    };
    results(cluster, 0, &ops).into_iter().map(slot).collect()
}

/// The results of all these operations, within a minute.
fn results(cluster: &mut Cluster, player: usize, ops: &[OpId]) -> Vec<Result<Success, Failure>> {
    let mut came = Vec::new();
    for _ in 0..600 {
        cluster.run_for(100 * MS);
        assert_no_violation(cluster);
        let next = ops[came.len()..].iter().map_while(|op| cluster.result(player, *op)).cloned();
        came.extend(next.collect::<Vec<_>>());
        if came.len() == ops.len() {
            break;
        }
    }
    assert_eq!(came.len(), ops.len(), "the others wait for ever");
    came
}

#[test]
fn commands_are_answered_in_order_of_arrival() {
    let mut cluster = busy_cluster(3, 1);
    cluster.stall(N1, 700 * MS);
    let slots = slots(&mut cluster, 5_000);
    assert!(slots.is_sorted(), "some were overtaken");
    assert_eq!(cluster.stats().overloaded, 0);
    assert!(slots.last() > slots.first(), "they did not all fit into one batch");
    recover_and_check(&mut cluster);
}

#[test]
fn a_leader_with_a_full_queue_refuses_commands_and_serves_their_retries() {
    let mut cluster = busy_cluster(3, 1);
    cluster.stall(N1, 700 * MS);
    slots(&mut cluster, 24_000);
    let refused = cluster.stats().overloaded;
    assert!(refused > 3_000, "{refused} refusals");
    assert_eq!(leader(&cluster), Some(N1), "that is no reason for another leader");
    recover_and_check(&mut cluster);
}

#[test]
fn reads_beyond_the_queue_limit_are_refused_and_retried() {
    let mut cluster = busy_cluster(3, 1);
    claim_nth(&mut cluster, 0, 0);
    cluster.run_for(SECOND);
    // n2 hears nothing of n1 for a while, so a bound can be proven only later.
    cluster.partition(&Partition::Sides(vec![N2]));
    cluster.run_for(200 * MS);
    // Reads a wallet, because simultaneous field reads would be batched into one query.
    let ask = Operation::Read(Read::Wallet(name(&cluster, 0)), Level::Bounded(100), Some(N2));
    let ops = cluster.begin_all(1, std::iter::repeat_n(ask, 17_000));
    cluster.run_for(50 * MS);
    let refused = cluster.stats().overloaded;
    assert!(refused > 500, "{refused} refusals");
    cluster.heal();
    let (answered, failed): (Vec<_>, Vec<_>) = results(&mut cluster, 1, &ops).into_iter().partition(Result::is_ok);
    let too_stale = |failed: &Result<Success, Failure>| {
        matches!(failed, Err(Failure::Unavailable { reason: Reason::TooStale, .. }))
    };
    assert!(answered.len() > 10_000 && failed.iter().all(too_stale), "{} answered", answered.len());
    recover_and_check(&mut cluster);
}

#[test]
fn views_beyond_a_turns_budget_are_served_in_later_turns() {
    let mut cluster = busy_cluster(3, 4);
    let field = claim_nth(&mut cluster, 0, 0);
    // Each view is one row of the map, so it spans a thousand chunks. Each starts at another column, so none can be reused.
    let row =
        |x| Rect::new(FieldId::new(x, field.y()).expect("on the grid"), 65_536, 1).expect("within the size limit");
    let view = |x| Operation::Read(Read::View(row(x)), Level::Eventual, Some(N1));
    let ops = cluster.begin_all(0, (0..300).map(view));
    let shown = results(&mut cluster, 0, &ops);
    let whole = |shown: &Result<Success, Failure>| matches!(shown, Ok(Success::View { fields, .. }) if fields.unpack().iter().any(|shown| shown.field == field));
    assert!(shown.iter().all(whole), "{:?}", shown.iter().find(|shown| !whole(shown)));
    // 300 times 1,024 chunks, a quarter of them in each shard.
    let turns = cluster.stats().truncated_turns;
    assert!((4..=40).contains(&turns), "{turns} turns had no room for more");
    recover_and_check(&mut cluster);
}

#[test]
fn a_stalled_disk_does_not_delay_shards_led_by_other_nodes() {
    let mut cluster = busy_cluster(3, 8);
    let led = |cluster: &Cluster, shard: u32| cluster.leader(ShardId(shard)).expect("there is a leader");
    let slow = led(&cluster, 1);
    let others: Vec<u32> = (1..=8).filter(|&shard| led(&cluster, shard) != slow).collect();
    assert!(others.len() >= 3, "{others:?}");
    cluster.stall(slow, 600 * MS);
    for nth in 0..10 {
        for &shard in &others {
            let field = cluster.pools()[shard as usize - 1].field(100 + nth).expect("there are enough");
            let player = [N1, N2].iter().position(|node| *node != slow).expect("one of them");
            let op = claim(&mut cluster, player, field);
            let soon = cluster.run_until(20 * MS, |cluster| cluster.result(player, op).is_some());
            assert!(soon, "a claim in shard {shard} waits for {slow}'s disk");
        }
    }
    recover_and_check(&mut cluster);
}

/// Counts the messages between replicas from now on.
fn counted(cluster: &mut Cluster) -> Rc<Cell<u64>> {
    let count: Rc<Cell<u64>> = Rc::default();
    let seen = Rc::clone(&count);
    cluster.interceptor().frames(move |_, _, frame| {
        let messages = frame.messages.iter().filter(|message| matches!(message, PeerMessage::Paxos { .. })).count();
        seen.set(seen.get() + messages as u64);
        Delivery::Normal
    });
    count
}

#[test]
fn strong_reads_under_a_lease_cost_no_message_between_replicas() {
    for (lease_grant, least, most) in [(SECOND, 0, 0), (MS, 1_000, u64::MAX)] {
        let mut plan = quiet(7, 3, 3, 1);
        plan.settings.tunings.iter_mut().for_each(|tuning| tuning.lease_grant = lease_grant);
        let mut cluster = cluster_of(plan);
        let field = claim_nth(&mut cluster, 0, 0);
        cluster.run_for(SECOND);
        let messages = counted(&mut cluster);
        for _ in 0..1_000 {
            assert_owner(&mut cluster, 0, field, 0, 5);
        }
        let messages = messages.get();
        assert!(
            (least..=most).contains(&messages),
            "{messages} messages for 1,000 reads with lease grants of {lease_grant:?}"
        );
        recover_and_check(&mut cluster);
    }
}

#[test]
fn the_shards_of_a_dead_node_fail_over_in_shared_frames() {
    let frames = |shards: u32| {
        let mut cluster = busy_cluster(3, shards);
        let dead = cluster.leader(ShardId(1)).expect("there is a leader");
        let led: Vec<u32> = (1..=shards).filter(|&shard| cluster.leader(ShardId(shard)) == Some(dead)).collect();
        let before = cluster.stats().frames;
        cluster.crash(dead);
        let all = |cluster: &Cluster| {
            led.iter().all(|&shard| cluster.leader(ShardId(shard)).is_some_and(|leader| leader != dead))
        };
        assert!(cluster.run_until(3 * SECOND, |cluster| all(cluster)), "they have leaders again");
        let frames = cluster.stats().frames - before;
        recover_and_check(&mut cluster);
        frames
    };
    let (few, many) = (frames(8), frames(256));
    assert!(many < 2 * few, "{few} frames for 8 shards, {many} for 256");
}
