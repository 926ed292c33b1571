/** The panel for several fields at once: what the player can do with them, and with how many. */

import {
  type AnyDeed,
  claimable,
  type Game,
  type messages,
  type Obstacle,
  offsetOf,
  type Place,
  type Room,
} from "@icefarm/sdk";
import type { Sprites } from "../art/sprites.ts";
import { compact, hasVerb, hindered, mostAtOnce, resident } from "../available-actions.ts";
import { cornerOf } from "../holdings.ts";
import { character } from "../keep.ts";
import type { Patch } from "../map/marks.ts";
import {
  type Action,
  building,
  claiming,
  type Found,
  helping,
  type Means,
  parting,
  planting,
  sellable,
  tending,
  uprooting,
} from "../several-actions.ts";
import type { FarHome } from "../sites.ts";
import { says } from "../text/cards/index.ts";
import { grouped, text } from "../text/index.ts";
import { amountInput, readAmount } from "./amount.ts";
import { characterPicker, locked, note, rebuild, section, unlocking } from "./controls.ts";
import { button, form, h, picture } from "./dom.ts";
import { farHomeNote } from "./far-home.ts";
import { isPressed, pressOnce } from "./press.ts";

/** The most fields that one trade can hold. */
const MOST_TRADED = 32;

/** What the panel needs from the page. */
export interface Wishes extends Means {
  give(places: readonly Place[], deed: AnyDeed): void;
  /** Makes the player's fields part of an offer to trade. */
  trade(places: readonly Place[]): void;
  confirm(question: string, yes: string): Promise<boolean>;
  closed(): void;
  /** Whether land can be changed now. */
  possible(): boolean;
  /** How many fields the player has, if that is known. */
  fields(): number | undefined;
  farHome(at: Place): FarHome | undefined;
  /** Goes to a site around a field. */
  showSite(near: Place): void;
}

/** A label in two lines: the action, and after the colon what it brings. */
function caption(label: string, tag: string): HTMLElement {
  const [does, ...brings] = label.split(": ");
  return h("span", {}, does, tag !== "" && h("b", { class: "tag" }, tag), h("small", {}, brings.join(": ")));
}

/** See the module. */
export class Several {
  readonly #root: HTMLElement;
  readonly #game: Game;
  readonly #sprites: Sprites;
  readonly #wishes: Wishes;
  #patch: Patch | undefined;
  #shape = "";
  #builtFor: Patch | undefined;
  /** The character that was chosen for this patch, in case the browser stores nothing. */
  #character: string | undefined;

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

  /** Shows these fields, or hides the panel. */
  show(patch: Patch | undefined): void {
    this.#patch = patch;
    this.#character = undefined;
    this.#root.hidden = patch === undefined;
    this.refresh();
  }

  /** Presses the first button for the action `name`; returns whether there is one now. */
  press(name: string): boolean {
    const wanted = this.#root.querySelector<HTMLButtonElement>(`.actions button[data-do="${name}"]:not(:disabled)`);
    wanted?.click();
    return wanted !== null;
  }

