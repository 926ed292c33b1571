//! The highest cause that a shard's log has recorded of each other shard.

use crate::checkpoint::CAUSES_TAG;
use crate::game::ShardSlot;
use bytes::Bytes;
use paxos::Slot;
use placement::ShardId;
use std::collections::BTreeMap;
use wire::codec::{self, CodecError};

/// For each other shard, the highest slot that this shard's state depends on.
#[derive(Clone, Debug, Default)]
pub struct HighestCauses {
    slots: BTreeMap<ShardId, Slot>,
    /// Whether they have changed since the last checkpoint.
    changed: bool,
}

impl HighestCauses {
    /// The key of their page in a checkpoint.
    pub const KEY: &[u8] = &[CAUSES_TAG];

    /// Decodes their page.
    pub fn from_page(page: &[u8]) -> Result<Self, CodecError> {
        Ok(Self { slots: codec::decode("page of causes", page)?, changed: false })
    }

    /// The highest slot of `shard` that the state depends on, or 0.
    pub fn of(&self, shard: ShardId) -> Slot {
        self.slots.get(&shard).copied().unwrap_or_default()
    }

    /// All of them, by shard.
    pub fn iter(&self) -> impl Iterator<Item = ShardSlot> {
        self.slots.iter().map(|(shard, slot)| (*shard, *slot))
    }

    pub(super) fn record(&mut self, causes: impl Iterator<Item = ShardSlot>) {
        for (shard, slot) in causes {
            if slot > self.of(shard) {
                self.slots.insert(shard, slot);
                self.changed = true;
            }
        }
    }

    /// A copy for a child shard, which has no page of them yet.
    pub(super) fn copy(&self) -> Self {
        Self { slots: self.slots.clone(), changed: !self.slots.is_empty() }
    }

    pub(super) fn clear(&mut self) {
        self.changed |= !std::mem::take(&mut self.slots).is_empty();
    }

    /// Their page, if they have changed since the last call.
    pub(super) fn take_page(&mut self) -> Option<Bytes> {
        std::mem::take(&mut self.changed).then(|| codec::encode(&self.slots))
    }
}
