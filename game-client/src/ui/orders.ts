/** The day's orders: a strip along the map on large screens, and a dialog that also shows the level and what comes with the next ones. */

import type { Game, messages, Order, Progress } from "@icefarm/sdk";
import type { Sprites } from "../art/sprites.ts";
import { type Career, isReady, nextUnlock, orderNamed } from "../progress.ts";
import { says } from "../text/cards/index.ts";
import { grouped, named, span, text } from "../text/index.ts";
import { aboutBuilding } from "../words.ts";
import { button, h, picture } from "./dom.ts";
import { focusIn, refocus } from "./focus.ts";
import { isPressed, pressOnce } from "./press.ts";

/** What the orders need from the page. */
export interface Wishes {
  readonly dialog: HTMLDialogElement;
  showWhere(terrains: readonly string[]): void;
}

/** See the module. */
export class Orders {
  readonly #root: HTMLElement;
  readonly #game: Game;
  readonly #sprites: Sprites;
  readonly #career: Career;
  readonly #wishes: Wishes;
  readonly #inDialog = h("div", { class: "career", tabindex: "-1" });
  readonly #delivering = new Set<number>();
  #shown = "";

  constructor(root: HTMLElement, game: Game, sprites: Sprites, career: Career, wishes: Wishes) {
    this.#root = root;
    this.#game = game;
    this.#sprites = sprites;
    this.#career = career;
    this.#wishes = wishes;
    pressOnce(root);
    career.on("changed", () => this.draw());
    game.on("welcome", () => this.draw());
    // The time until new orders passes without any message.
    setInterval(() => document.hidden || this.draw(), 1_000);
    this.draw();
  }

  /** Closes the dialog, if it shows the orders. */
  close(): void {
    if (this.#inDialog.isConnected) this.#wishes.dialog.close();
  }

  open(): void {
    const { dialog } = this.#wishes;
    const close = button(text.close, { autofocus: true }, () => dialog.close());
    dialog.replaceChildren(this.#inDialog, h("div", { class: "buttons" }, close));
    this.#shown = "";
    this.draw();
    dialog.showModal();
    dialog.scrollTop = 0;
  }

  draw(): void {
    const [{ progress }, { rules }] = [this.#career, this.#game];
    this.#root.hidden = !progress?.orders.length;
    if (!progress || !rules) return;
    const { orders_until_ms: until } = progress;
    const left = until === null ? "" : says.newOrdersIn(span(until - this.#game.now()));
    const shown = JSON.stringify([progress, left, rules.version, this.#sprites.loaded, [...this.#delivering]]);
    const cards = [this.#root, this.#inDialog];
    if (shown === this.#shown || cards.some((card) => isPressed(card, () => this.draw()))) return;
    this.#shown = shown;
    const focus = cards.map(focusIn);
    const tickets = () => h("ul", { class: "tickets" }, ...progress.orders.map((order) => this.#ticket(order, rules)));
    const title = () => h("header", {}, h("h2", {}, text.todaysOrders), h("small", {}, left));
    this.#root.replaceChildren(title(), tickets());
    this.#inDialog.replaceChildren(
      ...(progress.orders.length > 0 ? [title(), h("p", { class: "aside" }, says.orderHow), tickets()] : []),
      ...this.#level(progress, rules),
    );
    for (const [nth, card] of cards.entries()) refocus(card, focus[nth]);
  }

  #ticket(order: Order, { crops }: messages.Rules): HTMLElement {
    const crop = crops.find(({ name }) => name === order.crop);
    const done = Math.min(order.done, order.count);
    const name = orderNamed(order);
    return h(
      "li",
      { class: order.delivered ? "delivered" : isReady(order) ? "ready" : "" },
      crop && picture(this.#sprites, crop),
      h(
        "div",
        {},
        h("b", {}, name),
        h("progress", { max: String(order.count), value: String(done), "aria-label": name }),
        h(
          "small",
          {},
          h("span", {}, says.ofLimit(grouped(done), grouped(order.count))),
          // `pays` follows the level, so it may be more than what was paid.
          !order.delivered && h("span", { class: "pays" }, text.price(grouped(order.pays))),
        ),
      ),
      this.#action(order),
    );
  }

  #action(order: Order): HTMLElement {
    if (order.delivered) return h("span", { class: "done" }, `✓ ${says.delivered}`);
    const what = String(order.id);
    if (isReady(order)) {
      const attributes = { class: "primary", "data-what": what, disabled: this.#delivering.has(order.id) };
      return button(says.deliver, attributes, () => void this.#deliver(order));
    }
    return button(text.showWhere, { "data-what": what }, () => {
      this.#wishes.dialog.close();
      this.#wishes.showWhere([order.terrain]);
    });
  }

  async #deliver(order: Order): Promise<void> {
    this.#delivering.add(order.id);
    this.draw();
    await this.#career.deliver(order);
    this.#delivering.delete(order.id);
    this.draw();
  }

  #level({ level, points, level_points: from, next_level_points: to }: Progress, rules: messages.Rules): HTMLElement[] {
    if (!rules.levels) return [];
    const title = h("h2", {}, text.level(level));
    if (to === null) return [title, h("p", {}, says.topLevel)];
    const unlock = nextUnlock(rules, level);
    const buildings = unlock.buildings.map((building) =>
      h(
        "li",
        { class: "row" },
        picture(this.#sprites, building),
        h("span", {}, named(building.name), h("small", {}, aboutBuilding(building))),
      ),
    );
    const bonus = rules.orders ? rules.levels.order_bonus * level : 0;
    const brings = (at: number, items: readonly HTMLElement[]) =>
      items.length > 0 ? [h("h3", {}, says.unlocks(at)), h("ul", { class: "list" }, ...items)] : [];
    const isNext = unlock.level === level + 1;
    return [
      title,
      h("progress", { max: String(to - from), value: String(points - from), "aria-label": text.level(level) }),
      h("p", { class: "aside" }, says.toLevel(grouped(to - points), level + 1)),
      ...brings(level + 1, [...(isNext ? buildings : []), ...(bonus > 0 ? [h("li", {}, says.orderBonus(bonus))] : [])]),
      ...brings(unlock.level, isNext ? [] : buildings),
    ];
  }
}
