/** The panel for the chosen field: what is there, and what the player can do with it. */

import {
  bannerOf,
  claimable,
  type Deed,
  type FieldState,
  type Game,
  growth,
  harvestOf,
  type messages,
  ripensIn,
  type Shown,
  TERRAINS,
  tended,
  tendedLeft,
  yieldOf,
} from "@icefarm/sdk";
import type { Sprites } from "../art/sprites.ts";
import type { CheerState } from "../cheering.ts";
import { character, keepCharacter } from "../keep.ts";
import type { At } from "../map/marks.ts";
import { groundNamed, grouped, named, span, text } from "../text/index.ts";
import { effects } from "../words.ts";
import { amountInput, readPrice } from "./amount.ts";
import { Bid } from "./bid.ts";
import { button, chip, form, h, picture } from "./dom.ts";
import { focusIn, nameOf, refocus } from "./focus.ts";
import { isPressed, pressOnce } from "./press.ts";

/** What the panel needs from the page. */
export interface Wishes {
  give(at: At, deed: Deed): void;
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
}

/** The state of the panel's controls, which is kept when the panel is rebuilt. */
interface Held {
  /** The focused control, if it is in the panel. */
  readonly focus: string | undefined;
  /** The sections that are unfolded. */
  readonly open: ReadonlySet<string>;
  /** Values that were typed but not sent yet. */
  readonly typed: ReadonlyMap<string, string>;
}

const NOTHING: Held = { focus: undefined, open: new Set(), typed: new Map() };

function same(one: At, other: At | undefined): boolean {
  return one.x === other?.x && one.y === other.y;
}

const TYPED = "input[data-amount]";
/** (Nothing within a folded section can have the focus.) */
const FIRST = ".actions button:not(:disabled, details:not([open]) *), .actions > details > summary";

function heldIn(root: HTMLElement): Held {
  const typed = [...root.querySelectorAll<HTMLInputElement>(TYPED)].filter(
    (input) => input.value !== input.defaultValue,
  );
  const open = [...root.querySelectorAll<HTMLElement>("details[open] > summary")];
  return {
    focus: focusIn(root),
    open: new Set(open.map(nameOf)),
    typed: new Map(typed.map((input) => [nameOf(input), input.value])),
  };
}

function keepOn(root: HTMLElement, { focus, open, typed }: Held): void {
  for (const summary of root.querySelectorAll("summary")) {
    if (summary.parentElement instanceof HTMLDetailsElement) summary.parentElement.open = open.has(nameOf(summary));
  }
  for (const input of root.querySelectorAll<HTMLInputElement>(TYPED)) {
    input.value = typed.get(nameOf(input)) ?? input.value;
  }
  refocus(root, focus);
}

/** A folded section. What it unfolds comes into view: the panel may end at its title. */
function section(title: string, ...children: readonly HTMLElement[]): HTMLElement {
  const summary = h("summary", {}, title);
  const details = h("details", {}, summary, ...children);
  summary.addEventListener("click", () => requestAnimationFrame(() => details.scrollIntoView({ block: "nearest" })));
  return details;
}

function heart(): HTMLElement {
  // The variation selector keeps phones from drawing an emoji.
  return h("span", { class: "heart", "aria-hidden": "true" }, "♥\ufe0e");
}

/** The panel for the chosen field. */
export class Panel {
  readonly #root: HTMLElement;
  readonly #game: Game;
  readonly #sprites: Sprites;
  readonly #wishes: Wishes;
  #at: At | undefined;
  #shape = "";
  #builtAt: At | undefined;
  #bid = new Bid();
  #meter: { readonly bar: HTMLProgressElement; readonly says: HTMLElement } | undefined;

  constructor(root: HTMLElement, game: Game, sprites: Sprites, wishes: Wishes) {
    this.#root = root;
    this.#game = game;
    this.#sprites = sprites;
    this.#wishes = wishes;
    root.addEventListener("keydown", (event) => {
      if (event.key === "Escape") wishes.closed();
    });
    pressOnce(root);
    setInterval(() => this.refresh(), 500);
  }

  /** Shows a field, or hides the panel. */
  show(at: At | undefined): void {
    this.#at = at;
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
    const shape = JSON.stringify(
      [
        at,
        shown,
        ripe,
        cheers,
        player,
        rules.version,
        this.#sprites.loaded,
        this.#wishes.possible(),
        this.#wishes.acorns(),
      ],
      (_, value: unknown) => (typeof value === "bigint" ? String(value) : value),
    );
    if (shape !== this.#shape && !isPressed(this.#root, () => this.refresh())) {
      this.#shape = shape;
      this.#build(at, terrain.at(at.x, at.y), shown, ripe);
    }
    if (this.#meter && shown.state?.crop) {
      const grown = growth(shown.state, now);
      this.#meter.bar.value = grown;
      this.#meter.says.textContent = grown >= 1 ? text.ripe : text.ripeIn(span(shown.state.crop.ripeMs - now));
    }
  }

