/** The game's own server: what gateways ask it, what it may answer, and a request listener that verifies and dispatches. */

import type { Change } from "./changes.ts";
import { parseJson, stringifyJson } from "./json.ts";
import type { AnyDeed, Trade } from "./messages.ts";

/** Cap on a request's body, which is read before its signature can be checked. A call's arguments have at most 16 KiB. */
const MAX_BODY_BYTES = 256 * 1_024;

/** A player's call. The gateway vouches for `player`; `arguments` are whatever the player has sent. */
export interface CallRequest {
  readonly type: "call";
  readonly name: string;
  readonly player: string;
  readonly arguments: unknown;
  /** The world's time, and the cluster's id. Gateways before version 0.7 send neither. */
  readonly time_ms?: number;
  readonly cluster?: string;
}

/** A timer that is due. Its `arguments` are those of the change that has set it. */
export interface TimerRequest {
  readonly type: "timer";
  readonly name: string;
  readonly player: string;
  readonly arguments: unknown;
  /** The timer's time. `time_ms` is never before it. */
  readonly at_ms: number;
  readonly time_ms: number;
  readonly cluster: string;
  /** The attempts that have not ended it. */
  readonly attempts: number;
  /** The reason for which the change of the last attempt was rejected, if it was. */
  readonly rejected?: string;
}

/** A command that waits for a verdict. */
export interface GuardRequest {
  readonly type: "guard";
  readonly verb: AnyDeed["do"] | "offer_trade" | "accept_trade";
  readonly player: string;
  readonly field: readonly [x: number, y: number] | null;
  readonly arguments: Readonly<Record<string, unknown>>;
  readonly trade?: Trade;
  /** Every field that would get a new owner, and who that would be. */
  readonly acquires: readonly { readonly x: number; readonly y: number; readonly player: string }[];
}

/** What a guard with `batch = true` gets. The answer has one of `verdicts` for each command. */
export interface GuardBatch {
  readonly type: "guards";
  readonly commands: readonly GuardRequest[];
}

type GatewayRequest = CallRequest | TimerRequest | GuardRequest | GuardBatch;

/** A text for the player, of at most 512 bytes. */
export interface Refusal {
  readonly refuse: string;
}

/** The player gets `result`, of at most 4 KiB, only if `change` is done. */
export type CallAnswer = { readonly result?: unknown; readonly change?: Change } | Refusal;
export type GuardAnswer = { readonly allow: true } | Refusal;

/** What a game's server does. */
export interface GameServerOptions {
  /** Throws unless a request is signed: `new Webhook(secret)` of the package `standardwebhooks`. */
  readonly webhook: { verify(body: string, headers: Record<string, string>): unknown };
  /** By name. A handler may run several times for one call, so it must have no effect besides its answer. */
  readonly calls?: Readonly<Record<string, (call: CallRequest) => CallAnswer | Promise<CallAnswer>>>;
  /**
   * By the part of a timer's name before its first dot, so that one handler serves `siege.3.4` and `siege.5.6`. A handler is asked until its
   * change has taken effect, or it refuses.
   */
  readonly timers?: Readonly<Record<string, (timer: TimerRequest) => CallAnswer | Promise<CallAnswer>>>;
  /** Runs for all commands of a batch at once. */
  readonly guard?: (command: GuardRequest) => GuardAnswer | Promise<GuardAnswer>;
  /** Hears why a request got no answer: a wrong signature, or what a handler has thrown. */
  readonly onError: (error: unknown) => void;
}

/** The parts of Node.js's request and response that the listener uses. */
type HttpRequest = AsyncIterable<Uint8Array> & { readonly headers: object };
interface HttpResponse {
  writeHead(status: number, headers: Record<string, string>): { end(body?: string): unknown };
}

interface Reply {
  readonly status: number;
  readonly body?: string;
}

/** A listener for `createServer` of `node:http`. It reads the body itself, because the signature covers the text as it was sent. */
export function gameServer(
  options: GameServerOptions,
): (request: HttpRequest, response: HttpResponse) => Promise<void> {
  return async (request, response) => {
    const { status, body } = await reply(request, options).catch((error: unknown): Reply => {
      options.onError(error);
      return { status: 500 };
    });
    response.writeHead(status, { "content-type": "application/json" }).end(body);
  };
}

async function reply(request: HttpRequest, options: GameServerOptions): Promise<Reply> {
  const body = await readBody(request);
  if (body === undefined) return { status: 413 };

  try {
    await options.webhook.verify(body, request.headers as Record<string, string>);
  } catch (error) {
    options.onError(error);
    return { status: 401 };
  }

  const answer = dispatch(parseJson(body) as GatewayRequest, options);
  return answer ? { status: 200, body: stringifyJson(await answer()) } : { status: 404 };
}

/** The handler for a request, if there is one. */
function dispatch(asked: GatewayRequest, { calls = {}, timers = {}, guard }: GameServerOptions) {
  if (asked.type === "guard") return guard && (() => guard(asked));
  if (asked.type === "guards") {
    return guard && (async () => ({ verdicts: await Promise.all(asked.commands.map(async (one) => guard(one))) }));
  }

  if (asked.type === "timer") {
    const [kind = ""] = asked.name.split(".");
    const timer = Object.hasOwn(timers, kind) ? timers[kind] : undefined;
    return timer && (() => timer(asked));
  }

  // Players choose the name, and every object inherits a `constructor`.
  const call = asked.type === "call" && Object.hasOwn(calls, asked.name) ? calls[asked.name] : undefined;
  return call && (() => call(asked));
}

/** The body, or `undefined` if it is too long. */
async function readBody(request: HttpRequest): Promise<string | undefined> {
  const decoder = new TextDecoder();
  let [body, bytes] = ["", 0];
  for await (const chunk of request) {
    bytes += chunk.length;
    if (bytes > MAX_BODY_BYTES) return undefined;
    body += decoder.decode(chunk, { stream: true });
  }
  return body + decoder.decode();
}
