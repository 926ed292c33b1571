//! Collects the effects and the peer messages of the current turn, and packs the messages into frames.

use crate::effect::Effect;
use paxos::{Ballot, Incarnation, Message, NodeId, Value};
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use wire::accounts::AccessMessage;
use wire::codec;
use wire::peer::{Epoch, Frame, PeerMessage};

/// A frame is closed when it holds about this many bytes.
const FRAME_BYTES: usize = 1 << 20;
/// This many messages are worth a frame even if none is urgent.
const MAX_WAITING: usize = 64;

/// When a message must leave. It also leaves with any earlier frame to its peer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    /// With the next round of probes.
    #[default]
    Lazy,
    /// At [`Outbox::release_deferred`].
    Deferred,
    /// At the end of this turn.
    Urgent,
}

/// The messages for one peer, with the highest of their urgencies.
#[derive(Debug, Default)]
struct Queue {
    messages: Vec<PeerMessage>,
    urgency: Urgency,
}

impl Queue {
    fn push(&mut self, message: PeerMessage, urgency: Urgency) {
        self.messages.push(message);
        self.urgency = if self.messages.len() < MAX_WAITING { self.urgency.max(urgency) } else { Urgency::Urgent };
    }

    /// The position of the last message of `shard`, if that is an Accept which stays beyond this turn.
    fn deferred_accept(&self, shard: ShardId) -> Option<usize> {
        if self.urgency != Urgency::Deferred {
            return None;
        }

        let last =
            self.messages.iter().rposition(|it| matches!(it, PeerMessage::Paxos { shard: of, .. } if *of == shard))?;
        matches!(self.messages[last], PeerMessage::Paxos { message: Message::Accept { .. }, .. }).then_some(last)
    }

    /// Lets a deferred Accept of the same ballot carry `message`, if that is a watermark.
    fn try_merge(&mut self, message: &PeerMessage) -> bool {
        if let PeerMessage::Paxos { shard, configuration, message: watermark } = message
            && let Message::Watermark { ballot, chosen, kept, .. } = watermark
            && let Some(position) = self.deferred_accept(*shard)
            && let PeerMessage::Paxos { configuration: sent_in, message: accept, .. } = &mut self.messages[position]
            && let Message::Accept { ballot: sent_under, chosen: old_chosen, kept: old_kept, .. } = accept
            && (*sent_in, *sent_under) == (*configuration, *ballot)
        {
            (*old_chosen, *old_kept) = (*chosen, *kept);
            return true;
        }
        false
    }
}

/// The output of the current turn, and the messages that wait for a later one.
#[derive(Debug, Default)]
pub(crate) struct Outbox {
    queues: BTreeMap<NodeId, Queue>,
    effects: Vec<Effect>,
}

impl Outbox {
    pub fn send(&mut self, to: NodeId, message: PeerMessage) {
        let queue = self.queues.entry(to).or_default();
        if !queue.try_merge(&message) {
            let urgency = if can_wait(&message) { Urgency::Lazy } else { Urgency::Urgent };
            queue.push(message, urgency);
        }
    }

    /// Sends `to` a frame even without a message, because the frame carries this node's incarnation.
    pub fn greet(&mut self, to: NodeId, message: Option<PeerMessage>) {
        let queue = self.queues.entry(to).or_default();
        queue.messages.extend(message);
        queue.urgency = Urgency::Urgent;
    }

    /// Queues a message that needs no frame before [`Outbox::release_deferred`].
    pub fn defer(&mut self, to: NodeId, message: PeerMessage) {
        self.queues.entry(to).or_default().push(message, Urgency::Deferred);
    }

    /// Whether an Accept of `shard` for `to` stays beyond this turn.
    pub fn defers(&self, to: NodeId, shard: ShardId) -> bool {
        self.queues.get(&to).is_some_and(|queue| queue.deferred_accept(shard).is_some())
    }

    /// The peers that get a frame at the end of this turn.
    pub fn urgent_peers(&self) -> impl Iterator<Item = NodeId> {
        self.queues.iter().filter(|(_, queue)| queue.urgency == Urgency::Urgent).map(|(node, _)| *node)
    }

