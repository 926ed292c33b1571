//! What a replica asks of its host, and the addresses of those who wait for its answers.

use crate::clock::Mono;
use paxos::{Message, NodeId, Record, Slot, Token};
use placement::{JobId, ShardId};
use primitives::ChunkId;
use std::collections::VecDeque;
use wire::{Answer, AnswerBody, Order, Refusal};

/// The replica of a shard on a node.
pub type ReplicaAddress = (NodeId, ShardId);

/// A client's connection, by the number that the node has given it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnId(pub u64);

/// Where a request came from, and where its answer goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The connection it came on.
    pub conn: ConnId,
    /// The client's label for the request.
    pub id: u64,
}

/// What the host has to do for a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Append this to the log; report the token when it is durable.
    Persist {
        /// The record to write.
        record: Record,
        /// The record's number.
        token: Token,
    },
    /// Send this to a peer replica, not before `after` is durable.
    Send {
        /// The receiver.
        to: NodeId,
        /// The number of the configuration it is sent in.
        configuration: u64,
        /// The message.
        message: Message,
        /// The record that must be durable first; `None` if there is none.
        after: Option<Token>,
    },
    /// Answer a client.
    Answer {
        /// The connection to answer on.
        conn: ConnId,
        /// The answer.
        answer: Answer,
        /// The answer holds only until then, so it must have left before.
        until: Option<Mono>,
    },
    /// Read chosen values after this slot from the log, for [`crate::Replica::handle_log_read`].
    ReadLog {
        /// The peer that asked.
        to: NodeId,
        /// The peer holds everything up to here.
        after: Slot,
        /// What the log holds beyond this is not known to be chosen.
        through: Slot,
    },
    /// The value chosen for this slot was written by another version of the program, and this one cannot read it. The
    /// node must end.
    Unreadable {
        /// The slot.
        slot: Slot,
        /// Why it cannot be read.
        why: String,
    },
    /// Nothing to do: the replica has made a batch of this many items. For the host's counters.
    Proposed {
        /// How many items.
        items: usize,
    },
    /// `from` no longer has in its log what is missing here: fetch its checkpoint, for [`crate::Replica::install`].
    WantSnapshot {
        /// A node that has a checkpoint.
        from: NodeId,
    },
    /// A read waits for fresher news from the leader than there is.
    WantFresh,
    /// The directory has carried out or refused an order of this node's controller.
    OrderFinished,
    /// This leader has applied an order to the directory.
    OrderApplied {
        /// The order.
        order: Box<Order>,
        /// The job that it began or was about.
        job: Option<JobId>,
    },
    /// Read a chunk's page, for [`crate::Replica::handle_chunk`]. Apply waits.
    LoadChunk {
        /// The chunk.
        chunk: ChunkId,
    },
}

/// The effects that wait for the host, in order.
#[derive(Debug, Default)]
pub(crate) struct Effects(VecDeque<Effect>);

impl Effects {
    pub fn push(&mut self, effect: Effect) {
        self.0.push_back(effect);
    }

    pub fn pop(&mut self) -> Option<Effect> {
        self.0.pop_front()
    }

    pub fn answer(&mut self, origin: Origin, body: AnswerBody) {
        self.answer_until(origin, body, None);
    }

    /// Answers a client with something that is true until the given moment.
    pub fn answer_until(&mut self, origin: Origin, body: AnswerBody, until: Option<Mono>) {
        self.push(Effect::Answer { conn: origin.conn, answer: Answer { id: origin.id, body }, until });
    }

    pub fn refuse(&mut self, origin: Origin, refusal: Refusal) {
        self.answer(origin, AnswerBody::Refused(refusal));
    }
}
