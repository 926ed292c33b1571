//! The event loop that connects machines, network, clients and oracle.
//!
//! Only an [`Event`] from the queue drives a machine, so a seed determines its run. The parts do not know each other; this module and its
//! submodules connect them.
//!
//! | module | what it holds |
//! |---|---|
//! | `driver` | delivers events to nodes and carries out their turns |
//! | `effects` | the effects of a node's turn |
//! | `clients`, `watchers`, `connections` | clients' operations, watches and connections |
//! | `subscribers` | clients' subscriptions |
//! | `cheers`, `sla_reads` | cheers and the nodes' outboxes; reads under SLAs |
//! | `actions` | keyed commands, bans, and the nodes' copies of the access list |
//! | `changes`, `timers`, `channels` | the workloads of a studio's own game, and of channels |
//! | `commons` | the workload in a world with orders, camps, helping and lapses |
//! | `audits` | the auditors' requests and findings |
//! | `tool_calls`, `backups` | the tools' requests; archivers, and the check of their restore points |
//! | `feed` | the history service, and a consumer of its events |
//! | `disaster` | the loss of a majority, and the recovery from it |
//! | `injection` | applies faults and admin requests |
//! | `lifecycle` | boots, crashes, pauses and disk faults |
//! | `rollbacks` | disks restored from an older copy |
//! | `config_edits` | config files edited while a node is down |
//! | `upgrades` | which release a node boots |
//! | `operator` | the simulated operator, who replaces lost disks |
//! | `operator_errors` | empty data directories, divergent policies, intruders, racing orders |
//! | `health_check` | compares health reports with what clients experience |
//! | `advice_check` | compares advice on stopping nodes with what then happens |
//! | `residency` | the check that no replica is created in an excluded region |
//! | `recovery` | the final phase: repair and liveness check |

mod actions;
mod advice_check;
mod audits;
mod backups;
mod changes;
mod channels;
mod cheers;
mod clients;
mod commons;
mod config_edits;
mod connections;
mod disaster;
mod driver;
mod effects;
mod feed;
mod health_check;
mod injection;
mod lifecycle;
mod operator;
mod operator_errors;
mod recovery;
mod residency;
mod rollbacks;
mod sla_reads;
mod subscribers;
mod timers;
mod tool_calls;
mod upgrades;
mod watchers;

pub(crate) use advice_check::AdviceCheck;
pub use changes::answer_of;

use crate::clock::{Clock, MS, Micros, SECOND, Time};
use crate::digest::Digest;
use crate::disk::Disk;
use crate::event_queue::EventQueue;
use crate::fault::Fault;
use crate::interceptor::Interceptor;
use crate::machine::Machine;
use crate::network::{Network, index};
use crate::oracle::{Oracle, PlayerNo};
use crate::plan::Plan;
use crate::player::Player;
use crate::random::Random;
use crate::stats::Stats;
use crate::stopwatch::Stopwatch;
use crate::test_world::FieldPool;
use crate::tools::{CallResult, Tools};
use crate::trace::Trace;
use backups::Backups;
use bytes::Bytes;
use connections::Connections;
use disaster::Salvage;
use health_check::HealthCheck;
use operator::Operator;
use operator_errors::Unmounted;
use paxos::NodeId;
use placement::directory::HOME;
use placement::{ShardId, ShardMap};
use recovery::Recovery;
use shard::ConnId;
use std::collections::BTreeMap;
use std::rc::Rc;
pub use subscribers::Mirror;
use subscribers::Subscribers;
use watchers::Watch;
use wire::peer::Frame;
use wire::{Answer, Request, Welcome};
use world::{Cheer, FieldId};

