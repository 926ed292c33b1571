/** What all sizes of a cell have in common, and its flat colours from afar. */

import { type FieldState, growth } from "@icefarm/sdk";
import { BANNER, blend, GROWING, OWN, type Rgb, RIPE, SOIL } from "./palette.ts";

/** How far a crop has grown when it reaches each stage after the seed. It sprouts early, because some crops take a day. */
const MILESTONES = [0.08, 0.25, 0.5, 0.75, 1];
/** The stage of a ripe crop. */
export const STAGES = MILESTONES.length;
/** By stage. */
const FLAT_CROPS = [...MILESTONES.map((_, grown) => blend(SOIL, GROWING, grown / STAGES)), RIPE];

/** No owner, the player, or another player, who is shown as a banner. */
export type Whose = { readonly kind: "nobody" | "own" } | { readonly kind: "other"; readonly banner: number };

/** The stage of a crop: 0 if just planted, `STAGES` if ripe, -1 if there is none. */
export function stage(state: FieldState | undefined, nowMs: number): number {
  if (!state?.crop) return -1;
  const grown = growth(state, nowMs);
  const next = MILESTONES.findIndex((milestone) => grown < milestone);
  return next < 0 ? STAGES : next;
}

/** The colour that stands for an owner. */
export function colourOf(whose: Whose): Rgb | undefined {
  if (whose.kind === "own") return OWN;
  return whose.kind === "other" ? BANNER[whose.banner] : undefined;
}

/** The colour of a field that is too small for pictures. */
export function flatField(ground: Rgb, whose: Whose): Rgb {
  const owner = colourOf(whose);
  return owner ? blend(ground, owner, 0.72) : ground;
}

/** The colour of such a field's centre, if it has a crop at this stage. */
export function flatCrop(grown: number): Rgb | undefined {
  return grown < 0 ? undefined : FLAT_CROPS[grown];
}

/**
 * The colour of a cell in a distant view: its ground, blended with the colour of the banner that has the most fields there. The more
 * fields, the stronger the colour.
 */
export function fromAfar(ground: Rgb, counts: readonly number[] | undefined, fields: number): Rgb {
  if (!counts) return ground;
  let most = 0;
  let sum = 0;
  counts.forEach((count, banner) => {
    sum += count;
    if (count > (counts[most] ?? 0)) most = banner;
  });
  const colour = BANNER[most];
  if (!colour || sum === 0) return ground;
  return blend(ground, colour, Math.min(0.85, 0.4 + 0.6 * Math.sqrt(sum / fields)));
}
