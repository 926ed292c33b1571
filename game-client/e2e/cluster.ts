/** A cluster of real nodes for a test: founded from scratch, then stopped and deleted at the end. */

import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { expect } from "@playwright/test";
import { WebSocket } from "ws";
import { drawId, Game, type messages } from "../packages/sdk/src/index.ts";

export const PROGRAM = process.env["ICEFARM"] ?? fileURLToPath(new URL("../../target/debug/icefarm", import.meta.url));

/** A name for this machine that browsers trust less than its own address. */
export const NAMED = "farm.example";

/** Arguments for the smallest cluster, which starts fastest. */
export const ONE_NODE = ["--nodes", "1", "--voters", "1"];

/** The addresses that the welcome of `gateway` lists. */
export async function gatewaysKnownAt(gateway: string): Promise<readonly string[]> {
  const game = new Game({ gateways: [gateway], client: drawId(), open: (url) => new WebSocket(url) });
  game.start();
  const { nodes } = await game.welcomed();
  game.close();
  return nodes.map(({ http }) => http);
}

export class Cluster {
  readonly #up: ChildProcess;
  readonly #data: string;
  /** The processes that were started again, which `icefarm up` does not stop. */
  readonly #restarted: ChildProcess[] = [];
  /** The addresses of the gateways, n1 first. */
  readonly http: readonly string[];

  private constructor(up: ChildProcess, data: string, http: readonly string[]) {
    this.#up = up;
    this.#data = data;
    this.http = http;
  }

  /** Starts a cluster of three nodes; `more` are arguments for `icefarm up`. */
  static async start(...more: readonly string[]): Promise<Cluster> {
    return Cluster.#run(mkdtempSync(join(tmpdir(), "icefarm-page-")), ["--http", "127.0.0.1:0", ...more]);
  }

  /** Starts a cluster for the world in this text. */
  static async of(world: string, ...more: readonly string[]): Promise<Cluster> {
    const data = mkdtempSync(join(tmpdir(), "icefarm-page-"));
    writeFileSync(join(data, "world.toml"), world);
    return Cluster.#run(data, ["--http", "127.0.0.1:0", "--world", join(data, "world.toml"), ...more]);
  }

  static async #run(data: string, more: readonly string[]): Promise<Cluster> {
    const up = spawn(PROGRAM, ["up", "--data", join(data, "world"), "--shards", "16", ...more], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    const http: string[] = [];
    try {
      for await (const line of createInterface({ input: up.stdout })) {
        const node = /^n\d+\s+\d+\s+\S+\s+(127\.0\.0\.1:\d+)/.exec(line);
        if (node?.[1]) http.push(`http://${node[1]}`);
        if (line === "ready") return new Cluster(up, data, http);
      }
      throw new Error(`${PROGRAM} ended before it was ready`);
    } catch (error) {
      up.kill();
      rmSync(data, { recursive: true, force: true });
      throw error;
    }
  }

  /** The address of the gateway of `n1`, `n2`, ... */
  at(node: number): string {
    const address = this.http[node - 1];
    if (address === undefined) throw new Error(`there is no node n${node}`);
    return address;
  }

  /** The standalone gateways that `--gateways` has started. */
  async gateways(): Promise<readonly messages.Gateway[]> {
    return ((await (await fetch(`${this.at(1)}/v1/cluster/gateways`)).json()) as messages.Gateways).gateways;
  }

  /** Kills a node as a power cut would. */
  kill(node: number): void {
    this.#signal(node, "SIGKILL");
  }

  /** Stops a node in its tracks. */
  pause(node: number): void {
    this.#signal(node, "SIGSTOP");
  }

  /** Lets a paused node go on. */
  goOn(node: number): void {
    this.#signal(node, "SIGCONT");
  }

  /** From now on the node shows the cluster only to operators. */
  close(node: number): void {
    this.configure(node, "[http]\noperators_only = true\n");
  }

