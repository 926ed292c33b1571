/** Chooses the chunk whose `town` the page follows. */

import { BLOCK, type Rect } from "@icefarm/sdk";
import type { At } from "../map/marks.ts";

/**
 * The corner of the chunk in the middle of the view. A chunk of the player's that is in view comes first, so that a farm at a border keeps
 * its town. `own` has the corners of the player's chunks.
 */
export function townIn(view: Rect, own: readonly At[]): At {
  const corner = (at: number) => Math.floor(at / BLOCK) * BLOCK;
  const middle = { x: corner(view.x + view.w / 2), y: corner(view.y + view.h / 2) };

  const isInView = ({ x, y }: At) =>
    x < view.x + view.w && x + BLOCK > view.x && y < view.y + view.h && y + BLOCK > view.y;
  const distance = ({ x, y }: At) => Math.hypot(x - middle.x, y - middle.y);
  return own.filter(isInView).sort((one, other) => distance(one) - distance(other))[0] ?? middle;
}
