//! A retry budget for hedged requests ("Handling Overload", Site Reliability Engineering, 2016).
//!
//! It limits how many requests are sent again while their first attempt may still be answered. If one node has died, its unanswered
//! requests are few enough to be repeated. If all nodes are overloaded, repeating them would only add load.

/// How many requests must be answered for each one that is sent twice.
const ANSWERS_PER_RETRY: usize = 16;

#[derive(Debug)]
pub(crate) struct RetryBudget {
    /// The remaining budget, in answered requests.
    left: usize,
    most: usize,
}

impl RetryBudget {
    /// Enough for `in_flight` at once.
    pub fn new(in_flight: usize) -> Self {
        let most = in_flight * ANSWERS_PER_RETRY;
        Self { left: most, most }
    }

    /// Notes that a request was answered.
    pub fn earn(&mut self) {
        self.left = self.most.min(self.left + 1);
    }

    /// Whether a request may be sent twice; if so, this spends its share of the budget.
    pub fn spend(&mut self) -> bool {
        let rest = self.left.checked_sub(ANSWERS_PER_RETRY);
        self.left = rest.unwrap_or(self.left);
        rest.is_some()
    }
}
