import { expect, it } from "vitest";
import { en } from "../src/text/en.ts";
import { amountIn, readAmount } from "../src/ui/amount.ts";

it.each([
  ["250", 250],
  [" 0 ", 0],
  ["1.000", 1_000],
  ["1,234,567", 1_234_567],
  ["12 500", 12_500],
  ["12\u00a0500", 12_500],
  ["12’500", 12_500],
  ["1.5", undefined],
  ["0.500", undefined],
  ["-3", undefined],
  ["2.5e2", 250],
  ["1.0000", undefined],
  ["99999999999999999999", undefined],
  ["", undefined],
])("%j acorns are %s", (typed, amount) => {
  expect(amountIn(typed)).toBe(amount);
});

it("an amount may be 0, but not above the limit", () => {
  const said: string[] = [];
  const typed = (value: string) =>
    ({
      value,
      setCustomValidity: (why: string) => said.push(why),
      reportValidity: () => false,
    }) as unknown as HTMLInputElement;
  expect([readAmount(typed("0"), 9), readAmount(typed("9"), 9)]).toEqual([0, 9]);
  expect(said).toEqual([]);
  expect(readAmount(typed("10"), 9)).toBeUndefined();
  expect(said).toEqual([en.noAmount("9")]);
});
