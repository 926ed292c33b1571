import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Documents } from "../src/documents.ts";
import { Game } from "../src/game.ts";
import { FakeSocket, gone } from "./fakes.ts";

const fetched = vi.fn<typeof fetch>();

beforeEach(() => {
  vi.useFakeTimers();
  fetched.mockReset().mockImplementation(async () => Response.json({ over: "http", document: {} }));
  vi.stubGlobal("fetch", fetched);
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

function playing({ tunnel = true, features = ["follows", "requests"] } = {}) {
  const socket = new FakeSocket("");
  const game = new Game({ gateways: ["http://one"], client: "c".repeat(16), open: () => socket, tunnel });
  game.start("token");
  socket.welcomes({ features, nodes: [] });
  const reply = (message: object) => socket.says({ id: socket.of("request").at(-1)?.["id"], ...message });
  return { game, socket, reply };
}

it("a read and a refusal arrive over the socket as they would over HTTP", async () => {
  const { game, socket, reply } = playing();
  const home = game.api.home(1, 2);
  reply({ type: "response", status: 200, request_id: "a", body: '{"region":"TO"}' });
  expect(await home).toEqual({ region: "TO" });

  const me = game.api.me("other");
  reply({ type: "response", status: 401, request_id: "b", body: JSON.stringify(gone) });
  await expect(me).rejects.toMatchObject({ kind: "bad-token", requestId: "b" });
  expect(socket.of("request").map(({ token }) => token)).toEqual([undefined, "other"]);
  expect(fetched).not.toHaveBeenCalled();
});

it.each([{ tunnel: false }, { features: ["follows"] }])("with %j, requests use HTTP", async (options) => {
  expect(await playing(options).game.api.home(1, 2)).toMatchObject({ over: "http" });
});

it("accounts, and a document above the size of a message, use HTTP", async () => {
  const { game, socket } = playing();
  await game.api.enter("sid", "key");
  await new Documents(game).write("scrat", "save", "x".repeat(17_000));
  expect([socket.of("request").length, fetched.mock.calls.length]).toEqual([0, 2]);
});

it("a read that the socket refuses or loses goes on over HTTP", async () => {
  const { game, socket, reply } = playing();
  const refused = game.api.home(1, 2);
  reply({ type: "problem", problem: { type: "too-large", title: "", status: 413 } });
  expect(await refused).toMatchObject({ over: "http" });

  const lost = game.api.home(1, 2);
  socket.dies();
  expect(await lost).toMatchObject({ over: "http" });
});

it("a write that the socket loses is repeated with its key, and may have taken effect", async () => {
  const { game, socket } = playing();
  fetched.mockImplementation(async () => Response.json(gone, { status: 401 }));
  const accepted = game.api.acceptTrade("token", "sid-1").catch((error: unknown) => error);
  socket.dies();
  await vi.advanceTimersByTimeAsync(600);

  expect(await accepted).toMatchObject({ problem: { applied: "unknown" } });
  expect(fetched.mock.lastCall?.[1]?.headers).toMatchObject({ "idempotency-key": socket.of("request")[0]?.["key"] });
});
