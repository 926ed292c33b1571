//! Snapshot transfer, from the receiver's side and from the sender's.

use super::*;
use crate::effect::{PartRead, Reader};
use crate::snapshots::{MAX_ATTEMPTS, MAX_PULLS, MAX_READS, MAX_SERVED, PART_TIMEOUT, STORE_RETRY_DELAY};
use bytes::Bytes;
use wire::peer::{PeerMessage, SnapshotPart};

/// Node n3 of three, which leads no shard, with a clock of its own.
struct Receiver {
    nodes: Nodes,
    now: Mono,
    /// A node that n3 cannot reach.
    silent: Option<NodeId>,
}

impl Receiver {
    fn new() -> Self {
        let mut nodes = Nodes::serving(3, 8);
        for shard in (1..=8).map(ShardId).filter(|shard| nodes.leader(*shard) == Some(N3)).collect::<Vec<_>>() {
            let now = nodes.now();
            nodes.host(N3).transfer(now, shard, N1).unwrap();
            nodes.run_until_idle();
        }
        nodes.advance(100 * MS);
        Self { now: nodes.now, nodes, silent: None }
    }

    fn host(&mut self) -> &mut Host {
        self.nodes.host(N3)
    }

    fn tick(&mut self, duration: Micros) -> Turn {
        self.now = self.now.plus(duration);
        let (now, silent) = (self.now, self.silent);
        let Host { snapshots, replicas, outbox, .. } = self.host();
        snapshots.tick(now, &|node| Some(node) != silent, replicas, outbox);
        self.turn()
    }

    fn turn(&mut self) -> Turn {
        let now = at(self.now);
        Turn::of(self.host(), now)
    }

    fn next_tick(&mut self) -> Option<Mono> {
        self.host().snapshots.next_tick()
    }

    fn applied(&mut self) -> Slot {
        self.host().replica(SHARD).unwrap().applied()
    }

    /// `from` sends a part of a snapshot that is this many slots ahead.
    fn part(&mut self, from: NodeId, ahead: u64, after: Option<&'static [u8]>, key: &'static [u8], last: bool) -> Turn {
        let slot = Slot(self.applied().0 + ahead);
        let (now, page) = (self.now, Bytes::from(vec![0; 1_000 - key.len()]));
        let pages = vec![(Bytes::from_static(key), page)];
        let after = after.map(Bytes::from_static);
        let part = SnapshotPart { shard: SHARD, slot, after, head: Bytes::new(), pages, last };
        let Host { snapshots, replicas, .. } = self.host();
        snapshots.handle_part(now, from, part, replicas);
        self.turn()
    }

    fn no_part(&mut self, from: NodeId, slot: Option<Slot>) {
        let now = self.now;
        let Host { snapshots, replicas, .. } = self.host();
        snapshots.handle_no_part(now, from, (SHARD, slot), replicas);
    }

    /// A receiver that has requested the first part from n1.
    fn asking() -> Self {
        let mut receiver = Self::new();
        receiver.host().snapshots.fetch(SHARD, N1);
        assert_eq!(pulls(&receiver.tick(Micros::ZERO)), [(N1, SHARD, None, None)]);
        receiver
    }
}

type Ask = (NodeId, ShardId, Option<Slot>, Option<Bytes>);

fn pulls(turn: &Turn) -> Vec<Ask> {
    let pulls = turn.messages().filter_map(|(to, message)| match message {
        PeerMessage::Pull { shard, slot, after, .. } => Some((to, *shard, *slot, after.clone())),
        _ => None,
    });
    pulls.collect()
}

fn refusals(turn: &Turn) -> Vec<(NodeId, ShardId, Option<Slot>)> {
    let refusals = turn.messages().filter_map(|(to, message)| match message {
        PeerMessage::NoPart { shard, slot } => Some((to, *shard, *slot)),
        _ => None,
    });
    refusals.collect()
}

fn stored(turn: &Turn) -> Vec<Bytes> {
    turn.staged_parts.iter().map(|part| part.pages[0].0.clone()).collect()
}

