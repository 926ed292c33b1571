//! Single-decree Paxos (Lamport, *Paxos Made Simple*, 2001, section 2), built from the roles in [`paxos::synod`].
//!
//! Every node is proposer, acceptor and learner. Acceptors answer the proposer alone, which then tells the other nodes
//! what is chosen.

use super::quorums;
use crate::model::{
    self, Context, Decision, NodeId, NodeSet, Player, Protocol, Status, Timer, Variables, View, optional,
};
use paxos::{
    Ballot, QuorumSystem,
    synod::{self, Acceptor, AcceptorState, Answer, Learner, Proposal, Proposer},
};
use std::fmt;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Variant {
    Classic,
    /// Cheap Paxos (Lamport and Massa, 2004): a first attempt involves only the f + 1 main nodes, and the auxiliary
    /// nodes take part after a time-out. One decision needs none of the paper's reconfiguration.
    Cheap,
    /// The mistake of keeping the acceptor's state in memory only.
    Forgetful,
}

#[derive(Clone, Debug)]
pub struct BasicPaxos {
    me: NodeId,
    variant: Variant,
    quorums: QuorumSystem,
    proposer: Proposer<Player>,
    /// The last ballot of this node's proposer. It is durable, so that no ballot is used twice.
    used: Ballot,
    acceptor: Acceptor<Player>,
    learner: Learner<Player>,
    request: Option<Player>,
    /// The acceptors of the current attempt.
    acceptors: NodeSet,
}

#[derive(Clone, Debug)]
pub enum Message {
    Synod(synod::Message<Player>),
    Chosen(Proposal<Player>),
}

impl BasicPaxos {
    pub fn new(me: NodeId, quorums: QuorumSystem, variant: Variant) -> Self {
        Self {
            me,
            variant,
            proposer: Proposer::new(me, quorums.clone(), Ballot::ZERO),
            used: Ballot::ZERO,
            acceptor: Acceptor::new(AcceptorState::default()),
            learner: Learner::new(quorums.clone()),
            quorums,
            request: None,
            acceptors: NodeSet::EMPTY,
        }
    }

    /// The value that this node would propose: its player's, or the one it has accepted without learning the outcome.
    fn candidate(&self) -> Option<Player> {
        self.request.or(self.acceptor.state().accepted.as_ref().map(|accepted| accepted.value))
    }

    /// Phase 1a.
    fn prepare(&mut self, acceptors: NodeSet, cx: &mut Context<Message>) {
        let Some(player) = self.candidate() else { return };
        let prepare = self.proposer.prepare(player, self.acceptor.state().promised);
        (self.used, self.acceptors) = (prepare.ballot, acceptors);
        cx.note(format!("starts ballot {}", prepare.ballot));
        cx.sync();
        cx.multicast(acceptors, Message::Synod(prepare.message()));
    }

    /// Lets the acceptor handle phase 1a or 2a, and sends its answer once its state is durable.
    fn answer(
        &mut self,
        proposer: NodeId,
        handle: impl FnOnce(&mut Acceptor<Player>) -> Answer<Player>,
        cx: &mut Context<Message>,
    ) {
        let before = self.acceptor.state().clone();
        let Answer { state, message } = handle(&mut self.acceptor);
        if state != before && self.variant != Variant::Forgetful {
            cx.sync();
        }
        if let synod::Message::Accepted(Proposal { ballot, value }) = message {
            cx.weighted_vote(quorums::vote(&self.quorums, self.me, ballot, value));
            if proposer == self.me {
                cx.note(format!("accepts {value} itself"));
            }
        }
        cx.send(proposer, Message::Synod(message));
    }

