//! Evicts idle scenes, and trims oversized caches.

use super::scene::{Cache, Scene};
use super::{HubState, IDLE_SCENE_TICKS, MAX_ENCODED_BYTES, MAX_FIELD_HISTORY, SceneKey};

impl HubState {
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
