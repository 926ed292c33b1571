//! Reports from a chunk's shard to the estate index in its owners' shards.

use serde::{Deserialize, Serialize};
use world::{ChunkId, PlayerName};

/// How many fields a player has in a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EstateReport {
    /// The chunk.
    pub chunk: ChunkId,
    /// The player, who need not be registered.
    pub player: PlayerName,
    /// Zero once the player has lost the last field there.
    pub fields: u16,
    /// Rises with every change of `fields`.
    pub version: u64,
}

/// A report's chunk and version. The versions of a chunk never repeat, whatever splits, merges and recoveries it goes through.
pub type EstateReportId = (ChunkId, u64);

impl EstateReport {
    /// What identifies the report.
    pub fn id(&self) -> EstateReportId {
        (self.chunk, self.version)
    }
}
