//! A node's end of a subscription stream. The simulator checks the updates' content under faults.

use super::*;
use crate::disk::memory::Memory;
use wire::Reply;
use wire::stream::{Heartbeat, Push, Resume, StreamAsk, Subscribe, Topic, Update, WINDOW};
use world::{Block, Bucket, Command, FieldId, WorldSeed, Zoom};

fn ask(nodes: &mut Nodes, node: NodeId, ask: StreamAsk) -> Vec<Push> {
    nodes.ask(node, RequestBody::Stream(Box::new(ask)));
    pushes(nodes)
}

fn pushes(nodes: &mut Nodes) -> Vec<Push> {
    nodes.run_until_idle();
    nodes.advance(50 * MS);
    let push = |body| if let AnswerBody::Push(push) = body { Some(*push) } else { None };
    nodes.answers.drain(..).filter_map(|(_, answer)| push(answer.body)).collect()
}

pub(super) fn watch(field: FieldId, seen: Slot) -> StreamAsk {
    let subscribe = Subscribe { id: 1, resume: Some(Resume { shard: SHARD, seen: (SHARD, seen) }) };
    StreamAsk { seq: 1, topics: vec![(Topic::Chunk(field.chunk()), Some(subscribe))], ..StreamAsk::default() }
}

/// The versions of the fields in each update.
fn versions(pushes: &[Push]) -> Vec<Vec<u32>> {
    let versions = |(_, update): &(u64, Update)| {
        let Update::State { reply: Reply::Changes(rows), .. } = update else { panic!("{update:?}") };
        rows.unpack().map(|view| view.unwrap().version).collect()
    };
    pushes.iter().flat_map(|push| &push.updates).map(versions).collect()
}

fn change(nodes: &mut Nodes, leader: NodeId, field: FieldId) {
    nodes.command(leader, Command::Offer { field, price: None });
}

#[test]
fn a_change_between_the_read_and_the_subscription_is_pushed_and_other_chunks_are_not() {
    let (mut nodes, leader, follower) = elected();
    let fields = nodes.claim(leader, 2);
    let read_at = nodes.replica(leader).applied();
    change(&mut nodes, leader, fields[0]);
    nodes.advance(SECOND);
    assert_eq!(versions(&ask(&mut nodes, follower, watch(fields[0], read_at))), [[2]]);

    change(&mut nodes, leader, fields[1]);
    assert_eq!(pushes(&mut nodes), []);
    change(&mut nodes, leader, fields[0]);
    assert_eq!(versions(&pushes(&mut nodes)), [[3]]);
}

/// Exhausts the budget of immediate pushes with changes of a watched field, and takes the pushes.
pub(super) fn make_busy(nodes: &mut Nodes, leader: NodeId, field: FieldId) {
    (0..100).for_each(|_| change(nodes, leader, field));
    pushes(nodes);
    nodes.advance(16 * MS);
}

#[test]
fn a_node_with_a_hundred_changes_a_second_pushes_each_at_once() {
    let (mut nodes, leader, _) = elected();
    let field = nodes.claim(leader, 1)[0];
    ask(&mut nodes, leader, watch(field, Slot::ZERO));

    for _ in 0..100 {
        change(&mut nodes, leader, field);
        assert!(nodes.answers.drain(..).any(|(_, answer)| matches!(answer.body, AnswerBody::Push(_))));
        nodes.advance(10 * MS);
    }
}

#[test]
fn a_new_subscription_waits_for_a_busy_streams_period_and_a_heartbeat_does_not() {
    let (mut nodes, leader, _) = elected();
    let fields = nodes.claim(leader, 2);
    ask(&mut nodes, leader, watch(fields[0], Slot::ZERO));
    make_busy(&mut nodes, leader, fields[0]);

    let mut is_pushed_at_once = |ask| {
        nodes.ask(leader, RequestBody::Stream(Box::new(ask)));
        nodes.run_until_idle();
        !nodes.answers.is_empty()
    };
    assert!(!is_pushed_at_once(StreamAsk { seq: 2, ..watch(fields[1], Slot::ZERO) }));
    assert!(is_pushed_at_once(StreamAsk { seq: 3, heartbeat: Some(3), ..StreamAsk::default() }));
}

