//! The highest cause that a shard's log has recorded of each other shard.

use crate::checkpoint::{CAUSES_TAG, EngineKey, EnginePages, RestoreError};
use crate::game::ShardSlot;
use paxos::Slot;
use placement::ShardId;
use primitives::part::{Cut, PageWriter, Part, Size, btree_bytes};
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

    pub(super) fn clear(&mut self) {
        self.changed |= !std::mem::take(&mut self.slots).is_empty();
    }
}

impl Part<EngineKey> for HighestCauses {
    fn restore(pages: &EnginePages<'_>) -> Result<Self, RestoreError> {
        Ok(EngineKey::Causes.find(pages).map(Self::from_page).transpose()?.unwrap_or_default())
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, EngineKey>) {
        if std::mem::take(&mut self.changed) {
            pages.set(EngineKey::Causes, Some(&codec::encode(&self.slots)));
        }
    }

    fn size(&self) -> Size {
        Size { pages: (!self.slots.is_empty()).into(), bytes: btree_bytes::<ShardSlot>(self.slots.len()) }
    }

    /// The child shard depends on the same slots, and has no page of them yet.
    fn split_off(&mut self, _: Cut) -> Self {
        Self { slots: self.slots.clone(), changed: !self.slots.is_empty() }
    }

    fn absorb(&mut self, other: Self) {
        self.record(other.iter());
    }
}

/// `docs/sizing.md` relies on these sizes.
#[test]
fn the_causes_of_four_thousand_shards_are_small() {
    let mut causes = HighestCauses::default();
    causes.record((0..4_096).map(|shard| (ShardId(shard), Slot(1_000_000_000))));
    assert!(codec::encode(&causes.slots).len() < 33_000);
    assert!(causes.size().bytes < 190_000, "{:?}", causes.size());
}
