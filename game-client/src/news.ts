/** Follows the events that concern the player, over the game's WebSocket, and knows whether the cluster has any to offer. */

import { ApiError, Emitter, type Game, type messages } from "@icefarm/sdk";

/** These are followed because they make the SDK read the player's trades at once where it has to poll. */
const TRADES = ["trade_offered", "trade_withdrawn", "trade_declined", "traded", "trade_lapsed", "trade_displaced"];
const LAND = ["bought", "cheered", "helped", "rewarded", "lapsed"];
/** An older gateway refuses a filter with a type that it does not know. */
const NEWER = ["paid"];
/** How long to wait before starting over if the feed cannot be continued, in milliseconds. */
const AGAIN_MS = 30_000;

interface Events {
  /** Something has happened to the player's land, or the player was paid. */
  land: readonly messages.WorldEvent[];
}

/** See the module. */
export class News extends Emitter<Events> {
  readonly #game: Game;
  #following: AbortController | undefined;
  #whose = "";
  #answers = false;
  #firstAttempt: Promise<void> = Promise.resolve();

  constructor(game: Game) {
    super();
    this.#game = game;
    game.on("welcome", () => {
      const whose = JSON.stringify([game.cluster, game.player]);
      if (whose !== this.#whose) this.#start();
      this.#whose = whose;
    });
  }

  /** Whether the history service answers. Asking it over HTTP would take several attempts to find that it does not. */
  async hasHistory(): Promise<boolean> {
    await this.#firstAttempt;
    return this.#answers;
  }

  #start(): void {
    this.#following?.abort();
    this.#answers = false;
    const { player } = this.#game;
    if (player === undefined) return;
    const following = new AbortController();
    this.#following = following;
    this.#firstAttempt = new Promise((attempted) => void this.#follow(player, following.signal, attempted));
  }

  async #follow(player: string, signal: AbortSignal, attempted: () => void, newer = NEWER): Promise<void> {
    const answered = (is: boolean) => {
      if (!signal.aborted) this.#answers = is;
      attempted();
    };
    const filter = { types: [...TRADES, ...LAND, ...newer], signal, onRetry: () => answered(false) };
    try {
      for await (const { events } of this.#game.news(filter)) {
        answered(true);
        const land = events.filter((event) => concerns(event, player));
        if (land.length > 0) this.emit("land", land);
      }
    } catch (error) {
      const isRefused = error instanceof ApiError && error.problem.status === 400;
      if (isRefused && newer.length > 0) return this.#follow(player, signal, attempted, []);
      setTimeout(() => signal.aborted || this.#start(), AGAIN_MS);
    }
    answered(false);
  }
}

/** Whether an event has happened to the land or the wallet of `player`, and was not the player's own doing. */
export function concerns({ type, player: actor, other }: messages.WorldEvent, player: string): boolean {
  if (type === "lapsed" || type === "rewarded") return actor === player;
  return (LAND.includes(type) || NEWER.includes(type)) && other === player && actor !== player;
}
