/** How long a write may be repeated. The cluster remembers one for ten minutes, and would apply it a second time after that. */

import { steadyNow } from "./steady-clock.ts";

/** In milliseconds. The other two minutes are a margin for the way from the last check to the shard. */
export const RETRY_WINDOW_MS = 480_000;
/** Cap on the keys that are remembered. The oldest go first. */
const MAX_KEYS = 10_000;

/** The end of the window for each key of a caller that has no outcome yet. Callers repeat with new objects, so all share this. */
const deadlines = new Map<string, number>();

/** The time in which one write may be sent. */
export class RetryWindow {
  readonly #key: string | undefined;
  readonly #deadline: number;
  /** Whether an earlier request with the same key may have taken effect. */
  readonly #isRepeat: boolean;

  /** With a `key`, it continues the window of an earlier request that has no outcome. */
  constructor(key?: string) {
    const earlier = key === undefined ? undefined : deadlines.get(key);
    this.#key = key;
    this.#deadline = earlier ?? steadyNow() + RETRY_WINDOW_MS;
    this.#isRepeat = earlier !== undefined;
    if (key === undefined) return;

    deadlines.set(key, this.#deadline);
    const [oldest] = deadlines.keys();
    if (oldest !== undefined && deadlines.size > MAX_KEYS) deadlines.delete(oldest);
  }

  get isOver(): boolean {
    return steadyNow() > this.#deadline;
  }

  /** The outcome is known, so a later use of the key is no retry. */
  settled(): void {
    if (this.#key !== undefined) deadlines.delete(this.#key);
  }

  /** This request has had no effect, which says nothing about an earlier one. */
  notApplied(): void {
    if (!this.#isRepeat) this.settled();
  }
}
