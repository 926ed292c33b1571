//! What players experience: their requests by kind, transport and outcome, and how long these take.

use metrics::{Counter, Histogram};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// A client that leaves after this time has given up on the service. One that leaves sooner has only changed its mind.
const PATIENCE: Duration = Duration::from_secs(2);

/// What a player asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestKind {
    /// A registration, a login, or the `hello` of a WebSocket.
    Entry,
    /// Any other write that is no call.
    Command,
    /// A call, which also needs the game server.
    Call,
    Read,
    /// A query of the history service, which a cluster need not have.
    History,
}

/// The labels, in the order of [`RequestKind`].
const KINDS: [&str; 5] = ["entry", "command", "call", "read", "history"];

/// How a request has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestOutcome {
    Ok,

    // The caller's own doing.
    Rejected,
    Limited,
    Unauthorized,

    // The service's fault.
    Unavailable,
    Overloaded,
    TimedOut,
    Internal,
}

/// The labels, in the order of [`RequestOutcome`].
const OUTCOMES: [&str; 8] =
    ["ok", "rejected", "limited", "unauthorized", "unavailable", "overloaded", "timed_out", "internal"];

impl RequestOutcome {
    /// The outcome that an HTTP status stands for.
    pub fn of_status(status: u16) -> Self {
        match status {
            ..400 => Self::Ok,
            401 | 403 => Self::Unauthorized,
            429 => Self::Limited,
            400..500 => Self::Rejected,
            502 | 503 => Self::Unavailable,
            504 => Self::TimedOut,
            _ => Self::Internal,
        }
    }

    /// The outcome of a request that was `unavailable` with this `reason`.
    pub fn of_reason(reason: &str) -> Self {
        match reason {
            "over_share" => Self::Limited,
            "overloaded" | "memory_full" => Self::Overloaded,
            "timeout" | "expired" => Self::TimedOut,
            _ => Self::Unavailable,
        }
    }

    /// The outcome of a command or a read that has ended with this refusal.
    pub fn of_refusal(refusal: &api_json::Refusal) -> Self {
        use api_json::Refusal::{Damaged, Failed, Invalid, NotAllowed, Rejected, Unavailable};
        match refusal {
            Unavailable { reason, .. } => Self::of_reason(reason),
            Rejected(_) | Invalid { .. } => Self::Rejected,
            NotAllowed { .. } => Self::Unauthorized,
            Damaged { .. } | Failed { .. } => Self::Internal,
        }
    }
}

/// The series of one transport. All exist from the start, so that `rate` sees a first failure, and no request looks up a label.
#[derive(Clone, Debug)]
pub struct PlayerMeters([Arc<Series>; KINDS.len()]);

#[derive(Debug)]
struct Series {
    outcomes: [Counter; OUTCOMES.len()],
    latency: Histogram,
}

impl PlayerMeters {
    /// `requests` gives the handle for the labels of a kind and an outcome, and `latency` that for a kind's label.
    pub fn new(
        requests: impl Fn(&'static str, &'static str) -> Counter,
        latency: impl Fn(&'static str) -> Histogram,
    ) -> Self {
        let series =
            |kind| Series { outcomes: OUTCOMES.map(|outcome| requests(kind, outcome)), latency: latency(kind) };
        Self(KINDS.map(|kind| Arc::new(series(kind))))
    }

    pub(crate) fn noop() -> Self {
        Self::new(|_, _| Counter::noop(), |_| Histogram::noop())
    }

    pub(crate) fn begin(&self, kind: RequestKind) -> Measurement {
        Measurement { series: self.0[kind as usize].clone(), began: Some(Instant::now()), outcome: None }
    }

    /// Begins a request that may wait on purpose. Its duration says nothing, so only its outcome is counted.
    pub(crate) fn begin_long_poll(&self) -> Measurement {
        Measurement { series: self.0[RequestKind::History as usize].clone(), began: None, outcome: None }
    }
}

/// A request under way. It is recorded when it is dropped, because a time-out and a client that leaves both drop the request's future.
#[must_use]
pub struct Measurement {
    series: Arc<Series>,
    /// `None` for a long poll.
    began: Option<Instant>,
    outcome: Option<RequestOutcome>,
}

impl Measurement {
    pub fn end(mut self, outcome: RequestOutcome) {
        self.outcome = Some(outcome);
    }
}

impl Drop for Measurement {
    fn drop(&mut self) {
        let took = self.began.map(|began| began.elapsed());
        let given_up = took.is_some_and(|took| took >= PATIENCE).then_some(RequestOutcome::TimedOut);
        let Some(outcome) = self.outcome.or(given_up) else { return };
        self.series.outcomes[outcome as usize].increment(1);

        // A flood of requests that are turned away at once must not make the others look fast.
        if let Some(took) = took.filter(|_| !matches!(outcome, RequestOutcome::Limited | RequestOutcome::Unauthorized))
        {
            self.series.latency.record(took);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU64, Ordering};

    #[test]
    fn dropped_request_counts_as_timed_out_only_after_two_seconds() {
        let [timed_out, others] = [0, 0].map(|count| Arc::new(AtomicU64::new(count)));
        let counter = |_, outcome| Counter::from_arc(if outcome == "timed_out" { &timed_out } else { &others }.clone());
        let meters = PlayerMeters::new(counter, |_| Histogram::noop());
        let counts = || [&timed_out, &others].map(|count| count.load(Ordering::Relaxed));

        drop(meters.begin(RequestKind::Command));
        drop(meters.begin_long_poll());
        assert_eq!(counts(), [0, 0]);

        let mut abandoned = meters.begin(RequestKind::Command);
        abandoned.began = abandoned.began.map(|began| began - PATIENCE);
        drop(abandoned);
        assert_eq!(counts(), [1, 0]);
    }
}
