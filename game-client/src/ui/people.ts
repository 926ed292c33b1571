/** The player's wallet and land, and the other owners of land in view. */

import { BANNERS, bannerOf, blocksIn, cellOf, cutToWorld, type Game, type messages } from "@icefarm/sdk";
import type { Estate } from "../estate.ts";
import { cellsSeen } from "../map/detail.ts";
import type { WorldMap } from "../map/map.ts";
import type { At } from "../map/marks.ts";
import { grouped, text } from "../text/index.ts";
import { button, chip, h } from "./dom.ts";
import { isPressed } from "./press.ts";

/** The number of the player's chunks that the list shows. */
const LISTED = 40;
/** Shown until the player's wallet is known. */
const NOTHING = { acorns: 0, pending: 0, fields: 0 };
/** The number of rows of the leaderboard. */
const LEADERS = 6;

/** What the purse needs from the page. */
export interface Errands {
  /** Goes to the next piece of the player's land. */
  home(): void;
  /** Goes to the player's land in this chunk. */
  goTo(chunk: At): void;
  /** Continues on another device. */
  playElsewhere(): void;
  /** Opens the account. */
  account(): void;
}

/** The player's name, acorns and fields, with a list of the player's land and the way there. */
export class Purse {
  readonly #root: HTMLElement;
  readonly #game: Game;
  readonly #estate: Estate;
  readonly #errands: Errands;
  #wallet: messages.Player | undefined;
  readonly #name = h("strong", { class: "name" });
  readonly #acorns = h("b", {});
  readonly #pending = h("small", {});
  readonly #fields = h("b", {});
  readonly #unit = h("span", {});
  readonly #jump: HTMLButtonElement;
  readonly #list = h("ul", {});
  readonly #land = h("details", {}, h("summary", {}, text.myLand), this.#list);
  #listed = "";

  constructor(root: HTMLElement, game: Game, estate: Estate, errands: Errands) {
    this.#jump = button(text.toMyLand, { class: "home" }, () => errands.home());
    root.replaceChildren(
      h("div", { class: "who" }, chip("own"), this.#name),
      h(
        "div",
        { class: "figures" },
        h("span", { class: "figure" }, this.#acorns, ` ${text.acorns}`),
        h("span", { class: "figure" }, this.#fields, this.#unit),
        this.#pending,
      ),
      this.#jump,
      this.#land,
      button(text.otherDevice, { class: "quiet leave" }, () => errands.playElsewhere()),
      button(text.account, { class: "quiet leave" }, () => errands.account()),
    );
    this.#root = root;
    this.#game = game;
    this.#estate = estate;
    this.#errands = errands;
    game.on("wallet", (wallet) => {
      this.#wallet = wallet;
      this.draw();
    });
    game.on("welcome", () => this.draw());
    this.#land.addEventListener("toggle", () => this.draw());
  }

  /** The player's acorns, once they are known. */
  get acorns(): number | undefined {
    return this.#wallet?.name === this.#game.player ? this.#wallet?.acorns : undefined;
  }

  draw(): void {
    const { player } = this.#game;
    this.#root.hidden = player === undefined;
    if (player === undefined) return;
    const { acorns, pending, fields } = this.#wallet?.name === player ? this.#wallet : NOTHING;
    // Keep the same elements, because the player may be about to press one.
    put(this.#name, player);
    this.#name.title = player;
    put(this.#acorns, grouped(acorns));
    put(this.#pending, pending > 0 ? text.pending(grouped(pending)) : "");
    put(this.#fields, grouped(fields));
    put(this.#unit, ` ${text.fields(fields)}`);
    // Ripe fields come first.
    const ripe = (chunk: messages.EstateChunk) => this.#estate.ripeIn(chunk);
    const chunks = [...this.#estate.chunks].sort((one, other) => ripe(other) - ripe(one));
    if (this.#land.open) void this.#estate.search();
    this.#jump.disabled = chunks.length === 0;
    this.#land.hidden = chunks.length === 0;
    const shown = JSON.stringify(chunks.map((chunk) => [chunk, ripe(chunk)]));
    if (shown === this.#listed || isPressed(this.#root, () => this.draw())) return;
    this.#listed = shown;
    const list = chunks.slice(0, LISTED).map((chunk) => {
      const count = `${grouped(chunk.fields)} ${text.fields(chunk.fields)}`;
      const label = text.place(chunk.x, chunk.y, count);
      return h(
        "li",
        {},
        button(
          label,
          { class: "quiet" },
          () => this.#errands.goTo(chunk),
          label,
          ripe(chunk) > 0 && h("b", { class: "ripe" }, ` ${text.ripeHere(grouped(ripe(chunk)))}`),
        ),
      );
    });
    const more = chunks.length - list.length;
    this.#list.replaceChildren(...list, more > 0 ? h("li", {}, text.morePlaces(grouped(more))) : "");
  }
}

/** Sets the text of an element, unless it is already the same. */
function put(element: HTMLElement, says: string): void {
  if (element.textContent !== says) element.textContent = says;
}

/** The players with the most fields in view. */
export class Leaders {
  readonly #root: HTMLElement;
  readonly #game: Game;
  readonly #map: WorldMap;
  #shown = "";

  constructor(root: HTMLElement, game: Game, map: WorldMap) {
    this.#root = root;
    this.#game = game;
    this.#map = map;
    setInterval(() => this.#draw(), 1_000);
  }

  #draw(): void {
    if (document.hidden || this.#root.offsetParent === null) return;
    const { level } = this.#map;
    const cells = cutToWorld(level, cellsSeen(level, this.#map.camera, this.#map.screen));
    const counts = new Map<string, number>();
    const add = (name: string, count: number) => counts.set(name, (counts.get(name) ?? 0) + count);
    for (const block of cells ? blocksIn(level, cells) : []) {
      const within = (offset: number) => {
        const { x, y } = cellOf(block, offset);
        return cells !== undefined && x >= cells.x && y >= cells.y && x < cells.x + cells.w && y < cells.y + cells.h;
      };
      if (level === 0) {
        for (const [offset, field] of this.#game.land.fields(block.bx, block.by) ?? []) {
          if (field.owner !== null && within(offset)) add(field.owner, 1);
        }
      } else {
        for (const [offset, banners] of this.#game.land.tiles(block) ?? []) {
          if (within(offset))
            for (let banner = 0; banner < BANNERS; banner += 1) add(String(banner), banners[banner] ?? 0);
        }
      }
    }
    const all = [...counts].filter(([, count]) => count > 0).sort(([, one], [, other]) => other - one);
    const shown = JSON.stringify([level > 0, all.slice(0, LEADERS), all.length]);
    if (shown === this.#shown) return;
    this.#shown = shown;
    const row = ([name, count]: readonly [string, number]) => {
      const own = level === 0 && name === this.#game.player;
      const banner = level === 0 ? bannerOf(name) : Number(name);
      const label = level === 0 ? (own ? `${name} (${text.you})` : name) : (text.banners[banner] ?? name);
      return h("li", {}, chip(own ? "own" : banner), h("span", { class: "name" }, label), h("b", {}, grouped(count)));
    };
    this.#root.replaceChildren(
      h("h2", {}, level === 0 ? text.mostFields : text.farmsHere),
      all.length > 0 ? h("ol", {}, ...all.slice(0, LEADERS).map(row)) : h("p", { class: "aside" }, text.nobodyHere),
    );
  }
}
