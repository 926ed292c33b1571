import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Webhook } from "standardwebhooks";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { gameServer } from "../src/index.ts";

const webhook = new Webhook(`whsec_${btoa("a secret that is long enough")}`);
const onError = vi.fn();
const echo = vi.fn(({ arguments: result }: { arguments: unknown }) => ({ result, change: { charge: 5n } }));
const server = createServer(
  gameServer({
    webhook,
    calls: { echo, fail: () => Promise.reject(new Error("broken")) },
    guard: ({ player }) => (player === "scrat" ? { allow: true } : { refuse: "No." }),
    onError,
  }),
);

beforeAll(() => once(server.listen(0, "127.0.0.1"), "listening"));
afterAll(() => void server.close().closeAllConnections());

/** The answer's JSON, or its status if that is not 200. */
async function ask(request: object, signer = webhook): Promise<unknown> {
  const [body, now] = [JSON.stringify(request), new Date()];
  const headers = {
    "webhook-id": "1",
    "webhook-timestamp": String(Math.floor(now.getTime() / 1_000)),
    "webhook-signature": signer.sign("1", now, body),
  };
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const response = await fetch(url, { method: "POST", headers, body });
  return response.ok ? response.json() : response.status;
}

it("calls and guards reach their handlers", async () => {
  // Long enough to arrive in pieces, which may split a letter.
  const text = "🌰".repeat(30_000);
  expect(await ask({ type: "call", name: "echo", arguments: text })).toEqual({ result: text, change: { charge: 5 } });
  expect(await ask({ type: "guard", player: "scrat" })).toEqual({ allow: true });
  expect(await ask({ type: "guard", player: "sid" })).toEqual({ refuse: "No." });
});

it("what has no handler is not found", async () => {
  for (const name of ["other", "constructor", "__proto__"]) expect(await ask({ type: "call", name })).toBe(404);
  expect(await ask({ type: "of-the-future", name: "echo" })).toBe(404);
});

it("no handler sees a request that is too long or has a wrong signature", async () => {
  echo.mockClear();
  expect(await ask({ type: "call", name: "echo" }, new Webhook(`whsec_${btoa("another secret, just as long")}`))).toBe(
    401,
  );
  expect(await ask({ type: "call", name: "echo", arguments: "x".repeat(300_000) }).catch(() => 413)).toBe(413);
  expect(echo).not.toHaveBeenCalled();
});

it("a handler's error is reported, and not shown to the caller", async () => {
  expect(await ask({ type: "call", name: "fail" })).toBe(500);
  expect(onError).toHaveBeenLastCalledWith(new Error("broken"));
});

it("a batch gets the guard's verdicts in the order of its commands", async () => {
  const commands = ["sid", "scrat"].map((player) => ({ type: "guard", player }));
  expect(await ask({ type: "guards", commands })).toEqual({ verdicts: [{ refuse: "No." }, { allow: true }] });
});