/// A scheduled event. Those addressed to one process carry its generation, and are dropped if the node has restarted since.
#[derive(Debug)]
pub enum Event {
    /// A frame arrives: sender, receiver, and the number of the connection it was sent on.
    Frame(NodeId, NodeId, u64, Packet),
    /// A node's turn is due.
    Turn(NodeId, u64),
    /// A node's timer fires.
    Tick(NodeId, u64),
    /// The next log job completes.
    LogDone(NodeId, u64),
    /// The next page job completes.
    PageDone(NodeId, u64),
    /// The write of a node's outbox completes.
    OutboxDone(NodeId, u64, Vec<Cheer>),
    /// A client tries to connect.
    Connect(PlayerNo, NodeId),
    /// A node's welcome reaches a client.
    Welcome(PlayerNo, NodeId, ConnId, Box<Welcome>),
    /// A client's connection breaks.
    Disconnect(PlayerNo, NodeId, ConnId),
    /// Requests reach a machine.
    Requests(PlayerNo, NodeId, ConnId, Vec<Request>),
    /// Answers reach a client.
    Answers(PlayerNo, NodeId, ConnId, Vec<Answer>),
    /// A player issues its next operation.
    Act(PlayerNo),
    /// A client's timer fires.
    Wake(PlayerNo),
    /// A tool's or an auditor's request reaches a node.
    Call(NodeId, u64, ConnId, Box<Request>),
    /// A tool's call is answered, or times out.
    CallEnded(u64, Box<CallResult>),
    /// The call of a node's auditor is answered, or times out.
    AuditCallEnded(NodeId, u64, u64, Box<CallResult>),
    /// A fault is injected or repaired.
    Fault(Box<Fault>),
    /// The operator's next round of repairs is due.
    Operate,
    /// The next check whether the cluster has recovered is due.
    CheckRecovery,
    /// The next sample of the nodes' health reports is due.
    SampleHealth,
    /// The next step of the check of advice is due.
    CheckAdvice,
}

/// A frame in transit.
#[derive(Clone, Debug)]
pub enum Packet {
    /// Not encoded, for speed.
    Values(Frame),
    /// Encoded, to exercise the codec.
    Bytes(Bytes),
}

/// A simulated cluster with its network, clients and oracle.
#[derive(Debug)]
pub struct Cluster {
    plan: Plan,
    /// The current shard map, according to the chosen logs.
    map: ShardMap,
    /// The claimable fields, shard by shard.
    pools: Vec<FieldPool>,
    /// The fields that all players contend for.
    hot: Vec<FieldId>,

    now: Time,
    queue: EventQueue<Event>,
    random: Random,

    network: Network,
    /// A scenario's hooks on individual messages.
    interceptor: Interceptor,
    connections: Connections,
    /// The machines, in the order of their nodes.
    machines: Vec<Machine>,
    operator: Operator,
    /// The original machines, while all nodes run on empty data directories.
    unmounted: Option<Unmounted>,
    health_check: HealthCheck,
    advice_check: AdviceCheck,
    players: Vec<Player>,
    watches: Vec<Option<Watch>>,
    subscribers: Subscribers,
    authors: channels::Authors,
    recovery: Recovery,
    tools: Tools,
    backups: Rc<Backups>,
    feed: Option<Rc<feed::FeedService>>,
    salvage: Salvage,
    residency: residency::ResidencyCheck,

    oracle: Oracle,
    stats: Stats,
    /// How often each shard got a new leader.
    elections: BTreeMap<ShardId, u64>,
    stopwatch: Stopwatch,
    trace: Trace,
    digest: Digest,
}

