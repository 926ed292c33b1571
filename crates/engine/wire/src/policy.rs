//! The directory's report on the cluster's policy.

use paxos::NodeId;
use placement::{PolicyBook, ShardId};
use serde::{Deserialize, Serialize};
use world::FeatureLevel;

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
    /// The most standbys for readers in each region, if an operator has set it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_standbys: Option<u32>,
}

impl PolicyReport {
    /// The feature level that a reader needs.
    pub(crate) fn since(&self) -> FeatureLevel {
        match self.read_standbys {
            _ if !self.unmet.residency.is_empty() => FeatureLevel::SEVENTH,
            Some(_) => self.book.since().max(FeatureLevel::FOURTH),
            None => self.book.since(),
        }
    }
}

/// What a policy would mean for the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyReview {
    /// The lasting homes that would change.
    pub homes: Vec<HomeChange>,
    /// What the operator should know.
    pub caveats: Vec<String>,
}

/// The shards whose lasting home would change from one region to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HomeChange {
    /// Their home now, if they have one.
    pub from: Option<String>,
    /// Their new home, if they would have one.
    pub to: Option<String>,
    /// Their number.
    pub shards: u32,
    /// The number of their owned fields.
    pub fields: u64,
    /// The number of their wallets; `None` below feature level 7.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wallets: Option<u64>,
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
    /// Shards that would not survive the loss of a region, although the policy asks for that or the nodes allow a better spread. With
    /// `survive = "zone"`: shards whose voters are not in different zones at home, or that have no copy in another region.
    pub spread: Vec<ShardId>,
    /// Shards that are led from outside the home that the policy names.
    pub home: Vec<ShardId>,
    /// Shards with a replica in a region that `only_in` excludes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub residency: Vec<ShardId>,
}

impl Unmet {
    /// Each requirement's label for scripts and metrics, with its shards.
    pub fn by_requirement(&self) -> [(&'static str, &[ShardId]); 4] {
        [("replicas", &self.replicas), ("spread", &self.spread), ("home", &self.home), ("residency", &self.residency)]
    }
}