#[test]
fn a_busy_stream_pushes_with_an_answer_but_not_with_every_one() {
    let (mut nodes, leader, _) = elected();
    let field = nodes.claim(leader, 1)[0];
    ask(&mut nodes, leader, watch(field, Slot::ZERO));
    make_busy(&mut nodes, leader, field);

    let mut is_pushed_at_once = || {
        change(&mut nodes, leader, field);
        nodes.run_until_idle();
        nodes.answers.drain(..).any(|(_, answer)| matches!(answer.body, AnswerBody::Push(_)))
    };
    assert!(is_pushed_at_once());
    assert!(!is_pushed_at_once());
}

#[test]
fn a_stream_that_pushes_with_an_answer_no_longer_counts_as_waiting() {
    let (mut nodes, leader, _) = elected();
    let field = nodes.claim(leader, 1)[0];
    ask(&mut nodes, leader, watch(field, Slot::ZERO));
    make_busy(&mut nodes, leader, field);

    // The second change of each pair waits for the period's end, unless the next answer comes first.
    let mut timers_after_pushes = Vec::new();
    for _ in 0..16 {
        nodes.answers.clear();
        change(&mut nodes, leader, field);
        nodes.run_until_idle();
        if nodes.answers.iter().any(|(_, answer)| matches!(answer.body, AnswerBody::Push(_))) {
            timers_after_pushes.push(nodes.hosts[leader.0 as usize - 1].clients.streams().timers());
        }

        change(&mut nodes, leader, field);
        nodes.advance(16 * MS);
    }
    assert_eq!(timers_after_pushes.iter().max(), Some(&0));
}

#[test]
fn a_replica_behind_the_subscriber_waits_until_it_has_caught_up() {
    let (mut nodes, leader, follower) = elected();
    nodes.partitioned = [follower].into();
    let field = nodes.claim(leader, 1)[0];
    let read_at = nodes.replica(leader).applied();
    assert_eq!(ask(&mut nodes, follower, watch(field, read_at)), []);

    nodes.partitioned.clear();
    nodes.advance(SECOND);
    assert_eq!(versions(&pushes(&mut nodes)), [[0; 0]]);
}

#[test]
fn a_client_that_stops_reading_gets_the_latest_state_before_its_next_heartbeat() {
    let (mut nodes, leader, _) = elected();
    let field = nodes.claim(leader, 1)[0];
    let mut unread = ask(&mut nodes, leader, watch(field, Slot::ZERO));
    let beat = |seq, consumed| StreamAsk { seq, consumed, heartbeat: Some(seq), ..StreamAsk::default() };
    for seq in 2..=2_000 {
        nodes.ask(leader, RequestBody::Stream(Box::new(beat(seq, 0))));
        change(&mut nodes, leader, field);
    }
    unread.extend(pushes(&mut nodes));
    let weight: u64 = unread.iter().map(Push::weight).sum();
    assert!((WINDOW..WINDOW + 100).contains(&weight), "{weight}");

    let resumed = ask(&mut nodes, leader, beat(2_001, weight));
    assert_eq!(versions(&resumed), [[2_000]]);
    assert_eq!(resumed[0].heartbeat.as_ref().map(|it| (it.asked, it.bound_ms)), Some((2_001, 0)));
}

/// The first heartbeat of a stream over two shards, after `topic` has come to need a chunk of the first that the disk never delivers.
fn heartbeat_while_loading(topic: fn(FieldId) -> Topic) -> Heartbeat {
    let mut nodes = Nodes::serving_by((1, 2, 1));
    let share = nodes.host(N1).replicas.iter().map(|(shard, replica)| (shard, replica.buckets().1)).collect();
    let fields = nodes.claim(N1, 4);
    let is_here = |field: &FieldId| nodes.replica(N1).holds(Bucket::of_chunk(WorldSeed(7), field.chunk()));
    let topic = topic(fields.into_iter().find(is_here).unwrap());

    let resume = matches!(topic, Topic::Chunk(_)).then_some(Resume { shard: SHARD, seen: (SHARD, Slot::ZERO) });
    let topics = vec![(topic, Some(Subscribe { id: 1, resume }))];
    let first = ask(&mut nodes, N1, StreamAsk { seq: 1, topics, share: Some(share), ..StreamAsk::default() });
    assert_eq!(first[0].updates.len(), 1);

    nodes.host(N1).checkpoint_all();
    nodes.run_until_idle();
    let Host { replicas, clients, .. } = nodes.host(N1);
    let mut memory = Memory::new(0);
    for _ in 0..4 {
        memory.select_evictors(replicas);
        memory.note_step(SHARD, replicas.get_mut(SHARD).unwrap());
    }
    assert!(memory.evicted() > 0);
    // As after a snapshot, the shard's changes are unknown.
    clients.streams_mut().forget(SHARD);

    let beat = StreamAsk { seq: 2, heartbeat: Some(2), ..StreamAsk::default() };
    assert_eq!(ask(&mut nodes, N1, beat), [], "a short load delays the heartbeat");
    nodes.advance(300 * MS);
    pushes(&mut nodes).into_iter().find_map(|push| push.heartbeat).expect("a heartbeat within the client's round")
}

