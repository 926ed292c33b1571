/** Documents on the WebSocket. */

import { encode } from "@msgpack/msgpack";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { decodeMessage, type FieldDocument, FieldDocuments, Game } from "../src/index.ts";
import { type FakeSocket, opener } from "./fakes.ts";

const FEATURES = { features: ["follows", "documents"] };
const VERSION = 1_798_000_000_000n;

let sockets: FakeSocket[];
let game: Game;

const last = () => sockets.at(-1) as FakeSocket;
const follows = () => last().of("hello")[0]?.["follows"];
/** Pushes the sign of the field 65, 1, or of the same field in another chunk. */
const pushSign = (later: number, text: string | null, bx = 1) =>
  last().says([[5, bx, 0, [[65, "sign", VERSION + BigInt(later), text]]]]);

function follow(): { signs: FieldDocuments; heard: FieldDocument[] } {
  const [signs, heard] = [new FieldDocuments(game), [] as FieldDocument[]];
  signs.on("change", (documents) => heard.push(...documents));
  last().welcomes(FEATURES);
  return { signs, heard };
}

beforeEach(() => {
  vi.useFakeTimers();
  const fake = opener();
  sockets = fake.sockets;
  game = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open: fake.open });
  game.start("secret");
  last().welcomes(FEATURES);
});
afterEach(() => {
  game.close();
  vi.useRealTimers();
});

it("the player's own documents come with `me`, parsed once", () => {
  const state = { type: "me", chunks: [], player: { name: "scrat" }, receipt: { shard: 1, slot: 1 } };
  const documents = { bag: { value: '{"seeds":[1]}', version: VERSION }, motto: { value: '"7"', version: 2 } };
  last().says({ ...state, documents });
  expect(game.me?.documents).toEqual({
    bag: { value: { seeds: [1] }, version: Number(VERSION) },
    motto: { value: "7", version: 2 },
  });

  last().says({ ...state, receipt: { shard: 1, slot: 2 } });
  expect(game.me?.documents).toBeUndefined();
});

it("the documents of events are parsed", () => {
  const page = (value: unknown) => {
    const events = [{ document: { value } }, { document: { version: 1 } }, { type: "claimed" }];
    return { type: "events", id: 1, result: { events } };
  };
  expect(decodeMessage(encode(page("[true]")))).toEqual({ control: page([true]) });
});

describe("the documents of fields", () => {
  it("are asked for by a new hello, which repeats the view and the commands in flight", () => {
    game.look(0, { x: 64, y: 0, w: 8, h: 8 });
    void game.give(65, 1, { do: "claim" });
    const before = last();
    expect(follows()).not.toContain("documents");

    follow();
    expect(before.closed).toBe(true);
    expect(follows()).toEqual(["me", "cheers", "news", "documents"]);
    expect(last().of("look")).toHaveLength(1);
    expect(last().of("command")).toEqual(before.of("command"));
  });

  it("start no game that is closed", () => {
    game.close();
    new FieldDocuments(game);
    expect([sockets.length, game.status.state]).toEqual([1, "closed"]);
  });

  it("never go back, not after a removal either", () => {
    const { signs, heard } = follow();
    pushSign(0, null);
    pushSign(2, '"new"');
    pushSign(1, '"old"');
    pushSign(2, '"new"');
    expect(signs.at(65, 1, "sign")).toEqual({
      x: 65,
      y: 1,
      collection: "sign",
      value: "new",
      version: Number(VERSION) + 2,
    });
    expect(signs.inChunk(127, 63)).toHaveLength(1);

    pushSign(3, null);
    pushSign(2, '"new"');
    expect([signs.at(65, 1, "sign"), signs.inChunk(64, 0)]).toEqual([undefined, []]);
    expect(heard.map(({ value }) => value)).toEqual(["new", null]);
  });

  it("outlast a reconnect, but not their cluster", async () => {
    const { signs, heard } = follow();
    const reconnect = async (cluster: string) => {
      last().dies();
      await vi.advanceTimersByTimeAsync(1_000);
      last().welcomes({ ...FEATURES, cluster });
    };
    pushSign(5, "1");

    await reconnect("c1");
    expect(signs.at(65, 1, "sign")?.value).toBe(1);

    await reconnect("c2");
    pushSign(1, "2");
    expect(heard.map(({ value }) => value)).toEqual([1, null, 2]);
  });

  it("are dropped outside the view when there are many", () => {
    const { signs } = follow();
    game.look(0, { x: 64, y: 0, w: 8, h: 8 });
    last().says({ type: "looking", id: last().of("look")[0]?.["id"], blocks: 1 });
    last().says([[0, 1, 0, true, [1, "n1", 1, "session", 0], [], []]]);

    for (let bx = 1; bx <= 1_025; bx += 1) pushSign(1, "true", bx);
    expect([1, 2, 3].map((bx) => signs.inChunk(bx * 64, 0).length)).toEqual([1, 0, 1]);
  });
});