impl Cluster {
    /// Boots all machines and schedules the clients and the fault script.
    pub fn new(plan: Plan, traced: bool) -> Self {
        let mut random = Random::new(plan.seed);
        let founding = plan.founding();
        let map = founding.map().expect("a plan's layout is valid");
        let network = Network::new(plan.network.latency.clone(), plan.network.jitter, plan.network.faults);
        let machines: Vec<Machine> = plan
            .node_ids()
            .zip(plan.clocks.iter().zip(&plan.disks).zip(&plan.settings.tunings))
            .map(|(id, ((&clock, &speed), &tuning))| {
                Machine::new(id, clock, Disk::new(speed), tuning, founding.clone())
            })
            .collect();
        let clock = |random: &mut Random| Clock { began: random.duration(SECOND).0, ..Clock::default() };
        let players: Vec<Player> = (0..plan.workload.players)
            .map(|number| {
                let clock = clock(&mut random);
                Player::new(number, plan.nodes, clock, plan.workload.options.clone(), &mut random)
                    .with_idle_policy(plan.workload.idle_policy)
            })
            .collect();
        let pools = FieldPool::of(&map);
        let hot =
            (0..plan.workload.hot_fields).filter_map(|nth| pools[nth % pools.len()].field(nth / pools.len())).collect();
        let tools = Tools::new(plan.node_ids().collect());
        let mut cluster = Self {
            now: Time::ZERO,
            queue: EventQueue::default(),
            random,
            network,
            interceptor: Interceptor::default(),
            connections: Connections::default(),
            machines,
            operator: Operator::default(),
            unmounted: None,
            health_check: HealthCheck::default(),
            advice_check: AdviceCheck::default(),
            watches: vec![None; players.len()],
            subscribers: Subscribers::default(),
            authors: channels::Authors::default(),
            oracle: Oracle::new(map.clone(), players.iter().map(Player::name).collect(), plan.features.subscriptions),
            players,
            recovery: Recovery::new(&pools),
            backups: Rc::new(Backups::new(tools.environment(), plan.seed)),
            tools,
            salvage: Salvage::default(),
            residency: residency::ResidencyCheck::default(),
            feed: None,
            stats: Stats::default(),
            elections: BTreeMap::new(),
            stopwatch: Stopwatch::default(),
            trace: Trace::new(traced),
            digest: Digest::EMPTY,
            plan,
            map,
            pools,
            hot,
        };
        cluster.digest.mix(cluster.plan.seed);
        cluster.start_all();
        // A feed whose base is empty lets the oracle check the wallets too.
        let quiet_start =
            if cluster.plan.features.feed.is_some_and(|feed| feed.begins_early) { 2 * SECOND } else { 100 * MS };
        for player in 0..cluster.players.len() {
            for node in cluster.plan.node_ids() {
                cluster.queue.schedule(Time(MS), Event::Connect(player, node));
            }
            if cluster.plan.workload.act_every > Micros(0) {
                let first = cluster.random.duration(cluster.plan.workload.act_every);
                cluster.queue.schedule(Time(quiet_start + first), Event::Act(player));
            }
        }
        for (at, fault) in std::mem::take(&mut cluster.plan.script) {
            cluster.queue.schedule(at, Event::Fault(Box::new(fault)));
        }
        if let Some(backups) = cluster.plan.backups {
            cluster.start_backups(backups);
        }
        if let Some(feed) = cluster.plan.features.feed {
            cluster.start_feed(feed);
        }
        cluster
    }

    /// Runs until the cluster has recovered or a property is violated, then checks the final state.
    pub fn run_to_end(&mut self) {
        while !self.recovery.is_complete() && self.oracle.violation().is_none() && self.step() {}
        if self.oracle.violation().is_none() && !self.recovery.is_abandoned() {
            self.check_final_state();
        }
    }

    /// Runs for `duration` of simulated time.
    pub fn run_for(&mut self, duration: Micros) {
        let until = self.now.plus(duration);
        while self.oracle.violation().is_none() && self.queue.next_at().is_some_and(|at| at <= until) {
            self.step();
        }
        self.now = until;
    }

    /// Runs until `done` holds, for at most `duration`. Returns whether it holds.
    pub fn run_until(&mut self, duration: Micros, mut done: impl FnMut(&Self) -> bool) -> bool {
        let until = self.now.plus(duration);
        while !done(self) {
            if self.oracle.violation().is_some() || self.queue.next_at().is_none_or(|at| at > until) {
                return false;
            }
            self.step();
        }
        true
    }

    /// The node that leads `shard` under the highest ballot, if any node believes that it leads.
    pub fn leader(&self, shard: ShardId) -> Option<NodeId> {
        let leads = |machine: &&Machine| self.paxos(machine.id(), shard).is_some_and(paxos::Replica::is_leader);
        let ballot = |machine: &&Machine| self.paxos(machine.id(), shard).map(paxos::Replica::promised);
        self.machines.iter().filter(leads).max_by_key(ballot).map(Machine::id)
    }

    /// The shard that holds the directory.
    pub fn directory_shard(&self) -> ShardId {
        self.map.shard_of(HOME).shard
    }

    /// The controller: the leader of the directory's shard.
    pub fn controller(&self) -> Option<NodeId> {
        self.leader(self.directory_shard())
    }

    /// The controller's replica of the directory's shard.
    pub fn controller_replica(&self) -> Option<&shard::Replica> {
        self.machine(self.controller()?).replica(self.directory_shard())
    }

    /// The Paxos state of a replica, if its node is running.
    pub fn paxos(&self, node: NodeId, shard: ShardId) -> Option<&paxos::Replica> {
        Some(self.machine(node).replica(shard)?.paxos())
    }

    /// A digest of everything that has happened.
    pub fn digest(&self) -> u64 {
        self.digest.value()
    }

    /// The current time of the run.
    pub fn now(&self) -> Time {
        self.now
    }

