//! Mutual exclusion with a central coordinator: n1 grants the lock in the order of the requests.

use super::players::Players;
use crate::model::{self, Context, FIRST, NodeId, Player, Protocol, Status, Timer, Variables, View, list};
use std::fmt;

#[derive(Clone, Debug, Default)]
pub struct Coordinator {
    players: Players,
    /// At n1: every request received, so that a duplicate is recognised.
    requests: Vec<(NodeId, Player)>,
    /// At n1: how many of the requests have released the lock. The next one holds it.
    released: usize,
}

#[derive(Clone, Debug)]
pub enum Message {
    Request(Player),
    Grant(Player),
    Release(Player),
}

impl Coordinator {
    fn holder(&self) -> Option<(NodeId, Player)> {
        self.requests.get(self.released).copied()
    }
}

impl Protocol for Coordinator {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        self.players.arrive(player);
        cx.send(FIRST, Message::Request(player));
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        let before = self.holder();
        match message {
            Message::Request(player) if !self.requests.contains(&(from, player)) => self.requests.push((from, player)),
            Message::Release(player) if before == Some((from, player)) => self.released += 1,
            Message::Grant(player) => self.players.enter(player, cx),
            Message::Request(_) | Message::Release(_) => {}
        }
        if let Some((node, player)) = self.holder().filter(|&holder| Some(holder) != before) {
            cx.send(node, Message::Grant(player));
        }
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        self.players.timer()
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        if let Some(player) = self.players.leave() {
            cx.send(FIRST, Message::Release(player));
        }
    }

    fn status(&self) -> Status {
        self.players.status()
    }

    fn is_exclusive(&self) -> bool {
        self.players.is_inside()
    }

    fn variables(&self) -> Variables {
        let queue = list(self.requests[self.released..].iter().map(|(_, player)| player));
        [self.players.variables(), vec![("queue", queue)]].concat()
    }
}

impl model::Message for Message {}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(player) => write!(f, "request for {player}"),
            Self::Grant(player) => write!(f, "grant to {player}"),
            Self::Release(player) => write!(f, "release by {player}"),
        }
    }
}
