/** The world for public servers, where land needs a camp. */

import { expect, test } from "@playwright/test";
import { Cluster, ONE_NODE } from "./cluster.ts";
import { Farmer, link } from "./farmer.ts";
import { chooseMiddle, follow, press, sitAs } from "./seat.ts";
import { COMMONS } from "./worlds.ts";

let cluster: Cluster;
test.beforeAll(async () => {
  cluster = await Cluster.of(COMMONS, ...ONE_NODE);
});
test.afterAll(() => cluster.stop());

test("the tutorial founds a camp and explains the limits, in German on a phone", async ({ browser }) => {
  const context = await browser.newContext({ viewport: { width: 390, height: 844 }, hasTouch: true, locale: "de" });
  const page = await context.newPage();
  const panel = page.locator("#panel");
  await page.goto(`${cluster.at(1)}/${link([30_930, 8_150])}`);
  await page.getByLabel("Such dir einen Namen aus").fill("ellie");
  await press(page, "Losspielen");
  await expect(page).toHaveTitle("Eiszeit-Allmende");
  await expect(page.locator("#guide")).toContainText("Jeder Hof beginnt mit einem Lager.");
  await expect(panel).toContainText(/Lager nach diesem kostet 2\.000 Eicheln.*28 Tage.*100 Eicheln bleiben/);
  await press(page, "Hier dein Lager gründen: Kostenlos");
  await expect(page.locator("#guide")).toHaveAttribute("data-step", "plant");
  // Playwright repeats a tap whose target was rebuilt meanwhile, and the panel ignores that as the second half of a double tap.
  await panel.locator('[data-what="lichen"]').click();
  await panel.locator('[data-do="harvest"]').click();
  await expect(page.locator("#notice")).toContainText("Sichere deinen Hof");
  await press(page, "Aufträge");
  await expect(page.getByRole("dialog").getByRole("button", { name: "Zeig mir, wo" })).toHaveCount(3);
  await page.keyboard.press("Escape");
  await press(page, "Mein Land");
  await expect(page.getByRole("dialog")).toContainText("Du hast 1 von 8 Lagern.");
  await context.close();
});

test("what a camp, a reserve or the starting acorns forbid is explained and not offered", async ({ context }) => {
  const [scrat, sid] = [await Farmer.enter(cluster, "scrat"), await Farmer.enter(cluster, "sid")];
  await scrat.does("build", [[31_000, 8_150]], { building: "camp" });
  await scrat.does("claim", [[31_001, 8_150]]);
  await sid.does("build", [[31_010, 8_150]], { building: "camp" });
  await sid.does("claim", [[31_009, 8_150]]);
  await sid.does("offer", [[31_009, 8_150]], { price: 5 });
  const page = await sitAs(context, cluster, 1, scrat, link([31_000, 8_150]));
  const panel = page.locator("#panel");
  for (const [x, says, offered] of [
    [31_000, "A camp can’t be sold or traded.", 0],
    [31_006, "Who should live here?", 1],
    [31_007, "This field is kept for sid’s camp.", 0],
    [31_009, "Earn more by harvesting first.", 0],
    [31_045, "2,000 acorns", 0],
  ] as const) {
    await follow(page, link([x, 8_150]));
    await chooseMiddle(page);
    await expect(panel).toContainText(says);
    const buttons = panel.locator(':is([data-do="claim"], [data-do="buy"], [data-do="offer"]):enabled');
    await expect(buttons, says).toHaveCount(offered);
  }
  expect((await sid.begs("scrat")).status).toBe(201);
  await expect(page.locator("#trades")).toContainText("Earn more by harvesting first.");
  await expect(page.locator("#trades").getByRole("button")).toHaveText(["Decline", "Block"]);
});
