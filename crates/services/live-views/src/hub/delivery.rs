//! Handles the viewers' messages, and delivers frames to their mailboxes.

use super::freshness::Reporting;
use super::scene::{Cache, Scene, Source};
use super::screen::Changes;
use super::{
    Consistency, Cursor, Cursors, HubMessage, HubState, NEW_BLOCKS_PER_S, SceneKey, StreamChange, View, ViewError,
    Viewer, ViewerId,
};
use crate::fetcher::Query;
use crate::rows::Have;
use crate::{chunk_cache, tile_cache};
use bytes::Bytes;
use paxos::Slot;
use placement::ShardId;
use shares::{CallerId, RateLimit};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;
use wire::Level;
use world::{Block, Zoom};

impl HubState {
    pub(super) fn on_message(&mut self, message: HubMessage) {
        match message {
            HubMessage::Join { id, caller, mailbox, follows } => {
                let viewer = Viewer {
                    caller,
                    mailbox,
                    looks: RateLimit::new(NEW_BLOCKS_PER_S),
                    consistency: Consistency::Session,
                    view: BTreeMap::new(),
                    screen: None,
                    held_since: None,
                    follows,
                    full: false,
                    reporting: Reporting::new(follows.is_quiet),
                    behind: BTreeSet::new(),
                    session_slots: BTreeMap::new(),
                };
                self.viewers.insert(id, viewer);
            }
            HubMessage::Look { viewer, view, done } => {
                // A viewer that has gone in the meantime does not wait for the answer.
                let _ = done.send(self.look(viewer, view));
            }
            HubMessage::Tiles(block, done) => _ = done.send(self.tiles(block)),
            HubMessage::ReportFreshness(id, done) => {
                self.report_with_next_flush(id);
                let _ = done.send(());
            }
            HubMessage::Ping(done) => _ = done.send(()),
            HubMessage::Seen(id, shard, slot) => {
                if let Some(viewer) = self.viewers.get_mut(&id) {
                    viewer.has_seen(shard, slot);
                }
            }
            HubMessage::Drained(id) => {
                let Some(viewer) = self.viewers.get_mut(&id) else { return };
                viewer.full = false;
                let keys: Vec<SceneKey> =
                    std::mem::take(&mut viewer.behind).into_iter().map(|block| viewer.key(block)).collect();
                for key in keys {
                    self.deliver(id, key);
                }
            }
            HubMessage::Leave(id) => {
                if let Some(viewer) = self.viewers.remove(&id) {
                    for block in viewer.view.keys() {
                        self.remove_viewer(id, viewer.key(*block));
                    }
                    viewer.mailbox.close();
                }
            }
        }
    }

    pub(super) fn look(&mut self, id: ViewerId, View { consistency, blocks, screen }: View) -> Result<(), ViewError> {
        let Some(viewer) = self.viewers.get_mut(&id) else { return Ok(()) };
        // The screen has moved, even if the view is refused.
        viewer.screen = None;

        let same = viewer.consistency.level() == consistency.level();
        let is_new = |block: &Block| !same || !viewer.view.contains_key(block);
        let new = blocks.iter().filter(|(block, _)| is_new(block)).count();
        let cost = u32::try_from(1 + blocks.len() / 16 + new).unwrap_or(u32::MAX);
        viewer.looks.take(cost).map_err(|retry_after_ms| ViewError::TooFast { retry_after_ms })?;
        let keys = blocks.iter().map(|(block, _)| SceneKey { block: *block, level: consistency.level() });
        let caller = viewer.caller;
        self.make_room(&keys.collect::<Vec<_>>(), Some(caller))?;

        let Some(viewer) = self.viewers.get_mut(&id) else { return Ok(()) };
        let before = std::mem::take(&mut viewer.view);
        let old = viewer.consistency.level();
        viewer.consistency = consistency;
        viewer.screen = screen.filter(|_| consistency.level().is_none());
        self.reports.owe(id, &mut viewer.reporting);
        let wanted: BTreeSet<Block> = blocks.iter().map(|(block, _)| *block).collect();
        viewer.behind.retain(|block| same && wanted.contains(block));
        for block in before.keys().filter(|block| !same || !wanted.contains(block)) {
            self.remove_viewer(id, SceneKey { block: *block, level: old });
        }
        let mut resumed = Vec::new();
        for (block, have) in blocks {
            let key = SceneKey { block, level: consistency.level() };
            let seen = before.get(&block).copied().filter(|_| same).unwrap_or_default();
            let scene = self.scenes.entry(key).or_insert_with(|| Scene::new(block));
            scene.viewers.insert(id);
            scene.idle_since = None;
            let Some(viewer) = self.viewers.get_mut(&id) else { return Ok(()) };
            viewer.view.insert(block, seen);
            match have {
                Some(have) if seen.block.is_none() && block.zoom() == Zoom::FIELDS => resumed.push((key, have)),
                _ if !before.contains_key(&block) || !same => self.deliver(id, key),
                _ => {}
            }
        }
        for (key, have) in resumed {
            self.resume(id, key, have);
        }
        self.report_if_complete(id);
        Ok(())
    }

