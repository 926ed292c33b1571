//! The algorithm of Ricart and Agrawala (*An Optimal Algorithm for Mutual Exclusion in Computer Networks*, 1981).
//!
//! A node asks all other nodes, and enters when all have replied. A node defers its reply while its own request has the
//! earlier sequence number.

use super::players::Players;
use crate::model;
use crate::model::{Context, NodeId, NodeSet, Player, Protocol, Status, Timer, Variables, View, list, optional};
use std::collections::BTreeSet;
use std::fmt;

#[derive(Clone, Debug, Default)]
pub struct RicartAgrawala {
    players: Players,
    /// The highest sequence number seen.
    clock: usize,
    /// The sequence number of this node's request, until its player has left the critical section.
    own: Option<usize>,
    replies: NodeSet,
    deferred: BTreeSet<(usize, NodeId)>,
}

#[derive(Clone, Debug)]
pub enum Message {
    Request(usize),
    Reply(usize),
}

impl RicartAgrawala {
    fn ask(&mut self, cx: &mut Context<Message>) {
        if self.own.is_none() && self.players.next().is_some() {
            self.clock += 1;
            (self.own, self.replies) = (Some(self.clock), NodeSet::EMPTY);
            cx.send_to_peers(Message::Request(self.clock));
        }
    }
}

impl Protocol for RicartAgrawala {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        self.players.arrive(player);
        self.ask(cx);
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        match message {
            Message::Request(number) => {
                self.clock = self.clock.max(number);
                if self.own.is_some_and(|own| (own, cx.me) < (number, from)) {
                    self.deferred.insert((number, from));
                } else {
                    cx.send(from, Message::Reply(number));
                }
            }
            Message::Reply(number) => {
                if self.own == Some(number)
                    && self.replies.insert(from)
                    && self.replies == cx.peers()
                    && let Some(player) = self.players.next()
                {
                    self.players.enter(player, cx);
                }
            }
        }
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        self.players.timer()
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        self.players.leave();
        self.own = None;
        for (number, node) in std::mem::take(&mut self.deferred) {
            cx.send(node, Message::Reply(number));
        }
        self.ask(cx);
    }

    fn status(&self) -> Status {
        self.players.status()
    }

    fn is_exclusive(&self) -> bool {
        self.players.is_inside()
    }

    fn variables(&self) -> Variables {
        let own = vec![
            ("own request", optional(self.own)),
            ("replies", self.replies.to_string()),
            ("deferred", list(self.deferred.iter().map(|(_, node)| node))),
        ];
        [self.players.variables(), own].concat()
    }
}

impl model::Message for Message {}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(number) => write!(f, "request {number}"),
            Self::Reply(number) => write!(f, "reply to {number}"),
        }
    }
}
