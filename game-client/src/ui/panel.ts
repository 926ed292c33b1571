/** The panel for the chosen field: what is there, and what the player can do with it. */

import {
  type AnyDeed,
  claimable,
  type FieldState,
  type Game,
  growth,
  harvestOf,
  helpedLeft,
  helpPays,
  isCamp,
  type messages,
  offsetOf,
  type Progress,
  type Room,
  ripensIn,
  type Site,
  tendedLeft,
  yieldOf,
} from "@icefarm/sdk";
import type { Sprites } from "../art/sprites.ts";
import {
  buildable,
  current,
  farms,
  hasVerb,
  hindered,
  levelLacked,
  resident,
  whyNotAbandon,
  whyNotBuild,
  whyNotPay,
} from "../available-actions.ts";
import { canSendMail } from "../chat/rules.ts";
import type { CheerState } from "../cheering.ts";
import { groundsOf, limitsOf, tagOf } from "../hints.ts";
import { character } from "../keep.ts";
import type { At } from "../map/marks.ts";
import { words } from "../neighbours/words.ts";
import type { FarHome } from "../sites.ts";
import { grouped, named, span, text } from "../text/index.ts";
import { byReach, cropsNeeding, lockOf, lockWords } from "../unlocks.ts";
import { aboutBuilding } from "../words.ts";
import { amountInput, readAmount } from "./amount.ts";
import { Bid } from "./bid.ts";
import { characterPicker, locked, note, rebuild, section, unlocking } from "./controls.ts";
import { button, form, h, picture, put } from "./dom.ts";
import { factsOf, heart, type Meter } from "./facts.ts";
import { farHomeNote } from "./far-home.ts";
import { isPressed, pressOnce } from "./press.ts";

/** What the panel needs from the page. */
export interface Wishes {
  give(at: At, deed: AnyDeed): void;
  cheer(at: At): void;
  cheerState(at: At): CheerState;
  /** Makes the field part of an offer to trade. */
  trade(at: At, owner: string): void;
  /** Lets a visitor who only looks around become a player. */
  enter(): void;
  confirm(question: string, yes: string): Promise<boolean>;
  closed(): void;
  /** Whether land can be changed now. */
  possible(): boolean;
  /** The player's acorns, if they are known. */
  acorns(): number | undefined;
  progress(): Progress | undefined;
  /** Whether the player is in the tutorial. */
  isLearning(): boolean;
  mayTend(at: At, state: FieldState): boolean;
  /** Goes to the nearest land on one of these terrains. */
  showWhere(terrains: readonly string[]): void;
  farHome(at: At): FarHome | undefined;
  /** Goes to a site around a field. */
  showSite(near: At): void;
  timelapse(owner: string, at: At): void;
  /** Opens the conversation with a player. */
  write(name: string): void;
  /** The text on the chosen field's sign, if it has one. */
  sign(): string | undefined;
  /** The panel has been brought up to date. */
  refreshed(): void;
}

/** The chosen field, and all that decides what a player can do there. */
interface Spot {
  readonly at: At;
  readonly rules: messages.Rules;
  readonly site: Site;
  readonly room: Room;
}

/** Nothing, where a part of the panel has nothing to show. */
type Part = HTMLElement | false | undefined;

function same(one: At, other: At | undefined): boolean {
  return one.x === other?.x && one.y === other.y;
}

/** (Nothing within a folded section can have the focus.) */
const FIRST = ".actions button:not(:disabled, details:not([open]) *), .actions > details > summary";

/** The panel for the chosen field. */
export class Panel {
  /** The place for the owner's sign. It is never rebuilt, because that would interrupt typing. */
  readonly signSlot = h("div", {});
  /** The place for the world's own facts and buttons. */
  readonly gameSlot = h("div", {});
  readonly #upper = h("div", {});
  readonly #middle = h("div", {});
  readonly #lower = h("div", {});
  readonly #root: HTMLElement;
  readonly #game: Game;
  readonly #sprites: Sprites;
  readonly #wishes: Wishes;
  #at: At | undefined;
  #shape = "";
  #builtAt: At | undefined;
  /** Whether the list of buildings is to be unfolded as soon as the field's land has arrived. */
  #awaitsBuildings = false;
  #bid = new Bid();
  #meter: Meter | undefined;
  /** Update the texts that depend on the time that the crop still needs. */
  #clocks: ((leftMs: number) => void)[] = [];

