import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Game, type Settled } from "../src/game.ts";
import { MAX_SIDE } from "../src/messages.ts";
import { type FakeSocket, gone, opener } from "./fakes.ts";

const RECEIPT = { shard: 1, node: "n1", slot: 9, level: "strong", bound_ms: 0 };
const answered = (owner: string | null, more = {}) => ({
  outcome: "claimed",
  field: {
    x: 5,
    y: 6,
    terrain: "ice",
    claimable: true,
    owner,
    character: owner === null ? null : "sloth",
    crop: null,
    structures: [],
    price: null,
    version: 1,
  },
  receipt: RECEIPT,
  ...more,
});
/** The cluster cannot answer, and says that the command was not applied. */
const away = { outcome: "unavailable", applied: "no", reason: "no_quorum", missing: [], retry_after_ms: 500 };
const land = (slot: number, whole: boolean, rows: unknown[], owners = ["sid"]) => [
  [0, 0, 0, whole, [1, "n1", slot, "session", 0], owners, rows],
];

let sockets: FakeSocket[];
let game: Game;
let settled: Settled[];

const last = () => {
  const socket = sockets.at(-1);
  if (!socket) throw new Error("no socket was opened");
  return socket;
};
/** Lets resolved promises run. */
const breathe = () => vi.advanceTimersByTimeAsync(0);
const answer = (result: unknown) => {
  const command = last().of("command").at(-1);
  last().says({ type: "answer", id: command?.["id"], number: command?.["number"], result });
  return breathe();
};

/** Answers the first command, which is then applied. */
const answerFirst = () => {
  const first = last().of("command")[0];
  last().says({ type: "answer", id: first?.["id"], number: first?.["number"], result: answered("scrat") });
};

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "Date", "performance"] });
  vi.stubGlobal("fetch", () => Promise.reject(new Error("no network")));
  const fake = opener();
  sockets = fake.sockets;
  game = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open: fake.open });
  settled = [];
  game.on("settled", (one) => settled.push(one));
  game.start("secret");
  last().welcomes();
  game.look(0, { x: 0, y: 0, w: 64, h: 64 });
  last().says(land(5, true, []));
});

afterEach(() => {
  game.close();
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

describe("entering", () => {
  it("is waited for, and fails where the world will not let us in", async () => {
    await expect(game.welcomed()).resolves.toMatchObject({ player: "scrat" });
    game.start("another");
    const refused = game.welcomed();
    last().says({ type: "bye", problem: gone });
    await expect(refused).rejects.toThrow(gone.title);
    game.start("a third");
    const [in_, closed] = [game.welcomed(), game.welcomed()];
    last().welcomes({ player: "sid" });
    await expect(in_).resolves.toMatchObject({ player: "sid" });
    await closed;
    game.start();
    const never = game.welcomed();
    game.close();
    await expect(never).rejects.toThrow("The game was closed");
  });

  it("has failed for who asks after the refusal, unless the game is started again", async () => {
    game.start("wrong");
    last().says({ type: "bye", problem: gone });
    await expect(game.welcomed()).rejects.toThrow(gone.title);
    await expect(game.give(5, 6, { do: "claim" })).rejects.toThrow(gone.title);
    const again = game.welcomed();
    game.start("right");
    last().welcomes();
    await expect(again).resolves.toMatchObject({ player: "scrat" });
  });

  it("comes before the first command", async () => {
    const early = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open: opener().open });
    early.start("secret");
    await expect(early.give(5, 6, { do: "claim" })).rejects.toThrow("wait for `welcomed()`");
    early.close();
  });

  it("is known to whoever hears that the connection is open", () => {
    const fake = opener();
    const other = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open: fake.open });
    const heard: unknown[] = [];
    other.on("status", ({ state }) => {
      heard.push(state);
      if (state === "open") void other.give(5, 6, { do: "claim" });
    });
    other.on("welcome", () => heard.push(other.player));
    other.start("secret");
    fake.sockets[0]?.welcomes();
    expect(heard).toEqual(["connecting", "open", "scrat"]);
    expect(fake.sockets[0]?.of("command")).toHaveLength(1);
    other.close();
  });
});

