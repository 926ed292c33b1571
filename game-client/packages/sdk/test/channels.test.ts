/** Channels over HTTP and on the WebSocket. */

import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Channels, FollowedChannel, Game, type LinesChange } from "../src/index.ts";
import { type FakeSocket, opener, overloaded, rules } from "./fakes.ts";

const TOWN = { name: "town", chunk: [1, 2] as [number, number] };
const WELCOME = {
  features: ["follows", "channels", "requests"],
  rules: { ...rules, channels: [{ name: "town", on: "chunk", keep: 3, max_age_h: 1 }] },
};
const fetched = vi.fn<(url: string, request: RequestInit) => Promise<Response>>();

let sockets: FakeSocket[];
let game: Game;

const last = () => sockets.at(-1) as FakeSocket;

function reconnect(welcome: object = {}): void {
  game.start("secret");
  last().welcomes({ ...WELCOME, ...welcome });
  vi.advanceTimersByTime(0);
}

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal("fetch", fetched);
  fetched.mockReset().mockImplementation(async () => Response.json({ number: 1 }));

  const fake = opener();
  sockets = fake.sockets;
  game = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open: fake.open, tunnel: true });
  reconnect();
});
afterEach(() => {
  game.close();
  vi.unstubAllGlobals();
  vi.useRealTimers();
});

describe("requests", () => {
  const service = () => new Channels({ gateways: ["http://one"], token: "service" });

  it("each kind of holder has its path, and an address with two holders has none", async () => {
    await service().read(TOWN, { after: 7, read: "strong" });
    await service().report({ name: "mail", player: "sid" }, 3);
    await service().remove({ name: "hall", key: "a/b" }, 4, "spam");

    expect(fetched.mock.calls.map(([url]) => url)).toEqual([
      "http://one/v1/chunks/1/2/channels/town?after=7&read=strong",
      "http://one/v1/players/sid/channels/mail/lines/3/report",
      `http://one/v1/channels/hall/~${"612f62".padEnd(32, "0")}/lines/4/remove`,
    ]);
    await expect(service().read({ ...TOWN, player: "sid" })).rejects.toThrow(RangeError);
  });

  it("a post without an answer is repeated with its key", async () => {
    fetched.mockRejectedValueOnce(new Error("reset"));
    const posted = service().post({ name: "mail", player: "sid" }, { text: "Hello" });
    await vi.advanceTimersByTimeAsync(600);

    expect(await posted).toEqual({ number: 1 });
    const [first, second] = fetched.mock.calls.map(([, { headers, body }]) => ({ headers, body }));
    expect(first).toMatchObject({
      headers: { "idempotency-key": expect.any(String) },
      body: '{"value":{"text":"Hello"}}',
    });
    expect(second).toEqual(first);
  });

  it("a gateway without the routes is reported as too old", async () => {
    fetched.mockResolvedValue(
      Response.json({ type: "urn:icefarm:problem:no-such-path", title: "", status: 404 }, { status: 404 }),
    );
    await expect(service().post(TOWN, "Hello")).rejects.toMatchObject({ kind: "unsupported" });
  });

  it("a game's requests use its socket, except for a removal", async () => {
    const channels = new Channels(game);
    const requests = [channels.read(TOWN), channels.post({ name: "hall", key: "elks" }, 1), channels.report(TOWN, 1)];
    for (const { id } of last().of("request"))
      last().says({ type: "response", id, status: 200, request_id: "a", body: "{}" });
    await Promise.all([...requests, channels.remove(TOWN, 1, "spam")]);

    expect(last().of("request")).toHaveLength(3);
    expect(fetched).toHaveBeenCalledOnce();
  });
});