  constructor(root: HTMLElement, game: Game, sprites: Sprites, wishes: Wishes) {
    this.#root = root;
    this.#game = game;
    this.#sprites = sprites;
    this.#wishes = wishes;
    root.addEventListener("keydown", (event) => {
      if (event.key === "Escape") wishes.closed();
    });
    root.replaceChildren(this.#upper, this.gameSlot, this.#middle, this.signSlot, this.#lower);
    pressOnce(root);
    setInterval(() => this.refresh(), 500);
  }

  /** Shows a field, or hides the panel. */
  show(at: At | undefined): void {
    this.#at = at;
    this.#awaitsBuildings = false;
    this.#root.hidden = at === undefined;
    // Whoever comes back later sees a new price.
    if (!at) this.#bid = new Bid();
    this.refresh();
  }

  /** Focuses the first available action, or the first section of actions that is folded; returns whether there is one. */
  focus(): boolean {
    const first = this.#root.querySelector<HTMLElement>(FIRST);
    first?.focus();
    return first !== null;
  }

  /** Unfolds the buildings that the player can choose from. */
  showBuildings(): void {
    const buildings = this.#root.querySelector(".buildings")?.parentElement;
    this.#awaitsBuildings = !buildings;
    buildings?.setAttribute("open", "");
    buildings?.scrollIntoView({ block: "start" });
  }

  #showCrop(name: string): void {
    const buildings = this.#root.querySelector(".buildings")?.parentElement;
    buildings?.removeAttribute("open");
    const crop = this.#root.querySelector(`[data-do="plant"][data-what="${CSS.escape(name)}"]`);
    if (crop) crop.scrollIntoView({ block: "center" });
    else this.#root.querySelector(".actions")?.scrollIntoView({ block: "nearest" });
  }

  /** Presses the first button for the action `name`; returns whether there is one now. */
  press(name: string): boolean {
    const wanted = this.#root.querySelector<HTMLButtonElement>(`.actions button[data-do="${name}"]:not(:disabled)`);
    wanted?.click();
    return wanted !== null;
  }

