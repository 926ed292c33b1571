//! Checks that advice to operators is true. While faults last, it asks `ok-to-stop` and `admin simulate --lose` about some nodes, and stops
//! them if either agrees. Every shard that was served, and that the advice has covered, must then be served again.
//!
//! Whether a shard is served is judged from the links and disks of the simulation, since the nodes' own judgement is what is checked.

use super::{Cluster, Event};
use crate::clock::{Micros, SECOND};
use crate::fault::Fault;
use crate::machine::Machine;
use crate::network::index;
use crate::sabotage::Sabotage;
use client_proto::{Shards, StopCheck};
use host::rehearsal::{Scenario, rehearse};
use paxos::NodeId;
use shard::ConnId;
use std::collections::{BTreeMap, BTreeSet};
use wire::{AnswerBody, ClusterSnapshot, DirectoryAnswer, DirectoryAsk, DiskState, NodeReport, Request, RequestBody};
use world::{Bucket, FeatureLevel};

/// An idle node has found out about its disk by then.
const SETTLING_TIME: Micros = Micros::from_secs(9);
/// How long the remaining nodes may take to serve again. Duelling candidates back off for seconds.
const FAILOVER_TIME: Micros = Micros::from_secs(12);
/// In slots. A slow disk may need a second for the pages of each.
const LONG_BACKLOG: u64 = 100;
const SAMPLE_INTERVAL: Micros = Micros::from_ms(250);
/// The connection on which the check asks, and whose answers it takes at once.
const ADVISER: ConnId = ConnId(1 << 60);

/// The nodes that were stopped, and the shards that have yet to be served again, each by a bucket.
#[derive(Debug, Default)]
pub(crate) struct AdviceCheck {
    stopped: BTreeSet<NodeId>,
    unserved: BTreeSet<Bucket>,
    /// The machines that have gone on running.
    running: usize,
    samples: u64,
}

impl AdviceCheck {
    /// How long the faults must stay in effect.
    pub const DURATION: Micros = Micros(SETTLING_TIME.0 + FAILOVER_TIME.0 + SECOND.0);
}

impl Cluster {
    /// Asks whether `nodes` may stop, once the cluster has noticed the current faults.
    pub fn begin_advice_check(&mut self, nodes: &[NodeId]) {
        self.network.clear_faults();
        self.advice_check = AdviceCheck { stopped: nodes.iter().copied().collect(), ..AdviceCheck::default() };
        self.queue.schedule(self.now.plus(SETTLING_TIME), Event::CheckAdvice);
    }

    pub(super) fn check_advice(&mut self) {
        if self.advice_check.samples == 0 && !self.follow_advice() {
            return;
        }
        // A latent fault, such as a flipped bit, may end another node. No advice could have known.
        if self.awake_machines().count() != self.advice_check.running {
            return;
        }

        let mut unserved = std::mem::take(&mut self.advice_check.unserved);
        unserved.retain(|bucket| !self.can_commit(*bucket));
        let Some(&bucket) = unserved.first() else { return self.stats.true_advice += 1 };
        let AdviceCheck { stopped, samples, .. } = &mut self.advice_check;
        *samples += 1;
        if *samples * SAMPLE_INTERVAL > FAILOVER_TIME {
            let what = format!("shard {} is not served without {stopped:?}", self.map.shard_of(bucket).shard);
            return self.oracle.report(self.now, "advice", what);
        }
        self.advice_check.unserved = unserved;
        self.queue.schedule(self.now.plus(SAMPLE_INTERVAL), Event::CheckAdvice);
    }

    /// Stops the nodes if that is said to spare a shard that is served. Returns whether it is.
    fn follow_advice(&mut self) -> bool {
        let nodes = self.advice_check.stopped.clone();
        let mut spared = self.spared_by_advice(&nodes);
        spared.retain(|bucket| self.can_commit(*bucket));
        if spared.is_empty() {
            self.stats.refused_stops += 1;
            return false;
        }

        for node in nodes {
            self.inject(&Fault::Crash(node));
        }
        self.advice_check.running = self.awake_machines().count();
        self.advice_check.unserved = spared;
        true
    }

    /// A bucket of each shard that, by `ok-to-stop` or by `admin simulate --lose`, keeps its quorum without `nodes`.
    pub fn spared_by_advice(&mut self, nodes: &BTreeSet<NodeId>) -> BTreeSet<Bucket> {
        // Earlier releases do not report their disks.
        let is_current = self.member_machines().all(|machine| machine.levels().reads() >= FeatureLevel::SEVENTH);
        let Some(snapshot) = self.snapshot().filter(|_| is_current) else { return BTreeSet::new() };
        let (reports, shards) = self.reports();

        let check = StopCheck::new(nodes.clone(), &snapshot, &reports, &shards, &shards);
        if check.obstacle.is_none() {
            return self.map.shards().iter().map(|info| info.first).collect();
        }

        let impairments = client_proto::impairments(&reports, &shards);
        let scenario = Scenario { lose: nodes.clone(), impairments, ..Scenario::default() };
        // The snapshot may predate a change of members by one status report. The rehearsal then speaks of other voters.
        let current = (snapshot.shards.iter())
            .filter(|view| self.configuration(view.shard).is_some_and(|it| it.number == view.configuration));
        let mut spared: BTreeMap<_, _> = current.map(|view| (view.shard, view.buckets.0)).collect();
        let rehearsal = rehearse(snapshot, &scenario, &mut |_| ()).expect("only a policy can be refused");
        rehearsal.stopped.iter().for_each(|stopped| _ = spared.remove(&stopped.shard));
        spared.retain(|shard, _| !self.are_survivors_behind(*shard, nodes) && !self.awaits_snapshot(*shard, nodes));
        spared.into_values().collect()
    }

