//! Orders a story's events in virtual time.
//!
//! A run ends when no event is left. That point comes because each node has a limited number of retries.

use super::{
    Action, Edit, Experiment, Micros, Report, Run, execution::Execution, faults::Faults, latencies::Clock,
    script::Script, timers::Alarm,
};
use crate::model::agreement::Snapshot;
use crate::model::machine::{Input, Machine};
use crate::model::{Decision, NodeId, NodeSet, Player, Status, Timer, index};
use crate::protocols::Entry;
use crate::story::{Delays, FaultKind, Start, Timing, Treatment};
use crate::trace::{Condition, Fate, Kind};
use crate::{Outcome, Story};
use rand_core::{Rng, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use std::collections::{BTreeMap, BTreeSet};
use std::{ops::Range, time::Duration};

/// A run that has not ended after this many steps is cut off.
const MAX_STEPS: usize = 5_000;

/// Requests, faults and messages are named by their index in the story or the trace.
#[derive(Clone, Copy, Debug)]
enum Event {
    StartFault(usize),
    EndFault(usize),
    Request(usize),
    /// A message leaves a sender that was paused.
    Transmit(usize),
    Deliver(usize),
    /// The first node's failure detector looks at the second node.
    Detect(NodeId, NodeId),
    /// A player checks whether its node has failed.
    Failover(usize),
    /// A player asks again at a node that has restarted.
    Reconnect(usize),
    Timeout(NodeId, u64),
}

impl Event {
    /// The order of events at the same instant. A message that arrives at its deadline is in time.
    fn priority(self) -> u8 {
        match self {
            Self::StartFault(_) | Self::EndFault(_) => 0,
            Self::Request(_) => 1,
            Self::Transmit(_) | Self::Deliver(_) => 2,
            Self::Detect(..) => 3,
            Self::Failover(_) | Self::Reconnect(_) => 4,
            Self::Timeout(..) => 5,
        }
    }
}

/// A run, and which parts of the story have taken effect in it.
pub struct Played {
    pub run: Run,
    /// Whether the swept fault has started.
    pub started: bool,
    /// See [`Script::misses`].
    pub misses: Vec<Option<String>>,
}

pub struct Scheduler<'a> {
    story: &'a Story,
    edits: &'a [Edit],
    timed: bool,
    clock: Clock<'a>,
    rng: Xoshiro256PlusPlus,
    execution: Execution<'a>,
    faults: Faults,
    script: Script<'a>,
    now: Micros,
    queue: BTreeMap<(Micros, u8, u64), Event>,
    scheduled: u64,
    /// The events that wait for a paused node.
    held: Vec<(NodeId, Event)>,
    alarms: Vec<Alarm>,
    /// The faults that start after a node's actions: the node, the actions still to come, and the fault.
    countdowns: Vec<(NodeId, usize, usize)>,
    /// For each request that has been made, the node that its player waits for.
    asked: BTreeMap<usize, NodeId>,
    /// The requests that a node has handled. Another attempt is a retry.
    handled: BTreeSet<usize>,
    /// The time of each step.
    times: Vec<Micros>,
    /// The story's, until [`Self::would_decide`] replaces it.
    timing: Timing,
}

impl<'a> Scheduler<'a> {
    /// A fault with `after = "each"` starts after `swept` actions.
    pub fn new(experiment: &'a Experiment<'a>, machine: &'a mut Machine, swept: usize) -> Self {
        let (story, nodes) = (experiment.story, machine.nodes());
        let mut scheduler = Self {
            story,
            edits: &experiment.edits,
            timed: experiment.latencies.is_some(),
            clock: Clock::new(experiment.latencies, nodes),
            rng: Xoshiro256PlusPlus::seed_from_u64(experiment.seed),
            execution: Execution::new(machine, story.liars.iter().map(|liar| liar.node).collect()),
            faults: Faults::new(nodes),
            script: Script::new(&story.messages),
            now: 0,
            queue: BTreeMap::new(),
            scheduled: 0,
            held: Vec::new(),
            alarms: vec![Alarm::default(); nodes.len()],
            countdowns: Vec::new(),
            asked: BTreeMap::new(),
            handled: BTreeSet::new(),
            timing: story.timing,
            times: Vec::new(),
        };
        for (at, request) in story.requests.iter().enumerate() {
            scheduler.schedule(request.at, Event::Request(at));
        }
        for (at, fault) in story.faults.iter().enumerate() {
            match (fault.start, swept) {
                (Start::At(time), _) => scheduler.schedule(time, Event::StartFault(at)),
                (Start::After(_, 0), _) | (Start::AfterEach(_), 0) => {
                    scheduler.schedule(Delays(0), Event::StartFault(at));
                }
                (Start::After(node, actions), _) | (Start::AfterEach(node), actions) => {
                    scheduler.countdowns.push((node, actions, at));
                }
            }
        }
        scheduler
    }

