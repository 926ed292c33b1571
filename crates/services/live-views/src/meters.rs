//! Handles to the metrics of the live views.

use metrics::{Counter, Gauge, Histogram};
use std::time::Duration;

/// Handles to metrics that the process has registered under its own names.
#[derive(Clone, Debug)]
pub struct ViewMeters {
    /// WebSockets that have land in view.
    pub viewers: Gauge,
    /// Blocks that have a viewer.
    pub scenes: Gauge,
    /// Changes of fields received from the nodes.
    pub changes: Counter,
    /// Bulk messages sent.
    pub messages: Counter,
    /// The bytes of these messages.
    pub bytes: Counter,
    /// How often a viewer's mailbox was full.
    pub held_back: Counter,
    /// The time from applying a change on this node to handing it to the network, in seconds.
    pub delivery: Histogram,
}

impl ViewMeters {
    /// Handles that record nothing.
    pub fn noop() -> Self {
        Self {
            viewers: Gauge::noop(),
            scenes: Gauge::noop(),
            changes: Counter::noop(),
            messages: Counter::noop(),
            bytes: Counter::noop(),
            held_back: Counter::noop(),
            delivery: Histogram::noop(),
        }
    }

    #[expect(clippy::cast_precision_loss, reason = "far below 2^53")]
    pub(crate) fn watching(&self, viewers: usize, scenes: usize) {
        self.viewers.set(viewers as f64);
        self.scenes.set(scenes as f64);
    }

    /// Counts a bulk message, whose oldest change is `late` old.
    pub fn sent(&self, bytes: usize, late: Option<Duration>) {
        self.messages.increment(1);
        self.bytes.increment(bytes as u64);
        if let Some(late) = late {
            self.delivery.record(late);
        }
    }
}
