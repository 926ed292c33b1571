/** The player's own rank, the ranking among friends, and a ranking that the world declares. */

import { AxeBuilder } from "@axe-core/playwright";
import { expect, test } from "@playwright/test";
import { Documents, Service } from "../packages/sdk/src/index.ts";
import { Cluster, ONE_NODE } from "./cluster.ts";
import { Farmer } from "./farmer.ts";
import { press, sitAs } from "./seat.ts";
import { ICE_AGE } from "./worlds.ts";

const WOOD_CUTTERS = `
[[collections]]
name = "deeds"
on = "player"
read = "owner"
write = "service"
max_bytes = 256

[[rankings]]
name = "wood-cutters"
collection = "deeds"
member = "wood"
`;
const MARKUP = "<b>sid & co+<b>";

let cluster: Cluster;
test.beforeAll(async () => {
  cluster = await Cluster.of(ICE_AGE + WOOD_CUTTERS, ...ONE_NODE, "--history");
});
test.afterAll(() => cluster.stop());

test("a player outside the top sees the own rank, also among friends, and hears of a payment", async ({ context }) => {
  const operator = { gateways: cluster.http, token: cluster.operator() };
  const { history } = new Service(operator);
  // The feed begins when the history service has started.
  await expect(() => history.events({ sync: true })).toPass();
  const cuts = (name: string, wood: number) => new Documents(operator).write(name, "deeds", { wood });
  const strangers = Array.from({ length: 20 }, (_, nth) => `cutter ${nth + 1}`);
  for (const [nth, name] of [MARKUP, ...strangers].entries()) {
    await cluster.player(name);
    await cuts(name, 100 - nth);
  }
  const scrat = await Farmer.enter(cluster, "scrat");
  await cuts("scrat", 7);
  await history.events({ sync: true });

  const page = await sitAs(context, cluster, 1, scrat, "#30940,8160,32");
  const dialog = page.getByRole("dialog");
  const rows = dialog.getByRole("listitem");
  await press(page, "Neighbours");
  await press(page, "Rankings");
  await expect(dialog).toContainText("Nobody is in this ranking yet.");
  await dialog.getByLabel("Ranked by").selectOption("Wood cutters");
  await expect(dialog).toContainText("Your rank: 22 of 22");
  await expect(rows).toHaveCount(20);
  await press(page, "Friends");
  await expect(dialog).toContainText("You haven’t added any friends yet.");

  // A full list of the longest names takes three requests with long addresses.
  const idle = Array.from({ length: 198 }, (_, nth) => `${"ä".repeat(14)}${1000 + nth}`);
  const documents = new Documents({ gateways: cluster.http, token: scrat.token });
  await documents.write("scrat", "friends", ["cutter 9", ...idle, MARKUP]);
  await press(page, "Today");
  await expect(rows).toHaveText([
    `1${MARKUP}+100No. 1 in the world`,
    "2cutter 9+91No. 10 in the world",
    /^3scrat.*\+7No\. 22 in the world$/,
  ]);
  await expect(dialog).toContainText("Your rank among friends: 3 of 3");
  await page.setViewportSize({ width: 360, height: 640 });
  expect((await new AxeBuilder({ page }).include("#directory").analyze()).violations).toEqual([]);
  expect(await dialog.evaluate(({ scrollWidth, clientWidth }) => scrollWidth - clientWidth)).toBe(0);

  await dialog.getByLabel("Ranked by").selectOption("Land");
  await expect(dialog.getByRole("button", { name: "Today" })).toBeHidden();
  await expect(dialog).toContainText("Neither you nor your friends have a score here.");

  await page.keyboard.press("Escape");
  const payment = await fetch(`${cluster.at(1)}/v1/players/cutter%209/change`, {
    method: "POST",
    headers: {
      authorization: `Bearer ${operator.token}`,
      "content-type": "application/json",
    },
    body: JSON.stringify({ key: "gift", other: { player: "scrat", pay: 5 }, reason: "a gift" }),
  });
  expect(payment.ok, await payment.text()).toBe(true);
  await expect(page.locator("#news")).toContainText("cutter 9 paid you 5 acorns.");
});
