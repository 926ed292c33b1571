//! Decides whether a node has so little to send that waiting for the period would save nothing.

use crate::delays::{IMMEDIATE_PER_SECOND, QUIET_AFTER_MS};

const COST_MS: u64 = 1_000 / IMMEDIATE_PER_SECOND;

/// A leaky bucket of messages that may leave at once.
///
/// Messages that wait are charged too. So a busy node stays on its grid, and does not spend the budget on top of its periods.
#[derive(Clone, Copy, Debug, Default)]
pub struct Budget {
    /// When the bucket is empty again, on a monotonic clock.
    empty_at_ms: u64,
}

impl Budget {
    /// Charges `messages`. The debt is capped, so that a node is quiet again [`QUIET_AFTER_MS`] after any burst.
    pub fn charge(&mut self, now_ms: u64, messages: u64) {
        self.empty_at_ms = (self.empty_at_ms.max(now_ms) + messages * COST_MS).min(now_ms + 2 * QUIET_AFTER_MS);
    }

    /// Whether messages should wait for the period.
    pub fn is_exhausted(self, now_ms: u64) -> bool {
        self.empty_at_ms > now_ms + QUIET_AFTER_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many messages leave at once in ten seconds at this rate.
    fn immediate(rate: u64) -> usize {
        let mut budget = Budget::default();
        let leaves = |now_ms: &u64| {
            budget.charge(*now_ms, 1);
            !budget.is_exhausted(*now_ms)
        };
        (0..10 * rate).map(|nth| nth * 1_000 / rate).filter(leaves).count()
    }

    #[test]
    fn all_messages_leave_at_once_up_to_the_budget_and_only_the_first_few_above_it() {
        assert_eq!([6, 200].map(immediate), [60, 2_000]);
        assert!(immediate(400) <= 100 && immediate(10_000) <= 100);
    }

    #[test]
    fn a_node_is_quiet_a_quarter_of_a_second_after_any_burst() {
        let mut budget = Budget::default();
        budget.charge(1_000, 1_000_000);
        assert_eq!([1_249, 1_250].map(|now_ms| budget.is_exhausted(now_ms)), [true, false]);
    }
}
