/** The cards around the map say all that a decision needs, stay current, and leave room for the map. */

import { type BrowserContext, expect, test } from "@playwright/test";
import { Cluster, ONE_NODE } from "./cluster.ts";
import { Farmer, link, patch, type Spot } from "./farmer.ts";
import { chooseMiddle, drag, EXTENDED, fact, painted, press, shareOfMap, sitAs, skewableTime } from "./seat.ts";
import { MARS } from "./worlds.ts";

let cluster: Cluster;
test.beforeAll(async () => {
  cluster = await Cluster.of(MARS, ...ONE_NODE);
});
test.afterAll(() => cluster.stop());

const PHONE = { viewport: { width: 390, height: 664 } };
/** Rows of snow in one chunk. */
const snow = (row: number, column = 0): Spot => [31_008 + column, 8_140 + 3 * row];

async function settle(context: BrowserContext, name: string, spots: readonly Spot[], crop?: string) {
  const farmer = await Farmer.enter(cluster, name);
  await farmer.does("claim", spots);
  if (crop) await farmer.does("plant", spots, { crop });
  return { farmer, page: await sitAs(context, cluster, 1, farmer, link(spots[0] ?? snow(0))) };
}

test("an offer tells what is on its fields, also out of view, and the map marks them", async ({ context }) => {
  const { farmer, page } = await settle(context, "scrat", [snow(0)], "ice-lily");
  await farmer.does("build", [snow(0)], { building: "fence" });
  const [sid, far] = [await Farmer.enter(cluster, "sid"), [30_730, 8_135] as const];
  await sid.does("claim", [far], { character: "sloth" });
  await sid.does("plant", [far], { crop: "lichen" });
  await chooseMiddle(page);
  await expect(fact(page, "Growing")).toContainText("worth 1,125 credits");
  await page.keyboard.press("Escape");
  const unmarked = await painted(page, 26);

  const offer = { with: "scrat", give: { fields: [far], acorns: 0 }, want: { fields: [snow(0)], acorns: 0 } };
  expect((await sid.ask("trades", offer)).status).toBe(201);
  const trades = page.locator("#trades");
  await expect(trades.locator(".gives")).toContainText(
    /31008, 8140.*dust, mammoth, ice lily worth 1,125 credits, fence/,
  );
  await expect(trades.locator(".gets")).toContainText(/30730, 8135.*sloth, lichen worth 2 credits/);
  await expect.poll(() => painted(page, 26)).not.toBe(unmarked);
});

test("after Harvest all, half of a phone's screen is map, with one notice", EXTENDED, async ({ browser }) => {
  const context = await browser.newContext(PHONE);
  const { page } = await settle(context, "manny", patch(snow(1), 3), "lichen");
  const harvestAll = page.locator("#purse").getByRole("button", { name: "Harvest all (3)" });
  await expect(harvestAll).toBeVisible();
  await drag(page, 2, 40);
  await expect(page.locator("#several")).toBeVisible();
  await harvestAll.click();
  await expect(page.locator("#notice")).toContainText("Sow the same again");
  expect(await shareOfMap(page)).toBeGreaterThanOrEqual(0.5);
  await expect(page.locator("#toasts p:visible")).toHaveCount(1);

  // The level-up comes from a dialog, and must not stay behind it.
  await press(page, "Orders (1)");
  await page.getByRole("dialog").locator("li", { hasText: "on dust" }).getByRole("button", { name: "Deliver" }).click();
  await expect(page.locator("#notice")).toContainText(/You’ve reached level 2!.*windbreak/i);
  await expect(page.getByRole("dialog")).toBeHidden();
  await press(page, "Got it");
  await press(page, "Sow again");
  await press(page, "Not now");
  await expect(page.locator("#several")).toBeVisible();
  await expect(page.locator("#toasts p")).toHaveCount(0);
  expect(await shareOfMap(page)).toBeGreaterThanOrEqual(0.5);
  await context.close();
});

