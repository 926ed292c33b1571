//! The cluster directory: the replicated state that lists the nodes, and the jobs and replica moves in progress.
//!
//! It is never authoritative for a shard's members: the shard's own log is. While the directory is unreachable, everything continues except
//! reconfiguration.
//!
//! The directory is part of the replicated state of the shard that holds the first bucket. So it needs no Paxos group of its own, and
//! shares that shard's leases, checkpoints and members.
//!
//! The types that carry the game's rule book are generic over it (`R`). `wire` has aliases for the concrete types.
//!
//! Invariants: the id of a removed node is never used again. A shard has at most one move under way.

mod controls;
mod job;
mod location;
mod order;
mod recovery;

pub use controls::{Control, Restart, RestartStep};
pub use job::{Job, JobId, JobOutcome, Move, PastMove, Reason, Task};
pub use location::Location;
pub use order::{Order, OrderError};

use crate::cluster_record::{ClusterPolicy, ClusterRecord};
use crate::homes::{Home, HomeSource};
use crate::map::ShardId;
use crate::merged_shards::MergedShards;
use crate::splits::{PastSplit, SplitDecision};
use controls::Level6State;
use paxos::NodeId;
use primitives::{Bucket, Edition, FeatureLevel, Millis};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::mem;

/// The shard that holds this bucket also holds the directory.
pub const HOME: Bucket = Bucket(0);
/// How many moves are remembered after they have ended, so that an operator can ask why a shard is where it is.
const MAX_PAST_MOVES: usize = 1_024;
/// The same for the controller's decisions to split.
const MAX_PAST_SPLITS: usize = 1_024;
/// How many jobs are remembered after they have ended.
const MAX_ENDED_JOBS: usize = 64;

/// Says that the controller manages a node's standbys of a founding shard, and those of its children, which inherit them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct StandbyMark {
    /// The founding shard.
    pub founder: ShardId,
    /// The node.
    pub node: NodeId,
}

/// Whether a node may hold and lead shards.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Duty {
    /// The node may hold and lead shards.
    #[default]
    Full,
    /// The node leads no shard: it is about to be stopped for a short time.
    Follow,
    /// The node holds no shard: it is about to be away for long, or to leave.
    Nothing,
}

/// A node as the directory lists it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Listed")]
pub struct NodeRecord {
    /// Its addresses and region.
    pub location: Location,
    /// Whether it may hold and lead shards.
    pub duty: Duty,
}

/// The roster: the part of the directory that every node caches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Roster<R> {
    /// Grows with every change.
    pub version: u64,
    /// The nodes.
    pub nodes: BTreeMap<NodeId, Location>,
    /// The removed nodes, whose connections are refused.
    pub removed: BTreeSet<NodeId>,
    /// The world's latest rules, which every shard adopts. Below feature level 3 they are listed only once they have changed.
    pub rules: Option<Box<R>>,
    /// The merged shards.
    pub ended: MergedShards,
    /// The cluster record. It is empty, and not sent, below feature level 3.
    #[serde(default, skip_serializing_if = "ClusterRecord::is_empty")]
    pub record: ClusterRecord,
}

impl<R> Roster<R> {
    /// The feature level from which the roster, apart from its rules, can be sent and stored.
    pub fn since(&self) -> FeatureLevel {
        let of_record = match &self.record {
            record if record.is_empty() => FeatureLevel::SECOND,
            record if !record.settings.is_empty() => record.placement_since().max(FeatureLevel::SIXTH),
            record => record.placement_since(),
        };
        self.nodes.values().map(Location::since).fold(of_record, Ord::max)
    }

    /// A copy without the rule book, which is not stored with the metadata.
    pub fn without_rules<S>(&self) -> Roster<S> {
        let Self { version, nodes, removed, rules: _, ended, record } = self;
        Roster {
            version: *version,
            nodes: nodes.clone(),
            removed: removed.clone(),
            rules: None,
            ended: ended.clone(),
            record: record.clone(),
        }
    }
}

// Not derived, because that would require `R: Default`.
impl<R> Default for Roster<R> {
    fn default() -> Self {
        let (nodes, removed, ended, record) = Default::default();
        Self { version: 0, nodes, removed, rules: None, ended, record }
    }
}

