/** Sends HTTP requests to gateways: with a time limit, with retries, and with failover. It knows no routes. */

import { jsonAmount } from "./amounts.ts";
import type { ProblemDetails, Rejected } from "./messages.ts";

/** How often a command is sent again if there is no answer, and how long to wait unless the gateway says so, in milliseconds. */
const TRIES = 5;
const AGAIN_MS = 500;
/** A gateway that asks for a longer wait, as for too many registrations, is not waited for; in milliseconds. */
const LONGEST_WAIT_MS = 60_000;
/**
 * A gateway that has not answered by then is given up, in milliseconds. The cluster itself needs at most half as long. Without a limit, a
 * request to a node without power would take minutes.
 */
const ANSWERED_WITHIN_MS = 20_000;

/** The gateway refused a request, or could not be reached. */
export class ApiError extends Error {
  override name = "ApiError";
  /** With `cursor-gone`, `oldest` is the earliest cursor that works. */
  readonly problem: ProblemDetails & { readonly oldest?: string };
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
export type Feature = "cheers" | "slas" | "events";

/** The problem with a request that the gateway is too old for. */
export function unsupported(feature: Feature): ProblemDetails {
  const title = `The gateway does not support ${feature}: upgrade its node`;
  return { type: "urn:icefarm:problem:unsupported", title, status: 501 };
}

/** The URL of a gateway whose address was typed without `http://`, like `localhost:8080`. Other addresses stay as they are. */
export function urlOf(gateway: string): string {
  return /^[^/]+:\d+\/?$/.test(gateway) ? `http://${gateway}` : gateway;
}

/**
 * Where requests go: an address; a list, whose next address takes over when one does not answer; or a function that is asked before every
 * request.
 */
export type Gateways = string | readonly string[] | (() => string);

/** The token that has replaced `token` in a key rotation, or else `token` itself. */
export type Renewed = (token: string) => string;

/** What a request has besides its path. */
export interface Call {
  readonly post?: boolean;
  readonly token?: string | undefined;
  /** The `Idempotency-Key`. */
  readonly key?: string;
  /** For the audit log, where a request has no body to carry it. */
  readonly reason?: string | undefined;
  readonly body?: object | undefined;
  /** Ends a request of `ask` early. */
  readonly signal?: AbortSignal | undefined;
}

/** Sends HTTP requests to gateways. */
export class HttpClient {
  readonly #gateways: readonly string[] | (() => string);
  readonly #fetch: typeof fetch;
  readonly #renewed: Renewed;
  #current = 0;

  constructor(
    gateways: Gateways,
    fetcher: typeof fetch = (...request) => fetch(...request),
    renewed: Renewed = (token) => token,
  ) {
    this.#gateways = typeof gateways === "string" ? [gateways] : gateways;
    if (Array.isArray(gateways) && gateways.length === 0) throw new RangeError("the list of gateways is empty");
    this.#fetch = fetcher;
    this.#renewed = renewed;
  }

  /** Sends a request once. */
  async ask<T>(path: string, call: Call = {}): Promise<T> {
    return this.#fetchJson(path, this.#request(call), call.signal);
  }

  /** Sends a request that is safe to repeat, until it has an answer. */
  async send<T>(path: string, call: Call = {}): Promise<T> {
    // A gateway recognizes a retry by its token too, so a renewal must not change the request.
    const request = this.#request(call);
    return this.retry(() => this.#fetchJson(path, request));
  }

  /** Repeats `attempt` while no gateway answers it, or one asks for patience. */
  async retry<T>(attempt: () => Promise<T>): Promise<T> {
    const most = Math.max(TRIES, typeof this.#gateways === "function" ? 0 : this.#gateways.length);
    let unsure = false;
    for (let tries = 1; ; tries += 1) {
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        const { problem } = error;
        const unanswered = isUnanswered(problem.status);
        if (!unanswered && problem.status !== 429) throw error;
        // Being too fast now says nothing about earlier attempts, which may have taken effect.
        if (unanswered) unsure ||= problem.applied !== "no";
        const wait = problem.retry_after_ms ?? AGAIN_MS;
        if (tries === most || wait > LONGEST_WAIT_MS)
          throw unsure ? new ApiError({ ...problem, applied: "unknown" }) : error;
        await new Promise((settle) => setTimeout(settle, wait));
      }
    }
  }

  #request({ post, token, key, reason, body }: Call): RequestInit {
    const headers: Record<string, string> = {};
    // A token with letters that no header can hold, such as the `…` of a shortened copy, is sent all the same: the gateway says that it is
    // wrong.
    if (token !== undefined) headers["authorization"] = `Bearer ${encodeURI(this.#renewed(token))}`;
    if (key !== undefined) headers["idempotency-key"] = key;
    if (reason) headers["icefarm-reason"] = encodeURIComponent(reason);
    if (!post) return { headers };
    headers["content-type"] = "application/json";
    return { method: "POST", headers, body: JSON.stringify(body, jsonAmount) };
  }

  async #fetchJson<T>(path: string, request: RequestInit, signal?: AbortSignal): Promise<T> {
    const [gateways, current] = [this.#gateways, this.#current];
    const gateway = typeof gateways === "function" ? gateways() : gateways[current % gateways.length];
    const base = urlOf(gateway ?? "").replace(/\/$/, "");
    // Requests that fail together move on by one gateway, not by one each.
    const failOver = () => {
      this.#current = Math.max(this.#current, current + 1);
    };
    const patience = new AbortController();
    const timer = setTimeout(() => patience.abort(new Error("it does not answer")), ANSWERED_WITHIN_MS);
    const abort = () => patience.abort();
    signal?.addEventListener("abort", abort);
    let response: Response;
    let body: unknown;
    try {
      response = await this.#fetch(base + path, { ...request, signal: patience.signal });
      body = await response.json().catch((error: unknown) => {
        // The rest of the answer was lost. (Not everything that a proxy says of a problem is JSON.)
        if (response.ok) throw error;
      });
    } catch (error) {
      if (!signal?.aborted) failOver();
      throw new ApiError(unreachable(base, error));
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
    if (response.ok) return body as T;
    if (isUnanswered(response.status)) failOver();
    throw refusal(body, response);
  }
}

/** The path of a player's resources. */
export function playerPath(name: string): string {
  return `/v1/players/${encodeURIComponent(name)}`;
}

/** A path with those of `keys` that have a value. */
export function withQuery(path: string, keys: object): string {
  const query = String(new URLSearchParams(Object.entries(keys).filter(([, value]) => value !== undefined)));
  return query ? `${path}?${query}` : path;
}

/** A proxy answers with 502 or 504 for a node that has died. */
export function isUnanswered(status: number): boolean {
  return status === 0 || status >= 500;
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
