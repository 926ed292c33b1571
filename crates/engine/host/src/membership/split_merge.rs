//! Carries out splits and merges among this node's replicas. A child shard becomes a replica once it is durable, and a frozen shard is
//! handed to its left neighbour when that applies the merge.

use super::{Context, Membership, remove_replica};
use crate::clock::Mono;
use crate::replicas::Replicas;
use paxos::{NodeId, Slot};
use placement::ShardId;
use primitives::Bucket;
use shard::{ChildShard, Replica};
use std::collections::BTreeSet;

impl Membership {
    /// Takes the children that stepping `shard` has split off.
    pub fn collect_children(&mut self, shard: ShardId, cx: &mut Context<'_>) {
        for child in cx.replicas.get_mut(shard).map(Replica::take_children).unwrap_or_default() {
            self.is_map_changed |= cx.routing.add_child(child.shard);
            self.children.insert(child.shard, (shard, child));
        }
    }

    /// The split of the child `shard` is durable. The child `begins` on this disk unless the disk already had a record of it.
    pub fn handle_split(&mut self, shard: ShardId, begins: bool, cx: &mut Context<'_>) {
        let Some((parent, ChildShard { number, restored, .. })) = self.children.remove(&shard) else { return };
        // A node that is joining the shard has already voided its earlier records.
        if begins && !self.transitions.is_joining(shard) {
            self.finish_join(shard, number, Some(restored), cx);
        }
        // This node may have been added to the parent again meanwhile, and its vote may count.
        let is_member = |replica: &Replica| replica.paxos().configuration().contains(cx.cluster.me());
        if let Some(number) = self.departures.remove(&parent)
            && !cx.replicas.get(parent).is_some_and(is_member)
        {
            self.leave(parent, number, cx);
        }
    }

    pub(super) fn has_unstored_child(&self, shard: ShardId) -> bool {
        self.children.values().any(|(parent, _)| *parent == shard)
    }

    /// Whether a shard on this node will produce the child `shard`, once its split is applied and durable.
    pub(super) fn will_split_off(&self, shard: ShardId, replicas: &Replicas) -> bool {
        let Some(first) = shard.begins() else { return false };
        let replicas = replicas.iter().map(|(id, replica)| (id, replica.state()));
        let mut all = replicas.chain(self.children.iter().map(|(id, (_, child))| (*id, &child.restored.state)));
        // An earlier shard that began at the same bucket is never split there.
        self.children.contains_key(&shard) || all.any(|(id, state)| id.begins() != Some(first) && state.holds(first))
    }

    /// Takes the next step of the merges in which `shard`, which was just stepped, has a part.
    pub fn advance_merges(&mut self, now: Mono, shard: ShardId, cx: &mut Context<'_>) {
        if shard.begins().is_some() && cx.routing.map().get(shard).is_none() {
            return self.end_shard(shard, cx);
        }
        let Some(state) = cx.replicas.get(shard).map(Replica::state) else { return };
        // Of the shards that began at one bucket, the state lists only the last.
        let is_known = |ended: &ShardId| cx.routing.map().get(*ended).is_some() || cx.replicas.get(*ended).is_some();
        let newly_ended: Vec<ShardId> = state.ended().shards().flat_map(ShardId::up_to).filter(is_known).collect();
        if state.frozen().is_some() {
            self.frozen.insert(shard);
            cx.replicas.wake(cx.routing.map().left_neighbour(shard));
        }
        for ended in newly_ended {
            self.end_shard(ended, cx);
        }
        if let Some(frozen) = cx.replicas.get(shard).and_then(Replica::awaited_merge) {
            return self.supply_frozen(now, shard, frozen, cx);
        }
        self.frozen.retain(|frozen| cx.replicas.get(*frozen).is_some_and(|replica| replica.state().frozen().is_some()));
        if !self.frozen.is_empty()
            && let Some((frozen, at)) = frozen_neighbour(shard, cx)
            && let Some(replica) = cx.replicas.touch_if(shard, |replica| replica.may_absorb(frozen))
        {
            replica.propose_merge(frozen, at);
        }
    }

    /// Hands the replica of `frozen` to that of `shard`, whose next batch merges it in.
    fn supply_frozen(&mut self, now: Mono, shard: ShardId, frozen: ShardId, cx: &mut Context<'_>) {
        let is_reachable = |node| cx.cluster.is_reachable(now, node);
        if let Some(replica) = cx.replicas.touch_if(frozen, |replica| replica.wants_flush(&is_reachable)) {
            // Without its leader's last watermark, the frozen shard's followers would need a whole snapshot.
            return replica.flush_watermark(&is_reachable);
        }
        let is_ready = cx.replicas.get(frozen).is_some_and(Replica::is_ready_to_merge)
            && !cx.replicas.get(shard).is_some_and(Replica::is_installing)
            && !self.has_unstored_child(frozen);
        if let Some(replica) = is_ready.then(|| remove_replica(frozen, cx)).flatten() {
            self.transitions.exclude(frozen, u64::MAX);
            cx.disk.note_merging(frozen, &replica);
            if let Some(survivor) = cx.replicas.touch(shard) {
                survivor.supply_frozen(replica.into_frozen());
            }
        }
    }

    /// `shard` has been merged into its left neighbour. Its replica stays while a replica here has yet to apply the merge.
    pub fn end_shard(&mut self, shard: ShardId, cx: &mut Context<'_>) {
        self.is_map_changed |= cx.routing.end(shard);
        let is_needed = || {
            let Some(first) = shard.begins() else { return false };
            // Another shard may have been split off at that bucket by now.
            let holder = cx.replicas.get(cx.routing.map().shard_of(first).shard);
            holder.is_some_and(|holder| !holder.state().holds(first))
                || cx.replicas.iter().any(|(_, replica)| replica.state().is_next(shard))
        };
        if cx.replicas.get(shard).is_some() && !is_needed() {
            self.leave(shard, u64::MAX, cx);
        }
    }
}

/// The right neighbour of `shard` and the slot at which it froze, if it is frozen here and has the same voters. Every voter of `shard`
/// then has the neighbour's data.
fn frozen_neighbour(shard: ShardId, cx: &Context<'_>) -> Option<(ShardId, Slot)> {
    let map = cx.routing.map();
    let neighbour = map.shard_of(Bucket(map.get(shard)?.last.0.checked_add(1)?)).shard;
    let (ours, theirs) = (cx.replicas.get(shard)?, cx.replicas.get(neighbour)?);
    let at = theirs.state().frozen()?;
    let voters = |replica: &Replica| replica.paxos().quorum().voters().iter().copied().collect::<BTreeSet<NodeId>>();
    (voters(ours) == voters(theirs)).then_some((neighbour, at))
}
