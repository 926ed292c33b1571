import type { Game, messages } from "@icefarm/sdk";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Estate } from "../src/estate.ts";

let estate: Estate;
/** Answers the requests for the player's land, or fails them. */
let asked: { readonly settle: (chunks: readonly messages.EstateChunk[]) => void; readonly fail: () => void }[];
let cluster: string;
let wallet: (fields: number) => Promise<unknown>;

/** Whether the land is in view. */
let seen: "now" | "before";

const chunk = (x: number) => [{ x, y: 0, fields: 1 }];
const field = (crop: object | null) => ({ version: 1, owner: "scrat", character: null, crop, structures: [] });

beforeEach(() => {
  vi.useFakeTimers();
  asked = [];
  cluster = "c1";
  const listeners: Record<string, (event: unknown) => void> = {};
  const game = {
    player: "scrat",
    rules: { characters: [], crops: [{ name: "lichen" }], buildings: [] },
    now: () => 100,
    // The page has seen a ripe crop here before.
    land: { fields: () => new Map([[0, field({ kind: 0, plantedMs: 0, ripeMs: 50 })]]) },
    shown: () => ({ seen }),
    get cluster() {
      return cluster;
    },
    on: (event: string, listener: (event: unknown) => void) => {
      listeners[event] = listener;
    },
    api: {
      land: () => new Promise((settle, fail) => asked.push({ settle, fail: () => fail(new Error("gone")) })),
      // It was harvested since.
      view: () => Promise.resolve([{ x: 64, y: 0, ...field(null), price: null }]),
    },
  };
  estate = new Estate(game as unknown as Game, () => {});
  wallet = (fields) => {
    listeners["wallet"]?.({ name: "scrat", fields });
    return vi.runAllTimersAsync();
  };
});
afterEach(() => {
  vi.useRealTimers();
});

it("the list of land is requested again if that has failed, and in another world", async () => {
  await wallet(1);
  asked[0]?.fail();
  await wallet(1);
  await wallet(1);
  expect(asked).toHaveLength(2);
  asked[1]?.settle(chunk(64));
  await wallet(1);
  expect([asked.length, estate.chunks]).toEqual([2, chunk(64)]);
  cluster = "c2";
  await wallet(1);
  expect(asked).toHaveLength(3);
});

it("the list of land is the latest, whichever answer comes first", async () => {
  await wallet(1);
  await wallet(2);
  asked[1]?.settle(chunk(128));
  await wallet(2);
  asked[0]?.settle(chunk(64));
  await wallet(2);
  expect(estate.chunks).toEqual(chunk(128));
});

it.each([
  ["in view", "now", true],
  ["out of view, where it may have changed", "before", false],
] as const)("the field to visit is looked up on land %s", async (_, sight, hasCrop) => {
  seen = sight;
  expect((await estate.fieldIn({ x: 64, y: 0 }))?.state.crop !== null).toBe(hasCrop);
});
