//! Applies steps to the nodes, and records them. The scheduler and the search decide which steps to take.

use crate::model::agreement::Snapshot;
use crate::model::machine::{Input, Machine, MessageId, State, StateId};
use crate::model::protocol::Vote;
use crate::model::{Decision, Field, NodeId, NodeSet, Player, Timer, index, list};
use crate::trace::{Condition, Envelope, Fate, Kind, NodeState, Step, Trace};
use std::collections::BTreeMap;
use std::ops::Range;

/// A decision of an honest node.
#[derive(Clone, Copy, Debug)]
pub struct Decided {
    pub decision: Decision,
    /// The index of its step.
    pub step: usize,
    /// The longest causal chain of messages before it.
    pub depth: usize,
}

#[derive(Debug)]
pub struct Execution<'a> {
    machine: &'a mut Machine,
    trace: Trace,
    decisions: Vec<Decided>,
    states: Vec<StateId>,
    conditions: Vec<Condition>,
    /// For each node, the longest causal chain of messages that has reached it.
    depths: Vec<usize>,
    /// For each of the trace's messages, its content and the length of the chain that it ends.
    contents: Vec<(MessageId, usize)>,
    /// The voters, with their weights, for each player in each round.
    votes: BTreeMap<((u64, u32), Player), BTreeMap<NodeId, u64>>,
    liars: NodeSet,
    /// The values that have been marked as chosen, each with its field.
    chosen: Vec<(Field, String)>,
    diverged: bool,
    timer_restarts: NodeSet,
}

impl<'a> Execution<'a> {
    pub fn new(machine: &'a mut Machine, liars: NodeSet) -> Self {
        let nodes = machine.nodes();
        let mut execution = Self {
            states: nodes.iter().map(|node| machine.initial(node)).collect(),
            machine,
            trace: Trace {
                initial: Vec::new(),
                liars: liars.iter().collect(),
                steps: Vec::new(),
                messages: Vec::new(),
            },
            decisions: Vec::new(),
            conditions: vec![Condition::Up; nodes.len()],
            depths: vec![0; nodes.len()],
            contents: Vec::new(),
            votes: BTreeMap::new(),
            liars,
            chosen: Vec::new(),
            diverged: false,
            timer_restarts: NodeSet::EMPTY,
        };
        execution.trace.initial = nodes.iter().map(|node| execution.describe(node)).collect();
        execution
    }

    pub fn nodes(&self) -> NodeSet {
        self.machine.nodes()
    }

    pub fn trace(&self) -> &Trace {
        &self.trace
    }

    pub fn into_trace(self) -> Trace {
        self.trace
    }

    pub fn decisions(&self) -> &[Decided] {
        &self.decisions
    }

    pub fn has_diverged(&self) -> bool {
        self.diverged
    }

    /// The nodes that have asked to restart their timers since the last call.
    pub fn take_timer_restarts(&mut self) -> NodeSet {
        std::mem::replace(&mut self.timer_restarts, NodeSet::EMPTY)
    }

    pub fn state(&self, node: NodeId) -> &State {
        self.machine.state(self.states[index(node)])
    }

    pub fn condition(&self, node: NodeId) -> Condition {
        self.conditions[index(node)]
    }

