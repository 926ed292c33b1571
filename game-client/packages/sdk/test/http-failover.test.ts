/** HTTP calls while gateways fail. */

import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Accounts, Api, Game, Service } from "../src/index.ts";
import { listed, opener, overloaded, stopping } from "./fakes.ts";

type Gateway = (path: string) => Promise<Response>;
const OK = { outcome: "ok", receipts: [] };
const LIST = ["http://a", "http://b", "http://c"];

const serves: Gateway = async () => Response.json(OK);
const dead: Gateway = () => Promise.reject(new TypeError("refused"));
const frozen: Gateway = () => new Promise(() => {});
const refuses =
  (body: object, status = 503): Gateway =>
  async () =>
    Response.json(body, { status, headers: { "x-request-id": "r7" } });

let gateways: Record<string, Gateway>;
let asked: { readonly host: string; readonly request: string }[];
let probes: number;
const hosts = () => asked.map(({ host }) => host);

beforeEach(() => {
  vi.useFakeTimers();
  [gateways, asked, probes] = [{}, [], 0];
  vi.stubGlobal("fetch", (url: string, { signal, ...request }: RequestInit) => {
    const { host, pathname } = new URL(url);
    if (pathname === "/healthz") probes += 1;
    else asked.push({ host, request: JSON.stringify([pathname, request]) });

    return new Promise((settle, fail) => {
      signal?.addEventListener("abort", () => fail(signal.reason));
      (gateways[host] ?? serves)(pathname).then(settle, fail);
    });
  });
});
afterEach(() => {
  vi.unstubAllGlobals();
  vi.useRealTimers();
});

/** The result or the error of a call, if it has one after `ms`. */
function within(ms: number, call: Promise<unknown>): Promise<unknown> {
  const result = call.catch((error: unknown) => error);
  return vi.advanceTimersByTimeAsync(ms).then(() => Promise.race([result, "pending"]));
}

const FAULTS = {
  dead,
  frozen,
  stopping: refuses(stopping),
  overloaded: refuses(overloaded),
  "lost by its proxy": refuses({}, 502),
};
const CALLS = {
  "a read": () => new Api(LIST).readView({ x: 0, y: 0, w: 1, h: 1 }),
  "a registration": () => new Api(LIST).enter("sid", "key"),
  "a trade": () => new Api(LIST).acceptTrade("token", "sid-7"),
  "a login": () => new Accounts(LIST).loginWith("Acme", "jwt").finish(),
  "a grant": () => new Service({ gateways: LIST, token: "token" }).grant("sid", { acorns: 1, key: "key" }),
  "a ranking": () => new Api(LIST).history().top("land"),
};

describe.each(Object.entries(FAULTS))("if the first gateway is %s", (_, fault) => {
  beforeEach(() => {
    gateways = { a: fault };
  });

  it.each(Object.entries(CALLS))("%s goes to the next one, unchanged", async (_, call) => {
    expect(await within(4_000, call())).toMatchObject(OK);
    expect(hosts()).toEqual(["a", "b"]);
    expect(asked[1]?.request).toBe(asked[0]?.request);
    expect(vi.getTimerCount()).toBe(0);
  });

  it("a game's calls use a near one, and return later", async () => {
    const { open, sockets } = opener();
    const game = new Game({ gateways: ["http://a"], client: "0123456789abcdef", open });
    game.start();
    sockets[0]?.welcomes({ player: null, nodes: [listed("far", "there"), listed("b")] });
    // Otherwise the socket would move too.
    game.close();

    expect(await within(4_000, game.api.chunks("sid"))).toEqual(OK);
    expect(await within(0, game.accounts.loginOptions())).toEqual(OK);
    gateways = {};
    await vi.advanceTimersByTimeAsync(30_000);
    await game.history.top("land");
    expect(hosts()).toEqual(["a", "b", "b", "a"]);
  });
});

it.each([serves, dead])("a slow answer is awaited unless the probe meets silence (%#)", async (health) => {
  const slow: Gateway = (path) => new Promise((settle) => setTimeout(() => settle(serves(path)), 9_000));
  gateways = { a: (path) => (path === "/healthz" ? health : slow)(path) };
  expect(await within(9_000, CALLS["a trade"]())).toEqual(OK);
  expect(hosts()).toEqual(["a"]);
});

it("long polls are probed only once they are overdue, and share the probe", async () => {
  gateways = { a: frozen };
  const polls = Promise.all([1, 2].map(() => new Api(LIST).history().events({ waitMs: 10_000 })));
  expect([await within(10_000, polls), probes]).toEqual(["pending", 0]);
  expect([await within(4_000, polls), probes]).toEqual([[OK, OK], 1]);
});

it("a read that the cluster refuses is not repeated", async () => {
  gateways = { a: refuses({ ...overloaded, missing: [] }) };
  await expect(CALLS["a read"]()).rejects.toMatchObject({ requestId: "r7" });
  expect(hosts()).toEqual(["a"]);
});

it("if all gateways fail, the error has the refusal and admits an unknown outcome", async () => {
  gateways = { a: refuses(overloaded), b: dead, c: dead };
  await expect(CALLS["a registration"]()).rejects.toMatchObject({
    requestId: "r7",
    problem: { reason: "overloaded", applied: "unknown" },
  });
  expect(hosts()).toEqual(["a", "b", "c"]);
});

it("no gateway gets a retry before its retry_after_ms", async () => {
  gateways = { a: FAULTS.overloaded, b: FAULTS.overloaded, c: FAULTS.overloaded };
  const grant = CALLS["a grant"]();
  await within(overloaded.retry_after_ms, grant);
  expect(hosts()).toEqual(["a", "b", "c"]);
  gateways = {};
  expect(await within(1_000, grant)).toEqual(OK);
});

it.each([{}, { outcome: "rejected", reason: "name_taken" }])("an error has the request id: %j", async (body) => {
  gateways = { a: refuses(body, 409) };
  await expect(CALLS["a registration"]()).rejects.toMatchObject({ requestId: "r7" });
});
