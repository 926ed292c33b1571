import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Game } from "../src/game.ts";
import type { Deed, Player } from "../src/messages.ts";
import { type FakeSocket, opener } from "./fakes.ts";

const OLD = { features: ["cheers", "events"] };
const NEW = { features: [...OLD.features, "follows"] };
const VIEW = { x: 64, y: 0, w: 20, h: 10 };
const FRESH = [[2, 0, []]];
const BUSY = { missing: [], type: "urn:icefarm:problem:overloaded", title: "Busy", status: 503 };

let sockets: FakeSocket[];
let game: Game;
let wallets: Player[];
/** The paths that were requested, and the answers by path. Other paths are overloaded. */
let fetched: string[];
let served: Record<string, object | Promise<object>>;

const last = () => {
  const socket = sockets.at(-1);
  if (!socket) throw new Error("no socket was opened");
  return socket;
};
const receipt = (slot: number, shard = 1) => ({ shard, node: "n1", slot, level: "strong" });
const me = (slot: number, acorns: number, fields = 0) => ({
  player: { name: "scrat", acorns, fields },
  chunks: [],
  chunk_fields: [],
  progress: { level: 1 },
  trades: [],
  receipt: receipt(slot),
});
const push = (state: object) => last().says({ type: "me", ...state });
const wallet = (acorns: number, fields = 0) => ({ player: { name: "scrat", acorns, fields, pending: 0 } });
const count = (path: string) => fetched.filter((one) => one === path).length;

/** Lets time pass while the gateway sends `fresh` frames. */
async function pass(ms: number): Promise<void> {
  for (let left = ms; left >= 0; left -= 1_000) {
    last().says(FRESH);
    await vi.advanceTimersByTimeAsync(Math.min(left, 1_000));
  }
}

async function reconnect(welcome: Record<string, unknown>): Promise<void> {
  last().dies();
  await vi.advanceTimersByTimeAsync(300);
  last().welcomes(welcome);
}

async function done(deed: Deed): Promise<void> {
  const given = game.give(5, 6, deed);
  const field = { x: 5, y: 6, owner: "scrat", character: null, crop: null, structures: [], price: null, version: 1 };
  last().says({ ...last().of("command").at(-1), type: "answer", result: { field, receipt: receipt(1, 2) } });
  await given;
}

/** Holds back the answers for a path; returns the function that gives them. */
function hold(path: string): (answer: object) => void {
  let give = (_: object) => {};
  served[path] = new Promise((settle) => {
    give = settle;
  });
  return give;
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "Date", "performance"] });
  [fetched, served, wallets] = [[], {}, []];
  vi.stubGlobal("fetch", async (url: string) => {
    const path = new URL(url).pathname.replace("/v1/", "");
    fetched.push(path);
    const body = await served[path];
    return { ok: body !== undefined, status: body ? 200 : 503, json: async () => body ?? BUSY };
  });

  const fake = opener();
  sockets = fake.sockets;
  game = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open: fake.open });
  game.on("wallet", (one) => wallets.push(one));
  game.start("secret");
});

afterEach(() => {
  game.close();
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
  vi.useRealTimers();
});