    /// Whether every replica outside `lost` has a long backlog. `ok-to-stop` refuses then. A rehearsal only says that a quorum remains,
    /// which on a slow disk may take longer than [`FAILOVER_TIME`] to serve.
    fn are_survivors_behind(&self, shard: placement::ShardId, lost: &BTreeSet<NodeId>) -> bool {
        let applied = || self.awake_machines().filter_map(|it| Some((it.id(), it.replica(shard)?.applied().0)));
        let newest = applied().map(|(_, slot)| slot).max().unwrap_or(0);
        let surviving = applied().filter(|(node, _)| !lost.contains(node)).map(|(_, slot)| slot).max();
        surviving.is_some_and(|slot| newest - slot > LONG_BACKLOG)
    }

    /// Whether a voter outside `lost` is behind, and is installing a snapshot. On a slow disk, that too may outlast [`FAILOVER_TIME`].
    fn awaits_snapshot(&self, shard: placement::ShardId, lost: &BTreeSet<NodeId>) -> bool {
        let Some(current) = self.configuration(shard) else { return false };
        let is_voter = |it: &&Machine| !lost.contains(&it.id()) && current.quorum.voters().contains(&it.id());
        let applied = |it: &Machine| it.replica(shard).map(shard::Replica::applied);
        let newest = self.awake_machines().filter_map(applied).max();
        let is_fetching = |it: &Machine| it.host().is_some_and(|host| host.incoming_snapshots() > 0);
        self.awake_machines().filter(is_voter).any(|it| applied(it) < newest && is_fetching(it))
    }

    fn snapshot(&mut self) -> Option<ClusterSnapshot> {
        let AnswerBody::Directory(answer) =
            self.ask_at_once(self.controller()?, RequestBody::Directory(DirectoryAsk::Snapshot))?
        else {
            return None;
        };
        if let DirectoryAnswer::Snapshot(snapshot) = *answer { Some(*snapshot) } else { None }
    }

    /// What an operator learns who reaches every node that runs.
    fn reports(&mut self) -> (BTreeMap<NodeId, NodeReport>, Shards) {
        let (mut reports, mut replicas) = (BTreeMap::new(), Vec::new());
        for node in self.awake_machines().map(Machine::id).collect::<Vec<_>>() {
            if let Some(AnswerBody::Node(mut report)) = self.ask_at_once(node, RequestBody::Node) {
                if self.plan.sabotage == Sabotage::HiddenImpairments {
                    (report.hears, report.disk) = (self.plan.node_ids().collect(), DiskState::Sound);
                }
                reports.insert(node, *report);
            }
            if let Some(AnswerBody::Shards(held)) = self.ask_at_once(node, RequestBody::Shards) {
                replicas.push((node, Ok(held)));
            }
        }
        (reports, Shards::merge(replicas))
    }

    /// The answer to a request that needs no turn.
    fn ask_at_once(&mut self, node: NodeId, body: RequestBody) -> Option<AnswerBody> {
        let machine = &mut self.machines[index(node)];
        let now = machine.now(self.now);
        let host = machine.awake()?;
        host.handle_request(now, ADVISER, Request::new(0, body));
        // The other clients' answers that wait for this turn are lost, as with a broken connection.
        let (_, mut answers) = host.take_answers(now.mono).into_iter().find(|(conn, _)| *conn == ADVISER)?;
        Some(answers.pop()?.body)
    }

    fn awake_machines(&self) -> impl Iterator<Item = &Machine> {
        self.member_machines().filter(|machine| machine.is_awake())
    }

    /// Whether the shard of `bucket` has a leader whose links and whose voters' disks let it choose a slot.
    fn can_commit(&self, bucket: Bucket) -> bool {
        let shard = self.map.shard_of(bucket).shard;
        self.awake_machines().any(|leader| {
            let Some(replica) = leader.replica(shard).filter(|replica| replica.is_serving()) else { return false };
            let configuration = replica.paxos().configuration();
            configuration.quorum.accept_quorum_where(|voter| {
                let machine = self.machine(voter);
                machine.is_awake()
                    && machine.votes_in(configuration)
                    && machine.disk().takes_writes(self.now)
                    && self.network.is_open_both_ways(leader.id(), voter)
            })
        })
    }
}
