/** Whatever is valid for a time, on a device that sleeps or whose clock is set. */

import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import {
  Accounts,
  Api,
  ApiError,
  Backoff,
  Calls,
  Documents,
  drawId,
  Game,
  type messages,
  Service,
  steadyNow,
} from "../src/index.ts";
import { type FakeSocket, opener, overloaded } from "./fakes.ts";

const MINUTE_MS = 60_000;
const OFFER = { with: "sid", give: { fields: [], acorns: 30 }, want: { fields: [], acorns: 0 } };
const UNKNOWN = { problem: { applied: "unknown" } };
const access = { gateways: ["http://a", "http://b"], token: "secret" };

let monotonicAheadMs = 0;
/** What the network does with each request, in turn. After these it loses every answer. */
let network: (() => Response | Promise<Response>)[];
let sent: RequestInit[];

const moveWall = (ms: number) => void vi.setSystemTime(Date.now() + ms);
const moveMonotonic = (ms: number) => {
  monotonicAheadMs += ms;
};

/** The ways in which time passes without a timer running. */
const SLEEPS: [string, (ms: number) => void][] = [
  ["the monotonic clock stands still", moveWall],
  ["the wall clock stands still", moveMonotonic],
  [
    "the wall clock is set back",
    (ms) => {
      moveMonotonic(ms);
      moveWall(-60 * MINUTE_MS);
    },
  ],
];

function lost(): never {
  throw new TypeError("the connection was reset");
}

const done = () => Response.json({ outcome: "done" });
const refused = (problem: messages.ProblemDetails) => () => Response.json(problem, { status: problem.status });

async function outcomeOf(request: Promise<unknown>): Promise<unknown> {
  const outcome = request.catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(5_000);
  return outcome;
}

beforeEach(() => {
  // The steady clock outlives a test, and would count the real time between two.
  vi.useFakeTimers({ now: 1_800_000_000_000 });
  const awake = performance.now.bind(performance);
  vi.spyOn(performance, "now").mockImplementation(() => awake() + monotonicAheadMs);

  network = [];
  sent = [];
  vi.stubGlobal("fetch", async (_: string, request: RequestInit) => {
    sent.push(request);
    return (network.shift() ?? lost)();
  });
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
  vi.useRealTimers();
});