#[test]
fn a_part_request_is_retried_a_limited_number_of_times() {
    let mut receiver = Receiver::new();
    assert_eq!((receiver.next_tick(), receiver.host().incoming_snapshots()), (None, 0));
    receiver.host().snapshots.fetch(SHARD, N1);
    receiver.host().snapshots.fetch(SHARD, N2);
    assert_eq!((receiver.next_tick(), receiver.host().incoming_snapshots()), (Some(Mono(0)), 1));
    let again = vec![(N1, SHARD, None, None)];
    assert_eq!(pulls(&receiver.tick(Micros::ZERO)), again);
    for _ in 1..MAX_ATTEMPTS {
        let asked = receiver.now;
        assert_eq!(receiver.next_tick(), Some(asked.plus(PART_TIMEOUT)));
        assert_eq!(pulls(&receiver.tick(PART_TIMEOUT - Micros(1))), []);
        receiver.tick(Micros(1));
        assert_eq!(receiver.next_tick(), Some(receiver.now));
        assert_eq!(pulls(&receiver.tick(Micros::ZERO)), again);
    }
    receiver.tick(PART_TIMEOUT);
    assert_eq!((receiver.host().incoming_snapshots(), receiver.next_tick()), (0, None));
}

#[test]
fn an_unreachable_sender_is_dropped_before_the_first_part() {
    let mut receiver = Receiver::asking();
    receiver.silent = Some(N1);
    receiver.tick(MS);
    assert_eq!(receiver.host().incoming_snapshots(), 0);
    // After the first part, the sender gets time to come back.
    receiver.silent = None;
    receiver.host().snapshots.fetch(SHARD, N1);
    receiver.tick(Micros::ZERO);
    receiver.part(N1, 10, None, b"a", false);
    receiver.silent = Some(N1);
    receiver.tick(MS);
    assert_eq!(receiver.host().incoming_snapshots(), 1);
}

#[test]
fn parts_are_pipelined_and_rate_limited() {
    let mut receiver = Receiver::asking();
    let slot = Slot(receiver.applied().0 + 10);
    let first = receiver.part(N1, 10, None, b"a", false);
    assert_eq!(stored(&first), [b"a".as_slice()]);
    // A thousand bytes, at a million bytes a second.
    assert_eq!(receiver.next_tick(), Some(receiver.now.plus(MS)));
    assert_eq!(pulls(&receiver.tick(MS - Micros(1))), []);
    assert_eq!(pulls(&receiver.tick(Micros(1))), [(N1, SHARD, Some(slot), Some(Bytes::from_static(b"a")))]);
    let second = receiver.part(N1, 10, Some(b"a"), b"b", false);
    assert!(stored(&second).is_empty(), "the first is being stored");
    assert_eq!((pulls(&receiver.tick(SECOND)), receiver.next_tick()), (vec![], None), "and one waits");
    receiver.host().handle_staged(SHARD, true);
    assert_eq!(receiver.next_tick(), Some(Mono(0)));
    assert_eq!(stored(&receiver.tick(Micros::ZERO)), [b"b".as_slice()]);
    assert_eq!(pulls(&receiver.tick(Micros::ZERO)), [(N1, SHARD, Some(slot), Some(Bytes::from_static(b"b")))]);
    receiver.host().handle_staged(SHARD, true);
    let last = receiver.part(N1, 10, Some(b"b"), b"c", true);
    assert_eq!(stored(&last), [b"c".as_slice()]);
    assert_eq!(pulls(&receiver.tick(SECOND)), [], "nothing follows");
    receiver.host().handle_installed(SHARD, None);
    assert_eq!(receiver.host().incoming_snapshots(), 0);
}

#[test]
fn a_part_that_was_not_asked_for_is_not_stored() {
    let mut receiver = Receiver::asking();
    assert!(stored(&receiver.part(N2, 10, None, b"a", false)).is_empty(), "from another");
    assert!(stored(&receiver.part(N1, 10, Some(b"x"), b"a", false)).is_empty(), "wrong position");
    receiver.no_part(N2, None);
    receiver.no_part(N1, Some(Slot(3)));
    assert_eq!(receiver.host().incoming_snapshots(), 1);
    assert!(!stored(&receiver.part(N1, 10, None, b"a", false)).is_empty());
    assert!(stored(&receiver.part(N1, 10, None, b"a", false)).is_empty(), "nor twice");
    receiver.host().handle_staged(SHARD, true);
    receiver.tick(MS);
    assert!(stored(&receiver.part(N1, 11, Some(b"a"), b"b", false)).is_empty(), "of another checkpoint");
    assert!(!stored(&receiver.part(N1, 10, Some(b"a"), b"b", false)).is_empty());
}

