//! Periodic work: telling viewers how fresh their land is, and forgetting what is no longer needed.

use super::{CACHED, FRESH_TICKS, HubState, KEPT_TICKS, Key, REMEMBERED, SHIFTS, Scene, Viewer, ViewerId, What, worst};
use crate::live::frames;
use crate::protocol::messages;
use placement::ShardId;
use std::collections::BTreeMap;
use wire::Receipt;

impl HubState {
    /// These are the node's own replicas now. Of one that has left the node nothing more is told: what is seen of it is read
    /// again, and then followed.
    pub(super) fn replicas(&mut self, receipts: Vec<Receipt>) {
        let now = receipts.into_iter().map(|receipt| (receipt.shard, receipt)).collect();
        let mut left = std::mem::replace(&mut self.local, now);
        left.retain(|shard, _| !self.local.contains_key(shard));
        if !left.is_empty() {
            self.lost(|shard| left.contains_key(&shard));
        }
    }

    /// Tells each viewer how fresh the land is that it sees.
    pub(super) fn tell_fresh(&mut self) {
        let Some(time) = self.sources.link.now().map(|client| client.time()) else { return };
        for (id, viewer) in self.up_to_date() {
            let receipts = self.freshness(*id, viewer);
            if !receipts.is_empty() {
                viewer.mailbox.put(&frames::fresh(time, receipts), None);
            }
        }
    }

    /// All viewers except those that are behind: they still have older frames to read, and do not see yet what this would be about.
    pub(super) fn up_to_date(&self) -> impl Iterator<Item = (&ViewerId, &Viewer)> {
        self.viewers.iter().filter(|(_, viewer)| !viewer.full)
    }

    /// How fresh the land is that a viewer sees: a receipt for each shard, and one for blocks that span many.
    pub(super) fn freshness(&self, id: ViewerId, viewer: &Viewer) -> Vec<messages::Receipt> {
        let local = worst(self.local.values().map(|receipt| receipt.bound_ms));
        let mut receipts = BTreeMap::<ShardId, Receipt>::new();
        let mut of_many = Vec::new();
        for block in viewer.view.keys() {
            let Some(scene) = self.scenes.get(&viewer.key(*block)) else { continue };
            let since = scene.waits.filter(|_| scene.waiting.contains(&id));
            if since.is_some_and(|since| self.ticks - since >= FRESH_TICKS) {
                // No node could answer for a while.
                of_many.push(None);
            }
            let passed = u64::try_from(scene.heard.elapsed().as_millis()).unwrap_or(u64::MAX);
            match &scene.what {
                What::Land(land) => {
                    let Some(receipt) = land.receipt() else { continue };
                    let now = match self.local.get(&receipt.shard) {
                        Some(local) if scene.follower.is_none() => *local,
                        _ => Receipt { bound_ms: receipt.bound_ms.map(|bound| bound + passed), ..*receipt },
                    };
                    let of_shard = receipts.entry(receipt.shard).or_insert(now);
                    if worst([of_shard.bound_ms, now.bound_ms]) == now.bound_ms {
                        *of_shard = now;
                    }
                }
                What::Tiles(tiles) if tiles.is_known() => {
                    let bound = if scene.recount { tiles.bound_ms().map(|bound| bound + passed) } else { Some(0) };
                    of_many.push(worst([bound, local]));
                }
                What::Tiles(_) => {}
            }
        }
        let of_many = (!of_many.is_empty()).then(|| frames::of_all(&self.node.to_string(), worst(of_many)));
        receipts.values().map(Into::into).chain(of_many).collect()
    }

    /// Forgets scenes that have had no viewer for a while, and trims caches and remembered changes that have grown too large.
    pub(super) async fn forget(&mut self) {
        let old = |scene: &Scene| scene.is_left() && scene.left.is_some_and(|left| self.ticks - left >= KEPT_TICKS);
        let gone: Vec<Key> = self.scenes.iter().filter(|(_, scene)| old(scene)).map(|(key, _)| *key).collect();
        for key in gone {
            self.drop_scene(key).await;
        }
        let cached: usize = self.scenes.values().map(Scene::cached).sum();
        if cached > CACHED {
            self.scenes.values_mut().for_each(Scene::forget_cached);
        }
        let (mut changes, mut shifts) = (0, 0);
        for scene in self.scenes.values() {
            match &scene.what {
                What::Land(land) => changes += land.remembered(),
                What::Tiles(tiles) => shifts += tiles.remembered(),
            }
        }
        for scene in self.scenes.values_mut() {
            match &mut scene.what {
                What::Land(land) if changes > REMEMBERED => land.forget_half(),
                What::Tiles(tiles) if shifts > SHIFTS => tiles.forget_half(),
                What::Land(_) | What::Tiles(_) => {}
            }
        }
    }

    /// Drops a scene; changes there need no longer be reported.
    pub(super) async fn drop_scene(&mut self, key: Key) {
        let Some(scene) = self.scenes.remove(&key) else { return };
        if let Some(follower) = scene.follower {
            follower.abort();
        }
        if scene.looked {
            self.sources.look_away(key.block).await;
        }
    }
}
