/** The part of the HTTP API that a client needs besides its socket. `GET /openapi.json` describes the whole API. */

import type { Rect } from "./grid.ts";
import type {
  Cheered,
  CheersAnswer,
  EstateAnswer,
  EstateChunk,
  Field,
  FieldAnswer,
  Goods,
  Player,
  PlayerAnswer,
  ProblemDetails,
  Receipt,
  Registered,
  Rejected,
  Trade,
  TradeAnswer,
  TradesAnswer,
} from "./messages.ts";
import { drawId } from "./random.ts";
import { type Ranked, type ReadOptions, ranked, readKeys } from "./sla.ts";

/** How often a command is sent again if there is no answer, and how long to wait unless the gateway says so, in milliseconds. */
const TRIES = 5;
const AGAIN_MS = 500;
/**
 * A gateway that has not answered by then is given up, in milliseconds. The cluster itself needs at most half as long. Without a limit, a
 * request to a node without power would take minutes.
 */
const ANSWERED_WITHIN_MS = 20_000;

/** The gateway refused a request, or could not be reached. */
export class ApiError extends Error {
  override name = "ApiError";
  readonly problem: ProblemDetails;
  /** If the world's rules rejected a command: the reason, and the values that it concerns. */
  readonly rejected: Rejected | undefined;

  constructor(problem: ProblemDetails, rejected?: Rejected) {
    super(problem.detail ?? problem.title);
    this.problem = problem;
    this.rejected = rejected;
  }

  /** The last part of the problem's `type`, such as `no-such-player`; for a rejection its reason, such as `trade_ended`. */
  get kind(): string {
    return this.problem.type.replace(/^.*:/, "");
  }
}

/** What a gateway of an earlier release may lack. */
export type Feature = "cheers" | "slas";

/** The problem with a request that the gateway is too old for. */
export function unsupported(feature: Feature): ProblemDetails {
  const title = `The gateway does not support ${feature}: upgrade its node`;
  return { type: "urn:icefarm:problem:unsupported", title, status: 501 };
}

/** The fields of a rectangle that have an owner, with a receipt from each shard involved. */
export interface ViewAnswer {
  readonly fields: Field[];
  readonly receipts: Receipt[];
}

/** Proves that the caller is an existing player. */
export interface Proof {
  readonly token?: string;
  readonly recoveryCode?: string;
}

/** An offer to another player. */
export interface NewTrade {
  /** The other player. */
  readonly with: string;
  /** What the player gives. */
  readonly give: Goods;
  /** What the player wants for it. */
  readonly want: Goods;
  /** How long the offer stands, in milliseconds; a day if it is left out. */
  readonly for_ms?: number;
}

/** The URL of a gateway whose address was typed without `http://`, like `localhost:8080`. Other addresses stay as they are. */
export function urlOf(gateway: string): string {
  return /^[^/]+:\d+\/?$/.test(gateway) ? `http://${gateway}` : gateway;
}

/** The HTTP API of the gateway at `base`, such as `http://127.0.0.1:8080`; a function is asked for the address before every request. */
export class Api {
  readonly #base: string | (() => string);
  readonly #fetch: typeof fetch;

  constructor(base: string | (() => string), fetcher: typeof fetch = (...request) => fetch(...request)) {
    this.#base = base;
    this.#fetch = fetcher;
  }

  /**
   * Enters the world as a player. `key` is chosen at random once: a request that is repeated with the same key returns the token again. An
   * existing player gets another token in return for its `token`, or for the `recoveryCode` that came with the first one. The answer has
   * the player's name as everybody else sees it: spaces around it are dropped.
   */
  enter(name: string, key: string, { token, recoveryCode }: Proof = {}): Promise<Registered> {
    const headers: Record<string, string> = { "content-type": "application/json", "idempotency-key": key };
    if (token !== undefined) headers["authorization"] = bearer(token);
    const body = JSON.stringify(recoveryCode === undefined ? { name } : { name, recovery_code: recoveryCode });
    return this.#ask("/v1/players", { method: "POST", headers, body });
  }

  /** A player's wallet. */
  async player(name: string): Promise<Player> {
    return (await this.readPlayer(name)).player;
  }

  /** A player's wallet at a level or under an SLA, with the receipts. */
  readPlayer(name: string, options: ReadOptions = {}): Promise<Ranked<PlayerAnswer>> {
    return this.#read(`/v1/players/${encodeURIComponent(name)}`, options);
  }

  /** The chunks in which a player has land. */
  async land(name: string): Promise<EstateChunk[]> {
    const chunks: EstateChunk[] = [];
    let after: string | null = null;
    do {
      const query: string = after === null ? "" : `?after=${encodeURIComponent(after)}`;
      const page: EstateAnswer = await this.#ask(`/v1/players/${encodeURIComponent(name)}/land${query}`);
      chunks.push(...page.chunks);
      after = page.next;
    } while (after !== null);
    return chunks;
  }

  /** A field as it is now, whoever owns it. */
  async field(x: number, y: number): Promise<Field> {
    return (await this.readField(x, y)).field;
  }

  /** A field at a level or under an SLA, with the receipt. */
  readField(x: number, y: number, options: ReadOptions = {}): Promise<Ranked<FieldAnswer>> {
    return this.#read(`/v1/fields/${x}/${y}`, options);
  }

  /** The fields of a rectangle that have an owner now. The rectangle has at most 65,536 fields. */
  async view(rect: Rect): Promise<Field[]> {
    return (await this.readView(rect)).fields;
  }

