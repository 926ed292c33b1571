/** Gateways die, stop and turn newcomers away, and the console lists them. */

import { encode } from "@msgpack/msgpack";
import { expect, type Page, test } from "@playwright/test";
import { Cluster, gatewaysKnownAt, ONE_NODE } from "./cluster.ts";
import { EXTENDED, press, register, sit, stored } from "./seat.ts";

const PLACE = "#30950,8190,40";

/** Waits until the page has received the file whose name begins with `name`. */
async function received(page: Page, name: string): Promise<void> {
  const files = () =>
    (performance.getEntriesByType("resource") as PerformanceResourceTiming[])
      .filter((file) => file.responseStatus === 200)
      .map((file) => file.name)
      .join();
  await expect.poll(() => page.evaluate(files)).toContain(`/assets/${name}`);
}

async function opensNeighbours(page: Page): Promise<void> {
  await press(page, "Neighbours");
  await expect(page.locator("#directory")).toBeVisible();
  await expect(page.locator("#directory header")).toHaveCSS("display", "flex");
}

test("the dialogs open after the page's gateway was killed", EXTENDED, async ({ context }) => {
  const cluster = await Cluster.start();
  try {
    const page = await sit(context, cluster, 3, "sid", PLACE);
    await received(page, "dialogs");
    cluster.kill(3);
    await expect(page.locator("#badge")).toHaveAttribute("title", /^n[12] /);

    await opensNeighbours(page);
    await page.keyboard.press("Escape");
    await press(page, "Account");
    const [file] = await Promise.all([
      page.waitForEvent("download"),
      page.getByRole("button", { name: /^Download/ }).click(),
    ]);
    expect(file.suggestedFilename()).toBe("icefarm-sid.json");
  } finally {
    await cluster.stop();
  }
});

test.describe("with one node", () => {
  let cluster: Cluster;
  test.beforeAll(async () => {
    cluster = await Cluster.start(...ONE_NODE);
  });
  test.afterAll(() => cluster.stop());

  test("files that fail to load are requested again", async ({ context }) => {
    const files = ["ground-worker", "artwork", "dialogs"];
    const failed = new Set<string>();
    await context.route("**/assets/*", (route) => {
      const file = files.find((name) => route.request().url().includes(name));
      if (file === undefined || failed.has(file)) return route.fallback();
      failed.add(file);
      return route.abort();
    });
    const page = await sit(context, cluster, 1, "manny", PLACE);

    for (const file of files) await received(page, file);
    expect(failed).toEqual(new Set(files));
    await opensNeighbours(page);
  });

  test("a newcomer who is turned away is told so, and gets in without another click", async ({ page }) => {
    const problem = {
      type: "urn:icefarm:problem:unavailable",
      title: "",
      status: 503,
      reason: "overloaded",
      applied: "no",
      retry_after_ms: 200,
    };
    const sheds = { sockets: true, registrations: true };
    await page.routeWebSocket(/\/v1\/ws\b/, (socket) => {
      if (!sheds.sockets) return void socket.connectToServer();
      socket.onMessage(() => {
        socket.send(Buffer.from(encode({ type: "bye", problem, nodes: [] })));
        void socket.close({ code: 1013 });
      });
    });
    await page.route("**/v1/players", (route) =>
      sheds.registrations ? route.fulfill({ status: 503, json: problem }) : route.fallback(),
    );

    await page.goto(`${cluster.at(1)}/${PLACE}`);
    await expect(page.locator("#banner")).toContainText("very busy");
    sheds.sockets = false;
    await page.getByLabel("Choose a name").fill("scrat");
    await expect(page.locator("#banner")).toBeHidden();

    await press(page, "Start playing");
    await expect(page.getByRole("dialog").getByRole("alert")).toContainText("very busy");
    sheds.registrations = false;
    await expect(page.locator("#purse")).toContainText("scrat");
  });

  test("the console reports a failed list of gateways, but not an older server's 404", async ({ page }) => {
    let status = 503;
    await page.route("**/v1/cluster/gateways", (route) => route.fulfill({ status, json: { title: "No list" } }));
    await page.goto(`${cluster.at(1)}/console`);
    await expect(page.locator("#gateways")).toContainText("No list");

    status = 404;
    await expect(page.locator("#gateways")).toBeHidden();
    await expect(page.locator("#state")).toContainText("1 of 1 nodes up");
  });
});

