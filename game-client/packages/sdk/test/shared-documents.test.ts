/** Shared documents on the WebSocket. */

import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Game, SharedDocuments } from "../src/index.ts";
import { type FakeSocket, opener, overloaded, rules } from "./fakes.ts";

const WELCOME = { features: ["follows", "shared"], rules: { ...rules, collections: [{ name: "chest", on: "key" }] } };

let sockets: FakeSocket[];
let game: Game;
let shared: SharedDocuments;
let values: unknown[];
let refusals: string[];

const last = () => sockets.at(-1) as FakeSocket;
const push = (key: string, version: number, value: string | null) =>
  last().says({ type: "document", collection: "chest", key, version: BigInt(version), value });
const refuse = (problem: object) => last().says({ type: "problem", id: last().of("follow")[0]?.["id"], problem });

/** The keys in each `follow` that this socket has got after some more time. */
function asked(afterMs = 0): string[] {
  vi.advanceTimersByTime(afterMs);
  const lists = last().of("follow");
  return lists.map(({ documents }) => (documents as string[][]).map(([, key]) => key).join());
}

function reconnect(welcome: object = {}): void {
  game.start("secret");
  last().welcomes({ ...WELCOME, ...welcome });
}

beforeEach(() => {
  vi.useFakeTimers();
  const fake = opener();
  sockets = fake.sockets;
  game = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open: fake.open });
  values = [];
  refusals = [];

  shared = new SharedDocuments(game);
  shared.on("change", ({ value }) => values.push(value));
  shared.on("refused", ({ collection, key, error }) => refusals.push(`${collection} ${key} ${error.kind}`));
  shared.follow("elks", "chest");
  reconnect();
  expect(asked()).toEqual(["elks"]);
  push("elks", 5, "5");
});
afterEach(() => {
  game.close();
  vi.useRealTimers();
});

it("a value is parsed once and exactly, and goes when the player may no longer read it", () => {
  push("elks", 6, '"7"');
  push("elks", 7, "76561198012345679");
  push("owls", 8, "8");
  push("elks", 0, null);

  expect(values).toEqual([5, "7", 76561198012345679n, null]);
  expect(shared.at("elks", "chest")).toEqual({ collection: "chest", key: "elks", value: null, version: 0 });
});

it("after a reconnect a document is followed again, and neither repeats nor goes back", () => {
  reconnect();
  expect(asked()).toEqual(["elks"]);
  for (const version of [4, 5, 6]) push("elks", version, String(version));
  expect(values).toEqual([5, 6]);
});

it.each([{ cluster: "c2" }, { player: "sid" }])("a welcome with %o drops the values and versions", (welcome) => {
  reconnect(welcome);
  push("elks", 1, "1");
  expect(values).toEqual([5, null, 1]);
});

it("a document that is followed anew is first dropped at the gateway, so that it is pushed again", () => {
  shared.unfollow("elks", "chest");
  shared.follow("elks", "chest");
  expect(shared.at("elks", "chest")).toBeUndefined();
  expect(asked()).toEqual(["elks", "", "elks"]);
});

it.each([429, 503])("status %i is retried after the gateway's pause", (status) => {
  shared.follow("owls", "chest");
  expect(asked()).toHaveLength(2);
  refuse({ ...overloaded, status, retry_after_ms: 1_000 });

  expect(asked(999)).toHaveLength(2);
  expect(asked(501).slice(2)).toEqual(["elks", "elks,owls"]);
  expect(refusals).toEqual([]);
});

it("a lasting refusal is reported, and spares the other documents", () => {
  shared.follow("bats", "chset");
  shared.follow("owls", "chest");
  expect(asked().at(-1)).toBe("elks,owls");
  refuse({ type: "urn:icefarm:problem:too-large", title: "", status: 413 });

  expect(asked(2_000)).toHaveLength(2);
  expect(refusals).toEqual(["chset bats unknown-entry", "chest owls too-large"]);
});

it("an older gateway is not asked, but the next one is", () => {
  reconnect({ features: ["follows"] });
  expect(asked()).toEqual([]);
  expect(refusals).toEqual(["chest elks unsupported"]);

  reconnect();
  expect(asked()).toEqual(["elks"]);
});

it("an invalid key, a 17th document and a second follower throw", () => {
  expect(() => shared.follow("~elks", "chest")).toThrow(RangeError);
  for (let nth = 2; nth <= 16; nth += 1) shared.follow(String(nth), "chest");
  expect(() => shared.follow("17", "chest")).toThrow(RangeError);
  expect(() => new SharedDocuments(game)).toThrow("already");
});

it("a closed game leaves no timer", () => {
  refuse(overloaded);
  game.close();
  shared.unfollow("elks", "chest");
  expect(vi.getTimerCount()).toBe(0);
});
