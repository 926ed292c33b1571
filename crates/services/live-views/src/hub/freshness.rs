//! Tells each viewer once a second how stale its view may be.
//!
//! These reports outnumber the changes. Sent all at once, they would delay every command that arrives meanwhile, so they are spread over
//! several flushes. A viewer that gets a change in that time gets its report in the same message.
//!
//! A *quiet* viewer gets a message for a report alone only after it has moved or pinged, and while its bound is poor.

use super::scene::{Cache, Scene};
use super::{FRESHNESS_TICKS, HubState, SceneKey, Viewer, ViewerId, worst};
use crate::{frames, rows};
use bytes::Bytes;
use foldhash::HashMap;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};
use wire::Receipt;
use world::Millis;

/// A round takes at most this many flushes. A page expects the next report within one and a half seconds.
const FLUSHES_PER_ROUND: usize = 12;
/// The cost of a flush is counted in blocks, since a report looks up each block of its view. Sending one costs as much as this many.
const SEND_COST: usize = 16;
const MIN_COST_PER_FLUSH: usize = 2_560;
/// A higher bound is poor. Heartbeats keep it below this, and a page calls its land outdated at three seconds.
const GOOD_BOUND_MS: u64 = 2_000;
/// A change brings a quiet viewer a report once in this many rounds.
const QUIET_ROUNDS: u64 = 5;

/// The first and the last scene of a view. Views are rectangles, so these identify one.
type Corners = [SceneKey; 2];

/// When one viewer gets its next report.
pub(super) struct Reporting {
    is_quiet: bool,
    /// From this round on, its next message carries a report.
    due_round: u64,
    /// Whether it needs one even if it is quiet: its view is new, or its last or its current bound is poor.
    is_owed: bool,
}

impl Reporting {
    pub fn new(is_quiet: bool) -> Self {
        Self { is_quiet, due_round: 0, is_owed: false }
    }

    fn is_periodic(&self) -> bool {
        self.is_owed || !self.is_quiet
    }
}

/// A `fresh` frame, which tells a viewer how stale its view may be.
#[derive(Clone)]
pub(super) struct FreshnessReport {
    frame: Bytes,
    is_poor: bool,
}

fn is_poor(bound_ms: Option<u64>) -> bool {
    bound_ms.is_none_or(|bound| bound > GOOD_BOUND_MS)
}

/// The reports of the current round.
#[derive(Default)]
pub(super) struct DueReports {
    /// Each viewer with the cost of its report. Sorted by view, and sent from the end.
    queue: Vec<(ViewerId, usize)>,
    cost_per_flush: usize,
    rounds: u64,
    /// At least the viewers that get a report in every round. Most are quiet, and a round does not visit them.
    periodic: BTreeSet<ViewerId>,
    /// Viewers that are about to get a message anyway.
    early: Vec<ViewerId>,
}

impl DueReports {
    pub fn is_empty(&self) -> bool {
        self.queue.is_empty() && self.early.is_empty()
    }

    /// Lets the next flush tell this viewer, if its report is due.
    pub fn expedite(&mut self, id: ViewerId, reporting: &Reporting) {
        if reporting.due_round <= self.rounds {
            self.early.push(id);
        }
    }

    /// Lets the next round tell this viewer, even if it is quiet.
    pub fn owe(&mut self, id: ViewerId, reporting: &mut Reporting) {
        reporting.is_owed = true;
        self.periodic.insert(id);
    }

    /// Takes the viewers whom the next flush tells.
    fn take_part(&mut self) -> Vec<ViewerId> {
        let mut part = std::mem::take(&mut self.early);
        let mut spent = 0;
        while let Some((id, cost)) = self.queue.pop_if(|_| spent < self.cost_per_flush) {
            part.push(id);
            spent += cost;
        }
        part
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
        if self.reports.queue.is_empty() {
            self.note_poor_scenes();
            self.reports.rounds += 1;

            let mut due = Vec::new();
            self.reports.periodic.retain(|id| {
                let Some(viewer) = self.viewers.get_mut(id).filter(|it| it.reporting.is_periodic()) else {
                    return false;
                };
                viewer.reporting.due_round = 0;
                due.extend(viewer.corners().map(|corners| (corners, *id, viewer.view.len())));
                true
            });
            due.sort_unstable();

            self.reports.queue = due.into_iter().map(|(_, id, blocks)| (id, SEND_COST + blocks)).collect();
            let cost: usize = self.reports.queue.iter().map(|(_, cost)| cost).sum();
            self.reports.cost_per_flush = cost.div_ceil(FLUSHES_PER_ROUND).max(MIN_COST_PER_FLUSH);
        } else {
            self.reports.cost_per_flush = usize::MAX;
        }
        self.flush();
    }

