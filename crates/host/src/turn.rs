//! What a turn asks the driver to do.

use crate::config::HostError;
use crate::starts::Doubt;
use crate::upgrade::Kept;
use bytes::Bytes;
use paxos::{Incarnation, Message, NodeId, Record, Slot, Value};
use placement::{Founding, JobId, Lives, Membership, ShardId};
use shard::{Cut, Replica};
use std::collections::BTreeMap;
use wire::peer::{Epoch, Frame, PartOf, PeerMessage};
use wire::{News, Order, PeerRefusal, Roster};
use world::ChunkId;

/// Everything that a turn asks the driver to do: frames, releases and the write in this order, the rest in any. Answers leave after the
/// write; see [`crate::Host::take_answers`].
#[derive(Debug, Default)]
pub struct Turn {
    /// One frame per peer, or more if one would be very large.
    pub frames: Vec<(NodeId, Frame)>,
    /// The log may forget each shard's slots up to here. (This comes before the write, since a shard that was left may be joined again.)
    pub releases: Vec<(ShardId, Slot)>,
    /// One durable write for all shards.
    pub write: Option<Write>,
    /// Parts of the log that lagging peers need.
    pub log_reads: Vec<LogRead>,
    /// Chunks to read from the store.
    pub chunk_loads: Vec<(ShardId, ChunkId)>,
    /// Checkpoints to write.
    pub cuts: Vec<(ShardId, Cut)>,
    /// Parts of checkpoints that other nodes need.
    pub part_reads: Vec<PartRead>,
    /// Shards whose checkpoints need no longer be held for other nodes.
    pub let_go: Vec<ShardId>,
    /// Parts of checkpoints that have arrived from other nodes, to be stored.
    pub stagings: Vec<PartOf>,
    /// Frames with parts of checkpoints, to be sent beside all others.
    pub bulk: Vec<(NodeId, Frame)>,
    /// Shards that this node joins or has left, to be noted in one durable write. Everything stored of the shards that it has left is to
    /// be removed.
    pub memberships: Vec<(ShardId, Membership)>,
    /// Replicas that are here no longer. To drop a large one takes long: do that on another thread.
    pub gone: Vec<Replica>,
    /// How the cluster was founded, now that this is certain: to be kept before any meeting. If it differs from what this node was told,
    /// the node must restart with this.
    pub founding: Option<Founding>,
    /// For each node met, the first incarnation of its disk that this node has met: to be durably remembered.
    pub meetings: Vec<(NodeId, Incarnation)>,
    /// What this node remembers of the others' starts: to be durably stored, then reported to the host.
    pub lives: Option<BTreeMap<NodeId, Lives>>,
    /// The other nodes know of no later start of this node: although its files are copies, they are the newest.
    pub trusted: bool,
    /// This node's disk was set back, and the others go on without it: the disk must be given up, and the node restarted.
    pub set_back: Option<Doubt>,
    /// The level of this node's data, and whether the cluster is held at its level: to be durably stored, then reported to the host.
    pub keep: Option<Kept>,
    /// Which nodes belong to the cluster now, and where they are: to be remembered.
    pub roster: Option<Roster>,
    /// Something was chosen that this version of the program cannot read: nothing of this turn may be carried out, and the node must end.
    pub unreadable: Option<HostError>,
    /// Replicas here that differ from another node's: the shard, the slot after which they differ, and the other node.
    pub differing: Vec<(ShardId, Slot, NodeId)>,
    /// Whether a shard has begun or ended: clients of the first release must be greeted anew, since they learn of shards only from the
    /// greeting.
    pub map_changed: bool,
    /// Nodes whose connections are to be closed, after the frames, and why.
    pub refused: Vec<(NodeId, PeerRefusal)>,
    /// The orders that the directory has applied under this node's leadership, each with its job, for the operator's log.
    pub orders: Vec<(Order, Option<JobId>)>,
    /// Changes in the land that this node's gateway has subscribed to.
    pub news: Vec<News>,
    /// How many items each batch proposed in this turn had, for metrics.
    pub batches: Vec<usize>,
}

