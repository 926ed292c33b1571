/** What the painter asks about the land. A field's picture depends on its eight neighbours, and on nothing further away. */

import type { FieldState } from "@icefarm/sdk";
import type { Whose } from "../paint.ts";

export interface Land {
  terrain(x: number, y: number): number;
  state(x: number, y: number): FieldState | undefined;
  whose(owner: string): Whose;
}

/** A field and its neighbours, by their distance from it. */
export type Around = (dx: number, dy: number) => FieldState | undefined;

/** Looks each of the nine fields up once. */
export function around(land: Pick<Land, "state">, x: number, y: number): Around {
  const nine: (FieldState | undefined)[] = [];
  for (let dy = -1; dy <= 1; dy += 1) for (let dx = -1; dx <= 1; dx += 1) nine.push(land.state(x + dx, y + dy));
  return (dx, dy) => nine[dy * 3 + dx + 4];
}