describe("the rules", () => {
  it("are the new ones as soon as an operator has changed them", () => {
    const heard: unknown[] = [];
    game.on("rules", ({ version }) => heard.push(version));
    last().says([[3, { ...game.rules, version: 2, max_price: 2_000n }]]);
    expect(heard).toEqual([2]);
    expect(game.rules).toMatchObject({ version: 2, max_price: 2_000 });
  });
});

describe("looking", () => {
  it("asks once for the blocks that cells are in, and again only when these are others", () => {
    game.look(0, { x: 3, y: 3, w: 10, h: 10 });
    expect(last().of("look")).toHaveLength(1);
    game.look(0, { x: 60, y: 3, w: 10, h: 10 });
    expect(last().of("look")).toHaveLength(2);
    expect(last().of("look")[1]).toMatchObject({ level: 0, x: 60, y: 3, w: 10, h: 10, have: [] });
  });

  it("shows as many cells a side as the gateway allows, wherever they begin", () => {
    game.look(0, { x: 10, y: 0, w: MAX_SIDE, h: 64 });
    expect(last().of("look").at(-1)).toMatchObject({ x: 10, w: MAX_SIDE });
  });

  it("at the whole world field by field is refused, and the view stays", async () => {
    const problems: unknown[] = [];
    game.look(0, { x: 0, y: 0, w: 1_000_000, h: 1_000_000 });
    game.on("problem", (problem) => problems.push(problem));
    await breathe();
    expect(problems).toMatchObject([{ status: 413, detail: expect.stringContaining("touches 244140625 blocks") }]);
    expect(last().of("look")).toHaveLength(1);
    expect(game.shown(5, 6).seen).toBe("before");
    last().says({ type: "looking", id: last().of("look")[0]?.["id"], blocks: 1 });
    expect(game.shown(5, 6).seen).toBe("now");
  });

  it("goes on from what it holds when it comes back to a block", () => {
    game.look(0, { x: 128, y: 0, w: 64, h: 64 });
    game.look(0, { x: 0, y: 0, w: 64, h: 64 });
    expect(last().of("look").at(-1)).toMatchObject({ have: [[0, 0, 1, 5n]] });
  });

  it("is cut where the world ends, and beyond there is nothing to ask for", () => {
    game.look(0, { x: 999_990, y: 999_990, w: 100, h: 100 });
    expect(last().of("look").at(-1)).toMatchObject({ x: 999_990, y: 999_990, w: 10, h: 10 });
    const before = last().of("look").length;
    game.look(0, { x: 1_000_000, y: 0, w: 10, h: 10 });
    expect(last().of("look")).toHaveLength(before);
  });
});

describe("a glimpse", () => {
  it("waits for the one before it, and then the view goes on", async () => {
    const blocks = [
      { level: 7, bx: 0, by: 0 },
      { level: 4, bx: 3, by: 2 },
    ];
    const seen = Promise.all(blocks.map((block) => game.glimpse(block)));
    for (const { level, bx, by } of blocks) {
      await breathe();
      expect(last().of("look").at(-1)).toMatchObject({ level, x: bx * 64, y: by * 64 });
      last().says([[1, level, bx, by, true, 0, [[9, 0, level]]]]);
    }
    const counts = (await seen).map((cells) => cells?.get(9)?.[0]);
    expect(counts).toEqual([7, 4]);
    expect(last().of("look").at(-1)).toMatchObject({ level: 0, have: [[0, 0, 1, 5n]] });
  });
});

