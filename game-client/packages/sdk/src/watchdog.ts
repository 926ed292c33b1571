/** Decides when to ping a gateway and when to give it up. Pings are rare, unless the gateway owes a message and stays silent. */

import { steadyNow } from "./steady-clock.ts";

/** A gateway that owes nothing is pinged after this much silence, in milliseconds. */
const PING_MS = 20_000;
/** The longest time between pings. A gateway closes a client that is silent for three minutes, and a timer may be a minute late. */
const KEEP_ALIVE_MS = 100_000;
/** A gateway that owes a message is pinged after this much silence, and given up after that much; in milliseconds. */
const SUSPECT_MS = 2_000;
const SILENT_MS = 4_000;
/** The least time that a ping gets for its answer. In a background tab, timers may run only once a minute. */
const PONG_MS = 1_500;

/** Watches one socket. Times are those of `steadyNow()`. */
export class Watchdog {
  #heardAt = steadyNow();
  #pingedAt = this.#heardAt;
  /** When the first message, and the first ping, were sent since the gateway last spoke. */
  #askedAt: number | undefined;
  #probedAt: number | undefined;
  /** When the last `fresh` frame came, and the last late one. The next is expected only if they have been punctual for a while. */
  #freshAt: number | undefined;
  #lateAt = Number.NEGATIVE_INFINITY;
  #expectsFresh = false;
  readonly #longestGapMs: number;

  /** Unless it `savesPings`, a client pings whatever arrives: its program may rely on a regular event `latency`. */
  constructor(savesPings = false) {
    this.#longestGapMs = savesPings ? KEEP_ALIVE_MS : PING_MS;
  }

  /** A message was sent. The gateway answers every kind. */
  sent(): void {
    this.#askedAt ??= steadyNow();
  }

  pinged(): void {
    this.#pingedAt = steadyNow();
    this.#probedAt ??= this.#pingedAt;
  }

  /** Any message has arrived. */
  heard(): void {
    const now = steadyNow();
    // The gateway is only slow, and a ping for each late frame would add to its load.
    if (now - this.#heardAt >= SUSPECT_MS) this.#expectsFresh = false;

    this.#heardAt = now;
    this.#askedAt = undefined;
    this.#probedAt = undefined;
  }

  /** A `fresh` frame has arrived. If it `isPeriodic`, the next is due in a second. */
  heardFresh(isPeriodic: boolean): void {
    const now = steadyNow();
    if (now - (this.#freshAt ?? now) >= SUSPECT_MS) this.#lateAt = now;
    this.#freshAt = now;
    this.#expectsFresh = isPeriodic && now - this.#lateAt >= PING_MS;
  }

  /** A message proves as much as a pong. A client with a view also pings to renew its bounds, so only `fresh` counts there. */
  get #nextPingAt(): number {
    const provenAt = Math.max(this.#pingedAt, this.#freshAt ?? this.#heardAt);
    return Math.min(provenAt + PING_MS, this.#pingedAt + this.#longestGapMs);
  }

  /** What to do now. `isWaiting` says whether a command has no answer yet. */
  check(isWaiting: boolean): "wait" | "ping" | "leave" {
    const now = steadyNow();
    const owesSince = this.#expectsFresh ? this.#heardAt : (this.#askedAt ?? (isWaiting ? this.#heardAt : now));
    const silence = now - owesSince;

    if (this.#probedAt !== undefined) return silence >= SILENT_MS && now - this.#probedAt >= PONG_MS ? "leave" : "wait";
    if (silence < SUSPECT_MS && now < this.#nextPingAt) return "wait";

    // The silence so far counts towards the limit.
    this.#askedAt = owesSince;
    return "ping";
  }
}
