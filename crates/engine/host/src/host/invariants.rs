//! What holds after every step and every turn of a node. Only builds with debug assertions check it.
//!
//! * No promise and no vote leaves the node before its record is written.
//! * A turn leaves no work behind without a timer or a write in flight that will resume it.
//! * What the parts know of a replica agrees with the replica, and goes with it.
//!
//! This module relates the parts to each other; each part checks its own fields. A node may have thousands of idle replicas, so no check
//! visits one that the turn has not stepped.

use super::Host;
use crate::clock::Mono;
use crate::effect::Effect;
use paxos::{Ballot, Message, Record, Slot};
use placement::ShardId;
use std::collections::BTreeMap;
use wire::peer::PeerMessage;

/// A replica's promise of a ballot, and its votes under that ballot up to a slot. A promise alone has [`Slot::ZERO`].
type Commitment = ((ShardId, Ballot), Slot);

impl Host {
    /// Panics if the parts disagree with the replica of `shard`, which was just stepped, and may have been removed.
    pub(super) fn check_step_invariants(&self, shard: ShardId) {
        let replica = self.replicas.get(shard);
        let is_leader = replica.is_some_and(|replica| replica.paxos().is_leader());
        assert_eq!(self.leadership.leads().contains(&shard), is_leader, "{shard}: the index of led shards is wrong");
        assert!(replica.is_some() || !self.schedule.contains(shard), "{shard}: a removed replica is still scheduled");
    }

    /// Panics if the turn that ends with `effects` has broken an invariant.
    pub(super) fn check_turn_invariants(&self, now: Mono, effects: &[Effect]) {
        self.check_effects(effects);
        self.check_durability(effects);
        self.check_progress();
        self.disk.writes().check_invariants(now);
        self.disk.checkpoints().check_invariants(self.disk.writes());
    }

    fn check_effects(&self, effects: &[Effect]) {
        assert!(effects.is_sorted_by_key(Effect::phase), "effects are out of order: {effects:?}");
        let answers = effects.iter().filter(|effect| matches!(effect, Effect::SendAnswers));
        assert_eq!(answers.count(), 1, "a turn sends its answers once");
        for effect in effects {
            if let Effect::Write(write) = effect {
                assert_eq!(Some(write.id), self.disk.writes().last(), "a turn has one write, which is the latest");
            }
        }
    }

    /// Compares the turn's frames with the records that it has yet to write. The host keeps no copy of the writes of earlier turns.
    fn check_durability(&self, effects: &[Effect]) {
        let frames = effects.iter().filter_map(|it| if let Effect::Send(_, frame) = it { Some(frame) } else { None });
        let mut reported = frames.flat_map(|frame| &frame.messages).filter_map(reported_by).peekable();
        if reported.peek().is_none() {
            return;
        }

        let write = effects.iter().filter_map(|it| if let Effect::Write(write) = it { Some(write) } else { None });
        let records = write.flat_map(|write| &write.records).chain(self.disk.writes().records());
        let mut first_unwritten = BTreeMap::new();
        for (key, slot) in records.filter_map(recorded_by) {
            first_unwritten.entry(key).or_insert(slot);
        }
        for (key @ (shard, ballot), through) in reported {
            let is_written = first_unwritten.get(&key).is_none_or(|first| *first > through);
            assert!(is_written, "{shard}: ballot {ballot} is reported through slot {through} before it is durable");
        }
    }

    fn check_progress(&self) {
        assert!(!self.replicas.has_touched(), "a replica has had input after its last step");
        assert_eq!(self.outbox.urgent_peers().next(), None, "an urgent message has missed its frame");
        assert!(!self.outbox.has_deferred() || self.replication.next_tick().is_some(), "no flush is scheduled");
        assert!(!self.schedule.has_stalled() || self.disk.writes().is_behind(), "a shard waits for an idle disk");
    }
}

/// What the receiver of `message` takes to be durable here.
fn reported_by(message: &PeerMessage) -> Option<Commitment> {
    let PeerMessage::Paxos { shard, message, .. } = message else { return None };
    if let Message::Prepare { ballot, .. } | Message::Promise { ballot, .. } = message {
        return Some(((*shard, *ballot), Slot::ZERO));
    }
    let Message::Ack { ballot, through, .. } = message else { return None };
    Some(((*shard, *ballot), *through))
}

fn recorded_by((shard, record): &(ShardId, Record)) -> Option<Commitment> {
    match *record {
        Record::Promise { ballot } => Some(((*shard, ballot), Slot::ZERO)),
        Record::Accept { ballot, slot, .. } => Some(((*shard, ballot), slot)),
        Record::Learn { .. } | Record::Retire => None,
    }
}

#[cfg(all(test, debug_assertions))]
mod tests {
    use super::*;
    use crate::tests::{N1, N2, Nodes};
    use paxos::{Token, Value};

    #[test]
    #[should_panic(expected = "through slot 7 before it is durable")]
    fn ack_sent_in_the_turn_that_writes_its_vote_panics() {
        let mut nodes = Nodes::serving(3, 1);
        let (shard, ballot, slot) = (ShardId(1), Ballot { round: 9, node: N2 }, Slot(7));
        let vote = Record::Accept { slot, ballot, value: Value::Noop, chosen: Slot::ZERO };
        let message = Message::Ack { ballot, through: slot, chosen: Slot::ZERO, safe: Slot::ZERO, gap: false };
        let ack = PeerMessage::Paxos { shard, configuration: 0, message };
        let frame = wire::peer::Frame { messages: vec![ack], ..Default::default() };

        nodes.host(N1).disk.persist(shard, vote, Token(0), true);
        nodes.host(N1).outbox.emit(Effect::Send(N2, frame));
        nodes.turn(N1);
    }

    #[test]
    #[should_panic(expected = "the index of led shards is wrong")]
    fn leader_missing_from_the_index_of_led_shards_panics() {
        let mut nodes = Nodes::serving(1, 1);
        nodes.host(N1).leadership.forget(ShardId(1));
        nodes.host(N1).check_step_invariants(ShardId(1));
    }
}
