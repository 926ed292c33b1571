//! Sends a leader's reports to the estate index in rounds, so that the claims of a whole farm share one report.

use super::outbox::Outbox;
use crate::clock::{Micros, Mono};
use crate::game::{EstateReport, Game, Input};
use crate::log::Item;
use crate::log::proposals::{Proposals, Waiter};
use primitives::{Bucket, ChunkId, PlayerName};
use std::collections::{BTreeMap, BTreeSet};

/// The usual time between two rounds of reports to the estate index.
pub const ESTATE_INTERVAL: Micros = Micros::from_ms(200);
/// A report that is still pending after this time is sent again.
const RETRY_AFTER: Micros = Micros::from_secs(1);
/// A round has one report for each bucket of the shard, within these limits. So the cluster's rate hardly depends on its shards.
const MIN_ROUND: usize = 64;
const MAX_ROUND: usize = 2_048;
/// The number of owners that a backfilled chunk is assumed to have.
const OWNERS_PER_CHUNK: usize = 16;

type Key = (ChunkId, PlayerName);

/// What the duplicates of a log item have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum ItemId {
    Report(Key, u64),
    Ack(Key, u64),
    Backfill(ChunkId),
}

impl ItemId {
    fn of(item: &Item) -> Option<Self> {
        match item.input()? {
            Input::Estate(report) => Some(Self::Report(key(report), report.version)),
            Input::EstateAck(report) => Some(Self::Ack(key(report), report.version)),
            Input::Backfill(chunk) => Some(Self::Backfill(chunk)),
            Input::Write(_)
            | Input::Payment(_)
            | Input::PaymentAck(..)
            | Input::Errand(_)
            | Input::Report(..)
            | Input::Abort(_) => None,
        }
    }
}

#[derive(Debug)]
struct Sent {
    version: u64,
    at: Mono,
}

#[derive(Debug, Default)]
pub(super) struct Estates {
    next_round: Option<Mono>,
    /// The next round continues after this report, so a shard that is down does not hold up the reports to the others.
    cursor: Option<Key>,
    /// The reports that were sent within [`RETRY_AFTER`].
    sent: BTreeMap<Key, Sent>,
    /// The items that are queued or proposed. Without this, every retry would add to the log of a shard that is already slow.
    queued: BTreeSet<ItemId>,
}

impl Estates {
    pub fn next_round(&self) -> Option<Mono> {
        self.next_round
    }

    /// Schedules a round for `at`, unless one is scheduled.
    pub fn schedule(&mut self, at: Mono) {
        self.next_round.get_or_insert(at);
    }

    /// Queues an item of the index, unless a duplicate is on its way into the log or the queue is busy. Every such item is retried.
    pub fn queue(&mut self, item: Item, waiter: Waiter, proposals: &mut Proposals) {
        if proposals.has_background_room() && ItemId::of(&item).is_none_or(|id| self.queued.insert(id)) {
            proposals.queue_background(item, waiter);
        }
    }

    pub fn note_chosen(&mut self, items: &[Item]) {
        for id in items.iter().filter_map(ItemId::of) {
            self.queued.remove(&id);
        }
    }

    /// Sends the next reports, and backfills if there is room.
    pub fn run_round(
        &mut self,
        now: Mono,
        game: &Game,
        (first, last): (Bucket, Bucket),
        proposals: &mut Proposals,
        outbox: &mut Outbox,
    ) {
        self.next_round = None;
        self.sent.retain(|_, sent| now.since(sent.at) < RETRY_AFTER);

        let size = (usize::from(last.0 - first.0) + 1).clamp(MIN_ROUND, MAX_ROUND);
        let is_due =
            |report: &EstateReport| self.sent.get(&key(report)).is_none_or(|sent| sent.version != report.version);
        let round: Vec<_> = game.estate_reports(self.cursor).filter(is_due).take(size).collect();
        self.cursor = round.last().filter(|_| round.len() == size).map(key);

        for chunk in game.chunks_to_backfill().take((size - round.len()) / OWNERS_PER_CHUNK) {
            self.queue(Item::Backfill(chunk), Waiter::Nobody, proposals);
        }
        for report in round {
            self.sent.insert(key(&report), Sent { version: report.version, at: now });
            outbox.report_estate(report);
        }
    }
}

fn key(report: &EstateReport) -> Key {
    (report.chunk, report.player)
}
