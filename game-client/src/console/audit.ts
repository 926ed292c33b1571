/** The figures of the consistency audit as words and as lengths of bars. */

import type { messages } from "@icefarm/sdk";
import { grouped } from "../text/index.ts";

/** A time, with a decimal only where it matters. */
export function duration(ms: number): string {
  const [value, unit] = ms < 1_000 ? [ms, "ms"] : [ms / 1_000, "s"];
  return `${value < 10 ? Number(value.toFixed(1)) : Math.round(value)} ${unit}`;
}

/** A share in percent. It is never rounded to 0 or 100: one stale or unanswered read is what an operator looks for. */
export function percent(part: number, whole: number): string {
  if (whole === 0) return "–";
  const share = (100 * part) / whole;
  if (share > 0 && share < 0.1) return "< 0.1 %";
  return `${part < whole ? Math.min(99.9, Number(share.toFixed(1))) : 100} %`;
}

/** Maps times to lengths from 0 to 1, logarithmically: a local read and one across an ocean differ by a factor of a thousand. */
export function scaleOf(spreads: readonly (messages.Spread | null)[]): (ms: number) => number {
  const longest = Math.max(10, ...spreads.map((spread) => spread?.p99 ?? 0));
  return (ms) => Math.log1p(ms) / Math.log1p(longest);
}

/** A false receipt in one sentence. */
export function alarmText({ node, found_by, shard, slot, level, bound_ms, staleness_ms }: messages.Alarm): string {
  // Exact figures, because the two may be close.
  const [bound, staleness] = [bound_ms, staleness_ms].map(grouped);
  return `${node} stated a bound of ${bound} ms but was at least ${staleness} ms behind (${level} read, shard ${shard}, slot ${slot}, found by ${found_by}).`;
}