describe("with a gateway that pushes", () => {
  beforeEach(() => {
    last().welcomes(NEW);
    push(me(5, 100));
    wallets = [];
  });

  it("an idle game sends three pings a minute, and `wallet` still comes every five seconds", async () => {
    expect(last().sent[0]).toMatchObject({ follows: ["me", "cheers", "news"] });
    game.look(0, VIEW);
    game.followCheers();
    last().sent.length = 0;
    await pass(60_000);
    expect([...fetched, ...last().sent.map(({ type }) => type)]).toEqual(["ping", "ping", "ping"]);
    expect(wallets).toEqual(Array(12).fill(wallet(100).player));

    game.close();
    expect(vi.getTimerCount()).toBe(0);
  });

  it("`wallet` follows a command that changes nothing in it", async () => {
    await done({ do: "tend" });
    await pass(150);
    expect([wallets, fetched]).toEqual([[wallet(100).player], []]);
  });

  it("`wallet` after a purchase has both the payment and the field, and `me` does not wait", async () => {
    await done({ do: "buy", at_most: 5n });
    push(me(6, 95));
    expect(game.me?.player.acorns).toBe(95);
    await pass(300);
    push(me(7, 95, 1));
    await pass(700);
    expect(wallets).toEqual([wallet(95, 1).player]);
  });

  it("`wallet` comes during an endless run of claims", async () => {
    for (let nth = 0; nth < 14; nth += 1) {
      await done({ do: "claim" });
      await pass(500);
    }
    expect(wallets).toHaveLength(2);
  });

  it("the wallet never goes back, whether a read or a push is late", async () => {
    const answer = hold("me");
    game.refreshWallet();
    await pass(0);
    push(me(7, 120));
    answer(me(6, 110));
    await pass(0);

    served["me"] = me(9, 140);
    await game.refreshMe();
    push(me(8, 130));
    expect(wallets.map(({ acorns }) => acorns)).toEqual([120, 120, 140, 140]);
    expect(fetched).toEqual(["me", "me"]);
  });

  it("a push counts at the same slot, and at a lower slot of another shard or world", async () => {
    push(me(5, 1));
    push({ ...me(2, 2), receipt: receipt(2, 9) });
    await reconnect({ ...NEW, cluster: "c2" });
    expect(game.me).toBeUndefined();
    push({ ...me(1, 3), receipt: receipt(1, 9) });
    expect(wallets.map(({ acorns }) => acorns)).toEqual([1, 2, 3]);
  });

  it("polling resumes at an older gateway", async () => {
    served["players/scrat"] = wallet(101);
    await reconnect(OLD);
    await pass(5_000);
    expect(wallets.map(({ acorns }) => acorns)).toEqual([101, 101]);
  });

  it("cheers are reported once they are followed, and never fall", async () => {
    const heard: unknown[] = [];
    game.on("cheers", (counts) => heard.push(...counts));
    game.look(0, VIEW);
    last().says([[4, 1, 0, [[65, 2]]]]);
    expect(heard).toEqual([]);

    game.followCheers();
    await pass(0);
    for (const cheers of [1, 3]) last().says([[4, 1, 0, [[65, cheers]]]]);
    expect(heard).toEqual([
      [65, 1, 2],
      [65, 1, 3],
    ]);
  });

  it("the cheers of a strong view are polled", async () => {
    game.followCheers();
    game.look(0, VIEW, "strong");
    await pass(250);
    expect(last().of("cheers")).toMatchObject([VIEW]);
  });

  it("tiles and another player's chunks take one request each", async () => {
    served = { "tiles/4/1/2": { rows: [[7, 1, 30]] }, "players/SID/chunks": { name: "sid" } };
    expect(await game.tiles({ level: 4, bx: 1, by: 2 })).toEqual(new Map([[7, [0, 30, 0, 0, 0, 0, 0, 0]]]));
    expect(await game.chunksOf("SID")).toEqual({ name: "sid" });
    expect([fetched, last().of("look")]).toEqual([Object.keys(served), []]);
  });
});

describe("a gateway", () => {
  beforeEach(() => {
    last().welcomes(NEW);
    push(me(5, 100));
  });

  it.each([
    ["a command", () => void game.give(5, 6, { do: "claim" })],
    [
      "a message that does not answer the command",
      () => {
        void game.give(5, 6, { do: "claim" });
        push(me(6, 100));
      },
    ],
    ["a new view", () => game.look(0, VIEW)],
    ["its last `fresh` frame", () => last().says(FRESH)],
  ])("is left if it stays silent for four seconds after %s", async (_, happens) => {
    await vi.advanceTimersByTimeAsync(7_010);
    happens();
    await vi.advanceTimersByTimeAsync(3_900);
    expect(sockets).toHaveLength(1);
    await vi.advanceTimersByTimeAsync(400);
    expect(sockets[0]?.closed).toBe(true);
    await vi.advanceTimersByTimeAsync(500);
    expect(sockets).toHaveLength(2);
  });

  it("that is silent after a command is replaced within 4.5 s, with the latest check and the longest jitter", async () => {
    vi.spyOn(Math, "random").mockReturnValue(0.999);
    await vi.advanceTimersByTimeAsync(7_001);
    void game.give(5, 6, { do: "claim" });
    await vi.advanceTimersByTimeAsync(4_500);
    expect(sockets).toHaveLength(2);
  });

  it("is kept while it answers pings, however long a command takes", async () => {
    void game.give(5, 6, { do: "claim" });
    for (let nth = 0; nth < 10; nth += 1) {
      await vi.advanceTimersByTimeAsync(3_000);
      last().says({ type: "pong", id: last().of("ping").at(-1)?.["id"], time_ms: 0 });
    }
    expect(sockets).toHaveLength(1);
  });

  it("is not pinged more often because its frames come late", async () => {
    last().sent.length = 0;
    for (let nth = 0; nth < 200; nth += 1) {
      last().says(FRESH);
      await vi.advanceTimersByTimeAsync(3_000);
    }
    expect(sockets).toHaveLength(1);
    expect(last().of("ping").length).toBeLessThanOrEqual(31);
  });
});

