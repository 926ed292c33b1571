//! The directory's report on the cluster's policy.

use paxos::NodeId;
use placement::{PolicyBook, ShardId};
use serde::{Deserialize, Serialize};

/// The policy in force, and how far the cluster follows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyReport {
    /// The number of shards at founding, to which the entries refer.
    pub shards: u32,
    /// Default read levels and placement.
    pub book: PolicyBook,
    /// Where `book` comes from.
    pub source: PolicySource,
    /// The replicas of a node that is silent for this many seconds are replaced; 0 means never.
    pub replace_after_s: u64,
    /// The nodes grouped by the policies in their `world.toml`, the largest group first.
    pub world_files: Vec<Vec<NodeId>>,
    /// The nodes grouped by `replace_after_s` in their `live.toml`, likewise.
    pub live_files: Vec<Vec<NodeId>>,
    /// The shards that do not meet the policy.
    pub unmet: Unmet,
}

/// Where the policy in force comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PolicySource {
    /// The nodes' files.
    Files,
    /// `admin policy apply`.
    Operator,
    /// The nodes have never all reported the same files, so the defaults apply.
    Defaults,
}

/// The shards that do not meet the policy, by requirement. Shards without a leader are not checked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unmet {
    /// Shards with another number of voters than the policy names; if it names none, with fewer than at founding.
    pub replicas: Vec<ShardId>,
    /// Shards that would not survive the loss of a region, although the policy asks for that or the nodes allow a better spread.
    pub spread: Vec<ShardId>,
    /// Shards that are led from outside the home that the policy names.
    pub home: Vec<ShardId>,
}

impl Unmet {
    /// Each requirement's label for scripts and metrics, with its shards.
    pub fn by_requirement(&self) -> [(&'static str, &[ShardId]); 3] {
        [("replicas", &self.replicas), ("spread", &self.spread), ("home", &self.home)]
    }
}
