import type { Game } from "@icefarm/sdk";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Pulse } from "../src/health.ts";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["performance", "Date"], now: 0 });
});
afterEach(() => {
  vi.useRealTimers();
});

/** A pulse, and what it hears from the game. */
function begin(isQuiet = false) {
  const listeners: Record<string, (event: unknown) => void> = {};
  const on = (event: string, listener: (event: unknown) => void) => {
    listeners[event] = listener;
  };
  const game = { status: { state: "open", node: "n1" }, on, supports: () => isQuiet };
  const pulse = new Pulse(game as unknown as Game, () => {});
  return { pulse, tell: (event: string, says: unknown) => listeners[event]?.(says) };
}

it("land cannot be changed once nobody has proven the age of any of it for a while, whether the age is unknown or grows", () => {
  const { pulse, tell } = begin();
  const health = (...bounds: (number | null)[]) => {
    tell("fresh", { receipts: bounds.map((boundMs) => ({ boundMs, level: "eventual" })) });
    return pulse.health;
  };
  expect(pulse.health).toBe("begins");
  expect(health(100, 0)).toBe("live");
  expect(health(100, null)).toBe("old");
  vi.advanceTimersByTime(2_600);
  expect(health(200, null)).toBe("old");
  expect(health(null)).toBe("old");
  vi.advanceTimersByTime(2_600);
  expect(health(null, null)).toBe("stuck");
  expect(health(100)).toBe("live");
  expect(health(6_000)).toBe("stuck");
});

it("a connection that another node takes over at once is not lost", () => {
  const { pulse, tell } = begin();
  tell("fresh", { receipts: [{ boundMs: 100, level: "eventual" }] });
  tell("status", { state: "waiting" });
  vi.advanceTimersByTime(1_000);
  tell("status", { state: "connecting" });
  expect(pulse.health).toBe("live");
  vi.advanceTimersByTime(600);
  expect(pulse.health).toBe("lost");
  tell("status", { state: "open" });
  expect(pulse.health).toBe("live");
});

it.each([
  [false, 2_000],
  [true, 25_000],
])("the shown age grows with the clock, and with quiet = %s the land is live for %i ms", (isQuiet, liveMs) => {
  const { pulse, tell } = begin(isQuiet);
  tell("fresh", { receipts: [{ boundMs: 100, level: "eventual" }] });
  vi.advanceTimersByTime(liveMs);
  expect([pulse.health, pulse.ageMs]).toEqual(["live", liveMs + 100]);
  vi.advanceTimersByTime(1_000);
  expect(pulse.health).toBe("old");
});

it("land is old after a sleep in which the monotonic clock stood still", () => {
  const { pulse, tell } = begin(true);
  tell("fresh", { receipts: [{ boundMs: 100, level: "eventual" }] });
  vi.setSystemTime(Date.now() + 720_000);
  expect([pulse.health, pulse.ageMs]).toEqual(["old", 720_100]);
});