  /** Replaces a node's `live.toml` and the `files` that it names, and has the node read them. */
  configure(node: number, live: string, files: Readonly<Record<string, string>> = {}): void {
    for (const [name, content] of Object.entries({ ...files, "live.toml": live })) {
      writeFileSync(join(this.#data, "world", `n${node}`, name), content);
    }
    this.#signal(node, "SIGHUP");
  }

  /** Stops a node, and starts it with its gateway on a free port of `host`; returns the new address once the node is ready. */
  async move(node: number, host: string): Promise<string> {
    const probe = createServer().listen(0, host);
    await once(probe, "listening");
    const address = `${host.includes(":") ? `[${host}]` : host}:${(probe.address() as AddressInfo).port}`;
    await once(probe.close(), "close");
    await this.restart(node, address);
    return `http://${address}`;
  }

  /** Stops a node, starts it with its gateway at `address`, and waits until it is ready. */
  async restart(node: number, address = new URL(this.at(node)).host): Promise<void> {
    const [pid, config] = [this.#pid(node), join(this.#data, "world", `n${node}`, "node.toml")];
    process.kill(pid, "SIGTERM");
    await expect(() => expect(() => process.kill(pid, 0)).toThrow()).toPass({ intervals: [50] });
    writeFileSync(
      config,
      readFileSync(config, "utf8").replace(`http = "${new URL(this.at(node)).host}"`, `http = "${address}"`),
    );
    this.#restarted.push(spawn(PROGRAM, ["node", "--config", config], { stdio: "ignore" }));
    await expect(async () => expect((await fetch(`http://${address}/readyz`)).ok).toBe(true)).toPass({
      intervals: [100],
    });
  }

  /** Kills the history service that `--history` has started, and waits until it is gone. */
  async killHistory(): Promise<void> {
    const pid = Number(readFileSync(join(this.#data, "world", "history", "pid"), "utf8").trim());
    process.kill(pid, "SIGKILL");
    await expect(() => expect(() => process.kill(pid, 0)).toThrow()).toPass({ intervals: [50] });
  }

  /** Starts the history service again. */
  startHistory(): void {
    const words = ["history", "--data", "world/history", "--cluster", "world/client.toml"];
    this.#restarted.push(spawn(PROGRAM, words, { cwd: this.#data, stdio: "ignore" }));
  }

  /** Replaces the history service's `webhooks.toml`. */
  setWebhooks(text: string): void {
    const file = join(this.#data, "world", "history", "webhooks.toml");
    writeFileSync(`${file}.new`, text);
    renameSync(`${file}.new`, file);
  }

  /** The token of a studio's server that may do these verbs. */
  service(name: string, may: string): string {
    return this.#token(["--service", name, "--may", may]);
  }

  /** A token that may read everything. */
  observer(): string {
    return this.#token([]);
  }

  /** A token that may change the cluster. */
  operator(): string {
    return this.#token(["--operator"]);
  }

  #token(kind: readonly string[]): string {
    const profile = join(this.#data, "world", "client.toml");
    return execFileSync(PROGRAM, ["cluster", "token", ...kind, "--cluster", profile], { encoding: "utf8" }).trim();
  }

  #signal(node: number, signal: NodeJS.Signals): void {
    process.kill(this.#pid(node), signal);
  }

  #pid(node: number): number {
    return Number(readFileSync(join(this.#data, "world", `n${node}`, "pid"), "utf8").trim());
  }

  /** The token of a new player. */
  async player(name: string): Promise<string> {
    const response = await fetch(`${this.at(1)}/v1/players`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ name }),
    });
    if (response.status !== 201) throw new Error(`${name} was not let in: ${await response.text()}`);
    return ((await response.json()) as { token: string }).token;
  }

  /** Runs `icefarm admin` with these words, in the folder that holds the cluster's. */
  admin(words: string): void {
    const options = { cwd: this.#data, stdio: "pipe" } as const;
    execFileSync(PROGRAM, ["admin", ...words.split(" "), "--cluster", "world/client.toml"], options);
  }

  /** Runs the command line with these words; it may fail. */
  run(words: string): { readonly status: number | null; readonly stdout: string } {
    const options = { cwd: this.#data, encoding: "utf8" } as const;
    return spawnSync(PROGRAM, [...words.split(" "), "--cluster", "world/client.toml"], options);
  }

  /** Replaces this cluster with one node that is restored from `archive`, at the address of n1. */
  async restore(archive: string): Promise<Cluster> {
    await this.#end();
    renameSync(join(this.#data, "world"), join(this.#data, "old"));
    this.admin(`restore ${archive} --data world --keys old --nodes 1`);
    return Cluster.#run(this.#data, ["--http", new URL(this.at(1)).host]);
  }

  async stop(): Promise<void> {
    await this.#end();
    rmSync(this.#data, { recursive: true, force: true });
  }

  async #end(): Promise<void> {
    const end = async (child: ChildProcess) => {
      const ended = once(child, "exit");
      if (child.kill("SIGTERM")) await ended;
    };
    await Promise.all([this.#up, ...this.#restarted].map(end));
  }
}
