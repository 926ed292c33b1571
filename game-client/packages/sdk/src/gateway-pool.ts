/** The gateways that a client knows, and which of them it tries next. Times are those of `steadyNow()`. */

import type { OtherNode, Welcome } from "./messages.ts";
import { steadyNow } from "./steady-clock.ts";
import type { Tunnel } from "./tunnel.ts";

/** Cap on the learned addresses: two full lists of a gateway. */
export const MAX_LEARNED = 32;
/** How long HTTP requests avoid a gateway that has failed, in milliseconds. */
const AVOID_MS = 30_000;

/** The order of preference. */
const TIER = { near: 0, backup: 1, unknown: 2, far: 3 } as const;

interface Entry {
  readonly address: string;
  readonly isConfigured: boolean;
  region?: string;
  isBackup?: boolean;
  /** The end of its `retry_after_ms`. */
  readyAt: number;
  avoidUntil: number;
}

/** The URL of a gateway without a final slash. */
export function baseOf(gateway: string): string {
  return urlOf(gateway).replace(/\/$/, "");
}

/** The URL of a gateway whose address was typed without `http://`, like `localhost:8080`. Other addresses stay as they are. */
export function urlOf(gateway: string): string {
  return /^[^/]+:\d+\/?$/.test(gateway) ? `http://${gateway}` : gateway;
}

/** A game's socket and its HTTP requests share one pool. */
export class GatewayPool {
  /** The number of configured addresses. */
  readonly configured: number;
  /** The gateway that the socket uses or tries, if there is a socket. */
  current: string | undefined;
  /** Set while that socket is open, and carries requests. */
  tunnel: Tunnel | undefined;
  /** The region that the tiers prefer. */
  region: string | undefined;
  /** By base URL. Of the learned ones, the most recently listed is last. */
  readonly #entries = new Map<string, Entry>();
  #wasWelcomed = false;
  #lastRequested: Entry | undefined;

  constructor(addresses: readonly string[]) {
    if (addresses.length === 0) throw new RangeError("the list of gateways is empty");
    for (const address of addresses) this.#add(address, true);
    this.configured = this.#entries.size;
  }

  /** Whether any gateway has welcomed the client. */
  get wasWelcomed(): boolean {
    return this.#wasWelcomed;
  }

  get otherRegions(): string[] {
    return [...new Set(this.#where(({ region }) => region !== this.region).flatMap(({ region }) => region ?? []))];
  }

  /** The gateways of a region that may be asked now, in random order, with the backups last. */
  inRegion(region: string): string[] {
    return this.#ready(new Set(), 0)
      .filter((entry) => entry.region === region)
      .map(({ address, isBackup }) => ({ address, rank: Math.random() + (isBackup ? 1 : 0) }))
      .sort((one, other) => one.rank - other.rank)
      .map(({ address }) => address);
  }

  /** The first welcome sets the client's region. */
  welcomed(address: string, { region, nodes }: Pick<Welcome, "region" | "nodes">): void {
    if (!this.#wasWelcomed) this.region = region;
    this.#wasWelcomed = true;

    Object.assign(this.#add(address), { region, readyAt: 0, avoidUntil: 0 });
    this.learn(nodes);
  }

  /** Adds the gateways that another one has listed. */
  learn(nodes: readonly OtherNode[]): void {
    // A newcomer who is turned away should stay near too, and lists begin with the sender's region.
    this.region ??= nodes[0]?.region;
    for (const { http, region, backup } of nodes) Object.assign(this.#add(http), { region, isBackup: backup });

    // Older gateways list every node, so one list may exceed the cap. Of such a list the near ones stay.
    const listed = new Set(nodes.map(({ http }) => baseOf(http)));
    const worth = (entry: Entry) => (listed.has(baseOf(entry.address)) ? 2 : 0) + Number(entry.region === this.region);
    const learned = this.#where(({ isConfigured, address }) => !isConfigured && address !== this.current);
    learned.sort((one, other) => worth(one) - worth(other));
    for (const { address } of learned.slice(0, -MAX_LEARNED)) this.#entries.delete(baseOf(address));
  }

  failed(address: string, retryAfterMs = 0): void {
    const entry = this.#entries.get(baseOf(address));
    if (!entry) return;

    const now = steadyNow();
    entry.readyAt = Math.max(entry.readyAt, now + retryAfterMs);
    entry.avoidUntil = Math.max(entry.readyAt, now + AVOID_MS);
  }

  /** What is left of a gateway's `retry_after_ms`. */
  readyInMs(address: string): number {
    return Math.max(0, (this.#entries.get(baseOf(address))?.readyAt ?? 0) - steadyNow());
  }

  /** Whether a gateway outside `tried` may be asked now. */
  hasOther(tried: ReadonlySet<string>): boolean {
    return this.#ready(tried, 0).length > 0;
  }

  /** For a socket that opens in `afterMs`: a random gateway of the best tier, or else the one that is ready first. */
  forSocket(tried: ReadonlySet<string>, afterMs: number): string {
    return (randomOf(this.#bestTier(this.#ready(tried, afterMs))) ?? this.#readyFirst()).address;
  }

  /** For an HTTP request: the socket's gateway or the previous request's, unless they have failed lately. */
  forRequest(tried: ReadonlySet<string>): string {
    const ready = this.#ready(tried, 0);
    const healthy = ready.filter(({ avoidUntil }) => avoidUntil <= steadyNow());
    const best = this.#bestTier(healthy);

    this.#lastRequested =
      healthy.find(({ address }) => address === this.current) ??
      best.find((entry) => entry === this.#lastRequested) ??
      // A plain list is in its author's order of preference.
      (this.current === undefined ? best[0] : randomOf(best)) ??
      ready.sort((one, other) => one.avoidUntil - other.avoidUntil)[0] ??
      this.#readyFirst();
    return this.#lastRequested.address;
  }

  #add(address: string, isConfigured = false): Entry {
    const base = baseOf(address);
    const entry = this.#entries.get(base) ?? { address: urlOf(address), isConfigured, readyAt: 0, avoidUntil: 0 };
    if (!entry.isConfigured) this.#entries.delete(base);
    this.#entries.set(base, entry);
    return entry;
  }

  #where(matches: (entry: Entry) => boolean): Entry[] {
    return [...this.#entries.values()].filter(matches);
  }

  #ready(tried: ReadonlySet<string>, afterMs: number): Entry[] {
    return this.#where(({ address, readyAt }) => !tried.has(address) && readyAt <= steadyNow() + afterMs);
  }

  #readyFirst(): Entry {
    return [...this.#entries.values()].reduce((first, entry) => (entry.readyAt < first.readyAt ? entry : first));
  }

  #bestTier(entries: readonly Entry[]): Entry[] {
    const best = Math.min(...entries.map((entry) => this.#tier(entry)));
    return entries.filter((entry) => this.#tier(entry) === best);
  }

  #tier({ region, isBackup }: Entry): number {
    if (region === undefined) return TIER.unknown;
    if (region !== this.region) return TIER.far;
    return isBackup ? TIER.backup : TIER.near;
  }
}

function randomOf<T>(items: readonly T[]): T | undefined {
  return items[Math.floor(Math.random() * items.length)];
}
