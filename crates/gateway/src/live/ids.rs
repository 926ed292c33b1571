//! The identifiers that the hub and its fetch tasks share.

use wire::Level;
use world::Block;

/// One viewer, for as long as its connection lives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ViewerId(pub u64);

/// A block and the level at which it is read; `None` if it is read from the nearest replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SceneKey {
    pub block: Block,
    pub level: Option<Level>,
}

/// Counts how often changes were lost. A request carries the count at the time when it was made.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct LossEpoch(pub u64);