    pub fn run(mut self, protocol: &'static Entry) -> Played {
        let cut_off = self.advance(self.story.until.map_or(Micros::MAX, |until| self.clock.micros(until)));
        let swept = |&(_, _, fault): &(_, _, usize)| matches!(self.story.faults[fault].start, Start::AfterEach(_));
        let started = !self.countdowns.iter().any(swept);
        let (mut report, trace) = (self.report(protocol, cut_off), self.execution.trace().clone());
        let misses = self.script.misses(protocol.name, &trace.messages);

        report.blocked = !report.decided && self.faults.has_failed_node() && !self.would_decide();
        if report.blocked && report.agreement {
            report.outcome = Outcome::Block;
        }
        Played { run: Run { report, trace }, started, misses }
    }

    /// Handles the events up to `end`. Returns whether that or the limit on steps has cut the run off.
    fn advance(&mut self, end: Micros) -> bool {
        let limit = self.execution.trace().steps.len() + MAX_STEPS;
        while self.execution.trace().steps.len() < limit {
            self.update_alarms();
            if let [edit, later @ ..] = self.edits
                && edit.step <= self.execution.trace().steps.len()
            {
                self.edits = later;
                self.apply(edit.action);
            } else if let Some(next) = self.queue.first_entry().filter(|next| next.key().0 <= end) {
                let ((time, ..), event) = next.remove_entry();
                self.now = time;
                self.handle(event);
            } else {
                return !self.queue.is_empty();
            }
            self.times.resize(self.execution.trace().steps.len(), self.now);
        }
        true
    }

    /// Whether the nodes would decide if the faults stayed as they are, and the retries were fresh and well spaced. If
    /// so, the run has failed because of its timing, and no failed node blocks it.
    fn would_decide(&mut self) -> bool {
        self.timing = self.timing.well_spaced();
        self.edits = &[];
        self.script = Script::default();
        self.countdowns.clear();
        self.queue.retain(|_, event| !matches!(event, Event::StartFault(_) | Event::EndFault(_)));
        self.alarms.iter_mut().for_each(Alarm::renew_retries);
        self.advance(Micros::MAX);
        self.has_decided()
    }

    fn has_decided(&self) -> bool {
        let snapshot = self.execution.snapshot();
        let waiting = snapshot.with_status(Status::Waiting);
        // A liar may be the only node that a request concerns.
        let done = Snapshot { ignored: NodeSet::EMPTY, ..snapshot }.with_status(Status::Done);
        self.faults
            .largest_groups()
            .into_iter()
            .any(|group| group.minus(waiting) == group && group.minus(done) != group)
    }

    fn schedule(&mut self, after: Delays, event: Event) {
        self.schedule_in(self.clock.micros(after), event);
    }

    fn schedule_in(&mut self, micros: Micros, event: Event) {
        self.scheduled += 1;
        self.queue.insert((self.now + micros, event.priority(), self.scheduled), event);
    }

    fn update_alarms(&mut self) {
        for node in self.execution.take_timer_restarts().iter() {
            self.alarms[index(node)].cancel();
        }

        let somebody_waits = !self.execution.snapshot().with_status(Status::Waiting).is_empty();
        for node in self.execution.nodes().iter() {
            let runs = |timer: &Timer| match timer {
                _ if self.execution.condition(node) == Condition::Down => false,
                Timer::Idle => somebody_waits,
                Timer::Round(_) => !self.asked.is_empty(),
                Timer::Retry { .. } | Timer::Exit(_) => true,
            };
            let wanted = self.execution.state(node).timer.filter(runs);
            if let Some(duration) = self.alarms[index(node)].update(node, wanted, self.timing, &mut self.rng) {
                self.schedule(duration, Event::Timeout(node, self.alarms[index(node)].generation()));
            }
        }
    }

