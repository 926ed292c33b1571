/** Knows the player's fields in all of their chunks, also those out of view, so that ripe crops are counted without asking again. */

import {
  BLOCK,
  type ChunkFields,
  cellOf,
  type FieldState,
  fieldKey,
  type Game,
  growth,
  type messages,
  offsetOf,
  type Site,
  siteOf,
  stateOf,
  TERRAINS,
} from "@icefarm/sdk";
import type { At } from "./map/marks.ts";

/** The most chunks that one round reads, and how many are read at a time. */
const ROUND = 24;
const AT_ONCE = 4;
/** Land out of view is read again after this time, because neighbours and other devices change it; in milliseconds. */
const STALE_MS = 120_000;

/** A field of the player. */
export type Held = At & { readonly state: FieldState };

/** A chunk as it was last seen. */
export interface Holding {
  readonly corner: At;
  readonly fields: ChunkFields;
  /** The player's fields in the last read over HTTP, which tells more than frames do. */
  readonly read: readonly messages.Field[];
}

type Kept = Holding & { readonly atMs: number };

/** The upper left field of the chunk that a field is in. */
export function cornerOf({ x, y }: At): At {
  return { x: x - (x % BLOCK), y: y - (y % BLOCK) };
}

function keyOf(at: At): number {
  const { x, y } = cornerOf(at);
  return fieldKey(x, y);
}

/** The fields of a chunk that `player` owns. */
export function ownIn({ corner, fields }: Holding, player: string | undefined): Held[] {
  const block = { bx: corner.x / BLOCK, by: corner.y / BLOCK };
  const own: Held[] = [];
  for (const [offset, state] of fields) if (state.owner === player) own.push({ ...cellOf(block, offset), state });
  return own;
}

/** See the module. */
export class Holdings {
  readonly #game: Game;
  readonly #listed: () => readonly messages.EstateChunk[];
  readonly #kept = new Map<number, Kept>();
  #whose = "";
  #isReading = false;

  /** `listed` returns the chunks in which the player owns land. */
  constructor(game: Game, listed: () => readonly messages.EstateChunk[]) {
    this.#game = game;
    this.#listed = listed;
    game.on("welcome", () => {
      const whose = JSON.stringify([game.cluster, game.player]);
      if (whose !== this.#whose) this.#kept.clear();
      this.#whose = whose;
    });
    game.on("land", ({ block: { level, bx, by } }) => {
      const corner = { x: bx * BLOCK, y: by * BLOCK };
      if (level === 0 && this.#kept.has(keyOf(corner))) this.#takeInView(corner);
    });
    game.on("settled", ({ x, y, answer }) => {
      const [kept, { rules }] = [this.#kept.get(keyOf({ x, y })), game];
      if (this.#takeInView(cornerOf({ x, y })) || !kept || !rules || !("field" in answer)) return;
      const fields = new Map(kept.fields).set(offsetOf(x, y), stateOf(answer.field, rules));
      this.#kept.set(keyOf(kept.corner), { ...kept, fields });
    });
  }

  /** A chunk, if it has been seen. */
  of(at: At): Holding | undefined {
    return this.#kept.get(keyOf(at));
  }

  /** A field as it was last seen. */
  state(at: At): FieldState | undefined {
    return this.of(at)?.fields.get(offsetOf(at.x, at.y));
  }

  /** The chunks of the player that have been seen. */
  get chunks(): Holding[] {
    return this.#listed().flatMap((chunk) => this.of(chunk) ?? []);
  }

  /** The player's fields, as far as they are known. */
  get own(): Held[] {
    return this.chunks.flatMap((chunk) => ownIn(chunk, this.#game.player));
  }

  get ripe(): Held[] {
    const now = this.#game.now();
    return this.own.filter(({ state }) => growth(state, now) >= 1);
  }

  /** What the place of one of the player's fields adds to its effects. */
  site({ x, y }: At): Site | undefined {
    const [chunk, { rules, terrain }] = [this.of({ x, y }), this.#game];
    if (!chunk || !rules || !terrain) return undefined;
    return siteOf(chunk.fields, offsetOf(x, y), TERRAINS[terrain.at(x, y)] ?? "", rules);
  }

  /** Reads some of the chunks that are unknown or out of date, those first that were seen the longest time ago. */
  async round(): Promise<void> {
    if (this.#isReading) return;
    const seenAt = (chunk: messages.EstateChunk) => {
      const kept = this.#kept.get(keyOf(chunk));
      return kept && ownIn(kept, this.#game.player).length === chunk.fields ? kept.atMs : -STALE_MS;
    };
    const due = this.#listed()
      .filter((chunk) => !this.#takeInView(cornerOf(chunk)))
      .map((chunk) => ({ chunk, atMs: seenAt(chunk) }))
      .filter(({ atMs }) => performance.now() - atMs >= STALE_MS)
      .sort((one, other) => one.atMs - other.atMs);
    this.#isReading = true;
    await this.read(due.slice(0, ROUND).map(({ chunk }) => chunk));
    this.#isReading = false;
  }

  /** Reads these chunks now; returns those that have answered. */
  async read(chunks: readonly At[]): Promise<Holding[]> {
    const waiting = [...new Map(chunks.map((chunk) => [keyOf(chunk), cornerOf(chunk)])).values()];
    const found: Holding[] = [];
    const work = async () => {
      for (let corner = waiting.shift(); corner; corner = waiting.shift()) {
        const holding = await this.#read(corner);
        if (holding) found.push(holding);
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, work));
    return found;
  }

  async #read(corner: At): Promise<Holding | undefined> {
    const whose = this.#whose;
    const all = await this.#game.api.view({ ...corner, w: BLOCK, h: BLOCK }).catch(() => undefined);
    const { rules, player } = this.#game;
    if (!all || !rules || whose !== this.#whose) return undefined;
    const fields = new Map(all.map((field) => [offsetOf(field.x, field.y), stateOf(field, rules)]));
    // The answer to a command may have overtaken this one.
    for (const [offset, known] of this.of(corner)?.fields ?? []) {
      if (known.version > (fields.get(offset)?.version ?? known.version)) fields.set(offset, known);
    }
    const read = all.filter(({ owner }) => owner === player);
    this.#kept.set(keyOf(corner), { corner, fields, read, atMs: performance.now() });
    this.#takeInView(corner);
    return this.of(corner);
  }

  /** Takes a chunk from the view; returns whether it is in view. */
  #takeInView(corner: At): boolean {
    const fields = this.#game.land.fields(corner.x / BLOCK, corner.y / BLOCK);
    if (!fields || this.#game.shown(corner.x, corner.y).seen !== "now") return false;
    this.#kept.set(keyOf(corner), { corner, fields, read: this.of(corner)?.read ?? [], atMs: performance.now() });
    return true;
  }
}
