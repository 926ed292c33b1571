/** Reads and writes documents: the JSON that a game keeps for a player, a field or a key, in the collections of its world file. */

import type { SharedDocumentChange } from "./changes.ts";
import type { Place } from "./commands.ts";
import { checkKey } from "./document-key.ts";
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

/** The same, or the key of shared documents. */
export type AnyHolder = Holder | { readonly key: string };

/** A document. If there is none, `value` is `null`. */
export interface Versioned<Value = unknown> {
  readonly value: Value | null;
  /** It only grows, and not in steps of one. */
  readonly version: number;
}

/** A document as it is read. */
interface Stored<Value> extends Versioned<Value> {
  /** The players who may read a shared document, if there are any. Only services see them. */
  readonly readers?: readonly string[];
}

/** A document under a key. */
export interface SharedDocument<Value = unknown> extends Stored<Value> {
  readonly collection: string;
  readonly key: string;
}

/** A page of a collection on keys. It may be short, or empty. */
export interface DocumentPage<Value = unknown> {
  readonly documents: readonly SharedDocument<Value>[];
  /** The `after` of the next page; `null` on the last one. */
  readonly next: string | null;
}

/** A page of a collection on players. It may be short, or empty. */
export interface PlayerDocumentPage<Value = unknown> {
  readonly documents: readonly (Stored<Value> & { readonly collection: string; readonly player: string })[];
  /** The `after` of the next page; `null` on the last one. */
  readonly next: string | null;
}

/** Which pages to read. */
export interface ListOptions extends JsonOptions {
  /** The `next` of an earlier page. */
  readonly after?: string | undefined;
  /** The most documents in a page: 1 to 200; 100 by default. */
  readonly limit?: number | undefined;
}

/** The result of a read. If there is no document, `version` is 0, which is the condition for "still none", and there is no receipt. */
export type DocumentRead<Value = unknown> = Ranked<Stored<Value> & { readonly receipt?: Receipt }>;

/** The result of a write or a removal. */
export interface DocumentWritten<Value = unknown> extends Versioned<Value> {
  readonly outcome: "written" | "removed";
  readonly receipt: Receipt;
}

/** The terms of a write or a removal. */
export interface WriteOptions {
  /** Only at this version, or with 0 only if there is no document. Otherwise the write is rejected as `stale_version`. */
  readonly version?: number | undefined;
  /** The `Idempotency-Key`, for repeating a write whose outcome is unknown, within eight minutes. By default a new one. */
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
    of: AnyHolder,
    collection: string,
    options: ReadOptions & JsonOptions = {},
  ): Promise<DocumentRead<Value>> {
    const path = withQuery(pathOf(of, collection), readKeys(options));
    const call = { token: this.#access.token, verbatim: options.verbatim };
    try {
      const found = await this.#http.ask<Stored<Value> & { receipt: Receipt }>(path, call);
      return ranked(found, [found.receipt]);
    } catch (error) {
      if (error instanceof ApiError && error.kind === "no-such-document") return { value: null, version: 0 };
      return withoutDocuments(error);
    }
  }

  /** All documents of a collection on keys, for a service. One that exists all the while is listed once. */
  pages<Value = unknown>(collection: string, options: ListOptions = {}): AsyncGenerator<DocumentPage<Value>, void> {
    return this.#pages(collection, options);
  }

  /** Like `pages`, for a collection on players. */
  playerPages<Value = unknown>(
    collection: string,
    options: ListOptions = {},
  ): AsyncGenerator<PlayerDocumentPage<Value>, void> {
    return this.#pages(collection, options);
  }

  async *#pages<Page extends { readonly next: string | null }>(
    collection: string,
    { after, limit, verbatim }: ListOptions,
  ): AsyncGenerator<Page, void> {
    let cursor = after;
    do {
      const path = withQuery(`/v1/data/${pathSegment(collection)}`, { after: cursor, limit });
      const call = { token: this.#access.token, verbatim };
      const page = await this.#http.send<Page>(path, call).catch(withoutDocuments);
      cursor = page.next ?? undefined;
      yield page;
    } while (cursor !== undefined);
  }

  /** Replaces a document, once however often the request has to be sent. */
  async write<Value>(
    of: AnyHolder,
    collection: string,
    value: Value,
    { version, key, readers }: WriteOptions & Pick<SharedDocumentChange, "readers"> = {},
  ): Promise<DocumentWritten<Value>> {
    return this.#send(pathOf(of, collection), key, { method: "PUT", body: { value, version, readers } });
  }

  /** Removes a document. */
  async remove(
    of: AnyHolder,
    collection: string,
    { version, key }: WriteOptions = {},
  ): Promise<DocumentWritten<never>> {
    return this.#send(pathOf(of, collection), key, { method: "DELETE", body: { version } });
  }

  #send<T>(path: string, key: string | undefined, call: Call): Promise<T> {
    const request = { ...call, token: this.#access.token, ...keyOrNew(key) };
    return this.#http.send<T>(path, request).catch(withoutDocuments);
  }
}

function pathOf(of: AnyHolder, collection: string): string {
  // A program's own type for a field may have a `key` too.
  if (typeof of !== "string" && !("x" in of)) {
    checkKey(of.key);
    return `/v1/data/${pathSegment(collection)}/${pathSegment(of.key)}`;
  }

  const holder = typeof of === "string" ? playerPath(of) : `/v1/fields/${of.x}/${of.y}`;
  return `${holder}/data/${pathSegment(collection)}`;
}

/** The caller's own `Idempotency-Key`, which may come again, or else a new one. */
export function keyOrNew(key: string | undefined): Pick<Call, "key" | "tracksKey"> {
  return { key: key ?? drawId(), tracksKey: key !== undefined };
}

/** Explains the answer of a gateway that has no routes for documents and calls. */
export function withoutDocuments(error: unknown): never {
  throw error instanceof ApiError && error.kind === "no-such-path" ? new ApiError(unsupported("documents")) : error;
}