describe("a view that is refused", () => {
  const refuse = (problem: object, id = last().of("look").at(-1)?.["id"]) =>
    last().says({ type: "problem", id, problem });
  const fast = { type: "urn:icefarm:problem:too-many-requests", title: "", status: 429, retry_after_ms: 70 };
  const full = { type: "urn:icefarm:problem:unavailable", title: "", status: 503, retry_after_ms: 1_000 };

  it("because it came too fast is asked for again when it may be, and nobody hears of it", async () => {
    const problems: unknown[] = [];
    game.on("problem", (problem) => problems.push(problem));
    refuse(fast);
    await vi.advanceTimersByTimeAsync(69);
    expect(last().of("look")).toHaveLength(1);
    await vi.advanceTimersByTimeAsync(1);
    expect(last().of("look")).toHaveLength(2);
    expect(last().of("look")[1]).toMatchObject({ x: 0, y: 0, have: [[0, 0, 1, 5n]] });
    expect(problems).toEqual([]);
    refuse(full);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(last().of("look")).toHaveLength(3);
    expect(problems).toMatchObject([full]);
  });

  it("leaves what was shown before in view: the gateway will not send that again", async () => {
    last().says({ type: "looking", id: last().of("look")[0]?.["id"], blocks: 1 });
    // The view moves far away and is refused, often enough for everything out of view to be forgotten.
    for (let nth = 1; nth <= 4; nth += 1) {
      game.look(0, { x: nth * 6_400, y: 0, w: 64 * 100, h: 64 });
      for (let column = 0; column < 100; column += 1) {
        last().says([[0, nth * 100 + column, 0, true, [1, "n1", 5, "session", 0], [], []]]);
      }
      refuse(fast);
    }
    expect(game.land.knows({ level: 0, bx: 100, by: 0 })).toBe(false);
    expect(game.land.knows({ level: 0, bx: 0, by: 0 })).toBe(true);
    // Once the gateway shows another view, the first one may be forgotten.
    last().says({ type: "looking", id: last().of("look").at(-1)?.["id"], blocks: 100 });
    for (let nth = 5; nth <= 8; nth += 1) {
      game.look(0, { x: nth * 6_400, y: 0, w: 64 * 100, h: 64 });
      last().says({ type: "looking", id: last().of("look").at(-1)?.["id"], blocks: 100 });
      for (let column = 0; column < 100; column += 1) {
        last().says([[0, nth * 100 + column, 0, true, [1, "n1", 5, "session", 0], [], []]]);
      }
    }
    game.look(0, { x: 0, y: 0, w: 64, h: 64 });
    expect(last().of("look").at(-1)).toMatchObject({ have: [] });
  });

  it("is not asked for again once another is wanted", async () => {
    refuse(fast);
    const id = last().of("look")[0]?.["id"];
    game.look(0, { x: 128, y: 0, w: 64, h: 64 });
    refuse(fast, id);
    await vi.advanceTimersByTimeAsync(200);
    expect(last().of("look")).toHaveLength(2);
  });

  it("is never taken for a command that was", async () => {
    void game.give(5, 6, { do: "claim", character: "sloth" });
    refuse({ ...fast, status: 413 });
    await breathe();
    expect([game.underWay, settled]).toEqual([1, []]);
  });
});

