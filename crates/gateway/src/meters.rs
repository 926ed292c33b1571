//! Handles to the gateway's metrics, which its node publishes at `/metrics`.

use metrics::{Counter, Gauge, Histogram};
use std::time::Duration;

/// Handles to metrics that the node has registered under its own names.
#[derive(Clone, Debug)]
pub struct Meters {
    /// WebSockets that have land in view.
    pub viewers: Gauge,
    /// Blocks that have a viewer.
    pub scenes: Gauge,
    /// Bulk messages sent.
    pub messages: Counter,
    /// The bytes of these messages.
    pub bytes: Counter,
    /// How often a viewer's mailbox was full.
    pub held_back: Counter,
    /// The time from applying a change on this node to handing it to the network, in seconds.
    pub delivery: Histogram,
    /// Requests answered.
    pub requests: Counter,
    /// Requests refused because there were too many.
    pub limited: Counter,
    /// HTTP connections refused because there were too many.
    pub refused: Counter,
    /// How long the certificate for the public address is still valid, in seconds.
    pub certificate: Gauge,
}

impl Meters {
    /// Handles that record nothing.
    pub fn noop() -> Self {
        Self {
            viewers: Gauge::noop(),
            scenes: Gauge::noop(),
            messages: Counter::noop(),
            bytes: Counter::noop(),
            held_back: Counter::noop(),
            delivery: Histogram::noop(),
            requests: Counter::noop(),
            limited: Counter::noop(),
            refused: Counter::noop(),
            certificate: Gauge::noop(),
        }
    }

    pub(crate) fn watching(&self, viewers: usize, scenes: usize) {
        #[expect(clippy::cast_precision_loss, reason = "far below 2^53")]
        let (viewers, scenes) = (viewers as f64, scenes as f64);
        self.viewers.set(viewers);
        self.scenes.set(scenes);
    }

    pub(crate) fn sent(&self, bytes: usize, late: Option<Duration>) {
        self.messages.increment(1);
        self.bytes.increment(bytes as u64);
        if let Some(late) = late {
            self.delivery.record(late);
        }
    }
}