    fn note_poor_scenes(&mut self) {
        let good_from = Instant::now().checked_sub(Duration::from_millis(GOOD_BOUND_MS));
        for scene in self.scenes.values() {
            for id in if scene.proven <= good_from { &scene.viewers } else { &scene.waiting } {
                self.viewers.entry(*id).and_modify(|viewer| self.reports.owe(*id, &mut viewer.reporting));
            }
        }
    }

    pub(super) fn report_with_next_flush(&mut self, id: ViewerId) {
        if let Some(viewer) = self.viewers.get_mut(&id) {
            viewer.reporting.due_round = 0;
            self.reports.owe(id, &mut viewer.reporting);
            self.reports.expedite(id, &viewer.reporting);
        }
    }

    /// Lets a quiet viewer's report on a new view share the message with the land, if all of that was cached.
    pub(super) fn report_if_complete(&mut self, id: ViewerId) {
        let Some(viewer) = self.viewers.get(&id) else { return };
        if viewer.reporting.is_quiet && viewer.view.values().all(|seen| seen.block.is_some()) {
            self.report_with_next_flush(id);
        }
    }

    /// Whether the viewer has yet to get a block that has a bound. It may show an old copy meanwhile, which that bound does not cover.
    fn lacks_proven_block(&self, viewer: &Viewer) -> bool {
        let unsent = viewer.view.iter().filter(|(_, seen)| seen.block.is_none());
        unsent.filter_map(|(block, _)| self.scenes.get(&viewer.key(*block))).any(|scene| scene.proven.is_some())
    }

    /// Sends the next part of the round. No scene may have undelivered changes.
    pub(super) fn send_reports(&mut self) {
        let due = self.reports.take_part();
        let Some(time) = self.fetcher.link.try_client().map(|client| client.time()) else { return };

        let mut shared = HashMap::default();
        for id in due {
            let round = self.reports.rounds;
            let Some(viewer) = self.viewers.get_mut(&id).filter(|it| it.reporting.due_round <= round) else { continue };
            viewer.reporting.due_round = (round + 1).next_multiple_of(QUIET_ROUNDS);

            // A viewer whose mailbox is full lags more than a report would say.
            if !viewer.full
                && let Some(report) = self.report(id, time, &mut shared)
                && let Some(viewer) = self.viewers.get_mut(&id)
            {
                let is_sent = viewer.mailbox.put(&report.frame, None, &mut self.wakers);
                viewer.reporting.is_owed = false;
                if report.is_poor || !is_sent {
                    self.reports.owe(id, &mut viewer.reporting);
                }
            }
        }
    }

    /// Viewers with the same view share a frame, unless one of them waits for a part of it.
    pub(super) fn report(
        &self,
        id: ViewerId,
        time: Millis,
        shared: &mut HashMap<Corners, FreshnessReport>,
    ) -> Option<FreshnessReport> {
        let viewer = self.viewers.get(&id)?;
        let corners = viewer.corners()?;
        let may_send = |report: &FreshnessReport| report.is_poor || !self.lacks_proven_block(viewer);
        if let Some(report) = shared.get(&corners) {
            return Some(report.clone()).filter(may_send);
        }

        let scenes = self.scenes_of(viewer);
        let receipts = Some(self.freshness(id, &scenes)).filter(|receipts| !receipts.is_empty())?;
        let is_poor = receipts.iter().any(|rows::Receipt(.., bound_ms)| is_poor(*bound_ms));
        let report = FreshnessReport { frame: frames::fresh(time, receipts), is_poor };
        if scenes.iter().all(|scene| scene.waiting.is_empty()) {
            shared.insert(corners, report.clone());
        }
        Some(report).filter(may_send)
    }

    /// In a loop of their own, the cache misses of these lookups overlap.
    pub(super) fn scenes_of(&self, viewer: &Viewer) -> Vec<&Scene> {
        viewer.view.keys().filter_map(|block| self.scenes.get(&viewer.key(*block))).collect()
    }

    /// The staleness bounds of a view: a receipt for each shard, and one for all zoomed-out blocks.
    pub(super) fn freshness(&self, id: ViewerId, scenes: &[&Scene]) -> Vec<rows::Receipt> {
        let now = Instant::now();
        let mut receipts = BTreeMap::<ShardId, Receipt>::new();
        let mut of_many = Vec::new();
        for scene in scenes {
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
