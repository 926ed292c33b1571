/** `@icefarm/sdk/testing`: starts a real world for a game's tests. It needs Node.js, and the program `icefarm`. */

/// <reference types="node" />

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Calls } from "./calls.ts";
import { Documents } from "./documents.ts";
import { Api } from "./http.ts";
import { drawId } from "./random.ts";
import { Service } from "./service.ts";

const PATIENCE_MS = 20_000;
const POLL_MS = 20;
/** A first attempt may lose a race, so a timer counts as failing only after this many. */
const FAILED_ATTEMPTS = 3;

export interface WorldOptions {
  /** The path of the world file. */
  readonly world: string;
  /** The directory of the pictures that it names. */
  readonly pictures?: string | undefined;
  /** 1 by default. */
  readonly nodes?: number | undefined;
  /** The program; by default `$ICEFARM`, or else `icefarm` on the `PATH`. */
  readonly program?: string | undefined;
}

/** A registered player. */
export interface TestPlayer {
  readonly name: string;
  readonly token: string;
  readonly calls: Calls;
}

/** What the game's server needs, as the examples read it from their environment. */
export interface ServerEnvironment {
  readonly ICEFARM_GATEWAYS: string;
  /** A service's token that may `read`. */
  readonly ICEFARM_TOKEN: string;
  readonly ICEFARM_GAME_SECRET: string;
  /** The gateways post to this port of 127.0.0.1. */
  readonly GAME_PORT: string;
}

/** A running world in a temporary directory. */
export interface TestWorld {
  readonly gateways: readonly string[];
  /** The cluster's directory. Its `client.toml` is the profile for the command line. */
  readonly directory: string;
  readonly env: ServerEnvironment;
  readonly api: Api;
  /** These two may read and write everything, grant, charge and take, and show, ban and delete accounts. */
  readonly service: Service;
  readonly documents: Documents;
  player(name: string): Promise<TestPlayer>;
  /** Runs a script with `env`, and waits until it listens. Resolves with a function that kills it. */
  serve(script: string): Promise<() => Promise<void>>;
  /** Makes a timer due, and waits until it has taken effect or was refused. Rejects if its attempts fail. */
  fireTimer(player: string, name: string): Promise<void>;
  /** Ends all processes, and deletes the world. */
  stop(): Promise<void>;
}

/** Founds a world, and resolves once it is ready. */
export async function startWorld(options: WorldOptions): Promise<TestWorld> {
  const { world, pictures, nodes = 1, program = process.env["ICEFARM"] ?? "icefarm" } = options;
  const [port, secret] = [await freePort(), `whsec_${randomBytes(32).toString("base64")}`];
  const directory = mkdtempSync(join(tmpdir(), "icefarm-test-"));

  const words = ["up", "--data", directory, "--world", world, "--nodes", String(nodes), "--shards", "4"];
  words.push("--http", "127.0.0.1:0", "--game-server", `http://127.0.0.1:${port}`);
  if (pictures !== undefined) words.push("--pictures", pictures);
  const up = spawn(program, words, { env: { ...process.env, ICEFARM_GAME_SECRET: secret } });
  const servers = new Set<ChildProcess>();
  const stop = async () => {
    await Promise.all([end(up, "SIGTERM"), ...[...servers].map((server) => end(server, "SIGKILL"))]);
    rmSync(directory, { recursive: true, force: true });
  };

  try {
    const gateways = await gatewaysOf(up, program);
    const issue = async (may: string) => {
      const words = [
        "cluster",
        "token",
        "--service",
        "test",
        "--may",
        may,
        "--cluster",
        join(directory, "client.toml"),
      ];
      return (await promisify(execFile)(program, words)).stdout.trim();
    };
    const [reader, token] = await Promise.all([
      issue("read"),
      issue("read,write,grant,charge,take,show,ban,unban,delete"),
    ]);

    const env = {
      ICEFARM_GATEWAYS: gateways.join(),
      ICEFARM_TOKEN: reader,
      ICEFARM_GAME_SECRET: secret,
      GAME_PORT: `${port}`,
    };
    const [api, service] = [new Api(gateways), new Service({ gateways, token })];
    return {
      gateways,
      directory,
      env,
      api,
      service,
      documents: new Documents({ gateways, token }),
      async player(name) {
        const { token } = await api.enter(name, drawId());
        if (token === undefined) throw new Error(`${name} got no token`);
        return { name, token, calls: new Calls({ gateways, token }) };
      },
      async serve(script) {
        const server = spawn(process.execPath, [script], {
          env: { ...process.env, ...env },
          stdio: ["ignore", "ignore", "inherit"],
        });
        servers.add(server);
        await until(`${script} does not listen on GAME_PORT`, () => {
          if (server.exitCode !== null) throw new Error(`${script} has ended with the status ${server.exitCode}`);
          return isListening(port);
        });
        return () => end(server, "SIGKILL");
      },
      fireTimer: (player, name) => fire(service, player, name),
      stop,
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function fire(service: Service, player: string, name: string): Promise<void> {
  const find = async () => (await service.timers(player)).find((timer) => timer.name === name);
  const attemptsBefore = (await find())?.attempts ?? 0;
  await service.fireTimer(player, name);

  // The world runs on this machine's clock, so a later time means that the handler has set the timer again.
  const firedMs = Date.now();
  await until(`the timer ${name} of ${player} has not taken effect`, async () => {
    const timer = await find();
    if (timer === undefined || timer.at_ms > firedMs) return true;
    if (timer.attempts < attemptsBefore + FAILED_ATTEMPTS) return false;
    throw new Error(
      `the timer ${name} of ${player} fails: ${timer.rejected ?? "the game's server gives no valid answer"}`,
    );
  });
}

/** Reads the table of nodes that `icefarm up` prints before `ready`. */
function gatewaysOf(up: ChildProcess, program: string): Promise<string[]> {
  return new Promise((ready, fail) => {
    const gateways: string[] = [];
    let errors = "";
    up.stderr?.on("data", (chunk) => {
      errors = (errors + chunk).slice(-4_096);
    });
    up.once("error", (error) => fail(new Error(`cannot run ${program}: set ICEFARM to its path`, { cause: error })));
    up.once("close", () => fail(new Error(`${program} has ended before it was ready: ${errors}`)));

    if (!up.stdout) return;
    createInterface({ input: up.stdout }).on("line", (line) => {
      const address = /^n\d+\s+\d+\s+\S+\s+(127\.0\.0\.1:\d+)/.exec(line)?.[1];
      if (address) gateways.push(`http://${address}`);
      if (line === "ready") ready([...gateways]);
    });
  });
}

async function until(failure: string, holds: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + PATIENCE_MS;
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error(failure);
    await sleep(POLL_MS);
  }
}

async function end(child: ChildProcess, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
  if (child.pid !== undefined && child.kill(signal)) await once(child, "exit");
}

async function freePort(): Promise<number> {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const { port } = probe.address() as AddressInfo;
  await once(probe.close(), "close");
  return port;
}

function isListening(port: number): Promise<boolean> {
  const socket = connect(port, "127.0.0.1");
  const answered = once(socket, "connect").then(
    () => true,
    () => false,
  );
  return answered.finally(() => socket.destroy());
}
