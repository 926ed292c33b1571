//! The directory: who looks after it, and what it tells this node.

use crate::clock::{Mono, Now};
use crate::host::Host;
use crate::steward::{Act, Reply};
use paxos::NodeId;
use placement::directory::{HOME, Task};
use placement::planner::ShardView;
use placement::{ShardId, ShardMap};
use shard::{Origin, Replica};
use std::collections::BTreeMap;
use wire::peer::{PeerMessage, ShardChange, Surveyed};
use wire::{AnswerBody, DirectoryAnswer, DirectoryAsk, Order, Refusal, Request, Roster};
use world::{FeatureLevel, Land};

/// Finds where a shard is to be split, or which of two is to end. An error says why that cannot be.
fn reshaping(map: &ShardMap, ask: DirectoryAsk) -> Result<DirectoryAsk, String> {
    let task = match ask {
        DirectoryAsk::Split(shard) | DirectoryAsk::Begin(Task::Split { shard, .. }) => {
            let no = || format!("there is no shard {shard}, or it has a single bucket");
            Task::Split { shard, at: map.middle(shard).ok_or_else(no)? }
        }
        DirectoryAsk::Merge(one, other) => {
            let follows = |half, whole| map.whole(half) == Some(whole);
            match () {
                () if follows(one, other) => Task::Merge(one),
                () if follows(other, one) => Task::Merge(other),
                () if map.ended().has(one) || map.ended().has(other) => {
                    let half = if map.ended().has(one) { one } else { other };
                    return Err(format!("shard {half} has ended: it is a part of the one before it"));
                }
                () => {
                    return Err(format!(
                        "shards {one} and {other} are no neighbours of which the second was split off: those that the world was \
                         founded with stay (`icefarm admin shards` shows their buckets)"
                    ));
                }
            }
        }
        ask => return Ok(ask),
    };
    Ok(DirectoryAsk::Begin(task))
}

impl Host {
    /// The shard that holds the directory.
    pub(super) fn directory_shard(&self) -> ShardId {
        self.members.map().shard_of(HOME).shard
    }

    /// The replica with the directory, if this node leads it and so looks after it.
    fn led_directory(&self) -> Option<&Replica> {
        let replica = self.replicas.get(self.directory_shard())?;
        Some(replica).filter(|replica| replica.is_serving() && replica.state().level() >= FeatureLevel::LEVELLED)
    }

    /// Carries on what the directory lists, if this node looks after it.
    pub(super) fn look_after_directory(&mut self, now: Now) {
        let Some(busy) = self.led_directory().map(|replica| replica.state().directory().is_busy()) else {
            return self.steward.rest();
        };
        if !self.steward.is_due(now.mono, busy) {
            return;
        }
        let heard = self.peers.iter().copied().filter(|peer| self.detector.hears(now.mono, *peer));
        if self.steward.ask_all(now.mono, heard) {
            self.carry_on(now);
        }
        for &peer in &self.peers {
            self.outbox.send(peer, PeerMessage::Survey);
        }
        let surveyed = self.surveyed(now.mono);
        self.hear_surveyed(now, self.me, surveyed);
    }

    /// A node reports what it leads.
    pub(super) fn hear_surveyed(&mut self, now: Now, from: NodeId, report: Surveyed) {
        if report.in_doubt {
            // It may be waiting for the word of a node that was removed meanwhile.
            let roster =
                self.led_directory().and_then(|replica| replica.state().directory().roster_after(report.roster));
            if let Some(roster) = roster {
                self.outbox.send(from, PeerMessage::Roster(Box::new(roster)));
            }
            return;
        }
        if self.steward.hear(now.mono, from, report) {
            self.carry_on(now);
        }
    }

    /// Takes the next steps of what the directory lists.
    fn carry_on(&mut self, now: Now) {
        if self.led_directory().is_none() {
            return;
        }
        let Some(state) = self.replicas.get(self.directory_shard()).map(Replica::state) else { return };
        self.vetting.note_survey(now.mono);
        self.steward.follow(self.policy_in_force(now.mono, state));
        let records = self.record_orders(now.mono, state).into_iter().map(Act::Order);
        for act in self.steward.step(now.mono, state.directory()).into_iter().chain(records) {
            match act {
                Act::Order(order) => {
                    let shard = self.directory_shard();
                    if let Some(replica) = self.replicas.touch(shard) {
                        replica.handle_order(None, order);
                    }
                }
                Act::Change { leader, shard, configuration, change } if leader == self.me => {
                    self.follow_plan(now, shard, configuration, change);
                }
                Act::Change { leader, shard, configuration, change } => {
                    self.outbox.send(leader, PeerMessage::Change { shard, configuration, change });
                }
                Act::Tell(node, roster) if node == self.me => self.hear_roster(now, *roster),
                Act::Tell(node, roster) => self.outbox.send(node, PeerMessage::Roster(roster)),
            }
        }
    }

