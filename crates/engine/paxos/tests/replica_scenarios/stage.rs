//! A stage for plays: nodes n1, n2, ... that follow a script, a network that is stepped by hand, and a transcript.
//!
//! A play is a text. Lines that begin with `>` are stage directions, lines that begin with `#` are comments, and all
//! other lines are what must happen:
//!
//! ```text
//! > n1 campaign                      n1 sends pre-votes, which are now in flight
//! > deliver n1 -> n2                 those to n2 arrive; n2's answers are in flight
//! n1 -> n2 pre-vote 1.n1
//! ```
//!
//! | direction | meaning |
//! |---|---|
//! | `n1 campaign`, `retry`, `flush`, `resign`, `checkpoint` | the calls of an embedder (`flush` tells the watermark) |
//! | `n1 propose A B` | n1 proposes these values, one batch each |
//! | `n1 read` | n1 begins a linearizable read and asks for its confirmation |
//! | `n1 forget n2` | n1 has noticed that n2 restarted |
//! | `n1 stop n1 n2 + n3` | n1 proposes the next configuration: voters, and standbys after the `+` |
//! | `n1 trim` | n1's log forgets everything that its checkpoint holds |
//! | `n3 installs` | the snapshot that n3 wanted is in place |
//! | `n1 transfer n2` | n1 hands its leadership over to n2 |
//! | `n2 protects`, `n2 lets go` | n2 has promised the leader it follows to join no other; the promise has ended |
//! | `n2 hears the release of 1.n1` | n1 has told n2 that it no longer leads under this ballot |
//! | `n1 healthy`, `n1 unhealthy` | whether other nodes hear n1 and see that it hears a quorum (at first no node is healthy) |
//! | `n1 stall`, `n1 sync` | n1's disk stalls; everything written becomes durable (without a stall, writes are durable at once) |
//! | `n1 crash`, `n1 restart`, `n1 wipe` | n1 stops, comes back, loses its whole disk (which must never happen) |
//! | `n1 elected by n2 n3` | n1 campaigns, and phase 1 reaches only these voters; phase 2 is in flight |
//! | `n1 is elected` | n1 campaigns, and everything is delivered without being shown |
//! | `deliver`, `lose`, `repeat` `[n1 -> n2] [KIND]` | messages in flight this way (`*`: any) arrive, are lost, or may arrive twice |
//! | `delay`, `reverse` `[n1 -> n2] [KIND]` | messages in flight this way are held up, or their order is reversed |
//! | `deliver` alone | all messages arrive, and the answers to them, until nothing is in flight |
//! | `release` | the messages that were held up are in flight again |
//! | `cut n3`, `cut n1 n2`, `mend` | everything sent to and from n3, or between n1 and n2, is lost; `mend` ends that |
//! | `quietly ...` | the same without showing messages |
//!
//! The stage sees all disks: a line that begins with `!` reports that agreement is broken.

use crate::{
    machine::{Event, Loss, Machine},
    observer::Observer,
    transcript,
};
use bytes::Bytes;
use paxos::{Ballot, Configuration, Liveness, Message, NodeId, QuorumSystem, Value};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
};

struct InFlight {
    from: NodeId,
    to: NodeId,
    /// The configuration that the sender is in.
    configuration: u64,
    message: Message,
}

/// The messages in flight that a direction is about.
struct Way<'a> {
    from: Option<NodeId>,
    to: Option<NodeId>,
    kind: Option<&'a str>,
}

/// What one node knows of the others, and what it has promised.
struct Seen<'a> {
    healthy: &'a BTreeSet<NodeId>,
    protects: bool,
}

impl Liveness for Seen<'_> {
    fn healthy(&self, node: NodeId, _: &QuorumSystem) -> bool {
        self.healthy.contains(&node)
    }

    fn protects(&self, _: Ballot, following: bool) -> bool {
        self.protects && following
    }

    fn leave(&mut self, _: Ballot) {
        assert!(!self.protects, "who protects its leader does not leave it");
    }
}

#[derive(Default)]
pub struct Stage {
    machines: BTreeMap<NodeId, Machine>,
    leading: BTreeSet<NodeId>,
    healthy: BTreeSet<NodeId>,
    lease_grants: BTreeSet<NodeId>,
    stalled: BTreeSet<NodeId>,
    cut: BTreeSet<(NodeId, NodeId)>,
    /// For each node that wants a snapshot, the node that is to give it.
    snapshots: BTreeMap<NodeId, NodeId>,
    flying: Vec<InFlight>,
    late: Vec<InFlight>,
    observer: Observer,
    quiet: bool,
    transcript: String,
}

