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
import { buildable, levelLacked } from "./available-actions.ts";
import { isOrdered } from "./progress.ts";
import { says } from "./text/cards/index.ts";
import { grouped, named, span, text } from "./text/index.ts";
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

export function planting(own: readonly Owned[], { rules, progress }: Setting): Action[] {
  return rules.crops.flatMap((crop, kind) => {
    const suited = own.filter(
      ({ state, site }) => !crop.retired && !state.crop && crop.grows_on.includes(site?.terrain ?? ""),
    );
    const longest = Math.max(0, ...suited.map(({ state, site }) => ripensIn(state, kind, rules, site)));
    const brings = total(suited, ({ state, site }) => yieldOf(state, kind, rules, site));
    const isWanted = suited.some(({ site }) => isOrdered(progress(), crop.name, site?.terrain));
    return on(suited, (count) => ({
      label: says.plantSeveral(count, named(crop.name), brings, span(longest)),
      deed: { do: "plant", crop: crop.name },
      shows: crop,
      tag: isWanted ? text.forOrder : "",
    }));
  });
}

export function helping(foreign: readonly Owned[], { rules, nowMs, mayTend }: Setting): Action[] {
  const needy = growing(foreign, nowMs).filter(
    (field) => rules.helping && field.room?.held && mayTend(field, field.state),
  );
  const pays = total(needy, ({ state }) => helpPays(state, rules));
  return on(needy, (count) => ({ label: says.helpSeveral(count, pays), deed: { do: "tend" } }));
}

export function building(own: readonly Owned[], { rules, acorns, progress }: Setting): Action[] {
  return buildable(rules).flatMap((entry) => {
    const without = own.filter(({ state }) => !state.structures.includes(rules.buildings.indexOf(entry)));
    const tag = levelLacked(entry, progress());
    const isTooDear = (entry.costs ?? 0) * without.length > (acorns() ?? Number.POSITIVE_INFINITY);
    return on(without, (count) => ({
      label: says.buildSeveral(count, named(entry.name), aboutBuilding(entry, without.length)),
      deed: { do: "build", building: entry.name },
      shows: entry,
      tag,
      isBarred: tag !== "" || isTooDear,
    }));
  });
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
