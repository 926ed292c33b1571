/** The rectangle for a gateway that holds back changes outside it: the screen, and a margin into which the screen can move. */

import { BLOCK, type Rect } from "./grid.ts";
import { MAX_SIDE } from "./messages.ts";

/** The least margin, in fields. */
const MARGIN = 4;
/** A screen of many small fields moves over more of them, and its `look`s must stay within the gateway's rate limit. */
const MARGIN_SHARE = 1 / 16;

/** The screen with a `part` of its margin. That never adds a block. */
export function withMargin({ x, y, w, h }: Rect, part = 1): Rect {
  const side = Math.max(w, h);
  const room = Math.max(0, MAX_SIDE - side) / 2;
  const margin = Math.floor(part * Math.min(room, Math.max(MARGIN, side * MARGIN_SHARE)));

  const start = (at: number) => at - Math.min(margin, at % BLOCK);
  const end = (at: number) => Math.min(at + margin, Math.ceil(at / BLOCK) * BLOCK);
  return { x: start(x), y: start(y), w: end(x + w) - start(x), h: end(y + h) - start(y) };
}

/** Whether the screen has crossed half of the margin in `told`. The other half gives the held changes time to arrive. */
export function isLeaving(screen: Rect, told: Rect): boolean {
  const { x, y, w, h } = withMargin(screen, 1 / 2);
  return x < told.x || y < told.y || x + w > told.x + told.w || y + h > told.y + told.h;
}
