//! The period in which busy nodes combine what is not urgent.
//!
//! Periods end at multiples of their length on the wall clock. All nodes so send at the same moments, and a receiver wakes once for all of
//! them. Clocks that disagree cost only that saving, and at most one period of latency.

use crate::clock::{Micros, Mono, Now};

const PERIOD_MS: u64 = 40;
/// A sender that has sent nothing for this long is quiet, and does not wait for the end of the period.
pub(crate) const QUIET_AFTER: Micros = Micros::from_ms(250);

/// The next moment that is `lead_ms` before the end of a period.
pub(crate) fn next_end(now: Now, lead_ms: u64) -> Mono {
    now.mono.plus(Micros::from_ms(PERIOD_MS - now.wall.plus(lead_ms).0 % PERIOD_MS))
}

/// The first end of a period from `end` on that is not before `earliest`.
pub(crate) fn end_after(end: Mono, earliest: Mono) -> Mono {
    end.plus(Micros(earliest.since(end).0.next_multiple_of(Micros::from_ms(PERIOD_MS).0)))
}