#[test]
fn a_fetch_ends_if_the_replica_has_caught_up() {
    let mut receiver = Receiver::asking();
    assert!(stored(&receiver.part(N1, 0, None, b"a", false)).is_empty());
    assert_eq!(receiver.host().incoming_snapshots(), 0);
}

#[test]
fn last_part_is_not_installed_if_the_replica_catches_up_while_it_waits() {
    let mut receiver = Receiver::asking();
    let slot = Slot(receiver.applied().0 + 1);
    receiver.part(N1, 1, None, b"a", false);
    receiver.tick(MS);
    assert!(stored(&receiver.part(N1, 1, Some(b"a"), b"b", true)).is_empty(), "the first is being stored");

    receiver.nodes.now = receiver.now;
    let leader = receiver.nodes.leader(SHARD).unwrap();
    receiver.nodes.register(leader, SHARD);
    receiver.nodes.advance(SECOND);
    receiver.now = receiver.nodes.now;
    assert!(receiver.applied() >= slot);

    receiver.host().handle_staged(SHARD, true);
    assert!(stored(&receiver.tick(Micros::ZERO)).is_empty());
    assert_eq!(receiver.host().incoming_snapshots(), 0);
}

#[test]
fn a_fetch_restarts_on_a_lost_or_mismatched_snapshot_and_ends_without_one() {
    let mut receiver = Receiver::asking();
    let slot = Slot(receiver.applied().0 + 10);
    receiver.part(N1, 10, None, b"a", false);
    receiver.host().handle_staged(SHARD, true);
    receiver.tick(MS);
    receiver.no_part(N1, Some(slot));
    assert_eq!(pulls(&receiver.tick(Micros::ZERO)), [(N1, SHARD, None, None)]);
    receiver.part(N1, 12, None, b"a", false);
    receiver.host().handle_staged(SHARD, false);
    assert_eq!(pulls(&receiver.tick(MS)), [(N1, SHARD, None, None)]);
    receiver.no_part(N1, None);
    assert_eq!((receiver.host().incoming_snapshots(), pulls(&receiver.tick(PART_TIMEOUT))), (0, vec![]));
}

#[test]
fn a_suspended_fetch_resumes_from_the_same_sender() {
    let mut receiver = Receiver::asking();
    let slot = Slot(receiver.applied().0 + 10);
    receiver.part(N1, 10, None, b"a", false);
    receiver.host().handle_staged(SHARD, true);
    for _ in 0..MAX_ATTEMPTS {
        receiver.tick(PART_TIMEOUT);
        receiver.tick(PART_TIMEOUT);
    }
    assert_eq!(receiver.host().incoming_snapshots(), 0);
    receiver.nodes.now = receiver.now;
    receiver.nodes.advance(SECOND);
    receiver.now = receiver.nodes.now;
    receiver.host().snapshots.fetch(SHARD, N2);
    let asked = receiver.tick(Micros::ZERO);
    assert_eq!(pulls(&asked), [(N1, SHARD, Some(slot), Some(Bytes::from_static(b"a")))]);
    // The sender makes no progress this time, so the next attempt does not prefer it.
    for _ in 0..MAX_ATTEMPTS {
        receiver.tick(PART_TIMEOUT);
        receiver.tick(Micros::ZERO);
    }
    assert_eq!(receiver.host().incoming_snapshots(), 0);
    receiver.host().snapshots.fetch(SHARD, N2);
    assert_eq!(pulls(&receiver.tick(Micros::ZERO)), [(N2, SHARD, Some(slot), Some(Bytes::from_static(b"a")))]);
}

