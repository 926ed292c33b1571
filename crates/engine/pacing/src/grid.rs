//! Moments of the wall clock at which all processes send, so that a receiver wakes once for all of them.

/// The moments that are `lead_ms` before a multiple of `step_ms`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Grid {
    /// The time between two moments.
    pub step_ms: u64,
    pub(crate) lead_ms: u64,
}

impl Grid {
    /// The time until the next moment: at least 1 ms, and at most one step.
    ///
    /// Callers wait on a monotonic clock. A wall clock that is wrong or is set therefore costs only the shared wake-up.
    pub fn wait_ms(self, wall_ms: u64) -> u64 {
        self.step_ms - wall_ms.wrapping_add(self.lead_ms) % self.step_ms
    }
}
