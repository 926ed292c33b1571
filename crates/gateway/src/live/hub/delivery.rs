//! Requests from viewers, and what they are told.

use super::{Ask, HubState, Key, LOOKS_PER_S, LookError, Scene, Sure, Upto, Viewer, ViewerId, What};
use crate::access::rate_limits::Limit;
use crate::live::fetcher::Question;
use crate::live::{chunk_cache, tile_cache};
use crate::protocol::messages::Have;
use paxos::Slot;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use wire::Level;
use world::{Block, Zoom};

impl HubState {
    pub(super) async fn asked(&mut self, ask: Ask) {
        match ask {
            Ask::Join(id, mailbox) => {
                let viewer = Viewer {
                    mailbox,
                    looks: Limit::new(LOOKS_PER_S),
                    sure: Sure::Session,
                    view: BTreeMap::new(),
                    full: false,
                    behind: BTreeSet::new(),
                    elsewhere: BTreeMap::new(),
                };
                self.viewers.insert(id, viewer);
            }
            Ask::Look { viewer, sure, blocks, done } => {
                // A viewer that has gone in the meantime does not wait for the answer.
                let _ = done.send(self.look(viewer, sure, blocks).await);
            }
            Ask::Seen(id, shard, slot) => {
                if let Some(viewer) = self.viewers.get_mut(&id) {
                    viewer.has_seen(shard, slot);
                }
            }
            Ask::Drained(id) => {
                let Some(viewer) = self.viewers.get_mut(&id) else { return };
                viewer.full = false;
                let keys: Vec<Key> =
                    std::mem::take(&mut viewer.behind).into_iter().map(|block| viewer.key(block)).collect();
                for key in keys {
                    self.bring(id, key);
                }
            }
            Ask::Leave(id) => {
                if let Some(viewer) = self.viewers.remove(&id) {
                    for block in viewer.view.keys() {
                        self.turn_away(id, viewer.key(*block));
                    }
                    viewer.mailbox.close();
                }
            }
        }
    }

    pub(super) async fn look(
        &mut self,
        id: ViewerId,
        sure: Sure,
        blocks: Vec<(Block, Option<Have>)>,
    ) -> Result<(), LookError> {
        let Some(viewer) = self.viewers.get(&id) else { return Ok(()) };
        let same = viewer.sure.level() == sure.level();
        let is_new = |block: &Block| !same || !viewer.view.contains_key(block);
        let new = blocks.iter().filter(|(block, _)| is_new(block)).count();
        let cost = u32::try_from(1 + blocks.len() / 16 + new).unwrap_or(u32::MAX);
        viewer.looks.take(cost).map_err(|retry_after_ms| LookError::TooFast { retry_after_ms })?;
        let keys = blocks.iter().map(|(block, _)| Key { block: *block, at: sure.level() });
        self.make_room(keys.collect()).await?;

        let Some(viewer) = self.viewers.get_mut(&id) else { return Ok(()) };
        let before = std::mem::take(&mut viewer.view);
        let old = viewer.sure.level();
        viewer.sure = sure;
        let wanted: BTreeSet<Block> = blocks.iter().map(|(block, _)| *block).collect();
        viewer.behind.retain(|block| same && wanted.contains(block));
        for block in before.keys().filter(|block| !same || !wanted.contains(block)) {
            self.turn_away(id, Key { block: *block, at: old });
        }
        let mut resumed = Vec::new();
        for (block, have) in blocks {
            let key = Key { block, at: sure.level() };
            let seen = before.get(&block).copied().filter(|_| same).flatten();
            let scene = self.scenes.entry(key).or_insert_with(|| Scene::new(block));
            scene.viewers.insert(id);
            scene.left = None;
            let Some(viewer) = self.viewers.get_mut(&id) else { return Ok(()) };
            viewer.view.insert(block, seen);
            match have {
                Some(have) if seen.is_none() && block.zoom() == Zoom::FIELDS => resumed.push((key, have)),
                _ if !before.contains_key(&block) || !same => self.bring(id, key),
                _ => {}
            }
        }
        for (key, have) in resumed {
            self.resume(id, key, have);
        }
        Ok(())
    }

    /// Makes room for scenes with these keys: scenes without viewers are dropped, those unseen for the longest time first.
    async fn make_room(&mut self, keys: Vec<Key>) -> Result<(), LookError> {
        let new = keys.iter().filter(|key| !self.scenes.contains_key(key)).count();
        if self.scenes.len() + new <= self.room {
            return Ok(());
        }
        let wanted: BTreeSet<Key> = keys.into_iter().collect();
        let left = self.scenes.iter().filter(|(key, scene)| scene.is_left() && !wanted.contains(key));
        let mut left: Vec<(u64, Key)> = left.map(|(key, scene)| (scene.left.unwrap_or_default(), *key)).collect();
        left.sort_unstable();
        // A few more are dropped than necessary, so that the next request need not search again.
        for (_, key) in left.into_iter().take(new.max(self.room / 16)) {
            self.drop_scene(key).await;
        }
        if self.scenes.len() + new <= self.room { Ok(()) } else { Err(LookError::TooMuch) }
    }

