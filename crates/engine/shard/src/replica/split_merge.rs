//! A replica's steps in a split or merge. The host moves child shards and frozen shards between replicas.

use super::Replica;
use crate::log::Item;
use crate::log::proposals::Waiter;
use crate::state::{ChildShard, FrozenShard};
use paxos::Slot;
use placement::ShardId;

impl Replica {
    /// Takes the shards that were split off since the last call.
    pub fn take_children(&mut self) -> Vec<ChildShard> {
        self.machine.take_children()
    }

    /// Whether this leader may propose to merge `shard` in. Its members must not be about to change, and it must have applied all
    /// entries of earlier leaders, one of whom may have proposed the same merge.
    pub fn may_absorb(&self, shard: ShardId) -> bool {
        self.leadership.leads()
            && self.paxos.read_index().is_some_and(|index| index <= self.applied())
            && self.paxos.accepts_proposals()
            && self.state().frozen().is_none()
            && self.proposals.has_room()
            && self.absorbing != Some(shard)
    }

    /// Proposes to merge in the right neighbour `shard`, whose replica on this node has applied its freeze at slot `at`.
    pub fn propose_merge(&mut self, shard: ShardId, at: Slot) {
        if self.may_absorb(shard) && self.try_queue(Item::Absorb(shard, at), Waiter::Nobody) {
            self.absorbing = Some(shard);
        }
    }

    /// The frozen shard that this replica needs before it can apply its next batch.
    pub fn awaited_merge(&self) -> Option<ShardId> {
        self.machine.awaited_merge()
    }

    /// Takes the shard that [`Replica::awaited_merge`] names.
    pub fn supply_frozen(&mut self, frozen: FrozenShard) {
        self.machine.supply_frozen(frozen);
    }

    /// Whether this shard is frozen, and none of its checkpoints is still to be written.
    pub fn is_ready_to_merge(&self) -> bool {
        self.state().frozen().is_some() && self.is_checkpoint_settled()
    }

    /// Ends this replica, which is frozen.
    pub fn into_frozen(self) -> FrozenShard {
        self.machine.into_frozen()
    }
}
