//! Tells each viewer once a second how stale its view may be.
//!
//! These reports outnumber the changes. Sent all at once, they would delay every command that arrives meanwhile, so they are spread over
//! several flushes. A viewer that gets a change in that time gets its report in the same message.

use super::scene::Cache;
use super::{FRESHNESS_TICKS, HubState, SceneKey, Viewer, ViewerId, worst};
use crate::live::frames;
use crate::protocol::messages;
use bytes::Bytes;
use foldhash::HashMap;
use placement::ShardId;
use std::collections::BTreeMap;
use std::time::Instant;
use wire::Receipt;
use world::Millis;

/// A round takes at most this many flushes. A page expects the next report within one and a half seconds.
const FLUSHES_PER_ROUND: usize = 12;
const MIN_REPORTS_PER_FLUSH: usize = 128;

/// The first and the last scene of a view. Views are rectangles, so these identify one.
type Corners = [SceneKey; 2];

/// The reports of the current round.
#[derive(Default)]
pub(super) struct DueReports {
    /// Sorted by view, and sent from the end.
    queue: Vec<ViewerId>,
    per_flush: usize,
    /// Viewers that are about to get a message anyway.
    pub early: Vec<ViewerId>,
}

impl DueReports {
    pub fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }
}

impl Viewer {
    fn corners(&self) -> Option<Corners> {
        Some([self.view.first_key_value()?, self.view.last_key_value()?].map(|(block, _)| self.key(*block)))
    }
}

impl HubState {
    pub(super) fn begin_reports(&mut self) {
        // Under load the last round may be unfinished, and its last viewers must not starve.
        if self.reports.is_empty() {
            let mut due: Vec<_> = self.up_to_date().filter_map(|(id, viewer)| Some((viewer.corners()?, *id))).collect();
            due.sort_unstable();
            self.viewers.values_mut().for_each(|viewer| viewer.is_report_due = true);
            self.reports.per_flush = due.len().div_ceil(FLUSHES_PER_ROUND).max(MIN_REPORTS_PER_FLUSH);
            self.reports.queue = due.into_iter().map(|(_, id)| id).collect();
        } else {
            self.reports.per_flush = self.reports.queue.len();
        }
        self.flush();
    }

    /// Sends the next part of the round. No scene may have undelivered changes.
    pub(super) fn send_reports(&mut self) {
        let DueReports { queue, per_flush, early } = &mut self.reports;
        let mut due = std::mem::take(early);
        due.extend(queue.drain(queue.len().saturating_sub(*per_flush)..));
        let Some(time) = self.fetcher.link.try_client().map(|client| client.time()) else { return };

        let mut shared = HashMap::default();
        for id in due {
            let is_due = self
                .viewers
                .get_mut(&id)
                .is_some_and(|viewer| std::mem::take(&mut viewer.is_report_due) && !viewer.full);
            if is_due && let Some(frame) = self.report(id, time, &mut shared) {
                self.viewers[&id].mailbox.put(&frame, None, &mut self.wakers);
            }
        }
    }

    /// Viewers with the same view share a frame, unless one of them waits for a part of it.
    fn report(&self, id: ViewerId, time: Millis, shared: &mut HashMap<Corners, Bytes>) -> Option<Bytes> {
        let viewer = self.viewers.get(&id)?;
        let corners = viewer.corners()?;
        if let Some(frame) = shared.get(&corners) {
            return Some(frame.clone());
        }

        let frame = frames::fresh(time, Some(self.freshness(id, viewer)).filter(|receipts| !receipts.is_empty())?);
        if viewer
            .view
            .keys()
            .filter_map(|block| self.scenes.get(&viewer.key(*block)))
            .all(|scene| scene.waiting.is_empty())
        {
            shared.insert(corners, frame.clone());
        }
        Some(frame)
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
        let of_many = (!of_many.is_empty()).then(|| frames::aggregate_receipt(&self.name, worst(of_many)));
        receipts.values().map(Into::into).chain(of_many).collect()
    }
}