/// One durable write; ids count from 1.
#[derive(Debug, PartialEq, Eq)]
pub struct Write {
    /// The write's id.
    pub id: u64,
    /// The records to append.
    pub records: Vec<(ShardId, Record)>,
}

/// Read the log of `shard` after slot `after`, for node `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogRead {
    /// The shard.
    pub shard: ShardId,
    /// The node that needs the log.
    pub to: NodeId,
    /// That node has everything up to here.
    pub after: Slot,
    /// What the log holds beyond this slot is not known to be chosen, and must not be handed in.
    pub through: Slot,
}

/// Read the next part of the checkpoint of `shard` for node `to`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartRead {
    /// The shard.
    pub shard: ShardId,
    /// The node that needs the part.
    pub to: NodeId,
    /// The slot of the checkpoint, if the transfer has begun; the checkpoint is held until it is let go ([`Turn::let_go`]). `None` means
    /// the latest one.
    pub slot: Option<Slot>,
    /// That node has everything up to this key.
    pub after: Option<Bytes>,
}

/// A frame is closed when it holds about this many bytes.
const FRAME_BYTES: usize = 1 << 20;

/// Splits the messages for one peer into frames of bearable size. Those about liveness come first: they must not be lost because of what
/// travels with them.
pub(crate) fn frames(epoch: Epoch, incarnation: Incarnation, messages: Vec<PeerMessage>) -> Vec<Frame> {
    let (mut first, rest): (Vec<PeerMessage>, Vec<PeerMessage>) = messages.into_iter().partition(|message| {
        matches!(
            message,
            PeerMessage::Probe(_)
                | PeerMessage::Heard(_)
                | PeerMessage::Standing(_)
                | PeerMessage::Started(_)
                | PeerMessage::Remembered { .. }
                | PeerMessage::Origin { .. }
                | PeerMessage::Introduction(_)
                | PeerMessage::Refused(_)
        )
    });
    let mut frames = Vec::with_capacity(1);
    let mut bytes = 0;
    for message in rest {
        bytes += weight(&message);
        if bytes > FRAME_BYTES && !first.is_empty() {
            frames.push(Frame { epoch, incarnation, messages: std::mem::take(&mut first) });
            bytes = weight(&message);
        }
        first.push(message);
    }
    frames.push(Frame { epoch, incarnation, messages: first });
    frames
}

/// About how many bytes a message takes in a frame.
fn weight(message: &PeerMessage) -> usize {
    const BASE: usize = 64;
    /// A field with two players' names.
    const FIELD: usize = 80;
    let values = |values: &[Value]| values.iter().map(|value| value.len() + 8).sum();
    let message = match message {
        PeerMessage::Paxos { message, .. } => message,
        PeerMessage::Errand { errand, .. } => return BASE + errand.chore.fields() * FIELD,
        _ => return BASE,
    };
    BASE + match message {
        Message::Accept { values: run, .. } => values(run),
        Message::Learn { values: run, .. } => values(run),
        Message::Promise { accepted, .. } => accepted.iter().map(|accepted| accepted.value.len() + 32).sum(),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::Ballot;
    use wire::peer::{Probe, Word};
    use world::Millis;

    #[test]
    fn large_messages_are_divided_over_frames_and_the_probe_travels_in_the_first() {
        let learn = |bytes: usize| PeerMessage::Paxos {
            shard: ShardId(1),
            configuration: 0,
            message: Message::Learn {
                at: Slot(1),
                values: vec![Value::Command(Bytes::from(vec![0; bytes]))],
                chosen: Slot(1),
            },
        };
        let small = PeerMessage::Paxos {
            shard: ShardId(2),
            configuration: 0,
            message: Message::Refuse { ballot: Ballot::ZERO, promised: Ballot::ZERO },
        };
        let word = Word { number: 1, wall: Millis(0), boot: 1, hears: vec![] };
        let probe = PeerMessage::Probe(Probe { seq: 1, word, known: 0, released: vec![], you: None });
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
