/** Measures the round trip to gateways, and finds the nearest region. */

import { sleep } from "./backoff.ts";
import { baseOf, type GatewayPool } from "./gateway-pool.ts";

/** Requests for one measurement. The fastest counts, because the first also sets up the connection. */
const SAMPLES = 3;
/** As many as a welcome lists of another region. */
const GATEWAYS_TRIED = 3;
/** A move must save this many milliseconds, and this share of the round trip. */
const MIN_GAIN_MS = 30;
const MIN_GAIN_SHARE = 0.3;
/** How much longer than the current gateway the others may take, for DNS and handshakes; in milliseconds. */
const GRACE_MS = 400;
/** Cap on one measurement, in milliseconds. */
const TIMEOUT_MS = 2_000;

export interface Measured {
  readonly gateway: string;
  readonly rttMs: number;
  readonly isReady: boolean;
}

/** The best of `samples` requests, or of those that were answered before `signal` aborted; `undefined` if none was. */
export async function measure(gateway: string, samples = 1, signal?: AbortSignal): Promise<Measured | undefined> {
  const patience = new AbortController();
  const abort = () => patience.abort();
  const timer = setTimeout(abort, TIMEOUT_MS);
  signal?.addEventListener("abort", abort);

  let best: Measured | undefined;
  try {
    for (let nth = 0; nth < samples; nth += 1) {
      const start = performance.now();
      // CORS applies, so a gateway that would refuse this page's requests counts as dead.
      const response = await fetch(`${baseOf(gateway)}/readyz`, { signal: patience.signal });
      const rttMs = Math.min(performance.now() - start, best?.rttMs ?? Number.POSITIVE_INFINITY);
      // An unread body would keep the connection from being reused.
      await response.text();
      if (!response.ok && response.status !== 503) break;
      best = { gateway, rttMs, isReady: response.ok };
    }
  } catch {
    // The samples so far stand.
  }

  clearTimeout(timer);
  signal?.removeEventListener("abort", abort);
  return best;
}

/** Measures a gateway of a region, or the next one if that fails. */
export async function measureRegion(pool: GatewayPool, region: string, samples?: number, signal?: AbortSignal) {
  for (const gateway of pool.inRegion(region).slice(0, GATEWAYS_TRIED)) {
    const measured = await measure(gateway, samples, signal);
    if (measured) return { ...measured, region };
    if (signal?.aborted) break;
  }
  return undefined;
}

/** The nearest other region's gateway, if it is clearly nearer than `current`. */
export async function findNearer(pool: GatewayPool, current: string) {
  const enough = new AbortController();
  const others = Promise.all(pool.otherRegions.map((region) => measureRegion(pool, region, SAMPLES, enough.signal)));
  const own = await measure(current, SAMPLES);

  // A nearer region finishes at about the same time, so nobody waits for a far or a dead one.
  if (own && own.rttMs > MIN_GAIN_MS) await Promise.race([others, sleep(GRACE_MS, enough.signal)]);
  enough.abort();
  const [to] = (await others).filter((other) => other !== undefined).sort((one, other) => one.rttMs - other.rttMs);
  if (!own || !to || !isClearGain(own, to)) return undefined;

  // A page that is still loading may have delayed all samples of the current gateway.
  const from = (await measure(current)) ?? own;
  return isClearGain(from, to) ? { from, to } : undefined;
}

function isClearGain(from: Measured, to: Measured): boolean {
  return from.rttMs - to.rttMs >= Math.max(MIN_GAIN_MS, from.rttMs * MIN_GAIN_SHARE);
}
