//! A leader's traffic for the estate index. It sends reports in rounds, so that the claims of a whole farm share one report, and all
//! reports for one shard share a message and a log item. One item records all acknowledgements.

use super::Context;
use super::outbox::Outbox;
use crate::clock::{Micros, Mono};
use crate::effect::ReplicaAddress;
use crate::game::{EstateReport, EstateReportId, Game, Input};
use crate::log::Item;
use crate::log::proposals::{Deferral, Waiter};
use placement::ShardMap;
use primitives::{Bucket, ChunkId, FeatureLevel};
use std::collections::{BTreeMap, BTreeSet};

/// The usual time between two rounds of reports to the estate index.
pub const ESTATE_INTERVAL: Micros = Micros::from_ms(pacing::CROSS_SHARD_ROUND_MS);
/// A report without an acknowledgement is sent again after at most this time, if the round has room.
const RETRY_AFTER: Micros = Micros::from_secs(1);
/// This many acknowledgements are worth a slot of their own.
const ACKS_WORTH_A_SLOT: usize = 16;
/// The most reports of recent changes in a round.
const MAX_NEW: usize = 8_192;
/// A round retries or backfills one report for each bucket of the shard, within these limits. So the cluster's rate hardly depends on
/// its shards.
const MIN_BACKLOG: usize = 64;
const MAX_BACKLOG: usize = 2_048;
/// The most reports in a message, and the most acknowledgements in a log item.
const MAX_BATCH: usize = 1_024;
/// The number of owners that a backfilled chunk is assumed to have.
const OWNERS_PER_CHUNK: usize = 16;

/// A chunk's reports were all sent at `since`, and later ones up to `version` in the rounds after that.
#[derive(Debug)]
struct Sent {
    since: Mono,
    version: u64,
}

#[derive(Debug, Default)]
pub(super) struct Estates {
    next_round: Option<Mono>,
    /// The chunks whose owners have changed since the last round. They do not wait behind the retries for a shard that is down.
    changed: BTreeSet<ChunkId>,
    /// The next round's retries continue after this chunk.
    cursor: Option<ChunkId>,
    sent: BTreeMap<ChunkId, Sent>,
    /// The acknowledgements that wait for the next round.
    held_acks: Vec<EstateReport>,
    /// Those that are queued or proposed, ascending.
    queued_acks: Vec<EstateReportId>,
    /// The received reports that are queued or proposed. Without this, every retry would add to the log of a shard that is already slow.
    received: BTreeSet<EstateReportId>,
    /// The same for chunks to backfill.
    backfilling: BTreeSet<ChunkId>,
}

/// The sending side.
impl Estates {
    pub fn next_round(&self) -> Option<Mono> {
        self.next_round
    }

    /// Schedules a round, unless one is scheduled. All shards of a node choose the same moment, and so share their frames.
    pub fn schedule(&mut self, now: Mono, interval: Micros) {
        self.next_round.get_or_insert_with(|| now.next_multiple_of(interval));
    }

    pub fn note_changed(&mut self, chunk: ChunkId) {
        self.changed.insert(chunk);
    }

    /// The shard sends no reports at present.
    pub fn cancel_round(&mut self) {
        self.next_round = None;
        self.changed.clear();
    }

    pub fn handle_acks(&mut self, reports: Vec<EstateReport>) {
        // Without a round, no report is pending.
        if self.next_round.is_some() {
            self.held_acks.extend(reports);
        }
    }

    pub fn run_round(&mut self, now: Mono, map: &ShardMap, outbox: &mut Outbox, cx: &mut Context<'_>) {
        self.next_round = None;
        let Some(game) = cx.machine.game() else { return };
        self.sent.retain(|_, sent| now.since(sent.since) < RETRY_AFTER);
        self.queue_acks(cx);

        let mut round = Vec::new();
        while round.len() < MAX_NEW
            && let Some(chunk) = self.changed.pop_first()
        {
            self.collect(now, chunk, game, &mut round);
        }

        let (first, last) = cx.machine.buckets();
        let mut room = (usize::from(last.0 - first.0) + 1).clamp(MIN_BACKLOG, MAX_BACKLOG);
        for chunk in game.reporting_chunks(self.cursor.take()) {
            if !self.sent.contains_key(&chunk) {
                room = room.saturating_sub(self.collect(now, chunk, game, &mut round));
            }
            if room == 0 {
                self.cursor = Some(chunk);
                break;
            }
        }

        for chunk in game.chunks_to_backfill().take(room / OWNERS_PER_CHUNK) {
            if cx.proposals.has_background_room() && self.backfilling.insert(chunk) {
                cx.proposals.queue_background(Item::Backfill(chunk), Waiter::Nobody, Deferral::Awaited);
            }
        }

        let mut by_shard = BTreeMap::<Bucket, Vec<EstateReport>>::new();
        for report in round {
            let home = map.shard_of(Bucket::of_player(cx.machine.seed(), &report.player));
            by_shard.entry(home.first).or_default().push(report);
        }
        for (bucket, mut reports) in by_shard {
            while reports.len() > MAX_BATCH {
                outbox.report_estates(bucket, reports.split_off(reports.len() - MAX_BATCH));
            }
            outbox.report_estates(bucket, reports);
        }
    }

