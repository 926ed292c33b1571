//! Whole clusters of replicas under a random schedule, with every fault that may happen to them: messages are lost,
//! repeated, reordered and late, nodes crash and lose what was not durable, and several nodes lead at once. After every
//! step the [`Observer`] compares what the replicas say with what their disks hold. Then the faults end, and the
//! replicas must arrive at the same log, with everything in it that was ever shown.
//!
//! Each seed draws its own weights (swarm testing; Groce and others 2012), so that nodes crash all the time in some
//! runs and never in others. Each seed also draws its own kind of cluster.

use crate::{
    fuzz_events::{FuzzEvent, Seen, WEIGHTS},
    injected_bugs::InjectedBug,
    machine::{Event, LogRead, Loss, Machine},
    observer::{Observer, Violation},
    random::Random,
    transcript,
};
use bytes::Bytes;
use paxos::{Ballot, Configuration, Message, NodeId, QuorumSystem, Slot, Value};
use std::{collections::BTreeSet, fmt::Write as _};

/// The most messages in flight at once; any others are lost.
const FLYING: usize = 48;

/// One run.
#[derive(Default)]
pub struct Fuzzer {
    machines: Vec<Machine>,
    flying: Vec<(NodeId, NodeId, u64, Message)>,
    /// Each node that wants a snapshot, and the node that is to give it.
    wanted: Vec<(NodeId, NodeId)>,
    reading: Vec<(NodeId, LogRead)>,
    leading: BTreeSet<NodeId>,
    /// Messages to and from these nodes arrive later, if at all.
    isolated: BTreeSet<NodeId>,
    observer: Observer,
    random: Random,
    bug: InjectedBug,
    weights: Vec<(FuzzEvent, u32)>,
    proposed: u64,
    seen: Seen,
    /// A record of everything that happened, if wanted.
    record: Option<String>,
}

impl Fuzzer {
    pub fn new(seed: u64, bug: InjectedBug) -> Self {
        let mut random = Random::new(seed);
        let nodes = |count: u32| (1..=count).map(NodeId);
        let quorum = match random.below(8) {
            0 => QuorumSystem::majority(nodes(5)),
            1 => QuorumSystem::flexible(nodes(4), 3, 2),
            2 => QuorumSystem::weighted([(NodeId(1), 2), (NodeId(2), 1), (NodeId(3), 1), (NodeId(4), 1)], 3),
            _ => QuorumSystem::majority(nodes(3)),
        };
        let quorum = quorum.expect("each of them meets");
        // Some clusters have nodes that do not vote at first.
        let count = quorum.voters().len().max(if random.below(3) == 0 { 5 } else { 0 });
        let mut machines: Vec<Machine> =
            (0..count).map(node).map(|node| Machine::new(node, bug.quorum_at(node, &quorum))).collect();
        if bug == InjectedBug::AnswersBeforeDurable {
            machines.iter_mut().for_each(Machine::answer_early);
        }
        let weights = WEIGHTS.iter().map(|(what, weights)| (*what, weights[random.below(4)])).collect();
        Self { machines, observer: Observer::new(quorum), random, bug, weights, ..Self::default() }
    }

    /// The same run, which also records everything that happens.
    pub fn recorded(seed: u64, bug: InjectedBug) -> Self {
        Self { record: Some(String::new()), ..Self::new(seed, bug) }
    }

    pub fn into_record(self) -> String {
        self.record.unwrap_or_default()
    }

    /// Runs `steps` steps with faults.
    pub fn blow(&mut self, steps: u64) -> Result<(), Violation> {
        (0..steps).try_for_each(|_| {
            self.seen.steps += 1;
            self.step()
        })
    }