test("the console lists standalone gateways, and a page plays on through SIGTERM of its own", async ({ page }) => {
  const cluster = await Cluster.start(...ONE_NODE, "--gateways", "2");
  try {
    await expect.poll(() => cluster.gateways()).toHaveLength(2);
    const [own, other] = await cluster.gateways();
    if (!own || !other) throw new Error("a gateway has gone");

    await page.goto(`${cluster.at(1)}/console`);
    for (const { name, http, region, pid } of [own, other]) {
      const cells = page.locator("#gateways tr", { hasText: name }).locator("td");
      await expect(cells).toHaveText([http, region, String(pid), "0", "serving"]);
    }

    await expect.poll(() => gatewaysKnownAt(`http://${own.http}`)).toContain(`http://${other.http}`);
    await page.goto(`http://${own.http}/${PLACE}`);
    await register(page, "diego");
    await expect(page.locator("#badge")).toHaveAttribute("title", new RegExp(`^${own.name} `));
    await expect(page.locator("#guide")).toHaveAttribute("data-step", "claim");

    process.kill(own.pid, "SIGTERM");
    await press(page, "Claim this field");
    await expect(page.locator("#badge")).toHaveAttribute("title", new RegExp(`^${other.name} `), { timeout: 15_000 });
    await expect(page.locator("#purse")).toContainText("1 field");
    await page.locator('#panel [data-what="lichen"]').click();
    await expect(page.locator("#toasts p.good").last()).toContainText("is planted");
    await expect(page.locator("#toasts p.bad")).toHaveCount(0);
  } finally {
    await cluster.stop();
  }
});

test("neighbours who enter at different gateways end up at the same one, and return to it directly", async ({
  context,
}) => {
  const cluster = await Cluster.start(...ONE_NODE, "--gateways", "2");
  try {
    await expect.poll(() => cluster.gateways()).toHaveLength(2);
    const gateways = await cluster.gateways();
    // Each lists the node, and the other.
    for (const { http } of gateways) await expect.poll(() => gatewaysKnownAt(`http://${http}`)).toHaveLength(2);

    // The pages have different origins, so they share no storage.
    const pages: Page[] = [];
    for (const [nth, { http }] of gateways.entries()) {
      const page = await context.newPage();
      await page.goto(`http://${http}/#${30850 + nth * 20},8100,40`);
      await register(page, `possum${nth}`);
      await expect(page.locator("#guide")).toHaveAttribute("data-step", "claim");
      await press(page, "Claim this field");
      await expect(page.locator("#purse")).toContainText("1 field");
      await expect.poll(() => stored(page)).toContain("icefarm.route");
      pages.push(page);
    }

    const gatewayOf = async (page: Page) => (await page.locator("#badge").getAttribute("title"))?.split(" ")[0];
    const inUse = async () => [...new Set(await Promise.all(pages.map(gatewayOf)))];
    await expect.poll(inUse).toHaveLength(1);
    const [name] = await inUse();
    const shared = gateways.find((gateway) => gateway.name === name);

    for (const page of pages) {
      await expect(page.locator("#toasts p.bad")).toHaveCount(0);
      // The page that has stayed may still be opening its second socket, which must not count.
      const address = page.url();
      await page.close();

      const again = await context.newPage();
      const sockets: string[] = [];
      again.on("websocket", (socket) => sockets.push(socket.url()));
      await again.goto(address);
      await expect(again.locator("#purse")).toContainText("1 field");
      expect(sockets).toEqual([`ws://${shared?.http}/v1/ws?area=120.31`]);
    }
  } finally {
    await cluster.stop();
  }
});