    /// Whether `node` can handle `event` now. A paused node handles it later, and a dead node never.
    fn is_ready(&mut self, node: NodeId, event: Event) -> bool {
        let condition = self.execution.condition(node);
        if condition == Condition::Paused {
            self.held.push((node, event));
        }
        condition == Condition::Up
    }

    /// Whether `node` has heard nothing from `peer` for a whole time-out.
    fn is_overdue(&self, node: NodeId, peer: NodeId) -> bool {
        self.faults
            .silent_since(node, peer)
            .is_some_and(|since| since + self.clock.micros(self.story.timing.timeout) <= self.now)
    }

    /// In a story with several fields, whether `node` has decided the one that `player` wants. The node's status cannot
    /// tell, since it covers all fields that the node knows of.
    fn has_answered(&self, node: NodeId, player: Player) -> Option<bool> {
        let field = player.field()?;
        Some(self.execution.state(node).decisions.iter().any(|decision| decision.field() == Some(field)))
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::StartFault(fault) => self.start_fault(fault),
            Event::EndFault(fault) => self.end(self.story.faults[fault].kind),
            Event::Request(at) => {
                let request = self.story.requests[at];
                self.asked.entry(at).or_insert(request.node);
                self.schedule(self.story.timing.timeout, Event::Failover(at));
                if self.is_ready(request.node, event) {
                    self.handled.insert(at);
                    self.step(request.node, Input::Request(request.player));
                }
            }
            Event::Transmit(message) => self.transmit(message),
            Event::Deliver(message) => {
                let envelope = &self.execution.trace().messages[message];
                let (node, in_flight) = (envelope.to, envelope.fate == Fate::InFlight);
                if in_flight && self.execution.condition(node) == Condition::Down {
                    self.execution.lose(message);
                } else if in_flight && self.is_ready(node, event) {
                    let sent = self.execution.deliver(message);
                    self.send(node, sent);
                }
            }
            Event::Detect(node, peer) => {
                let suspected = self.execution.state(node).view.suspects.contains(peer);
                let input = match self.faults.silent_since(node, peer) {
                    None if suspected => Input::Trust(peer),
                    Some(_) if !suspected && self.is_overdue(node, peer) => Input::Suspect(peer),
                    _ => return,
                };
                if self.is_ready(node, event) {
                    self.step(node, input);
                }
            }
            Event::Failover(at) => {
                let groups = self.faults.largest_groups();
                if let Some(&failed) =
                    self.asked.get(&at).filter(|&&node| !groups.iter().any(|group| group.contains(node)))
                    && let Some(node) = groups.first().and_then(|group| group.lowest())
                    && self.is_overdue(node, failed)
                    && self.has_answered(failed, self.story.requests[at].player) != Some(true)
                {
                    self.asked.insert(at, node);
                    self.handled.insert(at);
                    self.step(node, Input::Retry(self.story.requests[at].player));
                }
            }
            Event::Reconnect(at) => {
                let (node, player) = (self.asked[&at], self.story.requests[at].player);
                let input = if self.handled.contains(&at) { Input::Retry(player) } else { Input::Request(player) };
                let is_done = self.execution.state(node).status == Status::Done;
                if !self.has_answered(node, player).unwrap_or(is_done) && self.is_ready(node, event) {
                    self.handled.insert(at);
                    self.step(node, input);
                }
            }
            Event::Timeout(node, generation) => {
                if self.alarms[index(node)].generation() == generation && self.is_ready(node, event) {
                    self.alarms[index(node)].fire();
                    self.step(node, Input::Timeout);
                }
            }
        }
    }

    fn step(&mut self, node: NodeId, input: Input) {
        let sent = self.execution.step(node, input);
        self.send(node, sent);
    }

    /// Sends a step's messages one by one, since a fault can start between any two.
    fn send(&mut self, node: NodeId, messages: Range<usize>) {
        // Each request, and the work after each decision, gets its own retries.
        if self
            .execution
            .trace()
            .steps
            .last()
            .is_some_and(|step| step.kind == Kind::Request || !step.decisions.is_empty())
        {
            self.alarms[index(node)].renew_retries();
        }
        self.count_action(node);
        for message in messages {
            if self.execution.condition(node) == Condition::Down {
                return self.execution.unsend(message);
            }
            let to = self.execution.trace().messages[message].to;
            if let Some(liar) = self.story.liars.iter().find(|liar| liar.node == node && liar.deceives.contains(to)) {
                self.execution.forge(message, liar.says);
            }
            self.transmit(message);
            self.count_action(node);
        }
    }

    fn count_action(&mut self, node: NodeId) {
        for (_, left, _) in self.countdowns.iter_mut().filter(|(subject, ..)| *subject == node) {
            *left -= 1;
        }
        while let Some(at) = self.countdowns.iter().position(|&(_, left, _)| left == 0) {
            let (_, _, fault) = self.countdowns.remove(at);
            self.start_fault(fault);
        }
    }

    fn transmit(&mut self, message: usize) {
        let envelope = &self.execution.trace().messages[message];
        let (from, to) = (envelope.from, envelope.to);
        match self.execution.condition(from) {
            _ if envelope.fate != Fate::InFlight => return,
            Condition::Paused => return self.held.push((from, Event::Transmit(message))),
            Condition::Down => return self.execution.lose(message),
            Condition::Up => {}
        }

        let (clock, now) = (self.clock, self.now);
        let is_possible = |treatment| !matches!(treatment, Treatment::DeliverAt(time) if clock.micros(time) < now);
        let treatment = self.script.treat(envelope, &is_possible);
        let transit = match treatment {
            None => self.transit_time(from, to),
            Some(Treatment::Delay(extra)) => self.transit_time(from, to).map(|time| time + clock.micros(extra)),
            Some(Treatment::DeliverAt(time)) => Some(clock.micros(time) - now),
            Some(Treatment::Drop) => None,
        };

        let Some(transit) = transit else { return self.execution.lose(message) };
        if treatment.is_some() {
            self.execution.mark_rescheduled(message);
        }
        self.schedule_in(transit, Event::Deliver(message));
    }

    /// How long the network takes for a message, or `None` if it loses the message.
    fn transit_time(&mut self, from: NodeId, to: NodeId) -> Option<Micros> {
        if !self.faults.connected(from, to) || self.rng.next_u64() % 100 < self.faults.loss_percent().into() {
            return None;
        }
        let jitter = self.rng.next_u64() % (self.clock.micros(self.story.timing.jitter) + 1);
        Some(self.clock.latency(from, to) + jitter)
    }

    fn start_fault(&mut self, at: usize) {
        let fault = self.story.faults[at];
        if let Some(duration) = fault.lasts {
            self.schedule(duration, Event::EndFault(at));
        }
        self.start(fault.kind);
    }

    fn start(&mut self, fault: FaultKind) {
        self.faults.start(fault, self.now);
        match fault {
            FaultKind::Crash(node) | FaultKind::Pause(node) => self.update_condition(node),
            FaultKind::Partition(side) => self.execution.note_partition(side),
            FaultKind::Loss { percent } => {
                self.execution.note(Kind::Fault, format!("{percent} % of messages get lost"));
            }
        }
        self.look_again(self.story.timing.timeout);
    }

    fn end(&mut self, fault: FaultKind) {
        if !self.faults.end(fault, self.now) {
            return;
        }
        match fault {
            FaultKind::Crash(node) | FaultKind::Pause(node) => self.update_condition(node),
            FaultKind::Partition(_) => self.execution.note(Kind::Repair, "the partition heals".to_owned()),
            FaultKind::Loss { .. } => self.execution.note(Kind::Repair, "the losses end".to_owned()),
        }
        self.alarms.iter_mut().for_each(Alarm::renew_retries);
        self.look_again(Delays::ONE);
    }

    /// Brings `node` into the condition that the faults in force demand.
    fn update_condition(&mut self, node: NodeId) {
        match (self.execution.condition(node), self.faults.condition(node)) {
            (before, after) if before == after => return,
            (Condition::Down, Condition::Up) => {
                self.step(node, Input::Restart);
                for at in self.asked.iter().filter(|(_, asked)| **asked == node).map(|(&at, _)| at).collect::<Vec<_>>()
                {
                    self.schedule(Delays(0), Event::Reconnect(at));
                }
            }
            // A paused node cannot start. It restarts when the pause ends.
            (Condition::Down, _) => return,
            (_, after) => self.execution.set_condition(node, after),
        }
        for (_, event) in self.held.extract_if(.., |(waits_for, _)| *waits_for == node).collect::<Vec<_>>() {
            self.schedule(Delays(0), event);
        }
    }

    /// Lets the failure detectors and the players notice a change.
    fn look_again(&mut self, after: Delays) {
        for (node, peer) in self.faults.pairs() {
            self.schedule(after, Event::Detect(node, peer));
        }
        for at in 0..self.story.requests.len() {
            self.schedule(after, Event::Failover(at));
        }
    }

    /// An edit that does not fit the run, such as one from an outdated link, has no effect.
    fn apply(&mut self, action: Action) {
        let first = self.execution.trace().steps.len();
        let exists = |node: NodeId| self.execution.nodes().iter().any(|known| known == node);
        match action {
            Action::Kill(node) if exists(node) && self.execution.condition(node) != Condition::Down => {
                self.start(FaultKind::Crash(node));
            }
            Action::Restart(node) => self.end(FaultKind::Crash(node)),
            Action::Drop(message) => {
                if let Some(envelope) =
                    self.execution.trace().messages.get(message).filter(|it| it.fate == Fate::InFlight)
                {
                    let text = format!("the network drops '{}' to {}", envelope.label, envelope.to);
                    self.execution.note(Kind::Fault, text);
                    self.execution.lose(message);
                }
            }
            Action::Kill(_) => {}
        }
        self.execution.mark_by_hand(first);
    }

    /// The report, as if no node had failed: [`Self::run`] finds out whether the run is blocked.
    fn report(&self, protocol: &'static Entry, cut_off: bool) -> Report {
        let (decisions, trace) = (self.execution.decisions(), self.execution.trace());
        let (decided, diverged) = (self.has_decided(), self.execution.has_diverged());
        let waiting = self.execution.snapshot().with_status(Status::Waiting);
        let retrying = |node| matches!(self.execution.state(node).timer, Some(Timer::Retry { .. }));
        let outcome = match () {
            () if diverged => Outcome::Diverge,
            () if decided => Outcome::Decide,
            () if cut_off && !self.alarms.iter().any(Alarm::keeps_retrying) => Outcome::Unfinished,
            () if self.story.timing.retries > 0 && waiting.iter().any(retrying) => Outcome::Livelock,
            () => Outcome::Deadlock,
        };
        let first = decisions.iter().find(|it| !matches!(it.decision, Decision::Abort(_))).or(decisions.first());
        let first = first.filter(|_| decided);
        let asked = self.story.requests.iter().map(|request| self.clock.micros(request.at)).min().unwrap_or(0);
        let time = first.filter(|_| self.timed).map(|first| self.times[first.step].saturating_sub(asked));
        let last = decisions.iter().map(|it| it.depth).max().filter(|_| decided);
        Report {
            protocol: protocol.name,
            nodes: trace.initial.len(),
            outcome,
            expected: self.story.expects(protocol),
            decided,
            agreement: !diverged,
            blocked: false,
            cut_off,
            winner: first.map(|first| first.decision.winner()),
            delays: first.map_or(self.execution.depth(), |first| first.depth),
            delays_to_all: last.unwrap_or(self.execution.depth()),
            messages: trace.messages.len(),
            syncs: trace.steps.iter().filter(|step| step.synced).count(),
            time_ms: time.map(|micros| (Duration::from_micros(micros).as_secs_f64() * 1e6).round() / 1e3),
            after: None,
            sweep: None,
        }
    }
}
