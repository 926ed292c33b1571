import { expect, it } from "vitest";
import { Marks } from "../src/map/marks.ts";

it("the guide's ring pulses at each new field, and then needs no more frames", () => {
  const marks = new Marks(() => {});
  for (const x of [1, 2]) {
    marks.hint = { x, y: 0 };
    expect(marks.moving(performance.now())).toBe(true);
    expect(marks.moving(performance.now() + 5_000)).toBe(false);
  }
});
