/** Follows the events that concern the player, over the game's WebSocket, and knows whether the cluster has any to offer. */

import { Emitter, type Game, type messages } from "@icefarm/sdk";

const TRADES = ["trade_offered", "trade_withdrawn", "trade_declined", "traded", "trade_lapsed", "trade_displaced"];
const LAND = ["bought", "cheered", "helped", "rewarded", "lapsed"];
/** How often trades are polled while no events come, in milliseconds. */
const POLL_MS = 2_000;
/** How long to wait before starting over if the feed cannot be continued, in milliseconds. */
const AGAIN_MS = 30_000;

interface Events {
  /** The player's trades may have changed. */
  trades: undefined;
  /** Something has happened to the player's land. */
  land: readonly messages.WorldEvent[];
}

/** See the module. */
export class News extends Emitter<Events> {
  readonly #game: Game;
  #following: AbortController | undefined;
  #whose = "";
  #isPushed = false;
  #firstAttempt: Promise<void> = Promise.resolve();

  constructor(game: Game) {
    super();
    this.#game = game;
    game.on("welcome", () => {
      const whose = JSON.stringify([game.cluster, game.player]);
      if (whose !== this.#whose) this.#start();
      this.#whose = whose;
    });
    setInterval(() => {
      const plays = game.player !== undefined && game.status.state === "open";
      if (plays && !this.#isPushed && !document.hidden) this.emit("trades", undefined);
    }, POLL_MS);
  }

  /** Whether the history service answers. Asking it over HTTP would take several attempts to find that it does not. */
  async hasHistory(): Promise<boolean> {
    await this.#firstAttempt;
    return this.#isPushed;
  }

  #start(): void {
    this.#following?.abort();
    this.#isPushed = false;
    const { player } = this.#game;
    if (player === undefined) return;
    const following = new AbortController();
    this.#following = following;
    this.#firstAttempt = new Promise((attempted) => void this.#follow(player, following.signal, attempted));
  }

  async #follow(player: string, signal: AbortSignal, attempted: () => void): Promise<void> {
    const pushed = (is: boolean) => {
      if (!signal.aborted) this.#isPushed = is;
      attempted();
    };
    const filter = { player, after: "now", types: [...TRADES, ...LAND], signal, onRetry: () => pushed(false) };
    try {
      for await (const { events } of this.#game.history.pages(filter)) {
        // An offer may have come between the last poll and the first page.
        const missed = !this.#isPushed || events.some(({ type }) => type === "gap" || TRADES.includes(type));
        if (missed) this.emit("trades", undefined);
        pushed(true);
        const land = events.filter((event) => concerns(event, player));
        if (land.length > 0) this.emit("land", land);
      }
    } catch {
      setTimeout(() => signal.aborted || this.#start(), AGAIN_MS);
    }
    pushed(false);
  }
}

/** Whether an event has happened to the land of `player`, and was not the player's own doing. */
export function concerns({ type, player: actor, other }: messages.WorldEvent, player: string): boolean {
  if (type === "lapsed" || type === "rewarded") return actor === player;
  return LAND.includes(type) && other === player && actor !== player;
}
