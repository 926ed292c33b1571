//! The identifiers that the hub and its fetch tasks share.

use wire::Level;
use world::Block;

/// One viewer, for as long as its connection lives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ViewerId(pub u64);

/// A block and its read level; `None` reads from the nearest replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SceneKey {
    pub block: Block,
    pub level: Option<Level>,
}

/// Increases whenever changes are lost. A query carries the epoch in which it was sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct LossEpoch(pub u64);
