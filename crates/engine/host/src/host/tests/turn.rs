//! The end of a turn: checkpoints, truncation, backpressure and the read budget.

use super::*;
use crate::disk::checkpoints::Checkpoints;

/// Ends a turn of n1 whose checkpoints are not written yet; returns their shards.
fn checkpoints(nodes: &mut Nodes) -> Vec<u32> {
    nodes.take_turn(N1).checkpoints.iter().map(|(shard, _)| shard.0).collect()
}

#[test]
fn small_checkpoints_are_written_many_at_a_time_and_in_turn() {
    let mut nodes = Nodes::serving(3, 64);
    let done = |nodes: &mut Nodes, shard| {
        let slot = nodes.host(N1).replica(ShardId(shard)).unwrap().applied();
        nodes.host(N1).handle_checkpointed(ShardId(shard), slot);
    };
    assert!(!nodes.host(N1).is_checkpointing());
    nodes.host(N1).checkpoint_all();
    assert!(nodes.host(N1).is_checkpointing());
    assert!(checkpoints(&mut nodes).into_iter().eq(1..=32));
    assert_eq!(checkpoints(&mut nodes), [0; 0]);
    done(&mut nodes, 2);
    assert_eq!(checkpoints(&mut nodes), [33]);
    // A busy shard waits until the others have had their turn.
    let leader = nodes.leader(ShardId(2)).unwrap();
    nodes.register(leader, ShardId(2));
    nodes.advance(10 * MS);
    nodes.host(N1).disk.request_checkpoints([ShardId(2)]);
    for shard in [1, 3, 4, 5] {
        done(&mut nodes, shard);
    }
    assert_eq!(checkpoints(&mut nodes), [34, 35, 36, 37]);
    for shard in 6..=37 {
        done(&mut nodes, shard);
    }
    let last: Vec<u32> = (38..=64).chain([2]).collect();
    assert_eq!(checkpoints(&mut nodes), last);
    assert!(nodes.host(N1).is_checkpointing());
    for shard in last {
        done(&mut nodes, shard);
    }
    assert_eq!((checkpoints(&mut nodes), nodes.host(N1).is_checkpointing()), (vec![], false));
}

#[test]
fn a_suspended_machine_loses_its_lease() {
    let (mut nodes, leader, _) = elected();
    assert!(nodes.host(leader).lease_until(SHARD).is_some());
    // The monotonic clock has stood still meanwhile.
    let now = nodes.now();
    Turn::of(nodes.host(leader), Now { wall: now.wall.plus(10_000), ..now });
    assert_eq!(nodes.host(leader).lease_until(SHARD), None);
}

#[test]
fn checkpoints_follow_the_byte_threshold_and_the_minimum_interval() {
    let one = {
        let mut nodes = Nodes::serving(1, 1);
        nodes.host(N1).checkpoint_all();
        nodes.run_until_idle();
        nodes.write(N1, SHARD);
        nodes.replica(N1).bytes_since_delta()
    };
    // The threshold is such that two requests reach it.
    let two = (1..4 * one).find(|bytes| Checkpoints::new(N1, *bytes).threshold(SHARD) > one).unwrap();
    let mut nodes = Nodes::tuned((1, 1, 1), |config| config.checkpoint_bytes = two);
    nodes.advance(3 * SECOND);
    nodes.host(N1).checkpoint_all();
    nodes.run_until_idle();
    nodes.write(N1, SHARD);
    nodes.turns.clear();
    let after = |nodes: &mut Nodes, requests: usize| {
        for _ in 0..requests {
            nodes.write(N1, SHARD);
        }
        nodes.turns.drain(..).map(|(_, turn)| turn.checkpoints.len()).sum::<usize>()
    };
    nodes.advance(SECOND);
    assert_eq!(after(&mut nodes, 1), 1, "the second");
    assert_eq!(after(&mut nodes, 4), 0, "within the minimum interval");
    nodes.advance(SECOND - Micros(1));
    assert_eq!(after(&mut nodes, 1), 0);
    nodes.advance(Micros(1));
    assert_eq!(after(&mut nodes, 1), 1);
    assert!((8..=12).contains(&(1..=16).find(|_| after(&mut nodes, 1) == 1).unwrap()), "eight times as much");
}

