//! Reads the system's clocks, which the pure crates receive as values.

use host::{Micros, Mono, Now};
use rustix::time::{ClockId, clock_gettime};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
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
