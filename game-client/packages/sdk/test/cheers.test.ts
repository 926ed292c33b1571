import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { type CheerCount, CheerCounts, MAX_CHEER_FIELDS } from "../src/cheers.ts";
import { Game } from "../src/game.ts";
import { type FakeSocket, opener } from "./fakes.ts";

const FEATURES = { features: ["cheers", "slas"] };
const VIEW = { x: 0, y: 0, w: 20, h: 10 };
const DECIDED = { durability: "decided", node: "n1", disks: [], shard: 1, slot: 9 };

let sockets: FakeSocket[];
let game: Game;
let changes: CheerCount[];

const last = () => {
  const socket = sockets.at(-1);
  if (!socket) throw new Error("no socket was opened");
  return socket;
};
/** Lets time pass while the gateway answers pings. */
async function pass(ms: number): Promise<void> {
  for (let left = ms; left >= 0; left -= 1_000) {
    for (const { id } of last().of("ping")) last().says({ type: "pong", id, time_ms: Date.now() });
    await vi.advanceTimersByTimeAsync(Math.min(left, 1_000));
  }
}
const idOf = (type: string) => last().of(type).at(-1)?.["id"];
const cheered = (cheers: number) => {
  const result = { outcome: "cheered", field: { x: 5, y: 6, cheers }, receipt: DECIDED };
  last().says({ type: "cheered", id: idOf("cheer"), result });
};
const counted = (...cheers: CheerCount[]) => {
  last().says({ type: "cheers", id: idOf("cheers"), result: { outcome: "ok", cheers, receipts: [] } });
  return pass(0);
};
const refuse = (type: string, status: number) => {
  const problem = { type: "urn:icefarm:problem:refused", title: "", status, retry_after_ms: 700, applied: "no" };
  last().says({ type: "problem", id: idOf(type), problem });
};
const reconnect = async (welcome: Record<string, unknown>) => {
  last().dies();
  await vi.advanceTimersByTimeAsync(300);
  last().welcomes(welcome);
};

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "Date", "performance"] });
  vi.stubGlobal("fetch", () => Promise.reject(new Error("no network")));
  const fake = opener();
  sockets = fake.sockets;
  game = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open: fake.open });
  changes = [];
  game.on("cheers", (counts) => changes.push(...counts));
  game.start("secret");
  last().welcomes(FEATURES);
  game.look(0, VIEW);
});