    /// What this node reports of itself to the one that looks after the directory.
    pub(super) fn surveyed(&mut self, now: Mono) -> Surveyed {
        let demand = self.demand.take();
        let led = self.leadership.leads().iter().filter_map(|&shard| Some((shard, self.replicas.get(shard)?)));
        let view = |(shard, replica): (ShardId, &Replica)| {
            let configuration = replica.paxos().configuration();
            ShardView {
                shard,
                configuration: configuration.number,
                leader: self.me,
                voters: configuration.quorum.voters().to_vec(),
                quorum: (!configuration.quorum.is_majority()).then(|| Box::new(configuration.quorum.clone())),
                standbys: configuration.standbys.iter().copied().collect(),
                fields: replica.state().land().map_or(0, Land::owned_fields),
                commands: replica.batches().1,
                rules: replica.state().land().map_or(0, |land| land.rules().version),
                buckets: replica.buckets(),
                frozen: replica.state().frozen().is_some(),
                ended: replica.state().ended().shards().filter(|half| !self.roster.ended.has(*half)).collect(),
            }
        };
        Surveyed {
            location: self.location.clone(),
            roster: self.roster.version,
            in_doubt: false,
            replicas: u32::try_from(self.replicas.len()).unwrap_or(u32::MAX),
            by_hand: self.by_hand,
            leads: led.map(view).collect(),
            round_trips: self.round_trips(),
            demand,
            ages: self.ages(now),
        }
    }

    /// The time to each other region and back, to the nearest node there.
    fn round_trips(&self) -> Vec<(String, u64)> {
        let mut nearest: BTreeMap<&str, u64> = BTreeMap::new();
        for (node, location) in &self.roster.nodes {
            if location.region != self.location.region
                && let Some(micros) = self.detector.round_trip(*node)
            {
                let known = nearest.entry(&location.region).or_insert(micros);
                *known = (*known).min(micros);
            }
        }
        nearest.into_iter().map(|(region, micros)| (region.to_owned(), micros)).collect()
    }

    /// How old what the replicas here show can be, in milliseconds, by the region from where it is led. (A few replicas tell enough.)
    fn ages(&self, now: Mono) -> Vec<(String, u64)> {
        const SAMPLE: usize = 256;
        let mut oldest: BTreeMap<&str, u64> = BTreeMap::new();
        for (shard, replica) in self.replicas.iter().take(SAMPLE) {
            let Some(leader) = replica.paxos().leader().map(|ballot| ballot.node) else { continue };
            let led = self.roster.nodes.get(&leader).map(|location| location.region.as_str());
            if let Some(region) = led.filter(|region| *region != self.location.region)
                && let Some(proven) = self.freshness.proven(shard, replica.applied())
            {
                let age = oldest.entry(region).or_default();
                *age = (*age).max(now.since(proven) / 1_000);
            }
        }
        oldest.into_iter().map(|(region, ms)| (region.to_owned(), ms)).collect()
    }

    /// A client near this node has sent these requests.
    pub fn count_demand(&mut self, near: NodeId, requests: &[Request]) {
        let (leads, replicas) = (self.leadership.leads(), &self.replicas);
        self.demand.count(near, requests, |shard| replicas.get(shard).map(|_| leads.contains(&shard)));
    }

    /// The node that looks after the directory asks for a change that it planned while the shard had this configuration.
    pub(super) fn follow_plan(&mut self, now: Now, shard: ShardId, configuration: u64, change: ShardChange) {
        let present = self.replicas.get(shard).map(|replica| replica.paxos().configuration().number);
        if present == Some(configuration) {
            self.change(now, None, shard, change);
        }
    }

    /// Who belongs to the cluster has changed.
    pub(super) fn hear_roster(&mut self, now: Now, roster: Roster) {
        let is_other_world = roster.record.world.zip(self.world()).is_some_and(|(theirs, ours)| theirs != ours);
        if roster.version <= self.roster.version || is_other_world {
            return;
        }
        // (A node whose disk was wiped may never be founded, but whoever sends a roster is.)
        for &node in roster.nodes.keys().filter(|node| !roster.removed.contains(node)) {
            if node != self.me && !self.detector.knows(node) {
                self.let_in(node);
            }
        }
        for &node in &roster.removed {
            self.dismiss(node);
        }
        for shard in roster.ended.shards() {
            self.end_shard(shard);
        }
        self.demand.hear_roster(&roster);
        self.turn.roster = Some(roster.clone());
        self.roster = roster;
        self.learn_world(now.mono, self.roster.record.world);
        self.vet_all(now.mono);
        self.follow_read_levels();
        self.raise_logs();
    }