/// The directory. In a running cluster it changes by [`Directory::apply`] alone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Directory<R> {
    version: u64,
    nodes: BTreeMap<NodeId, NodeRecord>,
    removed: BTreeSet<NodeId>,
    last_job: JobId,
    jobs: BTreeMap<JobId, Job>,
    moves: BTreeMap<ShardId, Move>,
    past: VecDeque<PastMove>,
    homes: BTreeMap<ShardId, Home>,
    /// The rules that an operator has given last.
    rules: Option<Box<R>>,
    /// When an operator last placed something manually below feature level 6, and whether that still suspends automatic balancing.
    by_hand: (Millis, bool),
    ended: MergedShards,
    /// Not written while it is empty, so that programs of level 2 read the page.
    #[serde(default, skip_serializing_if = "is_default")]
    third: Level3State,
}

/// The part of the directory that only orders of feature level 3 and later change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Level3State {
    record: ClusterRecord,
    /// What the files of all nodes agreed on last.
    adopted: ClusterPolicy,
    revision: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    fourth: Level4State,
}

/// The same for feature level 4.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Level4State {
    standby_marks: BTreeSet<StandbyMark>,
    splits: VecDeque<PastSplit>,
    #[serde(default, skip_serializing_if = "is_default")]
    sixth: Level6State,
}

fn is_default<T: Default + PartialEq>(state: &T) -> bool {
    *state == T::default()
}

// Not derived, because that would require `R: Default`.
impl<R> Default for Directory<R> {
    fn default() -> Self {
        let (nodes, removed, last_job, jobs, moves, past, homes, by_hand, ended, third) = Default::default();
        Self { version: 0, nodes, removed, last_job, jobs, moves, past, homes, rules: None, by_hand, ended, third }
    }
}

impl<R: Edition> Directory<R> {
    /// Whether `shard` is recorded as merged.
    pub fn has_ended(&self, shard: ShardId) -> bool {
        self.ended.has(shard)
    }

    /// Carries out an order at this log time. Returns the job that the order began or was about, if any.
    pub fn apply(&mut self, now: Millis, order: Order<R>) -> Result<Option<JobId>, OrderError<R::Error>> {
        match order {
            Order::List(node, location) => {
                let listed = self.nodes.get(&node).map(|listed| &listed.location);
                if !self.removed.contains(&node) && listed != Some(&location) {
                    self.version += 1;
                    self.nodes.entry(node).or_default().location = location;
                }
            }
            Order::Begin { task, of } => return self.begin(now, task, of).map(Some),
            Order::ByHand(at) => {
                if at > self.by_hand.0 {
                    self.by_hand = (at, true);
                }
            }
            Order::Undrain(node) => self.undrain(node)?,
            Order::Pause(job, paused) => {
                self.running_job(job)?.paused = paused;
                return Ok(Some(job));
            }
            Order::End(job, ending) => {
                let task = self.running_job(job)?.task;
                if let (Task::Remove(node), JobOutcome::Done) = (task, &ending) {
                    self.remove(node);
                }
                if let (Task::Merge(shard), JobOutcome::Done) = (task, &ending)
                    && self.ended.add(shard)
                {
                    self.version += 1;
                    self.moves.remove(&shard);
                    self.homes.remove(&shard);
                    self.sixth_mut().forget_shard(shard);
                }
                self.running_job(job)?.ending = Some(ending);
                self.prune_jobs();
                return Ok(Some(job));
            }
            Order::Moves(moves) => {
                for begun in moves {
                    if begun.reason == Reason::Asked {
                        self.by_hand = (now.max(self.by_hand.0), true);
                    }
                    self.moves.entry(begun.shard).or_insert(begun);
                }
            }
            Order::Moved(ended) => {
                self.end_moves(now, ended);
            }
            Order::Homes(homes) => {
                for (shard, region, chosen) in homes {
                    if chosen == HomeSource::Operator {
                        self.by_hand = (now.max(self.by_hand.0), true);
                    }
                    self.homes.insert(shard, Home { region, since: now, chosen });
                }
            }
            Order::Rules(rules) => {
                if self.rules.as_ref() != Some(&rules) {
                    self.rules.as_ref().map_or(Ok(()), |now| now.check_successor(&rules))?;
                    self.version += 1;
                    self.rules = Some(rules);
                }
            }
            Order::Identify(world, rules) => {
                self.version += u64::from(self.rules.is_none());
                self.rules.get_or_insert(rules);
                self.change_record(|third| _ = third.record.world.get_or_insert(world));
            }
            Order::Keys(mut keys) => {
                keys.retain(|(node, _)| !self.removed.contains(node) && !self.third.record.keys.contains_key(node));
                self.change_record(|third| third.record.keys.extend(keys));
            }
            Order::Policy(policy) => {
                self.change_record(|third| {
                    third.record = mem::take(&mut third.record).with_policy(|now| now.updated(*policy));
                });
            }
            Order::PolicyFiles(files) => {
                self.change_record(|third| {
                    third.record = mem::take(&mut third.record).with_policy(|now| now.edited(&third.adopted, &files));
                    third.adopted = mem::take(&mut third.adopted).overlaid(*files);
                });
            }
            Order::Rotate(step) => {
                let mut keyring = self.third.record.keyring.clone();
                let mut keys = keyring.apply(*step).map_err(OrderError::Rotation)?;
                keys.retain(|node, _| !self.removed.contains(node));
                self.change_record(|third| {
                    third.record.keyring = keyring;
                    third.record.keys.extend(keys);
                });
            }
            // An earlier controller's map may be chosen after a later one, which it has not seen.
            Order::HomeMap(map) if self.third.record.is_widened_by(&map) => return Err(OrderError::Conflict),
            Order::HomeMap(map) => self.change_record(|third| third.record.homes = *map),
            Order::MarkStandbys(marks) => marks.into_iter().for_each(|(mark, is_set)| self.mark_standby(mark, is_set)),
            Order::Split(decision) => return self.split(now, decision),
            Order::Control(control) => return self.control(now, *control),
            Order::AtRevision(revision, order) => return self.apply_at(now, revision, *order),
            Order::RolledBack(count) => {
                self.change_record(|third| third.record.recoveries = third.record.recoveries.max(count));
            }
            Order::Expel(nodes, ended) => {
                self.ended.extend(ended.shards());
                self.expel(&nodes);
            }
        }
        Ok(None)
    }

