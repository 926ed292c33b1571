/** Knows where a player owns land, and which field of it to visit first. */

import {
  BLOCK,
  cellOf,
  estateOf,
  type FieldState,
  type Game,
  growth,
  heldIn,
  type messages,
  stateOf,
} from "@icefarm/sdk";
import { memory } from "./keep.ts";
import type { At } from "./map/marks.ts";
import { within } from "./within.ts";

/** How long the page waits for the list of the player's land, whose shard may have no leader; in milliseconds. */
const PATIENCE_MS = 10_000;
/** The same if the browser remembers the land, and how long a chunk out of view may take; in milliseconds. */
const BRIEF_MS = 2_000;
/** The number of chunks whose fields are compared before one is chosen. */
const LOOKED_AT = 8;

type Found = At & { readonly state: FieldState };

/** Knows where a player owns land, and which field of it to visit first. */
export class Estate {
  readonly #game: Game;
  readonly #changed: () => void;
  #chunks: readonly messages.EstateChunk[] = [];
  #fields: number | undefined;
  /** Stands in for a list that has not come in time: the land of the last visit, and what was counted since. */
  #fallback: { readonly whose: string; chunks: readonly messages.EstateChunk[] } | undefined;
  /** The chunks in view in which the player has given commands. They are counted here, because the server's list lags behind. */
  readonly #counted = new Map<string, messages.EstateChunk>();
  #soon: ReturnType<typeof setTimeout> | undefined;
  /** The chunks that `next` has visited since it last started over. */
  #visited = new Set<string>();

  /** `changed` is called when the list of chunks has been updated. */
  constructor(game: Game, changed: () => void) {
    this.#game = game;
    this.#changed = changed;
    game.on("me", () => this.#list());
    game.on("welcome", () => {
      if (!game.me) this.#list();
    });
    game.on("settled", ({ x, y, done }) => {
      if (done) this.#count(Math.floor(x / BLOCK), Math.floor(y / BLOCK));
    });
    game.on("land", ({ block: { level, bx, by } }) => {
      if (level === 0 && this.#counted.has(named({ x: bx * BLOCK, y: by * BLOCK }))) this.#count(bx, by);
    });
  }

  /** The number of the player's fields, once it is known. */
  get fields(): number | undefined {
    return this.#fields;
  }

  /** Whether the player's shard has not answered in time, and still has not. */
  get isOverdue(): boolean {
    return this.#fallback !== undefined;
  }

  get #whose(): string {
    return `${this.#game.cluster}:${this.#game.player}`;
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
    const read =
      isOld && (await within(BRIEF_MS, this.#game.api.view({ x, y, w: BLOCK, h: BLOCK })).catch(() => undefined));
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

  /** Waits until the player's chunks are known, but not for ever. */
  async known(): Promise<void> {
    if (this.#game.player === undefined || this.#game.me || this.#fallback) return;
    const whose = this.#whose;
    const chunks = memory(whose)?.chunks.map(({ x, y, own }) => ({ x, y, fields: own.length })) ?? [];

    let off = () => {};
    const arrived = new Promise((settle) => {
      off = this.#game.on("me", settle);
    });
    await within(chunks.length > 0 ? BRIEF_MS : PATIENCE_MS, arrived);
    off();

    this.#fallback ??= { whose, chunks };
    this.#list();
  }

  #count(bx: number, by: number): void {
    const { land, player } = this.#game;
    const [x, y, all] = [bx * BLOCK, by * BLOCK, land.fields(bx, by)];
    if (!all || player === undefined || this.#game.shown(x, y).seen !== "now") return;

    const chunk = { x, y, fields: heldIn(all, player) };
    if (this.#counted.get(named(chunk))?.fields === chunk.fields) return;
    this.#counted.set(named(chunk), chunk);
    // The answers for many fields come one by one.
    this.#soon ??= setTimeout(() => this.#list());
  }

  #list(): void {
    clearTimeout(this.#soon);
    this.#soon = undefined;
    const { me } = this.#game;
    if (me || this.#fallback?.whose !== this.#whose) this.#fallback = undefined;
    const listed = me ? estateOf(me) : (this.#fallback?.chunks ?? []);
    const unlisted = me ? me.player.fields - total(listed) : 0;

    const chunks = new Map(listed.map((chunk) => [named(chunk), chunk]));
    for (const [name, chunk] of this.#counted) {
      if (this.#game.shown(chunk.x, chunk.y).seen !== "now") this.#counted.delete(name);
      // The list of a huge estate is cut off, so its total may include this chunk already.
      else if (unlisted === 0 || chunks.has(name)) chunks.set(name, chunk);
    }

    this.#chunks = [...chunks.values()].filter(({ fields }) => fields > 0);
    if (this.#fallback) this.#fallback.chunks = this.#chunks;
    this.#fields = me || listed.length > 0 ? total(this.#chunks) + Math.max(0, unlisted) : undefined;
    this.#changed();
  }
}

function total(chunks: readonly messages.EstateChunk[]): number {
  return chunks.reduce((sum, { fields }) => sum + fields, 0);
}

/** The name of the chunk that a field is in. */
function named({ x, y }: At): string {
  return `${Math.floor(x / BLOCK)},${Math.floor(y / BLOCK)}`;
}

/** (Both numbers may be infinite, and then their difference would be NaN.) */
function compare(one: number, other: number): number {
  return one < other ? -1 : one > other ? 1 : 0;
}
