//! What a process reports about its memory.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// How near a process is to its memory limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum MemoryPressure {
    /// There is room.
    #[default]
    Normal,
    /// Operators are warned, and the heaviest callers give way.
    High,
    /// New accounts and documents are refused.
    Full,
}

/// What the leaders of a node's shards must know.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemoryState {
    /// The node's pressure.
    pub pressure: MemoryPressure,
    /// Whether changes arrive faster than checkpoints write them.
    pub is_backlogged: bool,
}

/// The account of a process's memory, in bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemoryReport {
    /// The process's limit; 0 if it is not known.
    pub limit: u64,
    /// What counts against the limit.
    pub used: u64,
    /// Estimates by kind.
    pub kinds: BTreeMap<String, u64>,
}