    /// Runs without faults until all replicas have the same log, with the last proposal in it. Returns what was seen.
    pub fn clear_up(&mut self) -> Result<Seen, Violation> {
        self.weights = vec![(FuzzEvent::Deliver, 1)];
        self.flying.clear();
        self.reading.clear();
        self.isolated.clear();
        for index in 0..self.machines.len() {
            if self.machines[index].replica().is_none() {
                self.machines[index].restart();
                self.settle(index)?;
            }
        }
        let shown = self.observer.shown();
        let mut last: Option<(Ballot, Slot)> = None;
        for round in 0..60 {
            self.calm()?;
            let leads = |machine: &Machine| machine.replica().filter(|r| r.is_leader()).map(paxos::Replica::promised);
            let elections =
                self.machines.iter().enumerate().filter_map(|(index, machine)| Some((leads(machine)?, index)));
            match (elections.max(), last) {
                (None, _) => {
                    let members = self.members();
                    let index = members[round % members.len()];
                    self.note(|| format!("calm: n{} campaigns", index + 1));
                    self.with(index, |replica| replica.campaign(&mut paxos::liveness::nobody))?;
                }
                (Some((ballot, _)), Some((proposed, slot))) if proposed == ballot => {
                    if self.members().iter().all(|index| self.machines[*index].applied() >= slot) {
                        assert!(slot > shown, "what was shown, up to {shown}, is no longer there");
                        self.seen.chosen = self.observer.prefix().0;
                        self.seen.stops = self.observer.configurations() as u64 - 1;
                        return Ok(self.seen);
                    }
                }
                (Some((ballot, index)), _) => last = self.propose(index)?.map(|slot| (ballot, slot)),
            }
            for index in 0..self.machines.len() {
                self.with(index, |replica| {
                    replica.handle_retry(&|_| true);
                    replica.flush_watermark(&|_| true);
                })?;
            }
        }
        panic!("no convergence without faults");
    }

    /// The members, according to the last configuration that any replica knows.
    fn members(&self) -> Vec<usize> {
        let known = self.machines.iter().filter_map(|machine| Some(machine.replica()?.configuration()));
        let last = known.max_by_key(|configuration| configuration.number);
        last.map_or_else(Vec::new, |last| last.members().map(|member| member.0 as usize - 1).collect())
    }

    /// Delivers and syncs everything.
    fn calm(&mut self) -> Result<(), Violation> {
        for _ in 0..10_000 {
            for index in 0..self.machines.len() {
                if self.machines[index].is_writing() {
                    self.sync(index, usize::MAX)?;
                }
            }
            if let Some((node, read)) = self.reading.pop() {
                self.hand(node, read)?;
            } else if let Some((to, from)) = self.wanted.pop() {
                self.install(to, from)?;
            } else if self.flying.is_empty() {
                return Ok(());
            } else {
                self.deliver(0, false)?;
            }
        }
        panic!("they never stop talking");
    }