#[test]
fn concurrent_fetches_are_limited_and_cancelled_on_leaving() {
    let mut receiver = Receiver::new();
    let shards: Vec<ShardId> = (1..).take(MAX_PULLS + 2).map(ShardId).collect();
    for shard in &shards {
        receiver.host().snapshots.fetch(*shard, N1);
    }
    let asked: Vec<ShardId> = pulls(&receiver.tick(Micros::ZERO)).into_iter().map(|(_, shard, ..)| shard).collect();
    assert_eq!((asked, receiver.host().incoming_snapshots()), (shards[..MAX_PULLS].to_vec(), shards.len()));
    assert_ne!(receiver.next_tick(), Some(Mono(0)), "the others wait");
    receiver.host().snapshots.forget(shards[0]);
    receiver.host().snapshots.forget(shards[MAX_PULLS]);
    assert_eq!(receiver.host().incoming_snapshots(), shards.len() - 2);
    let asked: Vec<ShardId> = pulls(&receiver.tick(Micros::ZERO)).into_iter().map(|(_, shard, ..)| shard).collect();
    assert_eq!(asked, [shards[MAX_PULLS + 1]]);
}

#[test]
fn a_snapshot_is_not_installed_while_a_delta_is_written() {
    let mut receiver = Receiver::asking();
    receiver.host().checkpoint_all();
    let checkpoints = (0..8).flat_map(|_| receiver.turn().checkpoints).find(|(shard, _)| *shard == SHARD);
    let (_, delta) = checkpoints.unwrap();
    assert!(stored(&receiver.part(N1, 10, None, b"a", true)).is_empty());
    assert_eq!(receiver.next_tick(), Some(receiver.now.plus(STORE_RETRY_DELAY)));
    assert!(stored(&receiver.tick(STORE_RETRY_DELAY)).is_empty());
    receiver.host().handle_checkpointed(SHARD, delta.slot);
    assert!(stored(&receiver.tick(STORE_RETRY_DELAY - Micros(1))).is_empty());
    assert_eq!(stored(&receiver.tick(Micros(1))), [b"a".as_slice()]);
}

/// `from` requests a part from n1.
fn ask(nodes: &mut Nodes, from: NodeId, shard: ShardId, slot: Option<Slot>) -> Turn {
    let now = nodes.now();
    nodes.host(N1).handle_pull(now.mono, &PartRead { shard, to: Reader::Peer(from), slot, after: None, offset: 0 });
    Turn::of(nodes.host(N1), now)
}

fn complete_read(nodes: &mut Nodes, read: &PartRead, last: bool) -> Turn {
    let part =
        SnapshotPart { shard: read.shard, slot: Slot(2), after: None, head: Bytes::new(), pages: Vec::new(), last };
    let now = nodes.now();
    nodes.host(N1).handle_part_read(now, read, Some(part));
    nodes.take_turn(N1)
}

/// n1 sends the first part.
fn begin(nodes: &mut Nodes, to: NodeId, shard: ShardId, last: bool) {
    let read = ask(nodes, to, shard, None).part_reads.remove(0);
    complete_read(nodes, &read, last);
}

#[test]
fn a_snapshot_stays_pinned_until_all_receivers_are_idle() {
    let mut nodes = Nodes::serving(3, 8);
    let read = ask(&mut nodes, N2, SHARD, None).part_reads.remove(0);
    assert_eq!((read.shard, read.to, read.slot), (SHARD, Reader::Peer(N2), None));
    assert_eq!(nodes.host(N1).snapshots.needed(SHARD), None, "the snapshot's slot is not known yet");
    let given = complete_read(&mut nodes, &read, false);
    let [(N2, frame)] = &given.parts[..] else { panic!("{:?}", given.parts) };
    assert!(matches!(frame.messages[..], [PeerMessage::Part(_)]));
    assert_eq!(nodes.host(N1).snapshots.needed(SHARD), Some(Slot(2)));
    assert_eq!(nodes.host(N1).snapshots.needed(ShardId(2)), None);
    // A second receiver starts later.
    let kept = nodes.config(N1).snapshot_retention;
    let began = nodes.now;
    nodes.advance(SECOND);
    begin(&mut nodes, N3, SHARD, false);
    assert_eq!(nodes.host(N1).snapshots.next_tick(), Some(began.plus(kept)));
    let unpinned = |nodes: &mut Nodes, at: Mono| {
        let Host { snapshots, replicas, outbox, .. } = nodes.host(N1);
        snapshots.tick(at, &|_| true, replicas, outbox);
        let now = crate::tests::at(at);
        Turn::of(nodes.host(N1), now).unpinned
    };
    assert_eq!(unpinned(&mut nodes, began.plus(kept)), [], "one of two is gone");
    assert_eq!(unpinned(&mut nodes, began.plus(kept + SECOND - Micros(1))), []);
    assert_eq!(unpinned(&mut nodes, began.plus(kept + SECOND)), [SHARD]);
    assert_eq!(nodes.host(N1).snapshots.needed(SHARD), None);
}

