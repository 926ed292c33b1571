/**
 * A lasting connection to the world over sockets that come and go. It says hello, notices when a gateway falls silent, and then continues
 * with another one. It does not interpret the messages that it carries.
 */

import { type AreaOptions, AreaSelector } from "./area-selector.ts";
import { jittered } from "./backoff.ts";
import type { CheerCount } from "./cheers.ts";
import { type AnyFrame, type Bytes, type DocumentRow, decodeMessage, encodeMessage, type Outgoing } from "./codec.ts";
import { Emitter } from "./emitter.ts";
import { baseOf, GatewayPool, MAX_LEARNED, urlOf } from "./gateway-pool.ts";
import {
  type ApiResponse,
  type FromGateway,
  type Hello,
  PROTOCOL,
  type ProblemDetails,
  type Pushed,
  type PushedLines,
  type Queued,
  type SharedDocument,
  type Welcome,
} from "./messages.ts";
import { RegionSelector } from "./region-selector.ts";
import { discard, greet, OPEN_WITHIN_MS, type Socket, socketUrl } from "./socket.ts";
import { steadyNow } from "./steady-clock.ts";
import { Tunnel } from "./tunnel.ts";
import { Watchdog } from "./watchdog.ts";
import type { TimeSample } from "./world-clock.ts";

export type { Socket };

/** The state of the connection. */
export type Status =
  | { readonly state: "connecting"; readonly gateway: string }
  | { readonly state: "open"; readonly gateway: string; readonly node: string; readonly region: string }
  /** The connection waits, and then tries again by itself. `problem` is that of the gateway's `bye`, if it sent one. */
  | {
      readonly state: "waiting";
      readonly retryAtMs: number;
      readonly reason: string;
      readonly problem?: ProblemDetails;
    }
  /** The connection does not try again: the token is wrong or revoked, its player is banned, or the gateway speaks another protocol. */
  | { readonly state: "refused"; readonly problem: ProblemDetails }
  /** There is no WebSocket here. */
  | { readonly state: "unsupported" }
  | { readonly state: "closed" };

/** How to connect. */
export interface ConnectionOptions extends AreaOptions {
  /** The addresses of gateways, such as `http://127.0.0.1:8080`. The first is tried first. Gateways add the addresses of others. */
  readonly gateways: readonly string[];
  /**
   * Identifies this instance: 16 to 64 letters, digits, `-` and `_`, chosen at random. Two programs that run at the same time must not have
   * the same one, because one of them would get the answers to the other's commands.
   */
  readonly client: string;
  /** Opens a socket; by default the browser's. */
  readonly open?: (url: string) => Socket;
  /** Moves to the region with the shortest round trip, and returns there after a failover. Off by default. */
  readonly nearestRegion?: boolean;
  /**
   * Asks for `fresh` only with pongs and changes, and while a bound is poor, so that an idle client costs the gateway almost nothing. It
   * then notices a frozen gateway within 25 s, or within 4 s of its next message. Add the time since the last `fresh`, by `steadyNow()`, to its
   * bounds. Off by default.
   */
  readonly quiet?: boolean;
  /**
   * Says that the view is what a screen shows. Changes of the other fields in its chunks then arrive up to ten seconds late, which saves
   * most messages. It implies `quiet`, and the client pings only every 100 s while changes arrive. Off by default.
   */
  readonly screen?: boolean;
  /** Sends the requests for playing over the open socket, which saves HTTP connections. Off by default. */
  readonly tunnel?: boolean;
}

/** The successor of a token whose key is being rotated. Store it: the old token stops working when the rotation ends. */
export interface Renewal {
  readonly token: string;
  /** The current recovery code, unless the token expires. */
  readonly recoveryCode: string | undefined;
}

/** What a `Game` adds to its connection. */
interface Owner {
  /** Whether to ask the gateway for everything that it can push. */
  readonly follows: boolean;
  /** Whether a command has no answer yet. */
  isWaiting(): boolean;
}