    fn step(&mut self) -> Result<(), Violation> {
        let total: u32 = self.weights.iter().map(|(_, weight)| weight).sum();
        let mut drawn = self.random.below(total as usize);
        let what = self.weights.iter().find_map(|&(what, weight)| {
            let hit = drawn < weight as usize;
            drawn = drawn.wrapping_sub(weight as usize);
            hit.then_some(what)
        });
        let what = what.expect("the weights sum to the total");
        let index = match what {
            // Only a leader can do these.
            FuzzEvent::Propose
            | FuzzEvent::Read
            | FuzzEvent::Resign
            | FuzzEvent::Flush
            | FuzzEvent::Stop
            | FuzzEvent::Transfer
                if !self.leading.is_empty() =>
            {
                let at = self.random.below(self.leading.len());
                self.leading.iter().nth(at).map_or(0, |node| node.0 as usize - 1)
            }
            _ => self.random.below(self.machines.len()),
        };
        let up = self.machines[index].replica().is_some();
        match what {
            FuzzEvent::Deliver if !self.flying.is_empty() => {
                // Half of the time messages arrive in order, so that long runs of them get through.
                let at = if self.random.below(2) == 0 { 0 } else { self.random.below(self.flying.len()) };
                self.passing(at).map_or(Ok(()), |at| self.deliver(at, false))
            }
            FuzzEvent::Repeat if !self.flying.is_empty() => {
                let at = self.random.below(self.flying.len());
                self.passing(at).map_or(Ok(()), |at| self.deliver(at, true))
            }
            FuzzEvent::Isolate => {
                self.note(|| format!("n{} is cut off", index + 1));
                self.isolated.insert(node(index));
                Ok(())
            }
            FuzzEvent::Mend => {
                if self.isolated.remove(&node(index)) {
                    self.note(|| format!("n{} is heard again", index + 1));
                }
                Ok(())
            }
            FuzzEvent::Lose if !self.flying.is_empty() => {
                let at = self.random.below(self.flying.len());
                let (from, to, _, message) = self.flying.remove(at);
                self.note(|| format!("{from} -> {to} {} (lost)", transcript::message(&message)));
                Ok(())
            }
            FuzzEvent::Sync if up && self.machines[index].is_writing() => {
                let count = 1 + self.random.below(4);
                self.sync(index, count)
            }
            FuzzEvent::Campaign if up => {
                self.note(|| format!("n{} campaigns", index + 1));
                self.with(index, |replica| replica.campaign(&mut paxos::liveness::nobody))
            }
            FuzzEvent::Propose if up => self.propose(index).map(drop),
            FuzzEvent::Retry if up => self.with(index, |replica| replica.handle_retry(&|_| true)),
            FuzzEvent::Flush if up => self.with(index, |replica| replica.flush_watermark(&|_| true)),
            FuzzEvent::Crash if up => {
                self.seen.crashes += 1;
                self.note(|| format!("n{} crashes", index + 1));
                let loss = match self.bug {
                    InjectedBug::Amnesia => Loss::Everything,
                    InjectedBug::ForgottenPromises => Loss::Promises,
                    InjectedBug::HolesOnDisk => Loss::Holes { kept: self.random.next() },
                    _ => Loss::Unsynced { kept: self.random.below(3) },
                };
                let node = node(index);
                for record in self.machines[index].crash(loss) {
                    self.observer.durable(node, &record)?;
                }
                self.leading.remove(&node);
                self.reading.retain(|(reader, _)| *reader != node);
                Ok(())
            }
            FuzzEvent::Restart if !up => {
                self.note(|| format!("n{} restarts", index + 1));
                self.machines[index].restart();
                self.settle(index)
            }
            // (A host's checkpoint follows the log's sync.)
            FuzzEvent::Checkpoint if up && !self.machines[index].is_writing() => {
                self.machines[index].take_checkpoint();
                self.settle(index)
            }
            FuzzEvent::Read if up => {
                let shown = self.observer.shown();
                if self.machines[index].read(shown).is_some() {
                    self.note(|| format!("n{} reads", index + 1));
                }
                self.settle(index)
            }
            FuzzEvent::Resign if up => self.with(index, |replica| _ = replica.resign()),
            FuzzEvent::Forget if up => {
                let other = node(self.random.below(self.machines.len()));
                self.with(index, |replica| _ = replica.forget_leader(other))
            }
            FuzzEvent::Stop if up => self.stop(index),
            FuzzEvent::Transfer if up => {
                let to = node(self.random.below(self.machines.len()));
                let mut done = false;
                self.with(index, |replica| done = replica.transfer(to).is_ok())?;
                self.seen.transfers += u64::from(done);
                Ok(())
            }
            FuzzEvent::Trim if up && !self.machines[index].is_writing() => {
                self.machines[index].trim();
                Ok(())
            }
            FuzzEvent::Install if !self.wanted.is_empty() => {
                let at = self.random.below(self.wanted.len());
                let (to, from) = self.wanted.swap_remove(at);
                self.install(to, from)
            }
            FuzzEvent::ReadLog if !self.reading.is_empty() => {
                let at = self.random.below(self.reading.len());
                let (node, read) = self.reading.swap_remove(at);
                self.hand(node, read)
            }
            _ => Ok(()),
        }
    }

    /// The leader at `index` proposes other voters from among the members, and any node as a standby.
    fn stop(&mut self, index: usize) -> Result<(), Violation> {
        let Some(replica) = self.machines[index].replica() else { return Ok(()) };
        let mut voters: Vec<NodeId> = replica.configuration().members().collect();
        while voters.len() > 1 && self.random.below(3) == 0 {
            let one = self.random.below(voters.len());
            voters.swap_remove(one);
        }
        let standbys = (0..self.machines.len()).map(node).filter(|node| !voters.contains(node));
        let standbys = standbys.filter(|_| self.random.below(2) == 0).collect();
        let quorum = QuorumSystem::majority(voters).expect("majorities always meet");
        let next = Configuration { standbys, ..Configuration::first(quorum) };
        self.note(|| format!("n{} proposes {}", index + 1, transcript::configuration(&next)));
        self.with(index, |replica| _ = replica.propose_reconfiguration(next))
    }

    /// Installs `from`'s checkpoint, as it is now, at `to`.
    fn install(&mut self, to: NodeId, from: NodeId) -> Result<(), Violation> {
        let (index, source) = (to.0 as usize - 1, from.0 as usize - 1);
        let snapshot = self.machines[source].snapshot();
        // (A host's snapshot follows the log's sync, as every checkpoint does.)
        if self.machines[index].is_writing() || self.machines[index].replica().is_none() {
            return Ok(());
        }
        self.seen.snapshots += 1;
        self.note(|| format!("{to} installs {from}'s snapshot at {}", snapshot.0));
        self.machines[index].install(from, snapshot);
        self.settle(index)
    }

    /// The first message in flight from `at` on that reaches its receiver.
    fn passing(&self, at: usize) -> Option<usize> {
        let passes = |(from, to, ..): &(NodeId, NodeId, u64, Message)| {
            !self.isolated.contains(from) && !self.isolated.contains(to)
        };
        self.flying[at..].iter().position(passes).map(|found| at + found)
    }