#[test]
fn unavailable_parts_are_refused() {
    let mut nodes = Nodes::serving(3, 8);
    let unknown = ask(&mut nodes, N2, ShardId(99), Some(Slot(4)));
    assert_eq!((refusals(&unknown), unknown.part_reads.len()), (vec![(N2, ShardId(99), Some(Slot(4)))], 0));
    let begun_elsewhere = ask(&mut nodes, N2, SHARD, Some(Slot(2)));
    assert_eq!(refusals(&begun_elsewhere), [(N2, SHARD, Some(Slot(2)))], "another sender began it");
    let read = ask(&mut nodes, N2, SHARD, None).part_reads.remove(0);
    let now = nodes.now();
    nodes.host(N1).handle_part_read(now, &read, None);
    assert_eq!(refusals(&nodes.take_turn(N1)), [(N2, SHARD, None)]);
}

#[test]
fn concurrent_outgoing_snapshots_are_limited() {
    let mut nodes = Nodes::serving(3, 8);
    let shards: Vec<ShardId> = (1..).take(MAX_SERVED).map(ShardId).collect();
    let late = ShardId(8);
    begin(&mut nodes, N3, late, false);
    nodes.now = nodes.now.plus(6 * SECOND);
    for shard in &shards {
        begin(&mut nodes, N2, *shard, false);
    }
    assert_eq!(refusals(&ask(&mut nodes, N2, late, None)), [(N2, late, None)]);
    assert_eq!(refusals(&ask(&mut nodes, N2, shards[0], None)), [], "a restart keeps its place");
    assert_eq!(refusals(&ask(&mut nodes, N3, late, Some(Slot(2)))), [], "a transfer in progress continues");
    // Two transfers finish. That leaves two in progress, and the one that n3 continues.
    let now = nodes.now;
    for shard in &shards[..2] {
        let read = PartRead { shard: *shard, to: Reader::Peer(N2), slot: Some(Slot(2)), after: None, offset: 0 };
        complete_read(&mut nodes, &read, true);
    }
    assert_eq!(refusals(&ask(&mut nodes, N2, late, None)), []);
    assert_eq!(refusals(&ask(&mut nodes, N2, ShardId(7), None)), [(N2, ShardId(7), None)]);
    // Idle receivers stop counting against the limit.
    nodes.now = now.plus(6 * SECOND - Micros(1));
    assert_eq!(refusals(&ask(&mut nodes, N2, ShardId(7), None)), [(N2, ShardId(7), None)]);
    nodes.now = now.plus(6 * SECOND);
    assert_eq!(refusals(&ask(&mut nodes, N2, ShardId(7), None)), []);
}

#[test]
fn concurrent_part_reads_are_limited() {
    let mut nodes = Nodes::serving(3, 8);
    let mut reads = Vec::new();
    let receivers: Vec<(NodeId, ShardId)> =
        (0..).take(MAX_READS + 1).map(|nth| (if nth < 8 { N2 } else { N3 }, ShardId(nth % 8 + 1))).collect();
    for &(receiver, shard) in &receivers {
        begin(&mut nodes, receiver, shard, true);
    }
    for &(receiver, shard) in &receivers {
        reads.extend(ask(&mut nodes, receiver, shard, Some(Slot(2))).part_reads);
    }
    assert_eq!(reads.len(), MAX_READS, "further requests are dropped");
    complete_read(&mut nodes, &reads[0], false);
    assert_eq!(ask(&mut nodes, N3, SHARD, Some(Slot(2))).part_reads.len(), 1);
    assert_eq!(ask(&mut nodes, N3, SHARD, Some(Slot(2))).part_reads.len(), 0);
}
