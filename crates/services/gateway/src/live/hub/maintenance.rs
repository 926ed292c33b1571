//! The hub's periodic work: freshness reports to viewers, and eviction of idle scenes and oversized caches.

use super::{
    Cache, FRESHNESS_TICKS, HubState, IDLE_SCENE_TICKS, MAX_ENCODED_BYTES, MAX_FIELD_HISTORY, MAX_OWNER_HISTORY, Scene,
    SceneKey, Viewer, ViewerId, worst,
};
use crate::live::frames;
use crate::protocol::messages;
use placement::ShardId;
use std::collections::BTreeMap;
use wire::Receipt;

impl HubState {
    /// Replaces the set of local replicas. Scenes of a replica that has left are read again, and then long-polled.
    pub(super) fn set_local_replicas(&mut self, receipts: Vec<Receipt>) {
        let now = receipts.into_iter().map(|receipt| (receipt.shard, receipt)).collect();
        let mut left = std::mem::replace(&mut self.local, now);
        left.retain(|shard, _| !self.local.contains_key(shard));
        if !left.is_empty() {
            self.on_loss(|shard| left.contains_key(&shard));
        }
    }

    /// Sends each viewer the staleness bounds of its view.
    pub(super) fn send_freshness(&mut self) {
        let Some(time) = self.fetcher.link.try_client().map(|client| client.time()) else { return };
        for (id, viewer) in self.up_to_date() {
            let receipts = self.freshness(*id, viewer);
            if !receipts.is_empty() {
                viewer.mailbox.put(&frames::fresh(time, receipts), None);
            }
        }
    }

    /// The viewers whose mailbox is not full. The others lag more than a freshness report would say.
    pub(super) fn up_to_date(&self) -> impl Iterator<Item = (&ViewerId, &Viewer)> {
        self.viewers.iter().filter(|(_, viewer)| !viewer.full)
    }

    /// The staleness bounds of a view: a receipt for each shard, and one for all zoomed-out blocks.
    pub(super) fn freshness(&self, id: ViewerId, viewer: &Viewer) -> Vec<messages::Receipt> {
        let local = worst(self.local.values().map(|receipt| receipt.bound_ms));
        let mut receipts = BTreeMap::<ShardId, Receipt>::new();
        let mut of_many = Vec::new();
        for block in viewer.view.keys() {
            let Some(scene) = self.scenes.get(&viewer.key(*block)) else { continue };
            let since = scene.waiting_since.filter(|_| scene.waiting.contains(&id));
            if since.is_some_and(|since| self.ticks - since >= FRESHNESS_TICKS) {
                // No node could answer for a while.
                of_many.push(None);
            }
            let passed = u64::try_from(scene.last_fetched.elapsed().as_millis()).unwrap_or(u64::MAX);
            match &scene.cache {
                Cache::Land(land) => {
                    let Some(receipt) = land.receipt() else { continue };
                    let now = match self.local.get(&receipt.shard) {
                        Some(local) if scene.poller.is_none() => *local,
                        _ => Receipt { bound_ms: receipt.bound_ms.map(|bound| bound + passed), ..*receipt },
                    };
                    let of_shard = receipts.entry(receipt.shard).or_insert(now);
                    if worst([of_shard.bound_ms, now.bound_ms]) == now.bound_ms {
                        *of_shard = now;
                    }
                }
                Cache::Tiles(tiles) if tiles.is_known() => {
                    let bound = if scene.recount { tiles.bound_ms().map(|bound| bound + passed) } else { Some(0) };
                    of_many.push(worst([bound, local]));
                }
                Cache::Tiles(_) => {}
            }
        }
        let of_many = (!of_many.is_empty()).then(|| frames::aggregate_receipt(&self.node.to_string(), worst(of_many)));
        receipts.values().map(Into::into).chain(of_many).collect()
    }

    /// Evicts idle scenes, and trims the caches if they exceed their limits.
    pub(super) async fn evict(&mut self) {
        let old = |scene: &Scene| {
            scene.is_droppable() && scene.idle_since.is_some_and(|left| self.ticks - left >= IDLE_SCENE_TICKS)
        };
        let gone: Vec<SceneKey> = self.scenes.iter().filter(|(_, scene)| old(scene)).map(|(key, _)| *key).collect();
        for key in gone {
            self.drop_scene(key).await;
        }
        let encoded_bytes: usize = self.scenes.values().map(Scene::encoded_bytes).sum();
        if encoded_bytes > MAX_ENCODED_BYTES {
            self.scenes.values_mut().for_each(Scene::drop_encoded);
        }
        let (mut changes, mut shifts) = (0, 0);
        for scene in self.scenes.values() {
            match &scene.cache {
                Cache::Land(land) => changes += land.history_len(),
                Cache::Tiles(tiles) => shifts += tiles.history_len(),
            }
        }
        for scene in self.scenes.values_mut() {
            match &mut scene.cache {
                Cache::Land(land) if changes > MAX_FIELD_HISTORY => land.trim_history(),
                Cache::Tiles(tiles) if shifts > MAX_OWNER_HISTORY => tiles.trim_history(),
                Cache::Land(_) | Cache::Tiles(_) => {}
            }
        }
    }

    /// Drops a scene, and ends its subscription.
    pub(super) async fn drop_scene(&mut self, key: SceneKey) {
        let Some(scene) = self.scenes.remove(&key) else { return };
        if let Some(poller) = scene.poller {
            poller.abort();
        }
        if scene.subscription.is_some() {
            self.fetcher.unsubscribe(key.block).await;
        }
    }
}
