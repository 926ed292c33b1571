//! Operators' requests to the cluster directory, and its answers.

use crate::controls::{ControlAsk, Controls};
use crate::splits::{HotSpot, SplitReport};
use crate::{PolicyReport, PolicyReview};
use paxos::NodeId;
use placement::directory::{Move, PastMove, Task};
use placement::homes::{Distances, Home};
use placement::planner::{Plan, ShardView};
use placement::{ClusterPolicy, FaultTolerance, JobId, RotationStep, ShardId, Survive};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use world::rules::NotASuccessor;
use world::{FeatureLevel, RuleBook};

/// The cluster directory, with the game's rule book.
pub type Directory = placement::Directory<RuleBook>;
/// A change to the [`Directory`].
pub type Order = placement::Order<RuleBook>;
/// Why an [`Order`] was refused.
pub type OrderError = placement::OrderError<NotASuccessor>;
/// The part of the [`Directory`] that every node caches.
pub type Roster = placement::Roster<RuleBook>;

/// A request to the directory. Repeating one has no further effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum DirectoryAsk {
    /// Lists the jobs.
    Jobs,
    /// Begins a job.
    Begin(Task),
    /// Begins to split a shard in two.
    Split(ShardId),
    /// Begins to merge two neighbouring shards, the second of which was split off.
    Merge(ShardId, ShardId),
    /// Takes a node back into service.
    Undrain(NodeId),
    /// Pauses or resumes a job.
    Pause(JobId, bool),
    /// Plans a rebalance without starting it.
    Plan,
    /// Explains a shard's placement.
    Why(ShardId),
    /// Moves a replica of a shard from the first node to the second.
    Move(ShardId, NodeId, NodeId),
    /// Pins a shard's home to the region of this node.
    Home(ShardId, NodeId),
    /// Lists the regions.
    Regions,
    /// Puts this rule book into force in every shard. The mechanics stay as they are.
    #[serde(rename = "Adopt")]
    AdoptKeepingMechanics(Box<RuleBook>),
    /// Asks which rules are in force.
    Rules,
    /// Asks which policy is in force, and whether it is met.
    Policy,
    /// Puts a policy into force, if the cluster can meet it.
    ApplyPolicy {
        /// The policy.
        policy: Box<ClusterPolicy>,
        /// Whether it is only validated.
        dry_run: bool,
    },
    /// Takes a step of a key rotation.
    Rotate(Box<RotationStep>),
    /// Puts this rule book into force in every shard.
    #[serde(rename = "AdoptRuleset")]
    Adopt(Box<RuleBook>),
    /// Asks what a policy would mean for the cluster.
    ReviewPolicy(Box<ClusterPolicy>),
    /// Asks for all that the controller knows.
    Snapshot,
    /// Reads or changes what operators have set.
    Control(Box<ControlAsk>),
}

/// The directory's answer to a [`DirectoryAsk`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum DirectoryAnswer {
    /// The jobs, by number.
    Jobs(Vec<JobReport>),
    /// The request is complete, or has started this job.
    Done(Option<JobId>),
    /// What would move.
    Plan(Plan),
    /// The explanation of a shard's placement.
    Why(PlacementReport),
    /// The regions, by name.
    Regions(Vec<RegionReport>),
    /// The rollout state of the rule book.
    Rules {
        /// The version.
        version: u32,
        /// How many shards still have an earlier version, or have no leader to report one.
        behind: u32,
    },
    /// The policy in force.
    Policy(Box<PolicyReport>),
    /// The review of a policy.
    Review(PolicyReview),
    /// All that the controller knows.
    Snapshot(Box<ClusterSnapshot>),
    /// What operators have set.
    Controls(Box<Controls>),
}

