//! Handles to the gateway's metrics, which its node publishes at `/metrics`.

use crate::player_meters::PlayerMeters;
use consistency_audit::{Finding, ReadFinding};
use live_views::ViewMeters;
use metrics::{Counter, Gauge, Histogram};
use std::collections::BTreeMap;
use wire::audit::AuditedLevel;

/// Handles to metrics that the node has registered under its own names.
#[derive(Clone, Debug)]
pub struct Meters {
    /// Players who have a WebSocket.
    pub players_online: Gauge,
    /// Checks of the tokens of open WebSockets.
    pub token_checks: Counter,
    /// Viewers, and what they are sent.
    pub views: ViewMeters,
    /// Requests answered.
    pub requests: Counter,
    /// Players' requests over HTTP.
    pub http: PlayerMeters,
    /// Players' requests over WebSockets.
    pub socket: PlayerMeters,
    /// Requests refused because there were too many.
    pub limited: Counter,
    /// HTTP connections refused because there were too many.
    pub refused: Counter,
    /// Newcomers and requests turned away in an overload.
    pub shed: Counter,
    /// How long tasks wait until they run, in seconds.
    pub lag: Gauge,
    /// How long the certificate for the public address is still valid, in seconds.
    pub certificate: Gauge,
    /// The time that the game server takes for a call or a guard, in seconds.
    pub game_server: Histogram,
    /// Calls and guards without a valid answer.
    pub game_server_failures: Counter,
    /// Reads under an SLA.
    pub slas: SlaMeters,
    /// The findings of the consistency audit.
    pub audit: AuditMeters,
}

impl Meters {
    /// Handles that record nothing.
    pub fn noop() -> Self {
        Self {
            players_online: Gauge::noop(),
            token_checks: Counter::noop(),
            views: ViewMeters::noop(),
            requests: Counter::noop(),
            http: PlayerMeters::noop(),
            socket: PlayerMeters::noop(),
            limited: Counter::noop(),
            refused: Counter::noop(),
            shed: Counter::noop(),
            lag: Gauge::noop(),
            certificate: Gauge::noop(),
            game_server: Histogram::noop(),
            game_server_failures: Counter::noop(),
            slas: SlaMeters::new(|_| Counter::noop()),
            audit: AuditMeters::new(|_, _| Counter::noop(), (Histogram::noop(), Counter::noop()), Counter::noop()),
        }
    }
}

/// Counts reads under an SLA by the rank that they met.
#[derive(Clone, Debug)]
pub struct SlaMeters([Counter; 9]);

impl SlaMeters {
    /// `counter` gives the handle for a rank's label.
    pub fn new(counter: impl Fn(&'static str) -> Counter) -> Self {
        Self(["none", "1", "2", "3", "4", "5", "6", "7", "8"].map(counter))
    }

    pub(crate) fn count(&self, rank: Option<usize>) {
        if let Some(counter) = self.0.get(rank.unwrap_or(0)) {
            counter.increment(1);
        }
    }
}

/// Counts the findings of the consistency audit.
#[derive(Clone, Debug)]
pub struct AuditMeters {
    reads: BTreeMap<(AuditedLevel, &'static str), Counter>,
    convergence: Histogram,
    timeouts: Counter,
    false_receipts: Counter,
}

impl AuditMeters {
    const UNANSWERED: &str = "unanswered";

    /// `reads` gives the handle for the labels of a level and a result.
    pub fn new(
        reads: impl Fn(&'static str, &'static str) -> Counter,
        (convergence, timeouts): (Histogram, Counter),
        false_receipts: Counter,
    ) -> Self {
        let levels = [AuditedLevel::Strong, AuditedLevel::Bounded, AuditedLevel::Session, AuditedLevel::Eventual];
        let labels = levels
            .into_iter()
            .flat_map(|level| ["fresh", "stale", "undetermined", Self::UNANSWERED].map(|result| (level, result)));
        let reads = labels.map(|(level, result)| ((level, result), reads(level.word(), result))).collect();
        Self { reads, convergence, timeouts, false_receipts }
    }

    pub(crate) fn count(&self, finding: &Finding) {
        match finding {
            Finding::Read(ReadFinding { level, answer, .. }) => {
                let result = answer.map_or(Self::UNANSWERED, |(answer, _)| answer.freshness.word());
                if let Some(counter) = self.reads.get(&(*level, result)) {
                    counter.increment(1);
                }
            }
            Finding::Convergence(_, Some(time)) => self.convergence.record(*time),
            Finding::Convergence(_, None) => self.timeouts.increment(1),
            Finding::FalseReceipt(_) => self.false_receipts.increment(1),
        }
    }
}
