//! The causes that a replica has heard of, and that its log may still lack.
//!
//! Every batch repeats a cause until a batch with that cause is applied. So an item never precedes its cause in the log, even if a new
//! leader replaces an earlier batch with a no-op.

use crate::game::ShardSlot;
use crate::state::State;
use paxos::Slot;
use placement::ShardId;
use std::collections::BTreeMap;
use wire::Causes;

/// The highest slot heard from each other shard.
#[derive(Debug, Default)]
pub(super) struct PendingCauses(BTreeMap<ShardId, Slot>);

impl PendingCauses {
    pub fn note(&mut self, causes: impl Iterator<Item = ShardSlot>) {
        for (shard, slot) in causes {
            let highest = self.0.entry(shard).or_default();
            *highest = slot.max(*highest);
        }
    }

    /// The causes that `state` does not record yet.
    pub fn unrecorded(&mut self, state: &State) -> Causes {
        self.0.retain(|shard, slot| state.causes().of(*shard) < *slot);
        self.0.iter().map(|(shard, slot)| (*shard, *slot)).collect()
    }
}