describe("a command for many fields", () => {
  const places = [
    { x: 5, y: 6 },
    { x: 6, y: 6 },
    { x: 7, y: 6 },
  ];
  const welcomeAgain = () => {
    last().dies();
    return breathe().then(() => last().welcomes({ each: 256 }));
  };
  const numbers = () => last().of("each")[0]?.["number"] as bigint;

  it("goes out in one message, and each field has its own outcome", async () => {
    await welcomeAgain();
    const all = game.giveEach(places, { do: "tend" });
    expect(last().of("command")).toEqual([]);
    expect(last().of("each")).toMatchObject([
      {
        do: "tend",
        fields: [
          [5, 6],
          [6, 6],
          [7, 6],
        ],
      },
    ]);
    const refused = { outcome: "rejected", reason: "nothing_planted", receipt: RECEIPT };
    const third = answered("scrat");
    third.field.x = 7;
    for (const [nth, result] of [answered("scrat"), refused, third].entries()) {
      last().says({ type: "answer", id: 1, number: numbers() + BigInt(nth), result });
    }
    expect((await all).map(({ done, together }) => [done, together])).toEqual([
      [true, 3],
      [false, 3],
      [true, 3],
    ]);
  });

  it("shows nothing if one of the fields does not exist", async () => {
    await expect(game.giveEach([...places, { x: -1, y: 6 }], { do: "claim" })).rejects.toThrow(RangeError);
    expect(game.shown(5, 6)).toMatchObject({ pending: false, state: undefined });
  });

  it("is given one by one after the message was refused, or to a gateway that takes no such message", async () => {
    void game.giveEach(places, { do: "tend" });
    expect(last().of("command")).toHaveLength(3);
    await welcomeAgain();
    void game.giveEach(
      places.map(({ x }) => ({ x, y: 9 })),
      { do: "tend" },
    );
    const [each] = last().of("each");
    const sent = last().of("command").length;
    last().says({ type: "problem", id: each?.["id"], problem: { ...gone, status: 429, retry_after_ms: 50 } });
    await vi.advanceTimersByTimeAsync(50);
    expect(last().of("command")).toHaveLength(sent + 3);
    expect(game.underWay).toBe(6);
  });

  it("is given again in one message if it buys them, because one wallet pays for them all", async () => {
    await welcomeAgain();
    const row = Array.from({ length: 5 }, (_, nth) => ({ x: nth, y: 6 }));
    void game.giveEach(row, { do: "buy", at_most: 30n });
    const first = numbers();
    const said = () =>
      last()
        .of("each")
        .map(({ number, floor, fields, at_most }) => [number, floor, (fields as unknown[]).length, at_most]);
    for (const status of [429, 503]) {
      const problem = { ...gone, status, retry_after_ms: 50 };
      last().says({ type: "problem", id: last().of("each").at(-1)?.["id"], problem });
      await vi.advanceTimersByTimeAsync(50);
    }
    expect(said()).toEqual(Array(3).fill([first, first, 5, 30n]));
    // Each of them hears for itself that nobody can answer now, and the last one need not wait for as long as the others.
    const unavailable = { outcome: "unavailable", reason: "no_leader", applied: "no" };
    for (let nth = 0n; nth < 5n; nth += 1n) {
      const result = { ...unavailable, retry_after_ms: 100 - 10 * Number(nth) };
      last().says({ type: "answer", id: 1, number: first + nth, result });
    }
    await vi.advanceTimersByTimeAsync(100);
    expect(said()).toEqual(Array(4).fill([first, first, 5, 30n]));
    // One has its answer when the connection breaks. A message names only numbers that follow each other.
    const refused = { outcome: "rejected", reason: "not_for_sale", receipt: RECEIPT };
    last().says({ type: "answer", id: 1, number: first + 1n, result: refused });
    const reconnect = async (more: Record<string, unknown>) => {
      last().dies();
      await vi.advanceTimersByTimeAsync(1_000);
      last().welcomes(more);
    };
    await reconnect({ each: 256 });
    expect(said()).toEqual([[first + 2n, first, 3, 30n]]);
    expect(last().of("command")).toMatchObject([{ number: first, x: 0, at_most: 30n }]);
    // This gateway takes no such message.
    await reconnect({});
    expect([said(), last().of("command").length]).toEqual([[], 4]);
    // A version is sent with its purchase, and belongs to one field.
    void game.give(9, 9, { do: "buy", at_most: 30n, version: 7 });
    expect(last().of("command").at(-1)).toMatchObject({ x: 9, version: 7 });
    await expect(game.giveEach(row, { do: "buy", at_most: 30n, version: 7 })).rejects.toThrow(RangeError);
  });

  it("is not given again in one message if it was given for each field by itself", async () => {
    const deed = { do: "buy", at_most: 30n } as const;
    for (const { x, y } of places) void game.give(x, y, deed);
    await welcomeAgain();
    expect([last().of("each").length, last().of("command").length]).toEqual([0, 3]);
  });
});

