/**
 * A monotonic clock that also counts sleep. `performance.now()` and timers may stand still while a device sleeps, and `Date.now()` may be
 * set back, so neither alone tells how old something is.
 */

/** The two clocks tick in different steps, so a smaller gain of the wall clock is noise; in milliseconds. */
const LEAST_SLEEP_MS = 1_000;

/** The wall clock's lowest lead over the monotonic one since the last sleep. */
let leadMs = Number.POSITIVE_INFINITY;
let sleptMs = 0;

/** Milliseconds from some start, by whichever clock has advanced more. A wall clock that is set forward counts as sleep. */
export function steadyNow(): number {
  const awakeMs = performance.now();
  const nowLeadMs = Date.now() - awakeMs;
  const gainMs = nowLeadMs - leadMs;
  if (gainMs >= LEAST_SLEEP_MS) sleptMs += gainMs;
  // Small gains are left to add up.
  if (gainMs >= LEAST_SLEEP_MS || gainMs < 0) leadMs = nowLeadMs;

  return awakeMs + sleptMs;
}
