/**
 * The world from one player's point of view: what the player sees and does, and the outcome. It combines the other parts, so a page or a
 * bot needs nothing else.
 */

import { Accounts } from "./accounts.ts";
import { type NewDeed, toDeed } from "./amounts.ts";
import { type ChunkFields, Room } from "./camps.ts";
import { Cheers, MAX_CHEER_FIELDS } from "./cheers.ts";
import { type AnyFrame, decodeTileRow, type FieldState, type Receipt } from "./codec.ts";
import { type Answer, Commands, type Place } from "./commands.ts";
import { Connection, type ConnectionOptions, type Status } from "./connection.ts";
import { Emitter } from "./emitter.ts";
import { chunksByScan } from "./fallback.ts";
import type { AnySettled, Events, Settled } from "./game-events.ts";
import { CLOSED, problemOf, REPLACED, tooLarge } from "./game-problems.ts";
import type { GatewayPool } from "./gateway-pool.ts";
import {
  BLOCK,
  type BlockAt,
  blockKey,
  blocksIn,
  countBlocks,
  cutToWorld,
  fieldKey,
  GRID,
  offsetOf,
  onGrid,
  type Rect,
} from "./grid.ts";
import { History } from "./history.ts";
import { Api, ApiError, type Feature, type SiteQuery, unsupported } from "./http.ts";
import { HttpClient } from "./http-client.ts";
import { Land } from "./land.ts";
import { type Chunks, type Me, OwnState } from "./me.ts";
import {
  type AnyDeed,
  type Cheered,
  type CheersAnswer,
  type EventsAnswer,
  type FieldAnswer,
  type Follow,
  type FromGateway,
  type HomeAnswer,
  type Listen,
  type Look,
  MAX_BLOCKS,
  MAX_EACH,
  MAX_SEEN,
  type Outcome,
  type ProblemDetails,
  type Pushed,
  type Rules,
  type SitesAnswer,
  type Welcome,
} from "./messages.ts";
import { type NewsOptions, Notices } from "./news.ts";
import { predict } from "./predict.ts";
import { isListenId, REQUEST_IDS, Requests } from "./requests.ts";
import { type Site, siteOf, stateOf } from "./rules.ts";
import { isLeaving, withMargin } from "./screen.ts";
import { type Ranked, type ReadLevel, type ReadOptions, ranked, readKeys } from "./sla.ts";
import { TERRAINS, TerrainMap } from "./terrain.ts";
import { TUNNEL_IDS } from "./tunnel.ts";
import { WorldClock } from "./world-clock.ts";

export type { AnySettled, Settled };

/** A field as it should be shown. */
export interface Shown {
  readonly state: FieldState | undefined;
  /** Whether a command for the field is still unanswered; then `state` is its most likely result. */
  readonly pending: boolean;
  /** Whether the field is being watched now, was seen before, or belongs to land that was never received. */
  readonly seen: "now" | "before" | "never";
}

interface Giver {
  readonly player: string;
  readonly rules: Rules;
}

/** The ids of views start here; those of commands are lower, and those of other requests higher. */
const LOOK_IDS = 0x8000_0000;
/** The id of every `follow`. */
const FOLLOW_ID = REQUEST_IDS - 1;
/** How long to wait before repeating a view that was refused for the moment, unless the gateway says when; in milliseconds. */
const LOOK_AGAIN_MS = 1_000;
const MAX_U64 = 2n ** 64n - 1n;
/** The longest time that a glimpse takes before the view continues, in milliseconds. */
const GLIMPSE_MS = 2_000;
/** How long `tiles` waits for an answer over HTTP, in milliseconds. */
const TILES_MS = 4_000;

const NO_PLAYER = "nobody plays yet: start with a token, and wait for `welcomed()`";

