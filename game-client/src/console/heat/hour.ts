/** The last hour of heat, put together from the cluster's answers. Nothing here touches the page. */

import type { messages } from "@icefarm/sdk";

export const MINUTE_MS = 60_000;
/** The number of minutes that the cluster remembers. */
export const MINUTES = 60;
/** The number of ranges of buckets. */
export const RANGES = 256;

/** One range of buckets in one minute. */
export interface Cell {
  readonly timeMs: number;
  readonly range: number;
}

/** The start of the first minute that is shown. The last one is the present minute. */
export function hourStart({ time_ms }: Pick<messages.Heat, "time_ms">): number {
  return (Math.floor(time_ms / MINUTE_MS) - MINUTES + 1) * MINUTE_MS;
}

/** How many minutes to ask for after `ageMs` without an answer. The last known minute was partial, so it is among them. */
export function minutesToAsk(ageMs: number): number {
  return Math.min(MINUTES, 2 + Math.floor(ageMs / MINUTE_MS));
}

/** `fresh`, with those minutes of `known` that it lacks and that are still in the hour. */
export function merged(known: messages.Heat | undefined, fresh: messages.Heat): messages.Heat {
  const byTime = new Map([...(known?.minutes ?? []), ...fresh.minutes].map((minute) => [minute.time_ms, minute]));
  const minutes = [...byTime.values()].filter(({ time_ms }) => time_ms >= hourStart(fresh));
  return { ...fresh, minutes: minutes.sort((one, other) => one.time_ms - other.time_ms) };
}

/** The minute that starts at `timeMs`, if it had writes. */
export function minuteAt({ minutes }: messages.Heat, timeMs: number): messages.HeatMinute | undefined {
  return minutes.find(({ time_ms }) => time_ms === timeMs);
}

/** The writes a second in a cell. */
export function writesIn(heat: messages.Heat, { timeMs, range }: Cell): number {
  return minuteAt(heat, timeMs)?.ranges[range] ?? 0;
}

/** The cell with the most writes, if there were any. */
export function hottestCell({ minutes }: messages.Heat): Cell | undefined {
  let hottest: Cell | undefined;
  let most = 0;
  for (const { time_ms, ranges } of minutes) {
    const peak = Math.max(...ranges);
    if (peak <= most) continue;
    most = peak;
    hottest = { timeMs: time_ms, range: ranges.indexOf(peak) };
  }
  return hottest;
}

/** The hottest cell within `reach` ranges of `cell`. A range is thinner than a hand can aim. */
export function hottestNear(heat: messages.Heat, cell: Cell, reach: number): Cell {
  let hottest = cell;
  for (let range = cell.range - reach; range <= cell.range + reach; range += 1) {
    if (writesIn(heat, { ...cell, range }) > writesIn(heat, hottest)) hottest = { ...cell, range };
  }
  return hottest;
}

/** Each chunk that was hot in the hour, at its peak; the hottest first. */
export function peakChunks({ chunks, minutes }: messages.Heat): messages.HotChunk[] {
  const all = [...chunks, ...minutes.flatMap((minute) => minute.chunks)];
  const peaks = new Map<string, messages.HotChunk>();
  for (const chunk of all.sort((one, other) => other.writes_per_s - one.writes_per_s)) {
    const place = `${chunk.x},${chunk.y}`;
    if (!peaks.has(place)) peaks.set(place, chunk);
  }
  return [...peaks.values()];
}
