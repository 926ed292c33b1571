/** The lines of one channel, as the gateway pushes them. */

import { Alarm } from "./alarm.ts";
import { Backoff, isOverload } from "./backoff.ts";
import { checkAddress } from "./channels.ts";
import { Emitter } from "./emitter.ts";
import type { Game } from "./game.ts";
import { ApiError, unsupported } from "./http-client.ts";
import type { ChannelAddress, Line, PushedLines } from "./messages.ts";
import { nextListenId } from "./requests.ts";

const FIRST_RETRY_MS = 500;
const HOUR_MS = 3_600_000;

/** How the lines of a followed channel have changed. */
export interface LinesChange {
  /** The new lines, in order. */
  readonly added: readonly Line[];
  /** The numbers of the lines that have gone: removed by support, dropped by the channel, or no longer readable. */
  readonly removed: readonly number[];
  /** Whether the channel has dropped lines that never arrived here. */
  readonly gap: boolean;
}

interface Events {
  /** The gateway has answered, or the lines have changed. An empty channel causes one too. */
  change: LinesChange;
  /** No lines come until a reconnect, new rules or `retry`. A rate limit or an overload is retried instead. */
  refused: ApiError;
}

type Source = Pick<Game, "cluster" | "listen" | "now" | "on" | "player" | "rules" | "status" | "supports" | "unlisten">;

/** Follows a channel over reconnects, and holds no more lines than the channel keeps. A game follows at most 16. */
export class FollowedChannel extends Emitter<Events> {
  readonly address: ChannelAddress;
  readonly #game: Source;
  readonly #id = nextListenId();
  readonly #alarm = new Alarm(() => this.#listen());
  readonly #backoff = new Backoff(FIRST_RETRY_MS);
  readonly #removeListeners: readonly (() => void)[];
  #reader: string;
  #lines: readonly Line[] = [];
  /** The gateway's last `next`. */
  #after = 0;
  /** On this connection. */
  #state: "wanted" | "confirmed" | "refused" | "closed" = "wanted";

  /** Throws a `RangeError` for an invalid address. A `player` in it is the exact name. */
  constructor(game: Source, address: ChannelAddress) {
    super();
    checkAddress(address);
    this.address = address;
    this.#game = game;
    this.#reader = readerOf(game);

    this.#removeListeners = [
      game.on("welcome", () => this.#welcomed()),
      game.on("status", () => this.#alarm.clear()),
      game.on("rules", () => this.retry()),
      game.on("lines", (pushed) => pushed.id === this.#id && this.#learn(pushed)),
      game.on("listenRefused", ({ id, problem }) => id === this.#id && this.#refused(new ApiError(problem))),
    ];
    this.#schedule();
  }

  /** The lines, the oldest first. */
  get lines(): readonly Line[] {
    return this.#lines;
  }

  /** Asks again after a refusal, such as when the player has become a reader. */
  retry(): void {
    if (this.#state !== "refused") return;
    this.#state = "wanted";
    this.#schedule();
  }

  /** Stops following, for good. */
  close(): void {
    this.#state = "closed";
    this.#alarm.clear();
    for (const remove of this.#removeListeners) remove();
    this.#unlisten();
  }

  #schedule(): void {
    if (this.#game.status.state === "open") this.#alarm.within(this.#backoff.leftMs);
  }

  #listen(): void {
    if (this.#game.supports("channels")) this.#game.listen({ id: this.#id, channel: this.address, after: this.#after });
    else this.#refused(new ApiError(unsupported("channels")));
  }

  #unlisten(): void {
    if (this.#game.supports("channels")) this.#game.unlisten(this.#id);
  }

  #learn({ lines, removed = [], gap = false, next, kept }: PushedLines): void {
    const isFirst = this.#state !== "confirmed";
    this.#state = "confirmed";
    this.#backoff.reset();

    const before = this.#lines;
    // A gap with a lower `next` says that the channel's numbers have gone back.
    const after = gap && next < this.#after ? 0 : this.#after;
    // After a gap the channel has dropped all that is held here, and would not report a removal of it.
    const held = gap ? [] : before.filter(({ number }) => !removed.includes(number));
    const merged = [...held, ...lines.filter(({ number }) => number > after)];
    const isKept = ({ number }: Line) => kept?.some(([first, last]) => first <= number && number <= last);
    this.#lines = kept ? merged.filter(isKept) : this.#withinLimits(merged);
    this.#after = Math.max(after, next);

    const remaining = new Set(this.#lines);
    const added = this.#lines.filter(({ number }) => number > after);
    const gone = before.filter((line) => !remaining.has(line)).map(({ number }) => number);
    if (isFirst || gap || added.length > 0 || gone.length > 0) this.emit("change", { added, removed: gone, gap });
  }

  /** A gateway before version 0.7.0 does not say which lines the channel keeps, so its limits are applied here. */
  #withinLimits(lines: readonly Line[]): readonly Line[] {
    const entry = this.#game.rules?.channels?.find(({ name }) => name === this.address.name);
    if (!entry) return [];

    const oldestMs = this.#game.now() - entry.max_age_h * HOUR_MS;
    return lines.filter(({ time_ms }) => time_ms >= oldestMs).slice(-entry.keep);
  }

  #refused(error: ApiError): void {
    if (isOverload(error)) {
      this.#backoff.failed(error);
      this.#schedule();
      return;
    }

    // The gateway keeps the slot of a reader who has lost access.
    this.#unlisten();
    this.#state = "refused";
    if (error.problem.status === 403) this.#forget();
    this.emit("refused", error);
  }

  #welcomed(): void {
    this.#state = "wanted";
    this.#backoff.reset();
    this.#schedule();

    // Another world has other lines, and another player other rights.
    if (this.#reader === readerOf(this.#game)) return;
    this.#reader = readerOf(this.#game);
    this.#forget();
  }

  #forget(): void {
    const removed = this.#lines.map(({ number }) => number);
    this.#lines = [];
    this.#after = 0;
    if (removed.length > 0) this.emit("change", { added: [], removed, gap: false });
  }
}

function readerOf({ cluster, player }: Source): string {
  return JSON.stringify([cluster, player]);
}
