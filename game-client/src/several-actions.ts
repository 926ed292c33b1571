/** What a player can do with several fields at once, and with which of them. */

import {
  type AnyDeed,
  type FieldState,
  growth,
  harvestOf,
  helpPays,
  isCamp,
  type messages,
  type Place,
  type Progress,
  type Room,
  ripensIn,
  type Site,
  yieldOf,
} from "@icefarm/sdk";
import { buildable, current, levelLacked, whyNotBuild } from "./available-actions.ts";
import { tagOf } from "./hints.ts";
import { keyOf } from "./holdings.ts";
import { says } from "./text/cards/index.ts";
import { grouped, named, span } from "./text/index.ts";
import { byReach, lockWords } from "./unlocks.ts";
import { aboutBuilding } from "./words.ts";

/** A field of the selection. */
export interface Found extends Place {
  readonly terrain: number;
  readonly state: FieldState | undefined;
  readonly site: Site | undefined;
  readonly room: Room | undefined;
}

type Owned = Found & { readonly state: FieldState };

/** What the page knows about the player. */
export interface Means {
  acorns(): number | undefined;
  progress(): Progress | undefined;
  /** Whether the player is in the tutorial. */
  isLearning(): boolean;
  /** The building that the player lacks for a crop on a field. */
  lockOf(at: Place, crop: string): messages.Entry | undefined;
  mayTend(at: Place, state: FieldState): boolean;
}

interface Setting extends Means {
  readonly rules: messages.Rules;
  readonly nowMs: number;
}

/** One command for some of the fields. */
export interface Action {
  readonly label: string;
  readonly places: readonly Place[];
  readonly deed: AnyDeed;
  readonly shows?: messages.Entry | messages.CropEntry | undefined;
  readonly tag?: string;
  /** Whether it is only listed, because the player lacks something. */
  readonly isBarred?: boolean;
  /** For a locked crop, what unlocks it. */
  readonly needs?: string;
  /** Whether it builds what the crop before it needs. */
  readonly unlocks?: boolean;
  /** What to ask first, because something is lost. */
  readonly sure?: { readonly question: string; readonly yes: string };
}

/** The action for these fields, or none without any. `describe` gets their number in words. */
function on(fields: readonly Place[], describe: (count: string) => Omit<Action, "places">): Action[] {
  return fields.length > 0 ? [{ ...describe(grouped(fields.length)), places: placesOf(fields) }] : [];
}

function placesOf(fields: readonly Place[]): Place[] {
  return fields.map(({ x, y }) => ({ x, y }));
}

function total(fields: readonly Owned[], of: (field: Owned) => number): string {
  return grouped(fields.reduce((sum, field) => sum + of(field), 0));
}

function growing(fields: readonly Owned[], nowMs: number): Owned[] {
  return fields.filter(({ state }) => state.crop && growth(state, nowMs) < 1);
}

export function claiming(free: readonly Found[], character: messages.Entry | undefined): Action[] {
  const deed: AnyDeed = character ? { do: "claim", character: character.name } : { do: "claim" };
  return on(free, (count) => ({ label: says.claimSeveral(count), deed, shows: character }));
}

/** Harvesting what is ripe, and tending the rest. */
export function tending(own: readonly Owned[], { rules, nowMs, mayTend }: Setting): Action[] {
  const ripe = own.filter(({ state }) => growth(state, nowMs) >= 1);
  const brings = total(ripe, ({ state, site }) => harvestOf(state, rules, site));
  const untended = growing(own, nowMs).filter((field) => mayTend(field, field.state));
  return [
    ...on(ripe, (count) => ({ label: says.harvestSeveral(count, brings), deed: { do: "harvest" } })),
    ...on(untended, (count) => ({ label: says.tendSeveral(count), deed: { do: "tend" } })),
  ];
}

