//! The rate limits of one WebSocket. [`Limits`](crate::access::limits::Limits) has those that all connections of a caller share.

use crate::protocol::problem::Problem;
use shares::RateLimit;
use std::sync::Arc;
use tokio::sync::Semaphore;

/// Each rate is for a second, and a burst may have twice as many.
pub struct Allowance {
    /// All messages. Beyond this rate they wait; beyond the others they are refused.
    pub messages: RateLimit,
    /// The `cheers` messages, of which each may read 65,536 fields.
    pub cheer_reads: RateLimit,
    /// The `events` messages.
    pub event_reads: RateLimit,
    /// An `events` message holds a permit until it is answered.
    pub open_event_reads: Arc<Semaphore>,
    /// New subscriptions, of which each costs the cluster a read.
    pub subscriptions: RateLimit,
}

impl Default for Allowance {
    fn default() -> Self {
        Self {
            messages: RateLimit::new(256),
            cheer_reads: RateLimit::new(8),
            event_reads: RateLimit::new(32),
            open_event_reads: Arc::new(Semaphore::new(4)),
            subscriptions: RateLimit::new(16),
        }
    }
}

/// The refusal by any limit of one connection.
pub fn exceeded(retry_after_ms: u64) -> Problem {
    Problem::too_many("this connection", retry_after_ms)
}