describe("a command", () => {
  it("is shown at once and stays when it was done, before the land tells", async () => {
    void game.give(5, 6, { do: "claim", character: "sloth" });
    expect(game.shown(5, 6)).toMatchObject({ pending: true, state: { owner: "scrat", character: 1 } });
    await answer(answered("scrat"));
    expect(game.shown(5, 6)).toMatchObject({ pending: false, state: { owner: "scrat", character: 1, version: 1 } });
    expect(settled).toMatchObject([{ x: 5, y: 6, done: true }]);
  });

  it("is not done if its answer is about another field: another program has the same `client`", async () => {
    void game.give(6, 6, { do: "claim", character: "sloth" });
    await answer(answered("scrat"));
    expect(game.shown(6, 6)).toMatchObject({ pending: false, state: undefined });
    expect(settled).toMatchObject([{ done: false, answer: { outcome: "problem", problem: { applied: "no" } } }]);
  });

  it("is asked for once more if the cluster has forgotten its answer, and then given up", async () => {
    void game.give(5, 6, { do: "claim", character: "sloth" });
    await answer({ ...away, applied: "unknown", reason: "forgotten" });
    expect(settled).toEqual([]);
    await vi.advanceTimersByTimeAsync(500);
    expect(last().of("command")).toHaveLength(2);
    await answer({ ...away, applied: "unknown", reason: "forgotten" });
    expect(settled).toMatchObject([{ done: false, answer: { applied: "unknown", reason: "forgotten" } }]);
  });

  it("is taken back when somebody else was first, with who that was", async () => {
    void game.give(5, 6, { do: "claim", character: "sloth" });
    await answer({ outcome: "rejected", reason: "already_owned", owner: "sid", receipt: RECEIPT });
    expect(game.shown(5, 6)).toMatchObject({ pending: false, state: undefined });
    expect(settled).toMatchObject([{ done: false, answer: { reason: "already_owned", owner: "sid" } }]);
    last().says(land(9, false, [[6 * 64 + 5, 1, 0, 0, null, [], null]]));
    expect(game.shown(5, 6).state?.owner).toBe("sid");
  });

  it("numbers on from what it gave before it was started anew", () => {
    void game.give(5, 6, { do: "claim", character: "sloth" });
    const before = last().of("command")[0]?.["number"] as bigint;
    vi.advanceTimersByTime(1);
    const fake = opener();
    const again = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open: fake.open });
    again.start("secret");
    fake.sockets[0]?.welcomes();
    void again.give(6, 6, { do: "claim", character: "sloth" });
    expect(fake.sockets[0]?.of("command")[0]?.["number"]).toBeGreaterThan(before);
    again.close();
  });

  it("keeps its number when it is said again to another node, and settles once", async () => {
    void game.give(5, 6, { do: "claim", character: "sloth" });
    void game.give(6, 6, { do: "claim", character: "sloth" });
    const first = last()
      .of("command")
      .map(({ number }) => number);
    last().dies();
    await breathe();
    expect(game.shown(5, 6).pending).toBe(true);
    last().welcomes({ node: "n2" });
    const again = last().of("command");
    expect(again.map(({ number }) => number)).toEqual(first);
    expect(again.map(({ floor }) => floor)).toEqual([first[0], first[0]]);
    answerFirst();
    answerFirst();
    await breathe();
    expect(settled).toHaveLength(1);
    expect(game.underWay).toBe(1);
  });

  it("is said again while the cluster cannot answer, and given up in the end", async () => {
    void game.give(5, 6, { do: "claim" });
    const unavailable = {
      outcome: "unavailable",
      applied: "unknown",
      reason: "no_quorum",
      missing: [],
      retry_after_ms: 500,
    };
    await answer(unavailable);
    expect(game.shown(5, 6).pending).toBe(true);
    await vi.advanceTimersByTimeAsync(500);
    expect(last().of("command")).toHaveLength(2);
    for (let nth = 0; nth < 100 && settled.length === 0; nth += 1) {
      last().says({ type: "pong", id: 0, time_ms: 1 });
      await answer(unavailable);
      await vi.advanceTimersByTimeAsync(500);
    }
    expect(settled).toMatchObject([{ done: false, answer: { outcome: "unavailable" } }]);
    expect(game.shown(5, 6).pending).toBe(false);
  });

  it.each([
    ["its first answer was lost", () => last().dies(), "unknown"],
    ["nobody could tell at first", () => answer({ ...away, applied: "unknown" }), "unknown"],
    ["every attempt is known to have failed", () => answer(away), "no"],
  ])("that is given up when %s is told so", async (_, begins, applied) => {
    void game.give(5, 6, { do: "claim" });
    await begins();
    await breathe();
    if (sockets.length > 1) last().welcomes({ node: "n2" });
    const slow = { type: "urn:icefarm:problem:too-many-requests", title: "", status: 429, retry_after_ms: 500 };
    for (let nth = 0; nth < 100 && settled.length === 0; nth += 1) {
      last().says({ type: "pong", id: last().of("ping").at(-1)?.["id"], time_ms: 1 });
      if (nth % 2 === 0) await answer(away);
      else last().says({ type: "problem", id: 1, problem: slow });
      await vi.advanceTimersByTimeAsync(500);
    }
    const [{ answer: came } = { answer: undefined }] = settled;
    const told =
      came && "problem" in came ? came.problem.applied : came && "applied" in came ? came.applied : undefined;
    expect(told ?? "no").toBe(applied);
  });

  it("waits its turn among thousands, but not for a gateway that takes no command at all", async () => {
    const slow = { type: "urn:icefarm:problem:too-many-requests", title: "", status: 429, retry_after_ms: 1_000 };
    void game.give(7, 6, { do: "claim" });
    const refuse = () => {
      last().says({ type: "pong", id: last().of("ping").at(-1)?.["id"], time_ms: 1 });
      const waits = last().of("command");
      last().says({ type: "problem", id: waits.findLast(({ x }) => x === 7)?.["id"], problem: slow });
    };
    for (let nth = 0; nth < 60; nth += 1) {
      refuse();
      void game.give(5, 6, { do: "claim" });
      await answer(answered("scrat"));
      await vi.advanceTimersByTimeAsync(1_000);
    }
    expect(settled.filter(({ x }) => x === 7)).toEqual([]);
    for (let nth = 0; nth < 40; nth += 1) {
      refuse();
      await vi.advanceTimersByTimeAsync(1_000);
    }
    expect(settled.filter(({ x }) => x === 7)).toMatchObject([{ done: false, answer: { problem: slow } }]);
  });

  it("is tried as long behind the next gateway as behind the first", async () => {
    void game.give(5, 6, { do: "claim" });
    await answer(away);
    last().dies();
    // No gateway answers for a minute.
    for (let nth = 0; nth < 60; nth += 1) {
      await vi.advanceTimersByTimeAsync(1_000);
      last().dies();
    }
    await vi.advanceTimersByTimeAsync(5_000);
    last().welcomes();
    await answer(away);
    expect(settled).toEqual([]);
  });

  it("that may have been done is not said again once the cluster may have forgotten it", async () => {
    void game.give(5, 6, { do: "abandon" });
    void game.give(7, 6, { do: "claim" });
    await answer(away);
    last().dies();
    // The laptop's lid is closed for an hour.
    vi.setSystemTime(Date.now() + 3_600_000);
    await breathe();
    last().welcomes({ node: "n2" });
    await breathe();
    expect(settled).toMatchObject([{ x: 5, done: false, answer: { problem: { applied: "unknown" } } }]);
    // The other command is known not to have been applied.
    expect(last().of("command")).toMatchObject([{ do: "claim", x: 7 }]);
  });

  it.each([
    ["player", { player: "sid" }],
    ["world", { cluster: "founded anew" }],
  ])("of one %s is not given by another", async (_, other) => {
    void game.give(5, 6, { do: "abandon" });
    last().dies();
    void game.give(7, 6, { do: "claim" });
    game.start("another");
    last().welcomes(other);
    await breathe();
    expect(last().of("command")).toEqual([]);
    expect(settled).toMatchObject([
      { x: 7, done: false, answer: { outcome: "problem" } },
      { x: 5, done: false, answer: { problem: { applied: "unknown" } } },
    ]);
    expect(game.shown(7, 6).pending).toBe(false);
  });

  it("that cannot be said is refused at once", async () => {
    const wrong: [number, number, bigint][] = [
      [5.5, 6, 1n],
      [-1, 6, 1n],
      [1_000_000, 6, 1n],
      [5, 6, -1n],
      [5, 6, 2n ** 64n],
    ];
    for (const [x, y, price] of wrong) {
      await expect(game.give(x, y, { do: "offer", price })).rejects.toThrow(RangeError);
    }
    expect(last().of("command")).toEqual([]);
    expect(game.underWay).toBe(0);
  });

  it("with a number beyond 2^53 is answered like any other", async () => {
    const price = 2n ** 64n - 1n;
    void game.give(5, 6, { do: "offer", price });
    expect(last().of("command")[0]).toMatchObject({ price });
    await answer({ outcome: "rejected", reason: "price_too_high", max: 1_000, price, receipt: RECEIPT });
    expect(settled).toMatchObject([{ done: false, answer: { reason: "price_too_high", price } }]);
    expect(sockets).toHaveLength(1);
  });

  it("that comes too fast waits as long as it is told", async () => {
    void game.give(5, 6, { do: "claim" });
    const problem = { type: "urn:icefarm:problem:too-many-requests", title: "", status: 429, retry_after_ms: 70 };
    last().says({ type: "problem", id: last().of("command")[0]?.["id"], problem });
    await vi.advanceTimersByTimeAsync(69);
    expect(last().of("command")).toHaveLength(1);
    await vi.advanceTimersByTimeAsync(1);
    expect(last().of("command")).toHaveLength(2);
  });

  it("that cannot be meant is taken back with what is wrong", async () => {
    void game.give(5, 6, { do: "plant", crop: "no-such" });
    const problem = { type: "urn:icefarm:problem:unknown-entry", title: "There is no such crop", status: 400 };
    last().says({ type: "problem", id: last().of("command")[0]?.["id"], problem });
    await breathe();
    expect(settled).toMatchObject([{ done: false, answer: { outcome: "problem", problem } }]);
  });

  it("is said once what was given for its field before has its answer, also over a reconnect", async () => {
    void game.give(5, 6, { do: "claim", character: "sloth" });
    void game.give(5, 6, { do: "plant", crop: "lichen" });
    void game.give(6, 6, { do: "claim", character: "sloth" });
    const said = () =>
      last()
        .of("command")
        .map(({ do: deed, x }) => [deed, x]);
    expect(said()).toEqual([
      ["claim", 5],
      ["claim", 6],
    ]);
    last().dies();
    await breathe();
    last().welcomes({ node: "n2" });
    expect(said()).toEqual([
      ["claim", 5],
      ["claim", 6],
    ]);
    answerFirst();
    expect(said().at(-1)).toEqual(["plant", 5]);
  });

  it("on top of another shows both until they are settled", async () => {
    void game.give(5, 6, { do: "claim", character: "sloth" });
    void game.give(5, 6, { do: "plant", crop: "lichen" });
    expect(game.shown(5, 6).state).toMatchObject({ owner: "scrat", crop: { kind: 0 } });
    answerFirst();
    await breathe();
    expect(game.shown(5, 6)).toMatchObject({ pending: true, state: { owner: "scrat", crop: { kind: 0 } } });
  });
});

