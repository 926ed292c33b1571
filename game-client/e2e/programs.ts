/** Runs programs that use the built SDK, and kills them at a chosen request. */

import { type ChildProcessByStdio, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, cpSync } from "node:fs";
import { createServer, type IncomingMessage, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));
export const SDK = here("../packages/sdk");

/** Builds the SDK into the `node_modules` of `folder`. */
async function installSdk(folder: string): Promise<void> {
  const installed = join(folder, "node_modules", "@icefarm", "sdk");
  const words = ["--project", join(SDK, "tsconfig.build.json"), "--outDir", join(installed, "dist")];
  await promisify(execFile)(here("../node_modules/.bin/tsc"), words);
  copyFileSync(join(SDK, "package.json"), join(installed, "package.json"));
}

/** Copies the examples to `folder`, with the packages that they need. */
export async function installExamples(folder: string): Promise<void> {
  await installSdk(folder);
  cpSync(here("../examples"), folder, { recursive: true });
  cpSync(here("../node_modules/standardwebhooks"), join(folder, "node_modules", "standardwebhooks"), {
    recursive: true,
  });
}

/** Listens on a free port of this machine; returns the address. */
export async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Just before a request reaches the gateway, or after the gateway has answered and before the program hears it. */
export interface Step {
  /** From 1. */
  readonly request: number;
  readonly when: "before" | "after";
}

/** The steps of a program that sends this many requests. */
export function steps(requests: number): Step[] {
  return Array.from({ length: requests * 2 }, (_, nth) => ({
    request: Math.floor(nth / 2) + 1,
    when: nth % 2 === 0 ? "before" : "after",
  }));
}

export interface RunOptions {
  readonly killAt?: Step;
  /** Runs while a request is held back. */
  readonly hold?: (request: number) => Promise<unknown> | undefined;
}

/** Small pages make the quest save in the middle of a player's progress. */
const PAGE_EVENTS = "3";

/** A program whose requests pass through a proxy of its own, unless its `env` names gateways. */
export class Program {
  readonly #child: ChildProcessByStdio<null, Readable, null>;
  readonly #gateway: string;
  readonly #options: RunOptions;
  #requests = 0;
  #verdict: string | undefined;
  /** `killed` at its step, `idle` once it has read the whole feed, or else its exit status. */
  readonly ended: Promise<string>;

  private constructor(child: ChildProcessByStdio<null, Readable, null>, gateway: string, options: RunOptions) {
    this.#child = child;
    this.#gateway = gateway;
    this.#options = options;
    this.ended = once(child, "exit").then(([code, signal]) => this.#verdict ?? `exit ${code ?? signal}`);
  }

  static async start(file: string, env: object, gateway: string, options: RunOptions = {}): Promise<Program> {
    const proxy = createServer();
    const child = spawn(process.execPath, [file], {
      cwd: join(file, ".."),
      env: { ICEFARM_GATEWAYS: await listen(proxy), ...env },
      stdio: ["ignore", "pipe", "inherit"],
      // A test that fails must leave nothing running. A slow test has this long.
      timeout: 180_000,
    });
    const program = new Program(child, gateway, options);
    proxy.on("request", async (request, response) => {
      const answer = await program.#forward(request).catch(() => undefined);
      if (answer) response.writeHead(answer.status).end(answer.body);
      else response.destroy();
    });
    child.on("exit", () => proxy.close().closeAllConnections());
    return program;
  }

  /** The first output. */
  async says(): Promise<string> {
    return String(await Promise.race([once(this.#child.stdout, "data"), this.ended]));
  }

  async kill(verdict = "killed"): Promise<undefined> {
    this.#verdict ??= verdict;
    this.#child.kill("SIGKILL");
    await this.ended;
  }

  async #forward(request: IncomingMessage): Promise<{ status: number; body: string } | undefined> {
    const nth = ++this.#requests;
    const { killAt, hold } = this.#options;
    const when = killAt?.request === nth ? killAt.when : undefined;
    if (when === "before") return this.kill();
    const [url, sent] = [new URL(request.url ?? "", this.#gateway), await text(request)];
    await hold?.(nth);
    const readsFeed = url.pathname === "/v1/events";
    if (readsFeed) {
      // An empty page then means that the program has handled everything.
      for (const [key, value] of Object.entries({ wait_ms: "0", sync: "true", limit: PAGE_EVENTS }))
        url.searchParams.set(key, value);
    }
    const headers = new Headers({ "content-type": "application/json" });
    for (const name of ["authorization", "idempotency-key"]) {
      const value = request.headers[name];
      if (typeof value === "string") headers.set(name, value);
    }
    const response = await fetch(url, { method: request.method ?? "GET", headers, body: sent || null });
    const body = await response.text();
    if (when === "after") return this.kill();
    if (readsFeed && response.ok) {
      const { events, has_more } = JSON.parse(body) as { events: unknown[]; has_more: boolean };
      if (events.length === 0 && !has_more) return this.kill("idle");
    }
    return { status: response.status, body };
  }
}
