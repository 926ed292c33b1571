/** Documents, changes and calls over HTTP. */

import { afterEach, beforeEach, describe, expect, expectTypeOf, it, vi } from "vitest";
import { Calls, type Change, Documents, Game, Service } from "../src/index.ts";
import { opener } from "./fakes.ts";

const RECEIPT = { shard: 1, node: "n1", slot: 7, level: "strong" };
const VERSION = 1_798_000_000_000;
const access = { gateways: ["http://a", "http://b"], token: "secret" };

let answers: (Response | Error)[];
let sent: { url: string; method: string | undefined; body: unknown; headers: Record<string, string> }[];

const problem = (kind: string, status: number, more = {}) =>
  Response.json({ type: `urn:icefarm:problem:${kind}`, title: kind, status, ...more }, { status });
const rejected = (reason: string, more = {}) =>
  Response.json({ outcome: "rejected", reason, ...more }, { status: 409 });
const keys = () => sent.map(({ headers }) => headers["idempotency-key"]);

/** The result or the error, after all pauses between attempts. */
async function outcomeOf(request: Promise<unknown>): Promise<unknown> {
  const outcome = request.catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(5_000);
  return outcome;
}

beforeEach(() => {
  vi.useFakeTimers();
  [answers, sent] = [[], []];
  vi.stubGlobal("fetch", async (url: string, { method, body, headers }: RequestInit) => {
    sent.push({ url, method, body: body && JSON.parse(String(body)), headers: headers as Record<string, string> });
    const answer = answers.shift() ?? Response.json({ receipt: RECEIPT });
    if (answer instanceof Error) throw answer;
    return answer;
  });
});
afterEach(() => {
  vi.unstubAllGlobals();
  vi.useRealTimers();
});

describe("documents", () => {
  const documents = () => new Documents(access);

  it("are read at a level or under an SLA", async () => {
    answers = [Response.json({ value: { doses: 1 }, version: VERSION, receipt: { ...RECEIPT, sla_rank: 2 } })];
    const soil = await documents().read({ x: 1, y: 2 }, "soil", { sla: "eventual@2s=1" });
    await documents().read("a/b", "inventory", { read: "bounded:500" });

    expect(soil).toMatchObject({ value: { doses: 1 }, version: VERSION, slaRank: 2 });
    expect(sent.map(({ url }) => url)).toEqual([
      "http://a/v1/fields/1/2/data/soil?sla=eventual%402s%3D1",
      "http://a/v1/players/~612f6200000000000000000000000000/data/inventory?read=bounded%3A500",
    ]);
  });

  it("have version 0 if there is none, which no other 404 means", async () => {
    answers = [problem("no-such-document", 404), problem("no-such-player", 404), problem("no-such-path", 404)];
    const read = () => outcomeOf(documents().read("scrat", "inventory"));

    expect(await read()).toEqual({ value: null, version: 0 });
    expect(await read()).toMatchObject({ kind: "no-such-player" });
    expect(await read()).toMatchObject({ kind: "unsupported" });
  });

  it("are written under one key at any gateway, and removed under another", async () => {
    answers = [new TypeError("refused")];
    await outcomeOf(documents().write("scrat", "notes", false, { version: 0 }));
    await documents().remove("scrat", "notes", { version: VERSION, key: "mine" });

    expect(sent).toMatchObject([
      { url: "http://a/v1/players/scrat/data/notes", method: "PUT", body: { value: false, version: 0 } },
      { url: "http://b/v1/players/scrat/data/notes", method: "PUT", body: { value: false, version: 0 } },
      { method: "DELETE", body: { version: VERSION } },
    ]);
    expect(keys()).toEqual([expect.stringMatching(/^\w{32}$/), keys()[0], "mine"]);
  });

  it("tell the current version when a write is stale", async () => {
    answers = [rejected("stale_version", { collection: "notes", version: VERSION })];
    const error = await outcomeOf(documents().write("scrat", "notes", 1, { version: 0 }));
    expect(error).toMatchObject({ kind: "stale_version", rejected: { version: VERSION } });
  });
});

it("a service's change carries its key, and amounts as numbers", async () => {
  await new Service(access).change("scrat", { key: "gift", charge: 5n, documents: { notes: { value: null } } });
  expect(sent).toMatchObject([
    {
      url: "http://a/v1/players/scrat/change",
      body: { key: "gift", charge: 5, documents: { notes: { value: null } } },
    },
  ]);
});