/** The world from one player's point of view. */
export class Game extends Emitter<Events> {
  readonly land: Land;
  readonly #connection: Connection;
  readonly #commands: Commands;
  readonly #requests = new Requests(
    (message) => this.#connection.send(message),
    (feature) => this.status.state === "open" && !this.supports(feature),
  );
  readonly #own: OwnState = new OwnState(this, {
    me: (me) => this.emit("me", me),
    wallet: (wallet) => this.emit("wallet", wallet),
    wantsMe: () => this.#readsMe || this.hasListenerFor("me"),
  });
  #readsMe = false;
  readonly #notices = new Notices();
  readonly #cheers = new Cheers(
    (rect) => this.readCheers(rect),
    (counts) => this.emit("cheers", counts),
  );
  readonly #hasScreen: boolean;
  #viewIsPushed = true;
  #followsCheers = false;
  /** The list of `followShared` to send again after a move. */
  #shared: Follow["documents"] = [];
  /** The list before it, which the gateway keeps if it refuses the new one. */
  #sharedBefore: Follow["documents"] = [];
  /** The fields in view, if the view is of level 0. Unlike `#view`, it also follows moves within the same blocks. */
  #fieldsInView: Rect | undefined;
  readonly #pending = new Map<number, FieldState[]>();
  readonly #seen = new Map<number, bigint>();
  #welcome: Welcome | undefined;
  #terrain: TerrainMap | undefined;
  #view:
    | { readonly level: number; readonly cells: Rect; readonly blocks: readonly BlockAt[]; readonly read: ReadLevel }
    | undefined;
  #viewKey = "";
  /** The blocks that the gateway shows. It sends only changes to these and to those that were requested since, so both are kept. */
  #granted: readonly BlockAt[] = [];
  #watched = new Set<number>();
  readonly #asked = new Map<number, readonly BlockAt[]>();
  #lookId = LOOK_IDS;
  /** The block that is looked at for a moment in place of the view. */
  #glimpsed: BlockAt | undefined;
  #lastGlimpse: Promise<unknown> = Promise.resolve();
  #lookAgain: ReturnType<typeof setTimeout> | undefined;
  /** The changes of the message that is being taken in. */
  #news: Events["land"][] | undefined;
  readonly #clock = new WorldClock();

  constructor(options: ConnectionOptions) {
    super();
    this.#hasScreen = options.screen ?? false;
    this.land = new Land((block, offsets) => {
      if (this.#news) this.#news.push({ block, offsets });
      else this.emit("land", { block, offsets });
    });
    this.#connection = new Connection(options, { follows: true, isWaiting: () => this.underWay > 0 });
    this.#commands = new Commands((message) => this.#connection.send(message));
    this.#connection.on("status", (status) => this.#became(status));
    this.#connection.on("welcome", (welcome) => this.#welcomed(welcome));
    this.#connection.on("renewed", (renewal) => this.emit("renewed", renewal));
    this.#connection.on("control", (control) => this.#heard(control));
    this.#connection.on("latency", (latency) => this.emit("latency", latency));
    this.#connection.on("time", (sample) => this.#clock.adjust(sample));
    this.#connection.on("frames", (frames) => this.#told(frames));
    this.#connection.on("pushed", (message) => this.#pushed(message));
    this.#connection.on("cheers", (counts) => this.#cheers.pushed(counts));
    this.#connection.on("documents", (rows) => this.emit("documents", rows));
    this.#connection.on("shared", (document) => this.emit("shared", document));
    this.#connection.on("lines", (lines) => this.emit("lines", lines));
  }

  /** Connects, as the player of `token` or only to look. */
  start(token?: string): void {
    this.#connection.start(token, () => [...this.#seen].slice(-MAX_SEEN));
  }

  /** Resolves when a gateway has welcomed the client; rejects if it refuses. */
  welcomed(): Promise<Welcome> {
    if (this.#welcome && this.status.state === "open") return Promise.resolve(this.#welcome);
    return new Promise((settle, fail) => {
      const became = (status: Status) => {
        if (status.state === "refused") end(() => fail(new ApiError(status.problem)));
        if (status.state === "closed") end(() => fail(new ApiError(CLOSED)));
      };
      const ends = [this.on("welcome", (welcome) => end(() => settle(welcome))), this.on("status", became)];
      const end = (then: () => void) => {
        for (const stop of ends) stop();
        then();
      };
      // If the gateway has refused already, there will be no news, unless the caller starts the game again right now.
      queueMicrotask(() => {
        if (this.status.state === "refused") became(this.status);
      });
    });
  }

  /** After a welcome, with `nearestRegion`: resolves when the game has moved there, or has decided to stay. */
  located(): Promise<void> {
    return this.#connection.located();
  }

  /** Closes the game. Commands without an answer are settled; for those that were sent the outcome is unknown. */
  close(): void {
    clearTimeout(this.#lookAgain);
    this.#connection.close();
    this.#commands.abandon(CLOSED);
    this.#requests.abandon(CLOSED);
  }

  /** Reconnects at once if the connection is waiting to; if it is open, pings the gateway. */
  nudge(): void {
    this.#connection.nudge();
  }

  get status(): Status {
    return this.#connection.status;
  }

  /** The known gateways, for `new Documents(game)` and `new Calls(game)`. A page that uses neither does not load them. */
  get gateways(): GatewayPool {
    return this.#connection.pool;
  }

  /** The HTTP API of the gateway in use, or of another if that one fails. It sends a renewed token in place of the old one. */
  get api(): Api {
    return new Api(this.#connection.pool, undefined, (token) => this.#connection.renewed(token));
  }

  /** Logins and the player's own account, through the gateway in use, like `api`. */
  get accounts(): Accounts {
    return new Accounts(this.#connection.pool, undefined, (token) => this.#connection.renewed(token));
  }

  /** Events and rankings, as the game's player may read them. Following uses the game's connection, and throws once the game is closed. */
  get history(): History {
    return new History(
      new HttpClient(this.#connection.pool),
      () => this.token,
      (request) => {
        this.#check([]);
        return this.supports("events") ? this.#requests.ask({ type: "events", ...request }, "events") : undefined;
      },
    );
  }

  /**
   * What happens to the player, by pages like `history.pages`, but with no request waiting at the gateway. The player's own commands cause
   * no page, and come with the next one. Throws once the game is closed, or somebody else plays.
   */
  async *news(options: NewsOptions = {}): AsyncGenerator<EventsAnswer, void> {
    const { cluster, player } = this;
    if (player === undefined) throw new Error(NO_PLAYER);
    const check = () => {
      this.#check([]);
      if (cluster !== this.cluster || player !== this.player) throw new ApiError(REPLACED);
    };
    const read = (keys: object) => this.#requests.ask<EventsAnswer>({ type: "events", player, ...keys }, "events");

    check();
    for await (const page of this.#notices.pages({ read, check, notifies: () => this.supports("follows") }, options)) {
      if (page.events.some(({ type }) => type !== "cheered" && type !== "helped")) this.#own.suspect();
      yield page;
    }
  }

  /** The player's own state, as the event `me` last told it. */
  get me(): Me | undefined {
    this.#readsMe = true;
    return this.#own.me;
  }

  /** The token in use: the one given to `start`, or its latest successor. */
  get token(): string | undefined {
    return this.#connection.token;
  }

  /** The cluster's id. Land and players that are known from one cluster mean nothing in another. */
  get cluster(): string | undefined {
    return this.#welcome?.cluster;
  }

  /** The player's name; `undefined` for a client that only looks. */
  get player(): string | undefined {
    return this.#welcome?.player ?? undefined;
  }

  get rules(): Rules | undefined {
    return this.#welcome?.rules;
  }

  get terrain(): TerrainMap | undefined {
    return this.#terrain;
  }

  /** The number of commands without an answer. */
  get underWay(): number {
    return this.#commands.underWay;
  }

  /** Whether the gateway that last welcomed the client has a feature. */
  supports(
    feature: Feature | "follows" | "sites" | "documents" | "quiet" | "shared" | "screen" | "requests" | "channels",
  ): boolean {
    return this.#welcome?.features?.includes(feature) ?? false;
  }

  /** The cluster's clock, in Unix milliseconds. */
  now(): number {
    return this.#clock.now();
  }

  /**
   * Views these cells of a level from now on: at most `MAX_SIDE` on each side and `MAX_BLOCKS` blocks, cut off at the edge of the world.
   * A larger view is refused with the event `problem`. One that lies outside the world changes nothing.
   */
  look(level: number, cells: Rect, read: ReadLevel = "session"): void {
    if (Number.isNaN(cells.x + cells.y + cells.w + cells.h)) throw new RangeError("not { x, y, w, h }");
    const rect = cutToWorld(level, cells);
    if (!rect) return;
    const count = countBlocks(rect);
    if (count > MAX_BLOCKS) {
      // The gateway would refuse it too, but a list of all blocks may not fit into memory.
      queueMicrotask(() => this.emit("problem", tooLarge(count)));
      return;
    }
    this.#fieldsInView = level === 0 ? rect : undefined;
    this.#viewIsPushed = read === "session" || read === "eventual";
    this.#steerCheers();
    const blocks = blocksIn(level, rect);
    const first = blocks[0];
    const last = blocks.at(-1);
    if (!first || !last) return;
    const key = `${level} ${first.bx},${first.by} ${last.bx},${last.by} ${read}`;
    const isScreen = this.#hasScreen && level === 0 && this.#viewIsPushed;
    if (key === this.#viewKey && !(isScreen && this.#view && isLeaving(rect, this.#view.cells))) return;
    this.#viewKey = key;
    const before = new Set(this.#view?.read === read ? this.#view.blocks.map(blockKey) : []);
    const fresh = blocks.filter((block) => !before.has(blockKey(block)));
    const have = this.land.have(fresh);
    this.#view = { level, cells: isScreen ? withMargin(rect) : rect, blocks, read };
    if (!this.#glimpsed) this.#look(have);
  }

  /**
   * Looks at one block for a moment, then returns to the previous view, which misses nothing. If another glimpse is still in progress, this
   * one follows. The result is `undefined` if there was no answer.
   */
  glimpse(block: BlockAt): Promise<ReadonlyMap<number, readonly number[]> | undefined> {
    const glimpse = this.#lastGlimpse.then(() => this.#glimpse(block));
    this.#lastGlimpse = glimpse;
    return glimpse;
  }

  async #glimpse(block: BlockAt): Promise<ReadonlyMap<number, readonly number[]> | undefined> {
    this.#glimpsed = block;
    await new Promise<void>((settle) => {
      const end = () => {
        clearTimeout(timer);
        off();
        settle();
      };
      const timer = setTimeout(end, GLIMPSE_MS);
      const off = this.on("land", (change) => {
        if (blockKey(change.block) === blockKey(block)) end();
      });
      this.#keep();
      const cells = { x: block.bx * BLOCK, y: block.by * BLOCK, w: BLOCK, h: BLOCK };
      if (!this.#ask(block.level, cells, "eventual", [])) end();
    });
    this.#glimpsed = undefined;
    const seen = this.land.tiles(block);
    if (this.#view) this.#look(this.land.have(this.#view.blocks));
    return seen;
  }

  /** Like `glimpse` for a block of level 1 to 7, but the view goes on meanwhile if the gateway has `follows`. */
  async tiles(block: BlockAt): Promise<ReadonlyMap<number, readonly number[]> | undefined> {
    if (!this.supports("follows")) return this.glimpse(block);
    const answer = await this.api.tiles(block, AbortSignal.timeout(TILES_MS)).catch(() => undefined);
    return answer && new Map(answer.rows.map(decodeTileRow));
  }

  /** Where any player has land, and the name in its registered letter case. Unlike `api.chunks`, it works at every feature level. */
  chunksOf(name: string): Promise<Chunks & { readonly name: string }> {
    return this.supports("follows") ? this.api.chunks(name) : chunksByScan(this.api, name);
  }

  /** Like `api.sites`, once the game is `located`. */
  async sites(query?: SiteQuery, signal?: AbortSignal): Promise<SitesAnswer["sites"]> {
    return (await this.#sitesApi()).sites(query, signal);
  }

  /** Like `api.home`, once the game is `located`. */
  async home(x: number, y: number): Promise<HomeAnswer> {
    this.#check([{ x, y }]);
    return (await this.#sitesApi()).home(x, y);
  }

  async #sitesApi(): Promise<Api> {
    if (!this.#welcome) await this.welcomed();
    await this.located();
    if (!this.supports("sites")) throw new ApiError(unsupported("sites"));
    return this.api;
  }

  /** A field as it should be shown, including the predicted results of unanswered commands. */
  shown(x: number, y: number): Shown {
    const pending = this.#pending.get(fieldKey(x, y))?.at(-1);
    const state = pending ?? this.land.field(x, y);
    return { state, pending: pending !== undefined, seen: this.#sight(x, y) };
  }

  /** What the place of a field adds to its effects. The buildings around it count only if its chunk has been seen. */
  site(x: number, y: number): Site | undefined {
    const { rules, terrain } = this;
    return rules && terrain && siteOf(this.#chunk(x, y), offsetOf(x, y), TERRAINS[terrain.at(x, y)] ?? "", rules);
  }

  /** What the player may still get in the chunk of a field, counting unanswered commands; `undefined` without a player. */
  room(x: number, y: number): Room | undefined {
    const { player, rules } = this;
    if (player === undefined || rules === undefined) return undefined;
    const fields = new Map(this.#chunk(x, y));
    for (const [key, states] of this.#pending) {
      const [px, py, state] = [key % GRID, Math.floor(key / GRID), states.at(-1)];
      const isHere = px - (px % BLOCK) === x - (x % BLOCK) && py - (py % BLOCK) === y - (y % BLOCK);
      if (isHere && state) fields.set(offsetOf(px, py), state);
    }
    return new Room(fields, player, rules);
  }

  #chunk(x: number, y: number): ChunkFields {
    return this.land.fields(Math.floor(x / BLOCK), Math.floor(y / BLOCK)) ?? new Map();
  }

  /**
   * Sends a command for a field. Its predicted result is shown at once, and taken back if the world rejects the command. Commands for the
   * same field are carried out in order. Rejects if the command cannot be sent at all: the game is closed, the gateway refuses the player,
   * there is none, the field is off the grid, or the price is invalid.
   */
  give(x: number, y: number, given: NewDeed): Promise<Settled>;
  give(x: number, y: number, given: NewDeed | AnyDeed): Promise<AnySettled>;
  async give(x: number, y: number, given: NewDeed | AnyDeed): Promise<AnySettled> {
    const deed = toDeed(given);
    const state = this.#expect({ x, y }, deed, this.#giver([{ x, y }], deed));
    return this.#settle({ x, y }, deed, state, await this.#commands.give(x, y, deed), 1);
  }

  /** Sends the same command for many fields, at most 256, in one message. They are independent: each has its own outcome. */
  giveEach(places: readonly Place[], given: NewDeed): Promise<readonly Settled[]>;
  giveEach(places: readonly Place[], given: NewDeed | AnyDeed): Promise<readonly AnySettled[]>;
  async giveEach(places: readonly Place[], given: NewDeed | AnyDeed): Promise<readonly AnySettled[]> {
    const deed = toDeed(given);
    if (places.length > MAX_EACH) throw new RangeError(`${places.length} fields at once: at most ${MAX_EACH}`);
    const giver = this.#giver(places, deed);
    const states = places.map((place) => this.#expect(place, deed, giver));
    const answers = this.#commands.giveEach(places, deed);
    const settled = places.map(async (place, nth) => {
      const [state, answer] = [states[nth], await answers[nth]];
      if (!state || !answer) throw new Error("every command has an answer");
      return this.#settle(place, deed, state, answer, places.length);
    });
    return Promise.all(settled);
  }

  /** Reads one field at a level or under an SLA. Rejects with an `ApiError` if there is no answer, or none that meets the SLA. */
  async readField(x: number, y: number, options: ReadOptions = {}): Promise<Ranked<FieldAnswer>> {
    this.#check([{ x, y }]);
    const keys = readKeys(options);
    const result = await this.#requests.ask<Outcome>(
      { type: "field", x, y, ...keys },
      "sla" in keys ? "slas" : undefined,
    );
    if (result.outcome !== "ok") throw new ApiError(problemOf(result));
    this.#saw(result.receipt);
    this.#cheers.learn([[x, y, result.field.cheers ?? 0]]);
    return ranked(result, [result.receipt]);
  }

  /** Cheers a field. A repeat changes nothing, so the cheer is sent again after a reconnect, and may be repeated if this rejects. */
  async cheer(x: number, y: number): Promise<Cheered> {
    this.#check([{ x, y }]);
    if (this.player === undefined) throw new Error(NO_PLAYER);
    const cheered = await this.#requests.ask<Cheered>({ type: "cheer", x, y }, "cheers");
    const { shard, slot } = cheered.receipt;
    if (shard !== undefined && slot !== undefined) this.#saw({ shard, slot });
    this.#cheers.learn([[x, y, cheered.field.cheers]]);
    return cheered;
  }

  /** The highest count of a field's cheers seen in this cluster, so a lower bound. Beyond 131,072 fields, those out of view are forgotten. */
  cheers(x: number, y: number): number {
    return this.#cheers.at(x, y);
  }

  /** Reads the cheers of a rectangle of at most `MAX_CHEER_FIELDS` fields once. */
  async readCheers({ x, y, w, h }: Rect): Promise<CheersAnswer> {
    this.#check([{ x, y }]);
    if (!onGrid(w - 1, h - 1) || w * h > MAX_CHEER_FIELDS)
      throw new RangeError(`${w} × ${h} fields: 1 to ${MAX_CHEER_FIELDS}`);
    const answer = await this.#requests.ask<CheersAnswer>({ type: "cheers", x, y, w, h }, "cheers");
    this.#cheers.learn(answer.cheers);
    return answer;
  }

  /**
   * Starts or stops following the cheers in a view of level 0; the event `cheers` reports changes. They are pushed. For a `strong` or
   * `bounded` view, or without `follows`, they are read every three seconds: at most `MAX_CHEER_FIELDS` fields in the middle.
   */
  followCheers(follow = true): void {
    this.#followsCheers = follow;
    this.#steerCheers();
  }

  /** Has the gateway push the public documents of the fields in view, beginning with all of them. A game that runs reconnects. */
  followDocuments(): void {
    this.#connection.followDocuments();
  }

  /**
   * Replaces the shared documents that the open socket follows. Unless `overMoves` is false, the list goes along to the neighbours' gateway.
   * `SharedDocuments` also follows over refusals and reconnects.
   */
  followShared(documents: Follow["documents"], { overMoves = true } = {}): void {
    const isSent = this.#connection.send({ type: "follow", id: FOLLOW_ID, documents });
    this.#sharedBefore = this.#shared;
    this.#shared = isSent && overMoves ? [...documents] : [];
  }

  /** Has the open socket push a channel's lines. This is a part of `FollowedChannel`, which chooses the `id`, and resumes after reconnects. */
  listen(listen: Listen): void {
    this.#connection.send({ type: "listen", ...listen });
  }

  /** Ends a `listen`. */
  unlisten(id: number): void {
    this.#connection.send({ type: "unlisten", id });
  }

  #steerCheers(): void {
    const isPushed = this.#viewIsPushed && this.supports("follows");
    const mustPoll = !isPushed && this.status.state === "open" && this.supports("cheers");
    this.#cheers.follow({ view: this.#fieldsInView, isWanted: this.#followsCheers, mustPoll });
  }

  /** Throws if nobody would ever answer a request for these fields. */
  #check(places: readonly Place[]): void {
    const { status } = this;
    if (this.#welcome && status.state === "closed") throw new ApiError(CLOSED);
    if (status.state === "refused") throw new ApiError(status.problem);
    for (const { x, y } of places) if (!onGrid(x, y)) throw new RangeError(`there is no field ${x}, ${y}`);
  }

  /** Who gives a command, and by which rules. Throws if the command cannot be sent at all. */
  #giver(places: readonly Place[], deed: AnyDeed): Giver {
    const { player, rules } = this;
    this.#check(places);
    const price = deed.do === "offer" ? deed.price : deed.do === "buy" ? deed.at_most : null;
    if (price !== null && (price < 0n || price > MAX_U64)) throw new RangeError(`${price} is no price: 0 to 2^64 - 1`);
    if (deed.do === "buy" && deed.version !== undefined) {
      if (deed.version >>> 0 !== deed.version) throw new RangeError(`${deed.version} is no version: 0 to 2^32 - 1`);
      if (places.length > 1) throw new RangeError("a version belongs to one field: give a command for each");
    }
    if (player === undefined || rules === undefined) throw new Error(NO_PLAYER);
    return { player, rules };
  }

  /** Shows what a command will most likely lead to. */
  #expect({ x, y }: Place, deed: AnyDeed, { player, rules }: Giver): FieldState {
    const key = fieldKey(x, y);
    const state = predict(this.shown(x, y).state, deed, player, rules, this.now(), this.site(x, y), this.#chunk(x, y));
    this.#pending.set(key, [...(this.#pending.get(key) ?? []), state]);
    this.#touched(x, y);
    return state;
  }

  /** Shows what a command has led to. */
  #settle({ x, y }: Place, deed: AnyDeed, state: FieldState, answer: Answer, together: number): AnySettled {
    const key = fieldKey(x, y);
    const { rules } = this;
    const left = (this.#pending.get(key) ?? []).filter((other) => other !== state);
    if (left.length > 0) this.#pending.set(key, left);
    else this.#pending.delete(key);
    const done = "field" in answer;
    if (done && rules) {
      this.#saw(answer.receipt);
      this.land.learn(x, y, stateOf(answer.field, rules), { ...answer.receipt, slot: BigInt(answer.receipt.slot) });
      this.#cheers.learn([[x, y, answer.field.cheers ?? 0]]);
    } else if (answer.outcome === "rejected" && "receipt" in answer && answer.receipt) this.#saw(answer.receipt);
    this.#touched(x, y);
    const settled = { x, y, deed, answer, done, together };
    this.emit("settled", settled as Settled);
    this.#own.settled(deed, done);
    return settled;
  }

  /** Reads the wallet after this time, unless it will be read sooner. Changes also arrive without this. */
  refreshWallet(afterMs = 0): void {
    this.#own.readWithin(afterMs);
  }

  /** Reads `me` now, so that it includes what was just done over HTTP. If that fails, the change arrives later. */
  refreshMe(): Promise<void> {
    this.#readsMe = true;
    return this.#own.refresh();
  }

  #pushed(message: Pushed): void {
    if (message.type === "news") {
      this.#notices.heard(message.pushed);
      return;
    }

    // The cluster's upgrade has finished since the welcome.
    if (this.#welcome && !this.supports("follows")) {
      this.#welcome = { ...this.#welcome, features: [...(this.#welcome.features ?? []), "follows"] };
      this.#steerCheers();
    }
    this.#own.pushed(message);
  }

  #sight(x: number, y: number): Shown["seen"] {
    const block = { level: 0, bx: Math.floor(x / BLOCK), by: Math.floor(y / BLOCK) };
    if (!this.land.knows(block)) return "never";
    return this.status.state === "open" && this.#watched.has(blockKey(block)) ? "now" : "before";
  }

  #grant(blocks: readonly BlockAt[]): void {
    this.#granted = blocks;
    this.#watched = new Set(blocks.map(blockKey));
  }

  #look(have: Look["have"]): void {
    if (!this.#view) return;
    const { level, cells, blocks, read } = this.#view;
    clearTimeout(this.#lookAgain);
    if (this.#ask(level, cells, read, have ?? [])) this.#asked.set(this.#lookId, blocks);
    this.#keep();
  }

  /** Requests a view; returns whether there was an open connection to send it on. */
  #ask(level: number, { x, y, w, h }: Rect, read: ReadLevel, have: NonNullable<Look["have"]>): boolean {
    this.#lookId = this.#lookId + 1 < TUNNEL_IDS ? this.#lookId + 1 : LOOK_IDS;
    return this.#connection.send({ type: "look", id: this.#lookId, level, x, y, w, h, read, have });
  }

  #welcomed(welcome: Welcome): void {
    const before = this.#welcome;
    const isOtherPlayer = before?.cluster !== welcome.cluster || before.player !== welcome.player;
    // What one player has said must not be done by another, and not in another world.
    if (isOtherPlayer) {
      this.#commands.abandon(REPLACED);
      // Reads may be requested before the first welcome.
      if (before) this.#requests.abandon(REPLACED);
    }
    const isOtherWorld = !before || before.cluster !== welcome.cluster || before.seed !== welcome.seed;
    const namedForeignSlots = isOtherWorld && this.#seen.size > 0;
    if (isOtherWorld) {
      this.land.clear();
      this.#seen.clear();
      if (before?.seed !== welcome.seed) this.#terrain = new TerrainMap(welcome.seed);
    }
    this.#welcome = welcome;
    this.#commands.most = welcome.each ?? 1;
    this.#grant([]);
    this.#asked.clear();
    if (this.#view) this.#look(this.land.have(this.#view.blocks));
    this.#commands.again();
    this.#requests.again();
    if (this.#shared.length > 0) this.followShared(this.#shared);
    this.#steerCheers();
    if (isOtherWorld) this.#cheers.forget();
    this.#own.welcomed(isOtherPlayer);

    // The gateway would hold land back while it waits for the hello's slots, which a restored world has not reached.
    if (namedForeignSlots && this.status.state === "open") {
      this.start(this.token);
      return;
    }

    // This comes last, so that new commands and views from listeners follow those from before.
    this.emit("status", this.status);
    if (this.status.state === "open") this.emit("welcome", welcome);
  }

  #became(status: Status): void {
    if (status.state !== "open") this.#shared = this.#sharedBefore = [];
    if (status.state === "closed" || status.state === "refused") this.#own.stop();
    this.#notices.wake();
    if (status.state === "refused") {
      this.#commands.abandon(status.problem);
      this.#requests.abandon(status.problem);
    }
    this.#steerCheers();
    // Who hears of an open connection may ask who plays, or give a command, so the welcome is taken in first.
    if (status.state !== "open") this.emit("status", status);
  }

  #heard(control: FromGateway): void {
    if (this.#commands.heard(control) || this.#requests.heard(control)) return;
    if (control.type === "looking") this.#seeing(control.id);
    else if (control.type === "problem" && control.id === FOLLOW_ID) this.#followRefused(control.problem);
    else if (control.type === "problem" && isListenId(control.id))
      this.emit("listenRefused", { id: control.id, problem: control.problem });
    else if (control.type === "problem" && control.id !== undefined && control.id >= LOOK_IDS) this.#unseen(control);
    else if (control.type === "problem" || control.type === "bye") this.emit("problem", control.problem);
  }

  #followRefused(problem: ProblemDetails): void {
    this.#shared = this.#sharedBefore;
    this.emit("followRefused", problem);
  }

  /** Takes in a message. It may hold a chunk as it was a while ago, and then the changes since: listeners hear of the land as it is now. */
  #told(frames: readonly AnyFrame[]): void {
    const news: Events["land"][] = [];
    this.#news = news;
    for (const frame of frames) this.land.apply(frame);
    this.#news = undefined;
    for (const change of news) this.emit("land", change);
    for (const frame of frames) {
      if (frame.kind === "fresh") {
        // Pongs are rare while these arrive, and the world's time may jump ahead.
        this.#clock.adjust({ timeMs: frame.timeMs, roundTripMs: Number.POSITIVE_INFINITY });
        // The bounds of a glimpse say nothing about the view.
        if (!this.#glimpsed) this.emit("fresh", frame);
      }
      if (frame.kind === "rules" && this.#welcome) {
        this.#welcome = { ...this.#welcome, rules: frame.rules };
        this.#own.suspect();
        this.emit("rules", frame.rules);
      }
    }
  }

  #keep(): void {
    const glimpsed = this.#glimpsed ? [this.#glimpsed] : [];
    const asked = [...this.#asked.values()].flat();
    this.land.view([...(this.#view?.blocks ?? []), ...this.#granted, ...asked, ...glimpsed]);
  }

  /** The gateway now shows the requested view. */
  #seeing(id: number): void {
    const blocks = this.#asked.get(id);
    if (!blocks) return;
    this.#grant(blocks);
    this.#asked.delete(id);
    this.#keep();
  }

  /** The gateway refused the requested view, and continues with the previous one. */
  #unseen({ id, problem }: { readonly id?: number | undefined; readonly problem: ProblemDetails }): void {
    if (id !== undefined) this.#asked.delete(id);
    // A view that is no longer wanted does not matter.
    if (id !== this.#lookId) return;
    if (problem.status === 429 || problem.status === 503) {
      const again = () => this.#look(this.land.have(this.#view?.blocks ?? []));
      this.#lookAgain = setTimeout(again, problem.retry_after_ms ?? LOOK_AGAIN_MS);
    }
    // Being too fast for a moment is not worth reporting.
    if (problem.status !== 429) this.emit("problem", problem);
  }

  #saw({ shard, slot }: Pick<Receipt, "shard"> & { readonly slot: number | bigint }): void {
    const now = BigInt(slot);
    const known = this.#seen.get(shard) ?? 0n;
    // Move the shard to the end of the list, which is ordered by when a shard was last seen.
    this.#seen.delete(shard);
    this.#seen.set(shard, now > known ? now : known);
  }

  #touched(x: number, y: number): void {
    const block = { level: 0, bx: Math.floor(x / BLOCK), by: Math.floor(y / BLOCK) };
    this.emit("land", { block, offsets: [(y % BLOCK) * BLOCK + (x % BLOCK)] });
  }
}