/// More than half of `nodes` are a quorum.
pub fn majority_of(nodes: u32) -> Stage {
    Stage::new(&QuorumSystem::majority((1..=nodes).map(NodeId)).expect("majorities always meet"))
}

/// Three of five nodes vote at first.
pub fn three_of_five() -> Stage {
    let quorum = QuorumSystem::majority((1..=3).map(NodeId)).expect("majorities always meet");
    let mut stage = Stage::new(&quorum);
    stage.machines.extend((4..=5).map(|node| (NodeId(node), Machine::new(NodeId(node), quorum.clone()))));
    stage
}

/// Weights 2, 1, 1, 1, of which 3 are a quorum.
pub fn weight_two_for_n1_of_four() -> Stage {
    let weights = [(NodeId(1), 2), (NodeId(2), 1), (NodeId(3), 1), (NodeId(4), 1)];
    Stage::new(&QuorumSystem::weighted(weights, 3).expect("3 + 3 > 5"))
}

/// Any four promise, any two choose.
pub fn four_to_prepare_and_two_to_accept_of_five() -> Stage {
    Stage::new(&QuorumSystem::flexible((1..=5).map(NodeId), 4, 2).expect("4 + 2 > 5"))
}

impl Stage {
    fn new(quorum: &QuorumSystem) -> Self {
        Self {
            machines: quorum.voters().iter().map(|&node| (node, Machine::new(node, quorum.clone()))).collect(),
            observer: Observer::new(quorum.clone()),
            ..Self::default()
        }
    }

    /// Follows the directions of `script` and compares what happens with the rest of it. Built with `REWRITE_PLAYS`
    /// set in the environment, it writes what happens into the play at `path` instead, for a human to read.
    #[track_caller]
    pub fn perform(mut self, script: &str, path: &str) {
        let mut told = String::new();
        for line in script.lines() {
            let is_direction = line.starts_with('>');
            if is_direction || line.is_empty() || line.starts_with('#') {
                let _ = writeln!(told, "{line}");
            }
            if let Some(direction) = line.strip_prefix('>') {
                self.transcript.clear();
                let words: Vec<&str> = direction.split_whitespace().collect();
                self.direct(&words);
                told.push_str(&self.transcript);
            }
        }
        if option_env!("REWRITE_PLAYS").is_some() {
            #[expect(clippy::disallowed_methods, reason = "rewrites the expected transcript on request")]
            std::fs::write(path, told).expect("the play can be written");
            return;
        }
        let lines = |text: &str| text.lines().filter(|line| !line.is_empty()).map(str::to_owned).collect::<Vec<_>>();
        assert!(lines(&told) == lines(script), "the play went otherwise:\n\n{told}\nexpected:\n\n{script}");
    }

    fn direct(&mut self, words: &[&str]) {
        match words {
            ["quietly", rest @ ..] => {
                self.quiet = true;
                self.direct(rest);
                self.quiet = false;
            }
            ["deliver"] => self.deliver_everything(),
            ["deliver", way @ ..] => {
                for letter in self.take(&parse_way(way)) {
                    self.arrive(letter);
                }
            }
            ["repeat", way @ ..] => {
                for InFlight { from, to, configuration, message } in self.take(&parse_way(way)) {
                    self.flying.push(InFlight { from, to, configuration, message: message.clone() });
                    self.arrive(InFlight { from, to, configuration, message });
                }
            }
            ["lose", way @ ..] => {
                let chosen = self.take(&parse_way(way));
                assert!(!chosen.is_empty(), "nothing to lose: {}", words.join(" "));
                for InFlight { from, to, message, .. } in chosen {
                    self.tell_message(&format!("{from} -> {to} {} (lost)", transcript::message(&message)));
                }
            }
            ["delay", way @ ..] => {
                let chosen = self.take(&parse_way(way));
                assert!(!chosen.is_empty(), "nothing to delay: {}", words.join(" "));
                self.late.extend(chosen);
            }
            ["reverse", way @ ..] => {
                let mut chosen = self.take(&parse_way(way));
                chosen.reverse();
                self.flying.extend(chosen);
            }
            ["release"] => self.flying.append(&mut self.late),
            ["mend"] => self.cut.clear(),
            ["cut", one] => {
                let (one, all) = (parse(one), self.machines.keys().copied().collect::<Vec<_>>());
                self.cut.extend(all.iter().flat_map(|&other| [(one, other), (other, one)]));
            }
            ["cut", one, other] => self.cut.extend([(parse(one), parse(other)), (parse(other), parse(one))]),
            [node, action @ ..] => self.act(parse(node), action),
            [] => panic!("an empty direction"),
        }
    }