describe("what is shown", () => {
  const sight = (x = 5, y = 6) => game.shown(x, y).seen;
  const looking = () => last().says({ type: "looking", id: last().of("look").at(-1)?.["id"], blocks: 1 });

  it("is watched, was watched, or is not known at all", async () => {
    expect(sight(5, 700)).toBe("never");
    expect(sight()).toBe("before");
    looking();
    expect(sight()).toBe("now");
    game.look(1, { x: 0, y: 0, w: 64, h: 64 });
    looking();
    expect(sight()).toBe("before");
    game.look(0, { x: 0, y: 0, w: 64, h: 64 });
    looking();
    expect(sight()).toBe("now");
    last().dies();
    await breathe();
    expect(sight()).toBe("before");
  });
});

describe("a listener", () => {
  it("never hears of land as it was before the message ended", () => {
    const owners: unknown[] = [];
    game.on("land", () => owners.push(game.shown(0, 0).state?.owner));
    last().says([
      ...land(6, true, [[0, 1, null, null, null, [], null]]),
      ...land(7, false, [[0, 2, 0, 0, null, [], null]]),
    ]);
    expect(owners).toEqual(["sid", "sid"]);
  });

  it("that throws costs nobody else anything", async () => {
    const thrown: unknown[] = [];
    vi.stubGlobal("queueMicrotask", (task: () => void) => thrown.push(task));
    const off = game.on("land", () => {
      throw new Error("of the game's own making");
    });
    const heard: number[] = [];
    game.on("land", ({ block }) => heard.push(block.bx));
    last().says([1, 2].map((bx) => [0, bx, 0, true, [1, "n1", 5, "session", 0], [], []]));
    expect(heard).toEqual([1, 2]);
    expect(thrown).toHaveLength(2);
    expect(thrown[0]).toThrow("of the game's own making");
    void game.give(5, 6, { do: "claim" });
    expect(last().of("command")).toHaveLength(1);
    off();
  });

  it("of the welcome comes last: what it gives goes out once, and after what was given before", async () => {
    void game.give(5, 6, { do: "claim" });
    game.on("welcome", () => void game.give(9, 9, { do: "claim" }));
    last().dies();
    await breathe();
    last().welcomes();
    expect(
      last()
        .of("command")
        .map(({ x }) => x),
    ).toEqual([5, 9]);
  });
});

