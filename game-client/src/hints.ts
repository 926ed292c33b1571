/** Sentences about the crops and the limits of a world, from its rule book. */

import type { messages, Progress } from "@icefarm/sdk";
import { isOrdered } from "./progress.ts";
import { groundNamed, grouped, listed, named, span, text } from "./text/index.ts";

/** The terrains on which a crop grows, in words. */
export function groundsOf({ grows_on }: messages.CropEntry): string {
  return listed(grows_on.map(groundNamed), "disjunction");
}

/** The crops that can be sown, on one terrain if it is given; the fastest first. */
export function bySpeed({ crops }: messages.Rules, terrain?: string): messages.CropEntry[] {
  return crops
    .filter(({ retired, grows_on }) => !retired && (terrain === undefined || grows_on.includes(terrain)))
    .sort((one, other) => one.ripens_after_ms - other.ripens_after_ms);
}

/** The crop that a newcomer should plant first on a terrain: that of the first order, or else the fastest that needs no building. */
export function firstCrop(rules: messages.Rules, terrain: string | undefined, progress: Progress | undefined) {
  const open = bySpeed(rules, terrain).filter(({ needs }) => needs === undefined);
  return open.find(({ name }) => name === progress?.first_order?.crop) ?? open[0];
}

/** Why a crop is worth planting on a terrain, in a few words. A daily order may take hours, so the tutorial points to one crop only. */
export function tagOf(
  crop: messages.CropEntry,
  terrain: string | undefined,
  { rules, progress, isLearning }: { rules: messages.Rules; progress: Progress | undefined; isLearning: boolean },
): string {
  if (isLearning) return crop === firstCrop(rules, terrain, progress) ? text.startHere : "";
  return isOrdered(progress, crop.name, terrain) ? text.forOrder : "";
}

/** Says which crop grows fastest, if there is a choice. */
export function fastestHint(rules: messages.Rules, terrain?: string): string[] {
  const [fastest, second] = bySpeed(rules, terrain);
  return fastest && second ? [text.fastest(named(fastest.name))] : [];
}

/** What a public world forbids, which a newcomer should know from the start. */
export function limitsOf(rules: messages.Rules): string[] {
  const { lapses_after_h: hours, binds_starting_acorns: binds } = rules;
  return [
    ...(hours === undefined ? [] : [text.lapseRule(span(hours * 3_600_000))]),
    ...(binds ? [text.boundRule(grouped(rules.starting_acorns))] : []),
  ];
}
