//! Operators' requests, and the reports about nodes, shards and jobs.

use super::convert::mirror;
use super::rules::{RuleBook, Ruleset};
use client::NodeEntry;
use paxos::{Ballot, NodeId, Slot};
use placement::directory::{Move, PastMove, Task};
use placement::homes::Home;
use placement::planner::{Plan, ShardView};
use placement::{ClusterPolicy, FaultTolerance, JobId, PolicyBook, RotationStep, ShardId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::audit::{Alarm, AuditedAnswer, AuditedLevel, RegionPair};
use wire::{Checksum, JobState, NodeFigures, NodeLevel, PolicySource, Unmet};
use world::{Bucket, FeatureLevel};

/// A request to the directory. Repeating one has no further effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DirectoryAsk {
    Jobs,
    Begin(Task),
    Split(ShardId),
    Merge(ShardId, ShardId),
    Undrain(NodeId),
    Pause(JobId, bool),
    Plan,
    Why(ShardId),
    Move(ShardId, NodeId, NodeId),
    Home(ShardId, NodeId),
    Regions,
    Adopt(#[serde(with = "super::rules::as_ruleset")] Box<RuleBook>),
    Rules,
    Policy,
    ApplyPolicy { policy: Box<ClusterPolicy>, dry_run: bool },
    Rotate(Box<RotationStep>),
    AdoptRuleset(Box<Ruleset>),
}

impl From<DirectoryAsk> for wire::DirectoryAsk {
    fn from(ask: DirectoryAsk) -> Self {
        match ask {
            DirectoryAsk::Jobs => Self::Jobs,
            DirectoryAsk::Begin(task) => Self::Begin(task),
            DirectoryAsk::Split(shard) => Self::Split(shard),
            DirectoryAsk::Merge(left, right) => Self::Merge(left, right),
            DirectoryAsk::Undrain(node) => Self::Undrain(node),
            DirectoryAsk::Pause(job, pauses) => Self::Pause(job, pauses),
            DirectoryAsk::Plan => Self::Plan,
            DirectoryAsk::Why(shard) => Self::Why(shard),
            DirectoryAsk::Move(shard, from, to) => Self::Move(shard, from, to),
            DirectoryAsk::Home(shard, node) => Self::Home(shard, node),
            DirectoryAsk::Regions => Self::Regions,
            DirectoryAsk::Rules => Self::Rules,
            DirectoryAsk::Policy => Self::Policy,
            DirectoryAsk::ApplyPolicy { policy, dry_run } => Self::ApplyPolicy { policy, dry_run },
            DirectoryAsk::Rotate(step) => Self::Rotate(step),
            DirectoryAsk::Adopt(book) => Self::AdoptKeepingMechanics(Box::new((*book).into())),
            DirectoryAsk::AdoptRuleset(rules) => Self::Adopt(Box::new((*rules).into())),
        }
    }
}

impl DirectoryAsk {
    pub fn since(&self) -> FeatureLevel {
        wire::DirectoryAsk::from(self.clone()).since()
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum DirectoryAnswer <- wire::DirectoryAnswer {
        Jobs(a: Vec<JobReport>), Done(a: Option<JobId>), Plan(a: Plan), Why(a: PlacementReport),
        Regions(a: Vec<RegionReport>), Rules { version: u32, behind: u32 }, Policy(a: Box<PolicyReport>),
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub struct RegionReport <- wire::RegionReport {
        region: String, nodes: Vec<NodeId>, leads: u32, homes: u32, round_trips: Vec<(String, u64)>,
        ages: Vec<(String, u64)>,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub struct JobReport <- wire::JobReport {
        id: JobId, task: Task, state: JobState, done: u32, of: u32, reason: String, paused: bool,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename = "Why")]
    pub struct PlacementReport <- wire::PlacementReport {
        view: Option<ShardView>, survives: Option<FaultTolerance>, home: Option<Home>, moving: Option<Move>,
        past: Vec<PastMove>,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub struct PolicyReport <- wire::PolicyReport {
        shards: u32, book: PolicyBook, source: PolicySource, replace_after_s: u64, world_files: Vec<Vec<NodeId>>,
        live_files: Vec<Vec<NodeId>>, unmet: Unmet,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub struct UpgradeReport <- wire::UpgradeReport {
        cluster: FeatureLevel, target: FeatureLevel, held: bool, due_ms: Option<u64>, nodes: Vec<NodeLevel>,
        behind: u32,
    }
}

mirror! {
    #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
    pub struct AuditReport <- wire::audit::AuditReport {
        reads: BTreeMap<(AuditedLevel, RegionPair), Vec<Option<AuditedAnswer>>>,
        convergence: BTreeMap<RegionPair, Vec<Option<u32>>>, false_receipts: u64, alarms: Vec<Alarm>,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub struct ReplicaChecksums <- wire::ReplicaChecksums {
        shard: ShardId, checksums: Vec<Checksum>, differs: Option<(NodeId, Slot)>,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub struct NodeReport <- wire::NodeReport {
        node: NodeId, region: String, pid: u32, quic: String, http: String, data: String, version: String, leads: u32,
        replicas: u32, hears: Vec<NodeId>, figures: NodeFigures,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub struct ReplicaReport <- wire::ReplicaReport {
        shard: ShardId, buckets: (u16, u16), leader: Option<NodeId>, ballot: Ballot, voters: Vec<NodeId>,
        standbys: Vec<NodeId>, unheeded: Vec<NodeId>, configuration: u64, chosen: Slot, applied: Slot,
        checkpointed: Slot, fields: u64,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct NodeStatus <- client::NodeStatus {
        entry: NodeEntry, state: NodeState, level: Option<FeatureLevel>,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum NodeState <- client::NodeState {
        Up(a: Box<NodeReport>), Down(a: String),
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct ShardStatus <- client::ShardStatus {
        shard: ShardId, buckets: (u16, u16), leader: Option<NodeId>, ballot: Ballot, voters: Vec<NodeId>,
        standbys: Vec<NodeId>, chosen: Slot, fields: u64, replicas: BTreeMap<NodeId, ReplicaReport>,
    }
}

mirror! {
    #[derive(Clone, Debug, Default, PartialEq, Eq)]
    pub struct Shards <- client::Shards {
        shards: Vec<ShardStatus>, missing: BTreeMap<NodeId, String>,
    }
}

impl Shards {
    pub fn unseen(&self) -> u32 {
        Bucket::outside(self.shards.iter().map(|shard| shard.buckets))
    }
}
