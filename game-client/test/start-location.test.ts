import { BANNERS, type BlockAt, bannerOf, cellSide, type Game, GRID, offsetOf, Room } from "@icefarm/sdk";
import { describe, expect, it } from "vitest";
import type { At } from "../src/map/marks.ts";
import { campSiteNear, livingLand, nearestFree } from "../src/start-location.ts";
import { CAMP, COMMONS, chunkOf, OPEN, type Plot, plots } from "./land.ts";

const DAY_MS = 86_400_000;
const NOW = 100 * DAY_MS;
const [SNOW, PINE, LAKE] = [1, 3, 4];
const MIDDLE = { x: GRID / 2, y: GRID / 2 };

const sown = (agoMs = 0) => ({ crop: { kind: 0, plantedMs: NOW - agoMs, ripeMs: NOW } });
const camp = (owner: string, x: number, y: number) => plots(owner, x, y, 1, 1, { structures: [CAMP] });
const apart = (one: At | undefined, { x, y }: At) =>
  one ? Math.max(Math.abs(one.x - x), Math.abs(one.y - y)) : Number.NaN;

/** A game in a world with this land. */
function world(land: readonly Plot[], rules = OPEN, at = (_x: number, _y: number) => SNOW): Game {
  const within = ({ level, bx, by }: BlockAt) =>
    land.filter(
      ({ x, y }) => Math.floor(x / cellSide(level) / 64) === bx && Math.floor(y / cellSide(level) / 64) === by,
    );
  const glimpse = async (block: BlockAt) => {
    const tiles = new Map<number, number[]>();
    for (const { x, y, owner } of within(block)) {
      const offset = offsetOf(Math.floor(x / cellSide(block.level)), Math.floor(y / cellSide(block.level)));
      const [counts, banner] = [tiles.get(offset) ?? Array(BANNERS).fill(0), bannerOf(owner ?? "")];
      tiles.set(offset, counts.with(banner, counts[banner] + 1));
    }
    return tiles;
  };
  const fields = (bx: number, by: number) => chunkOf(within({ level: 0, bx, by }));
  const game = { rules, terrain: { at }, player: "new", now: () => NOW, glimpse, tiles: glimpse, land: { fields } };
  return { ...game, shown: () => ({ seen: "never" }) } as unknown as Game;
}

/** 64 freshly sown fields in each of 100 chunks. */
const SCRIPT = Array.from({ length: 100 }, (_, nth) =>
  plots("script", 640_000 + (nth % 10) * 64, 640_000 + Math.floor(nth / 10) * 64, 8, 8, sown()),
).flat();
const HOME = { x: 30_940, y: 8_160 };
const SID = plots("sid", HOME.x, HOME.y, 2, 2, sown(600_000));

describe("a newcomer begins", () => {
  it("beside a single player rather than beside a script, with nine by nine free fields", async () => {
    const start = await livingLand(world([...SCRIPT, ...SID]));
    expect(Math.min(...SID.map((field) => apart(start, field)))).toBe(5);
  });

  it("in the middle of the world if only a script has land, or nobody", async () => {
    expect(await livingLand(world(SCRIPT))).toEqual(MIDDLE);
    expect(await livingLand(world([]))).toEqual(MIDDLE);
  });

  it("beside a player who plants rather than among many names that never did, or did long ago", async () => {
    const names = (x: number, more = {}) =>
      Array.from({ length: 40 }, (_, nth) => plots(`name-${nth}`, x, 640_000 + nth, 30, 1, more)).flat();
    const start = await livingLand(world([...names(640_000), ...names(320_000, sown(30 * DAY_MS)), ...SID]));
    expect(apart(start, HOME)).toBeLessThan(10);
  });

  it("on land, however far the shore is", async () => {
    const { x } = await livingLand(world([], OPEN, (x) => (x < 600_000 ? LAKE : SNOW)));
    expect(x - 4).toBeGreaterThanOrEqual(600_000);
  });

  it("where a camp is possible: in the next chunk if this one has all that it may", async () => {
    const camps = Array.from({ length: 16 }, (_, nth) =>
      camp(`name-${nth}`, 30_920 + (nth % 4) * 7, 8_140 + Math.floor(nth / 4) * 7),
    );
    for (const count of [3, 16]) {
      const game = world(camps.slice(0, count).flat(), COMMONS);
      for (const start of [await livingLand(game), campSiteNear(game, { x: 30_920, y: 8_140 })]) {
        const { x, y } = start ?? MIDDLE;
        const room = new Room(game.land.fields(x >> 6, y >> 6) ?? new Map(), "new", COMMONS);
        expect(room.toFound(offsetOf(x, y))).toBeUndefined();
        expect(apart(start, HOME)).toBeLessThan(64);
        expect(x >> 6 === 483 && y >> 6 === 127).toBe(count < 16);
      }
    }
  });
});

describe("the nearest free field of a terrain", () => {
  const forest = (x: number) => (x >= 31_000 ? PINE : SNOW);

  it("is not in another player's farm", async () => {
    const farm = plots("sid", 31_000, HOME.y - 4, 8, 8);
    const found = await nearestFree(world(farm, OPEN, forest), HOME, PINE);
    expect(found?.x).toBeGreaterThanOrEqual(31_000);
    expect(apart(found, HOME)).toBeLessThan(70);
    expect(Math.min(...farm.map((field) => apart(found, field)))).toBeGreaterThan(1);
  });

  it("is none in a world without that terrain", async () => {
    expect(await nearestFree(world([]), HOME, PINE)).toBeUndefined();
  });
});
