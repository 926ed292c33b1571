/** Installs the SDK as the front page says. In that folder, it runs the examples of the SDK's README, and the front page's client twice. */

import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "@playwright/test";
import { Cluster } from "./cluster.ts";
import { SDK } from "./programs.ts";
import { ICE_AGE } from "./worlds.ts";

const run = promisify(execFile);

const ROOT = join(SDK, "../../..");

/** What the SDK's archive is made from. */
const SOURCES = [
  "LICENSE",
  "crates/model/world/tests/golden/terrain.txt",
  "docs/protocol.md",
  "game-client/package.json",
  "game-client/package-lock.json",
  "game-client/packages",
  "game-client/tsconfig.json",
];

/** The packages are in npm's cache, so it need not wait for the network. */
const NPM = { npm_config_prefer_offline: "true", npm_config_audit: "false" };

/** What each example prints. */
const PRINTS: Readonly<Record<string, RegExp>> = {
  "farm.mjs": /^it is yours\n$/,
  "play.mjs": /^$/,
  "watch.mjs": /30981, 8190 belongs to ellie now\n.*30981 8190 done claimed/s,
  "trade.mjs": /^bought\ntraded\n$/,
  "me.mjs": /^1\d\d acorns, [1-4] fields\n$/,
  "orders.mjs": /^level 1\n([\w-]+ on \w+: 0 of \d+\n){3}sid\n$/,
  "cheer.mjs": /^30982, 8190 has 1 cheers\n(one disk|two disks|decided)\n$/,
  "sla.mjs": /^ellie owns it: rank [12], \w+\n$/,
  "shop.mjs": /^true\nshop unban settled\nshop ban chargeback\nshop grant starter pack\n/,
  "sign.mjs": /^sign at 30982, 8190: { text: 'Keep off the lichen' }\n$/,
  "chat.mjs": /^ellie { text: 'Good morning' }\n$/,
  "history.mjs": /^ellie claimed 30982,8190\n1 ellie 2\ntraded by sid\n$/,
  "account.mjs": /^active\n$/,
  "settle.mjs": /^settled on pine\nno lasting home\n$/,
};

test("every example of the READMEs does what it says", async () => {
  // It installs the package and runs sixteen programs, each with a time limit of its own.
  test.slow();
  const readme = readFileSync(join(SDK, "README.md"), "utf8");
  const examples = [...readme.matchAll(/(?:`(\S+)`:\n\n)?```[jt]s\n(.*?)```/gs)];
  expect(examples.map(([, file]) => file)).toEqual(Object.keys(PRINTS));

  const section = /^## A client$(.*?)^## /ms.exec(readFileSync(join(ROOT, "README.md"), "utf8"))?.[1] ?? "";
  const [install = "", client = "", start = ""] = section.match(/(?<=^```\w+\n).*?(?=^```$)/gms) ?? [];

  const cluster = await Cluster.of(ICE_AGE, "--nodes", "1", "--voters", "1", "--history");
  const home = mkdtempSync(join(tmpdir(), "icefarm-readme-"));
  try {
    const may = /--service shop --may ([\w,]+)/.exec(readme)?.[1] ?? "";
    const env = { ...process.env, ...NPM, ICEFARM_HTTP: cluster.at(1), SHOP_TOKEN: cluster.service("shop", may) };

    // In a copy, because `npm ci` would remove the packages that run this test.
    const clone = join(home, "clone");
    const filter = (path: string) => !["node_modules", "dist"].includes(basename(path));
    for (const path of SOURCES) cpSync(join(ROOT, path), join(clone, path), { recursive: true, filter });
    await run("sh", ["-ec", install], { cwd: clone, env });

    const cwd = join(home, "my-farm");
    const options = { cwd, env: { ...env, FORCE_COLOR: "0" }, timeout: 20_000 };
    const flags = typeof WebSocket === "undefined" ? ["--experimental-websocket"] : [];
    for (const [, file = "", code = ""] of examples) {
      writeFileSync(join(cwd, file), code.replaceAll("http://localhost:8080", cluster.at(1)));
      const { stdout } = await run(process.execPath, [...flags, file], options);
      expect(stdout, file).toMatch(PRINTS[file] ?? "");
    }

    writeFileSync(join(cwd, "client.mjs"), client);
    const runClient = async () => (await run("sh", ["-ec", start], options)).stdout;
    expect(await runClient()).toMatch(/^(owner: \w+\n)*owner: manny\d+\nclaimed\n/);
    expect(await runClient()).toMatch(/^(owner: \w+\n)*rejected\n/);
  } finally {
    rmSync(home, { recursive: true, force: true });
    await cluster.stop();
  }
});
