//! The messages that report the state checksums of a replica, by which nodes detect divergence.

use paxos::{NodeId, Slot};
use placement::ShardId;
use serde::{Deserialize, Serialize};

/// A checksum of a shard's state after a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checksum {
    /// The slot.
    pub slot: Slot,
    /// Covers everything that was decided since the log reached feature level 2, and its outcomes.
    pub sum: u64,
}

/// A replica's latest checksums.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaChecksums {
    /// The shard.
    pub shard: ShardId,
    /// The checksums after some of the last slots, ascending. Every replica picks the same slots, and adds the very
    /// last one.
    pub checksums: Vec<Checksum>,
    /// Set if another node had a different checksum: that node, and the slot.
    pub differs: Option<(NodeId, Slot)>,
}
