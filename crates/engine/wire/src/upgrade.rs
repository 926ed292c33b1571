//! Rolling upgrades: the versions and feature levels that nodes report to each other and to operators.

use crate::processes::{ProcessGroup, ProcessKind};
use paxos::NodeId;
use serde::{Deserialize, Serialize};
use world::FeatureLevel;

/// A node's program version and feature levels.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Standing")]
pub struct NodeVersion {
    /// The version of its program, for people.
    pub program: String,
    /// The highest feature level that its program reads.
    pub reads: FeatureLevel,
    /// The feature level of its data: programs that do not read it can no longer start on that data.
    pub data: FeatureLevel,
    /// The feature level of the program that created its data directory.
    #[serde(rename = "born")]
    pub oldest: FeatureLevel,
    /// The feature level of every node's data, as far as this node knows.
    pub cluster: FeatureLevel,
    /// Whether the cluster stays at its feature level, according to the latest setting that the node knows.
    pub hold: Hold,
}

/// Whether the cluster stays at its feature level until an operator raises it. If two nodes disagree, the greater value
/// counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Hold {
    /// Counts the changes of this setting.
    pub number: u64,
    /// Whether the cluster stays.
    pub on: bool,
}

/// An operator's request about feature levels.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum UpgradeOrder {
    /// Reports the current state.
    Status,
    /// Raises the cluster to the highest level that every node reads. Afterwards, earlier programs can no longer start
    /// on its data.
    Finalize,
    /// Sets whether the cluster stays at its level until told otherwise.
    Hold(bool),
}

/// What a node knows of the cluster's feature level.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpgradeReport {
    /// The level of every node's data.
    pub cluster: FeatureLevel,
    /// The level that the cluster is being raised to, or could be raised to: the highest one that every node reads.
    pub target: FeatureLevel,
    /// Whether the cluster stays at its level until an operator raises it.
    pub held: bool,
    /// The milliseconds until the cluster raises its level automatically, provided that every node stays reachable and reads that level.
    pub due_ms: Option<u64>,
    /// All nodes, in order.
    pub nodes: Vec<NodeLevel>,
    /// How many of the shards on the answering node have logs below the cluster's level.
    pub behind: u32,
    /// The gateways, archivers and history processes that the answering node hears or expects.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub processes: Vec<ProcessLevel>,
}

/// The processes of one group that read the same feature level.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessLevel {
    /// Their group. Its name is empty if the processes are too old to report one.
    pub group: ProcessGroup,
    /// The highest feature level that they read; `None` if they are expected, and do not report.
    pub reads: Option<FeatureLevel>,
    /// How many they are.
    pub count: u32,
}

impl ProcessLevel {
    /// Why these processes keep the cluster from moving to `target`, with the remedy.
    pub fn obstacle(&self, target: FeatureLevel) -> Option<String> {
        let kind = self.group.kind;
        let noun = match kind {
            ProcessKind::Archiver => "an archiver",
            ProcessKind::History => "a history process",
            ProcessKind::Gateway => "a gateway",
        };
        let name = if self.group.name.is_empty() { String::new() } else { format!(" ({})", self.group.name) };
        let needed = target.first_version();

        match self.reads {
            Some(reads) if reads >= target => None,
            Some(reads) => {
                Some(format!("{noun}{name} runs version {}: restart it with {needed} or later", reads.first_version()))
            }
            None => Some(format!(
                "{noun}{name} is expected and does not report: start it with {needed} or later, or run `icefarm admin retire {}`",
                kind.word()
            )),
        }
    }
}

/// What a node knows about another node's program, or its own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeLevel {
    /// The node.
    pub node: NodeId,
    /// Whether the node is being heard from.
    pub heard: bool,
    /// The version of its program; `None` if that is a program of the first release, which does not say, or if the node
    /// was never heard from.
    pub program: Option<String>,
    /// The highest feature level that its program reads; `None` if the node was never heard from.
    pub reads: Option<FeatureLevel>,
    /// The feature level of its data.
    pub data: FeatureLevel,
}
