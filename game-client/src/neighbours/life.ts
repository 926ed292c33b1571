/** Tells land where people play together from land that one program has claimed, or that was left long ago. */

import { cellOf } from "@icefarm/sdk";
import type { At } from "../map/marks.ts";
import type { Tile } from "../map/settlements.ts";
import type { Fields } from "./peek.ts";

const HOUR_MS = 3_600_000;
/** One banner with this many fields more than four times all others is hardly a person's farm. */
const HOARD = 192;
/** A hoard of this many fields is a script's: a newcomer is better off alone than beside it. */
const SCRIPTED = 2_000;

/** Whether nearly all of much land belongs to one banner. */
function isHoard({ counts, fields }: Tile): boolean {
  const most = Math.max(...counts);
  return most > HOARD + 4 * (fields - most);
}

/**
 * How much the players of a chunk count, from 0 to 1: little or nothing if all of its land is part of a hoard in one of the larger cells
 * `around` it.
 */
export function weightOf(chunk: Tile, around: readonly Tile[]): number {
  const banner = chunk.counts.indexOf(chunk.fields);
  const isPartOf = (tile: Tile) => isHoard(tile) && tile.counts[banner] === Math.max(...tile.counts);
  const hoard = Math.max(0, ...around.filter(isPartOf).map(({ fields }) => fields));
  return hoard === 0 ? 1 : hoard < SCRIPTED ? 0.01 : 0;
}

/** How likely a cell of a distant view is to have several players. Each banner counts, and its size hardly does. */
export function promise(tile: Tile): number {
  const banners = tile.counts.reduce((sum, count) => sum + (count > 0 ? 1 - 0.5 / count ** 0.25 : 0), 0);
  return banners - (isHoard(tile) ? 0.9 : 0);
}

/**
 * The number of active players in a chunk, and a field of the most recent one. A player counts fully after planting within the hour, half
 * after a day, and a little without any crop.
 */
export function activity(chunk: At, fields: Fields, nowMs: number): { readonly players: number; readonly at?: At } {
  const owners = new Map<string, number>();
  let [latest, at] = [-1, undefined as At | undefined];
  for (const [offset, { owner, crop }] of fields) {
    if (owner === null) continue;
    const planted = crop?.plantedMs ?? 0;
    owners.set(owner, Math.max(planted, owners.get(owner) ?? 0));
    if (planted > latest) [latest, at] = [planted, cellOf({ bx: chunk.x, by: chunk.y }, offset)];
  }
  let [active, idle] = [0, 0];
  for (const planted of owners.values()) {
    const hours = (nowMs - planted) / HOUR_MS;
    if (hours < 7 * 24) active += hours < 1 ? 1 : 1 / (1 + hours / 24);
    else idle += 1;
  }
  // Names are free, so no number of idle ones outweighs a single player who plants.
  const players = active + (0.1 * idle) / (idle + 1);
  return at ? { players, at } : { players };
}
