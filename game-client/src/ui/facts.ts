/** The upper part of the panel: what is on a field, and around it. */

import { claimable, type Game, harvestOf, type messages, type Shown, TERRAINS, thrives } from "@icefarm/sdk";
import type { Sprites } from "../art/sprites.ts";
import type { At } from "../map/marks.ts";
import { shownBanner } from "../map/owners.ts";
import { groundNamed, grouped, named, text } from "../text/index.ts";
import { effects } from "../words.ts";
import { chip, h, picture, playerName } from "./dom.ts";

/** The parts that show a crop's growth, which change without a rebuild. */
export interface Meter {
  readonly bar: HTMLProgressElement;
  readonly says: HTMLElement;
}

export function heart(): HTMLElement {
  // The variation selector keeps phones from drawing an emoji.
  return h("span", { class: "heart", "aria-hidden": "true" }, "♥\ufe0e");
}

function ownerOf(terrain: number, { state, seen }: Shown, player: string | undefined): readonly (Node | string)[] {
  if (!claimable(terrain)) return [text.unclaimable];
  if (!state && seen === "never") return [h("span", { class: "aside" }, text.notKnown)];
  const owner = state?.owner ?? null;
  if (owner === null) return [text.nobody];
  if (owner === player) return [chip("own"), text.you];
  const banner = shownBanner(owner);
  return [chip(banner), playerName(owner), h("span", { class: "hidden" }, `, ${text.banners[banner] ?? ""}`)];
}

/** The facts of a field, and the meter among them if something grows there. */
export function factsOf(game: Game, sprites: Sprites, rules: messages.Rules, at: At, sign: string | undefined) {
  const terrain = game.terrain?.at(at.x, at.y) ?? 0;
  const shown = game.shown(at.x, at.y);
  const { state, pending, seen } = shown;
  const facts = h("dl", {});
  const fact = (name: string, ...value: readonly (Node | string | false)[]) =>
    facts.append(h("dt", {}, name), h("dd", {}, ...value));
  /** A fact that is understood without its name, which a phone has no room for. */
  const evident = (name: string, ...value: readonly (Node | string | false)[]) =>
    facts.append(h("dt", { class: "evident" }, name), h("dd", {}, ...value));
  fact(text.owner, ...ownerOf(terrain, shown, game.player));
  if (sign !== undefined) evident(text.sign, h("q", { class: "sign", dir: "auto" }, sign));
  evident(text.ground, groundNamed(terrain));
  const held = game.room(at.x, at.y)?.held ?? 0;
  if (held > 0) {
    const count = text.yoursOf(grouped(held), grouped(rules.fields_per_chunk));
    evident(text.thisArea, held >= rules.fields_per_chunk ? h("b", { class: "full" }, count) : count);
  }
  const crop = rules.crops[state?.crop?.kind ?? -1];
  const resident = rules.characters[state?.character ?? -1];
  if (resident) {
    const isHappy = thrives(resident, TERRAINS[terrain], crop?.name);
    const happy = isHappy && h("small", { class: "gain" }, ` ${text.thrivesHere}`);
    evident(text.livesHere, picture(sprites, resident), named(resident.name), happy);
  }
  let meter: Meter | undefined;
  if (crop && state) {
    const worth = h("small", { class: "worth" }, text.worth(grouped(harvestOf(state, rules, game.site(at.x, at.y)))));
    meter = { bar: h("progress", { max: "1", "aria-label": named(crop.name) }), says: h("span", { class: "aside" }) };
    evident(text.growing, picture(sprites, crop), named(crop.name), " ", meter.says, meter.bar, worth);
  }
  const entries = (kinds: readonly number[] = []) => kinds.flatMap((nth) => rules.buildings[nth] ?? []);
  const built = (building: messages.Entry) =>
    h("span", { class: "built" }, picture(sprites, building), named(building.name));
  if (state && state.structures.length > 0) evident(text.built, ...entries(state.structures).map(built));
  const around = claimable(terrain) ? entries(game.site(at.x, at.y)?.around) : [];
  const reach = ({ name, around }: messages.Entry) =>
    h("small", { class: "gain reach" }, `${named(name)}: ${around ? effects(around, "") : ""}`);
  if (around.length > 0) fact(text.nearby, ...around.map(reach));
  if (state && state.price !== null) fact(text.forSale, text.price(grouped(state.price)));
  const cheers = game.cheers(at.x, at.y);
  if (cheers > 0) evident(text.cheers, heart(), grouped(cheers));
  if (pending) facts.append(h("dd", { class: "whole pending" }, text.saving));
  else if (seen === "before") facts.append(h("dd", { class: "whole aside" }, text.lastSeen));
  return { facts, meter };
}
