//! The client's time-outs and limits.

use paxos::NodeId;
use std::time::Duration;

/// Time-outs and limits. The defaults suit a cluster whose elections take about a second.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// An operation ends after this time, whatever happens. This is also how far ahead a command's deadline is on the
    /// log's clock. At most [`Options::MAX_REQUEST_TIMEOUT`].
    pub request_timeout: Duration,
    /// After this time the first attempt is given up and another voter is asked. It doubles with every attempt at the
    /// same request.
    pub attempt_timeout: Duration,
    /// A hedged request: if a read that any replica can answer has no answer after this time, a second replica is asked
    /// too, because reads must not become slow when a node has just died. (At most `attempt_timeout`; it should be
    /// somewhat more than the round trip to the nearest replica.) At most `max_in_flight` reads at once, plus one for
    /// every sixteen that were answered, are sent twice: if all nodes are overloaded, more would only add to their
    /// load.
    pub look_timeout: Duration,
    /// The first pause after a refusal; it doubles up to `max_backoff`. The actual pause is a random time between half
    /// of that and all of it.
    pub min_backoff: Duration,
    /// The longest pause after a refusal (a node may ask for a longer one).
    pub max_backoff: Duration,
    /// The node next to this client: it is asked for everything that any replica can answer, if it has a replica.
    pub home: Option<NodeId>,
    /// The most operations that may be under way at a time.
    pub max_in_flight: usize,
    /// The most command numbers from the oldest without an outcome to the newest. This limits how many answers shards
    /// have to remember.
    pub max_window: usize,
}

impl Options {
    /// Shards refuse commands whose deadline is too far ahead of their log's time (120 s). This leaves room for clocks
    /// that differ.
    pub const MAX_REQUEST_TIMEOUT: Duration = Duration::from_secs(100);

    pub(crate) fn request_timeout_ms(&self) -> u64 {
        u64::try_from(self.request_timeout.as_millis()).expect("at most 100 s")
    }

    /// How long a watch's query waits for a change. The answer comes well before the time-out, so that a node that does
    /// not answer can be told from one where nothing changes.
    pub(crate) fn watch_wait(&self) -> Duration {
        self.attempt_timeout / 2
    }

    /// Brings every setting into its valid range.
    pub(crate) fn clamped(mut self) -> Self {
        const TICK: Duration = Duration::from_millis(1);
        self.request_timeout = self.request_timeout.clamp(TICK, Self::MAX_REQUEST_TIMEOUT);
        self.attempt_timeout = self.attempt_timeout.clamp(TICK, Self::MAX_REQUEST_TIMEOUT);
        self.look_timeout = self.look_timeout.clamp(TICK, self.attempt_timeout);
        self.min_backoff = self.min_backoff.clamp(TICK, Self::MAX_REQUEST_TIMEOUT);
        self.max_backoff = self.max_backoff.clamp(self.min_backoff, Self::MAX_REQUEST_TIMEOUT);
        self.max_in_flight = self.max_in_flight.clamp(1, 1 << 20);
        self.max_window = self.max_window.max(self.max_in_flight);
        self
    }
}

impl Default for Options {
    fn default() -> Self {
        Self {
            request_timeout: Duration::from_secs(10),
            attempt_timeout: Duration::from_secs(1),
            look_timeout: Duration::from_millis(100),
            min_backoff: Duration::from_millis(20),
            max_backoff: Duration::from_millis(300),
            home: None,
            max_in_flight: 8_192,
            max_window: 1 << 20,
        }
    }
}