    pub fn has_deferred(&self) -> bool {
        self.queues.values().any(|queue| queue.urgency == Urgency::Deferred)
    }

    /// Lets the deferred messages for the `receivers` leave at the end of this turn.
    pub fn release_deferred(&mut self, receivers: impl Fn(NodeId) -> bool) {
        for (node, queue) in &mut self.queues {
            if queue.urgency == Urgency::Deferred && receivers(*node) {
                queue.urgency = Urgency::Urgent;
            }
        }
    }

    pub fn has_effects(&self) -> bool {
        !self.effects.is_empty()
    }

    pub fn emit(&mut self, effect: Effect) {
        self.effects.push(effect);
    }

    pub fn emit_all(&mut self, effects: impl IntoIterator<Item = Effect>) {
        self.effects.extend(effects);
    }

    /// Takes the messages for the peers that need a frame now.
    pub fn take_messages(&mut self) -> BTreeMap<NodeId, Vec<PeerMessage>> {
        let urgent = self.queues.extract_if(.., |_, queue| queue.urgency == Urgency::Urgent);
        urgent.map(|(node, queue)| (node, queue.messages)).collect()
    }

    /// Takes the effects, in the order in which they must be carried out.
    pub fn take_effects(&mut self) -> Vec<Effect> {
        self.effects.sort_by_key(Effect::phase);
        std::mem::take(&mut self.effects)
    }
}

/// Whether the message acknowledges only slots that are chosen already, as the reply to a commit watermark does.
pub(crate) fn can_wait(message: &PeerMessage) -> bool {
    matches!(message, PeerMessage::Paxos { message: Message::Ack { through, chosen, gap: false, .. }, .. } if through <= chosen)
}

/// How a node treats a peer message before it looks at the content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Class {
    /// May pass over a connection that is not accepted. Travels first.
    Handshake,
    /// Decides whether a node counts as alive. Travels first, so that it is not lost with a large frame.
    Liveness,
    /// Needs no disk space.
    ReadOnly,
    /// May cause a write, and is dropped while the disk is full or hung.
    Writing,
}

impl Class {
    pub fn of(message: &PeerMessage) -> Self {
        match message {
            PeerMessage::Introduction(_) | PeerMessage::Refused(_) => Self::Handshake,
            PeerMessage::Probe(_)
            | PeerMessage::ProbeReply(_)
            | PeerMessage::Version(_)
            | PeerMessage::Booted(_)
            | PeerMessage::KnownBoots { .. }
            | PeerMessage::Origin { .. } => Self::Liveness,
            PeerMessage::Pull { .. }
            | PeerMessage::Checksums(_)
            | PeerMessage::Health(_)
            | PeerMessage::Cheer(_)
            | PeerMessage::Forward(_)
            | PeerMessage::LogTime(_)
            | PeerMessage::Services(_)
            | PeerMessage::Expectations(_)
            | PeerMessage::Profile(_)
            | PeerMessage::StatusPoll
            | PeerMessage::Roster(_)
            | PeerMessage::Access(_) => Self::ReadOnly,
            PeerMessage::Paxos { .. }
            | PeerMessage::Members { .. }
            | PeerMessage::MembersHeard { .. }
            | PeerMessage::Part(_)
            | PeerMessage::Fragment(_)
            | PeerMessage::NoPart { .. }
            | PeerMessage::Pay { .. }
            | PeerMessage::ForwardedPay { .. }
            | PeerMessage::Paid { .. }
            | PeerMessage::Estate { .. }
            | PeerMessage::EstateAck { .. }
            | PeerMessage::Estates { .. }
            | PeerMessage::EstateAcks { .. }
            | PeerMessage::Errand { .. }
            | PeerMessage::Report { .. }
            | PeerMessage::StatusReport(_)
            | PeerMessage::RosterCheck(_)
            | PeerMessage::Change { .. } => Self::Writing,
        }
    }
}