  /** Updates the panel with what is known now. */
  refresh(): void {
    const { terrain, rules, player } = this.#game;
    const patch = this.#patch;
    if (!patch || !terrain || !rules) return;

    const fields = this.#fields(patch);
    const { open, notes } = this.#claimable(patch, fields, rules);
    const owned = fields.flatMap(({ state, ...rest }) => (state?.owner ? [{ ...rest, state }] : []));
    const own = owned.filter(({ state }) => state.owner === player);
    const chosen = resident(rules, this.#character ?? character());
    const setting = { rules, nowMs: this.#game.now(), ...this.#wishes };
    const crops = planting(own, setting);
    const groups = {
      first: [...tending(own, setting), ...claiming(open, chosen)],
      farming: [
        ...crops.now,
        ...helping(
          owned.filter(({ state }) => state.owner !== player),
          setting,
        ),
      ],
      later: crops.later,
      building: building(own, setting),
      uprooting: uprooting(own, setting),
      parting: parting(own, setting),
    };
    const farField = open.find((at) => this.#wishes.farHome(at));
    const far = farField && this.#wishes.farHome(farField);

    // Rebuild the panel only if something is different, so that a button that the player is about to press stays in place.
    const shape = JSON.stringify([patch, groups, notes, far, this.#wishes.possible(), this.#sprites.loaded]);
    if (shape === this.#shape || isPressed(this.#root, () => this.refresh())) return;
    this.#shape = shape;

    const offered = (actions: readonly Action[]) => actions.filter(({ deed }) => hasVerb(rules, deed.do));
    const buttons = (actions: readonly Action[]) => offered(actions).map((action) => this.#button(action));
    const folded = (title: string, actions: readonly Action[]) =>
      offered(actions).length > 0 && section(title, h("div", { class: "list" }, ...buttons(actions)));
    const terrains = open.map(({ site }) => site?.terrain ?? "");
    const changed = ({ name }: messages.Entry) => {
      this.#character = name;
      this.refresh();
    };
    const mayPart = ["offer", "offer_trade", "abandon"].some((verb) => hasVerb(rules, verb));
    const forSale = mayPart ? sellable(own, rules) : [];
    const parts = [
      ...buttons(groups.first),
      open.length > 0 &&
        hasVerb(rules, "claim") &&
        characterPicker(this.#sprites, { rules, terrains, chosen, changed }),
      ...buttons(groups.farming),
      folded(text.laterCrops, groups.later),
      folded(text.build, groups.building),
      folded(text.changeCrop, groups.uprooting),
      forSale.length > 0 && section(text.sell, ...this.#selling(forSale, buttons(groups.parting), rules)),
    ].filter((part) => part !== false);

    rebuild(this.#root, this.#builtFor === patch, () =>
      this.#root.replaceChildren(
        h(
          "header",
          {},
          h("h2", {}, text.several(grouped(fields.length))),
          button(text.close, { class: "quiet close" }, () => this.#wishes.closed(), "×"),
        ),
        far ? farHomeNote(far, () => this.#wishes.showSite(farField)) : "",
        parts.length > 0
          ? h("div", { class: "actions list", role: "group", tabindex: "-1" }, ...parts)
          : note(says.nothingHere),
        ...notes.map(note),
      ),
    );
    this.#builtFor = patch;
  }

  #button({ label, places, deed, shows, tag = "", isBarred = false, needs, unlocks, sure }: Action): HTMLElement {
    const give = async () => {
      if (!sure || (await this.#wishes.confirm(sure.question, sure.yes))) this.#wishes.give(places, deed);
    };
    const attributes = {
      class: sure ? "row danger" : "row",
      "data-do": deed.do,
      "data-what": "crop" in deed ? deed.crop : "building" in deed ? deed.building : "",
      disabled: isBarred || !this.#wishes.possible(),
    };
    const name = tag ? `${label}, ${tag}` : label;
    const choice = button(name, attributes, give, shows && picture(this.#sprites, shows), caption(label, tag));
    if (needs) return locked(choice, needs);
    return unlocks ? unlocking(choice) : choice;
  }

  #selling(places: readonly Place[], others: readonly HTMLElement[], rules: messages.Rules): HTMLElement[] {
    const count = grouped(places.length);
    const price = amountInput(text.priceInAcorns);
    const offer = async () => {
      const amount = readAmount(price, rules.max_price);
      if (amount === undefined) return;
      if (amount === 0 && !(await this.#wishes.confirm(says.giftSeveralSure(count), says.giftSeveralYes))) return;
      this.#wishes.give(places, { do: "offer", price: BigInt(amount) });
    };

    const disabled = !this.#wishes.possible();
    const send = h(
      "button",
      { type: "submit", "data-do": "offer", "data-what": "all", disabled },
      says.offerSeveral(count),
    );
    const trade =
      places.length <= MOST_TRADED &&
      hasVerb(rules, "offer_trade") &&
      button(says.tradeSeveral(count), { class: "row" }, () => this.#wishes.trade(places));
    const priced = hasVerb(rules, "offer") ? [form({ class: "selling" }, () => void offer(), price, send)] : [];
    return [...priced, h("div", { class: "list" }, trade, ...others)];
  }

  #fields({ x, y, w, h }: Patch): readonly Found[] {
    const { terrain } = this.#game;
    const all = Array.from({ length: w * h }, (_, nth) => ({ x: x + (nth % w), y: y + Math.floor(nth / w) }));
    const rooms = new Map<string, Room | undefined>();
    return all.flatMap((at) => {
      const { state, seen } = this.#game.shown(at.x, at.y);
      if (!terrain || (!state && seen === "never")) return [];
      const chunk = JSON.stringify(cornerOf(at));
      const room = rooms.get(chunk) ?? this.#game.room(at.x, at.y);
      rooms.set(chunk, room);
      return [{ ...at, terrain: terrain.at(at.x, at.y), state, site: this.#game.site(at.x, at.y), room }];
    });
  }

  /** The free fields that the player may claim, and what there is to say about the others and about the allowance. */
  #claimable({ x, y, w, h }: Patch, fields: readonly Found[], rules: messages.Rules) {
    const free = fields.filter(({ terrain, state }) => claimable(terrain) && (state?.owner ?? null) === null);
    const own = fields.find(({ state }) => state && state.owner === this.#game.player);
    const most = mostAtOnce(this.#wishes.fields() ?? 0, rules);
    const taken = new Map<Room, number>();
    const obstacles = new Set<Obstacle>();
    const allowed = compact(free, own ?? { x: x + (w >> 1), y: y + (h >> 1) }).filter(({ x, y, room }) => {
      if (!room) return false;
      const count = taken.get(room) ?? 0;
      const obstacle = room.toClaim(offsetOf(x, y)) ?? (count < room.left ? undefined : "too_many_in_chunk");
      if (obstacle) obstacles.add(obstacle);
      else taken.set(room, count + 1);
      return obstacle === undefined;
    });
    const open = allowed.slice(0, most);
    const room = open[0]?.room;
    const after = (room?.held ?? 0) + open.filter((field) => field.room === room).length;
    const limit = rules.fields_per_chunk;
    if (open.length < allowed.length) return { open, notes: [says.firstClaim(grouped(limit - after))] };
    const count = taken.size === 1 ? [says.thenYours(grouped(after), grouped(limit))] : [];
    return { open, notes: [...count, ...[...obstacles].map((obstacle) => hindered(obstacle, rules))] };
  }
}
