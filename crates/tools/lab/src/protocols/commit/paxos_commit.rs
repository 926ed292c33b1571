//! Paxos Commit (Gray and Lamport, *Consensus on Transaction Commit*, 2006, section 4).
//!
//! One instance of Paxos decides each participant's vote, and the transaction commits if all instances choose
//! "prepared". A participant proposes its own vote in ballot zero. Any node can finish the transaction with a higher
//! ballot, in which it proposes "aborted" for every instance without an accepted value.
//!
//! Every node is an acceptor. As in the paper's cost analysis, ballot zero goes to a majority only, and one message
//! carries all instances: a set of participants stands for "prepared" in their instances and "aborted" in the rest.

use super::resource_manager::{Outcome, ResourceManager};
use crate::model;
use crate::model::{Context, NodeId, NodeSet, Player, Protocol, Status, Timer, Variables, View, list};
use paxos::Ballot;
use std::collections::BTreeMap;
use std::fmt;

/// The participants that are prepared according to a ballot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Proposal {
    ballot: Ballot,
    prepared: NodeSet,
}

#[derive(Clone, Copy, Debug, Default)]
struct Acceptor {
    promised: Ballot,
    accepted: Proposal,
}

#[derive(Clone, Copy, Debug)]
enum Leader {
    Phase1 { ballot: Ballot, promises: NodeSet, highest: Proposal },
    Phase2 { proposal: Proposal, acceptors: NodeSet },
}

#[derive(Clone, Debug, Default)]
pub struct PaxosCommit {
    participant: ResourceManager,
    acceptors: BTreeMap<Player, Acceptor>,
    leading: BTreeMap<Player, Leader>,
}

#[derive(Clone, Debug)]
pub enum Message {
    Prepare(Player),
    /// Phase 2a of ballot zero in the sender's instance. It names the initial leader.
    Prepared(Player, NodeId),
    Phase1a(Player, Ballot),
    Phase1b(Player, Ballot, Proposal),
    Phase2a(Player, Proposal),
    Phase2b(Player, Proposal),
    Outcome(Outcome),
}

impl PaxosCommit {
    fn cast_votes(&mut self, cx: &mut Context<Message>) {
        while let Some((transaction, yes)) = self.participant.vote(cx) {
            let (player, leader) = (transaction.player, transaction.coordinator);
            if yes {
                let others = cx.nodes.without(leader).iter().take(cx.majority() - 1);
                cx.multicast(others.collect::<NodeSet>().with(leader), Message::Prepared(player, leader));
            } else {
                // Only the participant itself can propose "prepared", so its instance cannot choose anything else.
                cx.send_to_peers(Message::Outcome(Outcome::abort(player)));
            }
        }
    }

    fn accept(&mut self, player: Player, proposal: Proposal, leader: NodeId, cx: &mut Context<Message>) {
        self.acceptors.insert(player, Acceptor { promised: proposal.ballot, accepted: proposal });
        cx.sync();
        if proposal.prepared == cx.nodes {
            cx.vote((proposal.ballot.round, proposal.ballot.node.0), player, cx.majority());
        }
        cx.send(leader, Message::Phase2b(player, proposal));
    }

    fn acceptor(&mut self, player: Player) -> &mut Acceptor {
        self.acceptors.entry(player).or_default()
    }

    fn on_phase1b(&mut self, from: NodeId, player: Player, of: Ballot, accepted: Proposal, cx: &mut Context<Message>) {
        let Some(Leader::Phase1 { ballot, promises, highest }) = self.leading.get_mut(&player) else { return };
        if *ballot != of {
            return;
        }
        promises.insert(from);
        if accepted.ballot > highest.ballot {
            *highest = accepted;
        } else if accepted.ballot == highest.ballot {
            // In ballot zero, acceptors may have heard from different participants.
            highest.prepared = highest.prepared.union(accepted.prepared);
        }
        if promises.len() >= cx.majority() {
            let proposal = Proposal { ballot: of, prepared: highest.prepared };
            self.leading.insert(player, Leader::Phase2 { proposal, acceptors: NodeSet::EMPTY });
            cx.broadcast(Message::Phase2a(player, proposal));
        }
    }
}

