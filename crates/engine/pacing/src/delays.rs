//! The delays, in the order in which a command meets them.

use crate::Grid;

/// A busy node sends what is not urgent once in this time.
pub const PERIOD_MS: u64 = 40;
/// A node is busy while it has more changes to push, or more Accepts to send, than this in a second.
pub(crate) const IMMEDIATE_PER_SECOND: u64 = 200;
/// A node or a stream that has sent nothing for this long is quiet, and does not wait for the period.
pub const QUIET_AFTER_MS: u64 = 250;

/// The longest step of a gateway's grid for requests.
pub const MAX_BATCH_WAIT_MS: u64 = PERIOD_MS / 2;
/// The shortest one.
pub(crate) const MIN_BATCH_WAIT_MS: u64 = PERIOD_MS / 8;
/// A batch leaves this long before the period ends, so that the flush can join it, and its slots are chosen before the pushes.
pub(crate) const BATCH_LEAD_MS: u64 = 10;
/// A socket's request waits for a batch only after a pause of this length. A client that sends each request after the last answer would
/// otherwise be limited to one request for each step.
pub const BATCH_AFTER_PAUSE_MS: u64 = 25 * MAX_BATCH_WAIT_MS;

/// A slot that is not chosen within this time goes to the spare voters too.
pub const HEDGE_MS: u64 = 4;
/// When a busy node flushes, and when every node proposes its deferred items. The followers then have time to apply before they push.
pub const FLUSHES: Grid = Grid { step_ms: PERIOD_MS, lead_ms: 4 };
/// A turn that proposes within this time before the flush takes the flush along. A gateway's clock may be 2 ms ahead.
pub const EARLY_FLUSH_MS: u64 = BATCH_LEAD_MS - FLUSHES.lead_ms + 2;
/// A quiet node flushes after this time.
pub const QUIET_FLUSH_MS: u64 = 5;
/// How long a slot that is durable on a quorum waits for a follower's next sync. It exceeds a period, which usually has a sync.
pub const LAZY_WRITE_MS: u64 = PERIOD_MS + PERIOD_MS / 4;

/// The time between two rounds of estate reports, and between two rounds of acknowledgements of payments.
pub const CROSS_SHARD_ROUND_MS: u64 = 5 * PERIOD_MS;
/// How much longer an item is deferred if no player waits for its effect.
pub const UNAWAITED_MS: u64 = 25 * PERIOD_MS;

/// When a busy stream pushes.
pub const PUSHES: Grid = Grid { step_ms: PERIOD_MS, lead_ms: 0 };
/// A busy stream also pushes in the packet of an answer, if its last push is this old. That is one step of a gateway's batches, less jitter.
pub const PUSH_WITH_ANSWER_MS: u64 = MAX_BATCH_WAIT_MS - MIN_BATCH_WAIT_MS;
/// The most time that a node with many busy streams adds between two pushes of a stream.
pub const MAX_PUSH_GAP_MS: u64 = 3 * PERIOD_MS;
/// After a burst, a client sends a node its new subscriptions once in this time.
pub const ASK_INTERVAL_MS: u64 = 125;

/// While players return, a gateway admits some of them after each pause of this length.
pub const RETURN_TICK_MS: u64 = 10;
/// How many it admits then for each of its threads.
pub const RETURNS_PER_TICK: usize = 10;

/// After a gateway has written to many viewers, it combines changes for this long: the pushes of other nodes are about to arrive.
pub const FAN_OUT_WINDOW_MS: u64 = PERIOD_MS / 5;
/// The longest wait of a change outside a viewer's screen.
pub const OFF_SCREEN_MS: u64 = 10_000;
