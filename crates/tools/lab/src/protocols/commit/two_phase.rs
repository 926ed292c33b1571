//! Two-phase commit with cooperative termination (Bernstein, Hadzilacos and Goodman, *Concurrency Control and Recovery in
//! Database Systems*, 1987, chapter 7).
//!
//! A prepared participant that times out asks all other nodes for the outcome. If all that it can reach are prepared
//! too, it blocks. The coordinator's time-out also breaks deadlocks between transactions.
//!
//! Commits are not acknowledged. Acknowledgements only let a coordinator forget a transaction, and here it never does.

use super::resource_manager::{Outcome, ResourceManager};
use crate::model;
use crate::model::{Context, NodeId, NodeSet, Player, Protocol, Status, Timer, Variables, View, list};
use std::collections::BTreeMap;
use std::fmt;

/// What a participant does with a transaction while another is prepared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conflicts {
    /// The transaction queues for the lock. Two transactions can deadlock.
    Wait,
    /// There are no locks to wait for, so there is no deadlock. Two transactions can abort each other.
    VoteNo,
}

#[derive(Clone, Debug)]
pub struct TwoPhase {
    conflicts: Conflicts,
    participant: ResourceManager,
    /// The yes votes of each undecided transaction that this node coordinates.
    votes: BTreeMap<Player, NodeSet>,
}

#[derive(Clone, Debug)]
pub enum Message {
    Prepare(Player),
    Vote(Player, bool),
    Outcome(Outcome),
    Inquire(Player),
}

impl TwoPhase {
    pub fn new(conflicts: Conflicts) -> Self {
        Self { conflicts, participant: ResourceManager::default(), votes: BTreeMap::new() }
    }

    fn cast_votes(&mut self, cx: &mut Context<Message>) {
        let vote = match self.conflicts {
            Conflicts::Wait => ResourceManager::vote,
            Conflicts::VoteNo => ResourceManager::vote_at_once,
        };
        while let Some((transaction, yes)) = vote(&mut self.participant, cx) {
            if self.conflicts == Conflicts::VoteNo {
                cx.note(format!("votes {} {}", if yes { "for" } else { "against" }, transaction.player));
            }
            cx.send(transaction.coordinator, Message::Vote(transaction.player, yes));
        }
    }

    fn decide(&mut self, outcome: Outcome, cx: &mut Context<Message>) {
        self.votes.remove(&outcome.player);
        // Presumed abort: a coordinator that restarts without a commit record aborts.
        if outcome.commit {
            cx.sync();
        }
        cx.broadcast(Message::Outcome(outcome));
    }
}

impl Protocol for TwoPhase {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        if self.participant.get(player).is_none() {
            self.votes.insert(player, NodeSet::EMPTY);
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
            Message::Vote(player, yes) => {
                let Some(votes) = self.votes.get_mut(&player) else { return };
                votes.insert(from);
                if !yes || *votes == cx.nodes {
                    self.decide(Outcome { player, commit: yes }, cx);
                }
            }
            Message::Outcome(outcome) => {
                self.votes.remove(&outcome.player);
                self.participant.finish(outcome, cx);
            }
            Message::Inquire(player) => {
                if let Some(outcome) = self.participant.resolve(player, cx) {
                    cx.send(from, Message::Outcome(outcome));
                }
            }
        }
        self.cast_votes(cx);
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        self.participant.timer()
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        for player in std::mem::take(&mut self.votes).into_keys() {
            self.decide(Outcome::abort(player), cx);
        }
        if let Some(holder) = self.participant.holder().filter(|holder| holder.coordinator != cx.me) {
            cx.send_to_peers(Message::Inquire(holder.player));
        }
    }

    fn durable(&self) -> Self {
        Self { participant: self.participant.durable(), ..Self::new(self.conflicts) }
    }

    fn recover(&mut self, cx: &mut Context<Message>) {
        if let Some(holder) = self.participant.holder().filter(|holder| holder.coordinator == cx.me) {
            self.decide(Outcome::abort(holder.player), cx);
        }
    }

    fn status(&self) -> Status {
        self.participant.status()
    }

    fn variables(&self) -> Variables {
        let votes = list(self.votes.iter().map(|(player, votes)| format!("{player}: {votes}")));
        let mut variables = self.participant.variables();
        variables.retain(|(name, _)| *name != "lock" || self.conflicts == Conflicts::Wait);
        variables.push(("yes votes", votes));
        variables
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
            Self::Outcome(outcome) => outcome.fmt(f),
            Self::Inquire(player) => write!(f, "inquire about {player}"),
        }
    }
}