describe("the wallet", () => {
  const wallet = { name: "scrat", acorns: 1, pending: 0, fields: 0 };
  let asked: ((acorns?: number) => void)[];
  beforeEach(() => {
    asked = [];
    vi.stubGlobal("fetch", (url: string) => {
      if (url.endsWith("/healthz")) return new Response();
      return new Promise((settle) =>
        asked.push((acorns = 1) =>
          settle(new Response(JSON.stringify({ outcome: "ok", player: { ...wallet, acorns } }))),
        ),
      );
    });
  });

  it("is asked for soon after a command, also while it is asked for", async () => {
    await vi.advanceTimersByTimeAsync(5_000);
    expect(asked).toHaveLength(1);
    void game.give(5, 6, { do: "claim" });
    await answer(answered("scrat"));
    asked[0]?.();
    await vi.advanceTimersByTimeAsync(200);
    expect(asked).toHaveLength(2);
  });

  it("is the latest, whichever answer comes first", async () => {
    const acorns: number[] = [];
    game.on("wallet", (one) => acorns.push(one.acorns));
    await vi.advanceTimersByTimeAsync(5_000);
    game.refreshWallet();
    await breathe();
    asked[1]?.(7);
    await breathe();
    asked[0]?.(1);
    await breathe();
    expect(acorns).toEqual([7]);
  });

  it("is not asked for once the player is refused", async () => {
    await vi.advanceTimersByTimeAsync(5_000);
    game.start("wrong");
    last().says({ type: "bye", problem: gone });
    asked[0]?.();
    await vi.advanceTimersByTimeAsync(60_000);
    expect(asked).toHaveLength(1);
    expect(vi.getTimerCount()).toBe(0);
  });

  it("is not asked for once the game is closed, and what was said is settled as not known", async () => {
    await vi.advanceTimersByTimeAsync(5_000);
    void game.give(5, 6, { do: "claim" });
    void game.give(5, 6, { do: "plant", crop: "lichen" });
    const wallets: unknown[] = [];
    game.on("wallet", (one) => wallets.push(one));
    game.close();
    asked[0]?.();
    await vi.advanceTimersByTimeAsync(60_000);
    expect(asked).toHaveLength(1);
    expect(vi.getTimerCount()).toBe(0);
    expect(wallets).toEqual([]);
    const applied = (x: Settled | undefined) => x && "problem" in x.answer && x.answer.problem.applied;
    expect(settled.map(({ deed }) => deed.do).sort()).toEqual(["claim", "plant"]);
    expect(applied(settled.find(({ deed }) => deed.do === "claim"))).toBe("unknown");
    expect(applied(settled.find(({ deed }) => deed.do === "plant"))).toBeUndefined();
  });
});