describe.each(SLEEPS)("when %s", (_, sleep) => {
  const lostIn = (minutes: number) => () => {
    sleep(minutes * MINUTE_MS);
    return lost();
  };

  it.each([
    ["a call", () => new Calls(access).call("buy")],
    ["a trade offer", () => new Api(access.gateways).offerTrade("secret", OFFER)],
    ["a document's write", () => new Documents(access).write("scrat", "bag", 1)],
    ["a registration", () => new Api(access.gateways).enter("scrat", drawId())],
    ["a deletion", () => new Accounts(access.gateways).delete("scrat", "secret")],
  ])("%s is repeated after 7 minutes, and is unknown after 12", async (_, request) => {
    network = [lostIn(7), () => Response.json({ outcome: "deleted", player: {} })];
    expect(await outcomeOf(request())).not.toBeInstanceOf(Error);

    sent = [];
    network = [lostIn(12), done];
    expect(await outcomeOf(request())).toMatchObject(UNKNOWN);
    expect(sent).toHaveLength(1);
  });

  it("a sleep in the pause between attempts ends them", async () => {
    const call = new Calls(access).call("buy").catch((error: unknown) => error);
    await vi.advanceTimersByTimeAsync(100);
    sleep(12 * MINUTE_MS);

    expect(await outcomeOf(call)).toMatchObject(UNKNOWN);
    expect(sent).toHaveLength(1);
  });

  it("a retry that is still connecting is aborted on waking", async () => {
    network = [lost, () => new Promise(() => {})];
    void new Calls({ ...access, gateways: "http://a" }).call("buy");
    await vi.advanceTimersByTimeAsync(600);
    sleep(12 * MINUTE_MS);
    await vi.advanceTimersByTimeAsync(250);

    expect(sent.map(({ signal }) => signal?.aborted)).toEqual([false, true]);
  });

  it.each([
    ["a call", (key: string) => new Calls(access).call("buy", null, { key })],
    ["a document's write", (key: string) => new Documents(access).write("scrat", "bag", 1, { key })],
    ["a registration", (key: string) => new Api(access.gateways).enter("scrat", key)],
  ])("the caller's key for %s is sent for 8 minutes from its first use", async (_, request) => {
    const key = drawId();
    await outcomeOf(request(key));
    sleep(6 * MINUTE_MS);
    network = Array(5).fill(refused({ ...overloaded, retry_after_ms: 10 }));
    expect(await outcomeOf(request(key))).toMatchObject({ problem: { reason: "overloaded" } });

    sent = [];
    sleep(6 * MINUTE_MS);
    expect(await outcomeOf(request(key))).toMatchObject({ kind: "key-expired", ...UNKNOWN });
    expect(sent).toEqual([]);
  });

  it("a gateway's wait passes", () => {
    const backoff = new Backoff(1_000);
    backoff.failed(new ApiError(overloaded));
    sleep(MINUTE_MS);
    expect(backoff.leftMs).toBe(0);
  });

  describe("a game", () => {
    let game: Game;
    let sockets: FakeSocket[];
    const socket = () => sockets.at(-1) as FakeSocket;
    const pong = (time_ms: number) => socket().says({ type: "pong", id: socket().of("ping").at(-1)?.["id"], time_ms });

    beforeEach(() => {
      const fake = opener();
      sockets = fake.sockets;
      game = new Game({ gateways: ["http://a"], client: drawId(), open: fake.open });
      game.start("secret");
      socket().welcomes({ time_ms: 5_000 });
    });
    afterEach(() => game.close());

    it("does not send a command again after 12 minutes", async () => {
      const given = game.give(5, 6, { do: "abandon" });
      sleep(12 * MINUTE_MS);
      socket().dies();
      await vi.advanceTimersByTimeAsync(1_000);
      socket().welcomes();

      expect(socket().of("command")).toEqual([]);
      expect((await given).answer).toMatchObject(UNKNOWN);
    });

    it("knows the world's time on waking, also after a pong from before the sleep", () => {
      sleep(12 * MINUTE_MS);
      expect(game.now()).toBe(5_000 + 12 * MINUTE_MS);
      pong(5_000);
      expect(game.now()).toBe(5_000 + 12 * MINUTE_MS);
    });

    it("pings at once on waking, and leaves a dead socket", async () => {
      pong(5_000);
      sleep(12 * MINUTE_MS);
      await vi.advanceTimersByTimeAsync(250);
      expect(socket().of("ping")).toHaveLength(2);
      await vi.advanceTimersByTimeAsync(4_250);
      expect(sockets[0]?.closed).toBe(true);
    });
  });
});

it("a key that has its outcome, or has surely had no effect, may be used a day later", async () => {
  const rejected = () => Response.json({ outcome: "rejected", reason: "refused" }, { status: 409 });
  const noSuchCall = refused({ ...overloaded, status: 404 });

  for (const answers of [[lost, done], [lost, rejected], [noSuchCall]]) {
    const key = drawId();
    network = [...answers, () => Response.json({ outcome: "again" })];
    await outcomeOf(new Calls(access).call("gift", null, { key }));
    moveWall(1_440 * MINUTE_MS);
    expect(await outcomeOf(new Calls(access).call("gift", null, { key }))).toEqual({ outcome: "again" });
  }
});

it.each([
  ["a grant", () => new Service(access).grant("scrat", { acorns: 1, key: "order/1" })],
  ["a sign-out", () => new Accounts(access.gateways).signOutEverywhere("scrat", "secret", "key")],
  ["an entry with a recovery code", () => new Api(access.gateways).enter("scrat", "key", { recoveryCode: "code" })],
])("%s, which stays safe to repeat, may be repeated a day later", async (_, request) => {
  expect(await outcomeOf(request())).toMatchObject(UNKNOWN);
  moveWall(1_440 * MINUTE_MS);
  network = [done];
  expect(await outcomeOf(request())).toEqual({ outcome: "done" });
});

it("a token that expires between two attempts leaves the outcome unknown", async () => {
  network = [lost, refused({ type: "urn:icefarm:problem:bad-token", title: "", status: 401 })];
  expect(await outcomeOf(new Calls(access).call("buy"))).toMatchObject({ kind: "bad-token", ...UNKNOWN });
});

it("short sleeps add up, and a wall clock that jitters adds nothing", () => {
  const passed = (steps: number[]) => {
    const start = steadyNow();
    for (const step of steps) {
      moveWall(step);
      steadyNow();
    }
    return steadyNow() - start;
  };

  expect(passed(Array(100).fill([-100, 100]).flat())).toBe(0);
  expect(passed(Array(100).fill(500))).toBeGreaterThanOrEqual(49_000);
});