    /// A viewer holds a block from another node: it is told what has changed since.
    pub(super) fn resume(&mut self, id: ViewerId, key: Key, Have(_, _, shard, slot): Have) {
        let (shard, slot) = (ShardId(shard), Slot(slot));
        let Some(scene) = self.scenes.get_mut(&key) else { return };
        let What::Land(land) = &mut scene.what else { return };
        if land.shard().is_some_and(|known| known != shard) {
            // The land has moved to another shard in the meantime.
            return self.bring(id, key);
        }
        if matches!(land.update(Some((shard, slot)), Slot::ZERO), chunk_cache::Update::Unknown) {
            let look = key.at.is_none() && !std::mem::replace(&mut scene.looked, true);
            scene.asked += 1;
            if let Some(viewer) = self.viewers.get_mut(&id) {
                // If the whole chunk must be read in the end, the viewer must not be shown an older state than it has.
                viewer.has_seen(shard, slot);
            }
            return self.sources.since(id, Question { key, losses: self.losses }, shard, slot, look);
        }
        if let Some(seen) = self.viewers.get_mut(&id).and_then(|viewer| viewer.view.get_mut(&key.block)) {
            *seen = Some(Upto::Land((shard, slot)));
        }
        self.bring(id, key);
    }

    pub(super) fn turn_away(&mut self, id: ViewerId, key: Key) {
        if let Some(scene) = self.scenes.get_mut(&key) {
            scene.viewers.remove(&id);
            scene.waiting.remove(&id);
            if scene.waiting.is_empty() {
                scene.waits = None;
            }
            if scene.viewers.is_empty() {
                scene.left = Some(self.ticks);
                scene.rest();
            }
        }
    }

    /// Tells a viewer everything new in a scene, as far as its mailbox has room.
    pub(super) fn bring(&mut self, id: ViewerId, key: Key) {
        let (Some(viewer), Some(scene)) = (self.viewers.get_mut(&id), self.scenes.get_mut(&key)) else { return };
        let Some(seen) = viewer.view.get_mut(&key.block) else { return };
        if viewer.full {
            viewer.behind.insert(key.block);
            return;
        }
        let updates = match &mut scene.what {
            What::Land(land) => {
                let elsewhere = land.shard().and_then(|shard| viewer.elsewhere.get(&shard)).copied();
                let at_least = elsewhere.filter(|_| viewer.sure == Sure::Session).unwrap_or_default();
                let told = if let Some(Upto::Land(told)) = *seen { Some(told) } else { None };
                match land.update(told, at_least) {
                    chunk_cache::Update::Nothing => Vec::new(),
                    chunk_cache::Update::Frames(frames) => {
                        frames.into_iter().map(|(frame, upto)| (frame, Upto::Land(upto))).collect()
                    }
                    chunk_cache::Update::Unknown => return self.wait(id, key),
                }
            }
            What::Tiles(tiles) => {
                let told = if let Some(Upto::Tiles(version)) = *seen { Some(version) } else { None };
                match tiles.update(told) {
                    tile_cache::Update::Nothing => Vec::new(),
                    tile_cache::Update::Frame(frame, version) => vec![(frame, Upto::Tiles(version))],
                    tile_cache::Update::Unknown => return self.wait(id, key),
                }
            }
        };
        // Changes from before the viewer first saw the block do not count as delayed.
        let since = self.since.filter(|_| seen.is_some());
        for (frame, upto) in updates {
            if !viewer.mailbox.put(&frame, since) {
                viewer.full = true;
                viewer.behind.insert(key.block);
                self.meters.held_back.increment(1);
                return;
            }
            *seen = Some(upto);
        }
    }

    /// Lets a viewer wait until the scene has been read.
    pub(super) fn wait(&mut self, id: ViewerId, key: Key) {
        if !self.viewers.get(&id).is_some_and(|viewer| viewer.sees(key)) {
            return;
        }
        let Some(scene) = self.scenes.get_mut(&key) else { return };
        // (If the viewer was waiting already, its waiting time goes on.)
        scene.waits.get_or_insert(self.ticks);
        scene.waiting.insert(id);
        if scene.tries > 0 {
            // The scene was read a moment ago, and the answer was too old.
            self.stalled.insert(key);
        } else {
            self.read(key);
        }
    }

    pub(super) fn read(&mut self, key: Key) {
        let Some(scene) = self.scenes.get_mut(&key) else { return };
        if std::mem::replace(&mut scene.reading, true) {
            return;
        }
        let look = key.at.is_none() && !std::mem::replace(&mut scene.looked, true);
        scene.asked += 1;
        let question = Question { key, losses: self.losses };
        match scene.what {
            What::Land(_) => {
                let level = key.at.or(scene.ahead.then_some(Level::Strong));
                self.sources.whole(question, level.unwrap_or(Level::Eventual), look);
            }
            What::Tiles(_) => self.sources.count(question, look),
        }
    }

    /// Tells the viewers that have waited, if that is possible now.
    pub(super) fn relieve(&mut self, key: Key) {
        let Some(scene) = self.scenes.get_mut(&key) else { return };
        for id in std::mem::take(&mut scene.waiting) {
            self.bring(id, key);
        }
        if let Some(scene) = self.scenes.get_mut(&key)
            && scene.waiting.is_empty()
        {
            scene.waits = None;
        }
    }
}
