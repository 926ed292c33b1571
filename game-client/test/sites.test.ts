import { type Game, type SiteQuery, TERRAINS } from "@icefarm/sdk";
import { afterEach, expect, it, vi } from "vitest";
import type { Farm } from "../src/harvest.ts";
import type { At } from "../src/map/marks.ts";
import { Sites } from "../src/sites.ts";
import { says } from "../src/ui/land-words.ts";
import { whereIs } from "../src/where.ts";
import { chunkOf, OPEN, plots } from "./land.ts";

const HERE = { x: 0, y: 0 };
afterEach(() => void vi.useRealTimers());

/** A player with a square of fields in the first chunk, where pine begins at x = 20. */
function farmOf(side: number) {
  const game = {
    player: "sid",
    rules: OPEN,
    terrain: { at: (x: number) => TERRAINS.indexOf(x < 20 ? "snow" : "pine") },
    land: { field: (x: number, y: number) => (x < side && y < side ? { owner: "sid" } : undefined) },
    on: () => {},
    located: async () => {},
    sites: vi.fn(async ({ near }: SiteQuery) => [{ x: (near?.x ?? 0) + 30, y: 0, region: "VA" }]),
    home: vi.fn(async () => ({ region: "VA", rtt_ms: 200 })),
  };
  const chunk = { corner: HERE, fields: chunkOf(plots("sid", 0, 0, side, side)) };
  const holdings = { own: [], chunks: [chunk], of: ({ x }: At) => (x < 64 ? chunk : undefined) };
  const farm = { game, holdings, say: vi.fn() } as unknown as Farm;
  return { game, farm, sites: new Sites(game as unknown as Game) };
}

it("a stranger does not ask for the room that is kept for an owner's friends", async () => {
  const { game, sites } = farmOf(3);
  await sites.find({ near: { x: 1, y: 1 } });
  expect(game.sites.mock.calls[0]?.[0]).toEqual({ near: { x: 3, y: 1 } });
});

it("a home is read once for a chunk, and again only after the player has acted", async () => {
  vi.useFakeTimers();
  const { game, sites } = farmOf(1);
  sites.farHome(HERE);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(sites.farHome({ x: 63, y: 63 })).toEqual({ region: "VA", rttMs: 200, hasNearer: true });
  expect(game.home).toHaveBeenCalledTimes(1);

  await sites.find();
  expect(sites.farHome(HERE)?.hasNearer).toBe(false);

  sites.expire();
  sites.farHome(HERE);
  expect(game.home).toHaveBeenCalledTimes(2);
});

it("'Show me where' stays in the player's chunk until its allowance is used up", async () => {
  const [small, full] = [farmOf(1), farmOf(8)];
  expect(await whereIs(small.farm, small.sites, HERE, ["pine"])).toEqual({ x: 20, y: 0 });
  expect((await whereIs(full.farm, full.sites, HERE, ["pine"]))?.x).toBeGreaterThan(64);
});

it("a failed request is not reported as a lack of land", async () => {
  const { game, farm, sites } = farmOf(1);
  game.sites.mockRejectedValue(new Error("unreachable"));
  expect(await whereIs(farm, sites, HERE, ["ice"])).toBeUndefined();
  expect(farm.say).toHaveBeenCalledWith(says.noSite, true);
});

it("a home from before a sleep is read again", () => {
  vi.useFakeTimers();
  const { game, sites } = farmOf(1);
  sites.farHome(HERE);
  vi.setSystemTime(Date.now() + 720_000);

  sites.expire();
  sites.farHome(HERE);
  expect(game.home).toHaveBeenCalledTimes(2);
});
