//! The four broken protocols that lead to Paxos (*Paxos Made Simple*, section 2.2). Each repairs the previous one.

use crate::model::{self, Context, Decision, FIRST, NodeId, NodeSet, Player, Protocol, Status, Variables, optional};
use std::fmt;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// n1 alone accepts, and takes the first proposal. Its crash stops everything.
    OneAcceptor,
    /// A majority must accept, and each node takes only its first proposal. The votes can split for good.
    AcceptFirst,
    /// Each node takes every proposal, so the votes cannot split. Two values can each get a majority.
    AcceptAll,
    /// A proposer first asks a majority what it has accepted, and adopts that value. Without ballot numbers, the answer
    /// can be out of date when the proposal arrives.
    CheckFirst,
}

#[derive(Clone, Debug)]
enum Phase {
    Idle,
    Checking(Player, NodeSet),
    Proposing(Player, NodeSet),
}

#[derive(Clone, Debug)]
pub struct Naive {
    rule: Rule,
    accepted: Option<Player>,
    phase: Phase,
    owner: Option<Player>,
}

#[derive(Clone, Debug)]
pub enum Message {
    Check,
    Checked(Option<Player>),
    Accept(Player),
    Accepted(Player),
    Chosen(Player),
}

impl Naive {
    pub fn new(rule: Rule) -> Self {
        Self { rule, accepted: None, phase: Phase::Idle, owner: None }
    }

    fn propose(&mut self, player: Player, cx: &mut Context<Message>) {
        self.phase = Phase::Proposing(player, NodeSet::EMPTY);
        match self.rule {
            Rule::OneAcceptor => cx.send(FIRST, Message::Accept(player)),
            Rule::AcceptFirst | Rule::AcceptAll | Rule::CheckFirst => cx.broadcast(Message::Accept(player)),
        }
    }

    fn learn(&mut self, player: Player, cx: &mut Context<Message>) {
        (self.owner, self.phase) = (Some(player), Phase::Idle);
        cx.decide(Decision::owner(player));
    }
}

impl Protocol for Naive {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        match (self.status(), self.rule) {
            (Status::Idle, Rule::CheckFirst) => {
                self.phase = Phase::Checking(player, NodeSet::EMPTY);
                cx.broadcast(Message::Check);
            }
            (Status::Idle, _) => self.propose(player, cx),
            (Status::Waiting | Status::Done, _) => {}
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        let quorum = if self.rule == Rule::OneAcceptor { 1 } else { cx.majority() };
        match (message, &mut self.phase) {
            (Message::Check, _) => cx.send(from, Message::Checked(self.accepted)),
            (Message::Checked(accepted), Phase::Checking(player, answers)) => {
                *player = accepted.unwrap_or(*player);
                answers.insert(from);
                if answers.len() >= quorum {
                    let player = *player;
                    self.propose(player, cx);
                }
            }
            (Message::Accept(player), _)
                if (self.accepted.is_none() || matches!(self.rule, Rule::AcceptAll | Rule::CheckFirst)) =>
            {
                self.accepted = Some(player);
                cx.sync();
                cx.vote((0, 0), player, quorum);
                cx.send(from, Message::Accepted(player));
            }
            (Message::Accepted(player), Phase::Proposing(own, votes)) if *own == player => {
                votes.insert(from);
                if votes.len() >= quorum {
                    self.learn(player, cx);
                    cx.send_to_peers(Message::Chosen(player));
                }
            }
            (Message::Chosen(player), _) if self.owner.is_none() => self.learn(player, cx),
            _ => {}
        }
    }

    fn durable(&self) -> Self {
        Self { accepted: self.accepted, ..Self::new(self.rule) }
    }

    fn status(&self) -> Status {
        Status::of(self.owner.is_some(), !matches!(self.phase, Phase::Idle))
    }

    fn variables(&self) -> Variables {
        let phase = match self.phase {
            Phase::Idle => "idle".to_owned(),
            Phase::Checking(player, answers) => format!("checks for {player}, answers: {answers}"),
            Phase::Proposing(player, votes) => format!("proposes {player}, votes: {votes}"),
        };
        vec![("proposer", phase), ("accepted", optional(self.accepted))]
    }
}

impl model::Message for Message {
    fn forge(&self, player: Player) -> Option<Self> {
        match self {
            Self::Accept(_) => Some(Self::Accept(player)),
            Self::Chosen(_) => Some(Self::Chosen(player)),
            Self::Check | Self::Checked(_) | Self::Accepted(_) => None,
        }
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Check => write!(f, "check"),
            Self::Checked(accepted) => write!(f, "checked, accepted {}", optional(*accepted)),
            Self::Accept(player) => write!(f, "accept {player}"),
            Self::Accepted(player) => write!(f, "accepted {player}"),
            Self::Chosen(player) => write!(f, "chosen {player}"),
        }
    }
}