it("a payment is sent as a number, unless no wallet could hold it", async () => {
  const documents = { bag: { add: { flint: -1 } } };
  const pay = (pay: bigint) =>
    new Service(access).change("scrat", { key: "sale", other: { player: "sid", pay, documents } });

  await pay(5n);
  await expect(pay(2n ** 53n)).rejects.toThrow(RangeError);
  expect(sent).toMatchObject([{ body: { other: { player: "sid", pay: 5, documents } } }]);
});

it("a change can ask for a free field, but not by an owner of null, which states no condition", () => {
  expectTypeOf({ field: { x: 1, y: 2, free: true } }).toExtend<Change>();
  expectTypeOf({ field: { x: 1, y: 2, owner: null } }).not.toExtend<Change>();
});

describe("a call", () => {
  const call = () => outcomeOf(new Calls(access).call("buy", { count: 2 }));

  it("keeps its key at the next gateway", async () => {
    answers = [new Response("Bad Gateway", { status: 502 }), Response.json({ outcome: "called", result: 2 })];

    expect(await call()).toMatchObject({ result: 2 });
    expect(sent).toMatchObject(["a", "b"].map((host) => ({ url: `http://${host}/v1/calls/buy`, body: { count: 2 } })));
    expect(keys()).toEqual([expect.any(String), keys()[0]]);
  });

  it.each([
    ["no-such-call", 404],
    ["bad-answer", 502],
    ["no-game-server", 503],
    ["server-silent", 504],
  ])("is not repeated after %s", async (kind, status) => {
    answers = [problem(kind, status)];
    expect(await call()).toMatchObject({ kind, problem: expect.not.objectContaining({ applied: "unknown" }) });
    expect(sent).toHaveLength(1);
  });

  it("has an unknown outcome if an attempt was lost before the server fell silent", async () => {
    answers = [new TypeError("reset"), problem("server-silent", 504, { applied: "no" })];
    expect(await call()).toMatchObject({ kind: "server-silent", problem: { applied: "unknown" } });
  });

  it("is refused in the server's words", async () => {
    answers = [rejected("refused", { message: "Sold out." })];
    expect(await call()).toMatchObject({ kind: "refused", message: "Sold out." });
  });

  it("follows a game's gateway and its renewed token", async () => {
    const { open, sockets } = opener();
    const game = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open });
    const calls = new Calls(game);
    game.start("old");
    sockets[0]?.welcomes({ features: ["follows"] });
    sockets[0]?.says({ type: "renewed", token: "new" });

    await calls.call("wave");
    game.close();
    expect(sent).toMatchObject([
      { url: "http://one/v1/calls/wave", body: null, headers: { authorization: "Bearer new" } },
    ]);
  });
});

describe("shared documents", () => {
  it("have their key in the path, and their readers in the body", async () => {
    const field = { x: 1, y: 2, key: "elks" };
    await new Documents(access).write({ key: ".." }, "chest", 1, { readers: ["sid"] });
    await new Documents(access).remove(field, "sign");

    expect(sent).toMatchObject([
      { url: `http://a/v1/data/chest/~${"2e2e".padEnd(32, "0")}`, body: { value: 1, readers: ["sid"] } },
      { url: "http://a/v1/fields/1/2/data/sign" },
    ]);
  });

  it.each(["", "~", `~${"61".padEnd(32, "0")}`, "a/\0", "a/\ud800", "ä".repeat(33)])(
    "refuse the key %j",
    async (key) => {
      const documents = new Documents(access);
      await expect(documents.read({ key }, "chest")).rejects.toThrow(RangeError);
      await expect(documents.write({ key }, "chest", 1)).rejects.toThrow(RangeError);
      await expect(documents.remove({ key }, "chest")).rejects.toThrow(RangeError);
      expect(sent).toEqual([]);
    },
  );

  it("are listed past an empty page and a full queue", async () => {
    const last = { documents: [{ key: "elks" }], next: null };
    answers = [Response.json({ documents: [], next: "0f" }), problem("too-many", 429), Response.json(last)];
    const pages = new Documents(access).pages("chest", { limit: 2 });

    await pages.next();
    expect(await outcomeOf(pages.next())).toEqual({ done: false, value: last });
    expect(await pages.next()).toMatchObject({ done: true });
    expect(sent.map(({ url }) => new URL(url).search)).toEqual(["?limit=2", "?after=0f&limit=2", "?after=0f&limit=2"]);
  });
});
