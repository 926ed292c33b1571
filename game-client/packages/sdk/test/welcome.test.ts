/** What a game takes from a welcome: the cluster's time, and which world it is in. */

import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Game } from "../src/game.ts";
import { type FakeSocket, opener } from "./fakes.ts";

const PUSHES = { features: ["follows"] };

let sockets: FakeSocket[];
let game: Game;

function last(): FakeSocket {
  const socket = sockets.at(-1);
  if (!socket) throw new Error("no socket was opened");
  return socket;
}

beforeEach(() => {
  vi.useFakeTimers();
  const fake = opener();
  sockets = fake.sockets;
  game = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open: fake.open });
  game.start("token");
});

afterEach(() => {
  game.close();
  vi.useRealTimers();
});

it.each([
  ["keeps a clock that is right", 0, 0],
  ["corrects a clock that is behind", 60_000, 57_000],
  ["corrects a clock that is ahead", -60_000, -63_000],
])("a welcome that is read late %s", (_, aheadMs, estimateMs) => {
  const timeMs = Date.now() + aheadMs;
  vi.advanceTimersByTime(3_000);
  last().welcomes({ ...PUSHES, time_ms: BigInt(timeMs) });
  expect(game.now() - Date.now()).toBe(estimateMs);
});

it.each([
  [100, 59_900],
  [1_000, 60_000],
])("only a prompt pong sets the clock back: %i ms", (delayMs, estimateMs) => {
  const time = { time_ms: BigInt(Date.now() + 60_000) };
  last().welcomes({ ...PUSHES, ...time });
  vi.advanceTimersByTime(delayMs);
  last().says({ type: "pong", id: last().of("ping")[0]?.["id"], ...time });
  expect(game.now() - Date.now()).toBe(estimateMs);
});

it("a restored world gets a second hello, without the slots of the old one", async () => {
  const welcomes: string[] = [];
  game.on("welcome", ({ cluster }) => welcomes.push(cluster));
  last().welcomes(PUSHES);
  game.look(0, { x: 0, y: 0, w: 8, h: 8 });

  const given = game.give(5, 6, { do: "tend" });
  const result = { outcome: "rejected", reason: "ripe", receipt: { shard: 1, slot: 9 } };
  last().says({ ...last().of("command")[0], type: "answer", result });
  await given;

  last().dies();
  await vi.advanceTimersByTimeAsync(1_000);
  last().welcomes({ ...PUSHES, cluster: "c2" });
  last().welcomes({ ...PUSHES, cluster: "c2" });

  expect(sockets.map((socket) => socket.of("hello")[0]?.["seen"])).toEqual([[], [expect.anything()], []]);
  expect(last().of("look")).toHaveLength(1);
  expect(welcomes).toEqual(["c1", "c2"]);
});