afterEach(() => {
  game.close();
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

describe("a cheer", () => {
  it("is sent again to the next gateway, and raises the count", async () => {
    const cheer = game.cheer(5, 6);
    await reconnect(FEATURES);
    expect(sockets.map((socket) => socket.of("cheer"))).toMatchObject([[{ x: 5, y: 6 }], [{ x: 5, y: 6 }]]);
    cheered(3);
    expect((await cheer).receipt.durability).toBe("decided");
    expect([game.cheers(5, 6), changes]).toEqual([3, [[5, 6, 3]]]);
  });

  it.each([429, 503])("is repeated when the gateway says so, after status %i", async (status) => {
    const cheer = game.cheer(5, 6);
    refuse("cheer", status);
    await pass(699);
    expect(last().of("cheer")).toHaveLength(1);
    await pass(1);
    expect(last().of("cheer")).toHaveLength(2);
    cheered(1);
    await cheer;
  });

  it("fails at once if it is refused for good, and no view is blamed", async () => {
    const blamed = vi.fn();
    game.on("problem", blamed);
    const cheer = game.cheer(5, 6);
    refuse("cheer", 403);
    await expect(cheer).rejects.toMatchObject({ kind: "refused" });
    expect(blamed).not.toHaveBeenCalled();
  });

  it("has an unknown outcome after 30 s without an answer, and ignores a late one", async () => {
    const failed = expect(game.cheer(5, 6)).rejects.toMatchObject({
      kind: "unanswered",
      problem: { applied: "unknown" },
    });
    await pass(30_000);
    await failed;
    cheered(1);
    expect(changes).toEqual([]);
  });

  it.each([
    ["an older gateway", {}, "unsupported"],
    ["another player", { ...FEATURES, player: "sid" }, "replaced"],
    ["another world", { ...FEATURES, cluster: "c2" }, "replaced"],
  ])("is not sent on to %s", async (_, welcome, kind) => {
    const failed = expect(game.cheer(5, 6)).rejects.toMatchObject({ kind });
    await reconnect(welcome);
    await failed;
    expect(last().of("cheer")).toEqual([]);
  });

  it("needs a field, a player and an open game", async () => {
    await expect(game.cheer(-1, 6)).rejects.toThrow(RangeError);
    const open = game.cheer(5, 6);
    game.close();
    await expect(open).rejects.toMatchObject({ kind: "closed" });
    await expect(game.cheer(5, 6)).rejects.toMatchObject({ kind: "closed" });
    game.start();
    last().welcomes({ ...FEATURES, player: null });
    await expect(game.cheer(5, 6)).rejects.toThrow("nobody plays yet");
  });
});

describe("cheers in view", () => {
  it("are read only on request, at level 0, from a gateway that has them", async () => {
    await pass(4_000);
    game.followCheers();
    game.look(1, VIEW);
    await pass(4_000);
    await reconnect({});
    game.look(0, VIEW);
    await pass(4_000);
    expect(sockets.flatMap((socket) => socket.of("cheers"))).toEqual([]);
    await reconnect(FEATURES);
    await pass(250);
    expect(last().of("cheers")).toMatchObject([VIEW]);
  });

  it("are read when the view has settled, and then every 3 s until that is stopped", async () => {
    game.followCheers();
    // These moves stay within one block, so the land needs no new view.
    for (const x of [1, 2, 3, 3]) {
      game.look(0, { ...VIEW, x });
      await pass(125);
    }
    expect(last().of("cheers")).toMatchObject([{ ...VIEW, x: 3 }]);
    await counted();
    await pass(2_999);
    expect(last().of("cheers")).toHaveLength(1);
    await pass(1);
    refuse("cheers", 503);
    await pass(2_999);
    expect(last().of("cheers")).toHaveLength(2);
    // Overload adds up to a half.
    await pass(1_501);
    expect(last().of("cheers")).toHaveLength(3);
    game.followCheers(false);
    await counted();
    await pass(10_000);
    expect(last().of("cheers")).toHaveLength(3);
  });

  it("have one request in flight at most, also across a reconnect", async () => {
    game.followCheers();
    await pass(250);
    game.look(0, { ...VIEW, x: 100 });
    await reconnect(FEATURES);
    await pass(10_000);
    expect(last().of("cheers")).toMatchObject([VIEW]);
    await counted();
    await pass(250);
    expect(last().of("cheers")).toMatchObject([VIEW, { x: 100 }]);
  });

  it("are read in the middle of a view that is too large", async () => {
    game.look(0, { x: 0, y: 0, w: 512, h: 512 });
    game.followCheers();
    await pass(250);
    expect(last().of("cheers")).toMatchObject([{ x: 128, y: 128, w: 256, h: 256 }]);
    for (const w of [0, 1.5, 6_554]) await expect(game.readCheers({ ...VIEW, w })).rejects.toThrow(RangeError);
  });

  it("never fall within one world, and are dropped with it", async () => {
    game.followCheers();
    await pass(250);
    await counted([5, 6, 3], [7, 6, 1]);
    await reconnect(FEATURES);
    await pass(250);
    await counted([5, 6, 2], [8, 6, 1]);
    expect([5, 7, 8].map((x) => game.cheers(x, 6))).toEqual([3, 1, 1]);
    expect(changes).toHaveLength(3);
    await reconnect({ ...FEATURES, cluster: "c2" });
    expect(game.cheers(5, 6)).toBe(0);
    expect(changes.slice(3).map(([, , count]) => count)).toEqual([0, 0, 0]);
  });
});

it("counts outside the view make room for new ones", () => {
  const counts = new CheerCounts(() => {});
  const row = (y: number) => Array.from({ length: MAX_CHEER_FIELDS }, (_, x): CheerCount => [x, y, 1]);
  for (const y of [0, 1, 2]) counts.learn(row(y), { x: 0, y: 1, w: 10, h: 1 });
  expect([counts.at(0, 0), counts.at(9, 1), counts.at(10, 1), counts.at(10, 2)]).toEqual([0, 1, 0, 1]);
  expect(counts.at(1_000_000, 1), "beyond the edge").toBe(0);
});
