import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Api, type FollowOptions, Game, type History, Service } from "../src/index.ts";
import { opener } from "./fakes.ts";

type Reply = (signal: AbortSignal) => Response | Promise<Response>;
const pageOf = (next: string, ...ids: string[]) => ({ events: ids.map((id) => ({ id })), next, has_more: false });
const page =
  (next: string, ...ids: string[]): Reply =>
  () =>
    Response.json(pageOf(next, ...ids));
const problem =
  (kind: string, status: number, more: object = {}): Reply =>
  () =>
    Response.json({ type: `urn:icefarm:problem:${kind}`, title: kind, status, ...more }, { status });
const dies: Reply = () => {
  throw new TypeError("the connection was reset");
};
const waits: Reply = (signal) => new Promise((_, fail) => signal.addEventListener("abort", () => fail(signal.reason)));

/** What the gateways do with each request, in turn. Later requests get no answer. */
let replies: Reply[];
let asked: { readonly url: string; readonly token: string | undefined; readonly signal: AbortSignal }[];
const urls = () => asked.map(({ url }) => url);
const service = () => new Service({ gateways: ["http://one", "http://two"], token: "secret" });

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval"] });
  [replies, asked] = [[], []];
  vi.stubGlobal("fetch", async (url: string, request: { headers: Record<string, string>; signal: AbortSignal }) => {
    asked.push({ url: decodeURIComponent(url), token: request.headers["authorization"], signal: request.signal });
    return (replies.shift() ?? waits)(request.signal);
  });
});
afterEach(() => {
  vi.unstubAllGlobals();
  vi.useRealTimers();
});

/** Follows in the background. `ended` is the error, or `undefined`. */
function following(history: History, options: FollowOptions = {}) {
  const ids: string[] = [];
  const loop = async () => {
    for await (const { id } of history.follow(options)) ids.push(id);
  };
  return { ids, ended: loop().catch((error: unknown) => error) };
}

describe("a query of the history", () => {
  it("names only what was given", async () => {
    replies = Array(6).fill(page("c"));
    const [{ history }, area] = [service(), { x: 0, y: 2, w: 3, h: 4 }];
    await history.events();
    await history.events({ after: "c", player: "sid", types: ["a", "b"], area, limit: 5, waitMs: 6, sync: true });
    await history.inbox("sid", { before: "c", limit: undefined });
    await history.area(area, { types: ["a"] });
    await history.top("land", { period: "week" });
    await history.around("cheers", "sid", { limit: 3 });
    expect(urls()).toEqual([
      "http://one/v1/events",
      "http://one/v1/events?after=c&player=sid&type=a,b&x=0&y=2&w=3&h=4&limit=5&wait_ms=6&sync=true",
      "http://one/v1/players/sid/inbox?before=c",
      "http://one/v1/history?x=0&y=2&w=3&h=4&type=a",
      "http://one/v1/rankings/land?period=week",
      "http://one/v1/rankings/cheers?around=sid&limit=3",
    ]);
    for (const { token } of asked) expect(token).toBe("Bearer secret");
  });

  it("reads backwards, and names any ranking", async () => {
    replies = Array(2).fill(page("c"));
    await service().history.events({ before: "now", limit: 5 });
    await service().history.top("wood-cutters", { period: "last_day" });
    expect(urls()).toEqual([
      "http://one/v1/events?before=now&limit=5",
      "http://one/v1/rankings/wood-cutters?period=last_day",
    ]);
  });

  const ranking =
    (...scores: number[]): Reply =>
    () =>
      Response.json({ players: 500, entries: scores.map((score) => ({ score })) });

  it("asks for 100 distinct names at a time, and merges the answers before it applies the limit", async () => {
    replies = [ranking(8, 2), ranking(), ranking(9, 5)];
    const names = Array.from({ length: 201 }, (_, nth) => `p${nth}`);
    const { entries } = await service().history.among("land", ["a/b", ...names, "p0"], { limit: 3 });
    expect(entries.map(({ score }) => score)).toEqual([9, 8, 5]);
    const lists = urls().map((url) => new URL(url).searchParams.get("among")?.split("/"));
    expect(lists).toEqual([names.slice(0, 100), names.slice(100, 200), ["p200"]]);
  });

  it("finds nobody among no usable names", async () => {
    replies = [ranking(8)];
    expect(await service().history.among("land", ["", "a/b", "a\nb", "ä".repeat(17)])).toEqual({
      players: 500,
      entries: [],
    });
    expect(urls()).toEqual(["http://one/v1/rankings/land?limit=1"]);
  });

  it("says so if the gateway is too old", async () => {
    replies = [problem("no-such-path", 404)];
    await expect(new Api("http://one").history().top("land")).rejects.toMatchObject({ kind: "unsupported" });
    expect(asked[0]?.token).toBeUndefined();
  });
});