    pub fn snapshot(&self) -> Snapshot<'_> {
        let dead = self.machine.nodes().iter().filter(|&node| self.condition(node) == Condition::Down).collect();
        Snapshot { machine: self.machine, states: &self.states, dead, ignored: self.liars }
    }

    /// The longest causal chain of messages so far.
    pub fn depth(&self) -> usize {
        self.depths.iter().copied().max().unwrap_or(0)
    }

    /// Delivers a message with this content: one that was sent, a duplicate of one, or a lie in place of one.
    pub fn deliver_content(&mut self, content: MessageId) {
        let mut sources = Vec::new();
        for (at, (envelope, &(sent, _))) in self.trace.messages.iter().zip(&self.contents).enumerate() {
            if sent == content || self.liars.contains(envelope.from) && self.machine.lies(sent).contains(&content) {
                sources.push((envelope.fate != Fate::InFlight, sent != content, at));
            }
        }
        let (used, _, source) = sources.into_iter().min().expect("the search delivers only what was sent");
        let message = if used { self.duplicate(source) } else { source };
        self.replace(message, content);
        self.deliver(message);
    }

    /// Delivers the trace's message at this index. Returns the indexes of the messages sent in response.
    pub fn deliver(&mut self, message: usize) -> Range<usize> {
        let (content, depth) = self.contents[message];
        let envelope = &mut self.trace.messages[message];
        envelope.fate = Fate::Delivered(self.trace.steps.len() + 1);
        let node = envelope.to;
        self.depths[index(node)] = self.depths[index(node)].max(depth);
        self.step(node, Input::Message(content))
    }

    /// Lets `node` take a step. Returns the indexes of the messages that it sends.
    pub fn step(&mut self, node: NodeId, input: Input) -> Range<usize> {
        let (kind, text) = self.name(node, input);
        // A synchronous round takes one message delay, whether or not a message arrives.
        if let Some(round) = self.state(node).round().filter(|_| input == Input::Timeout) {
            self.depths[index(node)] = self.depths[index(node)].max(round);
        }
        let transition = self.machine.step(self.states[index(node)], input);
        self.states[index(node)] = transition.next;
        if transition.effects.restarts_timer {
            self.timer_restarts.insert(node);
        }
        if input == Input::Restart {
            self.conditions[index(node)] = Condition::Up;
        }
        let (first, depth, at) = (self.contents.len(), self.depths[index(node)], self.trace.steps.len());
        for &id in &transition.sent {
            let packet = self.machine.packet(id);
            self.trace.messages.push(Envelope {
                from: node,
                to: packet.to,
                label: packet.label(),
                forged: false,
                rescheduled: false,
                sent: at + 1,
                fate: Fate::InFlight,
            });
            self.contents.push((id, depth + 1));
        }
        let effects = &transition.effects;
        let honest = if self.liars.contains(node) { &[][..] } else { &effects.decisions };
        self.decisions.extend(honest.iter().map(|&decision| Decided { decision, step: at, depth }));
        let chosen = self.newly_chosen(node, &effects.votes, honest);
        let conflict = if self.diverged { None } else { self.snapshot().conflict() };
        self.diverged |= conflict.is_some();
        let decisions = effects.decisions.iter().map(ToString::to_string).collect();
        let (notes, synced) = (effects.notes.clone(), effects.synced);
        let step = Step { notes, synced, decisions, chosen, conflict, ..self.event(Some(node), kind, text) };
        self.trace.steps.push(step);
        first..self.contents.len()
    }

    /// The values that get a quorum of votes for the first time: a broken protocol can choose two for one field. In a
    /// protocol without votes, the first decision about a field counts instead.
    fn newly_chosen(&mut self, node: NodeId, votes: &[Vote], decisions: &[Decision]) -> Option<String> {
        let before = self.chosen.len();
        for vote in votes {
            let voters = self.votes.entry((vote.round, vote.player)).or_default();
            voters.insert(node, vote.weight);
            let value = (vote.player.field(), vote.player.to_string());
            if voters.values().sum::<u64>() >= vote.quorum && !self.chosen.contains(&value) {
                self.chosen.push(value);
            }
        }

        for decision in decisions.iter().filter(|decision| !matches!(decision, Decision::Abort(_))) {
            if !self.chosen.iter().any(|(field, _)| *field == decision.field()) {
                self.chosen.push((decision.field(), decision.winner()));
            }
        }

        match &self.chosen[before..] {
            [] => None,
            [(_, value)] => Some(value.clone()),
            several => Some(format!("each of {}", list(several.iter().map(|(_, value)| value)))),
        }
    }

    /// Records that `node` crashes, pauses or resumes. It comes back from a crash through [`Input::Restart`].
    pub fn set_condition(&mut self, node: NodeId, condition: Condition) {
        self.conditions[index(node)] = condition;
        let (kind, verb) = match condition {
            Condition::Up => (Kind::Repair, "resumes"),
            Condition::Paused => (Kind::Fault, "pauses"),
            Condition::Down => (Kind::Fault, "crashes"),
        };
        self.trace.steps.push(self.event(Some(node), kind, format!("{node} {verb}")));
    }

    /// Records an event of the network.
    pub fn note(&mut self, kind: Kind, text: String) {
        self.trace.steps.push(self.event(None, kind, text));
    }

    pub fn note_partition(&mut self, side: NodeSet) {
        self.note(Kind::Fault, format!("partition: {side} | {}", self.machine.nodes().minus(side)));
    }

    pub fn lose(&mut self, message: usize) {
        self.trace.messages[message].fate = Fate::Lost(self.trace.steps.len());
    }

    pub fn mark_rescheduled(&mut self, message: usize) {
        self.trace.messages[message].rescheduled = true;
    }

    /// Takes back the messages from this index on: their sender crashed before it sent them.
    pub fn unsend(&mut self, first: usize) {
        self.trace.messages.truncate(first);
        self.contents.truncate(first);
    }

    /// Marks the step at this index, if there is one, as made by hand.
    pub fn mark_by_hand(&mut self, step: usize) {
        if let Some(step) = self.trace.steps.get_mut(step) {
            step.by_hand = true;
        }
    }

    /// Turns a message into the lie that favours `player`.
    pub fn forge(&mut self, message: usize, player: Player) {
        let lie = self.machine.forge(self.contents[message].0, player);
        self.replace(message, lie);
    }

    fn replace(&mut self, message: usize, content: MessageId) {
        if std::mem::replace(&mut self.contents[message].0, content) != content {
            let envelope = &mut self.trace.messages[message];
            (envelope.label, envelope.forged) = (self.machine.packet(content).label(), true);
        }
    }

    /// Puts a second copy of a message in flight, and returns its index.
    fn duplicate(&mut self, message: usize) -> usize {
        self.trace.messages.push(Envelope { fate: Fate::InFlight, ..self.trace.messages[message].clone() });
        self.contents.push(self.contents[message]);
        self.contents.len() - 1
    }

    fn name(&self, node: NodeId, input: Input) -> (Kind, String) {
        match input {
            Input::Request(player) => (Kind::Request, format!("{player} asks {node}")),
            Input::Retry(player) => (Kind::Request, format!("{player} retries at {node}")),
            Input::Message(id) => (Kind::Receive, self.machine.packet(id).label()),
            Input::Timeout => (
                Kind::Timeout,
                match self.state(node).timer {
                    Some(Timer::Round(0)) => format!("{node} begins round 1"),
                    Some(Timer::Round(round)) => format!("{node} ends round {round}"),
                    Some(Timer::Exit(player)) => format!("{player} leaves"),
                    Some(Timer::Idle) => format!("{node} is idle"),
                    Some(Timer::Retry { .. }) | None => format!("{node} times out"),
                },
            ),
            Input::Suspect(peer) => (Kind::Detector, format!("{node} suspects {peer}")),
            Input::Trust(peer) => (Kind::Detector, format!("{node} hears from {peer} again")),
            Input::Restart => (Kind::Repair, format!("{node} restarts from its disk")),
        }
    }

    fn event(&self, node: Option<NodeId>, kind: Kind, text: String) -> Step {
        let state = node.map(|node| self.describe(node));
        Step {
            node,
            kind,
            text,
            notes: Vec::new(),
            synced: false,
            decisions: Vec::new(),
            chosen: None,
            conflict: None,
            by_hand: false,
            state,
        }
    }

    fn describe(&self, node: NodeId) -> NodeState {
        let state = self.state(node);
        let mut variables = state.variables();
        if !state.view.suspects.is_empty() {
            variables.push(("suspects", state.view.suspects.to_string()));
        }
        let decisions = state.decisions.iter().map(ToString::to_string).collect();
        NodeState { condition: self.condition(node), variables, decisions }
    }
}
