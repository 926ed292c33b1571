/** Chooses the fields whose characters are drawn. */

import { BLOCK, type FieldState, offsetOf } from "@icefarm/sdk";
import { speckle } from "../palette.ts";
import type { Around } from "./land.ts";

/**
 * Whether a field outranks all fields of its farm that touch it. That holds for about one field in nine, and for the best of every farm.
 * Other chunks do not count, because not every page has loaded them.
 */
export function hasAnimal(x: number, y: number, near: Around): boolean {
  const state = near(0, 0);
  if (!state?.owner) return false;

  const own = rank(x, y, state);
  const isInChunk = (at: number, step: number) => Math.floor((at + step) / BLOCK) === Math.floor(at / BLOCK);
  for (let dy = -1; dy <= 1; dy += 1) {
    for (let dx = -1; dx <= 1; dx += 1) {
      const other = near(dx, dy);
      if (other?.owner !== state.owner || !isInChunk(x, dx) || !isInChunk(y, dy)) continue;
      if (rank(x + dx, y + dy, other) > own) return false;
    }
  }
  return true;
}

/** Animals prefer fields where they hide nothing. Chance decides among equals, and no two fields of a chunk tie. */
function rank(x: number, y: number, { character, crop, structures }: FieldState): number {
  const room = character === null ? 0 : 1 + Number(!crop) + 2 * Number(structures.length === 0);
  return room * 2 ** 24 + speckle(x, y) * 2 ** 12 + offsetOf(x, y);
}
