/** Knows how fresh the displayed land is, and whether it can be changed now. */

import { type Game, steadyNow } from "@icefarm/sdk";

/**
 * If no node can prove for this long how fresh the land is, it cannot be changed now. Electing a new leader takes less time. In
 * milliseconds.
 */
const STUCK_MS = 2_500;
/** A proven age grows until there is a new proof, which is overdue after this long, in milliseconds. */
const LATE_MS = 1_500;
/** The same at a quiet gateway, which proves it with pongs and changes, and otherwise speaks only when the bound worsens. */
const QUIET_LATE_MS = 25_000;
/** Land that may be older than this counts as out of date, in milliseconds. */
const OLD_MS = 3_000;
/** A failover, with its jitter of up to a second, ends within this time. A banner would only flicker; in milliseconds. */
const BRIEF_MS = 1_500;

/**
 * `begins`: no land has arrived yet. `live`: the land is as shown. `old`: it may have changed since. `stuck`: it may have changed, and
 * cannot be changed now. `lost`: no gateway answers, for longer than a moment.
 */
export type Health = "begins" | "live" | "old" | "stuck" | "lost";

/** Knows how fresh the displayed land is, and whether it can be changed now. */
export class Pulse {
  readonly #game: Game;
  #heard: { readonly atMs: number; readonly boundMs: number | null; readonly level: string } | undefined;
  /** Since when no node can prove how fresh the land is. */
  #unprovenMs: number | undefined;
  /** Since when no gateway answers. */
  #lostMs: number | undefined;
  #latencyMs: number | undefined;
  #wasTurnedAway = false;

  /** `changed` is called when there is news. */
  constructor(game: Game, changed: () => void) {
    this.#game = game;
    game.on("status", (status) => {
      const { state } = status;
      if (state === "open") this.#wasTurnedAway = false;
      else if (state === "waiting" && status.problem?.reason === "overloaded") this.#wasTurnedAway = true;
      this.#lostMs = state === "open" ? undefined : (this.#lostMs ?? steadyNow());
      changed();
    });
    game.on("latency", (latency) => {
      this.#latencyMs = latency;
    });
    game.on("fresh", ({ receipts }) => {
      const bounds = receipts.map(({ boundMs }) => boundMs);
      const boundMs = bounds.includes(null) ? null : Math.max(0, ...bounds.map((bound) => bound ?? 0));
      const atMs = steadyNow();
      // (A replica that no longer hears its leader may still know an age. It grows. If that is so for some of the land, the rest can be
      // changed.)
      const isProven = bounds.some((bound) => bound !== null && bound <= OLD_MS);
      this.#unprovenMs = isProven ? undefined : (this.#unprovenMs ?? atMs - (boundMs ?? 0));
      this.#heard = { atMs, boundMs, level: receipts[0]?.level ?? "" };
      changed();
    });
  }

  /** Whether an overloaded gateway has turned the page away, and no other one has taken it within a moment. */
  get awaitsAdmission(): boolean {
    return this.#wasTurnedAway && this.#isLost;
  }

  get #isLost(): boolean {
    return this.#lostMs !== undefined && steadyNow() - this.#lostMs > BRIEF_MS;
  }

  get health(): Health {
    if (!this.#heard) return "begins";
    const now = steadyNow();
    if (this.#isLost) return "lost";
    if (this.#unprovenMs !== undefined) return now - this.#unprovenMs > STUCK_MS ? "stuck" : "old";

    const isLate = now - this.#heard.atMs > (this.#game.supports("quiet") ? QUIET_LATE_MS : LATE_MS);
    const boundMs = isLate ? this.ageMs : this.#heard.boundMs;
    return (boundMs ?? Number.POSITIVE_INFINITY) < OLD_MS ? "live" : "old";
  }

  /** The greatest possible age of what is shown; `undefined` if no node can prove one. */
  get ageMs(): number | undefined {
    const heard = this.#heard;
    if (!heard || heard.boundMs === null) return undefined;
    return heard.boundMs + steadyNow() - heard.atMs;
  }

  /** A summary for people who help a player: the node, its latency, the consistency level and the age. */
  get details(): string {
    const { status } = this.#game;
    const node = status.state === "open" ? status.node : "–";
    const [latency, age] = [this.#latencyMs, this.ageMs].map((ms) => (ms === undefined ? "?" : `${Math.ceil(ms)} ms`));
    return `${node} · ${latency} · ${this.#heard?.level ?? "?"} · ${age}`;
  }
}
