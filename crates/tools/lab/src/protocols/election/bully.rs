//! The bully algorithm (Garcia-Molina, *Elections in a Distributed Computing System*, 1982), in the textbooks' form with
//! three messages.
//!
//! A node challenges all higher nodes, and leads if none answers. The failure detector stands for that time-out. A
//! node that is only slow or cut off gives a second leader.

use crate::model::{
    self, Context, Decision, NodeId, NodeSet, Player, Protocol, Status, Timer, Variables, View, optional,
};
use std::fmt;

#[derive(Clone, Debug)]
pub struct Bully {
    me: NodeId,
    electing: bool,
    leader: Option<NodeId>,
}

#[derive(Clone, Debug)]
pub enum Message {
    Election,
    /// The leader's answer says so, in case the challenger has missed the announcement.
    Answer {
        leads: bool,
    },
    Coordinator,
}

impl Bully {
    pub fn new(me: NodeId) -> Self {
        Self { me, electing: false, leader: None }
    }

    fn elect(&mut self, cx: &mut Context<Message>) {
        let higher: NodeSet = cx.trusted().iter().filter(|&node| node > self.me).collect();
        if higher.is_empty() {
            self.follow(self.me, cx);
            cx.multicast(cx.trusted().without(self.me), Message::Coordinator);
        } else {
            (self.electing, self.leader) = (true, None);
            cx.multicast(higher, Message::Election);
        }
    }

    fn follow(&mut self, leader: NodeId, cx: &mut Context<Message>) {
        if !cx.suspects.contains(leader) && self.leader.is_none_or(|known| known < leader) {
            (self.electing, self.leader) = (false, Some(leader));
            cx.decide(Decision::Leader(leader));
        }
    }
}

impl Protocol for Bully {
    type Message = Message;

    fn request(&mut self, _: Player, cx: &mut Context<Message>) {
        if self.status() == Status::Idle {
            self.elect(cx);
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        match message {
            Message::Election => {
                cx.send(from, Message::Answer { leads: self.is_exclusive() });
                if self.status() == Status::Idle {
                    self.elect(cx);
                }
            }
            Message::Answer { leads: false } => {}
            Message::Answer { leads: true } | Message::Coordinator => self.follow(from, cx),
        }
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        self.electing.then_some(Timer::RETRY)
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        self.elect(cx);
    }

    fn suspects_changed(&mut self, cx: &mut Context<Message>) {
        if self.electing || self.leader.is_some_and(|leader| cx.suspects.contains(leader)) {
            self.leader = None;
            self.elect(cx);
        }
    }

    fn recover(&mut self, cx: &mut Context<Message>) {
        self.elect(cx);
    }

    fn status(&self) -> Status {
        Status::of(self.leader.is_some(), self.electing)
    }

    fn is_exclusive(&self) -> bool {
        self.leader == Some(self.me)
    }

    fn variables(&self) -> Variables {
        vec![("electing", self.electing.to_string()), ("leader", optional(self.leader))]
    }
}

impl model::Message for Message {}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Election => "election",
            Self::Answer { leads: false } => "answer",
            Self::Answer { leads: true } => "answer from the leader",
            Self::Coordinator => "coordinator",
        })
    }
}
