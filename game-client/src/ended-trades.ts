/** Notices which trades have ended since the player's were last read, also while the page was closed. */

import { keepTrades, keptTrades } from "./keep.ts";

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
