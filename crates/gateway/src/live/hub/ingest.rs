//! Input from the cluster: answers to requests, and the changes that this node's own replicas apply.

use super::{HubState, Key, Scene, TRIES, Upto, What, worst};
use crate::live::fetcher::{Heard, Question};
use crate::live::frames;
use crate::live::tap::Told;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;
use wire::{Level, Receipt};
use world::{Block, Zoom};

impl HubState {
    pub(super) fn heard(&mut self, heard: Heard) {
        if let Heard::Whole(question, _) | Heard::Since(_, question, _) | Heard::Counted(question, _) = &heard
            && let Some(scene) = self.scenes.get_mut(&question.key)
        {
            scene.asked -= 1;
            if question.losses < scene.lost {
                return self.outdated(&heard);
            }
        }
        match heard {
            Heard::Whole(Question { key, .. }, Ok((receipt, fields))) => {
                let Some(scene) = self.scenes.get_mut(&key) else { return };
                scene.reading = false;
                if !self.settle(key, receipt) {
                    return;
                }
                let Some(scene) = self.scenes.get_mut(&key) else { return };
                if let What::Land(land) = &mut scene.what {
                    land.read(receipt, &fields);
                }
                scene.tries = 1;
                self.relieve(key);
                if let Some(scene) = self.scenes.get_mut(&key)
                    && scene.waiting.is_empty()
                {
                    (scene.tries, scene.ahead) = (0, false);
                }
            }
            Heard::Whole(Question { key, .. }, Err(error)) | Heard::Counted(Question { key, .. }, Err(error)) => {
                self.failed(key, &error);
            }
            Heard::Since(id, Question { key, .. }, Ok((receipt, fields))) => {
                if !self.settle(key, receipt) {
                    return self.wait(id, key);
                }
                let Some(scene) = self.scenes.get_mut(&key) else { return };
                let What::Land(land) = &mut scene.what else { return };
                land.heard(receipt);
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
                *seen = Some(Upto::Land((receipt.shard, receipt.slot)));
                self.bring(id, key);
            }
            Heard::Since(id, Question { key, .. }, Err(_)) => self.wait(id, key),
            Heard::Followed(key, receipt, fields) => {
                let Some(scene) = self.scenes.get_mut(&key).filter(|scene| scene.follower.is_some()) else { return };
                scene.heard = Instant::now();
                let What::Land(land) = &mut scene.what else { return };
                if land.is_moved_to(receipt.shard) {
                    // It is followed anew from where it is read next.
                    scene.rest();
                    self.has_moved(key);
                    return;
                }
                let any = !fields.is_empty();
                land.changed(receipt, fields);
                if any {
                    self.since.get_or_insert_with(Instant::now);
                    self.dirty.insert(key);
                }
            }
            Heard::Silent(key, error) => {
                tracing::debug!(block = ?key.block, %error, "land cannot be followed just now");
            }
            Heard::Counted(Question { key, .. }, Ok(read)) => {
                let me = self.node;
                let local = |receipt: &&Receipt| self.local.contains_key(&receipt.shard);
                let strayed = key.at.is_none() && read.receipts.iter().filter(local).any(|receipt| receipt.node != me);
                let remote = read.receipts.iter().filter(|receipt| !local(receipt)).map(|receipt| receipt.bound_ms);
                let bounds: Vec<Option<u64>> = remote.collect();
                let Some(scene) = self.scenes.get_mut(&key) else { return };
                scene.reading = false;
                scene.heard = Instant::now();
                let What::Tiles(tiles) = &mut scene.what else { return };
                let slots = read.receipts.iter().map(|receipt| (receipt.shard, receipt.slot));
                let unsure = strayed || tiles.has_forgotten(slots.clone());
                if unsure && scene.tries < TRIES {
                    scene.tries += 1;
                    self.stalled.insert(key);
                    return;
                }
                // (Under a load that does not end, counts that lack a little are better than none. The next ones replace them.)
                scene.recount = key.at.is_some() || unsure || !bounds.is_empty();
                scene.tries = 0;
                tiles.read(&read.cells, slots, worst(bounds));
                self.dirty.insert(key);
                self.relieve(key);
            }
        }
    }

