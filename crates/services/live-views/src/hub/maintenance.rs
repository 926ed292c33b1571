//! The hub's work of each second: it evicts idle scenes, trims oversized caches, and counts polled blocks again.

use super::scene::{Cache, Scene, Source};
use super::{ENCODED_BYTES_PER_SCENE, FIELD_HISTORY_PER_SCENE, HubState, IDLE_SCENE_TICKS, IDLE_TILES_TICKS, SceneKey};

/// What one pass over all scenes finds. A full hub has more of them than the CPU caches, so each pass delays commands by milliseconds.
#[derive(Default)]
struct Survey {
    expired: Vec<SceneKey>,
    to_recount: Vec<SceneKey>,
    encoded_bytes: usize,
    field_history: usize,
    document_bytes: usize,
    heap_bytes: usize,
}

impl HubState {
    pub(super) fn maintain(&mut self) {
        let survey = self.survey();
        for key in survey.expired {
            self.drop_scene(key);
        }
        for key in survey.to_recount {
            self.read(key);
        }

        if survey.encoded_bytes / ENCODED_BYTES_PER_SCENE >= self.shares.max_scenes {
            self.scenes.values_mut().for_each(|scene| scene.cache.drop_encoded());
        }
        if survey.field_history / FIELD_HISTORY_PER_SCENE >= self.shares.max_scenes {
            for scene in self.scenes.values_mut() {
                if let Cache::Land(land) = &mut scene.cache {
                    land.trim_history();
                }
            }
        }

        self.enforce_shares(survey.document_bytes);
        self.shares.report_memory(self.scenes.capacity() * size_of::<(SceneKey, Scene)>() + survey.heap_bytes);
    }

    fn survey(&self) -> Survey {
        let mut survey = Survey::default();
        for (key, scene) in &self.scenes {
            let is_streamed_tiles = scene.source == Source::Stream && matches!(scene.cache, Cache::Tiles(_));
            let kept = if is_streamed_tiles { IDLE_TILES_TICKS } else { IDLE_SCENE_TICKS };
            if scene.is_droppable() && scene.idle_since.is_some_and(|left| self.ticks - left >= kept) {
                survey.expired.push(*key);
                continue;
            }

            match &scene.cache {
                Cache::Land(land) => survey.field_history += land.history_len(),
                Cache::Tiles(_) => {
                    let is_wanted = key.level.is_none() || !scene.viewers.is_empty();
                    survey.to_recount.extend((is_wanted && scene.source == Source::Polling).then_some(*key));
                }
            }
            survey.encoded_bytes += scene.cache.encoded_bytes();
            survey.document_bytes += scene.documents.bytes();
            survey.heap_bytes += scene.heap_bytes();
        }
        survey
    }

    pub(super) fn drop_scene(&mut self, key: SceneKey) {
        self.unfollow(key);
        self.scenes.remove(&key);
    }
}
