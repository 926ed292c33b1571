/**
 * A lasting connection to the world over sockets that come and go. It says hello, notices when a gateway falls silent, and then continues
 * with another one. It does not interpret the messages that it carries.
 */

import type { CheerCount } from "./cheers.ts";
import { type AnyFrame, type Bytes, decodeMessage, encodeMessage } from "./codec.ts";
import { Emitter } from "./emitter.ts";
import { urlOf } from "./http-client.ts";
import {
  type FromGateway,
  type Hello,
  PROTOCOL,
  type ProblemDetails,
  type Pushed,
  type ToGateway,
  type Welcome,
} from "./messages.ts";
import { Watchdog } from "./watchdog.ts";

/** The state of the connection. */
export type Status =
  | { readonly state: "connecting"; readonly gateway: string }
  | { readonly state: "open"; readonly gateway: string; readonly node: string; readonly region: string }
  /** The connection waits, and then tries again by itself. */
  | { readonly state: "waiting"; readonly retryAtMs: number; readonly reason: string }
  /** The connection does not try again: the token is wrong or revoked, its player is banned, or the gateway speaks another protocol. */
  | { readonly state: "refused"; readonly problem: ProblemDetails }
  /** There is no WebSocket here. */
  | { readonly state: "unsupported" }
  | { readonly state: "closed" };

/** The part of a `WebSocket` that the connection uses: the browser's, or that of the package `ws`. Tests bring their own. */
export interface Socket {
  binaryType: string;
  onopen: ((event: never) => void) | null;
  onmessage: ((event: never) => void) | null;
  onclose: ((event: never) => void) | null;
  onerror: ((event: never) => void) | null;
  send(bytes: Bytes): void;
  close(code?: number): void;
}

/** How to connect. */
export interface ConnectionOptions {
  /** The addresses of gateways, such as `http://127.0.0.1:8080`, which are tried in turn. Gateways add the addresses of others. */
  readonly gateways: readonly string[];
  /**
   * Identifies this instance: 16 to 64 letters, digits, `-` and `_`, chosen at random. Two programs that run at the same time must not have
   * the same one, because one of them would get the answers to the other's commands.
   */
  readonly client: string;
  /** Opens a socket; by default the browser's. */
  readonly open?: (url: string) => Socket;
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

interface Events {
  renewed: Renewal;
  status: Status;
  welcome: Welcome;
  control: FromGateway;
  frames: readonly AnyFrame[];
  pushed: Pushed;
  cheers: readonly CheerCount[];
  /** The round-trip time in milliseconds. */
  latency: number;
}

/** How often the connection checks its deadlines, in milliseconds. */
const CHECK_MS = 250;
/** The shortest and the longest wait between attempts, in milliseconds. */
const FIRST_WAIT_MS = 250;
const LONGEST_WAIT_MS = 5_000;
/** A gateway that has not welcomed the client by then is given up, in milliseconds. */
const OPEN_WITHIN_MS = 5_000;
/** If a connection lasts this long, its end is the first failure again, in milliseconds. */
const LASTING_MS = 5_000;

/** A lasting connection to the world over sockets that come and go. */
export class Connection extends Emitter<Events> {
  readonly #client: string;
  readonly #owner: Owner | undefined;
  readonly #open: ((url: string) => Socket) | undefined;
  readonly #gateways: string[];
  #current = 0;
  #status: Status = { state: "closed" };
  #socket: Socket | undefined;
  #token: string | undefined;
  /** The tokens that `#token` has succeeded. */
  readonly #replaced = new Set<string | undefined>();
  #seen: () => Hello["seen"] = () => [];
  #failures = 0;
  #retry: ReturnType<typeof setTimeout> | undefined;
  #pulse: ReturnType<typeof setInterval> | undefined;
  #watchdog = new Watchdog();
  #openedAt = 0;
  #pings = new Map<number, number>();
  #lastPing = 0;
  /** Counts attempts, because a listener for the status may close the connection, or start it again, while the status is being emitted. */
  #turn = 0;

  constructor({ gateways, client, open }: ConnectionOptions, owner?: Owner) {
    super();
    if (gateways.length === 0) throw new RangeError("a connection needs the address of at least one gateway");
    this.#client = client;
    this.#owner = owner;
    this.#gateways = [...new Set(gateways.map(urlOf))];
    const native = typeof WebSocket === "undefined" ? undefined : (url: string): Socket => new WebSocket(url);
    this.#open = open ?? native;
  }

  /** The state of the connection. */
  get status(): Status {
    return this.#status;
  }

  /** The gateway that is in use, or being tried. */
  get gateway(): string {
    return this.#gateways[this.#current] ?? "";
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
    this.#failures = 0;
    this.#drop();
    this.#connect();
    if (!this.#open) {
      const ways =
        "run Node.js 20 with `--experimental-websocket`, or give `open`, like `(url) => new WebSocket(url)` of `ws`";
      throw new Error(`there is no WebSocket here: ${ways}`);
    }
  }

