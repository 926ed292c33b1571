/**
 * Knows who has tended a crop: its owner, a neighbour, or both. The server tells only the crop's times, so this combines what they allow
 * with what the player is known to have done.
 */

import {
  BLOCK,
  type FieldState,
  type Game,
  helpedLeft,
  type messages,
  ripensIn,
  type Site,
  tended,
  tendedLeft,
} from "@icefarm/sdk";
import { keepTended, tendedBefore } from "./keep.ts";
import type { At } from "./map/marks.ts";

/** The most crops that are remembered. */
const KEPT = 1_024;
/** How far the page's view and its clock may lag behind the cluster, in milliseconds. */
const LAG_MS = 5_000;

/** Who has tended a crop. */
export interface Cared {
  readonly tended: boolean;
  readonly helped: boolean;
}

/**
 * What a crop's times prove. Tending takes a share off the time that is left, so it takes most when the crop was last known to be untouched, and
 * least at `nowMs`. A cut outside that range cannot be the work of the owner alone, or of a helper alone.
 */
export function provenCare(
  state: FieldState,
  rules: messages.Rules,
  site: Site | undefined,
  nowMs: number,
  untouchedMs = 0,
): Cared {
  const { crop } = state;
  const full = crop ? ripensIn(state, crop.kind, rules, site) : 0;
  if (!crop || crop.ripeMs - crop.plantedMs >= full) return { tended: false, helped: false };
  if (!rules.helping) return { tended: true, helped: false };
  const cut = full - (crop.ripeMs - crop.plantedMs);
  // The clock is set by the welcome, which a page that is still loading may read seconds late.
  const least = Math.max(0, full - (nowMs - crop.plantedMs) - LAG_MS);
  const most = full - Math.max(0, untouchedMs - crop.plantedMs - LAG_MS);
  const explains = (left: (ms: number) => number) => least - left(least) <= cut && cut <= most - left(most);
  return {
    tended: !explains((ms) => helpedLeft(ms, rules)),
    helped: !explains((ms) => tendedLeft(state, ms, rules, site)),
  };
}

/** When the page has looked at a crop. The closer these times are, the more its cut proves. */
interface Watched {
  readonly ripeMs: number;
  /** When it was first seen with this time of ripening. */
  readonly sinceMs: number;
  /** When it was last seen untended; 0 if never. */
  readonly untouchedMs: number;
}

/** See the module. */
export class Care {
  readonly #game: Game;
  /** The crops that the player cannot tend again, by field and time of sowing. */
  #spent = new Set<string>();
  readonly #watched = new Map<string, Watched>();
  #whose = "";
  #isSaved = true;

  constructor(game: Game) {
    this.#game = game;
    game.on("welcome", () => {
      const whose = `${game.cluster}:${game.player}`;
      if (whose !== this.#whose) this.#spent = new Set(tendedBefore(whose));
      this.#whose = whose;
    });
    game.on("settled", ({ x, y, deed, done, answer }) => {
      if (deed.do !== "tend" || !(done || ("reason" in answer && answer.reason === "already_tended"))) return;
      this.#spent.add(keyOf({ x, y }, game.land.field(x, y)));
      this.#isSaved = false;
    });
    // A wallet follows every batch of commands, so this saves once for all of them.
    game.on("wallet", () => {
      if (!this.#isSaved) keepTended(this.#whose, [...this.#spent].slice(-KEPT));
      this.#isSaved = true;
    });
  }

  /** Takes in what the player has tended in other tabs. */
  reload(): void {
    for (const key of tendedBefore(this.#whose)) this.#spent.add(key);
  }

  /** Whether the player may still tend the growing crop on a field, as its owner or as a neighbour. In doubt, the player may try. */
  mayTend(at: At, state: FieldState): boolean {
    const game = this.#game;
    if (!game.rules || this.#spent.has(keyOf(at, state))) return false;
    // A crop that is being tended has other times already than the confirmed one.
    const confirmed = game.land.field(at.x, at.y)?.crop;
    if (confirmed?.plantedMs === state.crop?.plantedMs && confirmed?.ripeMs !== state.crop?.ripeMs) return false;
    const site = game.site(at.x, at.y);
    const { sinceMs, untouchedMs } = this.#watch(at, state, game.rules, site);
    const proven = (rules: messages.Rules) => provenCare(state, rules, site, sinceMs, untouchedMs);
    if (state.owner !== game.player) return !proven(game.rules).helped;
    // Without neighbours, nobody can have helped.
    const fields = game.land.fields(Math.floor(at.x / BLOCK), Math.floor(at.y / BLOCK))?.values() ?? [];
    const { helping: _, ...alone } = game.rules;
    return !proven([...fields].some(({ owner }) => owner && owner !== game.player) ? game.rules : alone).tended;
  }

  #watch(at: At, state: FieldState, rules: messages.Rules, site: Site | undefined): Watched {
    const [key, now, ripeMs] = [keyOf(at, state), this.#game.now(), state.crop?.ripeMs ?? 0];
    const before = this.#watched.get(key);
    const isUntouched = this.#game.shown(at.x, at.y).seen === "now" && !tended(state, rules, site);
    const watched = {
      ripeMs,
      sinceMs: before?.ripeMs === ripeMs ? before.sinceMs : now,
      untouchedMs: isUntouched ? now : (before?.untouchedMs ?? 0),
    };

    if (this.#watched.size >= KEPT && !before) this.#watched.clear();
    this.#watched.set(key, watched);
    return watched;
  }
}

function keyOf({ x, y }: At, state: FieldState | undefined): string {
  return `${x} ${y} ${state?.crop?.plantedMs}`;
}
