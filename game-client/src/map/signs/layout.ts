/** Decides which signs of a chunk get a board, and which fields each board may cover. */

import { BLOCK, type FieldState, GRID, offsetOf, type Rect } from "@icefarm/sdk";
import type { At } from "../marks.ts";
import { hasAnimal } from "../scene/animals.ts";
import { around } from "../scene/land.ts";

/** The most boards of one owner in a chunk. */
export const BOARDS = 3;

export interface Written extends At {
  readonly text: string;
  /** Within a chunk, a later sign has a higher one. */
  readonly version: number;
}

export interface Sign extends Written {
  readonly owner: string;
  /** The part of a row that its board may cover; `undefined` if it has no board. */
  readonly slot: Rect | undefined;
}

type Fields = ReadonlyMap<number, FieldState>;

/** The signs on a chunk's owned fields, the newest first. No board covers another board, or another owner's land. */
export function layOut(written: readonly Written[], fields: Fields): Sign[] {
  const boards = new Map<string, number>();
  const covered = new Set<number>();

  const newestFirst = written.toSorted(
    (one, other) => other.version - one.version || one.y - other.y || one.x - other.x,
  );
  return newestFirst.flatMap((sign): Sign[] => {
    const owner = fields.get(offsetOf(sign.x, sign.y))?.owner;
    if (!owner) return [];

    const count = boards.get(owner) ?? 0;
    const slot = count < BOARDS ? bestSlot(sign, owner, fields, covered) : undefined;
    if (slot) {
      boards.set(owner, count + 1);
      for (let x = slot.x; x < slot.x + slot.w; x += 1) covered.add(offsetOf(x, slot.y));
    }
    return [{ ...sign, owner, slot }];
  });
}

/** The number of fields that a text would like to have. */
export function widthFor(text: string): number {
  return text.length <= 12 ? 2 : text.length <= 48 ? 3 : 4;
}

/** Of the widest slots on, below or above a sign's field, the one that hides least. */
function bestSlot(sign: Written, owner: string, fields: Fields, covered: ReadonlySet<number>): Rect | undefined {
  // Other chunks are out of bounds, because not every page knows whose land they are.
  const isInChunk = (at: number, home: number) => at < GRID && Math.floor(at / BLOCK) === Math.floor(home / BLOCK);
  const isNear = (x: number, y: number) => isInChunk(x, sign.x) && isInChunk(y, sign.y);
  const state = (x: number, y: number) => (isNear(x, y) ? fields.get(offsetOf(x, y)) : undefined);

  // Empty fields of the farm cost nothing, and free land little.
  const hidden = (x: number, y: number) => {
    const field = state(x, y);
    if (!isNear(x, y) || covered.has(offsetOf(x, y))) return Number.POSITIVE_INFINITY;
    if (!field?.owner) return 2;
    if (field.owner !== owner) return Number.POSITIVE_INFINITY;
    if (field.structures.length > 0) return 14;
    return (field.crop ? 7 : 0) + (hasAnimal(x, y, around({ state }, x, y)) ? 9 : 0);
  };

  for (let w = widthFor(sign.text); w > 0; w -= 1) {
    let [best, least]: [Rect | undefined, number] = [undefined, Number.POSITIVE_INFINITY];
    for (const y of [sign.y, sign.y + 1, sign.y - 1]) {
      for (let x = sign.x - w + 1; x <= sign.x; x += 1) {
        // Above a farm stands its name.
        let cost = (y < sign.y ? 2 : y - sign.y) + Math.abs(x + (w - 1) / 2 - sign.x) / 2;
        for (let nth = 0; nth < w; nth += 1) cost += hidden(x + nth, y);
        if (cost < least) [best, least] = [{ x, y, w, h: 1 }, cost];
      }
    }
    if (best) return best;
  }
  return undefined;
}
