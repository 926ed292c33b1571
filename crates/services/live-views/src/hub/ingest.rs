//! Feeds the scenes with the results of reads, and with the updates that nodes push.

use super::scene::{Cache, Poller, Scene, Source, proven};
use super::screen::Changes;
use super::{Cursor, HubMessage, HubState, SceneKey, StreamChange, ViewerId, worst};
use crate::fetcher::{Fetched, Query};
use crate::frames;
use client::{CensusRead, ChunkUpdate, Freshness, Notice, Now, TilesUpdate};
use std::time::{Duration, Instant};
use wire::Receipt;
use wire::stream::Topic;
use world::{Block, Census, FieldView};

/// So many take about a millisecond.
const PROOFS_PER_STEP: usize = 4_096;

/// Reads.
impl HubState {
    pub(super) fn on_fetched(&mut self, fetched: Fetched) {
        let mut is_outdated = false;
        if let Fetched::Snapshot(query, _) | Fetched::Delta(_, query, _) | Fetched::Counted(query, _) = &fetched
            && let Some(scene) = self.scenes.get_mut(&query.key)
        {
            scene.in_flight -= 1;
            scene.is_reading &= matches!(fetched, Fetched::Delta(..));
            is_outdated = query.loss_epoch < scene.min_epoch;
        }

        match fetched {
            Fetched::Snapshot(query, _) | Fetched::Counted(query, _) if is_outdated => self.wake_waiting(query.key),
            Fetched::Snapshot(query, Ok((receipt, fields))) => self.on_snapshot(query, receipt, &fields),
            Fetched::Counted(query, Ok(read)) => self.on_counted(query, read),
            Fetched::Snapshot(Query { key, .. }, Err(error)) | Fetched::Counted(Query { key, .. }, Err(error)) => {
                tracing::debug!(block = ?key.block, %error, "cannot read a block");
                self.retry.extend(self.scenes.get(&key).is_some_and(|scene| !scene.viewers.is_empty()).then_some(key));
            }
            Fetched::Delta(id, query, Ok((receipt, fields))) if !is_outdated => {
                self.on_delta(id, query, receipt, &fields);
            }
            Fetched::Delta(id, query, _) => self.wait(id, query.key),
            Fetched::Polled(key, receipt, fields) => self.on_polled(key, receipt, fields),
            Fetched::PollFailed(key, error) => tracing::debug!(block = ?key.block, %error, "a long poll failed"),
        }
    }

    fn on_snapshot(&mut self, query: Query, receipt: Receipt, fields: &[FieldView]) {
        let Some(Scene { cache: Cache::Land(land), is_backing_off, .. }) = self.follow(query, receipt) else { return };
        land.read(receipt, fields);
        *is_backing_off = true;
        self.wake_waiting(query.key);
    }

    fn on_delta(&mut self, id: ViewerId, query: Query, receipt: Receipt, fields: &[FieldView]) {
        let key = query.key;
        let Some(Scene { cache: Cache::Land(land), .. }) = self.follow(query, receipt) else { return };
        land.observe(receipt);

        let (Some(viewer), Some(chunk)) = (self.viewers.get_mut(&id), key.block.as_chunk()) else { return };
        let Some(seen @ None) = viewer.view.get_mut(&key.block).map(|seen| &mut seen.block) else { return };
        if viewer.full || !viewer.mailbox.put(&frames::land(chunk, false, &receipt, fields), None, &mut self.wakers) {
            // The viewer will be shown the whole chunk later.
            viewer.full = true;
            viewer.behind.insert(key.block);
            return;
        }

        *seen = Some(Cursor::Land((receipt.shard, receipt.slot)));
        self.deliver(id, key);
    }

    /// Ensures that the chunk's changes after `receipt` arrive. Returns the scene, unless nobody needs it any more.
    fn follow(&mut self, Query { key, sent, .. }: Query, receipt: Receipt) -> Option<&mut Scene> {
        if matches!(&self.scenes.get(&key)?.cache, Cache::Land(land) if land.is_moved_to(receipt.shard)) {
            self.outdate_reads(key);
            self.unfollow(key);
        }

        let scene = self.scenes.get_mut(&key)?;
        if scene.source != Source::None {
            return Some(scene);
        }
        if scene.viewers.is_empty() {
            return None;
        }

        scene.proven = proven(sent, receipt.bound_ms);
        if let Some(topic) = key.topic() {
            scene.source = Source::Stream;
            self.stream_changes.push(StreamChange::Subscribe(topic, Some((receipt.shard, receipt.slot))));
        } else {
            scene.source = Source::Polling;
            scene.poller = Some(Poller(self.fetcher.long_poll(key, receipt.shard, receipt.slot)));
        }
        Some(scene)
    }