type Control =
  | FromGateway
  | Pushed
  | ({ type: "queued" } & Queued)
  | ({ type: "document" } & SharedDocument)
  | ({ type: "lines" } & PushedLines)
  | ({ type: "response" } & ApiResponse);

interface Events {
  renewed: Renewal;
  status: Status;
  welcome: Welcome;
  control: FromGateway;
  frames: readonly AnyFrame[];
  pushed: Pushed;
  cheers: readonly CheerCount[];
  documents: readonly DocumentRow[];
  shared: SharedDocument;
  lines: PushedLines;
  /** The round-trip time in milliseconds. */
  latency: number;
  /** The cluster's time, from a welcome or a pong. */
  time: TimeSample;
}

/** How often the connection checks its deadlines, in milliseconds. */
const CHECK_MS = 250;
/** The clients of a gateway lose it together, so they spread their next attempts over this time, in milliseconds. */
const JITTER_MS = 1_000;
/**
 * The jitter after silence, in milliseconds. Detecting silence takes four seconds and up to `CHECK_MS`, which spreads the clients too. A
 * command must move on within five seconds, so half a second is left for a busy browser's late timers.
 */
const SILENCE_JITTER_MS = 250;
/** The shortest and the longest wait between rounds, in milliseconds. */
const FIRST_WAIT_MS = 250;
const LONGEST_WAIT_MS = 30_000;
/** The gateway of an earlier run may be gone, so it gets only this long for its welcome, in milliseconds. */
const REMEMBERED_WITHIN_MS = 1_500;
/** The first pause after a move that came at a bad moment, in milliseconds. It doubles, so a client that is always busy costs little. */
const MOVE_AGAIN_MS = 1_000;
const LONGEST_MOVE_PAUSE_MS = 60_000;
/** Balancers and gateways have noticed a lost gateway by then, in milliseconds. Clients wait up to twice as long. */
const GREET_AGAIN_MS = 30_000;
/** If a connection lasts this long, its end is the first failure again, in milliseconds. */
const LASTING_MS = 5_000;

/** A lasting connection to the world over sockets that come and go. */
export class Connection extends Emitter<Events> {
  /** The known gateways. An `Api` that is given them follows this connection. */
  readonly pool: GatewayPool;
  readonly #client: string;
  readonly #asksForQuiet: boolean;
  readonly #hasScreen: boolean;
  readonly #tunnels: boolean;
  #isQuiet = false;
  readonly #owner: Owner | undefined;
  readonly #open: ((url: string) => Socket) | undefined;
  readonly #selector: RegionSelector | undefined;
  readonly #areas: AreaSelector;
  /** The area in the socket's URL. */
  #namedArea: string | undefined;
  /** Whether sockets name no area for now, because a balancer would send it to the same full or frozen gateway again. */
  #omitsArea = false;
  /** Whether `#greetLater` has had its turn since the last loss. */
  #hasGreetedAgain = false;
  /** Ends the move to the neighbours' gateway that is under way, or put off. */
  #cancelJoin: (() => void) | undefined;
  /** The gateway that the connection has passed over for a nearer or a remembered one, until that one welcomes it. */
  #movedFrom: string | undefined;
  #status: Status = { state: "closed" };
  #socket: Socket | undefined;
  #token: string | undefined;
  /** The tokens that `#token` has succeeded. */
  readonly #replaced = new Set<string | undefined>();
  #seen: () => Hello["seen"] = () => [];
  #followsDocuments = false;
  /** The gateways that have failed in this round, and the number of rounds in which all have. */
  readonly #tried = new Set<string>();
  #rounds = 0;
  /** Why the gateway is about to close the socket. */
  #bye: ProblemDetails | undefined;
  #retry: ReturnType<typeof setTimeout> | undefined;
  #pulse: ReturnType<typeof setInterval> | undefined;
  #watchdog = new Watchdog();
  #openedAt = 0;
  /** How much longer the socket may take for its welcome, because the gateway has queued it; in milliseconds. */
  #queuedMs = 0;
  #pings = new Map<number, number>();
  #lastPing = 0;
  /** Counts attempts, because a listener for the status may close the connection, or start it again, while the status is being emitted. */
  #turn = 0;

