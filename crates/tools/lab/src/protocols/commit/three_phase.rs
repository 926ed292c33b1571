//! Three-phase commit (Skeen, *Nonblocking Commit Protocols*, 1981), with the termination protocol of Bernstein,
//! Hadzilacos and Goodman (chapter 7).
//!
//! No node commits before every live node is precommitted. So when the coordinator fails, the lowest live node can
//! finish from the states of the live nodes alone. The rule is safe only if every suspected node is really dead.

use super::resource_manager::{Outcome, ResourceManager};
use crate::model;
use crate::model::{Context, NodeId, NodeSet, Player, Protocol, Status, Timer, Variables, View, list};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// What a coordinator waits for, and which nodes have answered.
#[derive(Clone, Copy, Debug)]
enum Phase {
    Votes(NodeSet),
    States { answers: NodeSet, precommitted: bool },
    Acks(NodeSet),
}

#[derive(Clone, Debug, Default)]
pub struct ThreePhase {
    participant: ResourceManager,
    precommitted: BTreeSet<Player>,
    /// The backup coordinator that has asked for this node's state. Earlier coordinators are ignored from then on.
    backups: BTreeMap<Player, NodeId>,
    coordinating: BTreeMap<Player, Phase>,
    /// The transactions whose coordinator has restarted, and so has forgotten its phase.
    orphaned: BTreeSet<Player>,
}

#[derive(Clone, Debug)]
pub enum Message {
    Prepare(Player),
    Vote(Player, bool),
    Precommit(Player),
    Ack(Player),
    Outcome(Outcome),
    Inquire(Player),
    StateRequest(Player),
    State { player: Player, precommitted: bool },
}

impl ThreePhase {
    /// Does whatever the last event has made possible.
    fn advance(&mut self, cx: &mut Context<Message>) {
        while let Some((transaction, yes)) = self.participant.vote(cx) {
            cx.send(transaction.coordinator, Message::Vote(transaction.player, yes));
        }
        for (player, phase) in self.coordinating.clone() {
            match phase {
                Phase::Votes(votes) if votes == cx.nodes => self.precommit(player, cx),
                Phase::States { answers, precommitted } if answers.includes(cx.trusted()) => {
                    if precommitted {
                        self.precommit(player, cx);
                    } else {
                        self.decide(Outcome::abort(player), cx);
                    }
                }
                Phase::Acks(acks) if acks.includes(cx.trusted()) => self.decide(Outcome::commit(player), cx),
                Phase::Votes(_) | Phase::States { .. } | Phase::Acks(_) => {}
            }
        }
    }

    fn precommit(&mut self, player: Player, cx: &mut Context<Message>) {
        self.coordinating.insert(player, Phase::Acks(NodeSet::EMPTY));
        cx.broadcast(Message::Precommit(player));
    }

    fn decide(&mut self, outcome: Outcome, cx: &mut Context<Message>) {
        self.coordinating.remove(&outcome.player);
        cx.sync();
        cx.broadcast(Message::Outcome(outcome));
    }

    /// Starts the termination protocol if this node is the backup coordinator, and asks for the outcome otherwise.
    fn terminate(&mut self, cx: &mut Context<Message>) {
        let Some(holder) = self.participant.holder().filter(|it| !self.coordinating.contains_key(&it.player)) else {
            return;
        };
        let failed = cx.suspects.contains(holder.coordinator) || self.orphaned.contains(&holder.player);
        if failed && cx.trusted().lowest() == Some(cx.me) {
            self.coordinating.insert(holder.player, Phase::States { answers: NodeSet::EMPTY, precommitted: false });
            cx.multicast(cx.trusted(), Message::StateRequest(holder.player));
        } else {
            cx.multicast(cx.trusted().without(cx.me), Message::Inquire(holder.player));
        }
    }

    /// Answers with the outcome, unless this node is prepared.
    fn answer_with_outcome(&mut self, to: NodeId, player: Player, cx: &mut Context<Message>) -> bool {
        let outcome = self.participant.resolve(player, cx);
        outcome.inspect(|&outcome| cx.send(to, Message::Outcome(outcome))).is_some()
    }
}