  /** The same at a level or under an SLA, with the receipts. */
  readView({ x, y, w, h }: Rect, options: ReadOptions = {}): Promise<Ranked<ViewAnswer>> {
    return this.#read(`/v1/view?x=${x}&y=${y}&w=${w}&h=${h}`, options);
  }

  /** Cheers a field as the token's player. A repeat changes nothing. */
  cheer(token: string, x: number, y: number): Promise<Cheered> {
    return this.#command<Cheered>(`/v1/fields/${x}/${y}/cheer`, token).catch(withoutCheers);
  }

  /** The fields of a rectangle that have cheers. The rectangle has at most 65,536 fields. */
  readCheers({ x, y, w, h }: Rect): Promise<CheersAnswer> {
    return this.#ask<CheersAnswer>(`/v1/cheers?x=${x}&y=${y}&w=${w}&h=${h}`).catch(withoutCheers);
  }

  /** The trades of the token's player: those that stand, and the last ones that have ended. */
  async trades(token: string): Promise<Trade[]> {
    const headers = { authorization: bearer(token) };
    const answer = await this.#ask<TradesAnswer>("/v1/trades", { headers });
    return answer.trades;
  }

  /** Offers another player a trade. */
  offerTrade(token: string, offer: NewTrade): Promise<TradeAnswer> {
    return this.#command("/v1/trades", token, offer);
  }

  /** Accepts a trade: everything in it changes hands, or nothing. */
  acceptTrade(token: string, trade: string): Promise<TradeAnswer> {
    return this.#command(`/v1/trades/${encodeURIComponent(trade)}/accept`, token, {});
  }

  /** Declines a trade, or takes an offer of one's own back. */
  declineTrade(token: string, trade: string): Promise<TradeAnswer> {
    return this.#command(`/v1/trades/${encodeURIComponent(trade)}/decline`, token, {});
  }

  async #read<T extends { receipt: Receipt } | { receipts: Receipt[] }>(
    path: string,
    options: ReadOptions,
  ): Promise<Ranked<T>> {
    const query = String(new URLSearchParams(readKeys(options)));
    const body = await this.#ask<T>(query ? `${path}${path.includes("?") ? "&" : "?"}${query}` : path);
    return ranked(body, "receipt" in body ? [body.receipt] : (body.receipts ?? []));
  }

  /** Gives a command, which takes effect once however often it has to be sent. */
  async #command<T>(path: string, token: string, content?: object): Promise<T> {
    const headers = {
      "content-type": "application/json",
      authorization: bearer(token),
      "idempotency-key": drawId(),
    };
    let unsure = false;
    for (let tries = 1; ; tries += 1) {
      try {
        return await this.#ask<T>(path, { method: "POST", headers, body: JSON.stringify(content) });
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        const { problem } = error;
        // (A proxy answers with 502 or 504 for a node that has died.)
        const unanswered = problem.status === 0 || problem.status >= 500;
        if (!unanswered && problem.status !== 429) throw error;
        // Being too fast now says nothing about earlier attempts, which may have taken effect.
        if (unanswered) unsure ||= problem.applied !== "no";
        if (tries === TRIES) throw unsure ? new ApiError({ ...problem, applied: "unknown" }) : error;
        await new Promise((settle) => setTimeout(settle, problem.retry_after_ms ?? AGAIN_MS));
      }
    }
  }

  async #ask<T>(path: string, request?: RequestInit): Promise<T> {
    const base = urlOf(typeof this.#base === "string" ? this.#base : this.#base()).replace(/\/$/, "");
    const patience = new AbortController();
    const timer = setTimeout(() => patience.abort(new Error("it does not answer")), ANSWERED_WITHIN_MS);
    let response: Response;
    let body: unknown;
    try {
      response = await this.#fetch(base + path, { ...request, signal: patience.signal });
      body = await response.json().catch((error: unknown) => {
        // The rest of the answer was lost. (Not everything that a proxy says of a problem is JSON.)
        if (response.ok) throw error;
      });
    } catch (error) {
      throw new ApiError(unreachable(base, error));
    } finally {
      clearTimeout(timer);
    }
    if (response.ok) return body as T;
    throw refusal(body, response);
  }
}

/**
 * The header that shows a token. One with letters that no header can hold, such as the `…` of a shortened copy, is sent all the same: the
 * gateway says that it is wrong.
 */
function bearer(token: string): string {
  return `Bearer ${encodeURI(token)}`;
}

/** Explains the answer of a gateway that has no routes for cheers. */
function withoutCheers(error: unknown): never {
  throw error instanceof ApiError && error.kind === "no-such-path" ? new ApiError(unsupported("cheers")) : error;
}

function refusal(body: unknown, response: Response): ApiError {
  if (typeof body === "object" && body !== null) {
    if ("type" in body && "title" in body) return new ApiError(body as ProblemDetails);
    // Rejections are objects of the same shape as on the command line.
    if ("outcome" in body && "reason" in body) {
      const reason = String(body.reason);
      const title = reason.replaceAll("_", " ");
      return new ApiError({ type: `urn:icefarm:rejected:${reason}`, title, status: response.status }, body as Rejected);
    }
  }
  const title = `the gateway answered ${response.status}`;
  return new ApiError({ type: "about:blank", title, status: response.status });
}

function unreachable(base: string, error: unknown): ProblemDetails {
  const detail = `${base} cannot be reached: ${error instanceof Error ? error.message : String(error)}`;
  return { type: "urn:icefarm:problem:unreachable", title: "The gateway cannot be reached", status: 0, detail };
}