    /// Ends the scene's subscription and its long poll. A chunk must be read again before it is shown.
    pub(super) fn unfollow(&mut self, key: SceneKey) {
        let Some(scene) = self.scenes.get_mut(&key).filter(|scene| scene.source != Source::None) else { return };
        (scene.source, scene.poller) = (Source::None, None);
        if let Cache::Land(land) = &mut scene.cache {
            land.invalidate();
        }
        self.stream_changes.extend(key.topic().map(StreamChange::Unsubscribe));
    }

    /// The chunk has moved to another shard, whose slots cannot be compared with those of the reads in flight.
    fn outdate_reads(&mut self, key: SceneKey) {
        self.loss_epoch.0 += 1;
        if let Some(scene) = self.scenes.get_mut(&key) {
            scene.min_epoch = self.loss_epoch;
            self.dirty.insert(key, Changes::everywhere());
        }
    }

    fn on_polled(&mut self, key: SceneKey, receipt: Receipt, fields: Vec<FieldView>) {
        let Some(scene) = self.scenes.get_mut(&key).filter(|scene| scene.poller.is_some()) else { return };
        if matches!(&scene.cache, Cache::Land(land) if land.is_moved_to(receipt.shard)) {
            self.outdate_reads(key);
            return self.unfollow(key);
        }

        scene.proven = proven(Instant::now(), receipt.bound_ms);
        self.add_changes(key, receipt, fields);
    }

    fn on_counted(&mut self, Query { key, sent, .. }: Query, read: CensusRead) {
        if self.scenes.get(&key).is_some_and(|scene| scene.source == Source::Polling) {
            let bound_ms = worst(read.receipts.iter().map(|receipt| receipt.bound_ms));
            self.set_tiles(key, true, read.cells, proven(sent, bound_ms));
        }
    }

    /// A recovery may have lost changes that the scenes show. The viewers' connections close, and the scenes start over.
    pub(super) fn on_recovery(&mut self) {
        for viewer in self.viewers.keys().copied().collect::<Vec<_>>() {
            self.on_message(HubMessage::Leave(viewer));
        }

        self.proofs.clear();
        self.loss_epoch.0 += 1;
        for (key, scene) in &mut self.scenes {
            self.stream_changes.extend(key.topic().map(StreamChange::Unsubscribe));
            let Scene { in_flight, idle_since, .. } = *scene;
            *scene = Scene { in_flight, idle_since, min_epoch: self.loss_epoch, ..Scene::new(key.block) };
        }
    }
}

/// Subscriptions. A notice may belong to an earlier subscription of its topic, so its position is checked.
impl HubState {
    pub(super) fn on_notice(&mut self, notice: Notice) {
        match notice {
            Notice::Chunk(update) => self.on_chunk(update),
            Notice::Tiles(update) => self.on_tiles(update),
            Notice::Freshness(freshness) => self.on_freshness(freshness),
            Notice::Unsupported(Topic::Chunk(chunk)) => self.poll_instead(Block::of_chunk(chunk)),
            Notice::Unsupported(Topic::Tiles(block)) => self.poll_instead(block),
            Notice::Unsupported(Topic::Player(_) | Topic::Shared(_) | Topic::Channel(_))
            | Notice::Player(..)
            | Notice::Shared(..)
            | Notice::Channel(..) => {}
        }
    }