test("a message is shown in front of an open dialog", async ({ context }) => {
  const { page } = await settle(context, "diego", [snow(2)]);
  await press(page, "Help");
  await expect(page.getByRole("dialog")).toBeVisible();
  await (await Farmer.enter(cluster, "zeke")).begs("diego");
  await expect(page.getByRole("dialog").getByText("zeke offers you a trade.")).toBeInViewport({ ratio: 1 });
  await press(page, "Close");
  await expect(page.locator("#news #toasts")).toBeAttached();
});

test("several fields have the choices of one", async ({ context }) => {
  const farmer = await Farmer.enter(cluster, "ellie");
  const page = await sitAs(context, cluster, 1, farmer, link(snow(3)));
  const several = page.locator("#several");
  const all = () => Promise.all(patch(snow(3), 2, 2).map((spot) => farmer.sees(spot)));
  const become = (field: object) => expect.poll(all).toMatchObject([field, field, field, field]);
  await expect(page.locator("#purse")).toContainText("100 credits");
  await drag(page, 1, 40);
  await several.getByTitle("sloth").click();
  // A beginner's first claim leaves room in the chunk.
  await press(page, "Claim 3");
  await press(page, "Claim 1");
  await become({ character: "sloth" });

  await several.getByText("Build", { exact: true }).click();
  await expect(several.getByRole("button", { name: /^Build windbreak.*Needs level 2$/ })).toBeDisabled();
  await several.getByRole("button", { name: /^Build fence on 4: 40 credits/ }).click();
  await become({ structures: ["fence"] });
  await expect(several.getByRole("button", { name: /^Build igloo on 4: 100 credits/ })).toBeDisabled();

  await several.getByRole("button", { name: /^Plant ice lily on 4/ }).click();
  await several.getByText("Change the crop").click();
  await press(page, "Uproot 4");
  await press(page, "Pull them out");
  await become({ crop: null });

  await several.getByText("Sell or give up").click();
  await several.getByLabel("Price in credits").fill("7");
  await press(page, "Offer 4 for sale, each at this price");
  await become({ price: 7 });
  await press(page, "Don’t sell 4");
  await become({ price: null });
  await press(page, "Give up 4");
  await press(page, "Give them up");
  await become({ owner: null });
});

test("what is said about the chosen field stays current", async ({ context }) => {
  const skew = await skewableTime(context);
  const page = await sitAs(context, cluster, 1, await Farmer.enter(cluster, "crash"), link(snow(4)));
  const spoken = page.locator("#cursor");
  await chooseMiddle(page);
  await expect(spoken).toHaveText("31008, 8152: dust, free");
  await press(page, "Claim this field");
  await expect(spoken).toHaveText("31008, 8152: dust, you, mammoth");
  await page.getByRole("button", { name: /^Plant frost berry/ }).click();
  await expect(spoken).toContainText("frost berry");
  await expect(page.locator("#toasts")).toContainText("is planted");

  const tend = page.getByRole("button", { name: "Tend it" });
  await expect(tend).toContainText("Ripe 3 min sooner");
  await skew(page, 7 * 60_000);
  await expect(tend).toContainText(/Ripe 5\d sec sooner/);
  await page.keyboard.press("Escape");
  await expect(spoken).toBeEmpty();
});

test("no German text is cut off on a narrow phone", async ({ browser }) => {
  const context = await browser.newContext({ viewport: { width: 360, height: 640 }, locale: "de" });
  const { page } = await settle(context, "eddie", patch(snow(5), 2), "lichen");
  await expect(page.locator("#purse").getByRole("button", { name: "Alles ernten (2)" })).toBeVisible();
  await chooseMiddle(page);
  const cutOff = () =>
    page.evaluate(() =>
      [...document.querySelectorAll<HTMLElement>("footer, #badge, .card, button")]
        .filter((it) => it.offsetParent !== null && it.scrollWidth > it.clientWidth + 1)
        .map((it) => it.textContent),
    );
  expect(await cutOff()).toEqual([]);
  for (const says of ["Verbinde neu …", "Nicht aktuell"]) {
    await page.locator("#badge").evaluate((badge, words) => badge.replaceChildren(words), says);
    expect(await cutOff()).toEqual([]);
  }
  await context.close();
});