  /** Sends a message, if the connection is open; returns whether it was. */
  send(message: ToGateway): boolean {
    if (this.#status.state !== "open" || !this.#socket) return false;
    this.#socket.send(encodeMessage(message));
    this.#watchdog.sent();
    return true;
  }

  /** Tries at once if the connection is waiting, because the network may be back. If the connection is open, pings the gateway. */
  nudge(): void {
    if (this.#status.state === "waiting") this.#connect();
    else if (this.#status.state === "open") this.#ping();
  }

  /** Closes the connection. */
  close(): void {
    this.#drop();
    this.#become({ state: "closed" });
  }

  #become(status: Status): void {
    this.#status = status;
    this.emit("status", status);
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
    let socket: Socket;
    try {
      socket = this.#open(`${gateway.replace(/^http/, "ws").replace(/\/$/, "")}/v1/ws`);
    } catch (error) {
      this.#lost(error instanceof Error ? error.message : String(error));
      return;
    }
    this.#socket = socket;
    socket.binaryType = "arraybuffer";
    this.#openedAt = performance.now();
    this.#watchdog = new Watchdog();
    this.#pulse = setInterval(() => this.#check(), CHECK_MS);
    socket.onopen = () => {
      const hello: Hello = { protocol: PROTOCOL, client: this.#client, seen: this.#seen() ?? [] };
      if (this.#token !== undefined) Object.assign(hello, { token: this.#token, renews: true });
      if (this.#owner?.follows) hello.follows = this.#token === undefined ? ["cheers"] : ["me", "cheers", "news"];
      socket.send(encodeMessage({ type: "hello", ...hello }));
    };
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
      if (incoming.frames.some(({ kind }) => kind === "fresh")) this.#watchdog.heardFresh();
      this.emit("frames", incoming.frames);
      if (incoming.cheers) this.emit("cheers", incoming.cheers);
      return;
    }

    const control = incoming.control as FromGateway | Pushed;
    if (control.type === "me" || control.type === "news") {
      this.emit("pushed", control);
      return;
    }

    if (control.type === "welcome") this.#welcomed(control);
    else if (control.type === "pong") this.#ponged(control.id);
    else if (control.type === "renewed") {
      this.#replaced.add(this.#token);
      this.#token = control.token;
      this.emit("renewed", { token: control.token, recoveryCode: control.recovery_code });
    } else if (control.type === "bye" && isRefusal(control.problem, this.#status)) {
      this.#drop();
      this.#become({ state: "refused", problem: control.problem });
      return;
    }
    this.emit("control", control);
  }

  #welcomed(welcome: Welcome): void {
    for (const { http } of welcome.nodes) if (!this.#gateways.includes(http)) this.#gateways.push(http);
    const turn = this.#turn;
    this.#become({ state: "open", gateway: this.gateway, node: welcome.node, region: welcome.region });
    if (turn !== this.#turn) return;
    this.emit("welcome", welcome);
    this.#ping();
  }

  #check(): void {
    if (this.#status.state === "connecting") {
      if (performance.now() - this.#openedAt > OPEN_WITHIN_MS) this.#lost("the gateway does not answer");
      return;
    }

    const verdict = this.#watchdog.check(this.#owner?.isWaiting() ?? false);
    if (verdict === "leave") this.#lost("the gateway has fallen silent");
    else if (verdict === "ping") this.#ping();
  }

  #ping(): void {
    this.#lastPing += 1;
    if (!this.send({ type: "ping", id: this.#lastPing })) return;
    this.#pings.set(this.#lastPing, performance.now());
    this.#watchdog.pinged();
  }

  #ponged(id: number): void {
    const sent = this.#pings.get(id);
    this.#pings.delete(id);
    if (sent !== undefined) this.emit("latency", performance.now() - sent);
  }

  /** Gives up the current gateway and tries the next one, at once if this is the first failure. */
  #lost(reason: string): void {
    // Otherwise, if every gateway ended the connection right after its welcome, the client would try them without a pause.
    const lasted = this.#status.state === "open" && performance.now() - this.#openedAt > LASTING_MS;
    if (lasted) this.#failures = 0;
    this.#drop();
    this.#current = (this.#current + 1) % this.#gateways.length;
    const round = Math.floor(this.#failures / this.#gateways.length);
    const longest = Math.min(LONGEST_WAIT_MS, FIRST_WAIT_MS * 2 ** round);
    // Spread the attempts out: when a node dies, all of its players reconnect at the same time.
    const wait = this.#failures === 0 ? 0 : longest * (0.5 + Math.random() / 2);
    this.#failures += 1;
    this.#retry = setTimeout(() => this.#connect(), wait);
    this.#become({ state: "waiting", retryAtMs: Date.now() + wait, reason });
  }

  #drop(): void {
    this.#turn += 1;
    clearTimeout(this.#retry);
    clearInterval(this.#pulse);
    this.#pings.clear();
    const socket = this.#socket;
    this.#socket = undefined;
    if (!socket) return;
    socket.onopen = null;
    socket.onmessage = null;
    socket.onclose = null;
    socket.close();
  }
}

/** Whether another attempt with the same token and protocol would be pointless. After the welcome, 400 concerns only one message. */
function isRefusal({ status }: ProblemDetails, { state }: Status): boolean {
  return status === 401 || status === 403 || (status === 400 && state === "connecting");
}