/** The crops that can be planted or are within reach, each locked one with the building that unlocks it; and the later ones. */
export function planting(own: readonly Owned[], setting: Setting): { now: Action[]; later: Action[] } {
  const { rules, progress } = setting;
  const crops = current(rules.crops).map((crop) => {
    const suited = own.filter(({ state, site }) => !state.crop && crop.grows_on.includes(site?.terrain ?? ""));
    // The selection may reach into a chunk that lacks the building.
    const barred = suited.filter((field) => setting.lockOf(field, crop.name));
    return { crop, barred, open: suited.filter((field) => !barred.includes(field)) };
  });

  const locks = crops.flatMap(({ crop, barred }) => {
    const lock = barred[0] && setting.lockOf(barred[0], crop.name);
    if (!lock) return [];
    const actions = sowing(crop, barred, setting).map((it) => ({ ...it, tag: "", needs: lockWords(lock, progress()) }));
    return { lock, actions, barred };
  });
  const { near, later } = byReach(locks, progress());
  const next = near.flatMap(({ lock, actions, barred }, nth) => {
    const isOffered = !lock.retired && levelLacked(lock, progress()) === "" && near[nth + 1]?.lock !== lock;
    const label = says.buildOnce(named(lock.name), aboutBuilding(lock, rules));
    // A building that is still being paid for leaves the crop locked, but its chunk needs no second one.
    const kind = rules.buildings.indexOf(lock);
    const supplied = new Set(own.filter(({ state }) => state.structures.includes(kind)).map(keyOf));
    const emptiest = barred
      .filter((field) => !supplied.has(keyOf(field)))
      .sort((one, other) => one.state.structures.length - other.state.structures.length);
    const unlock = on(isOffered ? emptiest.slice(0, 1) : [], () => ({
      ...built(lock, 1, setting),
      label,
      unlocks: true,
    }));
    return [...actions, ...unlock];
  });

  const now = [...crops.flatMap(({ crop, open }) => sowing(crop, open, setting)), ...next];
  return { now, later: later.flatMap(({ actions }) => actions) };
}

function sowing(
  crop: messages.CropEntry,
  fields: readonly Owned[],
  { rules, progress, isLearning }: Setting,
): Action[] {
  const kind = rules.crops.indexOf(crop);
  const longest = Math.max(0, ...fields.map(({ state, site }) => ripensIn(state, kind, rules, site)));
  const brings = total(fields, ({ state, site }) => yieldOf(state, kind, rules, site));
  const tags = fields.map(({ site }) =>
    tagOf(crop, site?.terrain, { rules, progress: progress(), isLearning: isLearning() }),
  );
  return on(fields, (count) => ({
    label: says.plantSeveral(count, named(crop.name), brings, span(longest)),
    deed: { do: "plant", crop: crop.name },
    shows: crop,
    tag: tags.find(Boolean) ?? "",
  }));
}

export function helping(foreign: readonly Owned[], { rules, nowMs, mayTend }: Setting): Action[] {
  const needy = growing(foreign, nowMs).filter(
    (field) => rules.helping && field.room?.held && mayTend(field, field.state),
  );
  const pays = total(needy, ({ state }) => helpPays(state, rules));
  return on(needy, (count) => ({ label: says.helpSeveral(count, pays), deed: { do: "tend" } }));
}

export function building(own: readonly Owned[], setting: Setting): Action[] {
  const { rules } = setting;
  return buildable(rules).flatMap((entry) => {
    const without = own.filter(({ state }) => !state.structures.includes(rules.buildings.indexOf(entry)));
    const about = aboutBuilding(entry, rules, without.length);
    return on(without, (count) => ({
      ...built(entry, without.length, setting),
      label: says.buildSeveral(count, named(entry.name), about),
    }));
  });
}

function built(entry: messages.Entry, count: number, { acorns, progress }: Setting): Omit<Action, "places" | "label"> {
  const tag = whyNotBuild(entry, count, acorns(), progress());
  return { deed: { do: "build", building: entry.name }, shows: entry, tag, isBarred: tag !== "" };
}

export function uprooting(own: readonly Owned[], { nowMs }: Setting): Action[] {
  return on(growing(own, nowMs), (count) => ({
    label: says.uprootSeveral(count),
    deed: { do: "uproot" },
    sure: { question: says.uprootSeveralSure(count), yes: says.uprootSeveralYes },
  }));
}

/** The fields that can change hands. A camp cannot. */
export function sellable(own: readonly Owned[], rules: messages.Rules): Place[] {
  return placesOf(own.filter(({ state }) => !isCamp(state, rules)));
}

/** Taking fields off the market, and giving them up. */
export function parting(own: readonly Owned[], { rules }: Setting): Action[] {
  const priced = own.filter(({ state }) => state.price !== null);
  return [
    ...on(priced, (count) => ({ label: says.withdrawSeveral(count), deed: { do: "offer", price: null } })),
    ...on(sellable(own, rules), (count) => ({
      label: says.abandonSeveral(count),
      deed: { do: "abandon" },
      sure: { question: says.abandonSeveralSure(count), yes: says.abandonSeveralYes },
    })),
  ];
}
