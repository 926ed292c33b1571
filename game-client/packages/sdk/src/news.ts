/** Follows the events that name the player: reads the feed when the gateway says that it has news. */

import { Backoff, jittered } from "./backoff.ts";
import { type FollowOptions, isTransient, unlessAborted, WAIT_MS } from "./history.ts";
import { ApiError } from "./http-client.ts";
import type { EventsAnswer, ReadEvents } from "./messages.ts";
import { steadyNow } from "./steady-clock.ts";

/** Notices within this time after a read share the next one, in milliseconds. */
const GAP_MS = 500;
/** The time between reads while no notices come, and the first pause after a failure; in milliseconds. */
const UNPUSHED_MS = 60_000;
const FIRST_PAUSE_MS = 2_000;

/** Which news, and until when. `after` is `now` by default. */
export type NewsOptions = Pick<FollowOptions, "after" | "types" | "signal" | "onRetry">;

/** One player's part of the feed. */
interface Feed {
  read(request: Pick<ReadEvents, "after" | "types" | "wait_ms">): Promise<EventsAnswer>;
  /** Whether the gateway sends notices. One that does not is asked with long polls. */
  notifies(): boolean;
  /** Throws if the player no longer plays. */
  check(): void;
}

/** The gateway's notices, and the loops that wait for them. */
export class Notices {
  readonly #waiting = new Set<() => void>();
  /** `pushed` of the latest notice. */
  #isPushed: boolean | undefined;
  /** How many notices have announced news, and how often the history service has come back. */
  #count = 0;
  #comebacks = 0;

  heard(pushed: boolean): void {
    if (pushed) this.#count += 1;
    if (pushed && this.#isPushed === false) this.#comebacks += 1;
    this.#isPushed = pushed;
    this.wake();
  }

  /** Makes the loops look at the state of the game again. */
  wake(): void {
    for (const wake of [...this.#waiting]) wake();
  }

  async *pages(feed: Feed, { after = "now", types, signal, onRetry }: NewsOptions): AsyncGenerator<EventsAnswer, void> {
    const backoff = new Backoff(FIRST_PAUSE_MS);
    while (!signal?.aborted) {
      // Noted before the read, because its answer may lack what is announced meanwhile.
      const [count, comebacks, askedAt] = [this.#count, this.#comebacks, steadyNow()];
      const wait_ms = feed.notifies() || after === "now" ? 0 : WAIT_MS;
      let page: EventsAnswer | undefined;
      try {
        page = await unlessAborted(feed.read({ after, wait_ms, ...(types && { types: [...types] }) }), signal);
        backoff.reset();
      } catch (error) {
        if (!(error instanceof ApiError && isTransient(error))) throw error;
        backoff.failed(error);
        onRetry?.(error);
      }

      if (page) {
        after = page.next;
        yield page;
      }

      const unpushedMs = jittered(UNPUSHED_MS);
      const pauseMs = () => {
        if (page?.has_more && page.events.length > 0) return 0;
        if (!feed.notifies() || page?.has_more) return GAP_MS;
        if (this.#isPushed === false) return unpushedMs;
        if (!page || count !== this.#count) return GAP_MS;
        return this.#isPushed ? Number.POSITIVE_INFINITY : unpushedMs;
      };
      // Failures from the time without a history service say nothing about its load.
      const backoffMs = () => (comebacks === this.#comebacks ? backoff.leftMs : 0);

      while (!signal?.aborted) {
        feed.check();
        const leftMs = Math.max(askedAt + pauseMs() - steadyNow(), backoffMs());
        if (leftMs <= 0) break;
        await this.#sleep(leftMs, signal);
      }
    }
  }

  /** Waits for this long, for `wake`, or for the signal. */
  #sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((settle) => {
      const end = () => {
        clearTimeout(timer);
        this.#waiting.delete(end);
        signal?.removeEventListener("abort", end);
        settle();
      };
      const timer = Number.isFinite(ms) ? setTimeout(end, Math.ceil(ms)) : undefined;
      this.#waiting.add(end);
      signal?.addEventListener("abort", end);
    });
  }
}
