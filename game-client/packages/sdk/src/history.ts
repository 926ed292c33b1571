/** What the history service keeps: the event feed, rankings, inboxes and the history of an area. */

import { sleep } from "./backoff.ts";
import type { Rect } from "./grid.ts";
import { ApiError, type HttpClient, isUnanswered, playerPath, unsupported, withQuery } from "./http-client.ts";
import type { EventsAnswer, RankingAnswer, ReadEvents, WorldEvent } from "./messages.ts";

/** What players and the public see in place of a deleted player's name, in events and trades. Nobody can register it. */
export const DELETED_PLAYER = "~deleted";

/** The longest wait for an event that a gateway allows, in milliseconds. */
export const WAIT_MS = 10_000;
/** The first and the longest pause between attempts, unless the gateway asks for more; in milliseconds. */
const FIRST_PAUSE_MS = 250;
const LONGEST_PAUSE_MS = 5_000;
/** The most names in one request for a ranking. */
const MOST_NAMES = 100;
const MAX_NAME_BYTES = 32;

/** Whether `among` can name this player. A gateway refuses the whole list for one invalid name, and a slash separates the names. */
function fitsAmong(name: string): boolean {
  const isText = /^[^/\p{Cc}\p{Cs}]+$/u.test(name);
  return isText && new TextEncoder().encode(name.normalize("NFC")).length <= MAX_NAME_BYTES;
}

/** Which events, and from where. */
export interface EventFilter {
  /** The `cursor` of the last event that was handled, `next` of the previous page, or `now`. By default, the oldest event comes first. */
  readonly after?: string | undefined;
  /** Only events that name this player. */
  readonly player?: string | undefined;
  /** Only these types. A `gap` passes every filter. */
  readonly types?: readonly string[] | undefined;
  /** Only events in this rectangle of at most 65,536 fields. */
  readonly area?: Rect | undefined;
  /** The most events in a page: 1 to 1,000; 100 by default. */
  readonly limit?: number | undefined;
}

/** A page of the feed. */
export interface EventQuery extends EventFilter {
  /** In place of `after`, for the latest event first: `now`, or `next` of the previous page. An older gateway answers 400. */
  readonly before?: string | undefined;
  /** How long to wait for an event if there is none yet: at most 10,000 ms. */
  readonly waitMs?: number | undefined;
  /** Whether the answer must include everything that was acknowledged before the request. */
  readonly sync?: boolean | undefined;
}

/** What to follow, and until when. */
export interface FollowOptions extends EventFilter {
  /** Ends the loop, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** Hears why an attempt has failed and will be repeated. Without it, a cluster that has no history service looks like a quiet one. */
  readonly onRetry?: ((error: ApiError) => void) | undefined;
}

/** A page of past events, the latest first. */
export interface PastQuery extends Pick<EventQuery, "limit" | "sync"> {
  /** `next` of the previous page. */
  readonly before?: string | undefined;
}

/** What a ranking counts. */
export type Board = "land" | "harvest" | "cheers";

/** A part of a ranking. */
export interface RankingQuery extends Pick<EventQuery, "sync"> {
  /** `all` by default. A week begins on Monday, 00:00 UTC. */
  readonly period?: "all" | "week" | "last_week" | undefined;
  /** 1 to 100; by default 10, or all that `among` finds. */
  readonly limit?: number | undefined;
}

/** A built-in ranking, or the name of one that the rules list in `rankings`. */
export type AnyBoard = Board | (string & {});

/** A part of any ranking. */
export interface AnyRankingQuery extends Omit<RankingQuery, "period"> {
  /** Only a declared ranking has `day` and `last_day`, which begin at 00:00 UTC. */
  readonly period?: RankingQuery["period"] | "day" | "last_day";
}

/** Reads a page over a WebSocket; returns `undefined` if HTTP must do it. */
type SocketRead = (request: Omit<ReadEvents, "id">) => Promise<EventsAnswer> | undefined;

/** The history as the holder of a token may read it. `service.history`, `game.history` and `api.history()` make it. */
export class History {
  readonly #http: HttpClient;
  readonly #token: () => string | undefined;
  readonly #socket: SocketRead | undefined;

  constructor(http: HttpClient, token: () => string | undefined, socket?: SocketRead) {
    this.#http = http;
    this.#token = token;
    this.#socket = socket;
  }

  /** One page, the oldest event first, or with `before` the latest. It may be short or empty although `has_more` is true. */
  events(query: EventQuery = {}): Promise<EventsAnswer> {
    return this.#get(eventsPath(query), query.waitMs);
  }

  /**
   * Every event once, in order, for as long as the loop runs. It waits while gateways or the history service are down. It throws what
   * waiting cannot mend, such as `cursor-gone` or a token that is refused.
   */
  async *follow(options: FollowOptions = {}): AsyncGenerator<WorldEvent, void> {
    for await (const page of this.pages(options)) {
      for (const event of page.events) {
        if (options.signal?.aborted) return;
        yield event;
      }
    }
  }

