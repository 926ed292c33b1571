//! Change events that a node's replicas send to its own gateway, for the land that is being viewed.

use paxos::Slot;
use placement::ShardId;
use world::{FieldId, FieldView, Shift};

/// The viewed changes that one replica has applied since its previous event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct News {
    /// The shard.
    pub shard: ShardId,
    /// The event covers everything up to this slot.
    pub slot: Slot,
    /// The changes; `None` if there were more than the replica remembers, in which case viewers must load their view
    /// again.
    pub changes: Option<Changes>,
}

/// The changes to land that is being viewed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    /// Changed fields in chunks that are being viewed, as they are now. Each appears once.
    pub fields: Vec<FieldView>,
    /// Fields that were gained or lost in blocks that are being viewed zoomed out, in order.
    pub shifts: Vec<(FieldId, Shift)>,
}