    /// Lets a new node take part, if it is none that was removed; returns whether it does. A cluster that is still being founded lets
    /// nobody else in. (This node may be new, or its disk, and the cluster old: then others have said so.)
    pub(super) fn admit(&mut self, node: NodeId) -> bool {
        if node == self.me || self.detector.knows(node) {
            return node != self.me;
        }
        let is_old = self.is_founded()
            || self.foundation.is_certain()
            || !self.incarnations.may_found()
            || self.world().is_some();
        if !is_old || self.roster.removed.contains(&node) {
            return false;
        }
        self.let_in(node);
        true
    }

    fn let_in(&mut self, node: NodeId) {
        self.peers.push(node);
        self.detector.add(node);
        self.upgrade.add(node);
        self.starts.meet(node);
    }

    fn dismiss(&mut self, node: NodeId) {
        self.peers.retain(|&peer| peer != node);
        self.detector.remove(node);
        self.upgrade.remove(node);
        self.starts.forget(node);
        self.vetting.forget(node);
        self.health.forget(node);
        self.policy_files.hear(node, None);
    }

    /// Whether this node was removed from the cluster.
    pub fn is_removed(&self) -> bool {
        self.roster.removed.contains(&self.me)
    }

    /// Answers a question about the directory, or hands an order to it.
    pub(super) fn ask_directory(&mut self, now: Now, origin: Origin, ask: DirectoryAsk) -> Option<AnswerBody> {
        if let Some(policy) = self.led_directory().map(|replica| self.policy_in_force(now.mono, replica.state())) {
            self.steward.follow(policy);
        }
        let Some(replica) = self.led_directory() else {
            if self.upgrade.is_near(FeatureLevel::LEVELLED) {
                // A new cluster has one in a moment.
                return Some(AnswerBody::Refused(Refusal::Overloaded { retry_after_ms: 100 }));
            }
            let reason = "the cluster has no directory yet: `icefarm admin upgrade finalize` makes one once all nodes answer \
                          (if one is lost, see \"A machine is lost\" in docs/runbook.md)";
            let reason = reason.to_owned();
            return Some(AnswerBody::Refused(Refusal::CannotChange { reason }));
        };
        if matches!(ask, DirectoryAsk::ApplyPolicy { .. }) && replica.state().level() < ask.since() {
            if self.upgrade.is_near(ask.since()) {
                return Some(AnswerBody::Refused(Refusal::Overloaded { retry_after_ms: 100 }));
            }
            let reason =
                "the cluster stores its policy from feature level 3 on: run `icefarm admin upgrade finalize` first";
            return Some(AnswerBody::Refused(Refusal::CannotChange { reason: reason.to_owned() }));
        }
        let map = self.members.map();
        let shards = map.shards().len();
        let ask = match reshaping(map, ask) {
            Ok(ask) => ask,
            Err(reason) => return Some(AnswerBody::Refused(Refusal::CannotChange { reason })),
        };
        let state = replica.state();
        if self.steward.is_early(now.mono, state.directory(), &ask) {
            return Some(AnswerBody::Refused(Refusal::Overloaded { retry_after_ms: 100 }));
        }
        match self.steward.ask(now.mono, state.directory(), shards, ask) {
            Ok(Reply::ReportPolicy) => {
                let report = Box::new(self.policy_report(now.mono, state));
                Some(AnswerBody::Directory(Box::new(DirectoryAnswer::Policy(report))))
            }
            Ok(Reply::Propose(order)) => {
                // New rules are validated where they are applied, at every level.
                let is_guarded = state.level() >= FeatureLevel::THIRD && !matches!(order, Order::Rules(_));
                let order =
                    if is_guarded { Order::AtRevision(state.directory().revision(), Box::new(order)) } else { order };
                let shard = self.directory_shard();
                self.replicas.touch(shard)?.handle_order(Some(origin), order);
                None
            }
            Ok(Reply::Answer(answer)) => Some(AnswerBody::Directory(Box::new(answer))),
            Err(reason) => Some(AnswerBody::Refused(Refusal::CannotChange { reason })),
        }
    }
}
