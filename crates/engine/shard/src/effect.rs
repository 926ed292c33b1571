//! What a replica asks of its host, and the addresses of those who wait for its answers.

use crate::clock::Mono;
use crate::game::LazyPage;
use paxos::{Message, NodeId, Record, Slot, Token};
use placement::{JobId, ShardId};
use primitives::{Cheer, FieldId};
use std::collections::VecDeque;
use wire::cheers::CheerDecision;
use wire::stream::Topic;
use wire::{Answer, AnswerBody, CheerCounts, Order, Refusal};

/// The replica of a shard on a node.
pub type ReplicaAddress = (NodeId, ShardId);

/// Identifies a client's connection within a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnId(pub u64);

/// The return address of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The connection it came on.
    pub conn: ConnId,
    /// The client's id for the request.
    pub id: u64,
}

/// An action that the host performs for a replica.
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
        /// The deadline for sending the answer; after it, the answer may be stale.
        until: Option<Mono>,
    },
    /// Read chosen values after this slot from the log, for [`crate::Replica::handle_log_read`].
    ReadLog {
        /// The peer that asked.
        to: NodeId,
        /// The last slot that the peer has.
        after: Slot,
        /// The last slot that is known to be chosen.
        through: Slot,
    },
    /// This version cannot decode a chosen value. The node must exit.
    Unreadable {
        /// The slot.
        slot: Slot,
        /// The decoding error.
        why: String,
    },
    /// The replica has proposed a batch. Used only for metrics.
    Proposed {
        /// The number of items in the batch.
        items: usize,
    },
    /// The missing slots are truncated from the log of `from`. Fetch its snapshot, for [`crate::Replica::install`].
    WantSnapshot {
        /// A node that has a checkpoint.
        from: NodeId,
    },
    /// A read needs the leader's latest slots, or a newer proof of freshness.
    WantFresh,
    /// The directory has carried out or refused an order of this node's controller.
    OrderFinished,
    /// This leader has applied an order to the directory.
    OrderApplied {
        /// The order.
        order: Box<Order>,
        /// The job that the order started or referred to.
        job: Option<JobId>,
    },
    /// Tell this node, whose outbox has the cheer, that the cheer is decided.
    CheerDecided(NodeId, Cheer, CheerDecision),
    /// A field may have gained a cheer, or its documents have changed. Its subscribers must get them.
    Annotated(FieldId),
    /// These [records](wire::stream::TopicKind::Record) may have changed.
    RecordsChanged(Vec<Topic>),
    /// Read a page, for [`crate::Replica::handle_page`].
    LoadPage(LazyPage),
}

/// The effects that wait for the host, in order.
#[derive(Debug, Default)]
pub(crate) struct Effects(VecDeque<Effect>);

impl Effects {
    pub fn push(&mut self, effect: Effect) {
        self.0.push_back(effect);
    }

    pub fn heap_bytes(&self) -> usize {
        self.0.capacity() * size_of::<Effect>()
    }

    pub fn pop(&mut self) -> Option<Effect> {
        let effect = self.0.pop_front();
        if effect.is_none() {
            // This rewinds the ring, so that the next effects reuse memory that may still be cached.
            self.0.clear();
        }
        effect
    }

    pub fn answer(&mut self, origin: Origin, body: AnswerBody) {
        self.answer_fields(origin, body, CheerCounts::NONE, None);
    }

    /// Answers a client with a result whose fields have these `cheers`, and that is valid only before `until`.
    pub fn answer_fields(&mut self, origin: Origin, body: AnswerBody, cheers: CheerCounts, until: Option<Mono>) {
        self.push(Effect::Answer { conn: origin.conn, answer: Answer { id: origin.id, body, cheers }, until });
    }

    pub fn refuse(&mut self, origin: Origin, refusal: Refusal) {
        self.answer(origin, AnswerBody::Refused(refusal));
    }
}
