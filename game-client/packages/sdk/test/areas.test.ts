/** How a game gets to the gateway of its neighbours, and when it stays where it is. */

import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { ConnectionOptions } from "../src/connection.ts";
import { Game } from "../src/game.ts";
import { type FakeSocket, gone, listed, opener, overloaded } from "./fakes.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const home = { x: 300, y: 600 };
const receipt = { shard: 3, node: "n1", slot: 9, level: "strong" };

/** A game that has opened its first socket. Like a browser, it may not connect to the host `forbidden`. */
function client(options: Partial<ConnectionOptions> = {}) {
  const { open, sockets } = opener();
  const routes: string[] = [];
  const game = new Game({
    gateways: ["http://a"],
    client: "0123456789abcdef",
    open: (url) => {
      if (url.includes("forbidden")) throw new Error("mixed content");
      return open(url);
    },
    onRoute: (route) => routes.push(route),
    ...options,
  });
  game.start("token");

  const told: string[] = [];
  game.on("status", ({ state }) => told.push(state));
  game.on("problem", ({ title }) => told.push(title));

  const socket = (nth = -1) => sockets.at(nth) ?? expect.unreachable();
  const urls = () => sockets.map(({ url }) => url.replace(/ws:\/\/|\/v1\/ws/g, ""));
  const welcome = (better?: string, features = ["follows", "requests", "areas"]) =>
    socket().welcomes({
      node: new URL(socket().url).host,
      nodes: [],
      features,
      ...(better && { better: listed(better) }),
    });
  /** Each chunk has more fields than the one before. */
  const owns = (...chunks: number[][]) =>
    socket().says({
      type: "me",
      player: { name: "scrat" },
      chunks,
      chunk_fields: chunks.map((_, nth) => nth + 1),
      receipt,
    });
  /** Answers pings until the next socket opens, for at most `limitMs`. Returns how long that took. */
  const play = (limitMs = 200_000) => {
    const before = sockets.length;
    let ms = 0;
    for (; ms < limitMs && sockets.length === before; ms += 500) {
      for (const live of sockets) if (!live.closed) live.says({ type: "pong", id: 0, time_ms: 1 });
      vi.advanceTimersByTime(500);
    }
    return ms;
  };
  return { game, play, socket, urls, welcome, owns, told, routes };
}

function expectLater(ms: number): void {
  expect(ms).toBeGreaterThanOrEqual(30_000);
  expect(ms).toBeLessThanOrEqual(60_000);
}

function answer(socket: FakeSocket): void {
  const { id, number } = socket.of("command")[0] ?? {};
  socket.says({ type: "answer", id, number, result: { outcome: "rejected", reason: "not_yours", receipt } });
}

it("a newcomer names its area after its first claim, and follows `better` from there", () => {
  const { welcome, owns, urls, told, routes } = client();
  welcome();
  owns();
  owns([4, 9]);
  welcome("b");
  welcome();

  expect(urls()).toEqual(["a", "a?area=1.2", "b?area=1.2"]);
  expect(told).toEqual(["open", "open", "open"]);
  expect(routes.at(-1)).toBe("1.2 http://b http://a");
});

it("a client does not bounce between two gateways that name each other", () => {
  const { welcome, urls } = client({ home });
  welcome("b");
  welcome("a");
  expect(urls()).toEqual(["a?area=1.2", "b?area=1.2"]);
});

it("a client follows `better` only twice in a row", () => {
  const { welcome, urls } = client({ home });
  for (const better of ["b", "c", "d"]) welcome(better);
  expect(urls()).toEqual(["a?area=1.2", "b?area=1.2", "c?area=1.2"]);
});

it("a client asks again later if `better` names the gateway that it has just lost", () => {
  const { welcome, play, socket, urls } = client({ home });
  welcome("b");
  welcome();
  play(6_000);
  socket().dies();
  vi.advanceTimersToNextTimer();
  welcome("b");
  expect(urls()).toEqual(["a?area=1.2", "b?area=1.2", "a?area=1.2"]);

  expectLater(play());
  welcome("b");
  expect(urls().slice(3)).toEqual(["a?area=1.2", "b?area=1.2"]);
});

