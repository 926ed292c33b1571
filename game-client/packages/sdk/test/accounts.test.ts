import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Accounts, Api, type ApiError, Game, Service } from "../src/index.ts";
import { gone, opener } from "./fakes.ts";

type Reply = () => Response;
const ok =
  (body: object = {}): Reply =>
  () =>
    Response.json(body);
const problem =
  (kind: string, status: number, more: object = {}): Reply =>
  () =>
    Response.json({ type: `urn:icefarm:problem:${kind}`, title: kind, status, ...more }, { status });
const dies: Reply = () => {
  throw new TypeError("the connection was reset");
};

/** What the gateways do with each request, in turn; the last of these is repeated. */
let replies: Reply[];
let asked: { readonly url: string; readonly headers: Record<string, string>; readonly body: unknown }[];

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval"] });
  [replies, asked] = [[ok()], []];
  vi.stubGlobal("fetch", async (url: string, { headers, body }: RequestInit) => {
    asked.push({ url, headers: headers as Record<string, string>, body: body && JSON.parse(String(body)) });
    return (replies.length > 1 ? replies.shift() : replies[0])?.();
  });
});
afterEach(() => {
  vi.unstubAllGlobals();
  vi.useRealTimers();
});

/** The result or the error of a call, after all of its retries. */
async function settled(call: Promise<unknown>): Promise<unknown> {
  const result = call.catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(10_000);
  return result;
}

describe("a service", () => {
  const service = () => new Service({ gateways: ["http://one", "two:80"], token: "secret" });

  it("repeats a grant unchanged at the next gateway, and stays there", async () => {
    replies = [dies, ok({ repeated: true })];
    const shop = service();
    expect(await settled(shop.grant("a/b", { acorns: 5n, key: "order/1" }))).toEqual({ repeated: true });
    await shop.spoil(1, 2, { key: "storm" });
    expect(asked.map(({ url }) => url)).toEqual([
      "http://one/v1/players/~612f6200000000000000000000000000/grant",
      "http://two:80/v1/players/~612f6200000000000000000000000000/grant",
      "http://two:80/v1/fields/1/2/spoil",
    ]);
    for (const { body } of asked.slice(0, 2)) expect(body).toEqual({ acorns: 5, key: "order/1" });
  });

  it.each(["", ".", "..", "sid/", "я\\", "sid;a", "si%64", "~".padEnd(33, "61")])(
    "sends the name %j in hex form",
    async (name) => {
      await service().grant(name, { acorns: 5, key: "k" });
      expect(asked[0]?.url).toBe(`http://one/v1/players/~${Buffer.from(name).toString("hex").padEnd(32, "0")}/grant`);
    },
  );

  it("sends other names as earlier gateways expect them", async () => {
    await service().grant("100% Jr.#1", { acorns: 5, key: "k" });
    expect(asked[0]?.url).toBe("http://one/v1/players/100%25%20Jr.%231/grant");
  });

  it("names a proxy's password prompt", async () => {
    replies = [() => new Response("<html>", { status: 401 })];
    await expect(service().grant("sid", { acorns: 5, key: "k" })).rejects.toThrow("a proxy asks for a password");
  });

  it("says that the outcome is unknown if no gateway answers", async () => {
    replies = [dies, problem("unavailable", 503, { applied: "no" })];
    expect(await settled(service().charge("sid", { acorns: 5, key: "k" }))).toMatchObject({
      problem: { applied: "unknown" },
    });
  });

  it("repeats neither a rejection nor a request that would have to wait for minutes", async () => {
    const rejected = { outcome: "rejected", reason: "too_few_acorns", acorns: 3 };
    replies = [
      () => Response.json(rejected, { status: 409 }),
      problem("too-many-requests", 429, { retry_after_ms: 3_600_000 }),
    ];
    expect(await settled(service().charge("sid", { acorns: 5, key: "k" }))).toMatchObject({ rejected });
    expect(await settled(service().login("acct-2", { name: "sid" }))).toMatchObject({ kind: "too-many-requests" });
    expect(asked).toHaveLength(2);
  });

  it("sends only what was given, and never a rounded amount", async () => {
    await service().audit({ player: "a&b", before: undefined, limit: 2 });
    await service().login("acct-2", { link: "token" });
    await service().export("sid", "grüßt");
    await expect(service().grant("sid", { acorns: 2n ** 53n + 1n, key: "k" })).rejects.toThrow(RangeError);
    expect(asked).toHaveLength(3);
    expect(asked[0]?.url).toBe("http://one/v1/audit?player=a%26b&limit=2");
    expect(asked[1]?.body).toEqual({ external_id: "acct-2", link: "token" });
    expect(asked[2]?.headers).toEqual({ authorization: "Bearer secret", "icefarm-reason": "gr%C3%BC%C3%9Ft" });
  });

  it("asks for a new player's wallet in a region", async () => {
    await service().login("acct-2", { name: "Anna", walletRegion: "TO" });
    expect(asked[0]?.body).toEqual({ external_id: "acct-2", name: "Anna", wallet_region: "TO" });
  });

  it("repeats a ban under its key, and gives the next ban another", async () => {
    replies = [dies, ok()];
    await settled(service().ban("sid"));
    await service().ban("sid");
    const [first, repeat, next] = asked.map(({ headers }) => headers["idempotency-key"]);
    expect(repeat).toBe(first);
    expect(next).not.toBe(first);
  });

  it("does support's work, and sends new members only when they are asked for", async () => {
    replies = [ok({ player: { name: "sid" } })];
    expect(await service().findAccount({ external_id: "a/b" }, "ticket 7")).toEqual({ name: "sid" });
    await service().unlink("sid", { login: "Acme", reason: "stolen" });
    await service().ban("sid", "spam", { for_s: 60 });
    await service().ban("sid", "spam");
    await service().charge("sid", { acorns: 5, key: "k", up_to: true });
    await service().cancelDeletion("sid", "regrets");
    expect(asked.map(({ url, body }) => [url.replace("http://one/v1/", ""), body])).toEqual([
      ["accounts/find", { external_id: "a/b", reason: "ticket 7" }],
      ["players/sid/unlink", { login: "Acme", reason: "stolen" }],
      ["players/sid/ban", { reason: "spam", for_s: 60 }],
      ["players/sid/ban", { reason: "spam" }],
      ["players/sid/charge", { acorns: 5, key: "k", up_to: true }],
      ["players/sid/cancel-deletion", { reason: "regrets" }],
    ]);
  });
});

