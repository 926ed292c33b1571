/** Looks at land that need not be in view. */

import { BLOCK, type FieldState, type Game } from "@icefarm/sdk";
import type { At } from "../map/marks.ts";
import type { Tile } from "../map/settlements.ts";

export type Fields = ReadonlyMap<number, FieldState>;

/** The fields of a chunk; `undefined` if there was no answer, now or earlier. `chunk` counts chunks. */
export async function peek(game: Game, { x: bx, y: by }: At): Promise<Fields | undefined> {
  // A gateway does not send again what is in view.
  if (game.shown(bx * BLOCK, by * BLOCK).seen !== "now") await game.glimpse({ level: 0, bx, by });
  return game.land.fields(bx, by);
}

/** Adds cells of level 1 up to chunks, the fullest first. */
export function chunksOf(cells: readonly Tile[]): Tile[] {
  const chunks = new Map<string, Tile>();
  for (const cell of cells) {
    const [x, y] = [cell.x >> 4, cell.y >> 4];
    const before = chunks.get(`${x},${y}`);
    const counts = cell.counts.map((count, banner) => count + (before?.counts[banner] ?? 0));
    chunks.set(`${x},${y}`, { x, y, counts, fields: cell.fields + (before?.fields ?? 0) });
  }
  return [...chunks.values()].sort((one, other) => other.fields - one.fields);
}
