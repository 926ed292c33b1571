import type { messages } from "@icefarm/sdk";
import { expect, it } from "vitest";
import { hottestCell, hottestNear, MINUTE_MS, merged, minutesToAsk, peakChunks } from "../src/console/heat/hour.ts";
import { roundSteps, spotsIn, viewOf, WORLD } from "../src/console/heat/spots.ts";

function chunk(x: number, y: number, writes_per_s = 1): messages.HotChunk {
  return { x, y, bucket: 0, shard: 0, writes_per_s, player: null };
}

function minute(nth: number, ranges: number[], chunks: messages.HotChunk[] = []): messages.HeatMinute {
  return { time_ms: nth * MINUTE_MS, ranges, chunks, players: [], keys: [] };
}

function heatAt(nth: number, ...minutes: messages.HeatMinute[]): messages.Heat {
  const quiet = { shards: [], chunks: [], players: [], keys: [], missing: [] };
  return { ...quiet, minutes, buckets_per_range: 256, time_ms: nth * MINUTE_MS + 5, has_names: false };
}

it("an update replaces the partial minute, and drops what has left the hour", () => {
  const known = heatAt(100, minute(41, [1]), minute(42, [2]), minute(100, [3]));
  const fresh = heatAt(101, minute(100, [4]), minute(101, [5]));
  expect(merged(known, fresh).minutes).toEqual([minute(42, [2]), minute(100, [4]), minute(101, [5])]);
});

it("after a gap, all the minutes in it are asked for", () => {
  expect([10_000, 5.5 * MINUTE_MS, Infinity].map(minutesToAsk)).toEqual([2, 7, 60]);
});

it("a click beside a hot range selects it, and one in the cold stays where it is", () => {
  const heat = heatAt(100, minute(99, [0, 1, 9, 0, 0, 0, 0, 0]), minute(100, [3]));
  const at = (range: number) => ({ timeMs: 99 * MINUTE_MS, range });
  expect(hottestNear(heat, at(0), 2)).toEqual(at(2));
  expect(hottestNear(heat, at(6), 2)).toEqual(at(6));
  expect(hottestCell(heat)).toEqual(at(2));
  expect(hottestCell(heatAt(100))).toBeUndefined();
});

it("a chunk is on the map once, at its peak", () => {
  const heat = heatAt(100, minute(99, [], [chunk(0, 0, 7), chunk(64, 0, 2)]), minute(100, [], [chunk(64, 0, 9)]));
  expect(peakChunks(heat)).toEqual([chunk(64, 0, 9), chunk(0, 0, 7)]);
});

it("chunks that are close share a spot, until the view is fitted to them", () => {
  const near = [chunk(30_976, 8_128), chunk(31_040, 8_128)];
  const all = [...near, chunk(900_032, 700_032)];
  expect(spotsIn(viewOf(all), all).map((spot) => spot.length)).toEqual([2, 1]);
  expect(spotsIn(viewOf(near), all)).toEqual(near.map((one) => [one]));
});

it("the view stays within the world, and has the chunks in its corners", () => {
  const corners = [chunk(0, 0), chunk(999_936, 999_936)];
  expect(viewOf(corners)).toEqual(WORLD);
  for (const corner of corners) expect(spotsIn(viewOf([corner]), corners)).toEqual([[corner]]);
});

it("an axis has round coordinates", () => {
  expect(roundSteps(0, 1_000_000)).toEqual([0, 200_000, 400_000, 600_000, 800_000]);
  expect(roundSteps(30_650, 768)).toEqual([30_800, 31_000, 31_200, 31_400]);
});
