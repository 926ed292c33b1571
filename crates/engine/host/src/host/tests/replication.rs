//! Spare voters, hedges, flushes and delayed writes.

use super::*;
use std::collections::BTreeSet;

/// A quiet shard, its leader, the other voter of its last quorum, and its spare voter.
fn with_spare() -> (Nodes, [NodeId; 3]) {
    let (nodes, leader, _) = one_shard();
    let mut voters = [N1, N2, N3];
    voters.sort_by_key(|node| (*node != leader, nodes.replica(leader).paxos().is_spare(*node)));
    assert!(nodes.replica(leader).paxos().is_spare(voters[2]));
    (nodes, voters)
}

/// Chooses one slot. Returns the nodes that got it at once.
fn replicate(nodes: &mut Nodes, leader: NodeId) -> BTreeSet<NodeId> {
    nodes.register(leader, SHARD);
    nodes.turn(leader);
    let receivers = nodes.in_flight.iter().map(|(_, to, _)| *to).collect();
    nodes.run_until_idle();
    receivers
}

#[test]
fn a_quorum_gets_a_slot_at_once_and_every_follower_applies_it_after_the_flush() {
    let (mut nodes, [leader, voter, spare]) = with_spare();
    assert_eq!(replicate(&mut nodes, leader), [voter].into());
    let slot = nodes.replica(leader).applied();

    nodes.advance(5 * MS - Micros(1));
    assert_eq!([voter, spare].map(|node| nodes.replica(node).applied()), [slot.prev(); 2]);
    nodes.advance(Micros(1));
    assert_eq!([voter, spare].map(|node| nodes.replica(node).applied()), [slot; 2]);
}

#[test]
fn a_busy_leader_flushes_shortly_before_the_end_of_a_period() {
    let (mut nodes, [leader, ..]) = with_spare();
    nodes.make_busy(leader, SHARD);
    nodes.advance(5 * MS);

    nodes.write(leader, SHARD);
    assert_eq!(at(nodes.host(leader).next_tick()).wall.0 % 40, 36);
}

#[test]
fn a_leader_with_fifty_commands_a_second_flushes_each_after_five_milliseconds() {
    let (mut nodes, [leader, _, spare]) = with_spare();
    for _ in 0..50 {
        nodes.write(leader, SHARD);
        nodes.advance(5 * MS);
        assert_eq!(nodes.replica(spare).applied(), nodes.replica(leader).applied());
        nodes.advance(15 * MS);
    }
}

#[test]
fn a_command_shortly_before_the_flush_takes_it_along_to_its_quorum() {
    let (mut nodes, [leader, followers @ ..]) = with_spare();
    nodes.make_busy(leader, SHARD);
    nodes.advance((80 - nodes.now().wall.0 % 40) * MS);
    nodes.write(leader, SHARD);
    let slot = nodes.replica(leader).applied();

    nodes.advance(30 * MS);
    nodes.write(leader, SHARD);
    assert_eq!(followers.map(|node| nodes.replica(node).applied()), [slot, slot.prev()]);

    nodes.advance(7 * MS);
    assert_eq!(followers.map(|node| nodes.replica(node).applied()), [slot, slot.next()], "one flush for each");
    nodes.advance(40 * MS);
    assert_eq!(followers.map(|node| nodes.replica(node).applied()), [slot.next(); 2]);
}

#[test]
fn the_shards_of_a_leader_share_one_quorum() {
    let mut nodes = Nodes::serving(3, 8);
    nodes.advance(100 * MS);
    let leader = nodes.leader(SHARD).unwrap();
    let other = (2..=8).map(ShardId).find(|shard| nodes.leader(*shard) == Some(leader)).unwrap();

    let usual = replicate(&mut nodes, leader);
    nodes.stuck.extend(&usual);
    nodes.register(leader, other);
    nodes.advance(4 * MS);

    let next = replicate(&mut nodes, leader);
    assert!(next.len() == 1 && next != usual, "{usual:?}, then {next:?}");
}