    fn undrain(&mut self, node: NodeId) -> Result<(), OrderError<R::Error>> {
        self.change_duty(node, |_| Duty::Full)?;
        self.cancel_jobs(|task| task.node() == Some(node), "the node was taken back into service");
        Ok(())
    }

    fn end_moves(&mut self, now: Millis, ended: Vec<(ShardId, bool)>) {
        for (shard, arrived) in ended {
            if let Some(what) = self.moves.remove(&shard) {
                self.past.push_back(PastMove { what, at: now, arrived });
            }
        }
        let surplus = self.past.len().saturating_sub(MAX_PAST_MOVES);
        self.past.drain(..surplus);
    }

    fn split(&mut self, now: Millis, decision: SplitDecision) -> Result<Option<JobId>, OrderError<R::Error>> {
        let SplitDecision { shard, at, .. } = decision;
        if self.is_splitting(shard) {
            return Ok(None);
        }

        let past = &mut self.third.fourth.splits;
        if past.len() == MAX_PAST_SPLITS {
            past.pop_front();
        }
        past.push_back(PastSplit { decision, time: now });
        self.begin(now, Task::Split { shard, at }, 1).map(Some)
    }

    fn mark_standby(&mut self, mark: StandbyMark, is_set: bool) {
        if is_set {
            self.third.fourth.standby_marks.insert(mark);
        } else {
            self.third.fourth.standby_marks.remove(&mark);
        }
    }

    fn remove(&mut self, node: NodeId) {
        self.version += 1;
        self.nodes.remove(&node);
        self.third.record.keys.remove(&node);
        self.removed.insert(node);
    }

    /// Applies an operator's order, unless what it was validated against has changed.
    fn apply_at(&mut self, now: Millis, revision: u64, order: Order<R>) -> Result<Option<JobId>, OrderError<R::Error>> {
        // The controller's own moves are too frequent to count as revisions.
        let is_moving = order.moves().iter().any(|next| self.moves.contains_key(&next.shard));
        if revision != self.third.revision || is_moving {
            return Err(OrderError::Conflict);
        }
        self.third.revision += 1;
        self.apply(now, order)
    }

