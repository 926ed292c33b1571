/** Where a connection goes after it has lost its gateway, and when. */

import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Connection } from "../src/connection.ts";
import { GatewayPool, MAX_LEARNED } from "../src/gateway-pool.ts";
import { listed, opener, overloaded, stopping } from "./fakes.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function client(...gateways: string[]) {
  const { open, sockets } = opener();
  const connection = new Connection({ gateways, client: "0123456789abcdef", open });
  connection.start(undefined, () => []);

  const socket = () => sockets.at(-1) ?? expect.unreachable();
  const host = () => new URL(socket().url).host;
  const waitMs = () => (connection.status.state === "waiting" ? connection.status.retryAtMs - Date.now() : Number.NaN);
  const lose = (bye?: object) => {
    if (bye) socket().says({ type: "bye", ...bye });
    socket().onclose?.({ code: 1006, reason: "" });
  };
  /** Loses the socket, and returns the host of the next attempt. */
  const next = (bye?: object) => {
    lose(bye);
    vi.advanceTimersToNextTimer();
    return host();
  };
  return { connection, socket, host, waitMs, lose, next };
}

it("the clients of a dead gateway spread over its region, and over a second", () => {
  const nodes = [listed("far", "there"), listed("b"), listed("c"), listed("d")];
  const clients = Array.from({ length: 600 }, () => client("http://a"));
  for (const { socket, lose } of clients) {
    socket().welcomes({ nodes });
    lose();
  }
  const quarters = clients.map(({ waitMs }) => Math.floor(waitMs() / 250.001));
  vi.advanceTimersByTime(1_000);
  const hosts = clients.map(({ host }) => host());

  expect(new Set(hosts)).toEqual(new Set(["b", "c", "d"]));
  for (const host of new Set(hosts)) expect(hosts.filter((one) => one === host).length).toBeLessThanOrEqual(300);
  expect(new Set(quarters)).toEqual(new Set([0, 1, 2, 3]));
});

it("a round goes through the region, its backups, the configured addresses, and other regions", () => {
  const { socket, next } = client("http://a", "http://configured");
  socket().welcomes({ nodes: [listed("far", "there"), { ...listed("backup"), backup: true }, listed("b")] });
  expect([next(), next(), next(), next()]).toEqual(["b", "backup", "configured", "far"]);
  expect(["a", "b"]).toContain(next());
});

it("the region stays that of the first welcome", () => {
  const { socket, next } = client("http://a");
  socket().welcomes({ nodes: [listed("far", "there")] });
  next();
  socket().welcomes({ region: "there", nodes: [listed("far2", "there"), listed("b")] });
  expect(next()).toBe("b");
});

it("a stopping gateway's client resumes at once, at a gateway from the bye", () => {
  const { socket, lose, host } = client("http://a");
  socket().welcomes({ nodes: [] });
  lose({ problem: stopping, nodes: [listed("b")] });
  vi.advanceTimersByTime(0);
  socket().onopen?.();
  expect([host(), socket().sent]).toMatchObject(["b", [{ resumes: true }]]);
});

it("a queued client stays for as long as the gateway keeps telling it to, and leaves a silent one", () => {
  const { connection, socket, next } = client("http://a");
  socket().welcomes({ nodes: [listed("b")] });
  next();
  const queued = socket();
  queued.onopen?.();
  expect(queued.sent).toMatchObject([{ resumes: true, waits: true }]);

  for (let round = 0; round < 6; round += 1) {
    queued.says({ type: "queued", wait_ms: 10_000 });
    vi.advanceTimersByTime(10_000);
  }
  expect([socket() === queued, connection.status.state]).toEqual([true, "connecting"]);
  vi.advanceTimersByTime(7_000);
  expect(socket()).not.toBe(queued);
});

it("the pause between rounds grows to between 15 and 30 s", () => {
  const { lose, next, waitMs } = client("http://a");
  for (let round = 0; round < 12; round += 1) next();
  lose();
  expect(waitMs()).toBeGreaterThanOrEqual(14_999);
  expect(waitMs()).toBeLessThanOrEqual(30_000);
});

it("a newcomer who is turned away tries the others, and then waits as long as it was told", () => {
  const { connection, socket, next, lose, waitMs, host } = client("http://a");
  const later = { problem: { ...overloaded, retry_after_ms: 60_000 } };
  expect(next({ ...later, nodes: [listed("b"), listed("far", "there")] })).toBe("b");
  expect(next({ problem: overloaded })).toBe("far");
  lose(later);
  connection.nudge();
  expect(connection.status).toMatchObject({ state: "waiting", problem: { reason: "overloaded" } });
  expect(waitMs()).toBeGreaterThanOrEqual(overloaded.retry_after_ms - 1);

  vi.advanceTimersToNextTimer();
  socket().onopen?.();
  expect(host()).toBe("b");
  expect(socket().sent[0]).not.toHaveProperty("resumes");
});

it("the pool forgets the oldest learned gateways, and no configured one", () => {
  const pool = new GatewayPool(["http://a/"]);
  pool.learn([listed("a")]);
  for (let nth = 0; nth < 100; nth += 1) pool.learn([listed(`g${nth}`)]);

  const known = new Set<string>();
  while (pool.hasOther(known)) known.add(pool.forSocket(known, 0));
  expect(known.size).toBe(1 + MAX_LEARNED);
  expect([...known]).toEqual(expect.arrayContaining(["http://a/", "http://g99"]));
});

it("the near gateways survive a list that exceeds the cap", () => {
  const { socket, next } = client("http://a");
  const far = Array.from({ length: 100 }, (_, nth) => listed(`far${nth}`, "there"));
  socket().welcomes({ nodes: far.with(50, listed("b")) });
  expect(next()).toBe("b");
});
