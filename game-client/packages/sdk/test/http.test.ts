import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Api, ApiError } from "../src/http.ts";

const away = (applied: string) => ({ type: "urn:icefarm:problem:unavailable", title: "", status: 503, applied });
const fast = { type: "urn:icefarm:problem:too-many-requests", title: "", status: 429, retry_after_ms: 10 };
const says = (body: object, status = 200) => new Response(JSON.stringify(body), { status });
/** An answer that breaks off. */
const half = () => new Response('{ "outcome": "trad');

/** What the gateway does with each request, in turn; the last of these is repeated. */
let does: (() => Response | Promise<Response>)[];
let asked: { readonly url: string; readonly key: string | null; readonly token: string | null }[];
let gateway: string;
let api: Api;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  asked = [];
  gateway = "http://one/";
  api = new Api(
    () => gateway,
    async (url, request) => {
      const headers = new Headers(request?.headers);
      asked.push({ url: String(url), key: headers.get("idempotency-key"), token: headers.get("authorization") });
      const [answer = half] = does.length > 1 ? does.splice(0, 1) : does;
      const gaveUp = new Promise<never>((_, fail) => {
        request?.signal?.addEventListener("abort", () => fail(request.signal?.reason));
      });
      return Promise.race([answer(), gaveUp]);
    },
  );
});
afterEach(() => {
  vi.useRealTimers();
});

/** Accepts a trade; returns the outcome, or the problem. */
async function accept(): Promise<unknown> {
  const accepted = api.acceptTrade("token", "sid-7").then(
    ({ outcome }) => outcome,
    (error: unknown) => (error instanceof ApiError ? error.problem : error),
  );
  await vi.runAllTimersAsync();
  return accepted;
}

describe("a trade", () => {
  it("is asked for again with its key, at the gateway that is in use by then", async () => {
    const dies = () => {
      gateway = "http://two";
      throw new TypeError("the connection was reset");
    };
    does = [dies, half, () => new Response("Bad Gateway", { status: 502 }), () => says({ outcome: "traded" })];
    expect(await accept()).toBe("traded");
    expect(new Set(asked.map(({ key }) => key)).size).toBe(1);
    expect(asked.map(({ url }) => url.replace("/v1/trades/sid-7/accept", ""))).toEqual([
      "http://one",
      ...["http://two", "http://two", "http://two"],
    ]);
  });

  it("waits where the player was too fast, as commands do", async () => {
    does = [() => says(fast, 429), () => says({ outcome: "traded" })];
    expect(await accept()).toBe("traded");
    expect(asked).toHaveLength(2);
  });

  it("that the rules reject says what is wrong with it", async () => {
    const rejected = { outcome: "rejected", reason: "too_few_acorns", acorns: 3, price: 5 };
    does = [() => says(rejected, 409)];
    const refused = api.acceptTrade("token", "sid-7");
    await expect(refused).rejects.toMatchObject({ kind: "too_few_acorns", message: "too few acorns", rejected });
  });

  it("that may have been made is not told as one that was not", async () => {
    does = [half, () => says(away("no"), 503)];
    expect(await accept()).toMatchObject({ status: 503, applied: "unknown" });
    does = [() => says(away("unknown"), 503), () => says(fast, 429)];
    expect(await accept()).toMatchObject({ status: 429, applied: "unknown" });
    does = [() => says(away("no"), 503)];
    expect(await accept()).toMatchObject({ status: 503, applied: "no" });
    does = [() => says(fast, 429)];
    expect(await accept()).toEqual(fast);
  });
});

it("a gateway that never answers is given up", async () => {
  does = [() => new Promise(() => {})];
  const read = expect(api.field(5, 6)).rejects.toThrow("http://one cannot be reached: it does not answer");
  await vi.advanceTimersByTimeAsync(20_000);
  await read;
  expect(vi.getTimerCount()).toBe(0);
});

it("a field is read by its place", async () => {
  does = [() => says({ outcome: "ok", field: { x: 5, y: 6, owner: null } })];
  await expect(api.field(5, 6)).resolves.toMatchObject({ owner: null });
  expect(asked).toMatchObject([{ url: "http://one/v1/fields/5/6" }]);
});

it("a token that no header can hold is refused by the gateway, not taken for a broken connection", async () => {
  does = [() => says({ type: "urn:icefarm:problem:bad-token", title: "", status: 401 }, 401)];
  await expect(api.trades("0f1e…")).rejects.toMatchObject({ kind: "bad-token" });
  expect(asked).toMatchObject([{ token: "Bearer 0f1e%E2%80%A6" }]);
});

it("an address may be typed without http://", async () => {
  does = [() => says({ outcome: "ok", field: { x: 5, y: 6, owner: null } })];
  const typed = ["localhost:8080", "[::1]:8080/", "https://farm.example", ""];
  for (gateway of typed) await api.field(5, 6);
  expect(asked.map(({ url }) => url.replace("/v1/fields/5/6", ""))).toEqual([
    ...["http://localhost:8080", "http://[::1]:8080", "https://farm.example", ""],
  ]);
});

describe("a cheer", () => {
  it("is repeated if its answer is lost", async () => {
    does = [half, () => says({ outcome: "cheered" })];
    const cheered = api.cheer("token", 5, 6);
    await vi.runAllTimersAsync();
    expect((await cheered).outcome).toBe("cheered");
    const request = { url: "http://one/v1/fields/5/6/cheer", token: "Bearer token" };
    expect(asked).toMatchObject([request, request]);
  });

  it("is unsupported on a gateway without the routes", async () => {
    does = [() => says({ type: "urn:icefarm:problem:no-such-path", title: "", status: 404 }, 404)];
    await expect(api.cheer("token", 5, 6)).rejects.toMatchObject({ kind: "unsupported" });
    await expect(api.readCheers({ x: 0, y: 0, w: 1, h: 1 })).rejects.toMatchObject({ kind: "unsupported" });
  });
});
