/** Idempotent requests on the WebSocket: cheers and reads. Unlike commands they need no number, and any gateway may get them again. */

import { ApiError, type Feature, unsupported } from "./http.ts";
import type { FromGateway, ProblemDetails, ToGateway } from "./messages.ts";

/** The ids of requests start here; those of commands and views are lower. */
export const REQUEST_IDS = 0xc000_0000;
/** The ids of `listen` are the `LISTEN_ID_COUNT` from here on, above those of the tunnel. */
const LISTEN_IDS = 0xb000_0000;
const LISTEN_ID_COUNT = 2 ** 27;
/** A request without an answer fails after this time, in milliseconds. */
const TIMEOUT_MS = 30_000;
/** How long to wait before repeating a cheer that was refused for the moment, unless the gateway says when; in milliseconds. */
const RETRY_MS = 500;

const UNANSWERED: ProblemDetails = {
  type: "urn:icefarm:problem:unanswered",
  title: "No gateway has answered in time",
  status: 0,
};

type WithoutId<Message> = Message extends unknown ? Omit<Message, "id"> : never;
type Request = WithoutId<Extract<ToGateway, { type: "cheer" | "cheers" | "field" | "events" }>>;

interface Open {
  readonly request: Request;
  readonly feature: Feature | undefined;
  readonly resolve: (result: never) => void;
  readonly reject: (error: ApiError) => void;
  readonly timeout: ReturnType<typeof setTimeout>;
  retry?: ReturnType<typeof setTimeout>;
  /** Why the last attempt was refused. */
  refusal?: ProblemDetails;
}

let listens = 0;

/** An id for `Game.listen` that no other message has. */
export function nextListenId(): number {
  return LISTEN_IDS + (listens++ % LISTEN_ID_COUNT);
}

export function isListenId(id: number | undefined): id is number {
  return id !== undefined && id >= LISTEN_IDS && id < LISTEN_IDS + LISTEN_ID_COUNT;
}

/** The requests that have no answer yet. */
export class Requests {
  readonly #send: (message: ToGateway) => void;
  readonly #lacks: (feature: Feature) => boolean;
  readonly #open = new Map<number, Open>();
  #count = 0;

  /** `send` may drop a message while there is no connection. `lacks` tells whether a gateway is connected that lacks a feature. */
  constructor(send: (message: ToGateway) => void, lacks: (feature: Feature) => boolean) {
    this.#send = send;
    this.#lacks = lacks;
  }

  /** Sends a request as soon as there is a gateway, and resolves with the `result` of its answer. */
  ask<Result>(request: Request, feature?: Feature): Promise<Result> {
    const id = REQUEST_IDS + (this.#count++ % 2 ** 30);
    return new Promise((resolve, reject) => {
      const timeout = setTimeout(() => this.#fail(id, this.#open.get(id)?.refusal ?? UNANSWERED), TIMEOUT_MS);
      this.#open.set(id, { request, feature, resolve, reject, timeout });
      this.#transmit(id);
    });
  }

  /** After a reconnect: sends every open request again. */
  again(): void {
    for (const id of this.#open.keys()) this.#transmit(id);
  }

  /** Fails all open requests. */
  abandon(problem: ProblemDetails): void {
    for (const id of this.#open.keys()) this.#fail(id, problem);
  }

  /** Takes the answer to a request; returns `false` if the message is about something else. */
  heard(message: FromGateway): boolean {
    if (message.type === "pong" || !("id" in message) || message.id < REQUEST_IDS) return false;
    const { id } = message;
    const open = this.#open.get(id);
    if ("result" in message) this.#take(id)?.resolve(message.result as never);
    else if (open && "problem" in message) {
      const { problem } = message;
      // A read is not repeated: the caller has set its latency, or polls anyway.
      if (open.request.type === "cheer" && (problem.status === 429 || problem.status === 503)) {
        open.refusal = problem;
        open.retry = setTimeout(() => this.#transmit(id), problem.retry_after_ms ?? RETRY_MS);
      } else this.#fail(id, problem);
    }
    return true;
  }

  #transmit(id: number): void {
    const open = this.#open.get(id);
    if (!open) return;
    clearTimeout(open.retry);
    // Checked for every attempt: during an upgrade, the next gateway may be an older one.
    if (open.feature && this.#lacks(open.feature)) this.#fail(id, unsupported(open.feature));
    else this.#send({ ...open.request, id });
  }

  #fail(id: number, problem: ProblemDetails): void {
    const open = this.#take(id);
    // A refusal speaks of the last attempt only; an earlier one may have been accepted.
    const unsure = open?.request.type === "cheer" && (problem.status === 0 || problem === open.refusal);
    open?.reject(new ApiError(unsure ? { ...problem, applied: "unknown" } : problem));
  }

  #take(id: number): Open | undefined {
    const open = this.#open.get(id);
    clearTimeout(open?.timeout);
    clearTimeout(open?.retry);
    this.#open.delete(id);
    return open;
  }
}
