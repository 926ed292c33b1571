import { afterEach, expect, it, vi } from "vitest";
import { Marks } from "../src/map/marks.ts";

afterEach(() => vi.restoreAllMocks());

it.each([
  ["the guide's ring", (marks: Marks, x: number) => Object.assign(marks, { hint: { x, y: 0 } })],
  ["the mark of an unanswered command", (marks: Marks, x: number) => marks.pending({ x, y: 0 }, true)],
])("%s pulses at each new field, and then needs no more frames", (_, add) => {
  const marks = new Marks(() => {});
  for (const x of [1, 2]) {
    const now = x * 60_000;
    vi.spyOn(performance, "now").mockReturnValue(now);
    add(marks, x);
    expect([marks.moving(now + 1_000), marks.moving(now + 5_000)]).toEqual([true, false]);
  }
});
