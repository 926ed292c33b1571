//! Multi-Paxos (*Paxos Made Simple*, section 3): the [`paxos::Replica`] that runs every shard in production.
//!
//! This file is only the embedder. It forwards claims to the leader, carries out the replica's effects, and starts an
//! election on a time-out. A run starts with n1 as the established leader.

use super::{claims, quorums};
use crate::model;
use crate::model::{
    Context, Decision, FIRST, NodeId, Player, Protocol, Status, Timer, Variables, View, index, list, optional,
};
use paxos::{Accepted, Configuration, Effect, QuorumSystem, Record, Recovered, Replica, Value, liveness::nobody};
use std::collections::BTreeSet;
use std::{collections::VecDeque, fmt};

#[derive(Clone, Debug)]
pub struct MultiPaxos {
    replica: Replica,
    /// The replica's records, folded as a restart would find them.
    log: Recovered,
    /// Claims that this node has received, until their field has an owner.
    pending: BTreeSet<Player>,
    owners: Vec<Player>,
    /// See [`Self::exposes_lie`].
    among_liars: bool,
    /// Among liars: what the promises of this node's current campaign have reported.
    reported: Vec<Accepted>,
    /// Whether the current campaign has timed out before. The second time-out starts it over.
    overdue: bool,
}

#[derive(Clone, Debug)]
pub enum Message {
    Claim(Player),
    Paxos(paxos::Message),
}

/// The lab never reconfigures.
const CONFIGURATION: u64 = 0;

impl MultiPaxos {
    /// The state of every node once n1 has been elected and no message is in flight.
    pub fn elected(quorums: &QuorumSystem) -> Vec<Self> {
        let mut nodes: Vec<Self> =
            quorums.voters().iter().map(|&me| Self::from_log(me, quorums.clone(), Recovered::fresh())).collect();
        let mut network = VecDeque::new();
        let mut current = FIRST;
        nodes[index(FIRST)].replica.campaign(&mut nobody);
        loop {
            let (sent, _) = nodes[index(current)].carry_out_effects();
            network.extend(sent.into_iter().map(|(to, message)| (current, to, message)));
            let Some((from, to, message)) = network.pop_front() else { return nodes };
            nodes[index(to)].replica.handle_message(from, CONFIGURATION, message, &mut nobody);
            current = to;
        }
    }

    pub fn among_liars(self, among_liars: bool) -> Self {
        Self { among_liars, ..self }
    }

    fn from_log(me: NodeId, quorums: QuorumSystem, log: Recovered) -> Self {
        let replica = Replica::new(me, Configuration::first(quorums), log.clone());
        Self {
            replica,
            log,
            pending: BTreeSet::new(),
            owners: Vec::new(),
            among_liars: false,
            reported: Vec::new(),
            overdue: false,
        }
    }

    /// Returns the messages to send and the records that must be durable first.
    fn carry_out_effects(&mut self) -> (Vec<(NodeId, paxos::Message)>, Vec<Record>) {
        let (mut sent, mut records) = (Vec::new(), Vec::new());
        loop {
            while let Some((_, value)) = self.replica.poll_chosen() {
                if let Some(player) = decode(&value) {
                    claims::apply(&mut self.owners, player);
                }
            }
            if !self.owners.is_empty() {
                self.replica.flush_watermark(&|_| true);
            }
            match self.replica.poll_effect() {
                Some(Effect::Persist { record, token }) => {
                    record.clone().fold_into(&mut self.log);
                    records.push(record);
                    self.replica.handle_persisted(token);
                }
                Some(Effect::Send { to, message, .. }) => sent.push((to, message)),
                Some(Effect::ReadLog { to, after, through }) => {
                    let values = self.log.entries.range(after.next()..).map(|(_, (_, value))| value.clone());
                    self.replica.handle_log_read(to, after, through, values.collect());
                }
                // The log is never trimmed, and there are no reads.
                Some(Effect::WantSnapshot { .. } | Effect::ReadsConfirmed { .. }) => {}
                None => return (sent, records),
            }
        }
    }

    /// Ends a step: if this node leads, proposes a pending claim for each free field. Passes the replica's effects on.
    fn finish_step(&mut self, cx: &mut Context<Message>) {
        self.pass_on_effects(cx);
        for player in self.pending.clone() {
            if !claims::is_claimed(&self.first_claims(), player) && self.replica.propose(encode(player)).is_ok() {
                self.pass_on_effects(cx);
            }
        }

        if !self.replica.is_campaigning() {
            (self.reported, self.overdue) = (Vec::new(), false);
        }
        self.pending.retain(|&player| !claims::is_claimed(&self.owners, player));
        for &owner in &self.owners {
            cx.decide(Decision::owner(owner));
        }
    }

    fn pass_on_effects(&mut self, cx: &mut Context<Message>) {
        let (sent, records) = self.carry_out_effects();
        for record in records {
            cx.sync();
            if let Record::Accept { ballot, value, .. } = record
                && let Some(player) = decode(&value).filter(|player| self.first_claims().contains(player))
            {
                cx.weighted_vote(quorums::vote(self.replica.quorum(), cx.me, ballot, player));
            }
        }
        for (to, message) in sent {
            cx.send(to, Message::Paxos(message));
        }
    }

    /// Sends the leader the pending claims: all, or only those to the field that `asking` wants.
    fn forward_pending(&self, asking: Option<Player>, cx: &mut Context<Message>) {
        if let Some(leader) = self.replica.leader().filter(|leader| leader.node != cx.me) {
            for &player in self.pending.iter().filter(|&&it| asking.is_none_or(|asking| asking.is_rival_of(it))) {
                cx.send(leader.node, Message::Claim(player));
            }
        }
    }

