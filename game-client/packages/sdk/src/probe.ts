/** Tells a frozen gateway from a slow cluster. A short time limit cannot, and would repeat requests just when the cluster is busiest. */

/** How long a request waits before each probe, and how long the probe gets; in milliseconds. */
const SUSPECT_MS = 1_500;
const PROBE_MS = 2_000;

/** The probes in flight, by gateway. Requests that wait together share one. */
const probes = new Map<string, Promise<boolean>>();

/** Probes the gateway at `base` while a request is overdue, and calls `frozen` if it is silent. Returns a function that ends the watch. */
export function watchGateway(base: string, fetcher: typeof fetch, dueInMs: number, frozen: () => void): () => void {
  let isWatching = true;
  const check = async () => {
    const probe = probes.get(base) ?? isSilent(base, fetcher).finally(() => probes.delete(base));
    probes.set(base, probe);

    const wasSilent = await probe;
    if (!isWatching) return;
    if (wasSilent) frozen();
    else timer = setTimeout(check, SUSPECT_MS);
  };
  let timer = setTimeout(check, dueInMs + SUSPECT_MS);

  return () => {
    isWatching = false;
    clearTimeout(timer);
  };
}

async function isSilent(base: string, fetcher: typeof fetch): Promise<boolean> {
  const patience = new AbortController();
  const timer = setTimeout(() => patience.abort(), PROBE_MS);
  try {
    // Any response will do, so the route needs no CORS headers.
    await (await fetcher(`${base}/healthz`, { mode: "no-cors", signal: patience.signal })).text();
    return false;
  } catch {
    // A gateway that is stopping refuses connections, but still answers the requests that it has.
    return patience.signal.aborted;
  } finally {
    clearTimeout(timer);
  }
}
