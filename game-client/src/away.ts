/** "While you were away": remembers the land while the player looks, and tells what has changed when the player returns. */

import { BLOCK, harvestOf, heldIn, type messages, steadyNow } from "@icefarm/sdk";
import { changesBetween, changesIn, type Memory, memoryOf, merged, neighboursIn, sentences, who } from "./changes.ts";
import type { Farm } from "./harvest.ts";
import type { Holding } from "./holdings.ts";
import { keepMemory, memory } from "./keep.ts";
import { concerns, type News } from "./news.ts";
import { grouped, text } from "./text/index.ts";
import type { Notice } from "./ui/notices.ts";

/** A page that was out of sight for this long tells what has happened meanwhile, in milliseconds. */
const AWAY_MS = 300_000;
/** How far a browser that remembers nothing looks back, in milliseconds. */
const LONGEST_MS = 30 * 86_400_000;
/** The most chunks that are remembered and compared, the most whose history is read, and the most pages of events. */
const CHUNKS = 48;
const HISTORIES = 4;
const PAGES = 5;

/** The events since a time, from pages that have the latest first. What cannot be read is left out. */
async function since(atMs: number, page: (before?: string) => Promise<messages.EventsAnswer>) {
  const all: messages.WorldEvent[] = [];
  let before: string | undefined;
  for (let nth = 0; nth < PAGES; nth += 1) {
    const answer = await page(before).catch(() => undefined);
    const later = answer?.events.filter(({ time_ms }) => time_ms > atMs) ?? [];
    all.push(...later);
    if (!answer?.has_more || later.length < answer.events.length) break;
    before = answer.next;
  }
  return all;
}

/** See the module. */
export class Away {
  readonly #farm: Farm;
  readonly #news: News;
  readonly #harvestAll: () => void;
  /** The player who has been told everything so far. Until then, the memory of the last visit must stay. */
  /** What the notice tells besides ripe crops. */
  #changes: readonly string[] = [];
  #told: string | undefined;

  constructor(farm: Farm, news: News, harvestAll: () => void) {
    this.#farm = farm;
    this.#news = news;
    this.#harvestAll = harvestAll;
    farm.game.on("settled", ({ deed, done }) => {
      if (done && deed.do === "harvest") this.#recount();
    });
    farm.game.on("wallet", () => document.hidden || this.#remember());
    let leftAt: number | undefined;
    addEventListener("pagehide", () => leftAt ?? this.#remember());
    document.addEventListener("visibilitychange", () => {
      if (document.hidden) this.#remember();
      else if (leftAt !== undefined && steadyNow() - leftAt > AWAY_MS) void this.tell();
      leftAt = document.hidden ? steadyNow() : undefined;
    });
  }

  get #whose(): string {
    return `${this.#farm.game.cluster}:${this.#farm.game.player}`;
  }

  /** There is nothing to tell this player, who is new. */
  begin(): void {
    this.#told = this.#whose;
  }

  /** Tells the player what has happened since the last visit, if anything has. */
  async tell(): Promise<void> {
    const { game, estate, holdings, notices } = this.#farm;
    const [whose, { player, rules }] = [this.#whose, game];
    if (player === undefined || !rules) return;
    this.#told = undefined;
    const then = memory(whose);
    await estate.known();
    const now = await holdings.read([...(then?.chunks ?? []), ...estate.chunks.slice(0, CHUNKS)]);
    const lines = await this.#lines(then, now, player, rules);
    if (whose !== this.#whose) return;
    this.#told = whose;
    this.#remember();
    this.#changes = lines;
    const notice = this.#notice();
    if (notice) notices.show("away", notice);
  }

  /** The changes, after what is ripe now; nothing if there is neither. */
  #notice(): Notice | undefined {
    const { game, holdings } = this.#farm;
    const [{ ripe }, { rules }] = [holdings, game];
    const notice = { title: text.away, lines: this.#changes, closes: text.gotIt };
    if (!rules || ripe.length === 0) return this.#changes.length > 0 ? notice : undefined;

    const count = grouped(ripe.length);
    const brings = ripe.reduce((sum, field) => sum + harvestOf(field.state, rules, holdings.site(field)), 0);
    const action = { label: text.harvestAll(count), does: this.#harvestAll };
    return { ...notice, lines: [text.news.ripe(count, grouped(brings)), ...this.#changes], action };
  }

  /** Keeps an open notice from counting what the player has harvested by hand. */
  #recount(): void {
    const { notices } = this.#farm;
    const notice = notices.has("away") ? this.#notice() : undefined;
    if (notice) notices.update("away", notice);
    else notices.close("away");
  }

  async #lines(then: Memory | undefined, now: readonly Holding[], player: string, rules: messages.Rules) {
    const { game, holdings } = this.#farm;
    // On another device, the latest sowing tells best when the player was last here.
    const sown = holdings.own.reduce((latest, { state }) => Math.max(latest, state.crop?.plantedMs ?? 0), 0);
    const atMs = then?.atMs ?? Math.max(sown, game.now() - LONGEST_MS);
    const pairs = (then?.chunks ?? []).flatMap((chunk) =>
      now.filter(({ corner }) => corner.x === chunk.x && corner.y === chunk.y).map((same) => [chunk, same] as const),
    );
    const hasHistory = await this.#news.hasHistory();
    const inbox = hasHistory ? await since(atMs, (before) => game.history.inbox(player, { before, limit: 100 })) : [];
    const told = changesIn(inbox.filter((event) => concerns(event, player)));
    const lines = sentences(merged(told, changesBetween(pairs, player, rules, game.now() - atMs)));
    const known = new Set(then?.chunks.flatMap(({ neighbours }) => neighbours));
    const here = pairs.filter(([, { fields }]) => heldIn(fields, player) > 0);
    let arrived = here.flatMap(([, chunk]) => neighboursIn(chunk, player)).filter((name) => !known.has(name));
    if (!then && hasHistory) {
      arrived = (await Promise.all(now.slice(0, HISTORIES).map((chunk) => this.#arrived(chunk, atMs)))).flat();
    }
    return arrived.length > 0 ? [...lines, text.news.neighbours(who(arrived))] : lines;
  }

  /** The players who have got all of their land in a chunk since a time. */
  async #arrived(chunk: Holding, atMs: number): Promise<string[]> {
    const { history, player } = this.#farm.game;
    const [area, types] = [{ ...chunk.corner, w: BLOCK, h: BLOCK }, ["claimed", "bought"]];
    const events = await since(atMs, (before) => history.area(area, { types, before, limit: 100 }));
    const got = (name: string) => events.filter((event) => event.player === name).length;
    return neighboursIn(chunk, player).filter((name) => got(name) >= heldIn(chunk.fields, name));
  }

  #remember(): void {
    const { game, estate, holdings } = this.#farm;
    const { player } = game;
    // Without a connection the player sees nothing happen. Without a token the player has signed out, and nothing may stay.
    if (player === undefined || !game.token || this.#told !== this.#whose || game.status.state !== "open") return;
    // While the player's shard is away, the memory is the only list of the land, and must not shrink.
    if (!game.me && (!estate.isOverdue || holdings.chunks.length < estate.chunks.length)) return;

    const remembered = (chunk: Holding) => memoryOf(chunk, player, (x, y) => game.cheers(x, y));
    keepMemory(this.#whose, { atMs: game.now(), chunks: holdings.chunks.slice(0, CHUNKS).map(remembered) });
  }
}