#[test]
fn a_stalled_voter_delays_one_slot_until_its_hedge_and_becomes_the_spare() {
    let (mut nodes, [leader, voter, spare]) = with_spare();
    nodes.stuck = [voter].into();
    let request = nodes.register(leader, SHARD);

    nodes.advance(4 * MS - Micros(1));
    assert_eq!(nodes.answer(request), None);
    nodes.advance(Micros(1));
    assert!(nodes.answer(request).is_some());
    assert_eq!(replicate(&mut nodes, leader), [spare].into());
}

#[test]
fn one_slot_in_thirty_two_goes_to_all_voters() {
    let (mut nodes, [leader, ..]) = with_spare();
    assert_eq!((0..64).filter(|_| replicate(&mut nodes, leader).len() == 2).count(), 2);
}

#[test]
fn a_spare_voter_writes_a_chosen_slot_late_and_acknowledges_it_only_then() {
    let (mut nodes, [leader, _, spare]) = with_spare();
    nodes.stuck = [spare].into();
    nodes.write(leader, SHARD);

    nodes.advance(55 * MS - Micros(1));
    assert_eq!(nodes.host(spare).disk.writes().len(), 0);
    nodes.advance(Micros(1));
    assert_eq!(nodes.host(spare).disk.writes().len(), 1);

    nodes.advance(500 * MS);
    assert_eq!(nodes.replica(leader).paxos().lag(spare), Some(1));
    nodes.stuck.clear();
    nodes.advance(250 * MS);
    assert_eq!(nodes.replica(leader).paxos().lag(spare), Some(0));
}

#[test]
fn a_checkpoint_does_not_overtake_a_delayed_record() {
    let (mut nodes, [leader, _, spare]) = with_spare();
    nodes.write(leader, SHARD);
    nodes.advance(5 * MS);

    nodes.host(spare).checkpoint_all();
    let turn = nodes.take_turn(spare);
    assert!(turn.write.is_some() && turn.checkpoints.is_empty());
}

#[test]
fn a_session_read_at_a_follower_does_not_wait_for_the_flush() {
    let (mut nodes, [leader, followers @ ..]) = with_spare();
    nodes.write(leader, SHARD);
    let after = nodes.replica(leader).applied();

    for follower in followers {
        let query = Query::Field(world::FieldId::new(0, 0).unwrap());
        let body = RequestBody::Read { shard: SHARD, query, level: Level::Session, after, past: Vec::new() };
        let read = nodes.ask(follower, body);
        nodes.run_until_idle();
        assert!(matches!(nodes.answer(read), Some(AnswerBody::Read { .. })), "{:?}", nodes.answers);
    }
}

#[test]
fn a_handover_to_a_spare_voter_waits_for_no_timer() {
    for is_chosen in [false, true] {
        let (mut nodes, [leader, _, spare]) = with_spare();
        nodes.register(leader, SHARD);
        nodes.turn(leader);
        if is_chosen {
            nodes.run_until_idle();
        }

        let now = nodes.now();
        nodes.host(leader).transfer(now, SHARD, spare).unwrap();
        nodes.run_until_idle();
        assert_eq!(nodes.leader(SHARD), Some(spare));
    }
}

#[test]
fn a_handover_ends_with_the_successors_sync_even_if_a_watermark_arrives_meanwhile() {
    let (mut nodes, [leader, _, spare]) = with_spare();
    nodes.write(leader, SHARD);
    nodes.stuck = [spare].into();

    let now = nodes.now();
    nodes.host(leader).transfer(now, SHARD, spare).unwrap();
    nodes.advance(10 * MS);
    nodes.stuck.clear();
    nodes.run_until_idle();
    assert_eq!(nodes.leader(SHARD), Some(spare));
}

#[test]
fn a_deferred_accept_does_not_undo_a_resignation() {
    for is_reordered in [false, true] {
        let (mut nodes, [leader, _, spare]) = with_spare();
        nodes.write(leader, SHARD);
        let slot = nodes.replica(leader).applied();

        nodes.set_disk_full(leader, true);
        nodes.turn(leader);
        if is_reordered {
            nodes.in_flight.make_contiguous().reverse();
        }
        nodes.run_until_idle();
        assert_eq!((nodes.replica(spare).leader(), nodes.replica(spare).applied() < slot), (None, is_reordered));

        nodes.advance(SECOND);
        assert!(nodes.leader(SHARD).is_some_and(|successor| successor != leader));
    }
}