  #build(at: At, terrain: number, shown: Shown, ripe: boolean): void {
    const held = heldIn(this.#root);
    const isSame = same(at, this.#builtAt);
    const before = isSame ? held : { ...held, open: NOTHING.open, typed: NOTHING.typed };
    if (!isSame) this.#bid = new Bid();
    this.#builtAt = at;
    this.#meter = undefined;
    this.#root.replaceChildren(
      h(
        "header",
        {},
        h("h2", {}, text.field(at.x, at.y)),
        button(text.close, { class: "quiet close" }, () => this.#wishes.closed(), "×"),
      ),
      this.#facts(at, terrain, shown),
      this.#actions(at, terrain, shown, ripe),
    );
    keepOn(this.#root, before);
    if (!isSame) this.#root.scrollTop = 0;
  }

  #facts(at: At, terrain: number, { state, pending, seen }: Shown): HTMLElement {
    const { rules } = this.#game;
    const facts = h("dl", {});
    const fact = (name: string, ...value: readonly (Node | string)[]) =>
      facts.append(h("dt", {}, name), h("dd", {}, ...value));
    fact(text.owner, ...this.#owner(terrain, state, seen));
    fact(text.ground, groundNamed(terrain));
    const resident = state ? rules?.characters[state.character ?? -1] : undefined;
    if (resident) fact(text.livesHere, picture(this.#sprites, resident), named(resident.name));
    const crop = state?.crop ? rules?.crops[state.crop.kind] : undefined;
    if (crop) {
      const bar = h("progress", { max: "1", "aria-label": named(crop.name) });
      const says = h("span", { class: "aside" });
      this.#meter = { bar, says };
      fact(text.growing, picture(this.#sprites, crop), named(crop.name), " ", says, bar);
    }
    const buildings = (state?.structures ?? []).flatMap((nth) => rules?.buildings[nth] ?? []);
    if (buildings.length > 0) {
      const built = (building: messages.Entry) =>
        h("span", { class: "built" }, picture(this.#sprites, building), named(building.name));
      fact(text.built, ...buildings.map(built));
    }
    if (state && state.price !== null) fact(text.forSale, text.price(grouped(state.price)));
    const cheers = this.#game.cheers(at.x, at.y);
    if (cheers > 0) fact(text.cheers, heart(), grouped(cheers));
    if (pending) facts.append(h("dd", { class: "whole pending" }, text.saving));
    else if (seen === "before") facts.append(h("dd", { class: "whole aside" }, text.lastSeen));
    return facts;
  }

  #owner(terrain: number, state: FieldState | undefined, seen: Shown["seen"]): readonly (Node | string)[] {
    if (!claimable(terrain)) return [text.unclaimable];
    if (!state && seen === "never") return [h("span", { class: "aside" }, text.notKnown)];
    const owner = state?.owner ?? null;
    if (owner === null) return [text.nobody];
    if (owner === this.#game.player) return [chip("own"), text.you];
    const banner = bannerOf(owner);
    return [chip(banner), owner, h("span", { class: "hidden" }, `, ${text.banners[banner] ?? ""}`)];
  }

  #actions(at: At, terrain: number, { state, seen }: Shown, ripe: boolean): HTMLElement {
    const { player, rules } = this.#game;
    const actions = h("div", { class: "actions", tabindex: "-1" });
    const owner = state?.owner ?? null;
    if (!claimable(terrain) || !rules) return actions;
    if (player === undefined) {
      actions.append(button(text.play, { class: "primary", "data-do": "enter" }, () => this.#wishes.enter()));
    } else if (!state && seen === "never") return actions;
    else if (owner === null) this.#claiming(actions, at, rules);
    else if (owner === player && state) {
      if (!state.crop) this.#planting(actions, at, terrain, state, rules);
      else if (ripe) {
        const label = text.harvest(grouped(harvestOf(state, rules)));
        actions.append(this.#deed(at, label, { do: "harvest" }, "primary"));
      } else if (!tended(state, rules)) {
        const left = state.crop.ripeMs - this.#game.now();
        const sooner = text.tended(span(left - tendedLeft(state, left, rules)));
        actions.append(
          this.#deed(at, text.tend, { do: "tend" }, "primary", h("span", {}, text.tend, h("small", {}, sooner))),
        );
      }
      this.#owning(actions, at, state, rules);
    } else {
      if (state && state.price !== null) {
        this.#bid.shows(state.price);
        this.#bid.showsVersion(state.version);
        const buy = () => this.#wishes.give(at, { do: "buy", at_most: this.#bid.atMost, version: this.#bid.version });
        const disabled = !this.#wishes.possible();
        actions.append(button(text.buy(grouped(state.price)), { class: "primary", "data-do": "buy", disabled }, buy));
      }
      actions.append(button(text.askFor, { "data-do": "trade" }, () => this.#wishes.trade(at, owner)));
      if (this.#game.supports("cheers")) actions.append(this.#cheer(at));
    }
    return actions;
  }

  /** Unlike a command, a cheer is possible while the land cannot be changed: any node accepts it. */
  #cheer(at: At): HTMLButtonElement {
    const state = this.#wishes.cheerState(at);
    const label = state === "sending" ? text.saving : state ? text.cheered : text.cheer;
    const attributes = { "data-do": "cheer", disabled: state !== undefined };
    return button(label, attributes, () => this.#wishes.cheer(at), heart(), label);
  }

  #deed(at: At, label: string, deed: Deed, kind = "", ...children: readonly (Node | string)[]): HTMLButtonElement {
    const more = "crop" in deed ? deed.crop : "building" in deed ? deed.building : "";
    const disabled = !this.#wishes.possible();
    return button(
      label,
      { class: kind, "data-do": deed.do, "data-what": more, disabled },
      () => this.#wishes.give(at, deed),
      ...children,
    );
  }

  /** An option: a picture, a name, and what it is good for. */
  #choice(at: At, entry: messages.Entry | messages.CropEntry, label: string, brings: string, deed: Deed) {
    const about = h("span", {}, named(entry.name), h("small", {}, brings));
    return this.#deed(at, label, deed, "row", picture(this.#sprites, entry), about);
  }

  #claiming(actions: HTMLElement, at: At, { characters }: messages.Rules): void {
    const kept = character();
    let chosen = characters.find(({ name }) => name === kept) ?? characters[0];
    const claim = button(text.claim, { class: "primary", "data-do": "claim", disabled: !this.#wishes.possible() }, () =>
      this.#wishes.give(at, chosen === undefined ? { do: "claim" } : { do: "claim", character: chosen.name }),
    );
    const about = h("p", { class: "aside" });
    const tell = () => {
      about.textContent = chosen ? `${named(chosen.name)}: ${effects(chosen, text.noEffect)}` : "";
    };
    tell();
    const choices = characters.map((entry) => {
      const choice = h("input", { type: "radio", name: "character", value: entry.name, checked: entry === chosen });
      choice.addEventListener("change", () => {
        chosen = entry;
        keepCharacter(entry.name);
        tell();
      });
      return h(
        "label",
        { title: named(entry.name) },
        choice,
        picture(this.#sprites, entry),
        h("span", { class: "hidden" }, named(entry.name)),
      );
    });
    actions.append(claim, h("fieldset", { class: "choices" }, h("legend", {}, text.whoLives), ...choices, about));
  }

  #planting(actions: HTMLElement, at: At, terrain: number, state: FieldState, rules: messages.Rules): void {
    const here = rules.crops.flatMap((crop, nth) =>
      crop.grows_on.includes(TERRAINS[terrain] ?? "") ? [{ crop, nth }] : [],
    );
    const choices = here.map(({ crop, nth }) => {
      const time = span(ripensIn(state, nth, rules));
      const brings = grouped(yieldOf(state, nth, rules));
      const label = text.plant(named(crop.name), brings, time);
      return this.#choice(at, crop, label, text.brings(brings, time), { do: "plant", crop: crop.name });
    });
    actions.append(h("div", { class: "list", role: "group" }, ...choices));
  }

  /** The actions that are always available on the player's own land. */
  #owning(actions: HTMLElement, at: At, state: FieldState, rules: messages.Rules): void {
    const missing = rules.buildings.filter((_, nth) => !state.structures.includes(nth));
    if (missing.length > 0) {
      const choices = missing.map((building) => {
        const costs = building.costs ? `${text.price(grouped(building.costs))}: ` : "";
        const brings = `${costs}${effects(building, text.noUse)}`;
        const label = text.buildThis(named(building.name), brings);
        const choice = this.#choice(at, building, label, brings, { do: "build", building: building.name });
        choice.disabled ||= (building.costs ?? 0) > (this.#wishes.acorns() ?? Number.POSITIVE_INFINITY);
        return choice;
      });
      actions.append(section(text.build, h("div", { class: "list" }, ...choices)));
    }
    const price = amountInput(text.priceInAcorns, state.price === null ? "" : String(state.price));
    const disabled = !this.#wishes.possible();
    const offer = () => {
      const amount = readPrice(price, rules.max_price);
      if (amount !== undefined) this.#wishes.give(at, { do: "offer", price: BigInt(amount) });
    };
    const withdraw = state.price !== null && this.#deed(at, text.withdraw, { do: "offer", price: null });
    const abandon = button(text.abandon, { class: "danger", "data-do": "abandon", disabled }, async () => {
      if (await this.#wishes.confirm(text.abandonSure(at.x, at.y), text.abandonYes))
        this.#wishes.give(at, { do: "abandon" });
    });
    const { owner } = state;
    const trade = owner !== null && button(text.putIn, { "data-do": "trade" }, () => this.#wishes.trade(at, owner));
    const send = h("button", { type: "submit", "data-do": "offer", disabled }, text.offer);
    const selling = form({ class: "selling" }, offer, price, send, withdraw);
    const parting = h("div", { class: "selling" }, trade, abandon);
    actions.append(section(text.sell, selling, parting));
  }
}
