/** The fertiliser's server behind a relay, which gives the gateways one address while tests kill the server or alter its answers. */

import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { WebSocket } from "ws";
import { drawId, Game } from "../packages/sdk/src/index.ts";
import { Cluster } from "./cluster.ts";
import { installExamples, listen, Program, type RunOptions } from "./programs.ts";

/** What the example appends to a world file. */
export const RULES = readFileSync(new URL("../examples/fertiliser/rules.toml", import.meta.url), "utf8");

const SECRET = `whsec_${randomBytes(32).toString("base64")}`;

/** An HTTP answer; `undefined` breaks the connection. */
export type Reply = { readonly status: number; readonly body: string } | undefined;
/** Answers a gateway's request. `forward` asks the real server. */
export type Meddler = (forward: () => Promise<Reply>) => Reply | Promise<Reply>;

export function json(answer: unknown): Reply {
  return { status: 200, body: JSON.stringify(answer) };
}

/** A cluster with the example's server, and its players. */
export class Studio {
  /** Where the example is installed. */
  readonly folder: string;
  readonly cluster: Cluster;
  readonly #relay: ReturnType<typeof createServer>;
  readonly #token: string;
  readonly #games: Game[] = [];
  readonly #meddlers: Meddler[] = [];
  #server: Program | undefined;
  #address = "";

  private constructor(folder: string, cluster: Cluster, relay: ReturnType<typeof createServer>) {
    this.folder = folder;
    this.cluster = cluster;
    this.#relay = relay;
    this.#token = cluster.service("fertiliser", "read");

    relay.on("request", async (request, response) => {
      const body = await text(request);
      const forward = () => this.#forward(request, body).catch(() => undefined);
      const meddler = this.#meddlers.shift();
      const reply = await (meddler ? meddler(forward) : forward());
      if (reply) response.writeHead(reply.status, { "content-type": "application/json" }).end(reply.body);
      else response.destroy();
    });
  }

  /** Starts the cluster, but not the server yet; `more` are arguments for `icefarm up`. */
  static async open(world: string, ...more: readonly string[]): Promise<Studio> {
    const [folder, relay] = [mkdtempSync(join(tmpdir(), "icefarm-fertiliser-")), createServer()];
    await installExamples(folder);
    process.env["ICEFARM_GAME_SECRET"] = SECRET;
    return new Studio(folder, await Cluster.of(world, "--game-server", await listen(relay), ...more), relay);
  }

  /** Starts the server anew. */
  async start(options?: RunOptions): Promise<void> {
    await this.kill();
    this.#meddlers.length = 0;

    const env = { ICEFARM_TOKEN: this.#token, ICEFARM_GAME_SECRET: SECRET, GAME_PORT: "0" };
    this.#server = await Program.start(join(this.folder, "fertiliser/server.mjs"), env, this.cluster.at(1), options);
    this.#address = `http://127.0.0.1:${/"port":(\d+)/.exec(await this.#server.says())?.[1]}`;
  }

  async kill(): Promise<undefined> {
    await this.#server?.kill();
    this.#address = "";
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