it("takes no commands once it is closed, until it is started again", async () => {
  game.close();
  await expect(game.give(5, 6, { do: "claim" })).rejects.toThrow("The game was closed");
  await expect(game.giveEach([{ x: 5, y: 6 }], { do: "claim" })).rejects.toThrow("The game was closed");
  expect(game.shown(5, 6).pending).toBe(false);
  game.start("secret");
  last().welcomes();
  const given = game.give(5, 6, { do: "claim" });
  answerFirst();
  await expect(given).resolves.toMatchObject({ done: true });
});

describe("a reconnect", () => {
  it("asks only for what has changed since, and tells what was seen", async () => {
    void game.give(5, 6, { do: "claim", character: "sloth" });
    await answer(answered("scrat"));
    last().says(land(7, false, []));
    last().dies();
    await breathe();
    last().welcomes({ node: "n2" });
    expect(last().of("hello")[0]).toMatchObject({ seen: [[1, 9n]] });
    expect(last().of("look")[0]).toMatchObject({ have: [[0, 0, 1, 7n]] });
  });

  it.each([
    ["seed", { seed: 8n }],
    ["cluster", { cluster: "founded anew" }],
  ])("to a world of another %s forgets everything", async (_, other) => {
    last().says(land(6, false, [[0, 1, 0, 0, null, [], null]]));
    expect(game.shown(0, 0).state?.owner).toBe("sid");
    last().dies();
    await breathe();
    last().welcomes(other);
    expect(game.shown(0, 0).state).toBeUndefined();
    expect(last().of("look")[0]).toMatchObject({ have: [] });
  });
});