it("a balancer that ignores the area costs one reconnect, wherever the player then pans or claims", () => {
  const { game, welcome, owns, urls } = client();
  welcome();
  owns([4, 9]);
  welcome();

  game.look(0, { x: 9_000, y: 9_000, w: 10, h: 10 });
  owns([140, 140]);
  expect(urls()).toEqual(["a", "a?area=1.2"]);
});

it("a client whose area leads a balancer to a full gateway gets in without it", () => {
  const { game, welcome, play, socket, urls } = client({ home });
  socket().dies();
  vi.advanceTimersToNextTimer();
  welcome();
  expectLater(play());
  socket().dies();

  expect(urls()).toEqual(["a?area=1.2", "a", "a?area=1.2"]);
  expect(game.status.state).toBe("open");
});

it("without the feature, the area waits for the next reconnect", () => {
  const { welcome, play, owns, socket, urls, routes } = client();
  welcome(undefined, ["follows"]);
  owns([4, 9]);
  expect(urls()).toEqual(["a"]);
  expect(routes).toEqual(["1.2"]);

  play(6_000);
  socket().dies();
  vi.advanceTimersToNextTimer();
  expect(urls()).toEqual(["a", "a?area=1.2"]);
});

it("a client that does not join its neighbours names no area", () => {
  const { welcome, owns, urls } = client({ joinNeighbours: false, route: "1.2 http://b http://a" });
  welcome();
  owns([4, 9]);
  expect(urls()).toEqual(["a"]);
});

it("a command in flight and the view go along, the command under its number", async () => {
  const { game, welcome, socket } = client({ home });
  welcome("b");
  game.look(0, { ...home, w: 1, h: 1 });
  const given = game.give(home.x, home.y, { do: "tend" });
  welcome();

  expect(socket(0).closed).toBe(true);
  expect(socket().sent[0]).toMatchObject({ resumes: true, moves: true, token: "token" });
  expect(socket().of("look")).toHaveLength(1);
  expect(socket().of("command")).toEqual([socket(0).of("command")[0]]);
  answer(socket());
  expect((await given).answer).toMatchObject({ receipt });
});

it("an answer that overtakes the second hello puts the move off, so that `seen` is complete", async () => {
  const { game, welcome, socket } = client({ home });
  welcome("b");
  socket().onopen?.();
  socket().onopen = null;
  const given = game.give(home.x, home.y, { do: "tend" });
  answer(socket(0));
  await given;
  welcome();
  expect(game.status).toMatchObject({ node: "a" });

  vi.advanceTimersByTime(1_000);
  welcome();
  expect(game.status).toMatchObject({ node: "b" });
  expect(socket().sent[0]).toMatchObject({ seen: [[3, expect.anything()]] });
});

it("a write in the tunnel puts the move off", () => {
  const { game, welcome } = client({ home, tunnel: true });
  welcome("b");
  void game.gateways.tunnel?.fetch("/v1/trades", { method: "POST", headers: {} }, new AbortController().signal);
  welcome();
  expect(game.status).toMatchObject({ node: "a" });
});

it.each<[string, (socket: FakeSocket) => void]>([
  ["is full", (socket) => socket.says({ type: "bye", problem: overloaded })],
  ["refuses the token", (socket) => socket.says({ type: "bye", problem: gone })],
  ["is out of reach", (socket) => socket.dies()],
  ["is silent", () => {}],
  ["belongs to another cluster", (socket) => socket.welcomes({ cluster: "c2" })],
])("the client stays, and reports nothing, if the better gateway %s", (_, fail) => {
  const { welcome, socket, urls, told } = client({ home });
  welcome("b");
  socket(0).says({ type: "pong", id: 1, time_ms: 1 });
  fail(socket());
  vi.advanceTimersByTime(10_000);

  expect(urls()).toHaveLength(2);
  expect([socket(0).closed, socket(1).closed]).toEqual([false, true]);
  expect(told).toEqual(["open"]);
});

it("the client stays if the browser forbids the better gateway", () => {
  const { welcome, told } = client({ home });
  welcome("forbidden");
  expect(told).toEqual(["open"]);
});

it("closing the game ends a move", () => {
  const { game, welcome, socket } = client({ home });
  welcome("b");
  game.close();
  expect(socket(1).closed).toBe(true);
});

