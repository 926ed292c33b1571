//! Feeds the scenes with the results of reads, and with the changes that local replicas apply.

use super::{Cache, Cursor, HubMessage, HubState, MAX_RETRIES, Scene, SceneKey, worst};
use crate::live::fetcher::{Fetched, Query};
use crate::live::frames;
use crate::live::tap::TapEvent;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;
use wire::{Level, Receipt};
use world::{Block, Zoom};

impl HubState {
    pub(super) fn on_fetched(&mut self, fetched: Fetched) {
        if let Fetched::Snapshot(query, _) | Fetched::Delta(_, query, _) | Fetched::Counted(query, _) = &fetched
            && let Some(scene) = self.scenes.get_mut(&query.key)
        {
            scene.in_flight -= 1;
            if query.loss_epoch < scene.min_epoch {
                return self.on_outdated(&fetched);
            }
        }
        match fetched {
            Fetched::Snapshot(Query { key, .. }, Ok((receipt, fields))) => {
                let Some(scene) = self.scenes.get_mut(&key) else { return };
                scene.reading = false;
                if !self.ensure_subscribed(key, receipt) {
                    return;
                }
                let Some(scene) = self.scenes.get_mut(&key) else { return };
                if let Cache::Land(land) = &mut scene.cache {
                    land.read(receipt, &fields);
                }
                scene.retries = 1;
                self.wake_waiting(key);
                if let Some(scene) = self.scenes.get_mut(&key)
                    && scene.waiting.is_empty()
                {
                    (scene.retries, scene.read_from_leader) = (0, false);
                }
            }
            Fetched::Snapshot(Query { key, .. }, Err(error)) | Fetched::Counted(Query { key, .. }, Err(error)) => {
                self.failed(key, &error);
            }
            Fetched::Delta(id, Query { key, .. }, Ok((receipt, fields))) => {
                if !self.ensure_subscribed(key, receipt) {
                    return self.wait(id, key);
                }
                let Some(scene) = self.scenes.get_mut(&key) else { return };
                let Cache::Land(land) = &mut scene.cache else { return };
                land.observe(receipt);
                let Some(viewer) = self.viewers.get_mut(&id) else { return };
                let Some(seen @ None) = viewer.view.get_mut(&key.block) else { return };
                let Some(chunk) = key.block.as_chunk() else { return };
                let frame = frames::land(chunk, false, &receipt, &fields);
                if viewer.full || !viewer.mailbox.put(&frame, None) {
                    // The viewer will be shown the whole chunk later.
                    viewer.full = true;
                    viewer.behind.insert(key.block);
                    return;
                }
                *seen = Some(Cursor::Land((receipt.shard, receipt.slot)));
                self.deliver(id, key);
            }
            Fetched::Delta(id, Query { key, .. }, Err(_)) => self.wait(id, key),
            Fetched::Polled(key, receipt, fields) => {
                let Some(scene) = self.scenes.get_mut(&key).filter(|scene| scene.poller.is_some()) else { return };
                scene.last_fetched = Instant::now();
                let Cache::Land(land) = &mut scene.cache else { return };
                if land.is_moved_to(receipt.shard) {
                    // The next read starts a new long poll.
                    scene.stop_polling();
                    self.on_shard_changed(key);
                    return;
                }
                let any = !fields.is_empty();
                land.changed(receipt, fields);
                if any {
                    self.oldest_unsent.get_or_insert_with(Instant::now);
                    self.dirty.insert(key);
                }
            }
            Fetched::PollFailed(key, error) => {
                tracing::debug!(block = ?key.block, %error, "a long poll failed");
            }
            Fetched::Counted(Query { key, .. }, Ok(read)) => {
                let me = self.node;
                let local = |receipt: &&Receipt| self.local.contains_key(&receipt.shard);
                let answered_remotely =
                    key.level.is_none() && read.receipts.iter().filter(local).any(|receipt| receipt.node != me);
                let remote = read.receipts.iter().filter(|receipt| !local(receipt)).map(|receipt| receipt.bound_ms);
                let bounds: Vec<Option<u64>> = remote.collect();
                let Some(scene) = self.scenes.get_mut(&key) else { return };
                scene.reading = false;
                scene.last_fetched = Instant::now();
                let Cache::Tiles(tiles) = &mut scene.cache else { return };
                let slots = read.receipts.iter().map(|receipt| (receipt.shard, receipt.slot));
                let incomplete = answered_remotely || tiles.has_forgotten(slots.clone());
                if incomplete && scene.retries < MAX_RETRIES {
                    scene.retries += 1;
                    self.retry.insert(key);
                    return;
                }
                // Under sustained load, slightly incomplete counts are better than none. The next recount replaces them.
                scene.recount = key.level.is_some() || incomplete || !bounds.is_empty();
                scene.retries = 0;
                tiles.read(&read.cells, slots, worst(bounds));
                self.dirty.insert(key);
                self.wake_waiting(key);
            }
        }
    }

    /// The chunk has moved to another shard, so reads in flight may be outdated.
    fn on_shard_changed(&mut self, key: SceneKey) {
        self.loss_epoch.0 += 1;
        if let Some(scene) = self.scenes.get_mut(&key) {
            scene.min_epoch = self.loss_epoch;
            self.dirty.insert(key);
        }
    }

