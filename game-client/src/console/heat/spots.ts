/** Where hot chunks go on the map. Nothing here touches the page. */

import type { messages } from "@icefarm/sdk";
import { BLOCK, GRID } from "@icefarm/sdk";

/** The side of the closest view, in fields. In it, neighbouring chunks have a spot each. */
const CLOSEST = 12 * BLOCK;
/** Chunks that are closer than this part of the view share a spot, so that no spot hides another. */
const REACH = 1 / 16;

/** A square of the world, in fields. */
export interface View {
  readonly x: number;
  readonly y: number;
  readonly side: number;
}

/** Chunks that are too close to tell apart, the hottest first. */
export type Spot = [messages.HotChunk, ...messages.HotChunk[]];

export const WORLD: View = { x: 0, y: 0, side: GRID };

/** The square that holds all `chunks` with a margin, and lies within the world. */
export function viewOf(chunks: readonly messages.HotChunk[]): View {
  if (chunks.length === 0) return WORLD;

  const xs = chunks.map(({ x }) => x);
  const ys = chunks.map(({ y }) => y);
  const extent = (all: number[]) => Math.max(...all) + BLOCK - Math.min(...all);
  const side = Math.min(GRID, Math.max(CLOSEST, Math.ceil(1.25 * Math.max(extent(xs), extent(ys)))));
  const start = (all: number[]) => {
    const centred = Math.round(Math.min(...all) + (extent(all) - side) / 2);
    return Math.min(GRID - side, Math.max(0, centred));
  };
  return { x: start(xs), y: start(ys), side };
}

/** Groups those of `chunks` that are in `view`. They come the hottest first, so a spot lies on its hottest chunk. */
export function spotsIn(view: View, chunks: readonly messages.HotChunk[]): Spot[] {
  const isWithin = (at: number, start: number) => at + BLOCK / 2 >= start && at + BLOCK / 2 <= start + view.side;
  const spots: Spot[] = [];
  for (const chunk of chunks) {
    if (!isWithin(chunk.x, view.x) || !isWithin(chunk.y, view.y)) continue;

    const near = spots.find(([{ x, y }]) => Math.hypot(x - chunk.x, y - chunk.y) < view.side * REACH);
    if (near) near.push(chunk);
    else spots.push([chunk]);
  }
  return spots;
}

/** Two to five round coordinates between `start` and `start + side`. */
export function roundSteps(start: number, side: number): number[] {
  const power = 10 ** Math.floor(Math.log10(side / 5));
  const step = power * ([1, 2, 5].find((factor) => side / (power * factor) <= 5) ?? 10);
  const steps: number[] = [];
  for (let at = Math.ceil(start / step) * step; at < start + side; at += step) steps.push(at);
  return steps;
}