it("a returning player connects once", () => {
  const { welcome, owns, urls } = client({ route: "1.2 http://b http://a" });
  welcome();
  owns([4, 9], [140, 140]);
  expect(urls()).toEqual(["b?area=1.2"]);
});

it("a remembered area without the player's land gives way to that of the fullest chunk", () => {
  const { welcome, owns, urls } = client({ route: "7.7" });
  welcome();
  owns([0, 0], [4, 9]);
  expect(urls()).toEqual(["a?area=7.7", "a?area=1.2"]);
});

it("a remembered gateway that has gone costs less than two seconds", () => {
  const { urls } = client({ route: "1.2 http://b http://a" });
  vi.advanceTimersByTime(1_999);
  expect(urls()).toEqual(["b?area=1.2", "a?area=1.2"]);
});

it("a remembered gateway's refusal is not final, and its list is ignored", () => {
  const { game, socket, urls, told } = client({ route: "1.2 http://b http://a" });
  socket().says({ type: "bye", problem: gone, nodes: [listed("foreign")] });

  expect(urls()).toEqual(["b?area=1.2", "a?area=1.2"]);
  expect(told).toEqual(["connecting"]);
  expect(game.gateways.inRegion("here")).toEqual([]);
});

it("only the hello of a move says `moves`", () => {
  const { welcome, socket } = client({ home });
  welcome("b");
  welcome();
  expect([0, 1].map((nth) => socket(nth).of("hello")[0]?.moves)).toEqual([undefined, true]);
});

it("after silence a client connects without its area, and names it later", () => {
  const { welcome, play, urls } = client({ home });
  welcome();
  play(6_000);
  while (urls().length < 2) vi.advanceTimersToNextTimer();
  welcome();

  expectLater(play());
  expect(urls()).toEqual(["a?area=1.2", "a", "a?area=1.2"]);
});

it("a move that fails is tried only once more", () => {
  const { welcome, play, socket, urls } = client({ home });
  welcome("b");
  socket().dies();
  expectLater(play());
  welcome("b");
  socket().dies();
  play();
  expect(urls()).toEqual(["a?area=1.2", "b?area=1.2", "a?area=1.2", "b?area=1.2"]);
});

it("no gateway is stored if the first address failed at the start", () => {
  const { welcome, socket, routes } = client({ home, gateways: ["http://a", "http://b"] });
  socket().dies();
  vi.advanceTimersToNextTimer();
  welcome();
  expect(routes).toEqual(["1.2"]);
});

it("the gateway of a route from another first address is ignored", () => {
  expect(client({ route: "1.2 http://b http://z" }).urls()).toEqual(["a?area=1.2"]);
});

it("a move does not bring `wallet` before the land of a claim", async () => {
  const { game, welcome, owns, socket } = client();
  const wallet = vi.fn();
  game.on("wallet", wallet);
  welcome();
  const given = game.give(home.x, home.y, { do: "claim" });
  const { id, number } = socket().of("command")[0] ?? {};
  const field = { ...home, version: 1, owner: "scrat", character: null, crop: null, structures: [], price: null };
  socket().says({ type: "answer", id, number, result: { outcome: "claimed", field, receipt } });
  await given;

  owns([4, 9]);
  welcome();
  owns([4, 9]);
  expect(wallet).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1_000);
  expect(wallet).toHaveBeenCalledOnce();
});

it("the list of `followShared` goes along in a move, and a refused one does not", () => {
  const { game, welcome, socket } = client({ home });
  welcome("b");
  game.followShared([["chest", "k"]]);
  game.followShared([["no such collection", "k"]]);
  socket(0).says({ type: "problem", id: socket(0).of("follow")[1]?.id, problem: overloaded });
  welcome();
  expect(socket(1).of("follow")).toMatchObject([{ documents: [["chest", "k"]] }]);
});

it("a busy client puts its move off by at most a minute", () => {
  const { game, welcome, play } = client({ home, tunnel: true });
  welcome("b");
  void game.gateways.tunnel?.fetch("/v1/trades", { method: "POST", headers: {} }, new AbortController().signal);
  for (const seconds of [1, 2, 4, 8, 16, 32, 60, 60]) {
    welcome();
    expect(play()).toBe(seconds * 1_000);
  }
});