  constructor(options: ConnectionOptions, owner?: Owner) {
    super();
    const { gateways, client, open, nearestRegion, quiet = false, screen = false, tunnel = false } = options;
    const [first] = gateways;
    if (first === undefined) throw new RangeError("a connection needs the address of at least one gateway");
    this.#client = client;
    this.#asksForQuiet = quiet || screen;
    this.#hasScreen = screen;
    this.#tunnels = tunnel;
    this.#owner = owner;
    this.pool = new GatewayPool(gateways);
    this.pool.current = urlOf(first);
    const native = typeof WebSocket === "undefined" ? undefined : (url: string): Socket => new WebSocket(url);
    this.#open = open ?? native;
    this.#selector = nearestRegion ? new RegionSelector(this.pool, (gateway) => this.#move(gateway)) : undefined;

    this.#areas = new AreaSelector(options, first);
    const { remembered } = this.#areas;
    if (remembered && remembered !== this.gateway) {
      this.#movedFrom = this.gateway;
      this.pool.current = remembered;
    }
  }

  /** The state of the connection. */
  get status(): Status {
    return this.#status;
  }

  /** The gateway that is in use, or being tried. */
  get gateway(): string {
    return this.pool.current ?? "";
  }

  /** The token in use: the one given to `start`, or its latest successor. */
  get token(): string | undefined {
    return this.#token;
  }

  /** The token in use if it has succeeded `token`, or else `token` itself. */
  renewed(token: string): string {
    return this.#replaced.has(token) ? (this.#token ?? token) : token;
  }