#[test]
fn a_checkpoint_waits_until_its_log_is_durable() {
    let (mut nodes, leader, _) = elected();
    nodes.stuck = [leader].into();
    nodes.write(leader, SHARD);
    nodes.turns.clear();
    nodes.host(leader).checkpoint_all();
    nodes.run_until_idle();
    let delta = |nodes: &Nodes| nodes.turns_of(leader).any(|turn| !turn.checkpoints.is_empty());
    assert!(!delta(&nodes), "its log is not durable yet");
    let write = nodes.host(leader).disk.writes().last().unwrap();
    nodes.host(leader).handle_written(write);
    nodes.run_until_idle();
    assert!(delta(&nodes));
}

#[test]
fn a_write_that_frees_the_disk_lets_other_shards_go_on() {
    let mut nodes = Nodes::serving(3, 8);
    nodes.advance(100 * MS);
    let led: Vec<ShardId> = (1..=8).map(ShardId).filter(|shard| nodes.leader(*shard) == Some(N1)).collect();
    let [busy, other, ..] = led[..] else { panic!("n1 leads {led:?}") };
    nodes.stuck = [N1].into();
    for nth in 1..=64 {
        assert!(!nodes.host(N1).disk.writes().is_behind(), "{nth}");
        nodes.write(N1, busy);
    }
    assert!(
        nodes.host(N1).disk.writes().is_behind() && nodes.host(N1).schedule.take_stalled().is_empty(),
        "no shard is stalled yet"
    );
    let late = [busy, other].map(|shard| nodes.register(N1, shard));
    nodes.run_until_idle();
    let stalled = nodes.host(N1).schedule.take_stalled();
    assert_eq!(stalled, [busy, other].into());
    for shard in stalled {
        nodes.host(N1).schedule.stall(shard);
    }
    assert!(late.iter().all(|id| nodes.answer(*id).is_none()));
    let first = nodes.host(N1).disk.writes().last().unwrap() - 63;
    nodes.host(N1).handle_written(first);
    nodes.run_until_idle();
    assert!(late.iter().all(|id| nodes.answer(*id).is_some()));
}

#[test]
fn reads_over_budget_come_first_in_the_next_turn() {
    let mut nodes = Nodes::tuned((1, 4, 1), |config| config.turn_fields = 2);
    nodes.advance(3 * SECOND);
    let asked: Vec<u64> = [1, 1, 1, 2, 2, 3].map(|shard| nodes.read(N1, ShardId(shard), Level::Eventual)).into();
    let answered = |nodes: &mut Nodes| {
        nodes.answers.clear();
        nodes.turn(N1);
        let mut answered: Vec<u64> = nodes.answers.iter().map(|(_, answer)| answer.id).collect();
        answered.sort_unstable();
        answered
    };
    assert_eq!(answered(&mut nodes), asked[..2]);
    assert!(nodes.host(N1).is_over_read_budget());
    assert_eq!(nodes.host(N1).next_tick(), Mono(0));
    assert_eq!(answered(&mut nodes), asked[3..5], "the next shard, for the first had its turn");
    assert_eq!(answered(&mut nodes), [asked[2], asked[5]]);
    assert!(!nodes.host(N1).is_over_read_budget());
}

#[test]
fn each_truncation_is_emitted_once() {
    let mut nodes = Nodes::serving(3, 1);
    for _ in 0..3 {
        nodes.register(N1, SHARD);
        nodes.advance(10 * MS);
    }
    nodes.advance(SECOND);
    nodes.turns.clear();
    for node in [N1, N2, N3] {
        nodes.host(node).checkpoint_all();
    }
    nodes.advance(2 * SECOND);
    nodes.register(N1, SHARD);
    nodes.advance(2 * SECOND);
    let truncations: Vec<Slot> = nodes.turns_of(N1).flat_map(|turn| &turn.truncations).map(|(_, slot)| *slot).collect();
    assert!(!truncations.is_empty() && truncations.is_sorted_by(|a, b| a < b), "{truncations:?}");
}
