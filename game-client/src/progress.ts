/** Follows the player's level, orders, camps and blocked names, and changes them. */

import { type Api, Emitter, type Game, type messages, type Order, type Progress } from "@icefarm/sdk";
import { buildable } from "./available-actions.ts";
import { groundNamed, grouped, listed, named, text } from "./text/index.ts";
import type { Notice } from "./ui/notices.ts";
import { whyNot } from "./words.ts";

/** An order in words. */
export function orderNamed({ crop, terrain }: Order): string {
  return text.order(named(crop), groundNamed(terrain));
}

/** Whether an order can be delivered now. */
export function isReady({ done, count, delivered }: Order): boolean {
  return done >= count && !delivered;
}

/** Whether a harvest of this crop on this terrain still counts for an order. */
export function isOrdered(progress: Progress | undefined, crop: string, terrain: string | undefined): boolean {
  return (progress?.orders ?? []).some((it) => it.crop === crop && it.terrain === terrain && it.done < it.count);
}

/** The orders that have become ready between two states of a player's progress. */
export function progressNews(before: Progress, now: Progress): string[] {
  const isNew = ({ id }: Order) => before.orders.some((order) => order.id === id && order.done < order.count);
  const ready = now.orders.filter((order) => isReady(order) && isNew(order));
  return ready.map((order) => text.orderReady(orderNamed(order)));
}

/** The next level that unlocks buildings, with those buildings. */
export function nextUnlock(rules: messages.Rules, level: number): { level: number; buildings: messages.Entry[] } {
  const locked = rules.buildings.filter((building) => !building.retired && (building.level ?? 1) > level);
  const next = Math.min(...locked.map((building) => building.level ?? 1));
  return { level: next, buildings: locked.filter((building) => building.level === next) };
}

/** The notice of a level-up, with what the new levels unlock. */
export function levelNotice(rules: messages.Rules, from: number, to: number): Notice {
  const buildings = buildable(rules).filter(({ level = 1 }) => from < level && level <= to);
  const lines = buildings.length > 0 ? [text.unlocked(listed(buildings.map(({ name }) => named(name))))] : [];
  return { title: text.levelUp(to), lines, closes: text.gotIt, isUrgent: true };
}

/** See the module. */
export class Career extends Emitter<{ changed: undefined; levelled: { readonly from: number; readonly to: number } }> {
  readonly #game: Game;
  readonly #say: (words: string, bad: boolean) => void;
  #known: { readonly whose: string; readonly progress: Progress } | undefined;

  constructor(game: Game, say: (words: string, bad: boolean) => void) {
    super();
    this.#game = game;
    this.#say = say;
    game.on("me", ({ progress }) => {
      const before = this.progress;
      if (!progress) return;

      this.#known = { whose: this.#whose, progress };
      for (const news of before ? progressNews(before, progress) : []) say(news, false);
      this.emit("changed", undefined);
      if (before && progress.level > before.level) this.emit("levelled", { from: before.level, to: progress.level });
    });
  }

  get #whose(): string {
    return JSON.stringify([this.#game.cluster, this.#game.player]);
  }

  /** The player's progress, once it is known. */
  get progress(): Progress | undefined {
    return this.#known?.whose === this.#whose ? this.#known.progress : undefined;
  }

  deliver(order: Order): Promise<void> {
    return this.#change((api, token) => api.deliver(token, order.id), text.deliveredFor(grouped(order.pays)));
  }

  block(name: string): Promise<void> {
    return this.#change((api, token) => api.block(token, name), text.blocked(name));
  }

  unblock(name: string): Promise<void> {
    return this.#change((api, token) => api.unblock(token, name), text.unblocked(name));
  }

  async #change(request: (api: Api, token: string) => Promise<Progress>, says: string): Promise<void> {
    const { api, token } = this.#game;
    if (token === undefined) return;

    try {
      await request(api, token);
      this.#say(says, false);
    } catch (error) {
      this.#say(whyNot(error, this.#game.player, text.noAnswer), true);
    }

    // The answer has no receipt, so it cannot be put in order with what is pushed.
    await this.#game.refreshMe();
  }
}