/// The controller's input at one moment. A change can be rehearsed on it, away from the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterSnapshot {
    /// The directory.
    pub directory: Directory,
    /// The feature level of its shard.
    pub level: FeatureLevel,
    /// The numbers of shards and voters at founding.
    pub founded: (u32, usize),
    /// The policy in force.
    pub policy: ClusterPolicy,
    /// The nodes that answer.
    pub up: BTreeSet<NodeId>,
    /// The shards that have a leader.
    pub shards: Vec<ShardView>,
    /// The commands a second of the shards that have any.
    pub rates: BTreeMap<ShardId, u64>,
    /// The shards that no split can help.
    pub hot_spots: Vec<HotSpot>,
    /// The measured round trips between regions.
    pub distances: Distances,
}

/// A region, and what is in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionReport {
    /// Its name.
    pub region: String,
    /// The nodes in the region.
    pub nodes: Vec<NodeId>,
    /// How many shards they lead.
    pub leads: u32,
    /// How many shards have their home there.
    pub homes: u32,
    /// The measured round-trip time to each other region, in microseconds.
    pub round_trips: Vec<(String, u64)>,
    /// The staleness bound of its replicas in milliseconds, by the leader's region.
    pub ages: Vec<(String, u64)>,
    /// The standbys that the controller keeps there; `None` from an earlier release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standbys: Option<StandbyUsage>,
}

impl RegionReport {
    /// The age of replicas that cannot prove any staleness bound.
    pub const UNKNOWN_AGE: u64 = u64::MAX;
}

/// The standbys that the controller keeps in a region.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StandbyUsage {
    /// The copies of shards whose voters are all in another region.
    pub remote_copies: u32,
    /// Those that only readers need.
    pub for_readers: u32,
    /// The most that readers may get.
    pub budget: u32,
}

/// A job's progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobReport {
    /// The job.
    pub id: JobId,
    /// What it is to achieve.
    pub task: Task,
    /// Its state.
    pub state: JobState,
    /// How many shards are done.
    pub done: u32,
    /// How many shards were concerned when the job began.
    pub of: u32,
    /// What the job waits for, or why it has ended.
    pub reason: String,
    /// Whether an operator has paused it.
    pub paused: bool,
}

/// The state of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum JobState {
    /// The job is making progress.
    Running,
    /// The job waits for something.
    Waiting,
    /// The job succeeded.
    Done,
    /// The job was cancelled or is impossible.
    Failed,
}

impl JobState {
    /// The label for scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Waiting => "waiting",
            Self::Done => "done",
            Self::Failed => "failed",
        }
    }
}

/// The explanation of a shard's placement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Why")]
pub struct PlacementReport {
    /// The shard as its leader reports it; `None` if no leader does.
    pub view: Option<ShardView>,
    /// The failures that its quorum system tolerates, if it has a leader.
    pub survives: Option<FaultTolerance>,
    /// Where its leader should be, if that was chosen.
    pub home: Option<Home>,
    /// Its move under way.
    pub moving: Option<Move>,
    /// Its last moves, the latest first.
    pub past: Vec<PastMove>,
    /// Where its replicas are; `None` without a leader, and from an earlier release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub layout: Option<Box<ShardLayout>>,
}

/// Where a shard's replicas are, what they are for, and whether it is split.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardLayout {
    /// What the shard should survive.
    pub survive: Survive,
    /// Its voters, and then its standbys.
    pub replicas: Vec<ReplicaPlace>,
    /// Why it is split, or is not.
    pub splits: SplitReport,
}

/// One replica of a shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaPlace {
    /// Its node.
    pub node: NodeId,
    /// The node's region.
    pub region: String,
    /// The node's zone; empty if it names none.
    pub zone: String,
    /// What it is for.
    pub role: ReplicaRole,
}

/// What a replica is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReplicaRole {
    /// It votes.
    Voter,
    /// The shard can be recovered from it if its home is lost.
    RemoteCopy,
    /// It serves the readers of its region.
    ReadStandby,
    /// An operator has added it, or it is about to vote.
    Standby,
}

impl ReplicaRole {
    /// The label for scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::Voter => "voter",
            Self::RemoteCopy => "remote_copy",
            Self::ReadStandby => "read_standby",
            Self::Standby => "standby",
        }
    }
}
