//! The ring algorithm (Chang and Roberts, *An Improved Algorithm for Decentralized Extrema-Finding in Circular
//! Configurations of Processes*, 1979).
//!
//! Each node passes on the highest id that it has seen, and the node whose own id comes back leads. The paper has no
//! failures. Here the ring closes around a suspected node, and its neighbours repeat what they last sent.

use crate::model::{self, Context, Decision, NodeId, Player, Protocol, Status, Variables, View, optional};
use std::fmt;

#[derive(Clone, Debug)]
pub struct Ring {
    me: NodeId,
    /// The highest id that this node has passed on.
    candidate: Option<NodeId>,
    leader: Option<NodeId>,
}

#[derive(Clone, Debug)]
pub enum Message {
    Election(NodeId),
    Elected(NodeId),
}

fn successor(view: &View) -> NodeId {
    let trusted = view.trusted();
    trusted.iter().find(|&node| node > view.me).or(trusted.lowest()).unwrap_or(view.me)
}

impl Ring {
    pub fn new(me: NodeId) -> Self {
        Self { me, candidate: None, leader: None }
    }

    fn nominate(&mut self, candidate: NodeId, cx: &mut Context<Message>) {
        if self.candidate < Some(candidate) {
            self.candidate = Some(candidate);
            cx.send(successor(cx), Message::Election(candidate));
        }
    }

    fn announce(&mut self, leader: NodeId, cx: &mut Context<Message>) {
        if self.leader != Some(leader) {
            self.leader = Some(leader);
            cx.decide(Decision::Leader(leader));
            cx.send(successor(cx), Message::Elected(leader));
        }
    }
}

impl Protocol for Ring {
    type Message = Message;

    fn request(&mut self, _: Player, cx: &mut Context<Message>) {
        self.nominate(self.me, cx);
    }

    fn receive(&mut self, _: NodeId, message: Message, cx: &mut Context<Message>) {
        match message {
            Message::Election(node) | Message::Elected(node) if cx.suspects.contains(node) => {
                self.nominate(self.me, cx);
            }
            Message::Election(node) if node == self.me => self.announce(node, cx),
            Message::Election(node) => self.nominate(node.max(self.me), cx),
            Message::Elected(node) => self.announce(node, cx),
        }
    }

    fn suspects_changed(&mut self, cx: &mut Context<Message>) {
        let Some(candidate) = self.candidate.take() else { return };
        self.leader = self.leader.filter(|&leader| !cx.suspects.contains(leader));
        self.nominate(if cx.suspects.contains(candidate) { self.me } else { candidate }, cx);
        if let Some(leader) = self.leader {
            cx.send(successor(cx), Message::Elected(leader));
        }
    }

    fn status(&self) -> Status {
        Status::of(self.leader.is_some(), self.candidate.is_some())
    }

    fn is_exclusive(&self) -> bool {
        self.leader == Some(self.me)
    }

    fn variables(&self) -> Variables {
        vec![("candidate", optional(self.candidate)), ("leader", optional(self.leader))]
    }
}

impl model::Message for Message {}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Election(node) => write!(f, "election {node}"),
            Self::Elected(node) => write!(f, "elected {node}"),
        }
    }
}
