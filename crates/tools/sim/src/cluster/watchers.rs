//! Drives clients that watch an area as the SDK does: one long poll at a time to each shard, naming the last slot seen.

use super::Cluster;
use crate::oracle::{PlayerNo, ViewKind};
use crate::player::Operation;
use client_proto::{Read, Success};
use paxos::Slot;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use wire::Level;
use world::{FieldId, Rect};

/// The width and height of a watched area. It spans several chunks, and so possibly several shards.
const SIZE: (u32, u32) = (60, 24);
/// The probability that a watcher moves to another area when it acts.
const MOVE_PPM: u32 = 30_000;
/// The probability that a watcher also reads a view of its area when it acts.
const VIEW_PPM: u32 = 400_000;

/// What one player watches.
#[derive(Clone, Debug)]
pub(super) struct Watch {
    rect: Rect,
    level: Level,
    /// The last slot seen of each shard in the area; empty until the first answer.
    seen: BTreeMap<ShardId, Slot>,
    /// The shards with a query in flight; `None` stands for the initial query.
    in_flight: BTreeSet<Option<ShardId>>,
}

impl Cluster {
    /// Starts, moves or polls a player's watch, if the player is a watcher.
    pub(super) fn update_watch(&mut self, number: PlayerNo) {
        if number >= self.plan.workload.watchers {
            return;
        }
        if self.watches[number].is_none() || self.random.chance(MOVE_PPM) {
            let near = *self.random.pick(&self.hot);
            let level = *self.random.pick(&[Level::Eventual, Level::Eventual, Level::Session, Level::Bounded(1_000)]);
            self.watches[number] = Watch::near(near, level);
        }
        if let Some(Watch { rect, .. }) = self.watches[number]
            && self.random.chance(VIEW_PPM)
        {
            let level = *self.random.pick(&[Level::Eventual, Level::Eventual, Level::Strong, Level::Session]);
            self.enqueue_op(number, Operation::Read(Read::View(rect), level, None), None);
        }
        self.poll_watch(number);
    }

    /// Enqueues the watch's queries that are not in flight.
    fn poll_watch(&mut self, number: PlayerNo) {
        let Some(watch) = &self.watches[number] else { return };
        let level = watch.level;
        for (shard, read) in watch.due_queries() {
            let started = self.enqueue_op(number, Operation::Read(read, level, None), None).is_some();
            if let Some(watch) = self.watches[number].as_mut().filter(|_| started) {
                watch.in_flight.insert(shard);
            }
        }
    }

    /// Handles the result of a view or watch query; `answer` is `None` if it failed.
    pub(super) fn on_watch_result(&mut self, number: PlayerNo, read: Read, answer: Option<&Success>) {
        let (rect, shard, seen) = match read {
            Read::View(rect) => {
                let Some(Success::View { fields, receipts }) = answer else { return };
                self.stats.viewed += 1;
                return self.oracle.on_view(self.now, rect, ViewKind::View, &fields.unpack(), receipts);
            }
            Read::Watch(rect) => (rect, None, None),
            Read::Changes { rect, shard, seen, .. } => (rect, Some(shard), Some(seen)),
            _ => return,
        };
        let watch = self.watches[number].as_mut().filter(|watch| watch.rect == rect);
        let still = watch.map(|watch| watch.in_flight.remove(&shard)).is_some();
        let Some(Success::View { fields, receipts }) = answer else { return };
        self.stats.watched += 1;
        self.stats.changes_watched += if seen.is_some() { fields.len() as u64 } else { 0 };
        // After a merge the parent answers for the child shard, with a full view.
        let has_ended = shard.is_some_and(|shard| !receipts.iter().any(|receipt| receipt.shard == shard));
        self.oracle.on_view(self.now, rect, ViewKind::Watch(seen.filter(|_| !has_ended)), &fields.unpack(), receipts);
        if let Some(watch) = self.watches[number].as_mut().filter(|_| still) {
            if let Some(shard) = shard.filter(|_| has_ended) {
                watch.seen.remove(&shard);
            }
            watch.seen.extend(receipts.iter().map(|receipt| (receipt.shard, receipt.slot)));
            if self.is_playing() {
                self.poll_watch(number);
            }
        }
    }
}

impl Watch {
    fn near(field: FieldId, level: Level) -> Option<Self> {
        let corner = FieldId::new(field.x().saturating_sub(SIZE.0 / 2), field.y().saturating_sub(SIZE.1 / 2));
        let rect = Rect::new(corner.ok()?, SIZE.0, SIZE.1).ok()?;
        Some(Self { rect, level, seen: BTreeMap::new(), in_flight: BTreeSet::new() })
    }

    fn due_queries(&self) -> Vec<(Option<ShardId>, Read)> {
        let rect = self.rect;
        let mut open: Vec<(Option<ShardId>, Read)> = self
            .seen
            .iter()
            .map(|(&shard, &seen)| (Some(shard), Read::Changes { shard, rect, seen, wait: true }))
            .collect();
        if open.is_empty() {
            open.push((None, Read::Watch(rect)));
        }
        open.retain(|(shard, _)| !self.in_flight.contains(shard));
        open
    }
}