    /// The land has moved to another shard: answers that are on their way may show it as it was before.
    fn has_moved(&mut self, key: Key) {
        self.losses.0 += 1;
        if let Some(scene) = self.scenes.get_mut(&key) {
            scene.lost = self.losses;
            self.dirty.insert(key);
        }
    }

    /// Handles an answer that was requested before some changes were lost, and so may not contain them.
    fn outdated(&mut self, heard: &Heard) {
        match *heard {
            Heard::Whole(Question { key, .. }, _) | Heard::Counted(Question { key, .. }, _) => {
                let Some(scene) = self.scenes.get_mut(&key) else { return };
                scene.reading = false;
                if !scene.viewers.is_empty() {
                    self.read(key);
                }
            }
            Heard::Since(id, Question { key, .. }, _) => self.wait(id, key),
            Heard::Followed(..) | Heard::Silent(..) => {}
        }
    }

    /// Makes sure that changes in a chunk of the receipt's shard are heard from now on. Returns `false` if the chunk must be read again
    /// first.
    pub(super) fn settle(&mut self, key: Key, receipt: Receipt) -> bool {
        let here = self.local.contains_key(&receipt.shard);
        let Some(scene) = self.scenes.get_mut(&key) else { return false };
        scene.heard = Instant::now();
        if key.at.is_none() && here && receipt.node == self.node {
            return true;
        }
        if key.at.is_none() && here && scene.tries < TRIES {
            // Another node has answered although this one has a replica. Its answer may be ahead of the changes that this node has
            // reported.
            scene.tries += 1;
            self.stalled.insert(key);
            return false;
        }
        if scene.viewers.is_empty() {
            // The viewer that asked has gone.
            return false;
        }
        if scene.follower.is_none() {
            scene.follower = Some(self.sources.follow(key, receipt.shard, receipt.slot));
            if let What::Land(land) = &mut scene.what {
                // What this node has yet to report from before that slot will not be told any more.
                land.lost();
                self.dirty.insert(key);
            }
        }
        true
    }

    pub(super) fn failed(&mut self, key: Key, error: &client::Error) {
        tracing::debug!(block = ?key.block, %error, "land cannot be read just now");
        if let Some(scene) = self.scenes.get_mut(&key) {
            scene.reading = false;
            if !scene.viewers.is_empty() {
                self.stalled.insert(key);
            }
        }
    }

    pub(super) fn told(&mut self, Told { at, news }: Told) {
        let Some(news) = news else {
            tracing::warn!("the gateway cannot keep up with its node: it reads the visible land again");
            return self.lost(|_| true);
        };
        self.since.get_or_insert(at);
        for news in news {
            let Some(changes) = news.changes else {
                self.lost(|shard| shard == news.shard);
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
                let key = Key { block, at: None };
                if let Some(Scene { what: What::Land(land), follower: None, .. }) = self.scenes.get_mut(&key) {
                    let moved = land.is_moved_to(news.shard);
                    land.changed(receipt, fields);
                    self.dirty.insert(key);
                    if moved {
                        self.has_moved(key);
                    }
                }
            }
            let mut blocks = BTreeSet::new();
            for (field, _) in &changes.shifts {
                blocks.extend(Zoom::all().skip(1).map(|zoom| Block::of(zoom, *field)));
            }
            for block in blocks {
                let key = Key { block, at: None };
                if let Some(Scene { what: What::Tiles(tiles), .. }) = self.scenes.get_mut(&key)
                    && tiles.shifted(news.shard, news.slot, &changes.shifts)
                {
                    self.dirty.insert(key);
                }
            }
        }
    }

    /// Changes in these shards were lost: the scenes that show them are read again.
    pub(super) fn lost(&mut self, of: impl Fn(ShardId) -> bool) {
        self.losses.0 += 1;
        let mut again = Vec::new();
        for (key, scene) in self.scenes.iter_mut().filter(|(key, _)| key.at.is_none()) {
            match &mut scene.what {
                What::Land(land) if scene.follower.is_none() && land.shard().is_none_or(&of) => {
                    scene.lost = self.losses;
                    land.lost();
                    self.dirty.insert(*key);
                }
                What::Tiles(tiles) => {
                    scene.lost = self.losses;
                    tiles.lost();
                    again.push(*key);
                }
                What::Land(_) => {}
            }
        }
        for key in again {
            self.read(key);
        }
    }
}
