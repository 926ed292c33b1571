//! What the crowd has sent and how long it has waited, over some time.

use crate::common::stats::Distribution;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use tokio::time::Instant;

/// Requests by kind: the type of a WebSocket message, or an HTTP method and route.
pub type Counts = BTreeMap<&'static str, u64>;

/// What a player waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Wait {
    /// The answer to a command that needs no wallet, and to one that does.
    Farming,
    Paid,
    /// The answer to a purchase from a neighbour.
    Purchase,
    /// The answers over HTTP, each with an `Idempotency-Key`: to a command on a field, a call, accepting a trade, and delivering an order.
    KeyedCommand,
    Call,
    Trade,
    Delivery,
    /// A harvest's acorns.
    Wallet,
    /// A neighbour's change on the screen, from its command.
    Neighbour,
    /// Land that is led in the player's region: at a gateway that watches it, and at another one of the region.
    Look,
    LookOtherGateway,
    /// The same for land that is led in another region.
    LookAbroad,
    LookAbroadOtherGateway,
}

#[derive(Debug, Default)]
pub struct Tally {
    pub requests: Counts,
    /// Those of the requests that went over HTTP.
    pub http_requests: u64,
    /// The messages that sockets have received: with frames, and all others.
    pub bulk_messages: u64,
    pub control_messages: u64,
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
    /// The sum over these of the other players who live in the chunk.
    pub audience: u64,
    /// From a command to its answer, or until it was given up.
    pub answer: Distribution,
    /// From a command to the page of each other player who lives in its chunk, and watches that.
    pub neighbour: Distribution,
    /// The same for the players who have its field on their screens.
    pub on_screen: Distribution,
    /// By the region of the player who waits; empty without regions.
    pub waits: BTreeMap<(Wait, String), Distribution>,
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
        self.closed.get_or_insert_with(Instant::now);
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

    pub fn note_http_request(&mut self) {
        self.tally.http_requests += u64::from(self.closed.is_none());
    }

    pub fn note_message(&mut self, is_control: bool) {
        let count = if is_control { &mut self.tally.control_messages } else { &mut self.tally.bulk_messages };
        *count += u64::from(self.closed.is_none());
    }

    pub fn note_error(&mut self, error: super::StepError) {
        *self.tally.errors.entry(error.0).or_default() += 1;
    }

    pub fn note_command(&mut self, due: Instant) {
        self.unanswered += u64::from(self.covers(due));
    }

    /// `audience` is `None` unless the command has changed its field.
    pub fn note_outcome(&mut self, due: Instant, outcome: &str, audience: Option<u64>) {
        if self.covers(due) {
            self.unanswered = self.unanswered.saturating_sub(1);
            self.tally.changes += u64::from(audience.is_some());
            self.tally.audience += audience.unwrap_or(0);
            self.tally.answer.note(due.elapsed());
            *self.tally.outcomes.entry(outcome.to_owned()).or_default() += 1;
        }
    }

    pub fn note_sighting(&mut self, due: Instant, is_on_screen: bool) {
        if self.covers(due) {
            self.tally.neighbour.note(due.elapsed());
            if is_on_screen {
                self.tally.on_screen.note(due.elapsed());
            }
        }
    }

    pub fn note_wait(&mut self, what: Wait, region: &str, due: Instant) {
        if !region.is_empty() && self.covers(due) {
            self.tally.waits.entry((what, region.to_owned())).or_default().note(due.elapsed());
        }
    }

    fn covers(&self, due: Instant) -> bool {
        self.opened <= due && self.closed.is_none_or(|closed| due < closed)
    }
}