/// Packs the messages for one peer into frames of about [`FRAME_BYTES`].
pub(crate) fn frames(epoch: Epoch, incarnation: Incarnation, mut messages: Vec<PeerMessage>) -> Vec<Frame> {
    // A probe travels first, but must not overtake what was sent under a ballot that it releases.
    let earlier = take_released(&mut messages);
    let mut frames = if earlier.is_empty() { Vec::with_capacity(1) } else { frames(epoch, incarnation, earlier) };

    let (mut open, rest): (Vec<_>, Vec<_>) =
        messages.into_iter().partition(|message| Class::of(message) <= Class::Liveness);
    let mut bytes = 0;
    for message in rest {
        bytes += weight(&message);
        if bytes > FRAME_BYTES && !open.is_empty() {
            frames.push(Frame { epoch, incarnation, messages: std::mem::take(&mut open) });
            bytes = weight(&message);
        }
        open.push(message);
    }
    frames.push(Frame { epoch, incarnation, messages: open });
    frames
}

/// Takes the Accepts and watermarks of the ballots that a probe among `messages` releases.
fn take_released(messages: &mut Vec<PeerMessage>) -> Vec<PeerMessage> {
    let probes = messages.iter().filter_map(|it| if let PeerMessage::Probe(probe) = it { Some(probe) } else { None });
    let released: BTreeSet<_> = probes.flat_map(|probe| probe.released.iter().copied()).collect();
    if released.is_empty() {
        return Vec::new();
    }

    let is_released = |message: &mut PeerMessage| {
        let PeerMessage::Paxos { shard, message, .. } = message else { return false };
        leading_ballot(message).is_some_and(|ballot| released.contains(&(*shard, ballot)))
    };
    messages.extract_if(.., is_released).collect()
}

/// The ballot that the receiver of `message` begins to follow.
pub(crate) fn leading_ballot(message: &Message) -> Option<Ballot> {
    if let Message::Accept { ballot, .. } | Message::Watermark { ballot, .. } = message { Some(*ballot) } else { None }
}

/// An estimate of a message's encoded size.
fn weight(message: &PeerMessage) -> usize {
    const BASE: usize = 64;
    const ACCESS_RECORD: usize = 96;
    BASE + match message {
        PeerMessage::Paxos { message, .. } => paxos_weight(message),
        PeerMessage::Errand { errand, .. } => codec::encoded_len(errand),
        PeerMessage::Forward(message) => codec::encoded_len(message),
        PeerMessage::Report { report, .. } => codec::encoded_len(report),
        PeerMessage::Access(AccessMessage::Records { records, .. }) => records.len() * ACCESS_RECORD,
        PeerMessage::Estates { reports, .. } | PeerMessage::EstateAcks { reports, .. } => size_of_val(&reports[..]),
        // A part travels in a frame of its own. The others are small, or sent at most once per turn.
        PeerMessage::Part(_)
        | PeerMessage::Fragment(_)
        | PeerMessage::Probe(_)
        | PeerMessage::ProbeReply(_)
        | PeerMessage::Members { .. }
        | PeerMessage::MembersHeard { .. }
        | PeerMessage::Pull { .. }
        | PeerMessage::NoPart { .. }
        | PeerMessage::Pay { .. }
        | PeerMessage::ForwardedPay { .. }
        | PeerMessage::Paid { .. }
        | PeerMessage::Estate { .. }
        | PeerMessage::EstateAck { .. }
        | PeerMessage::Version(_)
        | PeerMessage::Booted(_)
        | PeerMessage::Checksums(_)
        | PeerMessage::Origin { .. }
        | PeerMessage::KnownBoots { .. }
        | PeerMessage::StatusPoll
        | PeerMessage::StatusReport(_)
        | PeerMessage::Profile(_)
        | PeerMessage::Roster(_)
        | PeerMessage::RosterCheck(_)
        | PeerMessage::Change { .. }
        | PeerMessage::Introduction(_)
        | PeerMessage::Refused(_)
        | PeerMessage::Cheer(_)
        | PeerMessage::LogTime(_)
        | PeerMessage::Services(_)
        | PeerMessage::Expectations(_)
        | PeerMessage::Access(AccessMessage::Version(_) | AccessMessage::Pull(_))
        | PeerMessage::Health(_) => 0,
    }
}

