import { type FieldState, offsetOf } from "@icefarm/sdk";
import { describe, expect, it } from "vitest";
import { farmsIn } from "../src/map/farms.ts";
import type { At } from "../src/map/marks.ts";
import { STAGES, stage } from "../src/map/paint.ts";
import { speckle } from "../src/map/palette.ts";
import { hasAnimal } from "../src/map/scene/animals.ts";
import { around } from "../src/map/scene/land.ts";
import { chunkOf, type Plot, plots } from "./land.ts";

const CROP = { kind: 0, plantedMs: 1_000, ripeMs: 101_000 };
const kept = (owner: string, x: number, y: number, w = 1, h = 1, more: Partial<FieldState> = {}) =>
  plots(owner, x, y, w, h, { character: 0, ...more });

function animals(...all: Plot[][]): At[] {
  const fields = new Map(all.flat().map((plot) => [`${plot.x},${plot.y}`, plot]));
  const state = (x: number, y: number) => fields.get(`${x},${y}`);
  return [...fields.values()]
    .filter(({ x, y }) => hasAnimal(x, y, around({ state }, x, y)))
    .map(({ x, y }) => ({ x, y }));
}

it("a crop passes through every stage, and is in the last only when it is ripe", () => {
  const [field] = plots("sid", 0, 0, 1, 1, { crop: CROP });
  const stages = Array.from({ length: 103 }, (_, second) => stage(field, second * 1_000));

  expect([...new Set(stages)]).toEqual([0, 1, 2, 3, 4, STAGES]);
  expect(stages.indexOf(STAGES) * 1_000).toBe(CROP.ripeMs);
  expect(stage(plots("sid", 0, 0)[0], 0)).toBe(-1);
});

describe("animals", () => {
  it("are few on a large farm", () => {
    for (let corner = 0; corner < 56; corner += 1) {
      const { length } = animals(kept("sid", corner, corner, 8, 8));
      expect(length).toBeGreaterThanOrEqual(3);
      expect(length).toBeLessThanOrEqual(16);
    }
  });

  it("are on every farm, whatever its shape and its neighbours", () => {
    const land = kept("", 0, 0, 64, 64).map((plot) => ({ ...plot, owner: `p${speckle(plot.y, plot.x) % 5}` }));
    const chosen = new Set(animals(land).map(({ x, y }) => offsetOf(x, y)));
    const farms = farmsIn({ bx: 0, by: 0 }, chunkOf(land));

    expect(farms.some(({ fields }) => fields.length === 1)).toBe(true);
    expect(farms.filter(({ fields }) => !fields.some(({ x, y }) => chosen.has(offsetOf(x, y))))).toEqual([]);
  });

  it("keep off crops and buildings where they can", () => {
    const farm = [kept("sid", 4, 4, 3, 3, { crop: CROP }), kept("sid", 4, 4, 3, 1, { structures: [0] })];
    expect(animals(...farm, kept("sid", 5, 5))).toEqual([{ x: 5, y: 5 }]);
  });

  it("do not depend on whether the next chunk is known", () => {
    const west = kept("sid", 62, 0, 2, 30);
    expect(animals(west, kept("sid", 64, 0, 2, 30)).filter(({ x }) => x < 64)).toEqual(animals(west));
  });
});
