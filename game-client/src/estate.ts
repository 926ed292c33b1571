/** Knows where a player owns land, and which field of it to visit first. */

import { BLOCK, cellOf, type FieldState, type Game, growth, type messages, stateOf } from "@icefarm/sdk";
import type { At } from "./map/marks.ts";

/** How long after a change the player's land is requested again, in milliseconds. */
const SOON_MS = 400;
/** The number of chunks whose fields are compared before one is chosen. */
const LOOKED_AT = 8;

type Found = At & { readonly state: FieldState };

/** Knows where a player owns land, and which field of it to visit first. */
export class Estate {
  readonly #game: Game;
  readonly #changed: () => void;
  #chunks: readonly messages.EstateChunk[] = [];
  #soon: ReturnType<typeof setTimeout> | undefined;
  /** Whose land the list shows, and how many fields that player had. */
  #listed = "";
  /** How often the list was requested, and which of the requests has the latest answer. */
  #asked = 0;
  #told = 0;
  /** The chunks that `next` has visited since it last started over. */
  #visited = new Set<string>();

  /** `changed` is called when the list of chunks has been updated. */
  constructor(game: Game, changed: () => void) {
    this.#game = game;
    this.#changed = changed;
    game.on("wallet", ({ name, fields }) => {
      const listed = `${game.cluster} ${name} ${fields}`;
      if (listed !== this.#listed) this.#ask(0);
      this.#listed = listed;
    });
    game.on("settled", ({ deed, done }) => {
      if (done && (deed.do === "claim" || deed.do === "abandon" || deed.do === "buy")) this.#ask(SOON_MS);
    });
  }

  /** The chunks in which the player owns land. */
  get chunks(): readonly messages.EstateChunk[] {
    return this.#chunks;
  }

  /** The field in a chunk that needs the player most; `undefined` if the player no longer owns land there. */
  async fieldIn(chunk: At): Promise<Found | undefined> {
    return this.#first(await this.#ownIn(chunk));
  }

  async #ownIn({ x, y }: At): Promise<readonly Found[]> {
    const { player, rules } = this.#game;
    if (player === undefined || rules === undefined) return [];
    const [bx, by] = [x / BLOCK, y / BLOCK];
    const fields = [...(this.#game.land.fields(bx, by) ?? [])];
    const known = fields.map(([offset, state]) => ({ ...cellOf({ bx, by }, offset), state }));
    // Land out of view may have changed since, by another page of the player, for instance.
    const isOld = this.#game.shown(x, y).seen !== "now";
    const read = isOld && (await this.#game.api.view({ x, y, w: BLOCK, h: BLOCK }).catch(() => undefined));
    const all = read ? read.map((field) => ({ x: field.x, y: field.y, state: stateOf(field, rules) })) : known;
    return all.filter(({ state }) => state.owner === player);
  }

  /** The next piece of land to visit, ripe fields first. */
  async next(): Promise<At | undefined> {
    const chunks = this.#chunks.filter((chunk) => !this.#visited.has(named(chunk)));
    if (chunks.length === 0) {
      if (this.#visited.size === 0) return undefined;
      this.#visited = new Set();
      return this.next();
    }
    const found = await Promise.all(chunks.slice(0, LOOKED_AT).map((chunk) => this.fieldIn(chunk)));
    const first = this.#first(found.filter((field) => field !== undefined));
    const at = first ?? chunks[0];
    if (at) this.#visited.add(named(at));
    return at;
  }

  /** The most urgent field: a ripe one, or else the one that ripens next, or else a fallow one. */
  #first(fields: readonly Found[]): Found | undefined {
    const now = this.#game.now();
    const ripens = ({ state }: Found) =>
      growth(state, now) >= 1 ? 0 : (state.crop?.ripeMs ?? Number.POSITIVE_INFINITY);
    return [...fields].sort((one, other) => compare(ripens(one), ripens(other)))[0];
  }

  /** Requests the chunks in which the player owns land. */
  async refresh(): Promise<void> {
    const { player } = this.#game;
    if (player === undefined) return;
    this.#asked += 1;
    const asked = this.#asked;
    const chunks = await this.#game.api.land(player).catch(() => undefined);
    // The next wallet leads to another attempt.
    if (!chunks) this.#listed = "";
    if (!chunks || player !== this.#game.player || asked < this.#told) return;
    this.#told = asked;
    this.#chunks = chunks;
    this.#changed();
  }

  #ask(afterMs: number): void {
    clearTimeout(this.#soon);
    this.#soon = setTimeout(() => void this.refresh(), afterMs);
  }
}

/** The name of the chunk that a field is in. */
function named({ x, y }: At): string {
  return `${Math.floor(x / BLOCK)},${Math.floor(y / BLOCK)}`;
}

/** (Both numbers may be infinite, and then their difference would be NaN.) */
function compare(one: number, other: number): number {
  return one < other ? -1 : one > other ? 1 : 0;
}
