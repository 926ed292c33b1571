//! Causes: the slots of other shards on which a message, and so the log item that it becomes, depends.
//!
//! Shards exchange acorns and fields only through messages. One slot per shard is therefore a state that the world could have been in if
//! it includes every cause of every item up to those slots.

use paxos::Slot;
use placement::ShardId;

/// The slots that a message depends on. Empty below feature level 3.
pub type Causes = Vec<(ShardId, Slot)>;
