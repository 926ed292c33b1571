/**
 * Paints the fence where an owner's land ends. The player has pickets and all others have rails, and each fence stands within its own land,
 * so that two neighbours have two. None of that needs colour.
 */

import { blend, type Rgb } from "../palette.ts";
import { type Brush, type Context, line, SIDE, type Stamp, shape } from "./brush.ts";

/** Where the four sides stand on the ground. */
const [WEST, EAST, NORTH, SOUTH] = [2.5, 29.5, 8, 31];
const OUTLINE: Rgb = [58, 38, 22];
const WOOD: Rgb = [176, 128, 82];
const SHADOW = "rgba(20,30,50,.2)";

export interface Fence {
  readonly colour: Rgb;
  readonly hasPickets: boolean;
  /** Whether a neighbour has the same owner. */
  isJoined(dx: number, dy: number): boolean;
}

/** Paints what stands behind the crops and buildings of a field: the north, west and east. */
export function paintBackFence(brush: Brush, fence: Fence): void {
  const { isJoined } = fence;
  paintAcross(brush, fence, -1);

  for (const dx of [-1, 1]) {
    const run = (from: number, until: number) =>
      brush.stamp(along(fence), dx < 0 ? WEST : EAST, 0, { x: 0, y: from, w: SIDE, h: until - from });
    if (!isJoined(dx, 0)) run(isJoined(0, -1) ? 0 : NORTH - 2, isJoined(0, 1) ? SIDE : SOUTH - 2);
    else {
      // At an inner corner, the fences of two neighbours meet on this field.
      if (isJoined(0, -1) && !isJoined(dx, -1)) run(0, NORTH - 4);
      if (isJoined(0, 1) && !isJoined(dx, 1)) run(SOUTH - 2, SIDE);
    }
  }
  paintCorners(brush, fence, -1);
}

/** Paints the south, which stands in front of them. */
export function paintFrontFence(brush: Brush, fence: Fence): void {
  paintAcross(brush, fence, 1);
  paintCorners(brush, fence, 1);
}

function paintAcross(brush: Brush, fence: Fence, dy: number): void {
  const { isJoined } = fence;
  const run = (from: number, until: number) =>
    brush.stamp(across(fence), 0, dy < 0 ? NORTH : SOUTH, { x: from, y: 0, w: until - from, h: SIDE });

  if (!isJoined(0, dy)) run(isJoined(-1, 0) ? 0 : WEST, isJoined(1, 0) ? SIDE : EAST);
  else {
    if (isJoined(-1, 0) && !isJoined(-1, dy)) run(0, WEST);
    if (isJoined(1, 0) && !isJoined(1, dy)) run(EAST, SIDE);
  }
}

function paintCorners(brush: Brush, fence: Fence, dy: number): void {
  for (const dx of [-1, 1]) {
    const [beside, beyond] = [fence.isJoined(dx, 0), fence.isJoined(0, dy)];
    if (beside !== beyond || (beside && fence.isJoined(dx, dy))) continue;
    brush.stamp(corner(fence), dx < 0 ? WEST : EAST, dy < 0 ? NORTH : SOUTH);
  }
}

/** A side from west to east, seen from the front. */
function across({ colour, hasPickets }: Fence): Stamp {
  const draw = (to: Context) => {
    line(to, SHADOW, 2, `M0 0H${SIDE}`);
    for (const y of hasPickets ? [-3] : [-5.4, -2]) rail(to, colour, `M0 ${y}H${SIDE}`);
    if (hasPickets) for (let x = 8 / 3; x < SIDE; x += 16 / 3) picket(to, colour, x, 0);
    else for (const x of [8, 24]) post(to, WOOD, x, 0);
  };
  return { key: `across ${colour} ${hasPickets}`, box: { x: 0, y: -8, w: SIDE, h: 9 }, draw };
}

/** A side from north to south, seen from above. */
function along({ colour, hasPickets }: Fence): Stamp {
  const draw = (to: Context) => {
    line(to, SHADOW, 2, `M1.5 0V${SIDE}`);
    rail(to, colour, `M0 0V${SIDE}`);
    if (hasPickets) for (let y = 0; y < SIDE + 8; y += 16 / 3) picket(to, colour, 0, y);
    else post(to, WOOD, 0, 21);
  };
  return { key: `along ${colour} ${hasPickets}`, box: { x: -2.5, y: 0, w: 5, h: SIDE }, draw };
}

function corner({ colour }: Fence): Stamp {
  const draw = (to: Context) => {
    to.scale(1.25, 1.08);
    post(to, colour, 0, 0);
  };
  return { key: `corner ${colour}`, box: { x: -2.5, y: -8, w: 5, h: 9 }, draw };
}

function rail(to: Context, colour: Rgb, path: string): void {
  line(to, blend(colour, OUTLINE, 0.65), 2.3, path);
  line(to, colour, 1.5, path);
}

function picket(to: Context, colour: Rgb, x: number, y: number): void {
  const path = `M${x - 1.5} ${y}v-5.3l1.5-2l1.5 2v5.3z`;
  line(to, OUTLINE, 1.1, path);
  shape(to, colour, path);
}

function post(to: Context, colour: Rgb, x: number, y: number): void {
  const path = `M${x - 1.2} ${y}v-6.2q1.2-1.2 2.4 0v6.2z`;
  line(to, OUTLINE, 1.1, path);
  shape(to, colour, path);
}