    /// Adds the due reports of `chunk` to `round`, and returns their number.
    fn collect(&mut self, now: Mono, chunk: ChunkId, game: &Game, round: &mut Vec<EstateReport>) -> usize {
        let sent = self.sent.entry(chunk).or_insert(Sent { since: now, version: 0 });
        let is_due = |version| version > sent.version && self.queued_acks.binary_search(&(chunk, version)).is_err();

        let before = round.len();
        round.extend(game.estate_reports(chunk, is_due));
        sent.version = round[before..].iter().map(|report| report.version).fold(sent.version, u64::max);
        round.len() - before
    }

    /// An acknowledgement for which the queue has no room is dropped, and comes again after a retry.
    fn queue_acks(&mut self, cx: &mut Context<'_>) {
        let mut held = std::mem::take(&mut self.held_acks);
        held.retain(|report| self.queued_acks.binary_search(&report.id()).is_err());
        let deferral = if held.len() >= ACKS_WORTH_A_SLOT { Deferral::Awaited } else { Deferral::Unawaited };

        for batch in held.chunks(MAX_BATCH) {
            if !cx.proposals.has_background_room() {
                break;
            }
            let mut ids: Vec<_> = batch.iter().map(EstateReport::id).collect();
            ids.sort_unstable();
            self.queued_acks.extend(&ids);

            let mut queue = |item| cx.proposals.queue_background(item, Waiter::Nobody, deferral);
            if cx.machine.state().level() < FeatureLevel::FIFTH {
                batch.iter().copied().map(Item::EstateAck).for_each(queue);
            } else {
                queue(Item::EstateAcks(ids));
            }
        }
        self.queued_acks.sort_unstable();
    }
}

/// The receiving side, and the log.
impl Estates {
    /// Acknowledges the reports that the index has, and queues the others if there is room. The sender retries the rest.
    pub fn handle_reports(
        &mut self,
        sender: ReplicaAddress,
        mut reports: Vec<EstateReport>,
        outbox: &mut Outbox,
        cx: &mut Context<'_>,
    ) {
        let Some(game) = cx.machine.game() else { return };
        reports.retain(|report| cx.machine.owns(Input::Estate(report)));
        outbox.acknowledge_estates(sender, reports.extract_if(.., |report| game.has_indexed(report)).collect());

        let level = cx.machine.state().level();
        if !cx.leads || level < FeatureLevel::FOURTH || !cx.proposals.has_background_room() {
            return;
        }
        reports.retain(|report| self.received.insert(report.id()));

        let mut queue = |item| cx.proposals.queue_background(item, Waiter::Shard(sender), Deferral::Awaited);
        if level < FeatureLevel::FIFTH {
            reports.into_iter().map(Item::Estate).for_each(queue);
        } else if !reports.is_empty() {
            queue(Item::Estates(reports));
        }
    }

    pub fn note_chosen(&mut self, input: Input<'_>) {
        match input {
            Input::Estate(_) | Input::Estates(_) => {
                input.estate_reports().iter().for_each(|report| _ = self.received.remove(&report.id()));
            }
            Input::EstateAck(report) => {
                if let Ok(at) = self.queued_acks.binary_search(&report.id()) {
                    self.queued_acks.remove(at);
                }
            }
            Input::EstateAcks(ids) if self.queued_acks == ids => self.queued_acks.clear(),
            Input::EstateAcks(ids) => self.queued_acks.retain(|id| ids.binary_search(id).is_err()),
            Input::Backfill(chunk) => _ = self.backfilling.remove(&chunk),
            Input::Write(_)
            | Input::Payment(_)
            | Input::PaymentAck(..)
            | Input::Errand(_)
            | Input::Report(..)
            | Input::Abort(_) => {}
        }
    }
}
