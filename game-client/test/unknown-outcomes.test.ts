import type { Answer, Deed, Game, messages } from "@icefarm/sdk";
import { afterEach, expect, it, vi } from "vitest";
import { owned } from "../packages/sdk/test/fakes.ts";
import { findOut, isUnsure, type Result, tookEffect } from "../src/unknown-outcomes.ts";
import { outcomeOfAll } from "../src/words.ts";

const PLANT: Deed = { do: "plant", crop: "moss" };
const MOSS = { name: "moss", planted_ms: 0, ripe_ms: 100 };
const field = (more: object) =>
  ({ y: 0, owner: "scrat", crop: null, structures: [], ...more }) as unknown as messages.Field;
const unanswered = (x: number, applied = "unknown"): Result => ({
  x,
  y: 0,
  deed: PLANT,
  answer: { outcome: "unavailable", applied } as Answer,
  done: false,
  together: 3,
});

afterEach(() => vi.useRealTimers());

it.each<[Deed, object, object]>([
  [{ do: "claim" }, {}, { owner: "sid" }],
  [PLANT, { crop: MOSS }, {}],
  [{ do: "tend" }, { crop: { ...MOSS, ripe_ms: 70 } }, { crop: MOSS }],
  [{ do: "harvest" }, {}, { crop: MOSS }],
  [{ do: "build", building: "camp" }, { structures: ["camp"] }, {}],
  [{ do: "offer", price: 0n }, { price: 0 }, { price: null }],
  [{ do: "abandon" }, { owner: null }, {}],
])("a field shows whether %o has taken effect", (deed, done, undone) => {
  const before = owned("scrat", { crop: { kind: 0, plantedMs: 0, ripeMs: 100 } });
  expect([done, undone].map((now) => tookEffect(deed, before, field(now), "scrat"))).toEqual([true, false]);
});

it("unknown outcomes are counted once a strong read answers, with one read for each chunk", async () => {
  vi.useFakeTimers();
  const readView = vi.fn().mockRejectedValueOnce(new Error("no quorum"));
  readView.mockResolvedValue({ fields: [field({ x: 0, crop: MOSS }), field({ x: 1 })] });
  const game = { player: "scrat", api: { readView } } as unknown as Game;
  const found = findOut(game, [unanswered(0), unanswered(1), unanswered(64, "no")]);
  await vi.runAllTimersAsync();
  const results = (await found) ?? [];
  expect(readView.mock.calls).toEqual(Array(2).fill([{ x: 0, y: 0, w: 64, h: 64 }, { read: "strong" }]));
  expect(results.some(isUnsure)).toBe(false);
  expect(outcomeOfAll(results, "scrat")).toBe("Done on 1 of 3 fields. That didn’t work. Please try again.");
});

it("the search ends when another player takes the seat", async () => {
  vi.useFakeTimers();
  const game = { player: "scrat", api: { readView: () => Promise.reject(new Error("no quorum")) } };
  const found = findOut(game as unknown as Game, [unanswered(0)]);
  game.player = "sid";
  await vi.runAllTimersAsync();
  expect(await found).toBeUndefined();
});