    fn on_chunk(&mut self, ChunkUpdate { chunk, since, fields, cheers, documents, receipt }: ChunkUpdate) {
        let key = SceneKey::streamed(Block::of_chunk(chunk));
        let Some(scene) = self.scenes.get_mut(&key) else { return };
        let Cache::Land(land) = &mut scene.cache else { return };
        if !land.is_complete_to(since) {
            // If it is the current subscription that does not fit the cache, none of its later updates would.
            let resume = |position| StreamChange::Subscribe(Topic::Chunk(chunk), Some(position));
            return self.stream_changes.extend(land.position().map(resume));
        }

        (scene.source, scene.poller) = (Source::Stream, None);
        let documented: Vec<_> = documents.iter().filter_map(|document| document.field).collect();
        if scene.cheers.raise(&cheers) | scene.documents.merge(documents) {
            let changes = self.dirty.entry(key).or_default();
            for field in cheers.iter().map(|(field, _)| field).chain(documented) {
                changes.add(field, None);
            }
        }

        if land.is_moved_to(receipt.shard) {
            land.read(receipt, &fields.unpack());
            self.outdate_reads(key);
        } else {
            self.add_changes(key, receipt, fields.unpack());
        }
    }

    fn on_tiles(&mut self, TilesUpdate { block, is_whole, cells, proven }: TilesUpdate) {
        let key = SceneKey::streamed(block);
        let Some(scene) = self.scenes.get_mut(&key).filter(|scene| scene.source != Source::None) else { return };
        scene.source = Source::Stream;
        self.set_tiles(key, is_whole, cells, proven.map(|at| self.clock.instant(at)));
    }

    fn on_freshness(&mut self, Freshness { chunks, blocks }: Freshness) {
        let epoch = self.clock.instant(Now(0));
        for (block, at) in blocks {
            self.scenes
                .entry(SceneKey::streamed(block))
                .and_modify(|scene| scene.proven = Some(epoch + Duration::from_micros(at.0)));
        }

        // Under load the last round may be unfinished, and its last chunks must not starve.
        while !self.proofs.is_empty() {
            self.apply_proofs();
        }
        self.last_round = Some(self.ticks);
        self.proofs = chunks;
        self.apply_proofs();
    }

    /// Passes some of the round's proofs to their scenes, and tells the viewers after the last. Each proof names its position, so it
    /// stays true while it waits.
    pub(super) fn apply_proofs(&mut self) {
        // The clock has a lock, which would keep the cache misses of these lookups from overlapping.
        let epoch = self.clock.instant(Now(0));
        for (chunk, position, at) in self.proofs.drain(self.proofs.len().saturating_sub(PROOFS_PER_STEP)..) {
            if let Some(Scene { cache: Cache::Land(land), proven, .. }) =
                self.scenes.get_mut(&SceneKey::streamed(Block::of_chunk(chunk)))
                && land.is_complete_to(position)
            {
                *proven = (*proven).max(Some(epoch + Duration::from_micros(at.0)));
            }
        }

        if self.proofs.is_empty() {
            self.begin_reports();
        }
    }

    /// Polls a block until its subscription has an update.
    fn poll_instead(&mut self, block: Block) {
        let key = SceneKey::streamed(block);
        let Some(scene) = self.scenes.get_mut(&key).filter(|scene| scene.source == Source::Stream) else { return };
        scene.source = Source::Polling;
        match &scene.cache {
            Cache::Land(land) => {
                scene.poller = land.position().map(|(shard, slot)| Poller(self.fetcher.long_poll(key, shard, slot)));
            }
            Cache::Tiles(_) => self.read(key),
        }
    }
}

/// Changes, from either source.
impl HubState {
    fn add_changes(&mut self, key: SceneKey, receipt: Receipt, fields: Vec<FieldView>) {
        let Some(Scene { cache: Cache::Land(land), .. }) = self.scenes.get_mut(&key) else { return };
        if land.is_complete_to((receipt.shard, receipt.slot)) {
            return;
        }

        if !fields.is_empty() {
            self.meters.changes.increment(fields.len() as u64);
            self.oldest_unsent.get_or_insert_with(Instant::now);
            let changes = self.dirty.entry(key).or_default();
            for view in &fields {
                changes.add(view.field, view.owner);
            }
        }
        land.changed(receipt, fields);
    }

    fn set_tiles(&mut self, key: SceneKey, is_whole: bool, cells: Vec<(u16, Census)>, proven: Option<Instant>) {
        let Some(scene) = self.scenes.get_mut(&key) else { return };
        scene.proven = proven;
        let bound_ms = scene.bound_ms(Instant::now());
        let Cache::Tiles(tiles) = &mut scene.cache else { return };

        tiles.set(is_whole, cells, bound_ms);
        self.dirty.insert(key, Changes::everywhere());
        self.wake_waiting(key);
    }
}
