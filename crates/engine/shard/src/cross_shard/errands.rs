//! Schedules a leader's errands and their retries, deduplicates what it has queued, and tracks the clients that wait for a report.

use super::outbox::Outbox;
use crate::effect::Origin;
use crate::game::{Errand, ErrandId, Game, ShardSlot};
use primitives::{Millis, PlayerName};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use wire::{Causes, codec};

/// A round of retries visits at most this many errands, and sends about this many bytes of them.
const RETRY_WINDOW: usize = 1_024;
const RETRY_BYTES: usize = 1 << 20;
/// The pause before an errand's next retry is this fraction of its age, so an outage seems only that much longer.
const BACKOFF_DIVISOR: u64 = 8;
const MAX_BACKOFF_ROUNDS: u64 = 32;
/// The most requests that wait for one report. A client that retries has abandoned its earlier attempts.
const MAX_WAITING: usize = 8;

#[derive(Debug, Default)]
pub(super) struct Errands {
    clients: BTreeMap<ErrandId, VecDeque<Origin>>,
    /// For each player with unsent errands, the number of the first.
    due: BTreeMap<PlayerName, u64>,
    is_retry_due: bool,
    /// The last errand of the previous round of retries; the next round continues after it.
    cursor: Option<ErrandId>,
    /// How many more reports it takes until half of that round is answered.
    outstanding: usize,
    /// The number of rounds that the timer has begun.
    round: u64,
    backoffs: BTreeMap<ErrandId, Backoff>,
    /// Whether errands of a former leader have yet to be sent by this one.
    has_backlog: bool,
    /// Other shards' errands that are queued or proposed.
    queued: BTreeSet<ErrandId>,
    /// Reports that are queued or proposed, each with the slot that decided it if the errand succeeded.
    reports: BTreeMap<ErrandId, Option<ShardSlot>>,
    /// Commit errands that were sent before the votes were in the log.
    sent_early: BTreeSet<ErrandId>,
}

/// The rounds of an errand's first retry and of its next one.
#[derive(Clone, Copy, Debug)]
struct Backoff {
    first: u64,
    next: u64,
}

impl Backoff {
    fn pause(self, round: u64) -> u64 {
        1 + ((round - self.first) / BACKOFF_DIVISOR).min(MAX_BACKOFF_ROUNDS)
    }

    /// How late a retry in `round` would be, in thousandths of its pause; `None` if it is not due.
    fn lateness(self, round: u64) -> Option<u64> {
        Some((round.checked_sub(self.next)? + 1) * 1_000 / self.pause(round))
    }
}

impl Errands {
    pub fn new(leads: bool) -> Self {
        Self { is_retry_due: leads, has_backlog: leads, ..Self::default() }
    }

    pub fn add_client(&mut self, id: ErrandId, origin: Origin) {
        let clients = self.clients.entry(id).or_default();
        if clients.len() >= MAX_WAITING {
            clients.pop_front();
        }
        clients.push_back(origin);
    }

    pub fn take_clients(&mut self, id: ErrandId) -> impl Iterator<Item = Origin> + use<> {
        self.clients.remove(&id).into_iter().flatten()
    }

    pub fn into_clients(self) -> impl Iterator<Item = Origin> {
        self.clients.into_values().flatten()
    }

    /// The errand `first` has begun, and so may later ones of the same player.
    pub fn mark_due(&mut self, first: ErrandId) {
        if !self.sent_early.contains(&first) {
            let number = self.due.entry(first.player).or_insert(first.number);
            *number = first.number.min(*number);
        }
    }

    pub fn retry(&mut self) {
        self.is_retry_due = true;
        self.round += 1;
    }

    /// Sends the new errands, and a round of retries if one is due.
    pub fn send_due(&mut self, now: Millis, game: &Game, outbox: &mut Outbox) {
        for (player, first) in std::mem::take(&mut self.due) {
            let before = ErrandId { player, number: first.saturating_sub(1) };
            for errand in game.errands(Some(before)).take_while(|errand| errand.id.player == player) {
                outbox.send_errand(errand.leaving(now), Causes::new());
            }
        }
        if std::mem::take(&mut self.is_retry_due) {
            self.send_retries(now, game, outbox);
        }
    }

    fn send_retries(&mut self, now: Millis, game: &Game, outbox: &mut Outbox) {
        let round = self.round;
        let window: Vec<Errand> = game.errands(self.cursor).take(RETRY_WINDOW).collect();
        self.cursor = window.last().filter(|_| window.len() == RETRY_WINDOW).map(|errand| errand.id);

        let mut due = Vec::new();
        for errand in window {
            let backoff = self.backoffs.entry(errand.id).or_insert(Backoff { first: round, next: round });
            due.extend(backoff.lateness(round).map(|lateness| (lateness, errand)));
        }
        // Large errands to a shard that is down must not use up the round: those without documents go first, and then the young ones.
        due.sort_by_key(|(lateness, errand)| (errand.chore.payload_bytes() > 0, Reverse(*lateness)));

        let mut sent = 0;
        let mut bytes = 0;
        for (_, errand) in due {
            if bytes >= RETRY_BYTES {
                break;
            }
            self.backoffs.entry(errand.id).and_modify(|backoff| backoff.next = round + backoff.pause(round));
            sent += 1;
            bytes += codec::encoded_len(&errand);
            outbox.send_errand(errand.leaving(now), Causes::new());
        }

        self.outstanding = sent / 2;
        if self.cursor.is_none() {
            self.has_backlog = false;
            self.backoffs.retain(|id, _| game.awaits_report(*id));
        }
    }

    /// Sends commit errands that are not in the replicated state yet. Nor are their `votes`, so each errand names them all.
    pub fn send_early(&mut self, errands: Vec<Errand>, votes: &[ShardSlot], outbox: &mut Outbox) {
        for errand in errands {
            self.sent_early.insert(errand.id);
            outbox.send_errand(errand, votes.to_vec());
        }
    }

    pub fn was_sent_early(&self, id: ErrandId) -> bool {
        self.sent_early.contains(&id)
    }

    /// Returns whether another shard's errand is not queued yet, and notes that it is now.
    pub fn accept(&mut self, id: ErrandId) -> bool {
        self.queued.insert(id)
    }

    pub fn note_chosen(&mut self, id: ErrandId) {
        self.queued.remove(&id);
    }

    /// Returns whether the report is not queued yet, and notes that it is now.
    pub fn accept_report(&mut self, id: ErrandId, succeeded_at: Option<ShardSlot>) -> bool {
        let is_new = self.reports.insert(id, succeeded_at).is_none();
        // A backlog may have thousands of errands, so the next round starts once half of this one is answered.
        self.outstanding = self.outstanding.saturating_sub(usize::from(is_new));
        self.is_retry_due |= self.has_backlog && self.outstanding == 0;
        is_new
    }

    pub fn note_report_chosen(&mut self, id: ErrandId) {
        self.reports.remove(&id);
        self.sent_early.remove(&id);
        self.backoffs.remove(&id);
    }

    /// Whether the errand's report is queued or proposed.
    pub fn is_reported(&self, id: ErrandId) -> bool {
        self.reports.contains_key(&id)
    }

    /// The slot at which the errand succeeded, if its report is queued or proposed.
    pub fn succeeded_at(&self, id: ErrandId) -> Option<ShardSlot> {
        *self.reports.get(&id)?
    }
}
