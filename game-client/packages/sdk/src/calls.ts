/** A player's calls to the game's own server, which a gateway forwards. */

import { type Access, keyOrNew, withoutDocuments } from "./documents.ts";
import { HttpClient } from "./http-client.ts";
import type { ChangeAnswer } from "./messages.ts";
import { pathSegment } from "./path-segment.ts";

/** Failures of the game's server. Every gateway asks the same server, so retries would only multiply its load. */
const SERVER_FAILURES = ["bad-answer", "server-silent", "no-game-server"];

/** The answer to a call whose change, if it had one, is done. */
export interface Called<Result = unknown> extends Omit<ChangeAnswer, "repeated"> {
  readonly outcome: "called";
  readonly result: Result;
}

/** The terms of a call. */
export interface CallOptions {
  /** The `Idempotency-Key`, for repeating a call that has failed, within eight minutes. By default a new one. */
  readonly key?: string | undefined;
}

/** The calls of one player: `new Calls(game)`. */
export class Calls {
  readonly #access: Access;
  readonly #http: HttpClient;

  constructor(access: Access) {
    this.#access = access;
    this.#http = new HttpClient(access.gateways, access.fetch);
  }

  /** Makes a call, which takes effect once however often it has to be sent. A refusal rejects with the kind `refused`. */
  call<Result = unknown>(name: string, args: unknown = null, { key }: CallOptions = {}): Promise<Called<Result>> {
    const call = { post: true, token: this.#access.token, ...keyOrNew(key), body: args, final: SERVER_FAILURES };
    return this.#http.send<Called<Result>>(`/v1/calls/${pathSegment(name)}`, call).catch(withoutDocuments);
  }
}
