/** Estimates the cluster's clock from the times in welcomes and pongs. */

import { steadyNow } from "./steady-clock.ts";

/** An answer that took longer may have waited for a busy program to read it; in milliseconds. */
const PROMPT_MS = 500;

/** A gateway has read its clock at some moment of a round trip that ends now. */
export interface TimeSample {
  readonly timeMs: number;
  readonly roundTripMs: number;
}

/** Starts as the device's clock. */
export class WorldClock {
  #aheadMs = Date.now() - steadyNow();

  now(): number {
    return Math.round(steadyNow() + this.#aheadMs);
  }

  /** Takes the earliest possible time, so that no crop looks ripe too soon. A slow sample counts only if it disproves the estimate. */
  adjust({ timeMs, roundTripMs }: TimeSample): void {
    const ageMs = this.now() - timeMs;
    const isConsistent = ageMs >= 0 && ageMs <= roundTripMs;
    if (roundTripMs <= PROMPT_MS || !isConsistent) this.#aheadMs -= ageMs;
  }
}
