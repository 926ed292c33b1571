import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Standing } from "../src/ended-trades.ts";

const KEY = "icefarm.trades:c1:scrat";
/** What the browser has stored, and how many characters it has room for. */
let stored: Map<string, string>;
let room: number;

beforeEach(() => {
  stored = new Map();
  room = 1_000;
  vi.stubGlobal("localStorage", {
    getItem: (key: string) => stored.get(key) ?? null,
    setItem: (key: string, value: string) => {
      if (value.length > room) throw new Error("QuotaExceededError");
      stored.set(key, value);
    },
  });
});
afterEach(() => {
  vi.unstubAllGlobals();
});

it("a trade that ended while the page was closed is noticed once", () => {
  expect(new Standing().ended("c1", "scrat", ["a", "b"])).toEqual([]);
  expect(new Standing().ended("c1", "scrat", ["b", "c"])).toEqual(["a"]);
  const third = new Standing();
  expect(third.ended("c1", "scrat", ["b", "c"])).toEqual([]);
  expect(third.ended("c1", "scrat", [])).toEqual(["b", "c"]);
  expect(new Standing().ended("c1", "scrat", [])).toEqual([]);
});

it("another player's trades, and those in another world, are others", () => {
  const standing = new Standing();
  standing.ended("c1", "scrat", ["a"]);
  expect(standing.ended("c1", "sid", ["b"])).toEqual([]);
  expect(standing.ended("c2", "scrat", ["c"])).toEqual([]);
  expect(standing.ended("c1", "scrat", [])).toEqual(["a"]);
});

it("a browser that stores nothing notices what ends while the page is open", () => {
  vi.stubGlobal("localStorage", undefined);
  const standing = new Standing();
  expect(standing.ended("c1", "scrat", ["a"])).toEqual([]);
  expect(standing.ended("c1", "scrat", [])).toEqual(["a"]);
});

it("a browser without room repeats no news", () => {
  new Standing().ended("c1", "scrat", ["a"]);
  room = 5;
  expect(new Standing().ended("c1", "scrat", ["b", "c"])).toEqual(["a"]);
  expect(new Standing().ended("c1", "scrat", ["b", "c"])).toEqual([]);
});

it.each(["", "{", "null", "5", '"a"', '{"length":3}', '[null,{"toString":1},["b"]]'])(
  "%s in its place does no harm",
  (odd) => {
    stored.set(KEY, odd);
    // (What has no name that a trade has is told to nobody.)
    expect(new Standing().ended("c1", "scrat", ["a"])).not.toContain("a");
    expect(stored.get(KEY)).toBe('["a"]');
  },
);