    /// Whether `message` contradicts what this node knows. The replica would stop the process with an assertion, since
    /// only a liar or a bug can cause that. In a story with liars, the lab drops the message instead.
    fn exposes_lie(&self, message: &paxos::Message) -> bool {
        let logged = || self.log.entries.iter().map(|(slot, (ballot, value))| (*slot, *ballot, value));
        match message {
            paxos::Message::Promise { accepted, .. } => accepted.iter().any(|new| {
                let mut known = logged().chain(self.reported.iter().map(|it| (it.slot, it.ballot, &it.value)));
                known.any(|(slot, ballot, value)| (slot, ballot) == (new.slot, new.ballot) && *value != new.value)
            }),
            paxos::Message::Learn { at, values, .. } => (at.0..).zip(values).any(|(number, new)| {
                logged().any(|(slot, _, value)| slot.0 == number && slot <= self.replica.chosen() && value != new)
            }),
            _ => false,
        }
    }

    fn first_claims(&self) -> Vec<Player> {
        claims::owners(self.log.entries.values().filter_map(|(_, value)| decode(value)))
    }
}

impl Protocol for MultiPaxos {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        self.pending.insert(player);
        self.finish_step(cx);
        self.forward_pending(Some(player), cx);
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        let leader = self.replica.leader();
        match message {
            Message::Claim(player) => {
                self.pending.insert(player);
            }
            Message::Paxos(message) if self.among_liars && self.exposes_lie(&message) => {}
            Message::Paxos(message) => {
                if let paxos::Message::Promise { accepted, .. } = &message
                    && self.among_liars
                {
                    self.reported.extend(
                        accepted.iter().filter(|entry| !self.reported.contains(entry)).cloned().collect::<Vec<_>>(),
                    );
                }
                self.replica.handle_message(from, CONFIGURATION, message, &mut nobody);
            }
        }
        self.finish_step(cx);
        if self.replica.leader() != leader {
            self.forward_pending(None, cx);
        }
    }

    fn timer(&self, view: &View) -> Option<Timer> {
        let retries = self.replica.wants_retry(&|node| !view.suspects.contains(node));
        (retries || self.status() == Status::Waiting).then_some(Timer::RETRY)
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        let suspects = cx.suspects;
        self.replica.handle_retry(&|node| !suspects.contains(node));
        self.overdue = self.replica.is_campaigning() && !self.overdue;
        if self.status() == Status::Waiting && !self.overdue {
            self.replica.campaign(&mut nobody);
        }
        self.finish_step(cx);
    }

    fn durable(&self) -> Self {
        Self::from_log(self.replica.me(), self.replica.quorum().clone(), self.log.clone()).among_liars(self.among_liars)
    }

    fn recover(&mut self, cx: &mut Context<Message>) {
        self.finish_step(cx);
    }

    fn status(&self) -> Status {
        claims::status(&self.owners, self.pending.iter().copied().chain(self.first_claims()))
    }

    /// A leader that is refused stands again at once.
    fn ballot(&self) -> u64 {
        self.replica.promised().round
    }

    fn variables(&self) -> Variables {
        vec![
            ("leader", optional(self.replica.leader().map(|ballot| ballot.node))),
            ("promised", self.replica.promised().to_string()),
            ("log", list(self.log.entries.values().map(|(_, value)| show(value)))),
            ("chosen through", self.replica.chosen().0.to_string()),
            ("pending", list(&self.pending)),
        ]
    }
}

fn encode(player: Player) -> Value {
    Value::Command(player.encode().into())
}

fn decode(value: &Value) -> Option<Player> {
    let Value::Command(bytes) = value else { return None };
    Player::decode(bytes)
}

fn show(value: &Value) -> String {
    decode(value).as_ref().map_or("no-op", Player::name).to_owned()
}

impl model::Message for Message {
    fn forge(&self, player: Player) -> Option<Self> {
        let Self::Paxos(mut message) = self.clone() else { return None };
        let forge = |values: &[Value]| -> Vec<Value> {
            values.iter().map(|value| if decode(value).is_some() { encode(player) } else { value.clone() }).collect()
        };
        match &mut message {
            paxos::Message::Accept { values, .. } => *values = forge(values).into(),
            paxos::Message::Learn { values, .. } => *values = forge(values),
            _ => return None,
        }
        Some(Self::Paxos(message))
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use paxos::Message as M;
        let message = match self {
            Self::Claim(player) => return write!(f, "claim {player}"),
            Self::Paxos(message) => message,
        };
        match message {
            M::PreVote { ballot } => write!(f, "pre-vote {ballot}"),
            M::PreVoted { ballot, .. } => write!(f, "pre-voted {ballot}"),
            M::Prepare { ballot, .. } => write!(f, "prepare {ballot}"),
            M::Promise { ballot, accepted, .. } => {
                write!(f, "promise {ballot}, accepted {}", list(accepted.iter().map(|entry| show(&entry.value))))
            }
            M::Accept { ballot, at, values, .. } => {
                write!(f, "accept {} at slot {} in ballot {ballot}", list(values.iter().map(show)), at.0)
            }
            M::Ack { through, chosen, .. } => write!(f, "ack slot {}, knows {} chosen", through.0, chosen.0),
            M::Refuse { ballot, promised } => write!(f, "refused {ballot}, promised {promised}"),
            M::Watermark { chosen, .. } => write!(f, "chosen through slot {}", chosen.0),
            M::Fetch { after } => write!(f, "fetch after slot {}", after.0),
            M::Learn { at, values, .. } => write!(f, "learn {} at slot {}", list(values.iter().map(show)), at.0),
            M::TakeOver { .. } | M::Ahead { .. } | M::Trimmed { .. } | M::Confirm { .. } | M::Confirmed { .. } => {
                write!(f, "{message:?}")
            }
        }
    }
}