    fn act(&mut self, node: NodeId, action: &[&str]) {
        let known = self.observer.shown();
        let machine = self.machines.get_mut(&node).expect("on stage");
        match action {
            ["protects"] => drop(self.lease_grants.insert(node)),
            ["lets", "go"] => drop(self.lease_grants.remove(&node)),
            ["healthy"] => drop(self.healthy.insert(node)),
            ["unhealthy"] => drop(self.healthy.remove(&node)),
            ["stall"] => drop(self.stalled.insert(node)),
            ["sync"] => drop(self.stalled.remove(&node)),
            ["crash"] => {
                let lost: Vec<String> = machine.unsynced().map(transcript::record).collect();
                machine.crash(Loss::Unsynced { kept: 0 });
                self.leading.remove(&node);
                self.stalled.remove(&node);
                for record in lost {
                    self.tell(&format!("{node} loses {record}"));
                }
            }
            ["wipe"] => {
                machine.crash(Loss::Everything);
                self.leading.remove(&node);
            }
            ["restart"] => machine.restart(),
            ["trim"] => machine.trim(),
            ["installs"] => {
                let from = self.snapshots.remove(&node).expect("it wants a snapshot");
                let snapshot = self.machines[&from].snapshot();
                self.machines.get_mut(&node).expect("on stage").install(from, snapshot);
            }
            ["checkpoint"] => machine.take_checkpoint(),
            ["read"] => {
                let line = match machine.read(known) {
                    Some(ticket) => format!("{node} reads in round {}, at {} or later", ticket.round, ticket.index),
                    None => format!("{node} does not lead"),
                };
                self.tell(&line);
            }
            ["elected", "by", voters @ ..] => {
                self.act(node, &["campaign"]);
                for kind in ["pre-vote", "pre-voted", "prepare", "promise"] {
                    let quiet = self.quiet;
                    self.quiet |= kind.starts_with("pre-vote");
                    let letters = self.take(&Way { from: None, to: None, kind: Some(kind) });
                    let ours = |letter: &InFlight| {
                        voters.iter().any(|voter| letter.to == parse(voter) || letter.from == parse(voter))
                            && (letter.from == node || letter.to == node)
                    };
                    letters.into_iter().filter(ours).for_each(|letter| self.arrive(letter));
                    self.quiet = quiet;
                }
                return;
            }
            ["is", "elected"] => {
                self.quiet = true;
                self.act(node, &["campaign"]);
                self.deliver_everything();
                self.act(node, &["flush"]);
                self.deliver_everything();
                self.quiet = false;
                return;
            }
            _ => {
                let replica = machine.replica_mut().expect("it is up");
                match action {
                    ["campaign"] => {
                        let protects = self.lease_grants.contains(&node);
                        replica.campaign(&mut Seen { healthy: &self.healthy, protects });
                    }
                    ["transfer", to] => {
                        if let Err(error) = replica.transfer(parse(to)) {
                            self.tell(&format!("{node} does not hand over to {to}: {error}"));
                        }
                    }
                    ["stop", members @ ..] => {
                        let mut parts = members.split(|word| *word == "+");
                        let voters = parts.next().unwrap_or_default().iter().map(|name| parse(name));
                        let standbys = parts.next().unwrap_or_default().iter().map(|name| parse(name)).collect();
                        let quorum = QuorumSystem::majority(voters).expect("majorities always meet");
                        let next = Configuration { standbys, ..Configuration::first(quorum) };
                        if let Err(error) = replica.propose_reconfiguration(next) {
                            self.tell(&format!("{node} does not stop: {error}"));
                        }
                    }
                    ["hears", "the", "release", "of", ballot] => replica.handle_release(parse_ballot(ballot)),
                    ["retry"] => replica.handle_retry(&|_| true),
                    ["flush"] => replica.flush_watermark(&|_| true),
                    ["resign"] => drop(replica.resign().expect("it leads")),
                    ["forget", other] => _ = replica.forget_leader(parse(other)),
                    ["propose", values @ ..] => {
                        for value in values {
                            let value = Value::Command(Bytes::copy_from_slice(value.as_bytes()));
                            if replica.propose(value).is_err() {
                                let _ = writeln!(self.transcript, "{node} cannot propose anything now");
                                break;
                            }
                        }
                    }
                    _ => panic!("nobody understands the direction: {node} {}", action.join(" ")),
                }
            }
        }
        self.settle(node);
    }

    fn deliver_everything(&mut self) {
        for _ in 0..1_000 {
            if self.flying.is_empty() {
                return;
            }
            let letter = self.flying.remove(0);
            self.arrive(letter);
        }
        panic!("they never stop talking");
    }

