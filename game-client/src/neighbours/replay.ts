/** Turns the history of an area into its past states. */

import { fieldKey, type messages, type Rect } from "@icefarm/sdk";
import type { At } from "../map/marks.ts";

/** The fields that have an owner, by `fieldKey`. */
export type Scene = Map<number, messages.Field>;

export interface Change {
  readonly timeMs: number;
  readonly state: messages.Field;
  /** Whether only the crop has changed. */
  readonly isCrop: boolean;
}

export interface Replay {
  /** The area before the first change. */
  readonly start: Scene;
  /** The oldest first. */
  readonly changes: readonly Change[];
}

/** The types of events that change who has which land, and what stands on it. */
export const LAND_EVENTS = ["claimed", "abandoned", "built", "bought", "transferred", "taken", "released", "lapsed"];
/** Those that change only a crop. A farm has many more of them, so they are read apart and cannot crowd the others out. */
export const CROP_EVENTS = ["planted", "harvested", "uprooted"];

/** The smallest and the largest picture, in fields. */
const LEAST = { w: 12, h: 9 };
const MOST = { w: 64, h: 48 };

/** The area that a timelapse shows: the fields with a margin, in the proportions of the picture. */
export function frameOf(fields: readonly At[], grid: number): Rect {
  const span = (axis: "x" | "y") => {
    const all = fields.map((at) => at[axis]);
    return [Math.min(...all), Math.max(...all) + 1] as const;
  };
  const [[left, right], [top, bottom]] = [span("x"), span("y")];
  const units = Math.ceil(Math.max((right - left + 2) / 4, (bottom - top + 2) / 3));
  const [w, h] = [Math.min(MOST.w, Math.max(LEAST.w, units * 4)), Math.min(MOST.h, Math.max(LEAST.h, units * 3))];
  const from = (middle: number, extent: number) =>
    Math.max(0, Math.min(grid - extent, Math.round(middle - extent / 2)));
  return { x: from((left + right) / 2, w), y: from((top + bottom) / 2, h), w, h };
}

/**
 * Puts events in order and works out how the area began. An event tells only the state after it, so the state before a field's first
 * event is inferred; a field without events was always as it is `now`.
 */
export function replayOf(events: readonly messages.WorldEvent[], now: readonly messages.Field[]): Replay {
  const start: Scene = new Map(now.map((field) => [fieldKey(field.x, field.y), field]));
  const versions = new Map<number, number>();
  const changes: Change[] = [];
  const inOrder = events.toSorted(
    (one, other) => one.time_ms - other.time_ms || (one.state?.version ?? 0) - (other.state?.version ?? 0),
  );
  for (const { type, state, time_ms, player, other } of inOrder) {
    if (!state) continue;
    const key = fieldKey(state.x, state.y);
    const version = versions.get(key);
    // Clocks of different leaders may disagree; versions do not.
    if (version !== undefined && version > state.version) continue;
    versions.set(key, state.version);
    changes.push({ timeMs: time_ms, state, isCrop: CROP_EVENTS.includes(type) });
    if (version !== undefined) continue;
    const structures = type === "built" ? state.structures.slice(0, -1) : state.structures;
    const owner = type === "bought" || type === "transferred" ? (other ?? null) : (state.owner ?? player);
    if (type === "claimed") start.delete(key);
    else start.set(key, { ...state, owner, structures, crop: null });
  }
  return { start, changes };
}

/** The area after its first `count` changes. */
export function sceneAt({ start, changes }: Replay, count: number): Scene {
  const scene = new Map(start);
  for (const { state } of changes.slice(0, count)) scene.set(fieldKey(state.x, state.y), state);
  return scene;
}

/**
 * For each frame of a film of at most about `frames`, the number of changes that it includes. Time is no measure here: a farm grows in a few
 * busy minutes between idle days. Land and buildings get most of the frames, however many harvests there were.
 */
export function cuts(changes: readonly Change[], frames: number): number[] {
  const crops = changes.filter(({ isCrop }) => isCrop).length;
  const perCrop = Math.min(1, frames / 3 / crops);
  const perOther = Math.min(1, (frames * 2) / 3 / (changes.length - crops));
  const counts = [0];
  let due = 0;
  changes.forEach(({ isCrop }, nth) => {
    due += isCrop ? perCrop : perOther;
    if (due < counts.length && nth < changes.length - 1) return;
    counts.push(nth + 1);
  });
  return counts;
}