    /// The machines, in the order of their nodes.
    pub fn machines(&self) -> &[Machine] {
        &self.machines
    }

    /// The machines of the nodes that were not removed from the cluster.
    fn member_machines(&self) -> impl Iterator<Item = &Machine> {
        self.machines.iter().filter(|machine| !machine.is_retired())
    }

    /// The machine of `node`.
    pub fn machine(&self, node: NodeId) -> &Machine {
        &self.machines[index(node)]
    }

    /// The machine of `node`, for faults that affect only that machine.
    pub fn machine_mut(&mut self, node: NodeId) -> &mut Machine {
        &mut self.machines[index(node)]
    }

    /// The clients.
    pub fn players(&self) -> &[Player] {
        &self.players
    }

    /// The current shard map, according to the chosen logs.
    pub fn map(&self) -> &ShardMap {
        &self.map
    }

    /// The claimable fields, shard by shard.
    pub fn pools(&self) -> &[FieldPool] {
        &self.pools
    }

    /// The hooks on individual messages.
    pub fn interceptor(&mut self) -> &mut Interceptor {
        &mut self.interceptor
    }

    /// The CPU time that the nodes take.
    pub fn stopwatch(&mut self) -> &mut Stopwatch {
        &mut self.stopwatch
    }

    /// The oracle that checks this run.
    pub fn oracle(&self) -> &Oracle {
        &self.oracle
    }

    /// Lets the run go on after a violation of `property`, for a scenario that breaks it on purpose.
    pub fn tolerate(&mut self, property: &'static str) {
        self.oracle.tolerate(property);
    }

    /// The counters so far, without the oracle's.
    pub fn stats(&self) -> &Stats {
        &self.stats
    }

    /// How often `shard` got a new leader.
    pub fn elections(&self, shard: ShardId) -> u64 {
        self.elections.get(&shard).copied().unwrap_or_default()
    }

    /// The trace so far.
    pub fn lines(&self) -> impl Iterator<Item = &str> {
        self.trace.lines()
    }

    /// All counters, including the oracle's, and the trace.
    pub fn into_results(self) -> (Stats, Vec<String>) {
        let stats = self.stats.plus(self.oracle.stats());
        let stats = self.feed.iter().fold(stats, |sum, service| sum.plus(&service.stats.borrow()));
        (stats.plus(&self.backups.stats.borrow()), self.trace.into_lines())
    }

    /// Processes the next event. Returns false if there is none.
    fn step(&mut self) -> bool {
        let Some((at, event)) = self.queue.pop() else { return false };
        self.now = at;
        self.stats.events += 1;
        self.stats.simulated = at.micros();
        if self.stats.events > self.plan.limits.max_events {
            let what = format!("{} events without an end: the run is livelocked", self.plan.limits.max_events);
            self.oracle.report(at, "progress", what);
        }
        self.digest.mix(at.micros());
        self.dispatch(event);
        true
    }

    fn dispatch(&mut self, event: Event) {
        match event {
            Event::Frame(_, node, ..)
            | Event::Turn(node, _)
            | Event::Tick(node, _)
            | Event::LogDone(node, _)
            | Event::PageDone(node, _)
            | Event::OutboxDone(node, ..)
            | Event::Call(node, ..)
            | Event::AuditCallEnded(node, ..)
            | Event::Requests(_, node, ..) => self.handle_machine_event(node, event),
            Event::Connect(player, node) => self.connect(player, node),
            Event::Welcome(player, node, conn, welcome) => self.welcome(player, node, conn, &welcome),
            Event::Disconnect(player, node, conn) => self.break_connection(player, node, conn),
            Event::Answers(player, node, conn, answers) => self.receive_answers(player, node, conn, answers),
            Event::Act(player) => self.act(player),
            Event::Wake(player) => self.wake(player),
            Event::CallEnded(call, result) => self.complete_call(call, *result),
            Event::Fault(fault) => self.inject(&fault),
            Event::Operate if self.unmounted.is_some() => self.queue.schedule(self.now.plus(100 * MS), Event::Operate),
            // The operator's repairs rely on the oracle's replay.
            Event::Operate if self.oracle.is_history_lost() => {}
            Event::Operate => self.operate(),
            Event::SampleHealth => self.sample_health(),
            Event::CheckAdvice => self.check_advice(),
            Event::CheckRecovery => self.check_recovery(),
        }
    }
}
