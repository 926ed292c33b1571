//! Fast Paxos (Lamport, *Fast Paxos*, 2006).
//!
//! Ballot zero is fast: a player's node sends its value straight to the acceptors, which accept the first value they
//! see. After a collision or a failure, a time-out starts a classic ballot. Classic quorums are majorities, and fast
//! quorums have three quarters of the nodes (section 3.4.1).

use crate::model;
use crate::model::{Context, Decision, NodeId, NodeSet, Player, Protocol, Status, Timer, Variables, View, optional};
use paxos::Ballot;
use std::collections::BTreeMap;
use std::fmt;

const FAST: Ballot = Ballot::ZERO;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Proposal(Ballot, Player);

#[derive(Clone, Debug, Default)]
enum Phase {
    #[default]
    Idle,
    Preparing(Ballot, BTreeMap<NodeId, Option<Proposal>>),
    Proposing(Proposal, NodeSet),
}

#[derive(Clone, Debug, Default)]
pub struct FastPaxos {
    promised: Ballot,
    accepted: Option<Proposal>,
    request: Option<Player>,
    phase: Phase,
    owner: Option<Player>,
}

#[derive(Clone, Debug)]
pub enum Message {
    Prepare(Ballot),
    Promise(Ballot, Option<Proposal>),
    Accept(Proposal),
    Accepted(Proposal),
    Chosen(Player),
}

fn quorum(ballot: Ballot, view: &View) -> usize {
    if ballot == FAST { (3 * view.nodes.len()).div_ceil(4) } else { view.majority() }
}

/// The coordinator's rule (figure 2): the most frequent value of the highest ballot reported. A value that a fast quorum
/// has chosen has more than half of the votes in every classic quorum.
fn pick(promises: &BTreeMap<NodeId, Option<Proposal>>) -> Option<Player> {
    let reported = || promises.values().flatten();
    let rank = |proposal: &&Proposal| (proposal.0, reported().filter(|other| other == proposal).count());
    reported().max_by_key(rank).map(|proposal| proposal.1)
}

impl FastPaxos {
    fn candidate(&self) -> Option<Player> {
        self.request.or(self.accepted.map(|accepted| accepted.1))
    }

    fn propose(&mut self, proposal: Proposal, cx: &mut Context<Message>) {
        self.phase = Phase::Proposing(proposal, NodeSet::EMPTY);
        cx.broadcast(Message::Accept(proposal));
    }
}

impl Protocol for FastPaxos {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        if self.request.is_none() && self.owner.is_none() {
            self.request = Some(player);
            self.propose(Proposal(FAST, player), cx);
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        match (message, self.owner) {
            (Message::Prepare(_), Some(owner)) => cx.send(from, Message::Chosen(owner)),
            (Message::Prepare(ballot), None) if ballot > self.promised => {
                self.promised = ballot;
                cx.sync();
                cx.send(from, Message::Promise(ballot, self.accepted));
            }
            (Message::Promise(ballot, accepted), None) => {
                if let Phase::Preparing(own, promises) = &mut self.phase
                    && *own == ballot
                {
                    promises.insert(from, accepted);
                    if promises.len() >= cx.majority()
                        && let Some(player) = pick(promises).or(self.candidate())
                    {
                        self.propose(Proposal(ballot, player), cx);
                    }
                }
            }
            (Message::Accept(proposal @ Proposal(ballot, player)), None)
                if ballot >= self.promised && self.accepted.is_none_or(|accepted| accepted.0 < ballot) =>
            {
                (self.promised, self.accepted) = (ballot, Some(proposal));
                cx.sync();
                cx.vote((ballot.round, ballot.node.0), player, quorum(ballot, cx));
                cx.send(from, Message::Accepted(proposal));
            }
            (Message::Accepted(proposal), None) => {
                if let Phase::Proposing(own, votes) = &mut self.phase
                    && *own == proposal
                    && votes.insert(from)
                    && votes.len() == quorum(proposal.0, cx)
                {
                    cx.broadcast(Message::Chosen(proposal.1));
                }
            }
            (Message::Chosen(player), None) => {
                (self.owner, self.phase) = (Some(player), Phase::Idle);
                cx.decide(Decision::owner(player));
            }
            _ => {}
        }
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        (self.status() == Status::Waiting).then_some(Timer::RETRY)
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        // This node's own promise is durable before the ballot leaves, so no ballot is used twice.
        let ballot = self.promised.next_for(cx.me);
        self.phase = Phase::Preparing(ballot, BTreeMap::new());
        cx.broadcast(Message::Prepare(ballot));
    }

    fn durable(&self) -> Self {
        Self { promised: self.promised, accepted: self.accepted, ..Self::default() }
    }

    fn status(&self) -> Status {
        Status::of(self.owner.is_some(), self.candidate().is_some())
    }

    fn variables(&self) -> Variables {
        vec![
            ("request", optional(self.request)),
            ("promised", optional(Some(self.promised).filter(|&ballot| ballot != FAST))),
            ("accepted", optional(self.accepted)),
        ]
    }
}

impl model::Message for Message {
    fn forge(&self, player: Player) -> Option<Self> {
        match *self {
            Self::Accept(Proposal(ballot, _)) => Some(Self::Accept(Proposal(ballot, player))),
            Self::Chosen(_) => Some(Self::Chosen(player)),
            Self::Prepare(_) | Self::Promise(..) | Self::Accepted(_) => None,
        }
    }
}

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self(FAST, player) => write!(f, "{player} in the fast ballot"),
            Self(ballot, player) => write!(f, "{player} in ballot {ballot}"),
        }
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Prepare(ballot) => write!(f, "prepare {ballot}"),
            Self::Promise(ballot, accepted) => write!(f, "promise {ballot}, accepted {}", optional(*accepted)),
            Self::Accept(proposal) => write!(f, "accept {proposal}"),
            Self::Accepted(proposal) => write!(f, "accepted {proposal}"),
            Self::Chosen(player) => write!(f, "chosen {player}"),
        }
    }
}
