/** An example's server behind a relay, which gives the gateways one address while tests kill the server or alter its answers. */

import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { WebSocket } from "ws";
import { ApiError, drawId, Game } from "../packages/sdk/src/index.ts";
import { Cluster } from "./cluster.ts";
import { installExamples, listen, Program, type RunOptions } from "./programs.ts";

/** A folder in `examples`. */
type Example = "fertiliser" | "guilds";

/** The page that describes the examples. */
export const MANUAL = readFileSync(new URL("../../docs/game-logic.md", import.meta.url), "utf8");

const SECRET = `whsec_${randomBytes(32).toString("base64")}`;

/** An HTTP answer; `undefined` breaks the connection. */
export type Reply = { readonly status: number; readonly body: string } | undefined;
/** Answers a gateway's request. `forward` asks the real server. */
export type Meddler = (forward: () => Promise<Reply>) => Reply | Promise<Reply>;

export function json(answer: unknown): Reply {
  return { status: 200, body: JSON.stringify(answer) };
}

/** What an example appends to a world file. */
export function rulesOf(example: Example): string {
  return readFileSync(new URL(`../examples/${example}/rules.toml`, import.meta.url), "utf8");
}

export function kindOf(error: unknown): string {
  if (error instanceof ApiError) return error.kind;
  throw error;
}

/** A cluster with the example's server, and its players. */
export class Studio {
  /** Where the example is installed. */
  readonly folder: string;
  readonly cluster: Cluster;
  /** The `webhook-id` of each request. A conflict adds one, and a repeated call does not. */
  readonly attempts = new Set<unknown>();
  readonly #example: Example;
  readonly #relay: ReturnType<typeof createServer>;
  readonly #token: string;
  readonly #games: Game[] = [];
  readonly #meddlers: Meddler[] = [];
  #server: Program | undefined;
  #address = "";

  private constructor(example: Example, folder: string, cluster: Cluster, relay: ReturnType<typeof createServer>) {
    this.folder = folder;
    this.cluster = cluster;
    this.#example = example;
    this.#relay = relay;
    this.#token = cluster.service(example, "read");

    relay.on("request", async (request, response) => {
      this.attempts.add(request.headers["webhook-id"]);
      const body = await text(request);
      const forward = () => this.#forward(request, body).catch(() => undefined);
      const meddler = this.#meddlers.shift();
      const reply = await (meddler ? meddler(forward) : forward());
      if (reply) response.writeHead(reply.status, { "content-type": "application/json" }).end(reply.body);
      else response.destroy();
    });
  }

  /** Starts the cluster, but not the server yet; `more` are arguments for `icefarm up`. */
  static async open(example: Example, world: string, ...more: readonly string[]): Promise<Studio> {
    const folder = mkdtempSync(join(tmpdir(), `icefarm-${example}-`));
    const relay = createServer();
    await installExamples(folder);
    process.env["ICEFARM_GAME_SECRET"] = SECRET;
    return new Studio(example, folder, await Cluster.of(world, "--game-server", await listen(relay), ...more), relay);
  }

  /** Starts the server anew. */
  async start(options?: RunOptions): Promise<void> {
    await this.kill();
    this.#meddlers.length = 0;

    // Only `options` need the proxy, which slows every read.
    const direct = options ? {} : { ICEFARM_GATEWAYS: this.cluster.at(1) };
    const env = { ICEFARM_TOKEN: this.#token, ICEFARM_GAME_SECRET: SECRET, GAME_PORT: "0", ...direct };
    this.#server = await Program.start(
      join(this.folder, this.#example, "server.mjs"),
      env,
      this.cluster.at(1),
      options,
    );
    this.#address = `http://127.0.0.1:${/"port":(\d+)/.exec(await this.#server.says())?.[1]}`;
  }

  async kill(): Promise<undefined> {
    await this.#server?.kill();
    this.#address = "";
  }

  /** Gives the server the longest time to answer, and lifts the limits on load, so that a large `race` is not cut short. */
  extendLimits(): void {
    const { port } = this.#relay.address() as AddressInfo;
    const limits = "[http]\ncommands_per_s = 5000\nrequests_per_s = 50000\noverload_lag_ms = 0\n";
    const live = `${limits}[game_server]\nurl = "http://127.0.0.1:${port}"\nsecret = "${SECRET}"\ntimeout_ms = 10000\n`;
    for (const nth of this.cluster.http.keys()) this.cluster.configure(nth + 1, live);
  }

  /** Hands the gateways' next request to `meddler`. */
  next(meddler: Meddler): void {
    this.#meddlers.push(meddler);
  }

  /** Resolves once the server has answered the next request, with the function that lets this answer reach the gateway. */
  holdNext(): Promise<() => void> {
    return new Promise((held) => {
      this.next(async (forward) => {
        const reply = await forward();
        await new Promise<void>((release) => held(release));
        return reply;
      });
    });
  }

  /** Runs `call` for all rivals. The server has answered each of them before the first change reaches the cluster. */
  async race<Rival, Outcome>(
    rivals: readonly Rival[],
    call: (rival: Rival, nth: number) => Promise<Outcome>,
  ): Promise<Outcome[]> {
    void Promise.all(rivals.map(() => this.holdNext())).then((held) => {
      for (const release of held) release();
    });
    return Promise.all(rivals.map(call));
  }

  /** What the example's `player.mjs` prints. */
  async runPlayer(): Promise<string> {
    const flags = typeof globalThis.WebSocket === "undefined" ? ["--experimental-websocket"] : [];
    const options = { cwd: this.folder, env: { ICEFARM_GATEWAYS: this.cluster.at(1) }, timeout: 20_000 };
    return (await promisify(execFile)(process.execPath, [...flags, `${this.#example}/player.mjs`], options)).stdout;
  }

  /** A new player's game, at the gateway of this node. */
  async play(name: string, node = 1): Promise<Game> {
    const game = new Game({ gateways: [this.cluster.at(node)], client: drawId(), open: (url) => new WebSocket(url) });
    this.#games.push(game);
    game.start(await this.cluster.player(name));
    await game.welcomed();
    return game;
  }

  async close(): Promise<void> {
    for (const game of this.#games) game.close();
    await this.kill();
    this.#relay.close().closeAllConnections();
    await this.cluster.stop();
    rmSync(this.folder, { recursive: true, force: true });
  }

  async #forward(request: IncomingMessage, body: string): Promise<Reply> {
    if (!this.#address) return undefined;
    const signed = Object.entries(request.headers).filter(([name]) => name.startsWith("webhook-"));
    const response = await fetch(this.#address, { method: "POST", headers: signed as [string, string][], body });
    return { status: response.status, body: await response.text() };
  }
}
