//! The status of nodes and shards.

use client::{NodeState, NodeStatus, ShardStatus};
use paxos::NodeId;
use serde::Serialize;
use std::collections::BTreeMap;
use ts_rs::TS;
use utoipa::ToSchema;

/// A node.
#[expect(clippy::struct_field_names, reason = "scripts rely on the key")]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Node {
    node: String,
    region: String,
    /// Its zone, if it is up and names one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    zone: Option<String>,
    /// Its machine, or its own name if it names none. It may be unknown while the node is down.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub machine: Option<String>,
    /// Its process id.
    pid: Option<u32>,
    /// `up` or `down`.
    state: &'static str,
    /// How many shards it leads.
    leads: u32,
    /// How many replicas it holds.
    replicas: u32,
    quic: String,
    http: String,
    data: Option<String>,
    /// The feature level of its data.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    level: Option<u32>,
    /// The counters of a node that is up. In TypeScript: `Node & Partial<Figures>`.
    #[serde(flatten, skip_serializing_if = "Option::is_none")]
    #[ts(skip)]
    figures: Option<NodeStats>,
    /// Why it is down.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    why: Option<String>,
}

/// What a node reports about itself. Counters begin when it starts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
#[ts(rename = "Figures")]
#[schema(as = Figures)]
pub struct NodeStats {
    version: String,
    /// The other nodes that it hears from.
    hears: Vec<String>,
    /// Syncs of its log.
    #[ts(type = "number")]
    syncs: u64,
    #[ts(type = "number")]
    log_records: u64,
    #[ts(type = "number")]
    log_bytes: u64,
    /// Commands answered.
    #[ts(type = "number")]
    commands: u64,
    /// Reads answered.
    #[ts(type = "number")]
    reads: u64,
    /// CPU time used.
    #[ts(type = "number")]
    cpu_ms: u64,
    /// Resident memory.
    #[ts(type = "number")]
    memory_bytes: u64,
    /// How many slots the slowest follower is behind, in the worst of the shards that this node leads.
    #[ts(type = "number")]
    lag: u64,
}

impl From<&NodeStatus> for Node {
    fn from(node: &NodeStatus) -> Self {
        let entry = &node.entry;
        let level = node.level.map(|level| level.0);
        match &node.state {
            NodeState::Up(report) => Self {
                node: entry.id.to_string(),
                region: report.region.clone(),
                zone: Some(report.zone.clone()).filter(|zone| !zone.is_empty()),
                machine: Some(if report.machine.is_empty() { entry.id.to_string() } else { report.machine.clone() }),
                pid: Some(report.pid),
                state: "up",
                leads: report.leads,
                replicas: report.replicas,
                quic: report.quic.clone(),
                http: report.http.clone(),
                data: Some(report.data.clone()),
                level,
                figures: Some(NodeStats {
                    version: report.version.clone(),
                    hears: report.hears.iter().map(NodeId::to_string).collect(),
                    syncs: report.figures.syncs,
                    log_records: report.figures.log_records,
                    log_bytes: report.figures.log_bytes,
                    commands: report.figures.commands,
                    reads: report.figures.reads,
                    cpu_ms: report.figures.cpu_ms,
                    memory_bytes: report.figures.memory_bytes,
                    lag: report.figures.lag,
                }),
                why: None,
            },
            NodeState::Down(why) => Self {
                node: entry.id.to_string(),
                region: entry.region.clone(),
                zone: None,
                machine: None,
                pid: None,
                state: "down",
                leads: 0,
                replicas: 0,
                quic: entry.quic.clone(),
                http: entry.http.clone(),
                data: None,
                level,
                figures: None,
                why: Some(why.clone()),
            },
        }
    }
}

/// A shard.
#[expect(clippy::struct_field_names, reason = "scripts rely on the key")]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Shard {
    shard: u32,
    /// The first and the last bucket.
    buckets: [u16; 2],
    leader: Option<String>,
    ballot: String,
    voters: Vec<String>,
    standbys: Vec<String>,
    /// The last slot that any replica knows to be chosen.
    #[ts(type = "number")]
    chosen: u64,
    /// The last slot that each replica has applied, for those that answer.
    #[ts(type = "{ [node: string]: number }")]
    applied: BTreeMap<String, u64>,
    /// How many of its fields have an owner.
    #[ts(type = "number")]
    fields: u64,
}

impl From<&ShardStatus> for Shard {
    fn from(status: &ShardStatus) -> Self {
        let names = |nodes: &[NodeId]| nodes.iter().map(NodeId::to_string).collect();
        Self {
            shard: status.shard.0,
            buckets: [status.buckets.0, status.buckets.1],
            leader: status.leader.map(|node| node.to_string()),
            ballot: status.ballot.to_string(),
            voters: names(&status.voters),
            standbys: names(&status.standbys),
            chosen: status.chosen.0,
            applied: status.replicas.iter().map(|(node, report)| (node.to_string(), report.applied.0)).collect(),
            fields: status.fields,
        }
    }
}

/// A cluster's nodes and shards.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Cluster {
    nodes: Vec<Node>,
    shards: Vec<Shard>,
    /// Nodes whose replicas are missing from `shards`, and why.
    missing: BTreeMap<String, String>,
}

impl Cluster {
    /// Combines the nodes' reports.
    pub fn new(nodes: &[NodeStatus], shards: &client::Shards) -> Self {
        Self {
            nodes: nodes.iter().map(Node::from).collect(),
            shards: shards.shards.iter().map(Shard::from).collect(),
            missing: shards.missing.iter().map(|(node, why)| (node.to_string(), why.clone())).collect(),
        }
    }
}
