//! What operators ask of the directory, and what they are told.

use crate::PolicyReport;
use paxos::NodeId;
use placement::directory::{Move, PastMove, Task};
use placement::homes::Home;
use placement::planner::{Plan, ShardView};
use placement::{ClusterPolicy, JobId, ShardId, Survival};
use serde::{Deserialize, Serialize};
use world::RuleBook;
use world::rules::NotASuccessor;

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
    /// Pauses a job, or lets it go on.
    Pause(JobId, bool),
    /// Shows what a job to even out the nodes would do.
    Plan,
    /// Asks why a shard is where it is.
    Why(ShardId),
    /// Moves a replica of a shard from the first node to the second.
    Move(ShardId, NodeId, NodeId),
    /// Has the leader of a shard stay in the region of this node.
    Home(ShardId, NodeId),
    /// Lists the regions.
    Regions,
    /// Puts these rules into force in every shard.
    Adopt(Box<RuleBook>),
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
}

/// The directory's answer to a [`DirectoryAsk`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DirectoryAnswer {
    /// The jobs, by number.
    Jobs(Vec<JobReport>),
    /// It is done, or begun as this job.
    Done(Option<JobId>),
    /// What would move.
    Plan(Plan),
    /// Why a shard is where it is.
    Why(Why),
    /// The regions, by name.
    Regions(Vec<RegionReport>),
    /// The rules that every shard has or will have, by their version.
    Rules {
        /// The version.
        version: u32,
        /// How many shards still have earlier ones, or have no leader who could tell.
        behind: u32,
    },
    /// The policy in force.
    Policy(Box<PolicyReport>),
}

/// A region, and what is in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionReport {
    /// Its name.
    pub region: String,
    /// The nodes that stand there.
    pub nodes: Vec<NodeId>,
    /// How many shards they lead.
    pub leads: u32,
    /// How many shards have their home there.
    pub homes: u32,
    /// The time to each other region and back, in microseconds, as far as it was measured.
    pub round_trips: Vec<(String, u64)>,
    /// How old what its replicas show can be, in milliseconds, by the region from where it is led.
    pub ages: Vec<(String, u64)>,
}

/// How far a job has come.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobReport {
    /// The job.
    pub id: JobId,
    /// What it is to achieve.
    pub task: Task,
    /// Its state.
    pub state: JobState,
    /// How many shards are done, and below it of how many.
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
    /// The job gets on.
    Running,
    /// The job waits for something.
    Waiting,
    /// The job has achieved what it was for.
    Done,
    /// The job was called off.
    Failed,
}

impl JobState {
    /// The word for scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Waiting => "waiting",
            Self::Done => "done",
            Self::Failed => "failed",
        }
    }
}

/// Why a shard is where it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Why {
    /// The shard as its leader reports it; `None` if no leader does.
    pub view: Option<ShardView>,
    /// What its quorums survive, if it has a leader.
    pub survives: Option<Survival>,
    /// Where its leader should be, if that was chosen.
    pub home: Option<Home>,
    /// Its move under way.
    pub moving: Option<Move>,
    /// Its last moves, the latest first.
    pub past: Vec<PastMove>,
}
