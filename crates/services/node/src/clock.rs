//! Reads the system's clocks, which the pure crates receive as values.

use host::{Micros, Mono, Now};
use rustix::time::{ClockId, clock_gettime};
use std::pin::Pin;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::time::{Sleep, sleep};
use world::Millis;

/// Reads both clocks. The monotonic one includes time spent suspended, so leases expire across a suspend.
pub fn now() -> Now {
    let boot = clock_gettime(ClockId::Boottime);
    let micros = u64::try_from(boot.tv_sec).unwrap_or(0) * 1_000_000 + u64::try_from(boot.tv_nsec).unwrap_or(0) / 1_000;
    Now { mono: Mono(micros), wall: wall() }
}

/// The wall clock.
fn wall() -> Millis {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Millis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

/// Converts to the unit of [`Mono`].
pub fn micros(duration: Duration) -> Micros {
    Micros(u64::try_from(duration.as_micros()).unwrap_or(u64::MAX))
}

/// A timer that stays registered with the runtime while its deadline does not change.
#[derive(Debug, Default)]
pub struct Timer(Option<(Mono, Pin<Box<Sleep>>)>);

impl Timer {
    /// Completes at `deadline`.
    pub async fn until(&mut self, deadline: Mono) {
        self.0.take_if(|(set_for, _)| *set_for != deadline);
        // tokio rounds every sleep up to its next millisecond, even one that is due.
        if deadline <= now().mono {
            return tokio::task::yield_now().await;
        }
        let start = || (deadline, Box::pin(sleep(Duration::from_micros(deadline.since(now().mono).0))));
        self.0.get_or_insert_with(start).1.as_mut().await;
        self.0 = None;
    }
}