    fn change_record(&mut self, change: impl FnOnce(&mut Level3State)) {
        let before = self.third.record.clone();
        change(&mut self.third);
        self.version += u64::from(self.third.record != before);
        self.third.revision += u64::from(self.third.record.policy != before.policy);
    }

    fn begin(&mut self, now: Millis, task: Task, of: u32) -> Result<JobId, OrderError<R::Error>> {
        match task {
            // Draining leaders must not return a fully drained node to service: only `Undrain` does.
            Task::DrainLeaders(node) => self.change_duty(node, |duty| duty.max(Duty::Follow))?,
            Task::Drain(node) | Task::Remove(node) => self.change_duty(node, |_| Duty::Nothing)?,
            Task::Replace(_) | Task::Split { .. } | Task::Merge(_) => {}
            Task::Rebalance => {
                self.by_hand.1 = false;
                self.unpin_all(now);
                for home in self.homes.values_mut().filter(|home| home.chosen == HomeSource::Operator) {
                    home.chosen = HomeSource::Players;
                }
            }
        }
        Ok(self.add_job(now, task, of))
    }

    /// Returns the new job, or one under way that covers it.
    fn add_job(&mut self, now: Millis, task: Task, of: u32) -> JobId {
        let covers = |other: Task| {
            other == task
                || task.node().is_some() && other.node() == task.node() && other.drain_rank() > task.drain_rank()
        };
        if let Some((job, _)) = self.jobs_under_way().find(|(_, job)| covers(job.task)) {
            return job;
        }
        if let Some(node) = task.node() {
            self.cancel_jobs(|other| other.node() == Some(node), "another job for the node has begun");
        }
        self.last_job.0 += 1;
        self.jobs.insert(self.last_job, Job { task, of, begun: now, paused: false, ending: None });
        self.last_job
    }

    fn change_duty(&mut self, node: NodeId, change: impl Fn(Duty) -> Duty) -> Result<(), OrderError<R::Error>> {
        let listed = self.nodes.get_mut(&node).ok_or(OrderError::NoSuchNode(node))?;
        listed.duty = change(listed.duty);
        Ok(())
    }

    fn running_job(&mut self, job: JobId) -> Result<&mut Job, OrderError<R::Error>> {
        self.jobs.get_mut(&job).filter(|job| job.ending.is_none()).ok_or(OrderError::NoSuchJob(job))
    }

    fn cancel_jobs(&mut self, which: impl Fn(Task) -> bool, why: &str) {
        for job in self.jobs.values_mut().filter(|job| job.ending.is_none() && which(job.task)) {
            job.ending = Some(JobOutcome::Failed(why.to_owned()));
        }
        self.prune_jobs();
    }

    fn prune_jobs(&mut self) {
        let ended: Vec<JobId> = self.jobs.iter().filter(|(_, job)| job.ending.is_some()).map(|(job, _)| *job).collect();
        for job in ended.iter().take(ended.len().saturating_sub(MAX_ENDED_JOBS)) {
            self.jobs.remove(job);
        }
    }

    /// Adapts a copy of the directory to a reader of this feature level.
    pub fn restrict_locations(&mut self, level: FeatureLevel) {
        self.nodes.values_mut().for_each(|listed| listed.location = mem::take(&mut listed.location).for_level(level));
    }

    /// The same for its rules.
    pub fn restrict_rules(&mut self, restrict: impl FnOnce(R) -> R) {
        self.rules = self.rules.take().map(|rules| Box::new(restrict(*rules)));
    }

    /// Whether a reader needs feature level 7 for the policy, the homes or the moves.
    pub fn has_seventh_level(&self) -> bool {
        let moves = self.moves.values().chain(self.past.iter().map(|past| &past.what));
        let levels =
            moves.map(|it| it.reason.since()).chain([self.third.record.placement_since(), self.third.adopted.since()]);
        levels.max() >= Some(FeatureLevel::SEVENTH)
    }

    /// Adapts a copy of the directory to a reader below feature level 7.
    pub fn remove_seventh_level(&mut self) {
        for it in self.moves.values_mut().chain(self.past.iter_mut().map(|past| &mut past.what)) {
            it.reason = it.reason.for_level(FeatureLevel::SIXTH);
        }
        let Level3State { record, adopted, .. } = &mut self.third;
        record.homes.reserved.clear();
        for book in record.policy.book.iter_mut().chain(&mut adopted.book) {
            *book = book.below_seventh_level();
        }
    }

