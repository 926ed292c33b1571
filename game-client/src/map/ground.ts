/** The terrain of the land, block by block, as a worker computes it. */

import { Backoff, BLOCK, type BlockAt, blockKey, COARSEST } from "@icefarm/sdk";
import { reloadIfOutdated } from "../outdated.ts";
import { LOAD_AGAIN_MS } from "../retries.ts";
import type { Rgb } from "./palette.ts";

export interface GroundQuestion extends BlockAt {
  readonly key: number;
  readonly seed: bigint;
  /** By terrain. */
  readonly colours: readonly Rgb[];
  /** Rises whenever the seed or the colours change, so that late answers can be told apart. */
  readonly edition: number;
}

export interface GroundAnswer {
  readonly key: number;
  readonly edition: number;
  readonly cells: Uint8Array<ArrayBuffer>;
}

/** The number of blocks that are kept, at 4 KiB each at level 0 and 16 KiB each in distant views. A screen shows at most 128. */
const KEPT = 384;
/** The most requests that the worker has at a time. The latest request is for what is visible now, and must not wait for older ones. */
const AT_ONCE = 3;

/** The block that is the whole world. */
export const WORLD: BlockAt = { level: COARSEST, bx: 0, by: 0 };

/** The terrain of the land, block by block. */
export class Ground {
  #worker: Worker;
  readonly #restarts = new Backoff(LOAD_AGAIN_MS);
  readonly #known = new Map<number, Uint8Array<ArrayBuffer>>();
  readonly #asked = new Set<number>();
  #wanted: readonly BlockAt[] = [];
  #world: HTMLCanvasElement | undefined;
  #seed: bigint | undefined;
  #colours: readonly Rgb[] = [];
  #edition = 0;

  constructor(arrived: () => void) {
    this.#worker = this.#start(arrived);
  }

  #start(arrived: () => void): Worker {
    const worker = new Worker(new URL("./ground-worker.ts", import.meta.url), { type: "module" });
    worker.onmessage = ({ data }: MessageEvent<GroundAnswer>) => {
      if (data.edition === this.#edition) {
        this.#asked.delete(data.key);
        this.#known.set(data.key, data.cells);
        arrived();
      }
      this.#ask();
    };

    // A worker whose script did not load has lost its questions too.
    const restart = async () => {
      worker.terminate();
      void reloadIfOutdated();
      this.#restarts.failed();
      await this.#restarts.wait();
      this.#worker = this.#start(arrived);
      this.#asked.clear();
      this.#ask();
    };
    worker.addEventListener("error", restart, { once: true });
    return worker;
  }

  get seed(): bigint | undefined {
    return this.#seed;
  }

  /** Sets the seed of the world, and the colours of its terrains. */
  grow(seed: bigint, colours: readonly Rgb[]): void {
    if (seed === this.#seed && String(colours) === String(this.#colours)) return;
    this.#seed = seed;
    this.#colours = colours;
    this.#edition += 1;
    this.#known.clear();
    this.#asked.clear();
    this.#world = undefined;
    this.#ask();
  }

  /** The whole world, with one pixel for each cell; `undefined` if it has not been computed yet. */
  get world(): HTMLCanvasElement | undefined {
    const cells = this.#world ? undefined : this.cells(WORLD);
    if (cells) {
      this.#world = document.createElement("canvas");
      this.#world.width = BLOCK;
      this.#world.height = BLOCK;
      this.#world.getContext("2d")?.putImageData(new ImageData(new Uint8ClampedArray(cells), BLOCK, BLOCK), 0, 0);
    }
    return this.#world;
  }

  /**
   * At level 0 the terrain of each field, at other levels four bytes of colour for each cell; `undefined` if it has not been computed yet.
   */
  cells(block: BlockAt): Uint8Array<ArrayBuffer> | undefined {
    return this.#known.get(blockKey(block));
  }

  /** Requests these blocks, the most urgent first. */
  want(blocks: readonly BlockAt[]): void {
    this.#wanted = blocks.filter((block) => !this.#known.has(blockKey(block)));
    if (this.#known.size > KEPT) {
      const needed = new Set(blocks.map(blockKey));
      let over = this.#known.size - KEPT;
      for (const key of this.#known.keys()) {
        if (over <= 0) break;
        if (needed.has(key)) continue;
        this.#known.delete(key);
        over -= 1;
      }
    }
    this.#ask();
  }

  #ask(): void {
    if (this.#seed === undefined) return;
    for (const block of this.#wanted) {
      if (this.#asked.size >= AT_ONCE) return;
      const key = blockKey(block);
      if (this.#asked.has(key) || this.#known.has(key)) continue;
      this.#asked.add(key);
      const question: GroundQuestion = {
        ...block,
        key,
        seed: this.#seed,
        colours: this.#colours,
        edition: this.#edition,
      };
      this.#worker.postMessage(question);
    }
  }
}