    fn receive_synod(&mut self, from: NodeId, message: synod::Message<Player>, cx: &mut Context<Message>) {
        match message {
            synod::Message::Prepare { ballot } => match self.learner.chosen() {
                Some(chosen) => cx.send(from, Message::Chosen(chosen.clone())),
                None => self.answer(from, |acceptor| acceptor.handle_prepare(ballot), cx),
            },
            synod::Message::Promise { ballot, accepted } => {
                if let Some(proposal) = self.proposer.handle_promise(from, ballot, accepted) {
                    let verb = if self.request == Some(proposal.value) { "proposes" } else { "must propose" };
                    cx.note(format!("{verb} {}", proposal.value));
                    cx.multicast(self.acceptors, Message::Synod(synod::Message::Accept(proposal)));
                }
            }
            synod::Message::Accept(proposal) => self.answer(from, |acceptor| acceptor.handle_accept(proposal), cx),
            // A learner that reports a disagreement keeps its first value. The lab's own check finds the conflict.
            synod::Message::Accepted(proposal) => {
                if let Ok(Some(player)) = self.learner.handle_accepted(from, proposal.clone()) {
                    cx.decide(Decision::owner(player));
                    cx.multicast(self.acceptors.without(self.me), Message::Chosen(proposal));
                }
            }
            synod::Message::Refused { ballot, promised } => {
                self.proposer.handle_refused(ballot, promised);
            }
        }
    }
}

impl Protocol for BasicPaxos {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        if self.request.is_none() && self.learner.chosen().is_none() {
            self.request = Some(player);
            let main = NodeSet::first_n(cx.majority()).with(self.me);
            self.prepare(if self.variant == Variant::Cheap { main } else { cx.nodes }, cx);
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        match message {
            Message::Synod(message) => self.receive_synod(from, message, cx),
            Message::Chosen(proposal) => {
                if let Ok(Some(player)) = self.learner.handle_chosen(proposal) {
                    cx.decide(Decision::owner(player));
                }
            }
        }
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        (self.status() == Status::Waiting).then_some(Timer::RETRY)
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        self.prepare(cx.nodes, cx);
    }

    fn durable(&self) -> Self {
        let mut node = Self::new(self.me, self.quorums.clone(), self.variant);
        (node.proposer, node.used) = (Proposer::new(self.me, self.quorums.clone(), self.used), self.used);
        if self.variant != Variant::Forgetful {
            node.acceptor = self.acceptor.clone();
        }
        node
    }

    fn status(&self) -> Status {
        Status::of(self.learner.chosen().is_some(), self.candidate().is_some())
    }

    fn variables(&self) -> Variables {
        let AcceptorState { promised, accepted } = self.acceptor.state();
        vec![
            ("request", optional(self.request)),
            ("own ballot", optional(self.proposer.ballot())),
            ("promised", optional(Some(promised).filter(|&&ballot| ballot != Ballot::ZERO))),
            ("accepted", optional(accepted.as_ref().map(show))),
        ]
    }
}

fn show(Proposal { ballot, value }: &Proposal<Player>) -> String {
    format!("{value} in ballot {ballot}")
}

impl model::Message for Message {
    fn forge(&self, value: Player) -> Option<Self> {
        let forge = |proposal: &Proposal<Player>| Proposal { ballot: proposal.ballot, value };
        Some(match self {
            Self::Chosen(proposal) => Self::Chosen(forge(proposal)),
            Self::Synod(message) => Self::Synod(match message {
                synod::Message::Promise { ballot, accepted } => {
                    synod::Message::Promise { ballot: *ballot, accepted: accepted.as_ref().map(forge) }
                }
                synod::Message::Accept(proposal) => synod::Message::Accept(forge(proposal)),
                synod::Message::Accepted(proposal) => synod::Message::Accepted(forge(proposal)),
                synod::Message::Prepare { .. } | synod::Message::Refused { .. } => return None,
            }),
        })
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Synod(synod::Message::Prepare { ballot }) => write!(f, "prepare {ballot}"),
            Self::Synod(synod::Message::Promise { ballot, accepted: None }) => write!(f, "promise {ballot}"),
            Self::Synod(synod::Message::Promise { ballot, accepted: Some(accepted) }) => {
                write!(f, "promise {ballot}, accepted {}", show(accepted))
            }
            Self::Synod(synod::Message::Accept(proposal)) => write!(f, "accept {}", show(proposal)),
            Self::Synod(synod::Message::Accepted(proposal)) => write!(f, "accepted {}", show(proposal)),
            Self::Synod(synod::Message::Refused { ballot, promised }) => {
                write!(f, "refused {ballot}, promised {promised}")
            }
            Self::Chosen(proposal) => write!(f, "chosen {}", proposal.value),
        }
    }
}
