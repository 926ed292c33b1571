/** The public documents of the fields in view, as the gateway pushes them. */

import type { DocumentRow } from "./codec.ts";
import type { Versioned } from "./documents.ts";
import { Emitter } from "./emitter.ts";
import type { Game } from "./game.ts";
import { BLOCK, fieldKey, GRID } from "./grid.ts";
import { parseJson } from "./json.ts";

/** Beyond this many chunks, the oldest outside the view are dropped. The gateway sends them again when they come into view. */
const KEPT_CHUNKS = 1_024;

/** A document of a field. A `value` of `null` means that it is gone. */
export interface FieldDocument<Value = unknown> extends Versioned<Value> {
  readonly x: number;
  readonly y: number;
  readonly collection: string;
}

interface Events {
  /** These documents are new, changed or gone. */
  change: readonly FieldDocument[];
}

type Source = Pick<Game, "cluster" | "followDocuments" | "on" | "shown">;

/** Follows the documents in a game's `session` or `eventual` view of level 0. Players may have written them: treat them as input. */
export class FieldDocuments extends Emitter<Events> {
  readonly #game: Source;
  /** By the chunk's north-west field. Removed documents stay, so that a replica that lags cannot bring them back. */
  readonly #chunks = new Map<number, Map<string, FieldDocument>>();
  #cluster: string | undefined;

  /** A game that has been started reconnects. */
  constructor(game: Source) {
    super();
    this.#game = game;
    this.#cluster = game.cluster;

    game.on("welcome", ({ cluster }) => this.#welcomed(cluster));
    game.on("documents", (rows) => this.#learn(rows));
    game.followDocuments();
  }

  /** A field's document as it was last seen; `undefined` if none is known. */
  at<Value = unknown>(x: number, y: number, collection: string): FieldDocument<Value> | undefined {
    const known = this.#chunks.get(chunkKey(x, y))?.get(documentKey(x, y, collection));
    return known?.value === null ? undefined : (known as FieldDocument<Value> | undefined);
  }

  /** The known documents in the chunk of a field. */
  inChunk(x: number, y: number): FieldDocument[] {
    return [...(this.#chunks.get(chunkKey(x, y))?.values() ?? [])].filter(({ value }) => value !== null);
  }

  #learn(rows: readonly DocumentRow[]): void {
    const changed: FieldDocument[] = [];
    for (const [x, y, collection, version, text] of rows) {
      const chunk = this.#chunks.get(chunkKey(x, y)) ?? new Map<string, FieldDocument>();
      const known = chunk.get(documentKey(x, y, collection));
      if (known && known.version >= version) continue;

      const document = { x, y, collection, version, value: text === null ? null : parseJson(text) };
      this.#chunks.set(chunkKey(x, y), chunk.set(documentKey(x, y, collection), document));
      if (document.value !== null || (known && known.value !== null)) changed.push(document);
    }

    this.#tell([...changed, ...this.#dropOldest()]);
  }

  /** Versions of another world, or from before a recovery, cannot be compared. */
  #welcomed(cluster: string): void {
    if (cluster === this.#cluster) return;
    this.#cluster = cluster;
    this.#tell([...this.#chunks.keys()].flatMap((key) => this.#drop(key)));
  }

  #dropOldest(): FieldDocument[] {
    const gone: FieldDocument[] = [];
    for (const key of this.#chunks.keys()) {
      if (this.#chunks.size <= KEPT_CHUNKS) break;
      if (this.#game.shown(key % GRID, Math.floor(key / GRID)).seen !== "now") gone.push(...this.#drop(key));
    }
    return gone;
  }

  /** Forgets a chunk, and returns its documents as gone. */
  #drop(key: number): FieldDocument[] {
    const documents = this.inChunk(key % GRID, Math.floor(key / GRID));
    this.#chunks.delete(key);
    return documents.map((document) => ({ ...document, value: null, version: 0 }));
  }

  #tell(documents: readonly FieldDocument[]): void {
    if (documents.length > 0) this.emit("change", documents);
  }
}

function chunkKey(x: number, y: number): number {
  return fieldKey(x - (x % BLOCK), y - (y % BLOCK));
}

function documentKey(x: number, y: number, collection: string): string {
  return `${x},${y} ${collection}`;
}
