/** Knows the player's fields in all of their chunks, also those out of view, so that ripe crops are counted without asking again. */

import {
  Backoff,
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
  steadyNow,
  TERRAINS,
} from "@icefarm/sdk";
import type { At } from "./map/marks.ts";

/** The most chunks that one round reads, and how many are read at a time. */
const ROUND = 8;
const AT_ONCE = 4;
/** Land out of view is stale after this time, because neighbours and other devices change it; in milliseconds. */
const STALE_MS = 120_000;
/** The first pause after a round that has failed, in milliseconds. */
const FAILED_MS = 10_000;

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

/** Identifies the chunk that a field is in. */
export function keyOf(at: At): number {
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
  /** The number of fields that the list gave for a chunk when it last matched, or was read. */
  readonly #listedAs = new Map<number, number>();
  /** The chunks in which something has happened since they were read. */
  readonly #changed = new Set<number>();
  readonly #backoff = new Backoff(FAILED_MS);
  /** The number of calls of `read` that are under way, and when the last one began. */
  #reading = 0;
  #readAt = 0;

  /** `listed` returns the chunks in which the player owns land. */
  constructor(game: Game, listed: () => readonly messages.EstateChunk[]) {
    this.#game = game;
    this.#listed = listed;
    game.on("welcome", () => {
      const whose = JSON.stringify([game.cluster, game.player]);
      if (whose !== this.#whose) for (const known of [this.#kept, this.#listedAs, this.#changed]) known.clear();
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

  /** Something has happened to a field. If it is out of view, the next round reads its chunk. */
  invalidate(at: At): void {
    if (this.of(at)) this.#changed.add(keyOf(at));
  }

  /**
   * Reads some of the chunks that are unknown, have changed, or were stale when the player last used the page, at `usedAt`. Of those that
   * have become stale since, it reads one in `STALE_MS`, so that an idle page costs the same with any amount of land.
   */
  async round(usedAt: number): Promise<void> {
    if (this.#reading > 0 || this.#backoff.leftMs > 0) return;

    const now = steadyNow();
    const stale = this.#listed()
      .filter((chunk) => !this.#takeInView(cornerOf(chunk)))
      .map((chunk) => ({ chunk, atMs: this.#seenAt(chunk) }))
      .filter(({ atMs }) => now - atMs >= STALE_MS)
      .sort((one, other) => one.atMs - other.atMs);
    const due = stale
      .filter(({ atMs }, nth) => usedAt - atMs >= STALE_MS || (nth === 0 && now - this.#readAt >= STALE_MS))
      .slice(0, ROUND)
      .map(({ chunk }) => chunk);
    if (due.length === 0) return;

    const found = new Set((await this.read(due)).map(({ corner }) => keyOf(corner)));
    for (const chunk of due) if (found.has(keyOf(chunk))) this.#listedAs.set(keyOf(chunk), chunk.fields);
    if (found.size < due.length) this.#backoff.failed();
    else this.#backoff.reset();
  }

  /** When a chunk was last seen; long ago if it is known to have changed. */
  #seenAt(chunk: messages.EstateChunk): number {
    const kept = this.#kept.get(keyOf(chunk));
    if (!kept || this.#changed.has(keyOf(chunk))) return -STALE_MS;
    if (ownIn(kept, this.#game.player).length === chunk.fields) this.#listedAs.set(keyOf(chunk), chunk.fields);

    // If the two still differ after a read, the list lags, and another read would not help.
    return this.#listedAs.get(keyOf(chunk)) === chunk.fields ? kept.atMs : -STALE_MS;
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

    this.#reading += 1;
    this.#readAt = steadyNow();
    await Promise.all(Array.from({ length: AT_ONCE }, work));
    this.#reading -= 1;
    return found;
  }

  async #read(corner: At): Promise<Holding | undefined> {
    const whose = this.#whose;
    this.#changed.delete(keyOf(corner));
    const all = await this.#game.api.view({ ...corner, w: BLOCK, h: BLOCK }).catch(() => undefined);
    const { rules, player } = this.#game;
    if (!all || !rules || whose !== this.#whose) return undefined;
    const fields = new Map(all.map((field) => [offsetOf(field.x, field.y), stateOf(field, rules)]));
    // The answer to a command may have overtaken this one.
    for (const [offset, known] of this.of(corner)?.fields ?? []) {
      if (known.version > (fields.get(offset)?.version ?? known.version)) fields.set(offset, known);
    }
    const read = all.filter(({ owner }) => owner === player);
    this.#kept.set(keyOf(corner), { corner, fields, read, atMs: steadyNow() });
    this.#takeInView(corner);
    return this.of(corner);
  }

  /** Takes a chunk from the view; returns whether it is in view. */
  #takeInView(corner: At): boolean {
    const fields = this.#game.land.fields(corner.x / BLOCK, corner.y / BLOCK);
    if (!fields || this.#game.shown(corner.x, corner.y).seen !== "now") return false;
    this.#changed.delete(keyOf(corner));
    this.#kept.set(keyOf(corner), { corner, fields, read: this.of(corner)?.read ?? [], atMs: steadyNow() });
    return true;
  }
}
