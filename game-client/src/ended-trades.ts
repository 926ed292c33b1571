/** Notices which trades have ended since the player's were last read, also while the page was closed. */

import type { messages } from "@icefarm/sdk";
import { keepTrades, keptTrades } from "./keep.ts";

/** Whether an offer has run out by the clock, which the gateway does not announce. */
export function hasRunOut({ state, until_ms }: messages.Trade, nowMs: number): boolean {
  return state === "open" && until_ms < nowMs;
}

/** See the module. */
export class Standing {
  #whose = "";
  #names: readonly string[] = [];

  /** Takes in the names of the trades of `player` that stand now; returns those that stood before and have ended. */
  ended(cluster: string, player: string, names: readonly string[]): readonly string[] {
    const whose = `${cluster}:${player}`;
    // Later the browser is not asked again: it may store nothing.
    const before = whose === this.#whose ? this.#names : keptTrades(whose);
    this.#whose = whose;
    this.#names = names;
    keepTrades(whose, names);
    return before.filter((name) => !names.includes(name));
  }
}
