/** Runs every example of the SDK's README against a cluster, as a reader would: in order, in one folder, with the built package. */

import { execFile } from "node:child_process";
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "@playwright/test";
import { Cluster } from "./cluster.ts";

const run = promisify(execFile);
const SDK = fileURLToPath(new URL("../packages/sdk", import.meta.url));
const TSC = fileURLToPath(new URL("../node_modules/.bin/tsc", import.meta.url));

/** What each example prints. */
const PRINTS: Readonly<Record<string, RegExp>> = {
  "farm.mjs": /^it is yours\n$/,
  "play.mjs": /^$/,
  "watch.mjs": /30981, 8190 belongs to ellie now\n.*30981 8190 done claimed/s,
  "trade.mjs": /^bought\ntraded\n$/,
  "cheer.mjs": /^30982, 8190 has 1 cheers\n(one disk|two disks|decided)\n$/,
  "sla.mjs": /^ellie owns it: rank [12], \w+\n$/,
  "shop.mjs": /^true\nshop unban settled\nshop ban chargeback\nshop grant starter pack\n/,
  "account.mjs": /^active\n$/,
};

test("every example of the SDK's README does what it says", async () => {
  const readme = readFileSync(join(SDK, "README.md"), "utf8");
  const examples = [...readme.matchAll(/(?:`(\S+)`:\n\n)?```[jt]s\n(.*?)```/gs)];
  expect(examples.map(([, file]) => file)).toEqual(Object.keys(PRINTS));

  const cluster = await Cluster.start("--nodes", "1", "--voters", "1");
  const cwd = mkdtempSync(join(tmpdir(), "icefarm-readme-"));
  try {
    const installed = join(cwd, "node_modules", "@icefarm", "sdk");
    await run(TSC, ["--project", join(SDK, "tsconfig.build.json"), "--outDir", join(installed, "dist")]);
    copyFileSync(join(SDK, "package.json"), join(installed, "package.json"));
    const may = /--service shop --may ([\w,]+)/.exec(readme)?.[1] ?? "";
    const env = { ...process.env, FORCE_COLOR: "0", SHOP_TOKEN: cluster.service("shop", may) };
    const flags = typeof WebSocket === "undefined" ? ["--experimental-websocket"] : [];
    for (const [, file = "", code = ""] of examples) {
      writeFileSync(join(cwd, file), code.replaceAll("http://localhost:8080", cluster.at(1)));
      const { stdout } = await run(process.execPath, [...flags, file], { cwd, env, timeout: 20_000 });
      expect(stdout, file).toMatch(PRINTS[file] ?? "");
    }
  } finally {
    rmSync(cwd, { recursive: true, force: true });
    await cluster.stop();
  }
});