    /// The counts of a zoomed-out block, which stays subscribed for a while; `None` until they have arrived.
    fn tiles(&mut self, block: Block) -> Result<Option<Bytes>, ViewError> {
        let key = SceneKey::streamed(block);
        self.make_room(&[key], None)?;
        let scene = self.scenes.entry(key).or_insert_with(|| Scene::new(block));
        scene.idle_since = scene.viewers.is_empty().then_some(self.ticks);

        let now = Instant::now();
        let bound_ms = scene.bound_ms(now);
        if let Cache::Tiles(tiles) = &mut scene.cache
            && tiles.is_known()
        {
            return Ok(Some(tiles.json(now, bound_ms)));
        }
        self.read(key);
        Ok(None)
    }

    /// Makes room for the scenes `keys`. Scenes without viewers go first, and then those of a larger holder than `caller`.
    fn make_room(&mut self, keys: &[SceneKey], caller: Option<CallerId>) -> Result<(), ViewError> {
        let new = keys.iter().filter(|key| !self.scenes.contains_key(key)).count();
        if new > 0 && caller.is_some_and(|caller| self.shares.is_barred(caller)) {
            return Err(ViewError::TooMuch);
        }
        if self.drop_idle_scenes(keys, new) {
            return Ok(());
        }

        self.free_scenes(caller.ok_or(ViewError::TooMuch)?, new);
        self.drop_idle_scenes(keys, new).then_some(()).ok_or(ViewError::TooMuch)
    }

    /// Evicts the least recently used scenes, unless `new` ones fit anyway. Returns whether they fit.
    fn drop_idle_scenes(&mut self, wanted: &[SceneKey], new: usize) -> bool {
        if self.scenes.len() + new <= self.shares.max_scenes {
            return true;
        }

        let wanted: BTreeSet<&SceneKey> = wanted.iter().collect();
        let left = self.scenes.iter().filter(|(key, scene)| scene.is_droppable() && !wanted.contains(key));
        let mut left: Vec<(u64, SceneKey)> =
            left.map(|(key, scene)| (scene.idle_since.unwrap_or_default(), *key)).collect();
        left.sort_unstable();
        // A few more are dropped than necessary, so that the next request need not search again.
        for (_, key) in left.into_iter().take(new.max(self.shares.max_scenes / 16)) {
            self.drop_scene(key);
        }
        self.scenes.len() + new <= self.shares.max_scenes
    }

    /// Sends a delta to a viewer that holds the block from an earlier connection.
    pub(super) fn resume(&mut self, id: ViewerId, key: SceneKey, Have(_, _, shard, slot): Have) {
        let (shard, slot) = (ShardId(shard), Slot(slot));
        let Some(scene) = self.scenes.get_mut(&key) else { return };
        let Cache::Land(land) = &mut scene.cache else { return };
        if land.shard().is_some_and(|known| known != shard) {
            // The land has moved to another shard in the meantime.
            return self.deliver(id, key);
        }
        if matches!(land.update(Some((shard, slot)), Slot::ZERO), chunk_cache::Update::Unknown) {
            scene.in_flight += 1;
            if let Some(viewer) = self.viewers.get_mut(&id) {
                // If the whole chunk must be read in the end, the viewer must not be shown an older state than it has.
                viewer.has_seen(shard, slot);
            }
            return self.fetcher.delta(
                id,
                Query { key, loss_epoch: self.loss_epoch, sent: Instant::now() },
                shard,
                slot,
            );
        }
        if let Some(seen) = self.viewers.get_mut(&id).and_then(|viewer| viewer.view.get_mut(&key.block)) {
            seen.block = Some(Cursor::Land((shard, slot)));
        }
        self.deliver(id, key);
    }

    pub(super) fn remove_viewer(&mut self, id: ViewerId, key: SceneKey) {
        if let Some(scene) = self.scenes.get_mut(&key) {
            scene.viewers.remove(&id);
            scene.waiting.remove(&id);
            if scene.waiting.is_empty() {
                scene.waiting_since = None;
            }
            if scene.viewers.is_empty() {
                scene.idle_since = Some(self.ticks);
                if scene.poller.is_some() {
                    self.unfollow(key);
                }
            }
        }
    }

    /// Sends a viewer what it lacks of a scene, as far as its mailbox has room.
    pub(super) fn deliver(&mut self, id: ViewerId, key: SceneKey) {
        self.deliver_changes(id, key, None);
    }