    fn propose(&mut self, index: usize) -> Result<Option<Slot>, Violation> {
        self.proposed += 1;
        let value = Value::Command(Bytes::from(format!("v{}", self.proposed)));
        let mut slot = None;
        self.with(index, |replica| slot = replica.propose(value).ok())?;
        if let Some(slot) = slot {
            self.note(|| format!("n{} proposes at {slot}", index + 1));
        }
        Ok(slot)
    }

    fn with(&mut self, index: usize, step: impl FnOnce(&mut paxos::Replica)) -> Result<(), Violation> {
        if let Some(replica) = self.machines[index].replica_mut() {
            step(replica);
        }
        self.settle(index)
    }

    fn deliver(&mut self, at: usize, again: bool) -> Result<(), Violation> {
        let (from, to, configuration, message) = if again { self.flying[at].clone() } else { self.flying.remove(at) };
        let index = to.0 as usize - 1;
        self.note(|| format!("{from} -> {to} {}", transcript::message(&message)));
        let healthy = self.random.below(4) == 0;
        let Some(replica) = self.machines[index].replica_mut() else { return Ok(()) };
        self.seen.learns += u64::from(matches!(message, Message::Learn { .. }));
        self.seen.gaps += u64::from(matches!(message, Message::Ack { gap: true, .. }));
        let (from, message) = self.bug.forge(from, message, replica);
        let own = replica.configuration().number;
        let configuration = if self.bug == InjectedBug::AnyConfiguration { own } else { configuration };
        replica.handle_message(from, configuration, message, &mut |_: NodeId, _: &paxos::QuorumSystem| healthy);
        if self.bug == InjectedBug::PretendsDurable {
            let events = self.machines[index].pretend_synced();
            self.happened(index, events)?;
        }
        self.settle(index)
    }

    fn hand(&mut self, node: NodeId, mut read: LogRead) -> Result<(), Violation> {
        self.seen.log_reads += 1;
        self.note(|| format!("{node} has read its log after {} for {}", read.after, read.to));
        if self.bug == InjectedBug::LogReadBeyondChosen {
            read.through = Slot(u64::MAX);
        }
        let index = node.0 as usize - 1;
        self.machines[index].hand_log_read(read);
        self.settle(index)
    }

    fn sync(&mut self, index: usize, count: usize) -> Result<(), Violation> {
        let (records, events) = self.machines[index].sync(count);
        for record in &records {
            self.note(|| format!("n{} has written {}", index + 1, transcript::record(record)));
            self.observer.durable(node(index), record)?;
        }
        self.happened(index, events)?;
        self.settle(index)
    }

    fn settle(&mut self, index: usize) -> Result<(), Violation> {
        let events = self.machines[index].settle();
        self.happened(index, events)?;
        let node = node(index);
        let Some(replica) = self.machines[index].replica() else { return Ok(()) };
        if !replica.is_leader() {
            self.leading.remove(&node);
        } else if self.leading.insert(node) {
            self.seen.elections += 1;
            let ballot = replica.promised();
            self.note(|| format!("{node} leads {ballot}"));
        }
        let chosen = self.machines[index].replica().map_or(Slot::ZERO, paxos::Replica::chosen);
        self.observer.says_chosen(node, chosen)
    }

    fn happened(&mut self, index: usize, events: Vec<Event>) -> Result<(), Violation> {
        let node = node(index);
        for event in events {
            match event {
                Event::WantSnapshot { from } => self.wanted.push((node, from)),
                Event::Sent { to, configuration, message } => {
                    self.observer.sent(&message)?;
                    if self.flying.len() == FLYING {
                        let lost = self.random.below(FLYING);
                        self.flying.remove(lost);
                    }
                    self.flying.push((node, to, configuration, message));
                }
                Event::Applied { slot, value } => {
                    self.note(|| format!("{node} applies {slot}={}", transcript::value(&value)));
                    self.observer.applied(node, slot, &value)?;
                }
                Event::Answered { ticket, shown } => {
                    self.seen.reads += 1;
                    Observer::answered(node, ticket.index, shown)?;
                }
                Event::LogRead(read) => self.reading.push((node, read)),
            }
        }
        Ok(())
    }

    fn note(&mut self, line: impl FnOnce() -> String) {
        if let Some(record) = &mut self.record {
            let _ = writeln!(record, "{}", line());
        }
    }
}

fn node(index: usize) -> NodeId {
    NodeId(u32::try_from(index).expect("few nodes") + 1)
}
