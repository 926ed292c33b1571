//! Group commit: one log write per turn for all replicas, and the messages that must not be sent before it is durable.
//!
//! The writes also show whether the disk works. An idle node makes an empty write now and then for that purpose.
//!
//! Invariants: writes become durable in the order of their ids; a message that waits for a write leaves only after it.

use crate::clock::{Micros, Mono};
use crate::effect::Write;
use crate::outbox::{Outbox, can_wait};
use paxos::{Message, NodeId, Record, Token};
use placement::ShardId;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use wire::peer::PeerMessage;

/// With this many writes in flight the disk is behind, and nothing is proposed until it has caught up.
const MAX_WRITES: usize = 64;
/// An idle disk is tested this often.
const IDLE_TEST_INTERVAL: Micros = Micros::from_secs(5);

/// Each replica's last token in a write.
type Tokens = BTreeMap<ShardId, Token>;
/// Messages that wait for a write.
type Messages = Vec<(NodeId, PeerMessage)>;
/// An acknowledgement's shard, and whether it [can wait](can_wait). One that can must not replace one that the leader waits for.
type AckKind = (ShardId, bool);

#[derive(Debug)]
struct InFlight {
    id: u64,
    since: Mono,
    tokens: Tokens,
    held: Messages,
    /// The positions of the acknowledgements in `held`, built on first use.
    acks: Option<BTreeMap<(NodeId, AckKind), usize>>,
}

#[derive(Debug)]
pub(crate) struct Writes {
    /// A write that takes longer than this marks the disk as stuck.
    timeout: Micros,
    in_flight: VecDeque<InFlight>,
    /// The records of the next write.
    records: Vec<(ShardId, Record)>,
    tokens: Tokens,
    held: Messages,
    /// When the next write begins at the latest.
    deadline: Option<Mono>,
    /// The id of the next write.
    next: u64,
    full: bool,
    /// The latest write that has timed out.
    timed_out: Option<u64>,
    /// When a turn last ended with a write in flight.
    busy_at: Option<Mono>,
}

impl Writes {
    pub fn new(timeout: Micros) -> Self {
        let (in_flight, records, tokens, held) = Default::default();
        Self {
            timeout,
            in_flight,
            records,
            tokens,
            held,
            deadline: None,
            next: 1,
            full: false,
            timed_out: None,
            busy_at: None,
        }
    }

    pub fn set_timeout(&mut self, timeout: Micros) {
        self.timeout = timeout;
    }

    /// Adds a record of `shard`, whose replica waits for `token`.
    pub fn persist(&mut self, shard: ShardId, record: Record, token: Token) {
        self.records.push((shard, record));
        self.tokens.insert(shard, token);
    }

    /// Adds a record that no replica waits for. Returns the id of its write.
    pub fn append(&mut self, shard: ShardId, record: Record) -> u64 {
        self.records.push((shard, record));
        self.expedite();
        self.next
    }

    /// Lets the next write begin in this turn.
    pub fn expedite(&mut self) {
        self.deadline = Some(Mono(0));
    }

    pub fn records(&self) -> &[(ShardId, Record)] {
        &self.records
    }

    pub fn deadline(&self) -> Option<Mono> {
        self.deadline
    }

    /// Holds a message back until all records so far are durable.
    pub fn hold(&mut self, to: NodeId, message: PeerMessage) {
        if !can_wait(&message) {
            self.expedite();
        }
        self.held.push((to, message));
    }

    /// Ends the turn and returns the write that is due. Without records, the held messages wait for the last write in flight, if any.
    pub fn close(&mut self, now: Mono, outbox: &mut Outbox) -> Option<Write> {
        if let Some(late) = self.in_flight.iter().rfind(|writing| now >= writing.since.plus(self.timeout)) {
            self.timed_out = Some(late.id);
        }
        if !self.in_flight.is_empty() || self.busy_at.is_none() {
            self.busy_at = Some(now);
        }

        let latest = now.plus(Micros::from_ms(pacing::LAZY_WRITE_MS));
        if !self.records.is_empty() && now < *self.deadline.get_or_insert(latest) {
            return None;
        }

        self.deadline = None;
        if self.records.is_empty() {
            let held = self.held.drain(..);
            match self.in_flight.back_mut() {
                Some(writing) => held.for_each(|message| writing.hold(message)),
                None => held.for_each(|(to, message)| outbox.send(to, message)),
            }
            if !self.is_test_due(now) {
                return None;
            }
        }
        let id = self.next;
        self.next += 1;
        self.busy_at = Some(now);
        self.in_flight.push_back(InFlight {
            id,
            since: now,
            tokens: std::mem::take(&mut self.tokens),
            held: std::mem::take(&mut self.held),
            acks: None,
        });
        Some(Write { id, records: std::mem::take(&mut self.records) })
    }

    /// A stalled disk is tested sooner, so that its recovery is noticed. The pause leaves room for an election's writes.
    fn is_test_due(&self, now: Mono) -> bool {
        let pause = if self.is_stalled(now) { self.timeout } else { IDLE_TEST_INTERVAL };
        !self.full && self.busy_at.is_some_and(|at| now.since(at) >= pause)
    }