    /// The same, but the frames are held if the viewer lacks only `changes`, and those can wait.
    pub(super) fn deliver_changes(&mut self, id: ViewerId, key: SceneKey, changes: Option<&Changes>) {
        let (Some(viewer), Some(scene)) = (self.viewers.get_mut(&id), self.scenes.get_mut(&key)) else { return };
        let is_off_screen = changes.is_some_and(|changes| changes.can_wait(key.block, viewer));
        let Some(Cursors { block: seen, cheers, documents }) = viewer.view.get_mut(&key.block) else { return };
        if viewer.full {
            viewer.behind.insert(key.block);
            return;
        }
        let updates = match &mut scene.cache {
            Cache::Land(land) => {
                let session_slots = land.shard().and_then(|shard| viewer.session_slots.get(&shard)).copied();
                let at_least = session_slots.filter(|_| viewer.consistency == Consistency::Session).unwrap_or_default();
                let position = if let Some(Cursor::Land(position)) = *seen { Some(position) } else { None };
                match land.update(position, at_least) {
                    chunk_cache::Update::Nothing => Vec::new(),
                    chunk_cache::Update::Frames(frames) => {
                        frames.into_iter().map(|(frame, cursor)| (frame, Cursor::Land(cursor))).collect()
                    }
                    chunk_cache::Update::Unknown => return self.wait(id, key),
                }
            }
            Cache::Tiles(tiles) => {
                let position = if let Some(Cursor::Tiles(version)) = *seen { Some(version) } else { None };
                match tiles.update(position) {
                    tile_cache::Update::Nothing => Vec::new(),
                    tile_cache::Update::Frame(frame, version) => vec![(frame, Cursor::Tiles(version))],
                    tile_cache::Update::Unknown => return self.wait(id, key),
                }
            }
        };
        // Changes from before the viewer first saw the block do not count as delayed.
        let since = self.oldest_unsent.filter(|_| seen.is_some());
        let can_wait = is_off_screen && seen.is_some() && !scene.waiting.contains(&id);
        let mut is_woken = false;
        let mut put = |frame: &Bytes, since| {
            if can_wait && let Some(earlier) = viewer.mailbox.hold(frame) {
                if earlier == 0 && viewer.held_since.replace(self.ticks) != Some(self.ticks) {
                    self.holds.push_back((self.ticks, id));
                }
                return true;
            }
            is_woken = true;
            viewer.mailbox.put(frame, since, &mut self.wakers)
        };

        let mut has_room = true;
        for (frame, cursor) in updates {
            has_room = has_room && put(&frame, since);
            if has_room {
                *seen = Some(cursor);
            }
        }

        if has_room
            && viewer.follows.cheers
            && let Some(chunk) = key.block.as_chunk()
            && let Some(frame) = scene.cheers.since(chunk, *cheers)
        {
            has_room = put(&frame, None);
            if has_room {
                *cheers = scene.cheers.version();
            }
        }

        while has_room
            && viewer.follows.documents
            && let Some(chunk) = key.block.as_chunk()
            && let Some((frame, next)) = scene.documents.after(chunk, *documents)
        {
            has_room = put(&frame, None);
            if has_room {
                *documents = next;
            }
        }

        if is_woken {
            self.reports.expedite(id, &viewer.reporting);
        }
        if !has_room {
            viewer.full = true;
            viewer.behind.insert(key.block);
            self.meters.held_back.increment(1);
        }
    }

    /// Lets a viewer wait until the scene has been read.
    pub(super) fn wait(&mut self, id: ViewerId, key: SceneKey) {
        if !self.viewers.get(&id).is_some_and(|viewer| viewer.sees(key)) {
            return;
        }
        let Some(scene) = self.scenes.get_mut(&key) else { return };
        // An earlier wait keeps its start time.
        scene.waiting_since.get_or_insert(self.ticks);
        scene.waiting.insert(id);
        if scene.is_backing_off {
            // The scene was read a moment ago, and the answer was too old.
            self.retry.insert(key);
        } else {
            self.read(key);
        }
    }

    pub(super) fn read(&mut self, key: SceneKey) {
        let Some(scene) = self.scenes.get_mut(&key) else { return };
        // A subscription to tiles begins with all of them, and so needs no read.
        let is_tiles = matches!(scene.cache, Cache::Tiles(_));
        if is_tiles && scene.source == Source::None {
            scene.source = if key.topic().is_some() { Source::Stream } else { Source::Polling };
            self.stream_changes.extend(key.topic().map(|topic| StreamChange::Subscribe(topic, None)));
        }
        if is_tiles && scene.source == Source::Stream || std::mem::replace(&mut scene.is_reading, true) {
            return;
        }
        scene.in_flight += 1;
        let query = Query { key, loss_epoch: self.loss_epoch, sent: Instant::now() };
        match scene.cache {
            Cache::Land(_) => {
                let level = key.level.or(scene.read_from_leader.then_some(Level::Strong));
                self.fetcher.snapshot(query, level.unwrap_or(Level::Eventual));
            }
            Cache::Tiles(_) => self.fetcher.count(query),
        }
    }

    /// Retries the delivery to the viewers that wait for the scene.
    pub(super) fn wake_waiting(&mut self, key: SceneKey) {
        let Some(scene) = self.scenes.get_mut(&key) else { return };
        for id in std::mem::take(&mut scene.waiting) {
            self.deliver(id, key);
        }
        if let Some(scene) = self.scenes.get_mut(&key)
            && scene.waiting.is_empty()
        {
            (scene.waiting_since, scene.is_backing_off, scene.read_from_leader) = (None, false, false);
        }
    }
}
