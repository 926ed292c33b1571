/** Land and rules for tests of the map. */

import { type FieldState, type messages, offsetOf } from "@icefarm/sdk";
import type { At } from "../src/map/marks.ts";

export const [CAMP, WINDBREAK, CIRCLE] = [0, 1, 2];

export const OPEN = {
  fields_per_chunk: 64,
  buildings: [
    { name: "camp" },
    { name: "windbreak", around: { radius: 1 } },
    { name: "circle", around: { radius: 4 } },
  ],
} as unknown as messages.Rules;

export const COMMONS: messages.Rules = { ...OPEN, camps: { building: "camp", costs: [0], reserves: 3, per_chunk: 16 } };

export type Plot = At & FieldState;

/** A rectangle of one owner's fields. */
export function plots(owner: string, x: number, y: number, w = 1, h = 1, more: Partial<FieldState> = {}): Plot[] {
  const bare = { version: 1, owner, character: null, crop: null, structures: [], price: null };
  return Array.from({ length: w * h }, (_, nth) => ({
    ...bare,
    ...more,
    x: x + (nth % w),
    y: y + Math.floor(nth / w),
  }));
}

/** The fields of one chunk, by offset. */
export function chunkOf(...all: readonly Plot[][]): Map<number, FieldState> {
  return new Map(all.flat().map((plot) => [offsetOf(plot.x, plot.y), plot]));
}
