/** The panel for several fields at once: what the player can do with them, and with how many. */

import {
  claimable,
  type Deed,
  type FieldState,
  type Game,
  growth,
  harvestOf,
  helpPays,
  type messages,
  type Obstacle,
  offsetOf,
  type Place,
  type Progress,
  type Room,
  ripensIn,
  type Site,
  yieldOf,
} from "@icefarm/sdk";
import type { Sprites } from "../art/sprites.ts";
import { compact, hindered, mostAtOnce, resident } from "../available-actions.ts";
import { cornerOf } from "../holdings.ts";
import { character } from "../keep.ts";
import type { Patch } from "../map/marks.ts";
import { isOrdered } from "../progress.ts";
import type { FarHome } from "../sites.ts";
import { says } from "../text/cards/index.ts";
import { grouped, named, span, text } from "../text/index.ts";
import { button, h, picture } from "./dom.ts";
import { farHomeNote } from "./far-home.ts";
import { focusIn, refocus } from "./focus.ts";
import { isPressed, pressOnce } from "./press.ts";

/** A field of the patch. */
type Found = Place & {
  readonly terrain: number;
  readonly state: FieldState | undefined;
  readonly site: Site | undefined;
  readonly room: Room | undefined;
};

/** What the panel needs from the page. */
export interface Wishes {
  give(places: readonly Place[], deed: Deed): void;
  closed(): void;
  /** Whether land can be changed now. */
  possible(): boolean;
  /** How many fields the player has, if that is known. */
  fields(): number | undefined;
  progress(): Progress | undefined;
  farHome(at: Place): FarHome | undefined;
  /** Goes to a site around a field. */
  showSite(near: Place): void;
  mayTend(at: Place, state: FieldState): boolean;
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
    if (!this.#patch || !terrain || !rules) return;
    const fields = this.#fields(this.#patch);
    const { open, notes } = this.#claimable(this.#patch, fields, rules);
    const actions = player === undefined ? [] : this.#actions(fields, open, player, rules);
    const farField = open.find((at) => this.#wishes.farHome(at));
    const far = farField && this.#wishes.farHome(farField);
    // Rebuild the panel only if something is different, so that a button that the player is about to press stays in place.
    const labels = actions.map(({ label, places, tag }) => [label, places.length, tag]);
    const shape = JSON.stringify([this.#patch, labels, notes, far, this.#wishes.possible(), this.#sprites.loaded]);
    if (shape === this.#shape || isPressed(this.#root, () => this.refresh())) return;
    this.#shape = shape;
    const buttons = actions.map(({ label, places, deed, shows, tag }) =>
      button(
        tag ? `${label}, ${tag}` : label,
        {
          class: "row",
          "data-do": deed.do,
          "data-what": "crop" in deed ? deed.crop : "",
          disabled: !this.#wishes.possible(),
        },
        () =>
          this.#wishes.give(
            places.map(({ x, y }) => ({ x, y })),
            deed,
          ),
        shows && picture(this.#sprites, shows),
        caption(label, tag),
      ),
    );
    const focus = focusIn(this.#root);
    this.#root.replaceChildren(
      h(
        "header",
        {},
        h("h2", {}, text.several(grouped(fields.length))),
        button(text.close, { class: "quiet close" }, () => this.#wishes.closed(), "×"),
      ),
      far ? farHomeNote(far, () => this.#wishes.showSite(farField)) : "",
      buttons.length > 0
        ? h("div", { class: "actions list", role: "group", tabindex: "-1" }, ...buttons)
        : h("p", { class: "aside" }, says.nothingHere),
      ...notes.map((note) => h("p", { class: "aside" }, note)),
    );
    refocus(this.#root, focus);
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

  #actions(fields: readonly Found[], free: readonly Found[], player: string, rules: messages.Rules) {
    const now = this.#game.now();
    const owned = fields.flatMap(({ state, ...rest }) => (state?.owner ? [{ ...rest, state }] : []));
    const own = owned.filter(({ state }) => state.owner === player);
    const grows = ({ state }: { state: FieldState }) => state.crop && growth(state, now) < 1;
    const ripe = own.filter(({ state }) => state.crop && growth(state, now) >= 1);
    const growing = own.filter((field) => grows(field) && this.#wishes.mayTend(field, field.state));
    const nextDoor = rules.helping ? owned.filter(({ state, room }) => state.owner !== player && room?.held) : [];
    const needy = nextDoor.filter((field) => grows(field) && this.#wishes.mayTend(field, field.state));
    const bare = own.filter(({ state }) => !state.crop);
    const lives = resident(rules, character());
    const brings = ripe.reduce((sum, { state, site }) => sum + harvestOf(state, rules, site), 0);
    const pays = needy.reduce((sum, { state }) => sum + helpPays(state, rules), 0);
    const count = (places: readonly Place[]) => grouped(places.length);
    const crops = rules.crops.map((crop, kind) => {
      const places = crop.retired ? [] : bare.filter(({ site }) => crop.grows_on.includes(site?.terrain ?? ""));
      const longest = Math.max(0, ...places.map(({ state, site }) => ripensIn(state, kind, rules, site)));
      const all = places.reduce((sum, { state, site }) => sum + yieldOf(state, kind, rules, site), 0);
      const label = says.plantSeveral(count(places), named(crop.name), grouped(all), span(longest));
      const isWanted = places.some(({ site }) => isOrdered(this.#wishes.progress(), crop.name, site?.terrain));
      const deed: Deed = { do: "plant", crop: crop.name };
      return { label, places, deed, shows: crop, tag: isWanted ? text.forOrder : "" };
    });
    const claim: Deed = lives === undefined ? { do: "claim" } : { do: "claim", character: lives.name };
    return [
      { label: says.harvestSeveral(count(ripe), grouped(brings)), places: ripe, deed: { do: "harvest" } as Deed },
      { label: says.tendSeveral(count(growing)), places: growing, deed: { do: "tend" } as Deed },
      { label: says.claimSeveral(count(free)), places: free, deed: claim, shows: lives },
      ...crops,
      { label: says.helpSeveral(count(needy), grouped(pays)), places: needy, deed: { do: "tend" } as Deed },
    ]
      .filter(({ places }) => places.length > 0)
      .map((action) => ({ shows: undefined, tag: "", ...action }));
  }
}
