//! The receipt of an answer: its origin and its staleness bound.

use paxos::{NodeId, Slot};
use placement::{Level, ShardId};
use serde::{Deserialize, Serialize};

/// Says where an answer comes from and how fresh it is. A command's receipt refers to the moment when the command was
/// decided: a later retry gets the first answer again, although other commands may have been decided since.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// The shard that answered.
    pub shard: ShardId,
    /// The node that answered.
    pub node: NodeId,
    /// The answer includes everything up to this slot.
    pub slot: Slot,
    /// The consistency level of the answer.
    pub level: Level,
    /// The answer is at most this stale, in milliseconds; `None` if the replica cannot prove a bound.
    pub bound_ms: Option<u64>,
}