describe("a login", () => {
  const accounts = new Accounts("http://one");
  const pending = { provider: "Acme", redirectUri: "http://one/", url: "", state: "s", nonce: "n", verifier: "v" };

  it.each(["?state=other&code=c", "?code=c", "?state=s&error=access_denied"])("does not go on from %s", (address) => {
    expect(() => accounts.resumeLogin(pending, address)).toThrow(expect.objectContaining({ kind: "bad-login" }));
  });

  it("spends its code once, and keeps the ID token out of errors", async () => {
    const taken = () => Response.json({ outcome: "rejected", reason: "name_taken" }, { status: 409 });
    replies = [
      problem("not-linked", 404, { id_token: "jwt" }),
      taken,
      problem("unavailable", 503, { id_token: "jwt" }),
    ];
    const login = accounts.resumeLogin(pending, "http://one/?state=s&code=c");
    expect(await settled(login.finish({ name: "sid" }))).toMatchObject({ kind: "name_taken" });
    expect(((await settled(login.finish({ name: "sid2" }))) as ApiError).problem).not.toHaveProperty("id_token");
    expect(asked.slice(0, 3).map(({ body }) => body)).toEqual([
      { provider: "Acme", nonce: "n", code: "c", verifier: "v", redirect_uri: "http://one/" },
      { provider: "Acme", nonce: "n", id_token: "jwt", name: "sid" },
      { provider: "Acme", nonce: "n", id_token: "jwt", name: "sid2" },
    ]);
  });

  it("is not offered by a gateway of an earlier release", async () => {
    replies = [problem("no-such-path", 404)];
    expect(await accounts.loginOptions()).toMatchObject({ registration_open: true, providers: [] });
  });
});

