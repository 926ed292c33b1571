import { bannerOf } from "@icefarm/sdk";
import { expect, it } from "vitest";
import { assignBanners, shownBanner } from "../src/map/owners.ts";
import { ownerColour } from "../src/map/palette.ts";
import { chunkOf, plots } from "./land.ts";

/** Names that all have the same banner. Each test takes its own, because the page remembers them. */
const ALIKE = Array.from({ length: 400 }, (_, nth) => `p${nth}`).filter((name) => bannerOf(name) === 5);

/** Farms of 5 × 5 fields, four to a row. */
function settle(bx: number, names: readonly string[]): boolean {
  const farms = names.map((name, nth) => plots(name, (nth % 4) * 6, Math.floor(nth / 4) * 6, 5, 5));
  return assignBanners({ level: 0, bx, by: 1 }, chunkOf(...farms));
}

it("sixteen neighbours have sixteen colours, and keep them when more arrive", () => {
  const names = ALIKE.splice(0, 24);
  const colours = (count: number) => names.slice(0, count).map((name) => ownerColour(name, undefined));
  settle(10, names.slice(0, 16));
  const first = colours(16);
  expect(new Set(first).size).toBe(16);

  expect(settle(10, names)).toBe(false);
  const all = colours(24);
  expect(all.slice(0, 16)).toEqual(first);
  expect(all.filter((colour, nth) => colour === all[nth + 1] || colour === all[nth + 4])).toEqual([]);
});

it("a player without neighbours has the banner that distant views show", () => {
  const names = ALIKE.splice(0, 1);
  settle(20, names);
  expect(names.map(shownBanner)).toEqual([5]);
});

it("the map is told if a banner that it may have painted changes", () => {
  const names = ALIKE.splice(0, 2);
  for (const name of names) shownBanner(name);
  expect(settle(30, names)).toBe(true);
});
