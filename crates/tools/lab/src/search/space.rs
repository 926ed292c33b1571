//! The global states within a bound, the edges between them, and the faults in them.

use super::{
    Bound,
    moves::{Move, moves},
};
use crate::{
    Outcome,
    model::{
        FIRST, NodeId, NodeSet, Player, Status, Timer,
        agreement::Snapshot,
        index,
        machine::{Input, Machine, MessageId, StateId},
    },
};
use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

const MAX_NODES: usize = 4;

/// An interned set of the messages sent to one node.
type InboxId = u32;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Global {
    states: [StateId; MAX_NODES],
    inboxes: [InboxId; MAX_NODES],
    dead: NodeSet,
    /// One side of the partition, if there is one.
    side: NodeSet,
    pub liars: NodeSet,
    /// Whether each of the bound's requests has been made.
    requested: [bool; Player::STANDARD.len()],
    timeouts: u8,
    restarts: u8,
}

impl Global {
    pub fn without_messages(mut self) -> Self {
        self.inboxes = [0; MAX_NODES];
        self
    }
}

#[derive(Clone, Debug)]
pub enum Edge {
    Move(NodeId, Rc<Move>),
    Crash(NodeId),
    Partition(NodeSet),
}

impl Edge {
    /// The number of steps in a trace.
    pub fn length(&self) -> usize {
        match self {
            Self::Move(_, step) => step.silent.len() + 1 + usize::from(step.input == Input::Restart),
            Self::Crash(_) | Self::Partition(_) => 1,
        }
    }
}

/// A node's state, its inbox, and the nodes that cannot reach it.
type Situation = (StateId, InboxId, NodeSet);

/// Which interleavings the search skips. Each level includes the previous one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reduction {
    /// Every step is a move of its own. Tests compare the other levels with this one.
    #[cfg(test)]
    None,
    /// See [`super::moves`].
    Moves,
    /// A reply that leaves its sender's state unchanged, such as a refusal, is sent as soon as it can be. Since no
    /// message has to arrive, this removes no violation of agreement. It does hide steps, so paths are not traces.
    Replies,
}

pub struct Space<'a> {
    machine: &'a mut Machine,
    bound: Bound,
    reduction: Reduction,
    inboxes: Vec<Rc<BTreeSet<MessageId>>>,
    inbox_ids: BTreeMap<Rc<BTreeSet<MessageId>>, InboxId>,
    /// The inbox that results from adding a message, and whether a liar sent it, to an inbox.
    additions: BTreeMap<(InboxId, MessageId, bool), InboxId>,
    moves: BTreeMap<Situation, Rc<[Rc<Move>]>>,
    replies: BTreeMap<Situation, Rc<[MessageId]>>,
}

impl<'a> Space<'a> {
    pub fn new(machine: &'a mut Machine, bound: Bound, reduction: Reduction) -> Self {
        assert!(bound.nodes <= MAX_NODES);
        let empty = Rc::new(BTreeSet::new());
        let (inboxes, inbox_ids) = (vec![Rc::clone(&empty)], BTreeMap::from([(empty, 0)]));
        let (additions, moves, replies) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        Self { machine, bound, reduction, inboxes, inbox_ids, additions, moves, replies }
    }

    /// One state for each choice of liars.
    pub fn initial(&self) -> Vec<Global> {
        let mut start = Global::default();
        for node in self.machine.nodes().iter() {
            start.states[index(node)] = self.machine.initial(node);
        }
        let mut initial = Vec::new();
        for liars in self.subsets().filter(|liars| liars.len() == self.bound.liars) {
            initial.push(Global { liars, ..start });
        }
        initial
    }

    /// Whether every message sent in `a` has also been sent in `b`.
    pub fn messages_are_subset(&self, a: &Global, b: &Global) -> bool {
        let inbox = |id: InboxId| &self.inboxes[id as usize];
        a.inboxes.into_iter().zip(b.inboxes).all(|(a, b)| a == b || inbox(a).is_subset(inbox(b)))
    }

    fn subsets(&self) -> impl Iterator<Item = NodeSet> + use<> {
        let nodes = self.machine.nodes();
        (0..1 << nodes.len()).map(move |bits: u32| nodes.iter().filter(|&node| bits >> index(node) & 1 == 1).collect())
    }

