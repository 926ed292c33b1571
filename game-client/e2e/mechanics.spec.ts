/** What the rule book adds to farming, in a world with a theme of its own. */

import { type BrowserContext, expect, type Page, test } from "@playwright/test";
import { Cluster, ONE_NODE } from "./cluster.ts";
import { Farmer, link, patch, type Spot } from "./farmer.ts";
import { chooseMiddle, fact, follow, press, sitAs } from "./seat.ts";
import { MARS } from "./worlds.ts";

let cluster: Cluster;
test.beforeAll(async () => {
  cluster = await Cluster.of(MARS, ...ONE_NODE);
});
test.afterAll(() => cluster.stop());

/** Rows of snow in one chunk, too far apart for any building's effects. */
const snow = (row: number, column = 0): Spot => [31_008 + column, 8_140 + 3 * row];
const toasts = (page: Page) => page.locator("#toasts");
const action = (page: Page, name: RegExp) => page.locator("#panel").getByRole("button", { name });

/** A player who owns these fields, and a page on which the first of them is chosen. */
async function settle(context: BrowserContext, name: string, first: Spot, count = 1) {
  const farmer = await Farmer.enter(cluster, name);
  await farmer.does("claim", patch(first, count));
  const page = await sitAs(context, cluster, 1, farmer, link(first));
  await chooseMiddle(page);
  return { farmer, page };
}

async function choose(page: Page, spot: Spot): Promise<void> {
  await follow(page, link(spot));
  await chooseMiddle(page);
}

test("title, currency, terrains and hints are the world's, and stay text", async ({ context }) => {
  const { page } = await settle(context, "mark", snow(0));
  await expect(page).toHaveTitle("Red <b>Acres</b>");
  await expect(fact(page, "Ground")).toHaveText("dust");
  await expect(page.locator("#purse")).toContainText("100 credits");
  await press(page, "Help");
  await expect(page.getByRole("dialog")).toContainText("Mind the <i>dust</i>.");
  expect(await page.locator("body").textContent()).not.toMatch(/acorn|ice age|grows fastest/i);
});

test("every crop is shown with its ground and the way there, except a retired one", async ({ context }) => {
  const { page } = await settle(context, "melissa", snow(1));
  await expect(action(page, /^Plant /)).toContainText([/lichen/, /frost berry/, /ice lily/]);
  await expect(action(page, /Show me where$/)).toHaveText([
    /^tundra root: tundra/,
    /^cotton grass: tundra or pine forest/,
    /^pine nut: pine forest/,
    /^oak: tundra or pine forest/,
  ]);
  await expect(page.locator("#panel")).not.toContainText("moss");
  await action(page, /^Pine nut grows on/).click();
  await expect(page.locator("#notice")).toContainText(/nearest pine forest .* fields away.*Nobody lives there yet/);
  await press(page, "Go there");
  await expect(fact(page, "Ground")).toHaveText("pine forest");
  // Other ground has another best character.
  await page.getByTitle("dire wolf, thrives here").click();
  await expect(page.locator("#panel")).toContainText("Thrives on pine forest: 15 % more to harvest");
  await press(page, "Claim this field");
  await expect(action(page, /^Plant pine nut: 650 credits/)).toBeVisible();
});

test("an order is delivered, and its level unlocks a building that helps the fields around it", async ({ context }) => {
  const { farmer, page } = await settle(context, "rick", snow(2), 2);
  await expect(action(page, /^Plant lichen.*for an order$/)).toBeVisible();
  await page.getByText("Build", { exact: true }).click();
  await expect(action(page, /^Build windbreak.*Needs level 2$/)).toBeDisabled();
  for (const deed of ["plant", "harvest"]) {
    await farmer.does(deed, patch(snow(2), 2), deed === "plant" ? { crop: "lichen" } : {});
  }
  const order = page.locator("#orders li", { hasText: "Lichen on dust" });
  await order.getByRole("button", { name: "Deliver" }).click();
  await expect(order).toContainText("Delivered");
  await expect(page.locator("#notice")).toContainText("You’ve reached level 2!");
  await expect(page.locator("#purse")).toContainText("504 credits");
  await action(page, /^Build windbreak/).click();
  await choose(page, snow(2, 1));
  await expect(fact(page, "Nearby")).toHaveText("windbreak: ripens 15 % sooner");
  // The page foresees the time that the server then sets: 85 % of ten minutes.
  await action(page, /^Plant frost berry: 36 credits in 9 min/).click();
  await expect(toasts(page)).toContainText("is planted");
  const { crop } = await farmer.sees(snow(2, 1));
  expect(crop && crop.ripe_ms - crop.planted_ms).toBe(510_000);
});

test("a neighbour's crop is helped once, and its owner can still tend it", async ({ context, browser }) => {
  const { page } = await settle(context, "beth", snow(3));
  const other = await browser.newContext();
  const owner = await settle(other, "chris", snow(3, 1));
  await action(owner.page, /^Plant frost berry/).click();
  await choose(page, snow(3, 1));
  await action(page, /^Tend it for your neighbour.*3 credits for you/).click();
  await expect(toasts(page)).toContainText("You’ve helped chris! You get 3 credits at the harvest.");
  await expect(action(page, /^Tend/)).toHaveCount(0);
  await expect(fact(owner.page, "Growing")).toContainText(/ripe in [89] min/);
  await action(owner.page, /^Tend it$/).click();
  await expect(toasts(owner.page)).toContainText("is tended");
  await expect(action(owner.page, /^Tend/)).toHaveCount(0);
  await other.close();
});

test("with a full allowance the page says so, and offers neither a claim nor a purchase", async ({ context }) => {
  const seller = await Farmer.enter(cluster, "alex");
  await seller.does("claim", [snow(4, 6)]);
  await seller.does("offer", [snow(4, 6)], { price: 5 });
  const { page } = await settle(context, "mindy", snow(4), 6);
  await expect(fact(page, "This area")).toHaveText("you have 6 of 6 fields");
  await choose(page, snow(4, 6));
  await expect(page.locator("#panel")).toContainText("you have no room for it");
  await expect(action(page, /^Buy/)).toHaveCount(0);
  await choose(page, snow(4, 7));
  await expect(page.locator("#panel")).toContainText("You can have 6 fields in this area.");
  await expect(action(page, /^Claim/)).toHaveCount(0);
});

test("a field is offered for nothing only after a question", async ({ context }) => {
  const { farmer, page } = await settle(context, "annie", snow(5));
  await page.getByText("Sell or give up").click();
  await page.getByLabel("Price in credits").fill("0");
  await press(page, "Offer for sale");
  await press(page, "Keep it");
  expect((await farmer.sees(snow(5))).price).toBeNull();
  await press(page, "Offer for sale");
  await press(page, "Offer it for nothing");
  await expect(toasts(page)).toContainText("has a new price");
  expect((await farmer.sees(snow(5))).price).toBe(0);
});

test("a blocked name can send no offers until it is unblocked", async ({ context }) => {
  const { page } = await settle(context, "teddy", snow(6));
  const pest = await Farmer.enter(cluster, "mitch");
  expect((await pest.begs("teddy")).status).toBe(201);
  await press(page, "Block");
  await press(page, "Block");
  await expect(page.locator("#trades")).toBeHidden();
  expect(await (await pest.begs("teddy")).text()).toContain("blocked");
  await press(page, "Account");
  await press(page, "Unblock mitch");
  await expect(toasts(page)).toContainText("mitch can send you offers and messages again.");
  expect((await pest.begs("teddy")).status).toBe(201);
});