  /** Updates the panel with what is known now. */
  refresh(): void {
    const at = this.#at;
    const { terrain, rules } = this.#game;
    if (!at || !terrain || !rules) return;
    const shown = this.#game.shown(at.x, at.y);
    const now = this.#game.now();
    const ripe = shown.state?.crop ? growth(shown.state, now) >= 1 : false;
    // Rebuild the panel only if something is different, so that a button that the player is about to press stays in place.
    const { player } = this.#game;
    const cheers = [this.#game.supports("cheers"), this.#game.cheers(at.x, at.y), this.#wishes.cheerState(at)];
    const mayTend = shown.state?.crop && !ripe && player !== undefined && this.#wishes.mayTend(at, shown.state);
    const [room, offset] = [this.#game.room(at.x, at.y), offsetOf(at.x, at.y)];
    const shape = JSON.stringify(
      [
        at,
        shown,
        ripe,
        cheers,
        player,
        rules.version,
        canSendMail(this.#game),
        this.#sprites.loaded,
        this.#wishes.possible(),
        this.#wishes.acorns(),
        this.#wishes.progress(),
        this.#game.site(at.x, at.y),
        mayTend,
        this.#wishes.isLearning(),
        rules.crops.map(({ name }) => lockOf(this.#game, at, name)?.name),
        this.#wishes.sign(),
        this.#farHome(at, terrain.at(at.x, at.y)),
        room && [room, room.toClaim(offset), room.toFound(offset)],
      ],
      (_, value: unknown) => (typeof value === "bigint" ? String(value) : value),
    );
    if (shape !== this.#shape && !isPressed(this.#root, () => this.refresh())) {
      this.#shape = shape;
      this.#build(at, terrain.at(at.x, at.y), rules, ripe);
    }
    if (this.#meter && shown.state?.crop) {
      const grown = growth(shown.state, now);
      this.#meter.bar.value = grown;
      this.#meter.says.textContent = grown >= 1 ? text.ripe : text.ripeIn(span(shown.state.crop.ripeMs - now));
      for (const update of this.#clocks) update(Math.max(0, shown.state.crop.ripeMs - now));
    }
    this.#wishes.refreshed();
  }

  /** The home matters to a player who could claim or buy the field. */
  #farHome(at: At, terrain: number): FarHome | undefined {
    const [{ player }, { state }] = [this.#game, this.#game.shown(at.x, at.y)];
    const isOffered = state?.owner ? state.owner !== player && state.price !== null : claimable(terrain);
    return player !== undefined && isOffered ? this.#wishes.farHome(at) : undefined;
  }

  #build(at: At, terrain: number, rules: messages.Rules, ripe: boolean): void {
    const isSame = same(at, this.#builtAt);
    if (!isSame) this.#bid = new Bid();
    this.#builtAt = at;
    this.#clocks = [];

    const { facts, meter } = factsOf(this.#game, this.#sprites, rules, at, this.#wishes.sign());
    this.#meter = meter;
    const { state } = this.#game.shown(at.x, at.y);
    const [owner, site] = [state?.owner, this.#game.site(at.x, at.y)];
    const far = this.#farHome(at, terrain);
    const isBare = owner === this.#game.player && state?.crop === null && farms(rules);

    rebuild(this.#root, isSame, () => {
      this.#upper.replaceChildren(
        h(
          "header",
          {},
          h("h2", {}, text.field(at.x, at.y)),
          button(text.close, { class: "quiet close" }, () => this.#wishes.closed(), "×"),
        ),
        facts,
        far ? farHomeNote(far, () => this.#wishes.showSite(at)) : "",
      );
      const actions = claimable(terrain) ? this.#actions(at, rules, ripe) : [];
      this.#middle.replaceChildren(h("div", { class: "actions", tabindex: "-1" }, ...actions));
      this.#lower.replaceChildren(
        (isBare && site && this.#elsewhere(rules, site)) || "",
        owner ? button(words.timelapse, { class: "quiet more" }, () => this.#wishes.timelapse(owner, at)) : "",
      );
    });
    if (this.#awaitsBuildings) this.showBuildings();
  }

  #actions(at: At, rules: messages.Rules, ripe: boolean): Part[] {
    const { state, seen } = this.#game.shown(at.x, at.y);
    const [site, room] = [this.#game.site(at.x, at.y), this.#game.room(at.x, at.y)];
    if (!room || !site)
      return [button(text.play, { class: "primary", "data-do": "enter" }, () => this.#wishes.enter())];
    if (!state && seen === "never") return [];
    const spot = { at, rules, site, room };
    if (!state || state.owner === null) return this.#free(spot);
    if (state.owner !== this.#game.player) return this.#foreign(spot, state, state.owner, ripe);
    const farming = state.crop
      ? [this.#growing(spot, state, ripe), !ripe && hasVerb(rules, "uproot") && this.#uproot(spot.at)]
      : farms(rules)
        ? this.#planting(spot, state)
        : [];
    const founding = room.needsCamp ? this.#founding(spot) : [];
    return [...farming, ...founding, this.#building(spot, state), this.#selling(spot, state, state.owner)];
  }

  #free(spot: Spot): Part[] {
    const { at, rules, room } = spot;
    const offset = offsetOf(at.x, at.y);
    const keeper = room.reservedFor(offset);
    if (keeper !== undefined) return [note(text.reservedFor(keeper))];
    if (room.needsCamp) return this.#founding(spot);
    const obstacle = room.toClaim(offset);
    if (!hasVerb(rules, "claim")) return [];
    return obstacle ? [note(hindered(obstacle, rules))] : this.#claiming(spot);
  }

  /** The way to a camp in this chunk, with its price, or why there is none. */
  #founding({ at, rules, room }: Spot): Part[] {
    const progress = this.#wishes.progress();
    const camp = rules.buildings.find(({ name }) => name === rules.camps?.building);
    if (!camp || !progress) return [note(text.campRule)];
    const costs = progress.next_camp_costs;
    if (costs === null) return [note(`${text.campRule} ${text.refused.too_many_camps}`)];
    if (room.toFound(offsetOf(at.x, at.y)))
      return [note(text.noRoomForCamp), button(text.showWhere, {}, () => this.#wishes.showSite(at))];
    const price = costs === 0 ? text.forFree : text.price(grouped(costs));
    const about = h("span", {}, text.found, h("small", {}, price));
    const deed = { do: "build", building: camp.name } as const;
    const found = this.#deed(at, `${text.found}: ${price}`, deed, "primary row", picture(this.#sprites, camp), about);
    const has = this.#wishes.acorns() ?? costs;
    found.disabled ||= costs > has;
    // The key that claims also founds.
    found.dataset["do"] = "claim";
    const next = rules.camps?.costs[progress.camps + 1];
    const after = next === undefined ? "" : ` ${text.campAfter(grouped(next))}`;
    const notes = [text.campRule + after, ...(progress.camps === 0 ? limitsOf(rules) : [])];
    return [found, costs > has && note(text.haveOnly(grouped(has))), ...notes.map(note)];
  }

  /** What can be done with the field of another player. */
  #foreign(spot: Spot, state: FieldState, owner: string, ripe: boolean): Part[] {
    const { at, rules, room } = spot;
    const obstacle = room.toBuy();
    // With a full allowance, a field can still be swapped for another one.
    const trades = obstacle !== "no_camp" && !isCamp(state, rules) && hasVerb(rules, "offer_trade");
    return [
      ...this.#buying(spot, state),
      !ripe && this.#helping(spot, state),
      trades && button(text.askFor, { "data-do": "trade" }, () => this.#wishes.trade(at, owner)),
      trades && obstacle && note(text.swapOnly(grouped(rules.fields_per_chunk))),
      this.#game.supports("cheers") && this.#cheer(at),
      canSendMail(this.#game) &&
        button(words.writeTo(owner), { class: "write", "data-do": "write" }, () => this.#wishes.write(owner)),
    ];
  }

  #buying({ at, rules, room }: Spot, { price, version }: FieldState): Part[] {
    if (price === null || !hasVerb(rules, "buy")) return [];
    const obstacle = room.toBuy();
    if (obstacle) return [note(obstacle === "no_camp" ? hindered(obstacle, rules) : text.noRoomToBuy)];
    this.#bid.shows(price);
    this.#bid.showsVersion(version);
    const buy = () => this.#wishes.give(at, { do: "buy", at_most: this.#bid.atMost, version: this.#bid.version });
    const lacks = whyNotPay(Number(price), this.#wishes.acorns(), rules);
    const disabled = !this.#wishes.possible() || lacks !== undefined;
    const label = text.buy(grouped(price));
    return [button(label, { class: "primary", "data-do": "buy", disabled }, buy), lacks !== undefined && note(lacks)];
  }

  #helping({ at, rules, room }: Spot, state: FieldState): Part {
    if (!rules.helping || !state.crop || !hasVerb(rules, "tend")) return undefined;
    if (room.held === 0) return note(text.helpNeedsLand);
    if (!this.#wishes.mayTend(at, state)) return undefined;

    const gains = h("small", {});
    const kind = state.price === null ? "primary" : "";
    const help = this.#deed(at, text.helpOwner, { do: "tend" }, kind, h("span", {}, text.helpOwner, gains));
    this.#clocks.push((left) => {
      put(gains, text.helpGains(span(left - helpedLeft(left, rules)), grouped(helpPays(state, rules))));
      help.ariaLabel = `${text.helpOwner}: ${gains.textContent}`;
    });
    return help;
  }

  #growing({ at, rules, site }: Spot, state: FieldState, ripe: boolean): Part {
    if (!hasVerb(rules, ripe ? "harvest" : "tend")) return undefined;
    if (ripe) return this.#deed(at, text.harvest(grouped(harvestOf(state, rules, site))), { do: "harvest" }, "primary");
    if (!state.crop || !this.#wishes.mayTend(at, state)) return undefined;

    const sooner = h("small", {});
    this.#clocks.push((left) => put(sooner, text.tended(span(left - tendedLeft(state, left, rules, site)))));
    return this.#deed(at, text.tend, { do: "tend" }, "primary", h("span", {}, text.tend, sooner));
  }

  #uproot(at: At): Part {
    const uproot = button(
      text.uproot,
      { class: "danger", "data-do": "uproot", disabled: !this.#wishes.possible() },
      async () => {
        if (await this.#wishes.confirm(text.uprootSure, text.uprootYes)) this.#wishes.give(at, { do: "uproot" });
      },
    );
    return section(text.changeCrop, h("div", { class: "selling" }, uproot));
  }

  /** Unlike a command, a cheer is possible while the land cannot be changed: any node accepts it. */
  #cheer(at: At): HTMLButtonElement {
    const state = this.#wishes.cheerState(at);
    const label = state === "sending" ? text.saving : state ? text.cheered : text.cheer;
    const attributes = { "data-do": "cheer", disabled: state !== undefined };
    return button(label, attributes, () => this.#wishes.cheer(at), heart(), label);
  }

  #deed(at: At, label: string, deed: AnyDeed, kind = "", ...children: readonly (Node | string)[]): HTMLButtonElement {
    const more = "crop" in deed ? deed.crop : "building" in deed ? deed.building : "";
    const disabled = !this.#wishes.possible();
    return button(
      label,
      { class: kind, "data-do": deed.do, "data-what": more, disabled },
      () => this.#wishes.give(at, deed),
      ...children,
    );
  }

  /** An option: a picture, a name, what it is good for, and what is special about it here. */
  #choice(at: At, entry: messages.Entry | messages.CropEntry, label: string, brings: string, deed: AnyDeed, tag = "") {
    const name = [named(entry.name), tag !== "" && h("b", { class: "tag" }, tag)];
    const about = h("span", {}, ...name, h("small", {}, brings));
    return this.#deed(at, tag ? `${label}, ${tag}` : label, deed, "row", picture(this.#sprites, entry), about);
  }

  #claiming({ at, rules, site }: Spot): Part[] {
    let chosen = resident(rules, character());
    const claim = button(text.claim, { class: "primary", "data-do": "claim", disabled: !this.#wishes.possible() }, () =>
      this.#wishes.give(at, chosen === undefined ? { do: "claim" } : { do: "claim", character: chosen.name }),
    );
    const changed = (entry: messages.Entry) => {
      chosen = entry;
    };
    return [claim, characterPicker(this.#sprites, { rules, terrains: [site.terrain], chosen, changed })];
  }

  #planting(spot: Spot, state: FieldState): Part[] {
    const { at, rules, site } = spot;
    const progress = this.#wishes.progress();
    const player = { rules, progress, isLearning: this.#wishes.isLearning() };

    const crops = current(rules.crops)
      .filter(({ grows_on }) => grows_on.includes(site.terrain))
      .map((crop) => {
        const nth = rules.crops.indexOf(crop);
        const [time, brings] = [span(ripensIn(state, nth, rules, site)), grouped(yieldOf(state, nth, rules, site))];
        const lock = lockOf(this.#game, at, crop.name);
        const label = text.plant(named(crop.name), brings, time);
        const deed = { do: "plant", crop: crop.name } as const;
        const choice = this.#choice(
          at,
          crop,
          label,
          text.brings(brings, time),
          deed,
          lock ? "" : tagOf(crop, site.terrain, player),
        );
        return { lock, choice: lock ? locked(choice, lockWords(lock, progress)) : choice };
      });
    const open = crops.flatMap(({ lock, choice }) => (lock ? [] : choice));
    const { near, later } = byReach(
      crops.flatMap(({ lock, choice }) => (lock ? { lock, choice } : [])),
      progress,
    );

    // The building that unlocks a crop is offered right below it.
    const next = near.flatMap(({ lock, choice }, nth) => {
      const isOffered = !lock.retired && levelLacked(lock, progress) === "" && near[nth + 1]?.lock !== lock;
      return isOffered ? [choice, unlocking(this.#buildingChoice(spot, lock))] : [choice];
    });
    const rest = h("div", { class: "list" }, ...later.map(({ choice }) => choice));
    return [
      h("div", { class: "list", role: "group" }, ...open, ...next),
      later.length > 0 && section(text.laterCrops, rest),
    ];
  }

  /** The crops that need other ground, each with the way there. */
  #elsewhere(rules: messages.Rules, site: Site): Part {
    const rows = current(rules.crops)
      .filter(({ grows_on }) => !grows_on.includes(site.terrain))
      .map((crop) => {
        const brings = text.brings(grouped(crop.yields), span(crop.ripens_after_ms));
        const lock = rules.buildings.find(({ name }) => name === crop.needs);
        const needs = lock ? lockWords(lock, this.#wishes.progress()) : "";
        const about = h(
          "span",
          {},
          `${named(crop.name)}: ${groundsOf(crop)}`,
          h("small", {}, brings),
          needs !== "" && h("small", {}, needs),
        );
        const label = (needs && `${needs}. `) + text.growsOn(named(crop.name), groundsOf(crop));
        const go = () => this.#wishes.showWhere(crop.grows_on);
        return button(
          label,
          { class: "row quiet far", title: text.showWhere },
          go,
          picture(this.#sprites, crop),
          about,
        );
      });
    return rows.length > 0 && h("div", { class: "elsewhere" }, h("h3", {}, text.elsewhere), ...rows);
  }

  #building(spot: Spot, state: FieldState): Part {
    const choices = buildable(spot.rules)
      .filter((building) => !state.structures.includes(spot.rules.buildings.indexOf(building)))
      .map((building) => this.#buildingChoice(spot, building));
    return choices.length > 0 && section(text.build, h("div", { class: "list buildings" }, ...choices));
  }

  #buildingChoice({ at, rules }: Spot, building: messages.Entry): HTMLButtonElement {
    const brings = aboutBuilding(building, rules);
    const lacks = whyNotBuild(building, 1, this.#wishes.acorns(), this.#wishes.progress());
    const label = text.buildThis(named(building.name), brings);
    const choice = this.#choice(at, building, label, brings, { do: "build", building: building.name }, lacks);
    choice.disabled ||= lacks !== "";
    // The list would hide the crop that the building unlocks.
    const [unlocked] = cropsNeeding(building, rules);
    if (unlocked) choice.addEventListener("click", () => this.#showCrop(unlocked.name));
    return choice;
  }

  #selling({ at, rules, room }: Spot, state: FieldState, owner: string): Part {
    const disabled = !this.#wishes.possible();
    const abandon = button(text.abandon, { class: "danger", "data-do": "abandon", disabled }, async () => {
      if (await this.#wishes.confirm(text.abandonSure(at.x, at.y), text.abandonYes))
        this.#wishes.give(at, { do: "abandon" });
    });
    if (isCamp(state, rules)) {
      if (!hasVerb(rules, "abandon")) return undefined;
      const stays = whyNotAbandon(state, room, rules);
      return section(text.sell, stays ? note(stays) : h("div", { class: "selling" }, abandon));
    }
    const price = amountInput(text.priceInAcorns, state.price === null ? "" : String(state.price));
    const offer = async () => {
      const amount = readAmount(price, rules.max_price);
      if (amount === undefined || (amount === 0 && !(await this.#wishes.confirm(text.giftSure, text.giftYes)))) return;
      this.#wishes.give(at, { do: "offer", price: BigInt(amount) });
    };
    const withdraw = state.price !== null && this.#deed(at, text.withdraw, { do: "offer", price: null });
    const trade = button(text.putIn, { "data-do": "trade" }, () => this.#wishes.trade(at, owner));
    const send = h("button", { type: "submit", "data-do": "offer", disabled }, text.offer);
    const selling = form({ class: "selling" }, () => void offer(), price, send, withdraw);
    const others = [hasVerb(rules, "offer_trade") && trade, hasVerb(rules, "abandon") && abandon].filter(
      (it) => it !== false,
    );
    const parts = [hasVerb(rules, "offer") && selling, others.length > 0 && h("div", { class: "selling" }, ...others)];
    return parts.some(Boolean) && section(text.sell, ...parts.filter((it) => it !== false));
  }
}
