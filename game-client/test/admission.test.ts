import { ApiError } from "@icefarm/sdk";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { gone, overloaded, stopping } from "../packages/sdk/test/fakes.ts";
import { whenAdmitted } from "../src/admission.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it("a newcomer waits as long as the gateway asks, and through its restart", async () => {
  const enter = vi.fn().mockResolvedValue("token");
  for (const problem of [overloaded, stopping]) enter.mockRejectedValueOnce(new ApiError(problem));
  const entered = whenAdmitted(enter, () => {});

  await vi.advanceTimersByTimeAsync(overloaded.retry_after_ms - 1);
  expect(enter).toHaveBeenCalledOnce();
  await vi.runAllTimersAsync();
  expect(await entered).toBe("token");
});

it("another refusal ends the wait", async () => {
  const enter = vi.fn().mockRejectedValueOnce(new ApiError(overloaded)).mockRejectedValue(new ApiError(gone));
  await Promise.all([expect(whenAdmitted(enter, () => {})).rejects.toThrow(gone.title), vi.runAllTimersAsync()]);
});

it("a server without memory ends the wait, because only an operator can help", async () => {
  const full = new ApiError({ ...overloaded, reason: "memory_full" });
  const enter = vi.fn().mockResolvedValue("token");
  enter.mockRejectedValueOnce(new ApiError(overloaded)).mockRejectedValueOnce(full);
  await Promise.all([expect(whenAdmitted(enter, () => {})).rejects.toBe(full), vi.runAllTimersAsync()]);
});

it("a key that has expired ends the wait", async () => {
  const expired = { type: "urn:icefarm:problem:key-expired", title: "Too old", status: 0 };
  const enter = vi.fn().mockResolvedValue("token");
  for (const problem of [overloaded, expired]) enter.mockRejectedValueOnce(new ApiError(problem));
  await Promise.all([expect(whenAdmitted(enter, () => {})).rejects.toThrow(expired.title), vi.runAllTimersAsync()]);
});

it("a newcomer who gives up is not registered later", async () => {
  const [enter, closing] = [vi.fn().mockRejectedValue(new ApiError(overloaded)), new AbortController()];
  const entered = whenAdmitted(enter, () => {}, closing.signal);
  await vi.advanceTimersByTimeAsync(100);
  closing.abort();

  await expect(entered).rejects.toThrow(overloaded.title);
  expect(enter).toHaveBeenCalledOnce();
});
