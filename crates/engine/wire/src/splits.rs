//! Automatic splits: the controller's questions to shards' leaders, and its reports to operators.

use placement::ShardId;
use placement::splits::{Load, LoadProfile, PastSplit, Peak, SplitLimits};
use serde::{Deserialize, Serialize};
use std::fmt;
use world::FeatureLevel;

/// A message between the controller and a shard's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProfileMessage {
    /// Asks how the shard's load is spread. A leader counts commands only while it is asked, and answers once per window.
    Ask(ShardId, Load),
    /// The answer.
    Answer(ShardId, Load, LoadProfile),
}

/// Why a shard is split, or is not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SplitReport {
    /// The limits in its policy.
    pub limits: SplitLimits,
    /// Its commands a second, averaged over about a minute.
    pub per_s: u64,
    /// The controller's verdict.
    pub state: SplitState,
    /// The last decisions to split it, or to split it off, the latest first.
    pub past: Vec<PastSplit>,
}

impl SplitReport {
    pub(crate) fn since(&self) -> FeatureLevel {
        let waits_for = if let SplitState::Waiting(load, _) = self.state { Some(load) } else { None };
        let loads = self.past.iter().map(|past| past.decision.load).chain(waits_for);
        loads.map(Load::since).fold(FeatureLevel::FOURTH, Ord::max)
    }
}

/// The controller's verdict on splitting a shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SplitState {
    /// The policy names no limit.
    Off,
    /// The shard is within its limits.
    WithinLimits,
    /// The shard is above this limit, and its leader measures where to split it.
    Measuring(Load),
    /// The shard is above this limit, and the split waits for this reason.
    Waiting(Load, String),
    /// The shard is being split.
    Splitting,
    /// The shard is above a limit, and no split helps.
    Indivisible(HotSpot),
}

impl SplitState {
    /// The label for scripts.
    pub fn word(&self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::WithinLimits => "within_limits",
            Self::Measuring(_) => "measuring",
            Self::Waiting(..) => "waiting",
            Self::Splitting => "splitting",
            Self::Indivisible(_) => "indivisible",
        }
    }
}

/// A bucket that keeps its shard above a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HotSpot {
    /// The shard.
    pub shard: ShardId,
    /// What is above its limit.
    pub load: Load,
    /// The shard's load.
    pub total: u64,
    /// The bucket, and its part of that load.
    pub peak: Peak,
}

impl fmt::Display for HotSpot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { shard, load, total, peak } = self;
        match peak.chunk.and_then(|chunk| chunk.field(0)) {
            Some(corner) => write!(f, "the chunk at {},{}", corner.x(), corner.y())?,
            None => write!(f, "bucket {}", peak.bucket.0)?,
        }
        write!(f, " has {} of the {total} {} of shard {shard}, so no split can help", peak.load, load.unit())
    }
}
