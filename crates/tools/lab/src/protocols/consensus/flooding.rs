//! Flooding consensus (Cachin, Guerraoui and Rodrigues, *Introduction to Reliable and Secure Distributed Programming*,
//! 2011, algorithm 5.1).
//!
//! In each round a node sends all values that it knows, and waits for every node that it does not suspect. It decides
//! after a round in which no further node fell silent. The algorithm needs reliable links and a failure detector that
//! is never wrong, and guarantees agreement only among nodes that never crash.

use crate::model;
use crate::model::{Cluster, Context, Decision, NodeId, NodeSet, Player, Protocol, Status, Variables, list};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

#[derive(Clone, Debug, Default)]
struct Round {
    senders: NodeSet,
    proposals: BTreeSet<Player>,
}

#[derive(Clone, Debug)]
pub struct Flooding {
    correct: NodeSet,
    /// 0 until the node has heard of a request.
    round: usize,
    rounds: BTreeMap<usize, Round>,
    owner: Option<Player>,
}

#[derive(Clone, Debug)]
pub enum Message {
    Proposal(usize, BTreeSet<Player>),
    Decided(Player),
}

impl Flooding {
    pub fn new(cluster: &Cluster) -> Self {
        let all = Round { senders: cluster.nodes, proposals: BTreeSet::new() };
        Self { correct: cluster.nodes, round: 0, rounds: BTreeMap::from_iter([(0, all)]), owner: None }
    }

    fn begin_round(&mut self, proposals: BTreeSet<Player>, cx: &mut Context<Message>) {
        self.round += 1;
        cx.note(format!("begins round {}", self.round));
        cx.broadcast(Message::Proposal(self.round, proposals));
    }

    fn try_end_round(&mut self, cx: &mut Context<Message>) {
        let complete = |round: &&Round| self.round > 0 && round.senders.includes(self.correct);
        let Some(round) = self.rounds.get(&self.round).filter(complete) else { return };
        match round.proposals.first() {
            Some(&player) if round.senders == self.rounds[&(self.round - 1)].senders => self.decide(player, cx),
            _ => self.begin_round(round.proposals.clone(), cx),
        }
    }

    fn decide(&mut self, player: Player, cx: &mut Context<Message>) {
        self.owner = Some(player);
        self.rounds.clear();
        cx.decide(Decision::owner(player));
        cx.send_to_peers(Message::Decided(player));
    }
}

impl Protocol for Flooding {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        if self.status() == Status::Idle {
            self.begin_round(BTreeSet::from([player]), cx);
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        match message {
            _ if self.owner.is_some() => {}
            Message::Proposal(number, proposals) => {
                // Every node must propose. One that no player has asked proposes the first values that it hears of.
                if self.round == 0 {
                    self.begin_round(proposals.clone(), cx);
                }
                let round = self.rounds.entry(number).or_default();
                round.senders.insert(from);
                round.proposals.extend(proposals);
                self.try_end_round(cx);
            }
            Message::Decided(player) if self.correct.contains(from) => self.decide(player, cx),
            Message::Decided(_) => {}
        }
    }

    fn suspects_changed(&mut self, cx: &mut Context<Message>) {
        self.correct = self.correct.minus(cx.suspects);
        self.try_end_round(cx);
    }

    fn status(&self) -> Status {
        Status::of(self.owner.is_some(), self.round > 0)
    }

    fn variables(&self) -> Variables {
        let round = self.rounds.get(&self.round).filter(|_| self.round > 0).cloned().unwrap_or_default();
        vec![
            ("round", self.round.to_string()),
            ("heard from", round.senders.to_string()),
            ("proposals", list(round.proposals)),
            ("correct", self.correct.to_string()),
        ]
    }
}

impl model::Message for Message {
    fn forge(&self, player: Player) -> Option<Self> {
        Some(match self {
            Self::Proposal(round, _) => Self::Proposal(*round, BTreeSet::from([player])),
            Self::Decided(_) => Self::Decided(player),
        })
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Proposal(round, proposals) => write!(f, "proposal {} in round {round}", list(proposals)),
            Self::Decided(player) => write!(f, "decided {player}"),
        }
    }
}
