/** The pages behind one address whose gateways have two versions. A real proxy is needed, because `page.route` turns the cache off. */

import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { pipeline } from "node:stream";
import { test as base, expect, type Page } from "@playwright/test";
import { Cluster, ONE_NODE } from "./cluster.ts";
import { EXTENDED, press } from "./seat.ts";

type Version = "old" | "new";

interface Balancer {
  readonly address: string;
  /** The version of the gateway that gets a request for a page or a file. */
  choose: (path: string) => Version | "down";
}

let cluster: Cluster;

/** Both versions are the one real gateway, each with its own names for the files. */
async function forward({ url = "", headers }: IncomingMessage, response: ServerResponse, balancer: Balancer) {
  const version = url.startsWith("/v1/") ? "new" : balancer.choose(url);
  if (version === "down") return response.writeHead(502).end();

  const { authorization } = headers;
  const answer = await fetch(cluster.at(1) + url.replace(`.${version}.`, "."), {
    headers: authorization ? { authorization } : {},
  });
  for (const name of ["content-type", "cache-control", "content-security-policy"]) {
    response.setHeader(name, answer.headers.get(name) ?? "");
  }
  const body = (await answer.text()).replace(/(-[\w-]{8})\.(js|css)\b/g, `$1.${version}.$2`);
  return response.writeHead(answer.status).end(body);
}

const test = base.extend<{ balancer: Balancer }>({
  balancer: async ({ page }, use) => {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const balancer: Balancer = {
      address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      choose: () => "old",
    };

    server.on("request", (request, response) => forward(request, response, balancer).catch(() => response.destroy()));
    server.on("upgrade", ({ url, headers }, socket) => {
      const gateway = connect(Number(new URL(cluster.at(1)).port), "127.0.0.1");
      const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
      gateway.write(`GET ${url} HTTP/1.1\r\n${lines.join("")}\r\n`);
      pipeline(socket, gateway, socket, () => {});
    });

    await use(balancer);
    await page.close();
    server.close().closeAllConnections();
  },
});

let player: string;
test.beforeAll(async () => {
  cluster = await Cluster.start(...ONE_NODE);
  player = JSON.stringify({ name: "sid", token: await cluster.player("sid") });
});
test.afterAll(() => cluster.stop());

async function open(page: Page, { address }: Balancer): Promise<void> {
  await page.addInitScript((kept) => localStorage.setItem("icefarm.player", kept), player);
  await page.goto(`${address}/#30950,8190,40`, { waitUntil: "commit" });
}

/** The upgrade ends just before the first request for this file. */
function upgradedAt(file: RegExp): Balancer["choose"] {
  let version: Version = "old";
  return (path) => {
    if (file.test(path)) version = "new";
    return version;
  };
}

async function runs(page: Page, version: Version): Promise<void> {
  await expect(page.locator(`script[src$=".${version}.js"]`)).toBeAttached({ timeout: 30_000 });
  await expect(page.locator("#badge")).toHaveAttribute("data-state", "live");
}

for (const [name, file, details] of [
  ["script", /assets/, {}],
  ["dialogs", /dialogs/, {}],
  ["worker", /ground-worker/, EXTENDED],
] as const) {
  test(`a page whose ${name} an upgrade has removed loads the new version`, details, async ({ page, balancer }) => {
    balancer.choose = upgradedAt(file);
    await open(page, balancer);

    await runs(page, "new");
    await press(page, "Neighbours");
    await expect(page.locator("#directory")).toBeVisible();
    expect(page.url()).toContain("#30950,8190");
  });
}

test("a page starts while two versions take turns", async ({ page, balancer }) => {
  let requests = 0;
  balancer.choose = () => (requests++ % 2 === 0 ? "old" : "new");
  await open(page, balancer);

  await expect(page.locator("#badge")).toHaveAttribute("data-state", "live", { timeout: 30_000 });
});

test("a page is not reloaded while its gateway is down, or a dialog is open", EXTENDED, async ({ page, balancer }) => {
  const retried = () => page.waitForResponse(/artwork.*retry/);
  let afterwards: Version | "down" = "down";
  let hasFailed = false;
  balancer.choose = (path) => {
    hasFailed ||= path.includes("artwork");
    return hasFailed && !/dialogs|worker/.test(path) ? afterwards : "old";
  };
  await Promise.all([retried(), open(page, balancer)]);
  await press(page, "Help");
  await expect(page.getByRole("dialog")).toBeVisible();

  afterwards = "new";
  await retried();
  await retried();
  await runs(page, "old");

  await page.keyboard.press("Escape");
  await runs(page, "new");
});

test("an operator who signs in after an upgrade gets the new console", async ({ page, balancer }) => {
  await page.goto(`${balancer.address}/console`);
  await press(page, "Sign in");
  balancer.choose = () => "new";

  await page.getByLabel("Token").fill(cluster.operator());
  await press(page, "Sign in");
  await expect(page.getByLabel("Player’s name")).toBeVisible();
});
