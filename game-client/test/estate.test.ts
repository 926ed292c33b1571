import type { Game } from "@icefarm/sdk";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Estate } from "../src/estate.ts";

let estate: Estate;
let me: object | undefined;
let listeners: Record<string, (event?: unknown) => void>;

/** Whether the land is in view. */
let seen: "now" | "before";

const chunk = (x: number) => [{ x, y: 0, fields: 1 }];
const field = (crop: object | null) => ({ version: 1, owner: "scrat", character: null, crop, structures: [] });

beforeEach(() => {
  vi.useFakeTimers();
  [me, listeners, seen] = [undefined, {}, "now"];
  const game = {
    player: "scrat",
    rules: { characters: [], crops: [{ name: "lichen" }], buildings: [] },
    now: () => 100,
    // The page has seen a ripe crop here before.
    land: { fields: () => new Map([[0, field({ kind: 0, plantedMs: 0, ripeMs: 50 })]]) },
    shown: () => ({ seen }),
    get me() {
      return me;
    },
    on: (event: string, listener: (event: unknown) => void) => {
      const earlier = listeners[event];
      listeners[event] = (value) => {
        earlier?.(value);
        listener(value);
      };
      return () => {};
    },
    api: {
      // It was harvested since.
      view: () => Promise.resolve([{ x: 64, y: 0, ...field(null), price: null }]),
    },
  };
  estate = new Estate(game as unknown as Game, () => {});
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

/** Pushes a list with one field in each of these columns of chunks. */
function push(columns: number[], fields = columns.length): void {
  me = { player: { fields }, chunks: columns.map((cx) => [cx, 0]), chunk_fields: columns.map(() => 1) };
  listeners["me"]?.();
}

function claim(): void {
  listeners["settled"]?.({ x: 64, y: 0, done: true });
  vi.advanceTimersByTime(0);
}

it("a claim in view counts at once, and only once when the list catches up", () => {
  push([]);
  claim();
  expect([estate.fields, estate.chunks]).toEqual([1, chunk(64)]);
  for (const columns of [[], [1]]) {
    push(columns);
    expect([estate.fields, estate.chunks]).toEqual([1, chunk(64)]);
  }

  seen = "before";
  push([2]);
  expect(estate.chunks).toEqual(chunk(128));
});

it("a list that is cut off keeps its total", () => {
  push([2], 9_000);
  claim();
  expect(estate.fields).toBe(9_000);
});

it("another player does not inherit the list", () => {
  push([2]);
  me = undefined;
  listeners["welcome"]?.();
  expect([estate.fields, estate.chunks]).toEqual([undefined, []]);
});

it("the wait for the list ends when it comes, or after ten seconds", async () => {
  const ended = vi.fn();
  void estate.known().then(ended);
  await vi.advanceTimersByTimeAsync(9_999);
  expect(ended).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);

  push([]);
  me = undefined;
  void estate.known().then(ended);
  push([]);
  await vi.advanceTimersByTimeAsync(0);
  expect(ended).toHaveBeenCalledTimes(2);
});

it("the land of the last visit stands in until the list comes", async () => {
  vi.stubGlobal("localStorage", { getItem: () => JSON.stringify({ atMs: 0, chunks: [{ x: 128, y: 0, own: [[0]] }] }) });
  void estate.known();
  await vi.advanceTimersByTimeAsync(2_000);
  expect([estate.isOverdue, estate.chunks]).toEqual([true, chunk(128)]);

  claim();
  seen = "before";
  listeners["welcome"]?.();
  expect(estate.fields).toBe(2);

  push([1]);
  expect([estate.isOverdue, estate.chunks]).toEqual([false, chunk(64)]);
});

it.each([
  ["in view", "now", true],
  ["out of view, where it may have changed", "before", false],
] as const)("the field to visit is looked up on land %s", async (_, sight, hasCrop) => {
  seen = sight;
  expect((await estate.fieldIn({ x: 64, y: 0 }))?.state.crop !== null).toBe(hasCrop);
});