fn paxos_weight(message: &Message) -> usize {
    let of = |values: &[Value]| values.iter().map(|value| value.len() + 8).sum();
    match message {
        Message::Accept { values, .. } => of(values),
        Message::Learn { values, .. } => of(values),
        Message::Promise { accepted, .. } => accepted.iter().map(|accepted| accepted.value.len() + 32).sum(),
        Message::PreVote { .. }
        | Message::PreVoted { .. }
        | Message::Prepare { .. }
        | Message::TakeOver { .. }
        | Message::Ack { .. }
        | Message::Refuse { .. }
        | Message::Watermark { .. }
        | Message::Fetch { .. }
        | Message::Ahead { .. }
        | Message::Trimmed { .. }
        | Message::Confirm { .. }
        | Message::Confirmed { .. } => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use paxos::Slot;
    use wire::peer::{HeartbeatHeader, Probe};
    use world::Millis;

    #[test]
    fn large_messages_are_divided_over_frames_and_the_probe_travels_in_the_first() {
        let paxos = |shard, message| PeerMessage::Paxos { shard: ShardId(shard), configuration: 0, message };
        let learn = |bytes: usize| {
            let values = vec![Value::Command(Bytes::from(vec![0; bytes]))];
            paxos(1, Message::Learn { at: Slot(1), values, chosen: Slot(1) })
        };
        let small = paxos(2, Message::Refuse { ballot: Ballot::ZERO, promised: Ballot::ZERO });
        let header =
            HeartbeatHeader { number: 1, wall: Millis(0), boot: 1, hears: vec![], runs: wire::NodeRuns::default() };
        let probe = PeerMessage::Probe(Probe { seq: 1, header, known: 0, released: vec![], you: None });
        let large = FRAME_BYTES / 2;
        let messages = vec![learn(large), learn(large), small.clone(), learn(3 * FRAME_BYTES), probe.clone()];
        let frames = frames(Epoch(7), Incarnation(8), messages);
        assert!(frames.iter().all(|frame| (frame.epoch, frame.incarnation) == (Epoch(7), Incarnation(8))));
        let frames: Vec<Vec<PeerMessage>> = frames.into_iter().map(|frame| frame.messages).collect();
        assert_eq!(frames.len(), 3, "one that fits, one that fits, one that is too large by itself");
        assert_eq!(frames[0], [probe, learn(large)]);
        assert_eq!(frames[1], [learn(large), small]);
        assert_eq!(frames[2], [learn(3 * FRAME_BYTES)]);
    }

    #[test]
    fn a_message_weighs_what_it_carries_and_a_frame_holds_what_fits() {
        let paxos = |message| PeerMessage::Paxos { shard: ShardId(1), configuration: 0, message };
        let value = |bytes: usize| Value::Command(Bytes::from(vec![0; bytes]));
        let (ballot, slot) = (Ballot::ZERO, Slot(1));
        let learn = |values| paxos(Message::Learn { at: slot, values, chosen: slot });
        let accept =
            |values| paxos(Message::Accept { ballot, start: slot, at: slot, values, chosen: slot, kept: slot });
        let accepted = [5, 6].map(|bytes| paxos::Accepted { slot, ballot, value: value(bytes) });
        let promise = paxos(Message::Promise { ballot, chosen: slot, first: slot, accepted: accepted.into() });
        let weights =
            [learn(vec![value(5), value(6)]), accept(vec![value(5)].into()), promise].map(|message| weight(&message));
        assert_eq!(weights, [64 + 13 + 14, 64 + 13, 64 + 37 + 38]);
        let half = || learn(vec![value(FRAME_BYTES / 2 - 72)]);
        let frames_of = |messages| frames(Epoch(7), Incarnation(8), messages).len();
        assert_eq!(frames_of(vec![half(), half()]), 1, "they just fit");
        assert_eq!(frames_of(vec![half(), half(), learn(Vec::new())]), 2);
    }
}
