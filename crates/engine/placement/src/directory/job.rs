//! Long-running changes to the cluster, such as drains and splits, and the replica moves that carry them out.

use crate::map::ShardId;
use paxos::NodeId;
use primitives::{Bucket, FeatureLevel, Millis};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// The number of a job. Jobs are numbered from 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct JobId(pub u64);

impl fmt::Display for JobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

impl FromStr for JobId {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.parse().map(Self)
    }
}

/// What a job is to achieve.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Task {
    /// Moves all leaderships off the node.
    DrainLeaders(NodeId),
    /// Moves all replicas off the node.
    Drain(NodeId),
    /// Drains the node, then removes it from the cluster.
    Remove(NodeId),
    /// Re-replicates the shards of a node that has been unreachable for too long.
    Replace(NodeId),
    /// Balances replicas and leaderships over all nodes.
    Rebalance,
    /// Splits the end of a shard's range off into a child shard.
    Split {
        /// The shard that is split.
        shard: ShardId,
        /// The child's first bucket.
        at: Bucket,
    },
    /// Merges a child shard into its left neighbour.
    Merge(ShardId),
}

impl Task {
    /// The name of this kind of job, for scripts.
    pub fn kind(self) -> &'static str {
        match self {
            Self::DrainLeaders(_) => "drain-leaders",
            Self::Drain(_) => "drain",
            Self::Remove(_) => "remove-node",
            Self::Replace(_) => "replace-node",
            Self::Rebalance => "rebalance",
            Self::Split { .. } => "split",
            Self::Merge(_) => "merge",
        }
    }

    /// How thoroughly the job drains its node; a higher rank subsumes a lower. `Replace` has none, because the node may come back.
    pub(super) fn drain_rank(self) -> u8 {
        match self {
            Self::DrainLeaders(_) => 1,
            Self::Drain(_) => 2,
            Self::Remove(_) => 3,
            Self::Replace(_) | Self::Rebalance | Self::Split { .. } | Self::Merge(_) => 0,
        }
    }

    /// The node that the job is about, if it is about one.
    pub fn node(self) -> Option<NodeId> {
        match self {
            Self::DrainLeaders(node) | Self::Drain(node) | Self::Remove(node) | Self::Replace(node) => Some(node),
            Self::Rebalance | Self::Split { .. } | Self::Merge(_) => None,
        }
    }
}

/// How a job ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Ending")]
pub enum JobOutcome {
    /// The job succeeded.
    Done,
    /// The job was cancelled or is impossible, for this reason.
    Failed(String),
}

/// A change under way, or one that has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Job {
    /// What it is to achieve.
    pub task: Task,
    /// How many shards were concerned when it began.
    pub of: u32,
    /// When it began.
    pub begun: Millis,
    /// Whether an operator has paused it.
    pub paused: bool,
    /// How it ended, if it has.
    pub ending: Option<JobOutcome>,
}

/// Why a replica moves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reason {
    /// An operator drains or removes the node.
    Drained,
    /// The node has been silent for too long.
    Lost,
    /// The node had more than its share.
    Uneven,
    /// An operator wants it there.
    Asked,
    /// The shard's leader should be in that region.
    Home,
    /// Too many of the shard's replicas were in one region.
    Crowded,
    /// The shard's voters should be in different zones, and on different machines.
    Zones,
    /// The policy does not allow the shard in that region.
    Residency,
}

impl Reason {
    /// The feature level with which this was introduced.
    pub fn since(self) -> FeatureLevel {
        match self {
            Self::Drained | Self::Lost | Self::Uneven | Self::Asked | Self::Home | Self::Crowded => {
                FeatureLevel::SECOND
            }
            Self::Zones => FeatureLevel::FOURTH,
            Self::Residency => FeatureLevel::SEVENTH,
        }
    }

    /// The nearest reason that a reader of this feature level knows.
    #[must_use]
    pub fn for_level(self, level: FeatureLevel) -> Self {
        if self.since() <= level { self } else { Self::Home }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Drained => "that node is being drained",
            Self::Lost => "that node has been silent for too long",
            Self::Uneven => "that node had more than its share",
            Self::Asked => "an operator asked for it",
            Self::Home => "the shard's leader should be in that region",
            Self::Crowded => "too many of its replicas were in one region",
            Self::Zones => "its voters should be in different zones, and on different machines",
            Self::Residency => "`only_in` does not allow the shard in that node's region",
        })
    }
}

/// The move of a replica from one node to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    /// The shard.
    pub shard: ShardId,
    /// The node that gives the replica up.
    pub from: NodeId,
    /// The node that gets one.
    pub to: NodeId,
    /// Why.
    pub reason: Reason,
}

/// A move that has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastMove {
    /// The move.
    pub what: Move,
    /// When it ended.
    pub at: Millis,
    /// Whether the replica has arrived. If not, another change came first.
    pub arrived: bool,
}