  /** Like `follow`, by pages. Empty ones come too: a program that saves their `next` keeps a fresh cursor while nothing matches. */
  async *pages({ signal, onRetry, ...filter }: FollowOptions = {}): AsyncGenerator<EventsAnswer, void> {
    let { after } = filter;
    let pause = FIRST_PAUSE_MS;
    while (!signal?.aborted) {
      let page: EventsAnswer | undefined;
      try {
        // `now` becomes a cursor without a wait: if a long poll failed, its retry would begin at a later end and miss events.
        page = await unlessAborted(
          this.#poll({ ...filter, after, waitMs: after === "now" ? 0 : WAIT_MS }, signal),
          signal,
        );
      } catch (error) {
        if (!(error instanceof ApiError && isTransient(error))) throw explained(error);
        onRetry?.(error);
        // Spread the attempts out: when a node dies, all of its followers fail at the same time.
        await sleep(Math.max(error.problem.retry_after_ms ?? 0, pause * (0.5 + Math.random() / 2)), signal);
        pause = Math.min(pause * 2, LONGEST_PAUSE_MS);
      }
      if (!page) continue;
      [after, pause] = [page.next, FIRST_PAUSE_MS];
      yield page;
    }
  }

  /** What other players and services have done to a player, the latest first. Players read only their own. */
  inbox(player: string, query: PastQuery = {}): Promise<EventsAnswer> {
    return this.#get(withQuery(`${playerPath(player)}/inbox`, query));
  }

  /** What has happened in a rectangle of at most 65,536 fields, the latest first. */
  area({ x, y, w, h }: Rect, { types, ...query }: PastQuery & Pick<EventFilter, "types"> = {}): Promise<EventsAnswer> {
    return this.#get(withQuery("/v1/history", { x, y, w, h, type: types?.join(), ...query }));
  }

  /** The best players. */
  top(board: AnyBoard, query: AnyRankingQuery = {}): Promise<RankingAnswer> {
    return this.#ranking(board, query);
  }

  /** The part of a ranking that has `player` in its middle. It is empty if the player has no score. */
  around(board: AnyBoard, player: string, query: AnyRankingQuery = {}): Promise<RankingAnswer> {
    return this.#ranking(board, { around: player, ...query });
  }

  /**
   * Those of `players` who have a score, the best first, with their ranks in the whole ranking. Names must be exact. Each 100 names take a
   * request, so their ranks may be of different moments; `players` and `cursor` are those of the first. An older gateway answers 400.
   * Invalid names, such as those with `/`, are skipped.
   */
  async among(board: AnyBoard, players: readonly string[], query: AnyRankingQuery = {}): Promise<RankingAnswer> {
    const names = [...new Set(players)].filter(fitsAmong);
    // A gateway refuses an empty list, but the answer still needs the ranking's size and cursor.
    if (names.length === 0) return { ...(await this.top(board, { ...query, limit: 1 })), entries: [] };

    const part = (from: number) =>
      this.#ranking(board, { among: names.slice(from, from + MOST_NAMES).join("/"), ...query });
    const answer = await part(0);
    for (let from = MOST_NAMES; from < names.length; from += MOST_NAMES) {
      answer.entries.push(...(await part(from)).entries);
    }

    answer.entries.sort((one, other) => other.score - one.score);
    return { ...answer, entries: answer.entries.slice(0, query.limit) };
  }

  #ranking(board: AnyBoard, keys: object): Promise<RankingAnswer> {
    return this.#get(withQuery(`/v1/rankings/${encodeURIComponent(board)}`, keys));
  }

  #poll(query: EventQuery, signal: AbortSignal | undefined): Promise<EventsAnswer> {
    const { after, player, types, area, limit, waitMs } = query;
    const keys = { after, player, types, area: area && [area.x, area.y, area.w, area.h], limit, wait_ms: waitMs };
    const request = Object.fromEntries(Object.entries(keys).filter(([, value]) => value !== undefined));
    return this.#socket?.(request) ?? this.#http.once(eventsPath(query), { token: this.#token(), signal, waitMs });
  }

  async #get<T>(path: string, waitMs?: number): Promise<T> {
    try {
      return await this.#http.send(path, { token: this.#token(), waitMs });
    } catch (error) {
      throw explained(error);
    }
  }
}

function eventsPath({ after, before, player, types, area, limit, waitMs, sync }: EventQuery): string {
  const { x, y, w, h } = area ?? {};
  return withQuery("/v1/events", {
    after,
    before,
    player,
    type: types?.join(),
    x,
    y,
    w,
    h,
    limit,
    wait_ms: waitMs,
    sync,
  });
}

/** A game that was closed, or that has another player now, gives no answer either, but never will. */
export function isTransient({ kind, problem: { status } }: ApiError): boolean {
  return kind !== "closed" && kind !== "replaced" && (status === 429 || isUnanswered(status));
}

/** Explains the answer of a gateway that has no routes for events. */
function explained(error: unknown): unknown {
  return error instanceof ApiError && error.kind === "no-such-path" ? new ApiError(unsupported("events")) : error;
}

/** The outcome of `work`, or `undefined` as soon as `signal` aborts. */
export function unlessAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T | undefined> {
  return new Promise((settle, fail) => {
    const abort = () => settle(undefined);
    if (signal?.aborted) abort();
    signal?.addEventListener("abort", abort);
    work.then(settle, fail).finally(() => signal?.removeEventListener("abort", abort));
  });
}
