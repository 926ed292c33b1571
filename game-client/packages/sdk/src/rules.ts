/** The effects of the rule book, as far as a client must know them before the server answers. Percentages are computed as on the server. */

import type { ChunkFields } from "./camps.ts";
import type { FieldState } from "./codec.ts";
import { BLOCK } from "./grid.ts";
import type { Effects, Entry, Field, Rules } from "./messages.ts";

/** The most that time can be reduced by, in percent. */
const MAX_CUT = 90;

/** Converts a field from an answer, which uses names, to the numbers that frames use. */
export function stateOf(field: Field, rules: Rules): FieldState {
  const place = (entries: readonly { name: string }[], name: string) => {
    const at = entries.findIndex((entry) => entry.name === name);
    return at < 0 ? null : at;
  };
  const kind = field.crop && place(rules.crops, field.crop.name);
  return {
    version: field.version,
    owner: field.owner,
    character: field.character === null ? null : place(rules.characters, field.character),
    crop: field.crop && kind !== null ? { kind, plantedMs: field.crop.planted_ms, ripeMs: field.crop.ripe_ms } : null,
    structures: field.structures.map((name) => place(rules.buildings, name)).filter((at) => at !== null),
    price: field.price === null ? null : BigInt(field.price),
  };
}

/** Where a field lies, as far as that changes its effects. Without it, the functions here leave out what depends on the place. */
export interface Site {
  /** The name of its terrain. */
  readonly terrain: string;
  /** The kinds of buildings on other fields whose effects reach it, each once. */
  readonly around: readonly number[];
}

/** The site of the field at `offset` in a chunk. */
export function siteOf(fields: ChunkFields, offset: number, terrain: string, rules: Rules): Site {
  const reach = Math.max(0, ...rules.buildings.map(({ around }) => around?.radius ?? 0));
  const [x, y] = [offset % BLOCK, Math.floor(offset / BLOCK)];
  const kinds = new Set<number>();
  for (let row = Math.max(0, y - reach); row <= Math.min(BLOCK - 1, y + reach); row += 1) {
    for (let column = Math.max(0, x - reach); column <= Math.min(BLOCK - 1, x + reach); column += 1) {
      const away = Math.max(Math.abs(column - x), Math.abs(row - y));
      for (const kind of fields.get(row * BLOCK + column)?.structures ?? []) {
        if (away > 0 && away <= (rules.buildings[kind]?.around?.radius ?? 0)) kinds.add(kind);
      }
    }
  }
  return { terrain, around: [...kinds].sort((one, other) => one - other) };
}

/** The building that a crop needs, unless the player has it on one of these fields of a chunk. The crop goes by its name. */
export function missingBuilding(fields: ChunkFields, player: string, crop: string, rules: Rules): Entry | undefined {
  const needs = rules.crops.find(({ name }) => name === crop)?.needs;
  const kind = rules.buildings.findIndex(({ name }) => name === needs);
  if (kind < 0) return undefined;

  for (const { owner, structures } of fields.values())
    if (owner === player && structures.includes(kind)) return undefined;
  return rules.buildings[kind];
}

/** Whether a character thrives on a terrain, or else with a crop; both by name. */
export function thrives({ thrives }: Entry, terrain: string | undefined, crop: string | undefined): boolean {
  return thrives !== undefined && (thrives.on.includes(terrain ?? "") || thrives.with.includes(crop ?? ""));
}

/** The percentages that the character, the buildings on a field and those around it add up to for a crop. */
function effect(field: FieldState, crop: number, rules: Rules, site: Site | undefined, of: keyof Effects): number {
  const character = rules.characters[field.character ?? -1];
  const parts = [
    character?.effects,
    character && thrives(character, site?.terrain, rules.crops[crop]?.name) ? character.thrives?.effects : undefined,
    ...field.structures.map((at) => rules.buildings[at]?.effects),
    ...(site?.around ?? []).map((at) => rules.buildings[at]?.around?.effects),
  ];
  return parts.reduce((sum, effects) => sum + (effects?.[of] ?? 0), 0);
}

function cut(time: number, percent: number): number {
  return Math.ceil((time * (100 - Math.min(percent, MAX_CUT))) / 100);
}

/** How long a crop takes to ripen on a field, in milliseconds. */
export function ripensIn(field: FieldState, crop: number, rules: Rules, site?: Site): number {
  return cut(rules.crops[crop]?.ripens_after_ms ?? 0, effect(field, crop, rules, site, "ripening"));
}

/** The remaining time after a crop is tended by its owner, in milliseconds. */
export function tendedLeft(field: FieldState, leftMs: number, rules: Rules, site?: Site): number {
  const crop = field.crop?.kind ?? -1;
  return cut(leftMs, effect(field, crop, rules, site, "tending") + (rules.crops[crop]?.tending ?? 0));
}

/** The remaining time after a crop is tended by a neighbour, in milliseconds. */
export function helpedLeft(leftMs: number, rules: Rules): number {
  return cut(leftMs, rules.helping?.tending ?? 0);
}

/** What a neighbour earns for tending the crop of a field, in acorns. */
export function helpPays(field: FieldState, rules: Rules): number {
  return Math.ceil(((rules.crops[field.crop?.kind ?? -1]?.yields ?? 0) * (rules.helping?.pays ?? 0)) / 100);
}

/**
 * Whether the crop has already been tended, as far as its times show: it ripens sooner than it would by itself. (They do not show whether
 * the owner or a neighbour did it. After a boost, or a new building that speeds up ripening, the answer may be wrong.)
 */
export function tended(field: FieldState, rules: Rules, site?: Site): boolean {
  const { crop } = field;
  return crop !== null && crop.ripeMs - crop.plantedMs < ripensIn(field, crop.kind, rules, site);
}

/** The proceeds of a harvest, in acorns. */
export function harvestOf(field: FieldState, rules: Rules, site?: Site): number {
  return field.crop ? yieldOf(field, field.crop.kind, rules, site) : 0;
}

/** The acorns that a crop would bring on a field, by its number in the rule book. */
export function yieldOf(field: FieldState, crop: number, rules: Rules, site?: Site): number {
  return Math.floor(((rules.crops[crop]?.yields ?? 0) * (100 + effect(field, crop, rules, site, "harvest"))) / 100);
}

/** How far a crop has grown, from 0 to 1. */
export function growth(field: FieldState, nowMs: number): number {
  if (!field.crop) return 0;
  const { plantedMs, ripeMs } = field.crop;
  return ripeMs <= plantedMs ? 1 : Math.min(1, Math.max(0, (nowMs - plantedMs) / (ripeMs - plantedMs)));
}