    /// Takes the tokens and the held messages of the oldest write up to `id`, which is durable.
    pub fn finish(&mut self, id: u64) -> Option<(Tokens, Messages)> {
        debug_assert!(id < self.next, "write {id} was never begun");
        self.in_flight.pop_front_if(|writing| writing.id <= id).map(|writing| (writing.tokens, writing.held))
    }

    /// The id of the last write in flight.
    pub fn last(&self) -> Option<u64> {
        self.in_flight.back().map(|writing| writing.id)
    }

    pub fn len(&self) -> usize {
        self.in_flight.len()
    }

    pub fn is_behind(&self) -> bool {
        self.len() >= MAX_WRITES
    }

    /// Whether the oldest write has timed out. The node should then give up its leaderships.
    pub fn is_stuck(&self, now: Mono) -> bool {
        self.stuck_at().is_some_and(|at| now >= at)
    }

    /// Whether the disk is stuck, or the last write that it finished had timed out. A disk that is slow is stuck only part of the time.
    pub fn is_stalled(&self, now: Mono) -> bool {
        self.is_stuck(now) || self.timed_out.is_some_and(|late| late + 1 >= self.ids().start)
    }

    /// When the disk will count as stuck.
    pub fn stuck_at(&self) -> Option<Mono> {
        self.in_flight.front().map(|writing| writing.since.plus(self.timeout))
    }

    pub fn is_full(&self) -> bool {
        self.full
    }

    pub fn set_full(&mut self, full: bool) {
        self.full = full;
    }

    /// The ids of the writes in flight.
    pub fn ids(&self) -> Range<u64> {
        self.in_flight.front().map_or(self.next, |oldest| oldest.id)..self.next
    }

    /// Checks the state that [`Writes::close`] has left at `now`.
    pub fn check_invariants(&self, now: Mono) {
        assert_eq!(self.ids().count(), self.len(), "writes finish in the order of their ids");
        if self.records.is_empty() {
            assert!(self.tokens.is_empty() && self.held.is_empty(), "something waits for a write without records");
        } else {
            assert!(self.deadline.is_some_and(|at| now < at), "records wait until {:?} at {now:?}", self.deadline);
        }
    }
}

impl InFlight {
    /// Holds a message. A newer acknowledgement replaces an older one, so that the queue behind a stuck disk stays bounded.
    fn hold(&mut self, (to, message): (NodeId, PeerMessage)) {
        let held = &mut self.held;
        if let Some(kind) = ack_kind(&message) {
            let at = |(at, (to, held)): (usize, &(NodeId, PeerMessage))| Some(((*to, ack_kind(held)?), at));
            let acks = self.acks.get_or_insert_with(|| held.iter().enumerate().filter_map(at).collect());
            if let Some(&older) = acks.get(&(to, kind)) {
                held[older].1 = message;
                return;
            }
            acks.insert((to, kind), held.len());
        }
        held.push((to, message));
    }
}

fn ack_kind(message: &PeerMessage) -> Option<AckKind> {
    let PeerMessage::Paxos { shard, message: Message::Ack { .. }, .. } = message else { return None };
    Some((*shard, can_wait(message)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::{Ballot, Slot};

    #[test]
    fn idle_disk_with_slow_syncs_stays_stalled_until_a_test_write_is_in_time() {
        let (mut writes, mut outbox) = (Writes::new(Micros::from_secs(1)), Outbox::default());
        let at = |seconds| Mono(0).plus(Micros::from_secs(seconds));
        let mut close = |writes: &mut Writes, seconds| writes.close(at(seconds), &mut outbox).map(|write| write.id);

        assert_eq!([0, 4, 5, 9].map(|seconds| close(&mut writes, seconds)), [None, None, Some(1), None]);
        writes.finish(1);
        assert!(writes.is_stalled(at(9)) && !writes.is_stuck(at(9)));

        assert_eq!(close(&mut writes, 10), Some(2));
        assert!(writes.is_stalled(at(10)));
        writes.finish(2);
        assert!(!writes.is_stalled(at(10)));
    }

    #[test]
    fn a_newer_ack_replaces_only_the_older_ack_of_its_shard_and_peer() {
        let ack = |shard, through| {
            let (ballot, chosen) = (Ballot { round: 1, node: NodeId(1) }, Slot(0));
            let message = Message::Ack { ballot, through: Slot(through), chosen, safe: chosen, gap: false };
            PeerMessage::Paxos { shard: ShardId(shard), configuration: 0, message }
        };
        let message = Message::Refuse { ballot: Ballot::ZERO, promised: Ballot::ZERO };
        let refuse = PeerMessage::Paxos { shard: ShardId(7), configuration: 0, message };
        let held = vec![(NodeId(1), ack(7, 1))];
        let mut writing = InFlight { id: 1, since: Mono(0), tokens: BTreeMap::new(), held, acks: None };
        for message in [refuse.clone(), ack(7, 2), refuse.clone()] {
            writing.hold((NodeId(1), message));
        }
        writing.hold((NodeId(1), ack(8, 3)));
        writing.hold((NodeId(2), ack(7, 4)));
        let held: Vec<_> = writing.held.iter().map(|(node, message)| (node.0, message.clone())).collect();
        let expected = [(1, ack(7, 2)), (1, refuse.clone()), (1, refuse), (1, ack(8, 3)), (2, ack(7, 4))];
        assert_eq!(held, expected);
    }
}
