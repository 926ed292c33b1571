//! One-phase commit: the coordinator decides alone, and repeats its decision until every participant has acknowledged it.
//!
//! Participants have no vote. One that has already given the field to another player can only abort on its own, which
//! breaks atomicity.

use crate::model::{
    self, Context, Decision, NodeId, NodeSet, Player, Protocol, Status, Timer, Variables, View, optional,
};
use std::fmt;

#[derive(Clone, Debug, Default)]
pub struct OnePhase {
    owner: Option<Player>,
    /// As the coordinator of the owner's transaction: the participants that have not acknowledged it.
    unacknowledged: NodeSet,
}

#[derive(Clone, Debug)]
pub enum Message {
    Commit(Player),
    Ack(Player),
}

impl OnePhase {
    /// Commits if the field is free, and aborts otherwise.
    fn apply(&mut self, player: Player, cx: &mut Context<Message>) {
        if self.owner.is_none() {
            self.owner = Some(player);
            cx.sync();
        }
        cx.decide(Decision::outcome(player, self.owner == Some(player)));
    }
}

impl Protocol for OnePhase {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        if self.owner.is_none() {
            self.unacknowledged = cx.peers();
            cx.send_to_peers(Message::Commit(player));
        }
        self.apply(player, cx);
    }

    /// Only the first coordinator knows whether it has committed.
    fn retry(&mut self, _: Player, _: &mut Context<Message>) {}

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        match message {
            Message::Commit(player) => {
                self.apply(player, cx);
                cx.send(from, Message::Ack(player));
            }
            Message::Ack(_) => self.unacknowledged.remove(from),
        }
    }

    fn timer(&self, view: &View) -> Option<Timer> {
        (!view.suspects.includes(self.unacknowledged)).then_some(Timer::RETRY)
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        if let Some(owner) = self.owner {
            cx.multicast(self.unacknowledged.minus(cx.suspects), Message::Commit(owner));
        }
    }

    /// Every node takes part in the transaction, so one that has not been told is still waiting.
    fn status(&self) -> Status {
        Status::of(self.owner.is_some(), true)
    }

    fn variables(&self) -> Variables {
        vec![("owner", optional(self.owner)), ("unacknowledged", self.unacknowledged.to_string())]
    }
}

impl model::Message for Message {
    fn forge(&self, player: Player) -> Option<Self> {
        matches!(self, Self::Commit(_)).then_some(Self::Commit(player))
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Commit(player) => write!(f, "commit {player}"),
            Self::Ack(player) => write!(f, "ack {player}"),
        }
    }
}
