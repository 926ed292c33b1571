/**
 * Knows who has tended a crop: its owner, a neighbour, or both. The server tells only the crop's times, so this combines what they allow
 * with what the player is known to have done, and with the history.
 */

import {
  BLOCK,
  type BlockAt,
  cellOf,
  Emitter,
  type FieldState,
  type Game,
  helpedLeft,
  type messages,
  ripensIn,
  type Site,
  tended,
  tendedLeft,
} from "@icefarm/sdk";
import { CareLog } from "./care-log.ts";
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

/** Whether the game's own server can shorten a crop's growth. A cut then proves no care. */
export function mayBeBoosted(rules: messages.Rules): boolean {
  return (rules.boosts?.max_ripening ?? 0) > 0;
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
  if (!crop || crop.ripeMs - crop.plantedMs >= full || mayBeBoosted(rules)) return { tended: false, helped: false };
  if (!rules.helping) return { tended: true, helped: false };
  const cut = full - (crop.ripeMs - crop.plantedMs);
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
  readonly isTended: boolean;
  /** When it was first seen with this time of ripening. */
  readonly sinceMs: number;
  /** When it was last seen untended; 0 if never. */
  readonly untouchedMs: number;
  /** Whether it was seen to be tended when it had been tended before. */
  readonly isTendedTwice: boolean;
}

/** The event `learned` follows an answer of the history. */
export class Care extends Emitter<{ learned: undefined }> {
  readonly #game: Game;
  /** The crops that the player cannot tend again, by field and time of sowing. */
  #spent = new Set<string>();
  readonly #watched = new Map<string, Watched>();
  readonly #log: CareLog;
  /** The crops that their owner or a helper has tended, according to the history. */
  readonly #logged = { tended: new Set<string>(), helped: new Set<string>() };
  #whose = "";
  #isSaved = true;

  constructor(game: Game) {
    super();
    this.#game = game;
    this.#log = new CareLog(game, (type, fields) => {
      const keys = fields.map((field) => keyOf(field, field.crop?.planted_ms));
      this.#logged[type] = new Set([...[...this.#logged[type]].slice(-KEPT), ...keys]);
      this.emit("learned", undefined);
    });
    game.on("land", ({ block, offsets }) => this.#watchChanges(block, offsets));
    game.on("welcome", () => {
      const whose = `${game.cluster}:${game.player}`;
      if (whose !== this.#whose) this.#spent = new Set(tendedBefore(whose));
      this.#whose = whose;
    });
    game.on("settled", ({ x, y, deed, done, answer }) => {
      if (deed.do !== "tend" || !(done || ("reason" in answer && answer.reason === "already_tended"))) return;
      this.#spent.add(keyOf({ x, y }, game.land.field(x, y)?.crop?.plantedMs));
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
    if (!game.rules || this.#spent.has(keyOf(at, state.crop?.plantedMs))) return false;
    // A crop that is being tended has other times already than the confirmed one.
    const confirmed = game.land.field(at.x, at.y)?.crop;
    if (confirmed?.plantedMs === state.crop?.plantedMs && confirmed?.ripeMs !== state.crop?.ripeMs) return false;
    const site = game.site(at.x, at.y);
    if (state.owner !== game.player) return this.mayHelp(at, state, site);

    if (this.#logged.tended.has(keyOf(at, state.crop?.plantedMs))) return false;
    const { ripeMs, sinceMs, untouchedMs, isTended, isTendedTwice } = this.#watch(at, state, game.rules, site);
    if (isTendedTwice && !mayBeBoosted(game.rules)) return false;

    const proven = (rules: messages.Rules) => provenCare(state, rules, site, sinceMs, untouchedMs);
    // Without neighbours, nobody can have helped.
    const fields = game.land.fields(Math.floor(at.x / BLOCK), Math.floor(at.y / BLOCK))?.values() ?? [];
    const { helping: _, ...alone } = game.rules;
    if (proven([...fields].some(({ owner }) => owner && owner !== game.player) ? game.rules : alone).tended)
      return false;

    if (isTended) this.#log.ask("tended", at, ripeMs);
    return true;
  }

  /** The same for another player's crop, which need not be in view. */
  mayHelp(at: At, state: FieldState, site: Site | undefined): boolean {
    const { rules } = this.#game;
    const key = keyOf(at, state.crop?.plantedMs);
    if (!rules?.helping || this.#spent.has(key) || this.#logged.helped.has(key)) return false;

    const { ripeMs, sinceMs, untouchedMs, isTended, isTendedTwice } = this.#watch(at, state, rules, site);
    if (isTendedTwice && !mayBeBoosted(rules)) return false;
    if (provenCare(state, rules, site, sinceMs, untouchedMs).helped) return false;
    const isNeighbour = this.#hasLandIn(Math.floor(at.x / BLOCK), Math.floor(at.y / BLOCK));
    if (isTended && isNeighbour) this.#log.ask("helped", at, ripeMs);
    return true;
  }

  #hasLandIn(bx: number, by: number): boolean {
    return this.#game.me?.chunks.some(([cx, cy]) => cx === bx && cy === by) ?? false;
  }

  /** A cut proves most at the moment when it is made, which may be long before the player chooses the field. */
  #watchChanges(block: BlockAt, offsets: readonly number[] | undefined): void {
    const game = this.#game;
    if (block.level > 0 || !game.rules?.helping || !this.#hasLandIn(block.bx, block.by)) return;

    const fields = game.land.fields(block.bx, block.by);
    for (const offset of offsets ?? fields?.keys() ?? []) {
      const state = fields?.get(offset);
      const at = cellOf(block, offset);
      if (state?.crop && state.crop.ripeMs > game.now()) this.#watch(at, state, game.rules, game.site(at.x, at.y));
    }
  }

  #watch(at: At, state: FieldState, rules: messages.Rules, site: Site | undefined): Watched {
    const key = keyOf(at, state.crop?.plantedMs);
    const now = this.#game.now();
    const ripeMs = state.crop?.ripeMs ?? 0;
    const before = this.#watched.get(key);
    // A crop only gets faster, so this state is older than the last.
    if (before && ripeMs > before.ripeMs) return before;

    const isTended = tended(state, rules, site);
    const isUntouched = this.#game.shown(at.x, at.y).seen === "now" && !isTended;
    const watched = {
      ripeMs,
      isTended,
      isTendedTwice: before !== undefined && (before.isTendedTwice || (before.isTended && ripeMs < before.ripeMs)),
      sinceMs: before?.ripeMs === ripeMs ? before.sinceMs : now,
      untouchedMs: isUntouched ? now : (before?.untouchedMs ?? 0),
    };

    if (this.#watched.size >= KEPT && !before) this.#watched.clear();
    this.#watched.set(key, watched);
    return watched;
  }
}

function keyOf({ x, y }: At, plantedMs: number | undefined): string {
  return `${x} ${y} ${plantedMs}`;
}