  /**
   * Connects, as the player of `token` if there is one; `seen` is called for every hello. Throws if there is no WebSocket, because a
   * program that does not watch the status would otherwise just end.
   */
  start(token: string | undefined, seen: () => Hello["seen"]): void {
    if (token !== this.#token) this.#replaced.clear();
    this.#token = token;
    this.#seen = seen;
    this.#resetRounds();
    this.#drop();
    this.#connect();
    if (!this.#open) {
      const ways =
        "run Node.js 20 with `--experimental-websocket`, or give `open`, like `(url) => new WebSocket(url)` of `ws`";
      throw new Error(`there is no WebSocket here: ${ways}`);
    }
  }

  /** Resolves when no first move to the nearest region is being considered or made. */
  async located(): Promise<void> {
    await this.#selector?.located;
  }

  /** Sends a message, if the connection is open; returns whether it was. */
  send(message: Outgoing): boolean {
    if (this.#status.state !== "open" || !this.#socket) return false;
    this.#write(encodeMessage(message));
    return true;
  }

  #write(bytes: Bytes): void {
    this.#socket?.send(bytes);
    this.#watchdog.sent();
  }

  /** Tries at once if the connection is waiting, unless the gateway has asked for the wait. If it is open, pings the gateway. */
  nudge(): void {
    if (this.#status.state === "waiting" && this.pool.readyInMs(this.gateway) === 0) this.#connect();
    else if (this.#status.state === "open") this.#ping();
  }

  /** Asks for the documents of the fields in view from now on. Only a hello can, so a socket that exists is replaced. */
  followDocuments(): void {
    this.#followsDocuments = true;
    if (!this.#socket) return;
    this.#drop();
    this.#connect();
  }

  /** Closes the connection. */
  close(): void {
    this.#drop();
    this.#become({ state: "closed" });
  }

  #become(status: Status): void {
    this.#status = status;
    if (status.state === "closed" || status.state === "refused") this.#selector?.stop();
    this.emit("status", status);
  }

  /** To the owner a move is a reconnect: unanswered commands are sent again under their numbers. */
  #move(gateway: string): void {
    this.#movedFrom = this.gateway;
    this.pool.current = gateway;
    this.#drop();
    this.#connect();
  }

  /** Moves to the neighbours' gateway. That is only a hint, so the socket in use stays until a second one has been welcomed. */
  #joinNeighbours(pauseMs = MOVE_AGAIN_MS): void {
    this.#stopJoining();
    const gateway = this.#areas.target(this.gateway);
    if (!gateway || !this.#open) return;

    const hasFailed = gateway !== this.gateway && [...this.#tried].map(baseOf).includes(baseOf(gateway));
    if (this.#omitsArea || hasFailed || this.pool.readyInMs(gateway) > 0) {
      this.#greetLater();
      return;
    }

    const { area } = this.#areas;
    const openedAt = steadyNow();
    let socket: Socket;
    try {
      socket = this.#open(socketUrl(gateway, area));
    } catch {
      // A browser forbids mixed content, for example.
      return;
    }

    let toldSeen = "";
    const hello = () => {
      toldSeen = String(this.#seen());
      return { ...this.#hello(), moves: true };
    };
    const welcomed = (welcome: Welcome) => {
      if (!this.#areas.accepts(welcome)) return this.#greetLater();
      // Only a hello can tell the new gateway of an answer that has come meanwhile, and a write would fail with its tunnel.
      if (toldSeen !== String(this.#seen()) || this.pool.tunnel?.isWriting) return this.#joinLater(pauseMs);

      this.#cancelJoin = undefined;
      this.#drop();
      this.pool.current = gateway;
      this.#namedArea = area;
      this.#use(socket, openedAt);
      this.#welcomed(welcome);
      this.emit("control", { ...welcome, type: "welcome" });
    };
    this.#cancelJoin = greet(socket, hello, welcomed, () => this.#greetLater());
  }

  /** Names the area to the current gateway again, for a fresh `better`. Only once per loss, because that one may stay out of reach. */
  #greetLater(): void {
    this.#stopJoining();
    if (this.#hasGreetedAgain) return;

    const greetAgain = () => {
      this.#hasGreetedAgain = true;
      this.#omitsArea = false;
      this.#resetRounds();
      this.#areas.forgetNamed();
      this.#joinNeighbours();
    };
    const timer = setTimeout(greetAgain, GREET_AGAIN_MS * (1 + Math.random()));
    this.#cancelJoin = () => clearTimeout(timer);
  }

  #joinLater(pauseMs: number): void {
    this.#stopJoining();
    const timer = setTimeout(() => this.#joinNeighbours(Math.min(pauseMs * 2, LONGEST_MOVE_PAUSE_MS)), pauseMs);
    this.#cancelJoin = () => clearTimeout(timer);
  }

  #stopJoining(): void {
    this.#cancelJoin?.();
    this.#cancelJoin = undefined;
  }

  /** The area or the gateway has changed. The program hears of it last, because it may close the connection. */
  #reroute(): void {
    this.#joinNeighbours();
    this.#areas.report(this.gateway, this.pool.region);
  }

  #connect(): void {
    clearTimeout(this.#retry);
    if (!this.#open) {
      this.#become({ state: "unsupported" });
      return;
    }
    const gateway = this.gateway;
    const turn = this.#turn;
    this.#become({ state: "connecting", gateway });
    if (turn !== this.#turn) return;

    this.#namedArea = this.#omitsArea ? undefined : this.#areas.area;
    let socket: Socket;
    try {
      socket = this.#open(socketUrl(gateway, this.#namedArea));
    } catch (error) {
      this.#lost(error instanceof Error ? error.message : String(error));
      return;
    }

    socket.binaryType = "arraybuffer";
    socket.onopen = () => socket.send(encodeMessage({ type: "hello", ...this.#hello() }));
    this.#use(socket, steadyNow());
  }

  #hello(): Hello {
    const hello: Hello = { protocol: PROTOCOL, client: this.#client, seen: this.#seen() ?? [] };
    if (this.#token !== undefined) Object.assign(hello, { token: this.#token, renews: true });
    if (this.pool.wasWelcomed) Object.assign(hello, { resumes: true, waits: true });
    if (this.#asksForQuiet) hello.quiet = true;
    if (this.#hasScreen) hello.screen = true;
    if (this.#owner?.follows) hello.follows = this.#token === undefined ? ["cheers"] : ["me", "cheers", "news"];
    if (this.#followsDocuments) hello.follows = [...(hello.follows ?? []), "documents"];
    return hello;
  }

  #use(socket: Socket, openedAt: number): void {
    this.#socket = socket;
    this.#openedAt = openedAt;
    this.#queuedMs = 0;
    this.#watchdog = new Watchdog(this.#hasScreen);
    this.#pulse = setInterval(() => this.#check(), CHECK_MS);
    socket.onmessage = ({ data }: { readonly data: unknown }) => {
      if (socket === this.#socket) this.#heard(data);
    };
    // The close event says what went wrong. But an error without a listener ends the process in Node.js.
    socket.onerror = () => {};
    socket.onclose = ({ code, reason }: { readonly code: number; readonly reason: string }) => {
      if (socket === this.#socket) this.#lost(reason || `the connection ended (code ${code})`);
    };
  }

  #heard(data: unknown): void {
    this.#watchdog.heard();
    let incoming: ReturnType<typeof decodeMessage>;
    try {
      incoming = decodeMessage(data as ArrayBuffer);
    } catch (error) {
      this.#lost(error instanceof Error ? error.message : String(error));
      return;
    }
    if ("frames" in incoming) {
      if (incoming.frames.some(({ kind }) => kind === "fresh")) this.#watchdog.heardFresh(!this.#isQuiet);
      this.emit("frames", incoming.frames);
      if (incoming.cheers) this.emit("cheers", incoming.cheers);
      if (incoming.documents) this.emit("documents", incoming.documents);
      return;
    }

    const control = incoming.control as Control;
    if (control.type === "queued") {
      this.#queuedMs = steadyNow() - this.#openedAt + control.wait_ms;
      return;
    }
    if (control.type === "response") {
      this.pool.tunnel?.responded(control);
      return;
    }
    if (control.type === "document") {
      this.emit("shared", control);
      return;
    }
    if (control.type === "lines") {
      this.emit("lines", control);
      return;
    }
    if (control.type === "me" || control.type === "news") {
      if (control.type === "me" && this.#areas.learn(control)) this.#reroute();
      this.emit("pushed", control);
      return;
    }
    if (this.pool.tunnel?.refused(control)) return;
    // A remembered address may have passed to another cluster, whose refusal and list mean nothing here.
    if (control.type === "bye" && this.#triesRemembered) {
      this.#lost(control.problem.title);
      return;
    }

    if (control.type === "welcome") this.#welcomed(control);
    else if (control.type === "pong") this.#ponged(control.id, control.time_ms);
    else if (control.type === "renewed") {
      this.#replaced.add(this.#token);
      this.#token = control.token;
      this.emit("renewed", { token: control.token, recoveryCode: control.recovery_code });
    } else if (control.type === "bye" && !this.#movedFrom && isRefusal(control.problem, this.#status)) {
      this.#drop();
      this.#become({ state: "refused", problem: control.problem });
      return;
    } else if (control.type === "bye") {
      this.#bye = control.problem;
      this.pool.learn(control.nodes ?? []);
    }
    this.emit("control", control);
  }

  #welcomed(welcome: Welcome): void {
    this.pool.welcomed(this.gateway, welcome);
    this.#areas.welcomed(welcome, this.#namedArea, this.#status.state === "open");
    this.#isQuiet = this.#asksForQuiet && (welcome.features ?? []).includes("quiet");
    if (this.#tunnels && welcome.features?.includes("requests"))
      this.pool.tunnel = new Tunnel((bytes) => this.#write(bytes));
    this.#movedFrom = undefined;
    this.#selector?.welcomed(this.gateway, welcome.region);
    this.emit("time", { timeMs: welcome.time_ms, roundTripMs: steadyNow() - this.#openedAt });

    const turn = this.#turn;
    this.#become({ state: "open", gateway: this.gateway, node: welcome.node, region: welcome.region });
    if (turn !== this.#turn) return;
    this.emit("welcome", welcome);
    this.#ping();
    if (turn === this.#turn) this.#reroute();
  }

  get #triesRemembered(): boolean {
    return this.#movedFrom !== undefined && !this.pool.wasWelcomed;
  }

  #check(): void {
    if (this.#status.state === "connecting") {
      const limitMs = this.#triesRemembered ? REMEMBERED_WITHIN_MS : OPEN_WITHIN_MS;
      if (steadyNow() - this.#openedAt > limitMs + this.#queuedMs) this.#lost("the gateway does not answer");
      return;
    }

    const verdict = this.#watchdog.check(this.#owner?.isWaiting() ?? false);
    if (verdict === "leave") this.#lost("the gateway has fallen silent", { isSilent: true });
    else if (verdict === "ping") this.#ping();
  }

  #ping(): void {
    this.#lastPing += 1;
    if (!this.send({ type: "ping", id: this.#lastPing })) return;
    this.#pings.set(this.#lastPing, steadyNow());
    this.#watchdog.pinged();
  }

  #ponged(id: number, timeMs: number): void {
    const sent = this.#pings.get(id);
    this.#pings.delete(id);
    if (sent === undefined) return;

    const roundTripMs = steadyNow() - sent;
    this.emit("time", { timeMs, roundTripMs });
    this.emit("latency", roundTripMs);
  }

  /** Gives up the current gateway, and schedules the attempt at the next one. */
  #lost(reason: string, { isSilent = false } = {}): void {
    const { pool, gateway } = this;
    const problem = this.#bye;
    const wasOpen = this.#status.state === "open";
    const lasted = wasOpen && steadyNow() - this.#openedAt > LASTING_MS;
    if (lasted) this.#resetRounds();
    this.#drop();

    const isFirstFailure = this.#rounds === 0 && this.#tried.size === 0;
    this.#tried.add(gateway);
    pool.failed(gateway, jittered(problem?.retry_after_ms ?? 0));

    // A move that fails must not cost the client the gateway that worked.
    if (this.#movedFrom) {
      pool.current = this.#movedFrom;
      this.#movedFrom = undefined;
      this.#connect();
      return;
    }

    this.#omitsArea = isSilent || !lasted;
    this.#hasGreetedAgain = false;
    this.#areas.failedOver();

    // Each `bye` may list new gateways, so a round needs a limit of its own.
    const endsRound = !pool.hasOther(this.#tried) || this.#tried.size > pool.configured + MAX_LEARNED;

    const jitterMs = isSilent ? SILENCE_JITTER_MS : JITTER_MS;
    // A gateway that stops has spread its clients out already.
    let wait = wasOpen && !problem?.type.endsWith(":stopping") ? Math.random() * jitterMs : 0;
    // Gateways that keep ending the connection right after their welcome get a pause within a round too.
    if ((endsRound && !isFirstFailure) || (wasOpen && this.#rounds > 0)) {
      const longest = Math.min(LONGEST_WAIT_MS, FIRST_WAIT_MS * 2 ** this.#rounds);
      wait = Math.max(wait, longest * (0.5 + Math.random() / 2));
    }
    if (endsRound) {
      this.#tried.clear();
      this.#rounds += 1;
    }

    pool.current = pool.forSocket(this.#tried, wait);
    wait = Math.max(wait, pool.readyInMs(pool.current));
    this.#retry = setTimeout(() => this.#connect(), wait);
    this.#become({ state: "waiting", retryAtMs: Date.now() + wait, reason, ...(problem && { problem }) });
  }

  #resetRounds(): void {
    this.#tried.clear();
    this.#rounds = 0;
  }

  #drop(): void {
    this.#turn += 1;
    this.#stopJoining();
    clearTimeout(this.#retry);
    clearInterval(this.#pulse);
    this.#pings.clear();
    this.pool.tunnel?.close();
    this.pool.tunnel = undefined;
    this.#bye = undefined;
    const socket = this.#socket;
    this.#socket = undefined;
    if (socket) discard(socket);
  }
}

/** Whether another attempt with the same token and protocol would be pointless. After the welcome, 400 concerns only one message. */
function isRefusal({ status }: ProblemDetails, { state }: Status): boolean {
  return status === 401 || status === 403 || (status === 400 && state === "connecting");
}
