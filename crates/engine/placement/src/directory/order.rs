//! The commands of the directory's state machine.

use super::{Control, JobId, JobOutcome, Location, Move, StandbyMark, Task};
use crate::cluster_record::{ClusterPolicy, KeyId, WorldId};
use crate::home_map::HomeMap;
use crate::homes::HomeSource;
use crate::keyring::{OtherRotation, RotationStep};
use crate::map::ShardId;
use crate::merged_shards::MergedShards;
use crate::splits::SplitDecision;
use paxos::NodeId;
use primitives::{FeatureLevel, Millis};
use serde::{Deserialize, Serialize};

/// A change of the directory. Repeating one has no further effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Order<R> {
    /// Registers a node, or updates its location.
    List(NodeId, Location),
    /// Begins a job. `of` is the number of shards concerned.
    Begin {
        /// What is to be achieved.
        task: Task,
        /// How many shards are concerned.
        of: u32,
    },
    /// Records that an operator placed replicas or leaders manually at this time.
    ByHand(Millis),
    /// Returns a node to service, and cancels the jobs that drain it.
    Undrain(NodeId),
    /// Pauses or resumes a job.
    Pause(JobId, bool),
    /// Ends a job.
    End(JobId, JobOutcome),
    /// Starts these moves.
    Moves(Vec<Move>),
    /// Ends the moves of these shards, each with whether the replica arrived.
    Moved(Vec<(ShardId, bool)>),
    /// Sets the home regions of these shards.
    Homes(Vec<(ShardId, String, HomeSource)>),
    /// Replaces the rule book.
    Rules(Box<R>),
    /// Records the world's id and its present rules, unless there is a record of them.
    Identify(WorldId, Box<R>),
    /// Records the keys of these nodes, unless they have one on record.
    Keys(Vec<(NodeId, KeyId)>),
    /// Applies an operator's policy.
    Policy(Box<ClusterPolicy>),
    /// Records the policy on which all nodes' files agree.
    PolicyFiles(Box<ClusterPolicy>),
    /// An operator's order that was validated against this [revision](super::Directory::revision). At any other it is refused.
    AtRevision(u64, Box<Self>),
    /// Removes nodes that are lost for good, without draining them. It ends a recovery.
    Expel(Vec<NodeId>, MergedShards),
    /// Takes a step of a key rotation.
    Rotate(Box<RotationStep>),
    /// Replaces the lasting homes.
    HomeMap(Box<HomeMap>),
    /// Sets or clears these marks.
    MarkStandbys(Vec<(StandbyMark, bool)>),
    /// Begins a split that the policy asks for, and records why, unless the shard is being split.
    Split(SplitDecision),
    /// An order of feature level 6.
    Control(Box<Control>),
    /// Raises the count of recoveries to this even number, because the cluster has gone back to a copy of its disks.
    RolledBack(u32),
}

impl<R: primitives::Edition> Order<R> {
    /// The moves that the order starts.
    pub fn moves(&self) -> &[Move] {
        if let Self::Control(control) = self
            && let Control::Move(begun) = &**control
        {
            return std::slice::from_ref(begun);
        }
        if let Self::Moves(moves) = self { moves } else { &[] }
    }

    /// The feature level with which the order was introduced.
    pub fn since(&self) -> FeatureLevel {
        match self {
            Self::List(_, location) => location.since(),
            Self::Moves(moves) => moves.iter().map(|next| next.reason.since()).fold(FeatureLevel::SECOND, Ord::max),
            Self::Policy(policy) | Self::PolicyFiles(policy) => policy.since(),
            Self::AtRevision(_, order) => order.since().max(FeatureLevel::THIRD),
            Self::HomeMap(map) => map.since(),
            Self::MarkStandbys(_) => FeatureLevel::FOURTH,
            Self::Split(decision) => decision.load.since(),
            Self::Control(_) => FeatureLevel::SIXTH,
            Self::RolledBack(_) => FeatureLevel::SEVENTH,
            Self::Begin { .. }
            | Self::ByHand(_)
            | Self::Undrain(_)
            | Self::Pause(..)
            | Self::End(..)
            | Self::Moved(_)
            | Self::Homes(_) => FeatureLevel::SECOND,
            Self::Rules(rules) => rules.since().max(FeatureLevel::SECOND),
            Self::Identify(..) | Self::Keys(_) | Self::Rotate(_) | Self::Expel(..) => FeatureLevel::THIRD,
        }
    }
}

/// Why an order was refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OrderError<E> {
    /// The directory does not list the node.
    #[error("there is no node {0}: `icefarm admin nodes` lists them")]
    NoSuchNode(NodeId),
    /// There is no such job, or it has ended.
    #[error("no job {0} is under way: `icefarm admin jobs` lists them")]
    NoSuchJob(JobId),
    /// The rule book is not a valid successor of the current one.
    #[error(transparent)]
    NotASuccessor(#[from] E),
    /// The step does not belong to the current rotation.
    #[error(transparent)]
    Rotation(OtherRotation),
    /// Two rolling restarts could stop a majority.
    #[error("another rolling restart is under way: `icefarm admin rolling-restart --cancel` ends it")]
    OtherRestart,
    /// The rolling restart has lost its lease.
    #[error("the rolling restart was cancelled, or has expired")]
    RestartEnded,
    /// Another order was applied after this one had been validated. A retry validates it again.
    #[error("another order came first")]
    Conflict,
}
