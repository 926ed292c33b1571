/** Reads and writes documents: the JSON that a game keeps for a player or a field, in the collections of its world file. */

import type { Place } from "./commands.ts";
import type { GatewayPool } from "./gateway-pool.ts";
import { ApiError, type Call, type Gateways, HttpClient, playerPath, unsupported, withQuery } from "./http-client.ts";
import type { JsonOptions } from "./json.ts";
import type { Receipt } from "./messages.ts";
import { pathSegment } from "./path-segment.ts";
import { drawId } from "./random.ts";
import { type Ranked, type ReadOptions, ranked, readKeys } from "./sla.ts";

/** Where requests go, and with which token. A `Game` is one, and so are `ServiceOptions`. `token` is read for each request. */
export interface Access {
  readonly gateways: Gateways | GatewayPool;
  readonly token?: string | undefined;
  readonly fetch?: typeof fetch | undefined;
}

/** A player's name, or a field. */
export type Holder = string | Place;

/** A document. If there is none, `value` is `null`. */
export interface Versioned<Value = unknown> {
  readonly value: Value | null;
  /** It only grows, and not in steps of one. */
  readonly version: number;
}

/** The result of a read. If there is no document, `version` is 0, which is the condition for "still none", and there is no receipt. */
export type DocumentRead<Value = unknown> = Ranked<Versioned<Value> & { readonly receipt?: Receipt }>;

/** The result of a write or a removal. */
export interface DocumentWritten<Value = unknown> extends Versioned<Value> {
  readonly outcome: "written" | "removed";
  readonly receipt: Receipt;
}

/** The terms of a write or a removal. */
export interface WriteOptions {
  /** Only at this version, or with 0 only if there is no document. Otherwise the write is rejected as `stale_version`. */
  readonly version?: number | undefined;
  /** The `Idempotency-Key`, for repeating a write whose outcome is unknown. By default a new one. */
  readonly key?: string | undefined;
}

/** Documents as the holder of a token may use them. `Value` is the caller's claim: nothing checks it. */
export class Documents {
  readonly #access: Access;
  readonly #http: HttpClient;

  constructor(access: Access) {
    this.#access = access;
    this.#http = new HttpClient(access.gateways, access.fetch);
  }

  /** Reads a document at a level or under an SLA. */
  async read<Value = unknown>(
    of: Holder,
    collection: string,
    options: ReadOptions & JsonOptions = {},
  ): Promise<DocumentRead<Value>> {
    const path = withQuery(pathOf(of, collection), readKeys(options));
    const call = { token: this.#access.token, verbatim: options.verbatim };
    try {
      const found = await this.#http.ask<Versioned<Value> & { receipt: Receipt }>(path, call);
      return ranked(found, [found.receipt]);
    } catch (error) {
      if (error instanceof ApiError && error.kind === "no-such-document") return { value: null, version: 0 };
      return withoutDocuments(error);
    }
  }

  /** Replaces a document, once however often the request has to be sent. */
  write<Value>(
    of: Holder,
    collection: string,
    value: Value,
    { version, key }: WriteOptions = {},
  ): Promise<DocumentWritten<Value>> {
    return this.#send(pathOf(of, collection), key, { method: "PUT", body: { value, version } });
  }

  /** Removes a document. */
  remove(of: Holder, collection: string, { version, key }: WriteOptions = {}): Promise<DocumentWritten<never>> {
    return this.#send(pathOf(of, collection), key, { method: "DELETE", body: { version } });
  }

  #send<T>(path: string, key: string | undefined, call: Call): Promise<T> {
    const request = { ...call, token: this.#access.token, key: key ?? drawId() };
    return this.#http.send<T>(path, request).catch(withoutDocuments);
  }
}

function pathOf(of: Holder, collection: string): string {
  const holder = typeof of === "string" ? playerPath(of) : `/v1/fields/${of.x}/${of.y}`;
  return `${holder}/data/${pathSegment(collection)}`;
}

/** Explains the answer of a gateway that has no routes for documents and calls. */
export function withoutDocuments(error: unknown): never {
  throw error instanceof ApiError && error.kind === "no-such-path" ? new ApiError(unsupported("documents")) : error;
}
