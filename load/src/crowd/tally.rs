//! What the crowd has sent and how long it has waited, over some time.

use crate::common::stats::Distribution;
use std::collections::{BTreeMap, BTreeSet};
use tokio::time::Instant;

/// Requests by kind: the type of a WebSocket message, or an HTTP method and route.
pub type Counts = BTreeMap<&'static str, u64>;

#[derive(Debug, Default)]
pub struct Tally {
    pub requests: Counts,
    pub outcomes: BTreeMap<String, u64>,
    pub errors: BTreeMap<String, u64>,
    /// Open sockets that have ended. Each is an error too.
    pub lost_sockets: u64,
    /// The commands that were sent again over a new socket.
    pub resent_commands: u64,
    /// The players whom a gateway has told to try later.
    pub turned_away: BTreeSet<u32>,
    /// The commands that have changed a field.
    pub changes: u64,
    /// From a command to its answer, or until it was given up.
    pub answer: Distribution,
    /// From a command to the screen of each other player who watches its chunk.
    pub neighbour: Distribution,
}

/// Counts from its creation until it is closed. A command belongs to the tally in which it was due, and its latencies count from then.
#[derive(Debug)]
pub(super) struct Counter {
    tally: Tally,
    unanswered: u64,
    opened: Instant,
    closed: Option<Instant>,
}

impl Default for Counter {
    fn default() -> Self {
        Self { tally: Tally::default(), unanswered: 0, opened: Instant::now(), closed: None }
    }
}

impl Counter {
    pub fn into_tally(self) -> Tally {
        self.tally
    }

    pub fn close(&mut self) {
        self.closed = Some(Instant::now());
    }

    pub fn has_unanswered(&self) -> bool {
        self.unanswered > 0
    }

    pub fn errors(&self) -> u64 {
        self.tally.errors.values().sum()
    }

    pub fn note_loss(&mut self, why: super::StepError) {
        self.tally.lost_sockets += 1;
        self.note_error(why);
    }

    pub fn note_resend(&mut self) {
        self.tally.resent_commands += 1;
    }

    pub fn note_refusal(&mut self, player: u32) {
        self.tally.turned_away.insert(player);
    }

    pub fn note_request(&mut self, kind: &'static str) {
        if self.closed.is_none() {
            *self.tally.requests.entry(kind).or_default() += 1;
        }
    }

    pub fn note_error(&mut self, error: super::StepError) {
        *self.tally.errors.entry(error.0).or_default() += 1;
    }

    pub fn note_command(&mut self, due: Instant) {
        self.unanswered += u64::from(self.covers(due));
    }

    pub fn note_outcome(&mut self, due: Instant, outcome: &str, is_change: bool) {
        if self.covers(due) {
            self.unanswered = self.unanswered.saturating_sub(1);
            self.tally.changes += u64::from(is_change);
            self.tally.answer.note(due.elapsed());
            *self.tally.outcomes.entry(outcome.to_owned()).or_default() += 1;
        }
    }

    pub fn note_sighting(&mut self, due: Instant) {
        if self.covers(due) {
            self.tally.neighbour.note(due.elapsed());
        }
    }

    fn covers(&self, due: Instant) -> bool {
        self.opened <= due && self.closed.is_none_or(|closed| due < closed)
    }
}
