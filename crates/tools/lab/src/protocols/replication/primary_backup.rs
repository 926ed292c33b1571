//! Replication with one primary, eager or lazy. When the primary is suspected, the lowest node after it takes over.
//!
//! An eager primary waits for every backup that it does not suspect, so a wrong suspicion gives two primaries. A lazy
//! primary answers at once, so even a real crash can lose an update that it has acknowledged.

use crate::model::{
    self, Context, Decision, FIRST, NodeId, NodeSet, Player, Protocol, Status, Timer, Variables, View, optional,
};
use std::fmt;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Propagation {
    Eager,
    Lazy,
}

#[derive(Clone, Debug)]
pub struct PrimaryBackup {
    propagation: Propagation,
    /// Only ever moves to a higher node, so that a former primary's updates can be ignored.
    primary: NodeId,
    request: Option<Player>,
    stored: Option<Player>,
    /// As the eager primary: the nodes that have stored the update.
    acks: NodeSet,
    committed: bool,
}

#[derive(Clone, Debug)]
pub enum Message {
    Claim(Player),
    Update(Player),
    Ack,
    Commit(Player),
}

impl PrimaryBackup {
    pub fn new(propagation: Propagation) -> Self {
        Self { propagation, primary: FIRST, request: None, stored: None, acks: NodeSet::EMPTY, committed: false }
    }

    /// Forwards this node's claim or, as the primary, replicates it.
    fn submit(&mut self, cx: &mut Context<Message>) {
        // A stored update comes first, because a former primary may have committed it.
        let Some(player) = self.stored.or(self.request).filter(|_| !self.committed) else { return };
        match self.propagation {
            _ if self.primary != cx.me => cx.send(self.primary, Message::Claim(player)),
            Propagation::Eager => cx.multicast(cx.trusted().minus(self.acks), Message::Update(player)),
            Propagation::Lazy => cx.broadcast(Message::Commit(player)),
        }
    }

    fn store(&mut self, player: Player, cx: &mut Context<Message>) {
        if self.stored.replace(player) != Some(player) {
            cx.sync();
        }
    }

    fn commit_if_replicated(&mut self, cx: &mut Context<Message>) {
        let replicated = self.primary == cx.me && !self.committed && self.acks.includes(cx.trusted());
        if let Some(player) = self.stored.filter(|_| replicated) {
            cx.broadcast(Message::Commit(player));
        }
    }
}

impl Protocol for PrimaryBackup {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        if self.status() == Status::Idle {
            self.request = Some(player);
            self.submit(cx);
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        match (message, self.stored.filter(|_| self.committed)) {
            (Message::Claim(_) | Message::Update(_), Some(owner)) => cx.send(from, Message::Commit(owner)),
            (Message::Claim(player), None) => self.request(player, cx),
            (Message::Update(player), None) if from >= self.primary => {
                self.primary = from;
                self.store(player, cx);
                cx.send(from, Message::Ack);
            }
            (Message::Ack, None) => {
                self.acks.insert(from);
                self.commit_if_replicated(cx);
            }
            (Message::Commit(player), None) => {
                self.store(player, cx);
                self.committed = true;
                cx.decide(Decision::owner(player));
            }
            (Message::Update(_), None) | (Message::Ack | Message::Commit(_), Some(_)) => {}
        }
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        (self.status() == Status::Waiting).then_some(Timer::RETRY)
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        self.submit(cx);
    }

    fn suspects_changed(&mut self, cx: &mut Context<Message>) {
        match cx.trusted().iter().find(|&node| node >= self.primary).unwrap_or(cx.me) {
            primary if primary == self.primary => self.commit_if_replicated(cx),
            primary => {
                (self.primary, self.acks) = (primary, NodeSet::EMPTY);
                self.submit(cx);
            }
        }
    }

    fn durable(&self) -> Self {
        Self { request: None, acks: NodeSet::EMPTY, ..self.clone() }
    }

    fn status(&self) -> Status {
        Status::of(self.committed, self.stored.or(self.request).is_some())
    }

    fn variables(&self) -> Variables {
        vec![
            ("primary", self.primary.to_string()),
            ("request", optional(self.request)),
            ("stored", optional(self.stored)),
            ("acks", self.acks.to_string()),
        ]
    }
}

impl model::Message for Message {
    fn forge(&self, player: Player) -> Option<Self> {
        match self {
            Self::Update(_) => Some(Self::Update(player)),
            Self::Commit(_) => Some(Self::Commit(player)),
            Self::Claim(_) | Self::Ack => None,
        }
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Claim(player) => write!(f, "claim {player}"),
            Self::Update(player) => write!(f, "update {player}"),
            Self::Ack => write!(f, "ack"),
            Self::Commit(player) => write!(f, "commit {player}"),
        }
    }
}
