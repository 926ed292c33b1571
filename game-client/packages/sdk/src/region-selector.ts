/** Keeps a connection in the nearest region. The region is chosen once, so varying round trips cannot move a client back and forth. */

import { jittered, sleep } from "./backoff.ts";
import type { GatewayPool } from "./gateway-pool.ts";
import { findNearer, type Measured, measure, measureRegion } from "./round-trips.ts";
import { steadyNow } from "./steady-clock.ts";

/** The first and the longest pause before an attempt to return, in milliseconds. */
const FIRST_RETURN_MS = 30_000;
const LONGEST_RETURN_MS = 300_000;
/** How long `located` waits for the welcome after the first move, in milliseconds. */
const ARRIVAL_MS = 1_500;
/** A change of leader makes a gateway unready for a moment, so the first move is retried this often, at this interval in milliseconds. */
const MOVE_RETRIES = 3;
const MOVE_RETRY_MS = 500;

export class RegionSelector {
  /** Resolves after the choice and its move; `undefined` while only one region is known. */
  located: Promise<void> | undefined;
  readonly #pool: GatewayPool;
  readonly #move: (gateway: string) => void;
  /** Aborts at the next welcome, or when the connection ends. */
  #stay = new AbortController();
  #pauseMs = FIRST_RETURN_MS;
  #movedAt = 0;

  constructor(pool: GatewayPool, move: (gateway: string) => void) {
    this.#pool = pool;
    this.#move = move;
  }

  welcomed(gateway: string, region: string): void {
    this.stop();
    const stay = new AbortController();
    this.#stay = stay;

    if (this.#pool.otherRegions.length > 0) this.located ??= this.#choose(gateway);
    void this.located?.then(() => this.#returnFrom(gateway, region, stay.signal));
  }

  stop(): void {
    this.#stay.abort();
  }

  async #choose(gateway: string): Promise<void> {
    const nearer = await findNearer(this.#pool, gateway);
    if (!nearer) return;

    this.#pool.region = nearer.to.region;
    const { signal } = this.#stay;
    let to: Measured | undefined = nearer.to;
    for (let retries = 0; to && !signal.aborted; retries += 1) {
      if (this.#tryMove(nearer.from, to)) {
        await sleep(ARRIVAL_MS, signal);
        return;
      }
      if (retries === MOVE_RETRIES) return;

      await sleep(MOVE_RETRY_MS, signal);
      if (!signal.aborted) to = await measure(to.gateway, 1, signal);
    }
  }

  async #returnFrom(gateway: string, region: string, signal: AbortSignal): Promise<void> {
    const home = this.#pool.region;
    if (home === undefined || home === region) return;
    // The pause keeps growing if the region drops the client soon after each return.
    if (steadyNow() - this.#movedAt > LONGEST_RETURN_MS) this.#pauseMs = FIRST_RETURN_MS;

    for (;;) {
      await sleep(jittered(this.#pauseMs), signal);
      if (signal.aborted) return;
      this.#pauseMs = Math.min(LONGEST_RETURN_MS, this.#pauseMs * 2);

      const to = await measureRegion(this.#pool, home, 1, signal);
      const from = to?.isReady === false ? await measure(gateway, 1, signal) : undefined;
      if (signal.aborted || (to && this.#tryMove(from, to))) return;
    }
  }

  #tryMove(from: Measured | undefined, to: Measured): boolean {
    // A region that is cut off may answer quickly and yet serve nothing.
    if (from?.isReady && !to.isReady) return false;

    this.#movedAt = steadyNow();
    this.#move(to.gateway);
    return true;
  }
}
