/** Explains a world: its rules in a few sentences, and hints from its theme or else from its rule book. */

import type { messages } from "@icefarm/sdk";
import { groundNamed, grouped, listed, named, span, text } from "./text/index.ts";

/** A crop is worth sowing before a break if it takes this long, in milliseconds. */
const LONG_MS = 3_600_000;
/** The crop that takes about a night is suggested, in milliseconds. */
const NIGHT_MS = 8 * 3_600_000;

/** The terrains on which a crop grows, in words. */
export function groundsOf({ grows_on }: messages.CropEntry): string {
  return listed(grows_on.map(groundNamed), "disjunction");
}

/** The crops that can be sown, on one terrain if it is given; the fastest first. */
function bySpeed({ crops }: messages.Rules, terrain?: string): messages.CropEntry[] {
  return crops
    .filter(({ retired, grows_on }) => !retired && (terrain === undefined || grows_on.includes(terrain)))
    .sort((one, other) => one.ripens_after_ms - other.ripens_after_ms);
}

/** Says which crop grows fastest, if there is a choice. */
export function fastestHint(rules: messages.Rules, terrain?: string): string[] {
  const [fastest, second] = bySpeed(rules, terrain);
  return fastest && second ? [text.fastest(named(fastest.name))] : [];
}

/** The hints of a world. */
export function hintsOf(rules: messages.Rules): string[] {
  const own = rules.theme?.hints ?? [];
  if (own.length > 0) return own;
  const misses = (crop: messages.CropEntry) => Math.abs(crop.ripens_after_ms - NIGHT_MS);
  const long = bySpeed(rules)
    .filter(({ ripens_after_ms }) => ripens_after_ms >= LONG_MS)
    .sort((one, other) => misses(one) - misses(other));
  const beforeBed = (crop: messages.CropEntry) =>
    text.beforeBed(named(crop.name), span(crop.ripens_after_ms), groundsOf(crop));
  return [...fastestHint(rules), ...long.slice(0, 1).map(beforeBed)];
}

/** What a public world forbids, which a newcomer should know from the start. */
export function limitsOf(rules: messages.Rules): string[] {
  const { lapses_after_h: hours, binds_starting_acorns: binds } = rules;
  return [
    ...(hours === undefined ? [] : [text.lapseRule(span(hours * 3_600_000))]),
    ...(binds ? [text.boundRule(grouped(rules.starting_acorns))] : []),
  ];
}

/** The rules of a world. */
export function rulesOf(rules: messages.Rules): string[] {
  return [
    ...(rules.camps ? [text.campRule] : []),
    ...text.rules(grouped(rules.fields_per_chunk)),
    ...(rules.helping ? [text.helpRule] : []),
    ...(rules.orders ? [text.ordersRule] : []),
    ...limitsOf(rules),
  ];
}
