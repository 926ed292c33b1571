//! The hub's periodic work: freshness reports to viewers, and eviction of idle scenes and oversized caches.

use super::scene::{Cache, Scene};
use super::{
    FRESHNESS_TICKS, HubState, IDLE_SCENE_TICKS, MAX_ENCODED_BYTES, MAX_FIELD_HISTORY, SceneKey, Viewer, ViewerId,
    worst,
};
use crate::live::frames;
use crate::protocol::messages;
use placement::ShardId;
use std::collections::BTreeMap;
use std::time::Instant;
use wire::Receipt;

impl HubState {
    /// Sends each viewer the staleness bounds of its view.
    pub(super) fn send_freshness(&mut self) {
        let Some(time) = self.fetcher.link.try_client().map(|client| client.time()) else { return };
        // A bound follows the changes that it vouches for.
        self.flush();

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
        let now = Instant::now();
        let mut receipts = BTreeMap::<ShardId, Receipt>::new();
        let mut of_many = Vec::new();
        for block in viewer.view.keys() {
            let Some(scene) = self.scenes.get(&viewer.key(*block)) else { continue };
            let since = scene.waiting_since.filter(|_| scene.waiting.contains(&id));
            if since.is_some_and(|since| self.ticks - since >= FRESHNESS_TICKS) {
                // No node could answer for a while.
                of_many.push(None);
            }

            let bound_ms = scene.bound_ms(now);
            match &scene.cache {
                Cache::Land(land) => {
                    let Some(receipt) = land.receipt() else { continue };
                    let of_shard = receipts.entry(receipt.shard).or_insert(Receipt { bound_ms, ..*receipt });
                    of_shard.bound_ms = worst([of_shard.bound_ms, bound_ms]);
                }
                Cache::Tiles(tiles) if tiles.is_known() => of_many.push(bound_ms),
                Cache::Tiles(_) => {}
            }
        }
        let of_many = (!of_many.is_empty()).then(|| frames::aggregate_receipt(&self.node.to_string(), worst(of_many)));
        receipts.values().map(Into::into).chain(of_many).collect()
    }

    /// Evicts idle scenes, and trims the caches if they exceed their limits.
    pub(super) fn evict(&mut self) {
        let old = |scene: &Scene| {
            scene.is_droppable() && scene.idle_since.is_some_and(|left| self.ticks - left >= IDLE_SCENE_TICKS)
        };
        let gone: Vec<SceneKey> = self.scenes.iter().filter(|(_, scene)| old(scene)).map(|(key, _)| *key).collect();
        for key in gone {
            self.drop_scene(key);
        }

        let encoded_bytes: usize = self.scenes.values().map(|scene| scene.cache.encoded_bytes()).sum();
        if encoded_bytes > MAX_ENCODED_BYTES {
            self.scenes.values_mut().for_each(|scene| scene.cache.drop_encoded());
        }

        let history_len = |scene: &Scene| if let Cache::Land(land) = &scene.cache { land.history_len() } else { 0 };
        if self.scenes.values().map(history_len).sum::<usize>() > MAX_FIELD_HISTORY {
            for scene in self.scenes.values_mut() {
                if let Cache::Land(land) = &mut scene.cache {
                    land.trim_history();
                }
            }
        }
    }

    pub(super) fn drop_scene(&mut self, key: SceneKey) {
        self.unfollow(key);
        self.scenes.remove(&key);
    }
}
