/** Documents under keys, as the gateway pushes them. */

import { Alarm } from "./alarm.ts";
import { Backoff, isOverload } from "./backoff.ts";
import { checkKey } from "./document-key.ts";
import type { SharedDocument } from "./documents.ts";
import { Emitter } from "./emitter.ts";
import type { Game } from "./game.ts";
import { ApiError, unsupported } from "./http-client.ts";
import type { ProblemDetails } from "./messages.ts";

const MAX_FOLLOWED = 16;
const FIRST_RETRY_MS = 500;

/** A document that cannot be followed. */
export interface FollowRefused {
  readonly collection: string;
  readonly key: string;
  readonly error: ApiError;
}

interface Events {
  /** A document has arrived or changed. Its `value` is `null` if there is none, or the player may not read it. */
  change: SharedDocument;
  /** The document is asked for again after a reconnect, or another `follow`. */
  refused: FollowRefused;
}

interface Followed {
  readonly collection: string;
  readonly key: string;
  /** On this connection. A gateway confirms a document only by pushing it. */
  state: "wanted" | "confirmed" | "refused";
  document: SharedDocument | undefined;
  /** The highest version seen. The next gateway may read from a replica that lags. */
  newest: number;
}

type Source = Pick<Game, "cluster" | "followShared" | "on" | "player" | "rules" | "status" | "supports">;

/** A connection has one list of documents, so two followers would cancel each other's. */
const followedGames = new WeakSet<Source>();

/** Follows up to 16 shared documents, over reconnects. */
export class SharedDocuments extends Emitter<Events> {
  readonly #game: Source;
  readonly #followed = new Map<string, Followed>();
  readonly #alarm = new Alarm(() => this.#send());
  readonly #backoff = new Backoff(FIRST_RETRY_MS);
  #reader: string;
  /** Whether the gateway may still follow a document that was forgotten here. */
  #mustPrune = false;

  constructor(game: Source) {
    super();
    if (followedGames.has(game)) throw new Error("this game has its SharedDocuments already");
    followedGames.add(game);
    this.#game = game;
    this.#reader = readerOf(game);

    game.on("welcome", () => this.#welcomed());
    game.on("status", () => this.#alarm.clear());
    game.on("shared", (document) => this.#learn(document));
    game.on("followRefused", (problem) => this.#refused(new ApiError(problem)));
  }

  /** Begins to follow a document, which need not exist. Throws a `RangeError` for an invalid key, or a 17th document. */
  follow(key: string, collection: string): void {
    checkKey(key);
    const known = this.#followed.get(idOf(key, collection));
    if (known && known.state !== "refused") return;
    if (!known && this.#followed.size >= MAX_FOLLOWED) {
      throw new RangeError(`a game follows at most ${MAX_FOLLOWED} shared documents`);
    }

    if (known) known.state = "wanted";
    else
      this.#followed.set(idOf(key, collection), { collection, key, state: "wanted", document: undefined, newest: 0 });
    this.#schedule();
  }

  /** Stops following a document, and forgets it. */
  unfollow(key: string, collection: string): void {
    if (!this.#followed.delete(idOf(key, collection))) return;
    this.#mustPrune = true;
    this.#schedule();
  }

  /** A document as `change` last told it; `undefined` before that. */
  at<Value = unknown>(key: string, collection: string): SharedDocument<Value> | undefined {
    return this.#followed.get(idOf(key, collection))?.document as SharedDocument<Value> | undefined;
  }

  #schedule(): void {
    if (this.#game.status.state === "open") this.#alarm.within(this.#backoff.leftMs);
  }

  #send(): void {
    // A gateway refuses the whole list, so one mistake would keep the other documents out.
    for (const followed of this.#inState("wanted")) {
      const problem = this.#obstacle(followed);
      if (problem) this.#fail(followed, new ApiError(problem));
    }
    if (!this.#game.supports("shared")) return;

    const confirmed = this.#inState("confirmed").map(nameOf);
    const wanted = this.#inState("wanted").map(nameOf);
    // A gateway pushes only what is new to it. So it must drop a forgotten document before that is followed again.
    if (this.#mustPrune) this.#game.followShared(confirmed, { overMoves: false });
    if (wanted.length > 0) this.#game.followShared([...confirmed, ...wanted], { overMoves: false });
    this.#mustPrune = false;
  }

  #obstacle({ collection }: Followed): ProblemDetails | undefined {
    if (!this.#game.supports("shared")) return unsupported("shared documents");
    if (this.#game.rules?.collections?.some(({ name, on }) => name === collection && on === "key")) return undefined;

    const title = `This world has no collection ${JSON.stringify(collection)} on keys`;
    return { type: "urn:icefarm:problem:unknown-entry", title, status: 400 };
  }

  #learn({ collection, key, value, version }: SharedDocument): void {
    const followed = this.#followed.get(idOf(key, collection));
    if (!followed) return;
    if (followed.state === "wanted") this.#backoff.reset();
    followed.state = "confirmed";
    if (version === followed.document?.version || (version > 0 && version < followed.newest)) return;

    followed.newest = Math.max(followed.newest, version);
    followed.document = { collection, key, value, version };
    this.emit("change", followed.document);
  }

  #refused(error: ApiError): void {
    this.#mustPrune = true;
    if (isOverload(error)) {
      this.#backoff.failed(error);
      this.#schedule();
    } else {
      for (const followed of this.#inState("wanted")) this.#fail(followed, error);
    }
  }

  #fail(followed: Followed, error: ApiError): void {
    followed.state = "refused";
    this.emit("refused", { collection: followed.collection, key: followed.key, error });
  }

  #welcomed(): void {
    const all = [...this.#followed.values()];
    for (const followed of all) followed.state = "wanted";
    this.#mustPrune = false;
    this.#backoff.reset();
    this.#schedule();

    // Another world has other versions, and another player other rights.
    if (this.#reader === readerOf(this.#game)) return;
    this.#reader = readerOf(this.#game);
    for (const followed of all) {
      followed.newest = 0;
      if (!followed.document?.version) continue;
      followed.document = { ...followed.document, value: null, version: 0 };
      this.emit("change", followed.document);
    }
  }

  #inState(state: Followed["state"]): Followed[] {
    return [...this.#followed.values()].filter((followed) => followed.state === state);
  }
}

function idOf(key: string, collection: string): string {
  return `${collection}\n${key}`;
}

function nameOf({ collection, key }: Followed): [string, string] {
  return [collection, key];
}

function readerOf({ cluster, player }: Source): string {
  return JSON.stringify([cluster, player]);
}