impl Protocol for PaxosCommit {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        if self.participant.get(player).is_none() {
            let proposal = Proposal { ballot: Ballot::ZERO, prepared: cx.nodes };
            self.leading.insert(player, Leader::Phase2 { proposal, acceptors: NodeSet::EMPTY });
            cx.broadcast(Message::Prepare(player));
        }
    }

    fn retry(&mut self, player: Player, cx: &mut Context<Message>) {
        if let Some(outcome) = self.participant.resolve(player, cx) {
            cx.broadcast(Message::Outcome(outcome));
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        match message {
            // A node that knows the outcome no longer needs its acceptor.
            Message::Phase1a(player, _) | Message::Phase2a(player, _) | Message::Prepared(player, _)
                if let Some(outcome) = self.participant.outcome(player) =>
            {
                cx.send(from, Message::Outcome(outcome));
            }
            Message::Prepare(player) => {
                self.participant.enlist(player, from);
            }
            Message::Prepared(player, leader) => {
                let Acceptor { promised, accepted } = self.acceptor(player);
                if *promised == Ballot::ZERO && accepted.prepared.insert(from) && accepted.prepared == cx.nodes {
                    let accepted = *accepted;
                    self.accept(player, accepted, leader, cx);
                }
            }
            Message::Phase1a(player, ballot) => {
                let acceptor = self.acceptor(player);
                if ballot > acceptor.promised {
                    acceptor.promised = ballot;
                    cx.sync();
                    cx.send(from, Message::Phase1b(player, ballot, acceptor.accepted));
                }
            }
            Message::Phase1b(player, ballot, accepted) => self.on_phase1b(from, player, ballot, accepted, cx),
            Message::Phase2a(player, proposal) => {
                if proposal.ballot >= self.acceptor(player).promised {
                    self.accept(player, proposal, from, cx);
                }
            }
            Message::Phase2b(player, accepted) => {
                if let Some(Leader::Phase2 { proposal, acceptors }) = self.leading.get_mut(&player)
                    && *proposal == accepted
                    && acceptors.insert(from)
                    && acceptors.len() == cx.majority()
                {
                    cx.broadcast(Message::Outcome(Outcome { player, commit: accepted.prepared == cx.nodes }));
                }
            }
            Message::Outcome(outcome) => {
                self.leading.remove(&outcome.player);
                self.acceptors.remove(&outcome.player);
                self.participant.finish(outcome, cx);
            }
        }
        self.cast_votes(cx);
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        self.participant.timer()
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        let Some(holder) = self.participant.holder() else { return };
        // This node's own promise is durable before the ballot leaves, so no ballot is used twice.
        let ballot = self.acceptor(holder.player).promised.next_for(cx.me);
        let phase = Leader::Phase1 { ballot, promises: NodeSet::EMPTY, highest: Proposal::default() };
        self.leading.insert(holder.player, phase);
        cx.broadcast(Message::Phase1a(holder.player, ballot));
    }

    fn durable(&self) -> Self {
        Self { participant: self.participant.durable(), acceptors: self.acceptors.clone(), leading: BTreeMap::new() }
    }

    fn status(&self) -> Status {
        self.participant.status()
    }

    fn variables(&self) -> Variables {
        let accepted = self.acceptors.iter().map(|(player, acceptor)| format!("{player}: {}", acceptor.accepted));
        [self.participant.variables(), vec![("accepted", list(accepted)), ("leads", list(self.leading.keys()))]]
            .concat()
    }
}

impl model::Message for Message {
    fn forge(&self, player: Player) -> Option<Self> {
        let Self::Outcome(outcome) = self else { return None };
        Some(Self::Outcome(outcome.forge(player)))
    }
}

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.ballot {
            Ballot::ZERO => write!(f, "{} prepared in ballot 0", self.prepared),
            ballot => write!(f, "{} prepared in ballot {ballot}", self.prepared),
        }
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Prepare(player) => write!(f, "prepare {player}"),
            Self::Prepared(player, _) => write!(f, "prepared {player}"),
            Self::Phase1a(player, ballot) => write!(f, "phase-1a {player}, ballot {ballot}"),
            Self::Phase1b(player, _, accepted) => write!(f, "phase-1b {player}: {accepted}"),
            Self::Phase2a(player, proposal) => write!(f, "phase-2a {player}: {proposal}"),
            Self::Phase2b(player, proposal) => write!(f, "phase-2b {player}: {proposal}"),
            Self::Outcome(outcome) => outcome.fmt(f),
        }
    }
}
