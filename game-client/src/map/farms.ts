/** Groups the fields of a chunk into farms, and finds its camps: what the map needs for names and borders. */

import {
  BLOCK,
  type BlockAt,
  blockKey,
  CELLS,
  campsIn,
  cellOf,
  type FieldState,
  type Game,
  type messages,
} from "@icefarm/sdk";
import type { At } from "./marks.ts";

/** Fields of one owner in one chunk that touch, if only at a corner. */
export interface Farm {
  readonly owner: string;
  /** Row by row. */
  readonly fields: readonly At[];
}

export interface Camp extends At {
  readonly owner: string;
}

export interface Chunk extends BlockAt {
  /** The player's farms and those of others, each with the largest first. */
  readonly own: readonly Farm[];
  readonly others: readonly Farm[];
  readonly camps: readonly Camp[];
}

type Fields = ReadonlyMap<number, FieldState>;

/**
 * How long a chunk that has changed may be shown as it was, in milliseconds for each chunk in view. Busy land changes in every frame, and
 * this keeps the cost of grouping the same however much of it is seen.
 */
const AGAIN_MS = 150;

/** The farms of a chunk, the largest first. Their positions break ties, so the order in which fields have arrived does not matter. */
export function farmsIn(block: Omit<BlockAt, "level">, fields: Fields): Farm[] {
  const ungrouped = new Array<string | null>(CELLS).fill(null);
  fields.forEach(({ owner }, offset) => {
    ungrouped[offset] = owner;
  });

  const farms: Farm[] = [];
  ungrouped.forEach((owner, first) => {
    if (owner !== null) farms.push({ owner, fields: takeFarm(ungrouped, first).map((at) => cellOf(block, at)) });
  });
  return farms.sort((one, other) => other.fields.length - one.fields.length);
}

/** Clears the owners of the farm that has the field `first`; returns the farm's offsets in order. */
function takeFarm(owners: (string | null)[], first: number): number[] {
  const owner = owners[first];
  owners[first] = null;
  const offsets = [first];

  // The list grows while it is walked.
  for (const offset of offsets) {
    const x = offset % BLOCK;
    const y = (offset - x) / BLOCK;
    for (let row = Math.max(0, y - 1); row <= Math.min(BLOCK - 1, y + 1); row += 1) {
      for (let column = Math.max(0, x - 1); column <= Math.min(BLOCK - 1, x + 1); column += 1) {
        const next = row * BLOCK + column;
        if (owners[next] !== owner) continue;
        owners[next] = null;
        offsets.push(next);
      }
    }
  }
  return offsets.length > 1 ? offsets.sort((one, other) => one - other) : offsets;
}

/** The field of a farm that is nearest to its centre of gravity, which itself may lie outside. */
export function middleOf(fields: readonly At[]): At | undefined {
  const mean = (axis: "x" | "y") => fields.reduce((sum, at) => sum + at[axis], 0) / fields.length;
  const [x, y] = [mean("x"), mean("y")];
  const far = (at: At) => Math.hypot(at.x - x, at.y - y);
  return fields.reduce<At | undefined>((best, at) => (best && far(best) <= far(at) ? best : at), undefined);
}

/** The camps of a chunk; none in a world without them. */
function campsOf(block: Omit<BlockAt, "level">, fields: Fields, rules: messages.Rules | undefined): Camp[] {
  return rules ? campsIn(fields, rules).map(({ offset, owner }) => ({ ...cellOf(block, offset), owner })) : [];
}

/** Remembers the farms of the chunks in view. */
export class Farms {
  readonly #game: Game;
  readonly #draw: () => void;
  #known = new Map<number, { readonly chunk: Chunk; readonly since: number; stale: boolean }>();
  #due = false;

  /** `draw` is called when chunks that were left as they were can be brought up to date. */
  constructor(game: Game, draw: () => void) {
    this.#game = game;
    this.#draw = draw;
    game.on("land", ({ block }) => {
      const known = this.#known.get(blockKey(block));
      if (known) known.stale = true;
    });
    for (const event of ["welcome", "rules"] as const) game.on(event, () => this.#known.clear());
  }

  /** These chunks, as far as they are known. All others are forgotten. No chunk is grouped after the time `until`. */
  of(blocks: readonly BlockAt[], until: number): Chunk[] {
    const now = performance.now();
    const before = this.#known;
    this.#known = new Map();
    // The oldest come first, so that each has its turn.
    const since = (block: BlockAt) => before.get(blockKey(block))?.since ?? 0;
    for (const block of [...blocks].sort((one, other) => since(one) - since(other))) {
      let known = before.get(blockKey(block));
      const fields = this.#game.land.fields(block.bx, block.by);
      if (fields && (!known || known.stale)) {
        if (performance.now() > until || (known && now - known.since < AGAIN_MS * blocks.length)) this.#later();
        else {
          known = { chunk: this.#group(block, fields), since: now, stale: false };
        }
      }
      if (known) this.#known.set(blockKey(block), known);
    }
    return blocks.flatMap((block) => this.#known.get(blockKey(block))?.chunk ?? []);
  }

  #group(block: BlockAt, fields: Fields): Chunk {
    const { player, rules } = this.#game;
    const farms = farmsIn(block, fields);
    return {
      ...block,
      own: farms.filter(({ owner }) => owner === player),
      others: farms.filter(({ owner }) => owner !== player),
      camps: campsOf(block, fields, rules),
    };
  }

  #later(): void {
    if (this.#due) return;
    this.#due = true;
    setTimeout(() => {
      this.#due = false;
      this.#draw();
    }, AGAIN_MS / 2);
  }
}