#[test]
fn a_heartbeat_names_the_shard_of_a_chunk_that_waits_for_the_disk_and_vouches_for_the_others() {
    let heartbeat = heartbeat_while_loading(|field| Topic::Chunk(field.chunk()));
    assert_eq!(heartbeat.lagging, [(SHARD, None)]);
}

#[test]
fn a_heartbeat_names_the_shard_whose_count_of_a_block_waits_for_the_disk() {
    let heartbeat = heartbeat_while_loading(|field| Topic::Tiles(Block::of(Zoom::try_from(1).unwrap(), field)));
    assert_eq!(heartbeat.lagging, [(SHARD, None)]);
}

#[test]
fn a_gap_or_silence_ends_the_stream() {
    let (mut nodes, leader, _) = elected();
    let field = nodes.claim(leader, 1)[0];
    let topics = |nodes: &mut Nodes| nodes.host(leader).clients.streams().status().topics;

    ask(&mut nodes, leader, watch(field, Slot::ZERO));
    assert_eq!(ask(&mut nodes, leader, StreamAsk { seq: 3, ..StreamAsk::default() }), [Push::default()]);
    assert_eq!(topics(&mut nodes), 0);

    ask(&mut nodes, leader, StreamAsk { stream: 1, ..watch(field, Slot::ZERO) });
    assert_eq!(topics(&mut nodes), 1);
    nodes.advance(12 * SECOND);
    assert_eq!(topics(&mut nodes), 0);
}

#[test]
fn a_block_is_counted_once_for_all_streams_and_only_for_a_share_that_matches() {
    let (mut nodes, leader, follower) = elected();
    let fields = nodes.claim(leader, 3);
    nodes.advance(SECOND);
    let topic = Topic::Tiles(Block::of(Zoom::try_from(7).unwrap(), fields[0]));
    let overview = |stream, last| StreamAsk {
        stream,
        seq: 1,
        topics: vec![(topic, Some(Subscribe { id: 1, resume: None }))],
        share: Some(vec![(SHARD, Bucket(last))]),
        ..StreamAsk::default()
    };
    let count = |pushes: Vec<Push>| match &pushes[0].updates[..] {
        [(_, Update::Tiles { is_whole, cells })] => (*is_whole, cells[0].1.sum()),
        other => panic!("{other:?}"),
    };

    assert_eq!(count(ask(&mut nodes, follower, overview(1, u16::MAX))), (true, 3));
    nodes.command(leader, Command::Abandon { field: fields[1] });
    assert_eq!(count(pushes(&mut nodes)), (false, 2));
    assert_eq!(count(ask(&mut nodes, follower, overview(2, u16::MAX))), (true, 2));
    assert_eq!(nodes.host(follower).clients.streams().status().overview_counts, 1);

    assert_eq!(
        ask(&mut nodes, follower, overview(3, 7)),
        [Push { stream: 3, seq: 1, moved: vec![SHARD], ..Push::default() }]
    );
}

#[test]
fn busy_tiles_are_pushed_once_between_two_heartbeats() {
    let (mut nodes, leader, _) = elected();
    let fields = nodes.claim(leader, 4);
    let world = Topic::Tiles(Block::of(Zoom::all().last().unwrap(), fields[0]));
    let (topics, share) =
        (vec![(world, Some(Subscribe { id: 1, resume: None }))], Some(vec![(SHARD, Bucket(u16::MAX))]));
    ask(&mut nodes, leader, StreamAsk { seq: 1, topics, share, ..StreamAsk::default() });

    let abandon = |field| {
        nodes.command(leader, Command::Abandon { field });
        pushes(&mut nodes).len()
    };
    assert_eq!(fields.into_iter().map(abandon).collect::<Vec<_>>(), [1, 0, 0, 0]);

    let beat = ask(&mut nodes, leader, StreamAsk { seq: 2, heartbeat: Some(2), ..StreamAsk::default() });
    assert!(beat[0].updates.len() == 1 && beat[0].heartbeat.as_ref().is_some_and(|it| it.lagging.is_empty()));
}