describe("following", () => {
  let town: FollowedChannel;
  let changes: LinesChange[];
  let refusals: string[];

  const numbers = () => town.lines.map(({ number }) => number);
  const afters = () =>
    last()
      .of("listen")
      .map(({ after }) => after);
  const reply = (message: object) => last().says({ id: last().of("listen")[0]?.["id"], ...message });

  function push(posted: readonly number[], more: object = {}): void {
    const lines = posted.map((number) => ({
      number: BigInt(number),
      time_ms: BigInt(Date.now()),
      player: "sid",
      value: '"7"',
    }));
    reply({ type: "lines", lines, next: BigInt(posted.at(-1) ?? 0), ...more });
  }

  beforeEach(() => {
    changes = [];
    refusals = [];
    town = new FollowedChannel(game, TOWN);
    town.on("change", (change) => changes.push(change));
    town.on("refused", ({ kind }) => refusals.push(kind));
    vi.advanceTimersByTime(0);
    push([1, 2]);
  });

  it("a line outside `kept` goes, and an older one inside stays", () => {
    push([3, 4], {
      kept: [
        [1n, 1n],
        [3n, 4n],
      ],
    });
    expect(numbers()).toEqual([1, 3, 4]);
    expect(changes.at(-1)?.removed).toEqual([2]);
  });

  it("a gap with a lower `next` replaces all lines, and a reconnect resumes from there", () => {
    push([1], { gap: true });
    expect(changes.at(-1)).toMatchObject({ added: [{ number: 1 }], removed: [1, 2], gap: true });
    reconnect();
    expect(afters()).toEqual([1]);
  });

  it("a value is parsed once, and a reconnect resumes after the last number, however large", () => {
    push([2 ** 50]);
    reconnect();
    expect(afters()).toEqual([2n ** 50n]);

    push([2 ** 50, 2 ** 50 + 1]);
    expect(changes.flatMap(({ added }) => added.map(({ number }) => number))).toEqual([1, 2, 2 ** 50, 2 ** 50 + 1]);
    expect(town.lines[0]?.value).toBe("7");
  });

  it("a removal is told once, although the gateway repeats it", () => {
    push([], { removed: [1] });
    push([], { removed: [1] });
    expect(changes.slice(1)).toEqual([{ added: [], removed: [1], gap: false }]);
    expect(numbers()).toEqual([2]);
  });

  it("lines beyond the channel's count or age go", () => {
    push([3, 4]);
    expect(numbers()).toEqual([2, 3, 4]);

    vi.setSystemTime(Date.now() + 3_700_000);
    reconnect();
    push([5]);
    expect(numbers()).toEqual([5]);
  });

  it("a gap drops the lines before it", () => {
    push([9], { gap: true });
    expect(changes.at(-1)).toMatchObject({ removed: [1, 2], gap: true });
  });

  it.each([{ cluster: "c2" }, { player: "sid" }])("a welcome with %o drops the lines, and starts again", (welcome) => {
    reconnect(welcome);
    expect(numbers()).toEqual([]);
    expect(afters()).toEqual([0]);
  });

  it("a rate limit is retried after the gateway's pause", () => {
    reply({ type: "problem", problem: { ...overloaded, status: 429, retry_after_ms: 1_000 } });
    vi.advanceTimersByTime(999);
    expect(afters()).toEqual([0]);
    vi.advanceTimersByTime(501);
    expect(afters()).toEqual([0, 2]);
    expect(refusals).toEqual([]);
  });

  it("a reader who loses access loses the lines, frees the slot, and may ask again", () => {
    reply({ type: "problem", problem: { type: "urn:icefarm:problem:not-allowed", title: "", status: 403 } });
    expect(refusals).toEqual(["not-allowed"]);
    expect(numbers()).toEqual([]);
    expect(last().of("unlisten")).toHaveLength(1);

    town.retry();
    vi.advanceTimersByTime(0);
    expect(afters()).toEqual([0, 0]);
  });

  it("an older gateway is not asked, but the next one is", () => {
    reconnect({ features: ["follows"] });
    expect([...afters(), ...last().of("unlisten")]).toEqual([]);
    expect(refusals).toEqual(["unsupported"]);

    reconnect();
    expect(afters()).toEqual([2]);
  });

  it("a closed channel frees its slot, and takes no more lines", () => {
    town.close();
    push([3]);
    expect(last().of("unlisten")).toHaveLength(1);
    expect(numbers()).toEqual([1, 2]);

    reconnect();
    expect(afters()).toEqual([]);
  });
});