    /// The nodes of the cluster.
    pub fn nodes(&self) -> &BTreeMap<NodeId, NodeRecord> {
        &self.nodes
    }

    /// The shards' home regions, where one was chosen.
    pub fn homes(&self) -> &BTreeMap<ShardId, Home> {
        &self.homes
    }

    /// The standbys that the controller manages.
    pub fn standby_marks(&self) -> &BTreeSet<StandbyMark> {
        &self.third.fourth.standby_marks
    }

    /// The cluster record.
    pub fn record(&self) -> &ClusterRecord {
        &self.third.record
    }

    /// The policy that the files of all nodes agreed on last.
    pub fn adopted_policy(&self) -> &ClusterPolicy {
        &self.third.adopted
    }

    /// Counts operators' orders and changes of the policy, for [`Order::AtRevision`].
    pub fn revision(&self) -> u64 {
        self.third.revision
    }

    /// The world's latest rules: see [`Roster::rules`].
    pub fn rules(&self) -> Option<&R> {
        self.rules.as_deref()
    }

    /// Whether `node` was removed from the cluster.
    pub fn was_removed(&self, node: NodeId) -> bool {
        self.removed.contains(&node)
    }

    /// The roster, if it is newer than `version`.
    pub fn roster_after(&self, version: u64) -> Option<Roster<R>> {
        (self.version > version).then(|| Roster {
            version: self.version,
            nodes: self.nodes.iter().map(|(node, listed)| (*node, listed.location.clone())).collect(),
            removed: self.removed.clone(),
            rules: self.rules.clone(),
            ended: self.ended.clone(),
            record: self.third.record.clone(),
        })
    }

    /// All jobs that are remembered, by number.
    pub fn jobs(&self) -> &BTreeMap<JobId, Job> {
        &self.jobs
    }

    /// The jobs that have not ended.
    pub fn jobs_under_way(&self) -> impl Iterator<Item = (JobId, &Job)> {
        self.jobs.iter().filter(|(_, job)| job.ending.is_none()).map(|(id, job)| (*id, job))
    }

    /// The moves under way, by shard.
    pub fn moves(&self) -> &BTreeMap<ShardId, Move> {
        &self.moves
    }

    /// The last moves of `shard`, the latest first.
    pub fn past_of(&self, shard: ShardId) -> impl Iterator<Item = &PastMove> {
        self.past.iter().rev().filter(move |past| past.what.shard == shard)
    }

    /// When `job` began, or a replica last arrived for it.
    pub fn last_progress(&self, job: &Job) -> Millis {
        let is_for_job = |past: &&PastMove| match job.task.node() {
            Some(node) => past.what.from == node,
            None => job.task == Task::Rebalance,
        };
        self.past
            .iter()
            .rev()
            .filter(|past| past.arrived)
            .find(is_for_job)
            .map_or(job.begun, |past| past.at.max(job.begun))
    }

    /// Whether a job that splits `shard` is under way.
    pub fn is_splitting(&self, shard: ShardId) -> bool {
        self.jobs_under_way().any(|(_, job)| matches!(job.task, Task::Split { shard: parent, .. } if parent == shard))
    }

    /// The last decisions to split `shard`, or to split it off, the latest first.
    pub fn splits_of(&self, shard: ShardId) -> impl Iterator<Item = &PastSplit> {
        let concerns =
            move |past: &&PastSplit| past.decision.shard == shard || Some(past.decision.at) == shard.begins();
        self.third.fourth.splits.iter().rev().filter(concerns)
    }

    /// The id of the next shard that is split off at `first`.
    pub fn next_child_at(&self, first: Bucket) -> ShardId {
        self.ended.next_at(first)
    }

    /// Whether any job, move or turn of a rolling restart is under way.
    pub fn is_busy(&self) -> bool {
        !self.moves.is_empty() || self.jobs_under_way().next().is_some() || self.resting_nodes().next().is_some()
    }

    /// When an operator last placed replicas or leaders by hand.
    pub fn by_hand(&self) -> Millis {
        self.by_hand.0
    }

    /// Whether the directory has never been used.
    pub fn is_empty(&self) -> bool {
        self.version == 0
    }
}

#[cfg(test)]
mod tests;