impl Protocol for ThreePhase {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        if self.participant.get(player).is_none() {
            self.coordinating.insert(player, Phase::Votes(NodeSet::EMPTY));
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
            Message::Prepare(player) => {
                self.participant.enlist(player, from);
            }
            Message::Vote(player, yes) => match self.coordinating.get_mut(&player) {
                Some(Phase::Votes(votes)) if yes => *votes = votes.with(from),
                Some(Phase::Votes(_)) => self.decide(Outcome::abort(player), cx),
                _ => {}
            },
            Message::Precommit(player) => {
                let current = self.backups.get(&player).is_none_or(|&backup| backup == from);
                if current && !self.answer_with_outcome(from, player, cx) {
                    if self.precommitted.insert(player) {
                        cx.sync();
                    }
                    cx.send(from, Message::Ack(player));
                }
            }
            Message::Ack(player) => {
                if let Some(Phase::Acks(acks)) = self.coordinating.get_mut(&player) {
                    acks.insert(from);
                }
            }
            Message::Outcome(outcome) => {
                if self.coordinating.remove(&outcome.player).is_some() {
                    cx.send_to_peers(Message::Outcome(outcome));
                }
                self.participant.finish(outcome, cx);
            }
            Message::Inquire(player) => {
                // A coordinator asks only after a restart.
                let from_coordinator = self.participant.get(player).is_some_and(|it| it.coordinator == from);
                if !self.answer_with_outcome(from, player, cx) && from_coordinator && self.orphaned.insert(player) {
                    self.terminate(cx);
                }
            }
            Message::StateRequest(player) => {
                let current = self.backups.get(&player).is_none_or(|&backup| backup <= from);
                if !self.answer_with_outcome(from, player, cx) && current {
                    self.backups.insert(player, from);
                    if from != cx.me {
                        self.coordinating.remove(&player);
                    }
                    cx.send(from, Message::State { player, precommitted: self.precommitted.contains(&player) });
                }
            }
            Message::State { player, precommitted: reported } => {
                if let Some(Phase::States { answers, precommitted }) = self.coordinating.get_mut(&player) {
                    answers.insert(from);
                    *precommitted |= reported;
                }
            }
        }
        self.advance(cx);
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        self.participant.timer()
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        self.terminate(cx);
        for (player, phase) in self.coordinating.clone() {
            let missing = |answers: NodeSet| cx.trusted().minus(answers);
            match phase {
                Phase::Votes(_) => self.decide(Outcome::abort(player), cx),
                // The termination protocol has begun in this very step.
                Phase::States { answers: NodeSet::EMPTY, .. } => {}
                Phase::States { answers, .. } => cx.multicast(missing(answers), Message::StateRequest(player)),
                Phase::Acks(acks) => cx.multicast(missing(acks), Message::Precommit(player)),
            }
        }
    }

    fn suspects_changed(&mut self, cx: &mut Context<Message>) {
        if self.participant.holder().is_some_and(|holder| cx.suspects.contains(holder.coordinator)) {
            self.terminate(cx);
        }
        self.advance(cx);
    }

    fn durable(&self) -> Self {
        Self { participant: self.participant.durable(), precommitted: self.precommitted.clone(), ..Self::default() }
    }

    fn recover(&mut self, cx: &mut Context<Message>) {
        self.orphaned.extend(self.participant.holder().filter(|it| it.coordinator == cx.me).map(|it| it.player));
    }

    fn status(&self) -> Status {
        self.participant.status()
    }

    fn variables(&self) -> Variables {
        let phases = self.coordinating.iter().map(|(player, phase)| match phase {
            Phase::Votes(answers) => format!("{player}: votes of {answers}"),
            Phase::States { answers, .. } => format!("{player}: states of {answers}"),
            Phase::Acks(answers) => format!("{player}: acks of {answers}"),
        });
        let own = vec![("precommitted", list(&self.precommitted)), ("coordinates", list(phases))];
        [self.participant.variables(), own].concat()
    }
}

impl model::Message for Message {
    fn forge(&self, player: Player) -> Option<Self> {
        let Self::Outcome(outcome) = self else { return None };
        Some(Self::Outcome(outcome.forge(player)))
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Prepare(player) => write!(f, "prepare {player}"),
            Self::Vote(player, yes) => write!(f, "vote {} on {player}", if *yes { "yes" } else { "no" }),
            Self::Precommit(player) => write!(f, "precommit {player}"),
            Self::Ack(player) => write!(f, "ack {player}"),
            Self::Outcome(outcome) => outcome.fmt(f),
            Self::Inquire(player) => write!(f, "inquire about {player}"),
            Self::StateRequest(player) => write!(f, "state-request for {player}"),
            Self::State { player, precommitted } => {
                write!(f, "state of {player}: {}", if *precommitted { "precommitted" } else { "prepared" })
            }
        }
    }
}