describe("a player", () => {
  it("repeats a sign-out with the same token and key, even if the token is renewed meanwhile", async () => {
    replies = [dies, ok({ token: "new" })];
    const tokens = ["first", "second"];
    const accounts = new Accounts("http://one", undefined, () => tokens.shift() ?? "");
    expect(await settled(accounts.signOutEverywhere("sid", "old", "key"))).toEqual({ token: "new" });
    expect(asked[1]).toEqual(asked[0]);
    expect(asked[0]?.headers["idempotency-key"]).toBe("key");
  });

  it("has deleted the account if the retry finds it deleted, but not if the token is revoked", async () => {
    const accounts = new Accounts("http://one");
    replies = [
      dies,
      problem("bad-token", 401, { reason: "deleted" }),
      problem("bad-token", 401, { reason: "revoked" }),
    ];
    expect(await settled(accounts.delete("sid", "token"))).toBeUndefined();
    expect(await settled(accounts.delete("sid", "token"))).toMatchObject({ kind: "bad-token" });
  });

  it("learns that a deletion waits, even if the first answer is lost", async () => {
    const accounts = new Accounts("http://one");
    replies = [ok({ outcome: "scheduled", player: { deletion_due_ms: 7 } }), dies, problem("deletion-scheduled", 403)];
    expect(await settled(accounts.requestDeletion("sid", "token"))).toEqual({ scheduled: true, dueMs: 7 });
    expect(await settled(accounts.requestDeletion("sid", "token"))).toEqual({ scheduled: true });
    expect(await settled(accounts.delete("sid", "token"))).toBeUndefined();
  });

  it("repeats the removal of a login with the same key", async () => {
    replies = [dies, ok({ token: "new" })];
    expect(await settled(new Accounts("http://one").unlink("sid", "old", "key", "Acme"))).toEqual({ token: "new" });
    expect(asked[1]).toEqual(asked[0]);
    expect(asked[0]).toMatchObject({ headers: { "idempotency-key": "key" }, body: { login: "Acme" } });
  });

  it("may offer a bigint in a trade", async () => {
    const offer = { with: "sid", give: { fields: [], acorns: 5n }, want: { fields: [], acorns: 2 } };
    await new Api("http://one").offerTrade("token", offer);
    expect(asked[0]?.body).toMatchObject({ give: { acorns: 5 }, want: { acorns: 2 } });
  });
});

describe("a game", () => {
  function playing() {
    const { open, sockets } = opener();
    const game = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open });
    game.start("old");
    sockets[0]?.welcomes();
    return { game, sockets };
  }

  it("takes a renewed token for reconnects and for HTTP, and tells the program", async () => {
    const { game, sockets } = playing();
    const renewed = vi.fn();
    game.on("renewed", renewed);
    sockets[0]?.says({ type: "renewed", token: "new", recovery_code: "code" });
    expect(renewed).toHaveBeenCalledExactlyOnceWith({ token: "new", recoveryCode: "code" });
    for (const token of ["old", "another"]) await game.api.trades(token);
    expect(asked.map(({ headers }) => headers["authorization"])).toEqual(["Bearer new", "Bearer another"]);
    sockets[0]?.dies();
    await vi.advanceTimersByTimeAsync(0);
    sockets[1]?.welcomes();
    expect(sockets[1]?.sent[0]).toMatchObject({ token: "new", renews: true });

    // One player's old token must not act as the next player.
    game.start("another");
    asked = [];
    await game.api.trades("old");
    expect(asked[0]?.headers["authorization"]).toBe("Bearer old");
  });

  it.each([gone, { type: "urn:icefarm:problem:banned", title: "Banned", status: 403 }])(
    "ends for good at a bye with status $status",
    async (problem) => {
      const { game, sockets } = playing();
      const claim = game.give(5, 6, { do: "claim" });
      sockets[0]?.says({ type: "bye", problem });
      sockets[0]?.dies();
      await vi.advanceTimersByTimeAsync(60_000);
      expect(game.status).toEqual({ state: "refused", problem });
      expect(sockets).toHaveLength(1);
      expect(await claim).toMatchObject({ done: false });
    },
  );

  it("takes a price as a number too, if it is whole", async () => {
    const { game, sockets } = playing();
    void game.give(5, 6, { do: "offer", price: 25 });
    expect(sockets[0]?.of("command")).toMatchObject([{ price: 25n }]);
    expect(game.shown(5, 6).state?.price).toBe(25n);
    await expect(game.give(5, 6, { do: "buy", at_most: 2.5 })).rejects.toThrow(RangeError);
  });
});