describe("with a gateway that does not push", () => {
  const land = (x: number) => ({ chunks: [{ x, y: 64, fields: 2 }], next: null });
  beforeEach(() => {
    served = {
      "players/scrat": wallet(100, 2),
      "players/scrat/land": land(128),
      progress: { progress: { level: 3 } },
      trades: { trades: [] },
    };
    last().welcomes(OLD);
  });

  it("a program that does not use `me` reads only the wallet", async () => {
    await pass(10_000);
    expect(fetched).toEqual(Array(3).fill("players/scrat"));
  });

  it("`me` is polled, its land and progress when the wallet changes", async () => {
    game.on("me", () => {});
    await pass(10_000);
    expect(game.me).toEqual({
      ...wallet(100, 2),
      chunks: [[2, 1]],
      chunk_fields: [2],
      progress: { level: 3 },
      trades: [],
    });
    expect(Object.keys(served).map(count)).toEqual([3, 1, 1, 3]);

    served["players/scrat"] = wallet(100, 3);
    await pass(5_000);
    expect(Object.keys(served).map(count)).toEqual([4, 2, 2, 4]);
  });

  it("a part that fails is read again, ever more rarely, and holds up no other", async () => {
    delete served["players/scrat/land"];
    game.on("me", () => {});
    await pass(60_000);
    expect(game.me).toMatchObject({ chunks: [], progress: { level: 3 } });
    expect(count("players/scrat/land")).toBeLessThanOrEqual(4);

    served["players/scrat/land"] = land(0);
    await pass(95_000);
    expect(game.me?.chunks).toEqual([[0, 1]]);
  });

  it("`me` is the latest, whichever answer comes first", async () => {
    const answer = hold("players/scrat/land");
    game.on("me", () => {});
    await pass(0);
    served["players/scrat/land"] = land(192);
    await game.refreshMe();
    answer(land(128));
    await pass(0);
    expect(game.me?.chunks).toEqual([[3, 1]]);
  });

  it("overload slows the polls down, whatever the program does", async () => {
    served = {};
    for (let nth = 0; nth < 60; nth += 1) {
      game.refreshWallet();
      await pass(1_000);
    }
    expect(fetched).toHaveLength(4);
  });

  it("the first push ends all polling, and voids the poll under way", async () => {
    const answer = hold("players/scrat");
    game.look(0, VIEW);
    game.followCheers();
    await pass(0);
    push(me(5, 120));
    answer(wallet(100));
    await pass(30_000);
    expect([fetched, last().of("cheers")]).toEqual([["players/scrat"], []]);
    expect(new Set(wallets.map(({ acorns }) => acorns))).toEqual(new Set([120]));
  });
});

describe("news", () => {
  let ended: Promise<unknown>;
  let pages: string[];
  let stop: AbortController;

  const reads = () => last().of("events");
  const notice = (pushed = true) => last().says({ type: "news", pushed });
  const refuse = (more = {}) =>
    last().says({ type: "problem", id: reads().at(-1)?.["id"], problem: { ...BUSY, ...more } });
  const page = (next: string, has_more = false) => {
    last().says({ type: "events", id: reads().at(-1)?.["id"], result: { events: [], next, has_more } });
    return pass(500);
  };

  beforeEach(async () => {
    last().welcomes(NEW);
    notice();
    [pages, stop] = [[], new AbortController()];
    const follow = async () => {
      for await (const { next } of game.news({ signal: stop.signal })) pages.push(next);
    };
    ended = follow().catch((error) => error.kind);
    await pass(0);
    await page("a");
  });

  it("are read after a notice only, to their end, and again for notices during a read", async () => {
    await pass(300_000);
    expect(reads()).toHaveLength(1);

    notice();
    await pass(0);
    await page("b", true);
    notice();
    notice();
    await page("c");
    await page("d");
    expect(reads()).toMatchObject(["now", "a", "b", "c"].map((after) => ({ after, player: "scrat", wait_ms: 0 })));
    expect(pages).toEqual(["a", "b", "c", "d"]);
  });

  it("are read at most once a minute without notices, and at once when those return", async () => {
    notice(false);
    await pass(59_000);
    expect(reads()).toHaveLength(1);
    await pass(30_500);
    expect(reads()).toHaveLength(2);

    refuse();
    await pass(500);
    notice();
    await pass(0);
    expect(reads()).toHaveLength(3);
  });

  it("wait as long as an overloaded gateway asks, in spite of notices", async () => {
    notice();
    await pass(0);
    refuse({ retry_after_ms: 10_000 });
    notice();
    await pass(9_900);
    expect(reads()).toHaveLength(2);
    await pass(5_200);
    expect(reads()).toHaveLength(3);
  });

  it("continue from their cursor with long polls at an older gateway", async () => {
    await reconnect(OLD);
    await pass(0);
    expect(reads()).toMatchObject([{ after: "a", wait_ms: 10_000 }]);
  });

  it.each([
    ["the signal", () => stop.abort(), undefined],
    ["the game", () => game.close(), "closed"],
    ["the player", () => reconnect({ ...NEW, player: "sid" }), "replaced"],
  ])("end with %s", async (_, end, kind) => {
    await end();
    expect(await ended).toBe(kind);
  });
});

it.each([
  [["quiet"], 24_000],
  [[], 4_000],
])("a quiet client leaves a frozen gateway with the features %j after %i ms", async (features, limitMs) => {
  game.close();
  const fake = opener();
  sockets = fake.sockets;
  game = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open: fake.open, quiet: true });
  game.start("secret");
  last().welcomes({ features: [...NEW.features, ...features] });
  expect(last().of("hello")[0]?.["quiet"]).toBe(true);

  last().says(FRESH);
  await vi.advanceTimersByTimeAsync(limitMs - 100);
  expect(sockets[0]?.closed).toBe(false);
  await vi.advanceTimersByTimeAsync(400);
  expect(sockets[0]?.closed).toBe(true);
});