    pub fn violation(&mut self, global: &Global) -> Option<(Outcome, String)> {
        let ignored = if self.bound.uniform { global.liars } else { global.liars.union(global.dead) };
        let states = &global.states[..self.bound.nodes];
        let snapshot = Snapshot { machine: self.machine, states, dead: global.dead, ignored };
        if let Some(conflict) = snapshot.conflict() {
            return Some((Outcome::Diverge, conflict));
        }
        let waiting = snapshot.with_status(Status::Waiting);
        (self.bound.progress && !waiting.is_empty() && !self.can_progress(global)).then(|| {
            let fault = if global.dead.union(global.side).is_empty() { Outcome::Deadlock } else { Outcome::Block };
            (fault, format!("no message or time-out can ever bring a decision to {waiting}"))
        })
    }

    pub fn successors(&mut self, global: &Global) -> Vec<(Global, Edge)> {
        let mut successors = Vec::new();
        for node in self.machine.nodes().minus(global.dead).iter() {
            for step in self.moves(self.situation(global, node)).iter() {
                if self.reduction == Reduction::Replies
                    && matches!(step.input, Input::Message(_))
                    && step.transition.next == global.states[index(node)]
                {
                    continue;
                }
                let Some(mut next) = self.apply(global, node, step).filter(|next| next != global) else { continue };

                let timer = self.machine.state(step.before).timer.filter(|_| step.input == Input::Timeout);
                next.timeouts += u8::from(matches!(timer, Some(Timer::Retry { .. } | Timer::Idle)));
                next.restarts += u8::from(step.input == Input::Restart);
                let ballot = self.machine.state(step.transition.next).ballot();
                if next.timeouts <= self.bound.timeouts
                    && ballot <= self.bound.ballots.into()
                    && next.restarts <= self.bound.restarts
                {
                    if self.reduction == Reduction::Replies {
                        self.send_replies(&mut next);
                    }
                    successors.push((next, Edge::Move(node, Rc::clone(step))));
                }
            }
            if global.dead.len() < self.bound.crashes.into() {
                let mut next = Global { dead: global.dead.with(node), ..*global };
                next.inboxes[index(node)] = 0;
                successors.push((next, Edge::Crash(node)));
            }
        }
        if self.bound.partitions > 0 && global.side.is_empty() {
            let sides = self.subsets().filter(|side| side.contains(FIRST) && side.len() < self.bound.nodes);
            for side in sides {
                successors.push((Global { side, ..*global }, Edge::Partition(side)));
            }
        }
        successors
    }

    /// Whether a node can take a step without a new fault. Time-outs count even beyond the bound. A dead node's messages
    /// do not, since it may have died before sending them, except where [`Self::may_time_out`] waits for them.
    fn can_progress(&mut self, global: &Global) -> bool {
        self.machine.nodes().minus(global.dead).iter().any(|node| {
            let (state, inbox, cut_off) = self.situation(global, node);
            let unreachable =
                if self.machine.state(state).round().is_some() { cut_off } else { cut_off.union(global.dead) };
            let moves = self.moves((state, inbox, unreachable));
            let mut steps = moves.iter().filter(|step| step.input != Input::Restart);
            steps.any(|step| self.apply(global, node, step).is_some_and(|next| next != *global))
        })
    }

    /// The nodes on the other side of the partition.
    fn cut_off(&self, global: &Global, node: NodeId) -> NodeSet {
        if global.side.contains(node) { self.machine.nodes().minus(global.side) } else { global.side }
    }

    fn situation(&self, global: &Global, node: NodeId) -> Situation {
        (global.states[index(node)], global.inboxes[index(node)], self.cut_off(global, node))
    }

    fn deliverable(&self, (_, inbox, cut_off): Situation) -> Vec<MessageId> {
        let reachable = |id: &MessageId| !cut_off.contains(self.machine.packet(*id).from);
        self.inboxes[inbox as usize].iter().copied().filter(reachable).collect()
    }

    fn moves(&mut self, situation: Situation) -> Rc<[Rc<Move>]> {
        if let Some(known) = self.moves.get(&situation) {
            return Rc::clone(known);
        }
        let (state, inbox) = (situation.0, self.deliverable(situation));
        let node = self.machine.state(state).view.me;
        let requests = self.bound.requests().filter(|&(_, asked)| asked == node);
        let mut events: Vec<Input> = requests.map(|(player, _)| Input::Request(player)).collect();
        if self.bound.timers_at.is_empty() || self.bound.timers_at.contains(&node.0) {
            events.push(Input::Timeout);
        }
        if self.bound.crashes + self.bound.partitions > 0 {
            events.extend(self.machine.state(state).view.trusted().without(node).iter().map(Input::Suspect));
        }
        if self.bound.restarts > 0 {
            events.push(Input::Restart);
        }
        let reduce = matches!(self.reduction, Reduction::Moves | Reduction::Replies);
        let found: Rc<[_]> = moves(self.machine, state, &inbox, &events, reduce).into_iter().map(Rc::new).collect();
        self.moves.insert(situation, Rc::clone(&found));
        found
    }

