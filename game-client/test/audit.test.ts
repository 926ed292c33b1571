import { expect, it } from "vitest";
import { duration, percent, scaleOf } from "../src/console/audit.ts";

it("a share is 0 or 100 percent only if it is exactly that", () => {
  const shares = [0, 1, 12_345, 99_999, 100_000].map((part) => percent(part, 100_000));
  expect(shares).toEqual(["0 %", "< 0.1 %", "12.3 %", "99.9 %", "100 %"]);
  expect(percent(0, 0)).toBe("–");
});

it("times have a decimal only where it matters", () => {
  expect([0, 0.26, 87.4, 2_540, 61_000].map(duration)).toEqual(["0 ms", "0.3 ms", "87 ms", "2.5 s", "61 s"]);
});

it("the longest time fills its bar, and short ones stay visible", () => {
  const scale = scaleOf([null, { p50: 1, p99: 2_000, max: 9_000 }]);
  expect([scale(0), scale(2_000)]).toEqual([0, 1]);
  expect(scale(1)).toBeGreaterThan(0.05);
  expect(scaleOf([])(0)).toBe(0);
});
