import { BANNERS, type BlockAt, bannerOf, cellSide, type Game, offsetOf, Room, type SiteQuery } from "@icefarm/sdk";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { freeNear } from "../src/free-field.ts";
import type { At } from "../src/map/marks.ts";
import { Sites } from "../src/sites.ts";
import { startLocation } from "../src/start-location.ts";
import { CAMP, COMMONS, chunkOf, OPEN, type Plot, plots } from "./land.ts";

const DAY_MS = 86_400_000;
const NOW = 100 * DAY_MS;
const SNOW = 1;
const TOWN = { x: 100, y: 100 };

const sown = (agoMs = 0) => ({ crop: { kind: 0, plantedMs: NOW - agoMs, ripeMs: NOW } });
const camp = (owner: string, x: number, y: number) => plots(owner, x, y, 1, 1, { structures: [CAMP] });
const apart = (one: At | undefined, { x, y }: At) =>
  one ? Math.max(Math.abs(one.x - x), Math.abs(one.y - y)) : Number.NaN;

/** A game in a world with this land. */
function world(land: readonly Plot[], rules = OPEN): Game {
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
  const game = {
    rules,
    terrain: { at: () => SNOW },
    player: "new",
    now: () => NOW,
    glimpse,
    tiles: glimpse,
    land: { fields },
  };
  const shown = (x: number, y: number) => ({ seen: "before", state: land.find((at) => at.x === x && at.y === y) });
  const room = (x: number, y: number) => new Room(fields(x >> 6, y >> 6), "new", rules);
  return { ...game, shown, room } as unknown as Game;
}

/** 64 freshly sown fields in each of 100 chunks. */
const SCRIPT = Array.from({ length: 100 }, (_, nth) =>
  plots("script", 640_000 + (nth % 10) * 64, 640_000 + Math.floor(nth / 10) * 64, 8, 8, sown()),
).flat();
const HOME = { x: 30_940, y: 8_160 };
const SID = plots("sid", HOME.x, HOME.y, 2, 2, sown(600_000));

/** A gateway that suggests `TOWN`, or else the field five to the west of `near`. */
const gateway = (neighbours = 0) => ({
  find: async ({ near }: SiteQuery = {}) => [
    { ...(near ? { x: near.x - 5, y: near.y } : TOWN), region: "here", terrain: "snow", neighbours },
  ],
});

describe("a newcomer begins", () => {
  it("at the best site if it has neighbours", async () => {
    expect(await startLocation(world(SID), gateway(1))).toEqual({ ...TOWN, isSite: true });
  });

  it("at a site beside a single player rather than alone, or beside a script", async () => {
    expect(apart(await startLocation(world([...SCRIPT, ...SID]), gateway()), HOME)).toBe(5);
  });

  it("at the empty site if only a script has land, or nobody", async () => {
    for (const land of [SCRIPT, []]) expect(await startLocation(world(land), gateway())).toMatchObject(TOWN);
  });

  it("beside a player who plants rather than among many names that never did, or did long ago", async () => {
    const names = (x: number, more = {}) =>
      Array.from({ length: 40 }, (_, nth) => plots(`name-${nth}`, x, 640_000 + nth, 30, 1, more)).flat();
    const start = await startLocation(
      world([...names(640_000), ...names(320_000, sown(30 * DAY_MS)), ...SID]),
      gateway(),
    );
    expect(apart(start, HOME)).toBeLessThan(10);
  });

  it("beside other players if the gateway gives no sites", async () => {
    expect(await startLocation(world(SID), { find: async () => undefined })).toEqual({ ...HOME, isSite: false });
  });

  it("after three seconds if the overview does not answer", async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const start = startLocation(Object.assign(world(SID), { tiles: () => new Promise(() => {}) }), gateway());
    await vi.advanceTimersByTimeAsync(3_000);
    expect(await start).toMatchObject(TOWN);
  });

  it("where a camp is possible: in the next chunk if this one has all that it may", () => {
    const camps = Array.from({ length: 16 }, (_, nth) =>
      camp(`name-${nth}`, 30_920 + (nth % 4) * 7, 8_140 + Math.floor(nth / 4) * 7),
    );
    for (const count of [3, 16]) {
      const game = world(camps.slice(0, count).flat(), COMMONS);
      const { x, y } = freeNear(game, { x: 30_927, y: 8_140 }) ?? TOWN;
      expect(game.room(x, y)?.toFound(offsetOf(x, y))).toBeUndefined();
      expect(apart({ x, y }, HOME)).toBeLessThan(64);
      expect(x >> 6 === 483 && y >> 6 === 127).toBe(count < 16);
    }
  });
});

it("a stranger asks beside a farm that is not in view, and so leaves the room for its friends", async () => {
  const game = world(SID);
  const sites = vi.fn(gateway().find);
  Object.assign(game, { sites, on: () => {}, located: async () => {}, land: { ...game.land, field: () => undefined } });
  await startLocation(game, new Sites(game));
  expect(sites.mock.lastCall?.[0]?.near).toEqual({ x: HOME.x - 1, y: HOME.y });
});