    /// The state after `node` has made a move, if the rest of the system allows the move.
    fn apply(&mut self, global: &Global, node: NodeId, step: &Move) -> Option<Global> {
        let mut next = *global;
        let unasked = self.bound.requests().zip(global.requested).find(|(_, made)| !made);
        if self.bound.requests_first && unasked.is_some_and(|((player, _), _)| step.input != Input::Request(player)) {
            return None;
        }
        let allowed = match step.input {
            Input::Request(player) => {
                let at = Player::STANDARD.iter().position(|&known| known == player)?;
                !std::mem::replace(&mut next.requested[at], true)
            }
            Input::Suspect(peer) => global.dead.union(self.cut_off(global, node)).contains(peer),
            Input::Timeout => self.may_time_out(global, node, step.before),
            Input::Message(_) | Input::Restart | Input::Retry(_) | Input::Trust(_) => true,
        };
        if !allowed {
            return None;
        }
        next.states[index(node)] = step.transition.next;
        self.post(&mut next, node, &step.transition.sent);
        Some(next)
    }

    fn post(&mut self, global: &mut Global, sender: NodeId, messages: &[MessageId]) {
        for &message in messages {
            let to = self.machine.packet(message).to;
            if !global.dead.contains(to) {
                global.inboxes[index(to)] = self.add(global.inboxes[index(to)], message, global.liars.contains(sender));
            }
        }
    }

    /// Sends every reply that leaves its sender's state unchanged.
    fn send_replies(&mut self, global: &mut Global) {
        let mut before = None;
        while before.replace(global.inboxes) != Some(global.inboxes) {
            for node in self.machine.nodes().minus(global.dead).iter() {
                let replies = self.replies(self.situation(global, node));
                self.post(global, node, &replies);
            }
        }
    }

    fn replies(&mut self, situation: Situation) -> Rc<[MessageId]> {
        if let Some(known) = self.replies.get(&situation) {
            return Rc::clone(known);
        }
        let (state, inbox) = (situation.0, self.deliverable(situation));
        let steps = inbox.into_iter().map(|message| self.machine.step(state, Input::Message(message)));
        let found: Rc<[_]> = steps.filter(|step| step.next == state).flat_map(|step| step.sent.clone()).collect();
        self.replies.insert(situation, Rc::clone(&found));
        found
    }

    /// A synchronous round ends only when every live node has begun it, and its messages have arrived. Only a liar's
    /// messages can be missing, and those that a node sent in the round in which it crashed.
    fn may_time_out(&mut self, global: &Global, node: NodeId, state: StateId) -> bool {
        let Some(round) = self.machine.state(state).round() else { return true };
        let round_of = |machine: &Machine, node| machine.state(global.states[index(node)]).round();
        let mut live = self.machine.nodes().minus(global.dead).iter();
        if live.any(|peer| round_of(self.machine, peer).is_some_and(|other| other < round)) {
            return false;
        }
        Rc::clone(&self.inboxes[global.inboxes[index(node)] as usize]).iter().all(|&message| {
            let packet = self.machine.packet(message);
            let crashed = global.dead.contains(packet.from) && round_of(self.machine, packet.from) == packet.round;
            packet.round != Some(round)
                || crashed
                || global.liars.contains(packet.from) && !self.bound.liars_speak
                || self.machine.step(state, Input::Message(message)).next == state
        })
    }

    /// Adds a message to an inbox, and with a liar's message every lie that could take its place.
    fn add(&mut self, inbox: InboxId, message: MessageId, from_liar: bool) -> InboxId {
        if let Some(&known) = self.additions.get(&(inbox, message, from_liar)) {
            return known;
        }
        let mut messages = BTreeSet::clone(&self.inboxes[inbox as usize]);
        messages.insert(message);
        if from_liar {
            messages.extend(self.machine.lies(message));
        }
        let id = *self.inbox_ids.entry(Rc::new(messages)).or_insert_with_key(|messages| {
            self.inboxes.push(Rc::clone(messages));
            InboxId::try_from(self.inboxes.len() - 1).expect("memory runs out before the ids do")
        });
        self.additions.insert((inbox, message, from_liar), id);
        id
    }
}
