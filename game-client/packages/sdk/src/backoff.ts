/** Pauses that grow while requests fail, so that an overloaded cluster is asked less. */

import { ApiError } from "./http-client.ts";
import { steadyNow } from "./steady-clock.ts";

/** Cap on the pause before jitter, unless the gateway asks for more; in milliseconds. */
const LONGEST_MS = 60_000;

/** Whether a request was refused because the gateway or the cluster cannot take it now. */
export function isOverload(error: unknown): boolean {
  return error instanceof ApiError && (error.problem.status === 429 || error.problem.status === 503);
}

/** Up to half as much again, because clients that fail together would otherwise return together. */
export function jittered(ms: number): number {
  return ms * (1 + Math.random() / 2);
}

/** A pause that doubles with each failure in a row. */
export class Backoff {
  readonly #firstMs: number;
  #failures = 0;
  #until = 0;

  constructor(firstMs: number) {
    this.#firstMs = firstMs;
  }

  /** How long the pause still lasts, in milliseconds. */
  get leftMs(): number {
    return Math.max(0, Math.ceil(this.#until - steadyNow()));
  }

  /** Begins the next pause. It is never shorter than the error's `retry_after_ms`. */
  failed(error?: unknown): void {
    const asked = error instanceof ApiError ? (error.problem.retry_after_ms ?? 0) : 0;
    const own = Math.min(LONGEST_MS, this.#firstMs * 2 ** this.#failures);
    this.#failures += 1;
    this.#until = steadyNow() + jittered(Math.max(asked, own));
  }

  /** Resolves when the pause is over, or as soon as `signal` aborts. */
  wait(signal?: AbortSignal): Promise<void> {
    return sleep(this.leftMs, signal);
  }

  reset(): void {
    this.#failures = 0;
    this.#until = 0;
  }
}

/** Resolves after `ms`, or as soon as `signal` aborts. */
export function sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((settle) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", end);
      settle();
    };
    const timer = setTimeout(end, signal?.aborted ? 0 : ms);
    signal?.addEventListener("abort", end);
  });
}
