/**
 * The colours. Banners use Okabe and Ito's palette, which people with any of the common kinds of colour blindness can tell apart
 * (https://jfly.uni-koeln.de/color/). Its orange and yellow are too much like the player's own land, so brown and violet take their place.
 * Where there is room, each banner also has a pattern of its own.
 */

import { type messages, TERRAINS } from "@icefarm/sdk";
import { shownBanner } from "./owners.ts";

export type Rgb = readonly [red: number, green: number, blue: number];

/** By terrain: ice, snow, tundra, pine, lake, rock. */
export const GROUND: readonly Rgb[] = [
  [190, 221, 240],
  [238, 243, 248],
  [170, 192, 130],
  [88, 130, 98],
  [66, 116, 168],
  [124, 124, 134],
];

/** How a world shows its terrains. */
export interface Scenery {
  /** By terrain. */
  readonly colours: readonly Rgb[];
  /** The terrains that the world has renamed or recoloured. Trees and snowdrifts would be out of place on them. */
  readonly foreign: readonly boolean[];
}

/** The scenery of a world: that of the ice age, except where its theme says otherwise. */
export function sceneryOf(rules: Pick<messages.Rules, "theme"> | undefined): Scenery {
  const themed = TERRAINS.map((name) => rules?.theme?.terrains.find(({ terrain }) => terrain === name));
  return {
    colours: GROUND.map((usual, terrain) => parsed(themed[terrain]?.colour) ?? usual),
    foreign: themed.map((look) => Boolean(look?.name ?? look?.colour)),
  };
}

function parsed(colour: string | null | undefined): Rgb | undefined {
  if (!colour || !/^#[\da-f]{6}$/i.test(colour)) return undefined;
  const all = Number.parseInt(colour.slice(1), 16);
  return [all >> 16, (all >> 8) & 255, all & 255];
}

/** By banner. */
export const BANNER: readonly Rgb[] = [
  [132, 76, 36],
  [86, 180, 233],
  [0, 158, 115],
  [126, 87, 194],
  [0, 114, 178],
  [213, 94, 0],
  [204, 121, 167],
  [70, 70, 78],
  // Only for neighbours who find all of the above taken (`owners.ts`). The patterns repeat.
  [200, 20, 60],
  [30, 40, 130],
  [225, 40, 200],
  [130, 200, 20],
  [150, 155, 165],
  [0, 215, 205],
  [20, 90, 40],
  [110, 20, 80],
];

/** The player's own land. */
export const OWN: Rgb = [255, 196, 0];
export const RIPE: Rgb = [255, 214, 64];
export const GROWING: Rgb = [66, 140, 52];
export const SOIL: Rgb = [112, 82, 58];

/** The colour of an owner on a player's page. */
export function ownerColour(owner: string, player: string | undefined): Rgb {
  return owner === player ? OWN : (BANNER[shownBanner(owner)] ?? OWN);
}

export function css([red, green, blue]: Rgb, alpha = 1): string {
  return alpha >= 1 ? `rgb(${red},${green},${blue})` : `rgba(${red},${green},${blue},${alpha})`;
}

/** Blends two colours, from `from` (0) to `to` (1). */
export function blend(from: Rgb, to: Rgb, share: number): Rgb {
  const part = (nth: 0 | 1 | 2) => Math.round(from[nth] + (to[nth] - from[nth]) * share);
  return [part(0), part(1), part(2)];
}

/** The shade of the ground on a field, so that land does not look flat. A field always has the same shade. */
export function shade(ground: Rgb, x: number, y: number): Rgb {
  const lift = (speckle(x, y) & 15) - 8;
  return [ground[0] + lift, ground[1] + lift, ground[2] + (lift >> 1)];
}

/** A small pseudo-random number that is always the same for a field. */
export function speckle(x: number, y: number): number {
  const h = Math.imul(x, 0x85eb_ca6b) ^ Math.imul(y, 0xc2b2_ae35);
  return Math.imul(h ^ (h >>> 15), 0x2c1b_3c6d) >>> 20;
}