describe("following", () => {
  it("turns `now` into a cursor before it waits, and resumes there at the next gateway", async () => {
    replies = [page("c1"), dies, page("c2", "a", "b"), problem("no-history", 503), page("c3", "c")];
    const kinds: string[] = [];
    const { ids } = following(service().history, { after: "now", onRetry: ({ kind }) => kinds.push(kind) });
    await vi.advanceTimersByTimeAsync(2_000);
    expect([ids, kinds]).toEqual([
      ["a", "b", "c"],
      ["unreachable", "no-history"],
    ]);
    expect(urls()).toEqual([
      "http://one/v1/events?after=now&wait_ms=0",
      "http://one/v1/events?after=c1&wait_ms=10000",
      "http://two/v1/events?after=c1&wait_ms=10000",
      "http://two/v1/events?after=c2&wait_ms=10000",
      "http://one/v1/events?after=c2&wait_ms=10000",
      "http://one/v1/events?after=c3&wait_ms=10000",
    ]);
  });

  it("outlasts a long outage, and waits as long as it is told", async () => {
    replies = [problem("too-many", 429, { retry_after_ms: 9_000 }), ...Array(20).fill(dies), page("c", "a")];
    const { ids } = following(service().history);
    await vi.advanceTimersByTimeAsync(8_999);
    expect(asked).toHaveLength(1);
    await vi.advanceTimersByTimeAsync(100_000);
    expect(ids).toEqual(["a"]);
  });

  it.each([400, 401, 403, 410])("throws at status %i", async (status) => {
    replies = [problem("refused", status, { oldest: "c0" })];
    expect(await following(service().history).ended).toMatchObject({ problem: { status, oldest: "c0" } });
    expect(asked).toHaveLength(1);
  });

  it.each([
    ["a long poll", waits],
    ["a pause", dies],
  ])("ends at once, and leaves nothing behind, if it is aborted during %s", async (_, reply) => {
    replies = [reply];
    const stop = new AbortController();
    const { ended } = following(service().history, { signal: stop.signal });
    await vi.advanceTimersByTimeAsync(1);
    stop.abort();
    expect(await ended).toBeUndefined();
    await vi.advanceTimersByTimeAsync(0);
    expect([asked.length, vi.getTimerCount()]).toEqual([1, 0]);
  });

  it("yields no more of a page after an abort", async () => {
    replies = [page("c", "a", "b")];
    const stop = new AbortController();
    const events = service().history.follow({ signal: stop.signal });
    await events.next();
    stop.abort();
    expect((await events.next()).done).toBe(true);
  });
});

describe("a game's following", () => {
  function playing(features: string[]) {
    const { open, sockets } = opener();
    const game = new Game({ gateways: ["http://one"], client: "c".repeat(16), open });
    game.start("token");
    sockets[0]?.welcomes({ features });
    return { game, sockets };
  }

  it("uses the socket, repeats its request after a reconnect, and ends with the game", async () => {
    const { game, sockets } = playing(["events"]);
    const { ids, ended } = following(game.history, { area: { x: 1, y: 2, w: 3, h: 4 } });
    const [first] = sockets[0]?.of("events") ?? [];
    expect(first).toEqual({ type: "events", id: expect.anything(), area: [1, 2, 3, 4], wait_ms: 10_000 });
    sockets[0]?.says({ type: "events", id: first?.["id"], result: pageOf("c1", "a") });
    await vi.advanceTimersByTimeAsync(1);
    sockets[0]?.dies();
    await vi.advanceTimersByTimeAsync(1);
    sockets[1]?.welcomes({ features: ["events"] });
    expect(sockets[1]?.of("events")).toMatchObject([{ after: "c1" }]);
    game.close();
    expect([ids, await ended]).toMatchObject([["a"], { kind: "closed" }]);
    expect(urls().filter((url) => url.includes("events"))).toEqual([]);
  });

  it("uses HTTP with the player's token if the socket has no events", async () => {
    const { game } = playing([]);
    replies = [page("c", "a")];
    expect((await game.history.follow().next()).value).toEqual({ id: "a" });
    expect(asked[0]).toMatchObject({ url: "http://one/v1/events?wait_ms=10000", token: "Bearer token" });
    game.close();
  });
});
