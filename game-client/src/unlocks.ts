/** Levels unlock buildings, and buildings unlock crops: what the player lacks, and what comes next. */

import { BLOCK, type Game, type messages, missingBuilding, type Progress } from "@icefarm/sdk";
import { buildable, current } from "./available-actions.ts";
import type { At } from "./map/marks.ts";
import { listed, named, text } from "./text/index.ts";

/** What some levels bring. */
export interface Unlocks {
  readonly buildings: readonly messages.Entry[];
  readonly crops: readonly messages.CropEntry[];
}

/** The crops that need a building. */
export function cropsNeeding({ name }: messages.Entry, { crops }: messages.Rules): messages.CropEntry[] {
  return current(crops).filter(({ needs }) => needs === name);
}

/** What the levels above `from`, up to `to`, unlock. */
export function unlocksOf(rules: messages.Rules, from: number, to: number): Unlocks {
  const buildings = buildable(rules).filter(({ level = 1 }) => from < level && level <= to);
  return { buildings, crops: buildings.flatMap((building) => cropsNeeding(building, rules)) };
}

/** The next level that unlocks something, with what that is. */
export function nextUnlock(rules: messages.Rules, above: number): (Unlocks & { readonly level: number }) | undefined {
  const level = buildable(rules).find(({ level = 1 }) => level > above)?.level;
  return level === undefined ? undefined : { level, ...unlocksOf(rules, above, level) };
}

/** The names of entries of the rule book, as a list in words. */
export function namesOf(entries: readonly { readonly name: string }[]): string {
  return listed(entries.map(({ name }) => named(name)));
}

/** The building that the player lacks for a crop in the chunk of a field. One that is still being paid for does not count. */
export function lockOf({ land, player, rules }: Game, at: At, crop: string): messages.Entry | undefined {
  const fields = land.fields(Math.floor(at.x / BLOCK), Math.floor(at.y / BLOCK)) ?? new Map();
  return rules && missingBuilding(fields, player ?? "", crop, rules);
}

/** Says which building a crop needs, and the building's level if the player lacks that too. */
export function lockWords({ name, level = 1 }: messages.Entry, progress: Progress | undefined): string {
  return level > (progress?.level ?? 1) ? text.needsBuildingAt(named(name), level) : text.needsBuilding(named(name));
}

/** Sorts locked crops by level, into those within reach and the later ones. The next one is within reach, whatever its level. */
export function byReach<Locked extends { readonly lock: messages.Entry }>(
  locked: readonly Locked[],
  progress: Progress | undefined,
): { readonly near: Locked[]; readonly later: Locked[] } {
  const levelOf = ({ lock }: Locked) => lock.level ?? 1;
  const sorted = [...locked].sort((one, other) => levelOf(one) - levelOf(other));
  const reach = Math.max(progress?.level ?? 1, Math.min(...locked.map(levelOf)));
  return { near: sorted.filter((it) => levelOf(it) <= reach), later: sorted.filter((it) => levelOf(it) > reach) };
}
