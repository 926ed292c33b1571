//! The nodes' timers and their back-off.

use crate::{
    model::{NodeId, Timer, index},
    story::{Backoff, Delays, Timing},
};
use rand_core::Rng;

/// The range of the random back-off stops doubling after this many attempts.
const MAX_DOUBLINGS: u32 = 5;

/// One node's timer.
#[derive(Clone, Copy, Debug, Default)]
pub struct Alarm {
    armed: Option<Timer>,
    /// Changes whenever the timer restarts, which cancels the time-out that was scheduled.
    generation: u64,
    /// The retries since they were last renewed.
    attempts: u32,
}

impl Alarm {
    /// Follows the timer that `node` wants now. Returns the time until a new time-out, if one must be scheduled.
    pub fn update(
        &mut self,
        node: NodeId,
        wanted: Option<Timer>,
        timing: Timing,
        rng: &mut impl Rng,
    ) -> Option<Delays> {
        let wanted = wanted.filter(|timer| !matches!(timer, Timer::Retry { .. }) || self.attempts < timing.retries);
        if wanted == self.armed {
            return None;
        }
        (self.armed, self.generation) = (wanted, self.generation + 1);
        Some(match wanted? {
            Timer::Round(0) | Timer::Idle => Delays(0),
            Timer::Round(_) => Delays(Delays::ONE.0 + timing.jitter.0),
            Timer::Exit(_) => Delays::ONE,
            Timer::Retry { .. } => {
                let Delays(base) = timing.timeout;
                Delays(match timing.backoff {
                    Backoff::None => base,
                    Backoff::Staggered => base + base * index(node) as u64 * u64::from(self.attempts + 1) / 2,
                    Backoff::Random => base + rng.next_u64() % (base << self.attempts.min(MAX_DOUBLINGS)),
                })
            }
        })
    }

    /// Cancels the scheduled time-out. The next [`Alarm::update`] starts the timer again.
    pub fn cancel(&mut self) {
        self.armed = None;
        self.generation += 1;
    }

    pub fn generation(&self) -> u64 {
        self.generation
    }

    pub fn fire(&mut self) {
        if let Some(Timer::Retry { .. }) = self.armed.take() {
            self.attempts += 1;
        }
    }

    /// Whether the node has retried often enough to suggest a livelock.
    pub fn keeps_retrying(&self) -> bool {
        self.attempts >= 3
    }

    pub fn renew_retries(&mut self) {
        self.attempts = 0;
    }
}
