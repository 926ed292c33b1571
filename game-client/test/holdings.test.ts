import { type Game, type messages, steadyNow } from "@icefarm/sdk";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Holdings } from "../src/holdings.ts";

let listed: messages.EstateChunk[];
let holdings: Holdings;
let isOverloaded: boolean;
let read: number[];

/** Runs a round every second; returns `x` of the chunks that were read. */
async function rounds(seconds: number, usedAt = 0): Promise<number[]> {
  read = [];
  for (let nth = 0; nth < seconds; nth += 1) {
    vi.advanceTimersByTime(1_000);
    await holdings.round(usedAt);
  }
  return read;
}

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ["performance", "Date"] });
  isOverloaded = false;
  listed = Array.from({ length: 20 }, (_, nth) => ({ x: nth * 64, y: 0, fields: 1 }));
  const view = async ({ x }: { x: number }) => {
    read.push(x);
    if (isOverloaded) throw new Error("overloaded");
    return [{ x, y: 0, version: 1, owner: "scrat", character: null, crop: null, structures: [], price: null }];
  };
  const rules = { characters: [], crops: [], buildings: [] };
  const game = { player: "scrat", rules, on: () => {}, land: { fields: () => undefined }, api: { view } };
  holdings = new Holdings(game as unknown as Game, () => listed);
  expect(await rounds(3)).toHaveLength(20);
});
afterEach(() => {
  vi.useRealTimers();
});

it("an idle page reads one chunk in two minutes, and the others when the player is back", async () => {
  expect(await rounds(360)).toEqual([0, 64, 128]);
  expect(await rounds(10, steadyNow())).toHaveLength(19);
});

it("a chunk that has changed is read once, also if the list disagrees with it", async () => {
  listed[1] = { x: 64, y: 0, fields: 2 };
  holdings.invalidate({ x: 130, y: 5 });
  expect(await rounds(60)).toEqual([64, 128]);
});

it("a read that fails is repeated ever more rarely", async () => {
  isOverloaded = true;
  listed[1] = { x: 64, y: 0, fields: 2 };
  expect(await rounds(60)).toEqual([64, 64, 64]);
});

it("all chunks are read again when the player is back after a sleep", async () => {
  vi.setSystemTime(Date.now() + 720_000);
  expect(await rounds(10, steadyNow())).toHaveLength(20);
});