    /// Takes the messages that go this way out of flight.
    fn take(&mut self, way: &Way<'_>) -> Vec<InFlight> {
        let goes_this_way = |letter: &mut InFlight| {
            way.from.is_none_or(|from| from == letter.from)
                && way.to.is_none_or(|to| to == letter.to)
                && way.kind.is_none_or(|kind| transcript::message(&letter.message).split(' ').next() == Some(kind))
        };
        self.flying.extract_if(.., goes_this_way).collect()
    }

    fn arrive(&mut self, InFlight { from, to, configuration, message }: InFlight) {
        let shown = transcript::message(&message);
        let Some(replica) = self.machines.get_mut(&to).and_then(Machine::replica_mut) else {
            return self.tell_message(&format!("{from} -> {to} {shown} (lost: {to} is down)"));
        };
        let mut seen = Seen { healthy: &self.healthy, protects: self.lease_grants.contains(&to) };
        replica.handle_message(from, configuration, message, &mut seen);

        self.tell_message(&format!("{from} -> {to} {shown}"));
        self.settle(to);
    }

    /// Carries out the consequences of the last step of `node`, disk writes included unless its disk stalls.
    fn settle(&mut self, node: NodeId) {
        let events = self.machines.get_mut(&node).expect("on stage").settle();
        self.happened(node, events);
        while !self.stalled.contains(&node) && self.machines[&node].is_writing() {
            let (records, events) = self.machines.get_mut(&node).expect("on stage").sync(usize::MAX);
            for record in &records {
                let result = self.observer.durable(node, record);
                self.assert_safe(result);
            }
            self.happened(node, events);
        }
        let Some(replica) = self.machines[&node].replica() else { return };
        let (leads, promised, chosen) = (replica.is_leader(), replica.promised(), replica.chosen());
        let result = self.observer.says_chosen(node, chosen);
        self.assert_safe(result);
        if leads && self.leading.insert(node) {
            self.tell(&format!("{node} leads {promised}"));
        } else if !leads && self.leading.remove(&node) {
            self.tell(&format!("{node} leads no more"));
        }
    }

    fn happened(&mut self, node: NodeId, events: Vec<Event>) {
        for event in events {
            match event {
                Event::WantSnapshot { from } => {
                    self.tell(&format!("{node} wants a snapshot of {from}'s"));
                    self.snapshots.insert(node, from);
                }
                Event::Sent { to, configuration, message } => {
                    let result = self.observer.sent(&message);
                    self.assert_safe(result);
                    if !self.cut.contains(&(node, to)) {
                        self.flying.push(InFlight { from: node, to, configuration, message });
                    }
                }
                Event::Applied { slot, value } => {
                    self.tell(&format!("{node} applies {slot}={}", transcript::value(&value)));
                    let result = self.observer.applied(node, slot, &value);
                    self.assert_safe(result);
                }
                Event::Answered { ticket, shown } => {
                    self.tell(&format!("{node} answers the read of round {}", ticket.round));
                    self.assert_safe(Observer::answered(node, ticket.index, shown));
                }
                Event::LogRead(read) => {
                    self.tell_message(&format!("{node} reads its log after {} for {}", read.after, read.to));
                    let machine = self.machines.get_mut(&node).expect("on stage");
                    machine.hand_log_read(read);
                    let events = machine.settle();
                    self.happened(node, events);
                }
            }
        }
    }

    fn assert_safe(&mut self, result: Result<(), crate::observer::Violation>) {
        if let Err(violation) = result {
            self.tell(&format!("! {violation}"));
        }
    }

    fn tell(&mut self, line: &str) {
        let _ = writeln!(self.transcript, "{line}");
    }

    fn tell_message(&mut self, line: &str) {
        if !self.quiet {
            self.tell(line);
        }
    }
}

fn parse(name: &str) -> NodeId {
    name.parse().expect("a name such as n1")
}

fn parse_ballot(text: &str) -> Ballot {
    let (configuration, rest) = text.split_once(':').unwrap_or(("0", text));
    let (round, node) = rest.split_once('.').expect("a ballot such as 1.n1 or 2:1.n1");
    let first = Ballot::ZERO.next_in(configuration.parse().expect("a number"), parse(node));
    Ballot { round: first.round - 1 + round.parse::<u64>().expect("a round"), ..first }
}

fn parse_way<'a>(words: &[&'a str]) -> Way<'a> {
    let (from, to, kind) = match *words {
        [from, "->", to] => (from, to, None),
        [from, "->", to, kind] => (from, to, Some(kind)),
        _ => panic!("not a way: {}", words.join(" ")),
    };
    let end = |name: &str| (name != "*").then(|| parse(name));
    Way { from: end(from), to: end(to), kind }
}
