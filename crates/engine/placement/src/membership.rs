//! A node's stored membership of a shard.

/// Whether this node belongs to a shard, if that differs from how the shard began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Membership {
    /// The node left in the configuration with this number; whatever is still stored of the shard no longer counts.
    Left(u64),
    /// The node joined in the configuration with this number.
    Joined(u64),
}

impl Membership {
    /// The shard was merged, and can never be joined again.
    pub const ENDED: Self = Self::Left(u64::MAX);
}
