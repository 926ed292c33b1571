/** Runs the examples of the SDK's README and of the front page against a cluster, in order, in one folder, with the built package. */

import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "@playwright/test";
import { Cluster } from "./cluster.ts";
import { installSdk, SDK } from "./programs.ts";
import { ICE_AGE } from "./worlds.ts";

const run = promisify(execFile);

/** The file of the one example that names none. */
const FRONT_PAGE = "front-page.mjs";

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
  "history.mjs": /^ellie claimed 30982,8190\n1 ellie 2\ntraded by sid\n$/,
  "account.mjs": /^active\n$/,
  "settle.mjs": /^settled on pine\nno lasting home\n$/,
  [FRONT_PAGE]: /^(owner: \w+\n)*owner: manny\nclaimed\n/,
};

test("every example of the READMEs does what it says", async () => {
  // It installs the package and runs fourteen programs, each with a time limit of its own.
  test.slow();
  const readme = readFileSync(join(SDK, "README.md"), "utf8");
  const frontPage = readFileSync(join(SDK, "../../../README.md"), "utf8");
  const examples = [...(readme + frontPage).matchAll(/(?:`(\S+)`:\n\n)?```[jt]s\n(.*?)```/gs)];
  expect(examples.map(([, file = FRONT_PAGE]) => file)).toEqual(Object.keys(PRINTS));

  const cluster = await Cluster.of(ICE_AGE, "--nodes", "1", "--voters", "1", "--history");
  const cwd = mkdtempSync(join(tmpdir(), "icefarm-readme-"));
  try {
    await installSdk(cwd);
    const may = /--service shop --may ([\w,]+)/.exec(readme)?.[1] ?? "";
    const env = { ...process.env, FORCE_COLOR: "0", SHOP_TOKEN: cluster.service("shop", may) };
    const flags = typeof WebSocket === "undefined" ? ["--experimental-websocket"] : [];
    for (const [, file = FRONT_PAGE, code = ""] of examples) {
      writeFileSync(join(cwd, file), code.replaceAll("http://localhost:8080", cluster.at(1)));
      const { stdout } = await run(process.execPath, [...flags, file], { cwd, env, timeout: 20_000 });
      expect(stdout, file).toMatch(PRINTS[file] ?? "");
    }
  } finally {
    rmSync(cwd, { recursive: true, force: true });
    await cluster.stop();
  }
});
