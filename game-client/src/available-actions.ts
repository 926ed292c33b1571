/** Decides what the panels offer, so that no button leads to a refusal that could be foreseen. */

import { type FieldState, isCamp, type messages, type Obstacle, type Progress, type Room } from "@icefarm/sdk";
import type { At } from "./map/marks.ts";
import { grouped, text } from "./text/index.ts";

/** A player with no more fields than this is still a beginner: the camp or first field, and one more. */
const BEGINNER = 2;
/** The share of a chunk's allowance that a beginner's drag claims at most. */
const FIRST_SHARE = 3 / 8;

/** What can be chosen of a table of the rule book. */
export function current<Entry extends { readonly retired?: boolean }>(entries: readonly Entry[]): Entry[] {
  return entries.filter(({ retired }) => !retired);
}

/** Whether the world has this command. */
export function hasVerb(rules: messages.Rules | undefined, verb: string): boolean {
  return !rules?.disabled_verbs?.includes(verb);
}

/** Whether players of the world can plant anything. */
export function farms(rules: messages.Rules | undefined): boolean {
  return hasVerb(rules, "plant") && rules?.crops.length !== 0;
}

/** The character that lives on new fields: the one that the player chose last, if that is still possible. */
export function resident({ characters }: messages.Rules, kept: string | undefined): messages.Entry | undefined {
  return current(characters).find(({ name }) => name === kept) ?? current(characters)[0];
}

/** An obstacle in words. */
export function hindered(obstacle: Obstacle, rules: messages.Rules): string {
  return obstacle === "too_many_in_chunk" ? text.areaFull(grouped(rules.fields_per_chunk)) : text.refused[obstacle];
}

/** Why a player with `acorns` cannot pay another player `price`, if so. */
export function whyNotPay(price: number, acorns: number | undefined, rules: messages.Rules): string | undefined {
  if (acorns === undefined || price === 0) return undefined;
  if (price > acorns) return text.haveOnly(grouped(acorns));
  return rules.binds_starting_acorns && acorns - price < rules.starting_acorns
    ? text.refused.starting_acorns
    : undefined;
}

/** Why the player cannot give up a field, if so. */
export function whyNotAbandon(state: FieldState, room: Room, rules: messages.Rules): string | undefined {
  return isCamp(state, rules) && room.held > 1 ? text.refused.camp_stays : undefined;
}

/** How many fields one drag claims at most, for a player who has `fields`. It keeps a beginner from filling a chunk unawares. */
export function mostAtOnce(fields: number, rules: messages.Rules): number {
  return fields > BEGINNER ? Number.POSITIVE_INFINITY : Math.ceil(rules.fields_per_chunk * FIRST_SHARE);
}

/** The places in the order in which they make the most compact farm around `middle`. */
export function compact<Place extends At>(places: readonly Place[], middle: At): Place[] {
  const ring = ({ x, y }: At) => Math.max(Math.abs(x - middle.x), Math.abs(y - middle.y));
  return [...places].sort((one, other) => ring(one) - ring(other));
}

/** The buildings that the panels list, by level. A camp is founded, not built. */
export function buildable(rules: messages.Rules): messages.Entry[] {
  const { buildings, camps } = rules;
  return current(hasVerb(rules, "build") ? buildings : [])
    .filter(({ name }) => name !== camps?.building)
    .sort((one, other) => (one.level ?? 1) - (other.level ?? 1));
}

/** Names the level that a building needs, if the player is below it; otherwise empty. */
export function levelLacked({ level = 1 }: messages.Entry, progress: Progress | undefined): string {
  return level > (progress?.level ?? 1) ? text.needsLevel(level) : "";
}

/** What the player lacks to build `count` of a building, in a few words; otherwise empty. */
export function whyNotBuild(
  building: messages.Entry,
  count: number,
  acorns: number | undefined,
  progress: Progress | undefined,
): string {
  const short = (building.costs ?? 0) * count - (acorns ?? Number.POSITIVE_INFINITY);
  return levelLacked(building, progress) || (short > 0 ? text.short(grouped(short)) : "");
}
