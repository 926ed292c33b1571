//! The consistency audit: the requests that a node samples for its auditor, and the auditor's report.

use paxos::{NodeId, Slot};
use placement::{Level, ShardId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use world::FieldId;

/// A live request that a node has sampled. It never leaves the node's process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sample {
    /// What was requested.
    pub request: Sampled,
    /// A field that the request concerned.
    pub field: FieldId,
    /// The field's shard.
    pub shard: ShardId,
    /// The sampling node, which has a replica of the shard.
    pub node: NodeId,
    /// The shard's leader, or a voter if the node knows none.
    pub leader: NodeId,
    /// The shard's members, and their regions.
    pub regions: BTreeMap<NodeId, String>,
}

/// The kind of a [`Sample`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sampled {
    /// A read at this level.
    Read(Level),
    /// A command that was acknowledged just now, with this slot in its receipt.
    Write(Slot),
}

/// What one node's auditor has found recently.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditReport {
    /// The audited reads; `None` is one without an answer.
    pub reads: BTreeMap<(AuditedLevel, RegionPair), Vec<Option<AuditedAnswer>>>,
    /// The microseconds until a replica showed a write; `None` is a replica that did not in time.
    pub convergence: BTreeMap<RegionPair, Vec<Option<u32>>>,
    /// The number of false receipts since the node started.
    pub false_receipts: u64,
    /// The latest of them.
    pub alarms: Vec<Alarm>,
}

/// A [`Level`] without its bound, so that a report has few rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[expect(missing_docs, reason = "`Level` documents each")]
pub enum AuditedLevel {
    Strong,
    Bounded,
    Session,
    Eventual,
}

impl AuditedLevel {
    /// The stable label for scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::Strong => "strong",
            Self::Bounded => "bounded",
            Self::Session => "session",
            Self::Eventual => "eventual",
        }
    }
}

impl From<Level> for AuditedLevel {
    fn from(level: Level) -> Self {
        match level {
            Level::Strong => Self::Strong,
            Level::Bounded(_) => Self::Bounded,
            Level::Session => Self::Session,
            Level::Eventual => Self::Eventual,
        }
    }
}

/// The regions between which something was measured.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RegionPair {
    /// The region of the reader, or of the replica that converges.
    pub region: String,
    /// The region of the shard's leader.
    pub leader: String,
}

/// The audit of one answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditedAnswer {
    /// How long the read took, in microseconds.
    pub latency_us: u32,
    /// The staleness bound that the receipt stated.
    pub bound_ms: Option<u64>,
    /// How the answer compares with the leader's state.
    pub freshness: Freshness,
}

/// Whether an answer lacked a write to its shard that was acknowledged before the read began.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Freshness {
    /// It lacked none.
    Fresh,
    /// It lacked one that had been acknowledged at least this many microseconds earlier.
    Stale(u32),
    /// A write ran concurrently, the leader did not answer, or the shard was split or merged.
    Undetermined,
}

impl Freshness {
    /// The stable label for scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::Fresh => "fresh",
            Self::Stale(_) => "stale",
            Self::Undetermined => "undetermined",
        }
    }
}

/// A false receipt: an answer was older than its receipt allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alarm {
    /// The receipt.
    pub receipt: crate::Receipt,
    /// The answer was at least this stale, in microseconds.
    pub staleness_us: u32,
}
