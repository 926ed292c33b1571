import { readFileSync } from "node:fs";
import type { messages } from "@icefarm/sdk";
import { describe, expect, it } from "vitest";
import { DRAWN } from "../src/art/names.ts";
import { aurasAt, squareAround } from "../src/map/bounds.ts";
import { farmsIn, middleOf } from "../src/map/farms.ts";
import { gateOf } from "../src/map/labels.ts";
import { GROUND, sceneryOf } from "../src/map/palette.ts";
import { shortened } from "../src/map/plates.ts";
import { SPECIES } from "../src/map/scene/crops.ts";
import { districtOf, settlementsOf } from "../src/map/settlements.ts";
import { CIRCLE, chunkOf, OPEN, type Plot, plots, WINDBREAK } from "./land.ts";

const FIRST = { bx: 0, by: 0 };

describe("farms", () => {
  const sizes = (...all: Plot[][]) =>
    farmsIn(FIRST, chunkOf(...all)).map(({ owner, fields }) => `${owner} ${fields.length}`);

  it("are fields of one owner that touch, if only at a corner; the largest comes first", () => {
    const sid = [...plots("sid", 0, 0, 2, 2), ...plots("sid", 2, 2), ...plots("sid", 9, 9)];
    expect(sizes(sid, plots("manny", 3, 0, 3, 2))).toEqual(["manny 6", "sid 5", "sid 1"]);
  });

  it("do not continue from the end of a row to the start of the next, or over abandoned land", () => {
    expect(sizes(plots("sid", 63, 0), plots("sid", 0, 1))).toEqual(["sid 1", "sid 1"]);
    expect(sizes(plots("sid", 0, 0, 3), plots("sid", 1, 0, 1, 1, { owner: null }))).toEqual(["sid 1", "sid 1"]);
  });

  it("have their middle on their own land", () => {
    const ring = plots("sid", 0, 0, 3, 3).filter(({ x, y }) => x !== 1 || y !== 1);
    expect(ring).toContain(middleOf(ring));
  });

  it("are named above the part that is in view", () => {
    const farm = { owner: "sid", fields: plots("sid", 10, 10, 8, 8) };
    expect(gateOf(farm, { x: 0, y: 0, w: 50, h: 50 })).toEqual({ x: 14, y: 10, wide: 8 });
    expect(gateOf(farm, { x: 14, y: 12, w: 50, h: 50 })).toEqual({ x: 16, y: 12, wide: 4 });
    expect(gateOf(farm, { x: 20, y: 0, w: 50, h: 50 })).toBeUndefined();
  });

  it("have a long name cut between characters", () => {
    expect(shortened("🦣".repeat(16))).toBe("🦣".repeat(16));
    expect(shortened("🦣".repeat(17))).toBe(`${"🦣".repeat(15)}…`);
  });
});

describe("settlements", () => {
  const cell = (x: number, y: number, fields: number) => ({ x, y, fields, counts: [fields] });

  it("gather the cells of a district, and keep their name as they grow", () => {
    const [young] = settlementsOf(7n, [cell(120, 32, 1)]);
    const [grown, far] = settlementsOf(7n, [cell(120, 32, 5), cell(900, 32, 2), cell(119, 31, 50)]);
    expect(grown).toMatchObject({ name: young?.name, fields: 55, at: { x: 119 * 256 + 128, y: 31 * 256 + 128 } });
    expect(far?.fields).toBe(2);
  });

  it("seldom share a name, and have others in another world", () => {
    const names = (seed: bigint) =>
      Array.from(
        { length: 100 },
        (_, nth) => districtOf(seed, { x: (nth % 10) * 4, y: Math.floor(nth / 10) * 4 }).name,
      );
    expect(new Set(names(7n)).size).toBeGreaterThan(94);
    expect(names(7n)).not.toEqual(names(8n));
  });
});

describe("the reach of a building", () => {
  it("ends at the border of its chunk", () => {
    expect(squareAround({ x: 70, y: 70 }, 2)).toEqual({ x: 68, y: 68, w: 5, h: 5 });
    expect(squareAround({ x: 64, y: 127 }, 3)).toEqual({ x: 64, y: 124, w: 4, h: 4 });
  });

  it("is shown for the chosen field's buildings, and for the nearest of each kind that reaches it", () => {
    const built = (x: number, kind: number) => plots("sid", x, 10, 1, 1, { structures: [kind] });
    const fields = chunkOf(built(12, CIRCLE), built(7, CIRCLE), built(10, WINDBREAK));
    expect(aurasAt({ x: 10, y: 10 }, fields, OPEN)).toMatchObject([
      { isHere: false, area: { x: 8, w: 9 } },
      { isHere: true, area: { x: 9, w: 3 } },
    ]);
    expect(aurasAt({ x: 10, y: 15 }, fields, OPEN)).toEqual([]);
  });
});

it("a theme recolours only the terrains that it names, and only with a colour", () => {
  const terrains = [
    { terrain: "snow", colour: "#c1440e" },
    { terrain: "pine", name: "cactus" },
    { terrain: "ice", colour: "url(x)" },
  ];
  const { colours, foreign } = sceneryOf({ theme: { hints: [], terrains } } as Pick<messages.Rules, "theme">);
  expect(colours).toEqual(GROUND.with(1, [193, 68, 14]));
  expect(foreign.slice(1)).toEqual([true, false, true, false, false]);
  expect(sceneryOf(undefined).colours).toEqual(GROUND);
});

it.each(["ice-age", "commons", "thaw"])("everything in the world %s has a drawing", (world) => {
  const file = readFileSync(new URL(`../../maps/worlds/${world}.toml`, import.meta.url), "utf8");
  const names = [...file.matchAll(/^\[\[(?:characters|crops|buildings)\]\].*\nname = "(.+?)"/gm)].map(
    ([, name]) => name,
  );
  expect(names).toContain("windbreak");
  expect([...Object.keys(DRAWN), ...SPECIES.keys()]).toEqual(expect.arrayContaining(names));
});

it("a crop has only the map's drawing, so that its card cannot differ", () => {
  expect([...SPECIES.keys()].filter((crop) => crop in DRAWN)).toEqual([]);
});