    /// Discards a result that may lack lost changes, and reads again.
    fn on_outdated(&mut self, fetched: &Fetched) {
        match *fetched {
            Fetched::Snapshot(Query { key, .. }, _) | Fetched::Counted(Query { key, .. }, _) => {
                let Some(scene) = self.scenes.get_mut(&key) else { return };
                scene.reading = false;
                if !scene.viewers.is_empty() {
                    self.read(key);
                }
            }
            Fetched::Delta(id, Query { key, .. }, _) => self.wait(id, key),
            Fetched::Polled(..) | Fetched::PollFailed(..) => {}
        }
    }

    /// Ensures that later changes in the chunk arrive, from the local replica or a long poll. Returns `false` if the result must not be
    /// used.
    pub(super) fn ensure_subscribed(&mut self, key: SceneKey, receipt: Receipt) -> bool {
        let here = self.local.contains_key(&receipt.shard);
        let Some(scene) = self.scenes.get_mut(&key) else { return false };
        scene.last_fetched = Instant::now();
        if key.level.is_none() && here && receipt.node == self.node {
            return true;
        }
        if key.level.is_none() && here && scene.retries < MAX_RETRIES {
            // Another node has answered although this one has a replica. Its answer may be ahead of the changes that this node has
            // reported.
            scene.retries += 1;
            self.retry.insert(key);
            return false;
        }
        if scene.viewers.is_empty() {
            // The viewer that asked has gone.
            return false;
        }
        if scene.poller.is_none() {
            scene.poller = Some(self.fetcher.long_poll(key, receipt.shard, receipt.slot));
            if let Cache::Land(land) = &mut scene.cache {
                // Local changes from before that slot no longer arrive.
                land.invalidate();
                self.dirty.insert(key);
            }
        }
        true
    }

    pub(super) fn failed(&mut self, key: SceneKey, error: &client::Error) {
        tracing::debug!(block = ?key.block, %error, "cannot read a block");
        if let Some(scene) = self.scenes.get_mut(&key) {
            scene.reading = false;
            if !scene.viewers.is_empty() {
                self.retry.insert(key);
            }
        }
    }

    pub(super) fn on_tap_event(&mut self, TapEvent { at, news }: TapEvent) {
        let Some(news) = news else {
            tracing::warn!("the gateway missed changes from its node, and reads all watched blocks again");
            return self.on_loss(|_| true);
        };
        self.oldest_unsent.get_or_insert(at);
        for news in news {
            let Some(changes) = news.changes else {
                self.on_loss(|shard| shard == news.shard);
                continue;
            };
            let bound_ms = self.local.get(&news.shard).and_then(|receipt| receipt.bound_ms);
            let receipt =
                Receipt { shard: news.shard, node: self.node, slot: news.slot, level: Level::Eventual, bound_ms };
            let mut by_chunk = BTreeMap::<_, Vec<_>>::new();
            for field in changes.fields {
                by_chunk.entry(Block::of(Zoom::FIELDS, field.field)).or_default().push(field);
            }
            for (block, fields) in by_chunk {
                let key = SceneKey { block, level: None };
                if let Some(Scene { cache: Cache::Land(land), poller: None, .. }) = self.scenes.get_mut(&key) {
                    let moved = land.is_moved_to(news.shard);
                    land.changed(receipt, fields);
                    self.dirty.insert(key);
                    if moved {
                        self.on_shard_changed(key);
                    }
                }
            }
            let mut blocks = BTreeSet::new();
            for (field, _) in &changes.shifts {
                blocks.extend(Zoom::all().skip(1).map(|zoom| Block::of(zoom, *field)));
            }
            for block in blocks {
                let key = SceneKey { block, level: None };
                if let Some(Scene { cache: Cache::Tiles(tiles), .. }) = self.scenes.get_mut(&key)
                    && tiles.shifted(news.shard, news.slot, &changes.shifts)
                {
                    self.dirty.insert(key);
                }
            }
        }
    }

    /// A recovery may have lost changes that the scenes show. The viewers' connections close, and the caches start over.
    pub(super) async fn on_recovery(&mut self) {
        for viewer in self.viewers.keys().copied().collect::<Vec<_>>() {
            self.on_message(HubMessage::Leave(viewer)).await;
        }
        self.loss_epoch.0 += 1;
        for (key, scene) in &mut self.scenes {
            scene.stop_polling();
            (scene.cache, scene.min_epoch) = (Scene::new(key.block).cache, self.loss_epoch);
        }
    }

    /// Changes in these shards were lost: the scenes that show them are read again.
    pub(super) fn on_loss(&mut self, of: impl Fn(ShardId) -> bool) {
        self.loss_epoch.0 += 1;
        let mut again = Vec::new();
        for (key, scene) in self.scenes.iter_mut().filter(|(key, _)| key.level.is_none()) {
            match &mut scene.cache {
                Cache::Land(land) if scene.poller.is_none() && land.shard().is_none_or(&of) => {
                    scene.min_epoch = self.loss_epoch;
                    land.invalidate();
                    self.dirty.insert(*key);
                }
                Cache::Tiles(tiles) => {
                    scene.min_epoch = self.loss_epoch;
                    tiles.invalidate();
                    again.push(*key);
                }
                Cache::Land(_) => {}
            }
        }
        for key in again {
            self.read(key);
        }
    }
}
