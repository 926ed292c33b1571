/** Two players: each sees what the other does, and only one of them gets a field that both want. */

import { expect, type Page, type Request, type Route, test } from "@playwright/test";
import { Cluster } from "./cluster.ts";
import { ALONE, chooseMiddle, drag, follow, overHttp, owner, painted, press, sit } from "./seat.ts";

let cluster: Cluster;
test.beforeAll(async () => {
  cluster = await Cluster.start();
});
test.afterAll(() => cluster.stop());

/** Fields of open tundra, with a different one for each test. */
const field = (nth: number) => ({ x: 30_930 + nth, y: 8_190 });
const at = ({ x, y }: { x: number; y: number }) => `#${x},${y},40`;

/** Whether the colour of a cheer's heart is painted on the field in the middle. */
async function hasHeart(page: Page): Promise<boolean> {
  return Buffer.from(await painted(page, 30), "base64").includes(Buffer.from([0xff, 0x8f, 0xb0, 0xff]));
}

test("what one claims the other sees within 200 ms", ALONE, async ({ context }) => {
  const one = await sit(context, cluster, 1, "scrat", at(field(0)));
  const other = await sit(context, cluster, 2, "sid", at(field(0)));
  const took: number[] = [];
  for (let nth = 0; nth < 5; nth += 1) {
    const place = at(field(nth));
    for (const page of [one, other]) {
      await follow(page, place);
      await chooseMiddle(page);
      await expect(page.locator("#panel h2")).toHaveText(`Field ${field(nth).x}, ${field(nth).y}`);
      await expect(owner(page)).toContainText("nobody yet");
    }
    // (The page watches before anything is clicked: the claim may be seen sooner than another request to the page is heard.)
    const watch = await other.evaluateHandle(() => {
      const panel = document.querySelector("#panel");
      const seen = new Promise<number>((settle) => {
        const look = () => panel?.textContent?.includes("scrat") === true && settle(Date.now());
        if (panel) new MutationObserver(look).observe(panel, { childList: true, subtree: true });
      });
      return { seen };
    });
    await expect(one.getByRole("button", { name: "Claim this field" })).toBeEnabled();
    const clicked = await one.evaluate(() => {
      document.querySelector<HTMLElement>('#panel button[data-do="claim"]')?.click();
      return Date.now();
    });
    took.push((await watch.evaluate(({ seen }) => seen)) - clicked);
  }
  took.sort((a, b) => a - b);
  console.info(`seen after ${took.join(", ")} ms`);
  expect(took[2]).toBeLessThanOrEqual(200);
});

test("of two who click the same field at once one gets it and the other is told who was first", async ({ context }) => {
  const place = at(field(10));
  const pages = [await sit(context, cluster, 1, "manny", place), await sit(context, cluster, 3, "diego", place)];
  for (const page of pages) await chooseMiddle(page);
  // Both click at the same moment by the clock that they share. If one of them is late, its page already shows the other's claim, and has no
  // button any more: so both take hold of it before.
  const buttons = pages.map((page) => page.getByRole("button", { name: "Claim this field" }));
  for (const button of buttons) await expect(button).toBeEnabled();
  const claims = await Promise.all(buttons.map((button) => button.elementHandle()));
  const moment = Date.now() + 500;
  const click = (claim: Node | null, moment: number) =>
    new Promise<void>((settle) =>
      setTimeout(() => {
        if (claim instanceof HTMLElement) claim.click();
        settle();
      }, moment - Date.now()),
    );
  await Promise.all(claims.map((claim) => claim?.evaluate(click, moment)));
  const winner = await Promise.race(
    pages.map(async (page, nth) => {
      await expect(page.locator("#toasts .good", { hasText: "is yours" })).toBeVisible();
      return nth;
    }),
  );
  const [won, lost] = winner === 0 ? (["manny", 1] as const) : (["diego", 0] as const);
  const loser = pages[lost];
  if (!loser) throw new Error("two were there");
  await expect(loser.locator("#toasts .bad")).toHaveText(`Too late: ${won} claimed this field first.`);
  await expect(owner(loser)).toContainText(won);
  await expect(loser.locator("#panel .pending")).toHaveCount(0);
});

test("a press counts, even if the panel would change before the button is let go", async ({ context }) => {
  const { x, y } = field(48);
  const headers = { authorization: `Bearer ${await cluster.player("granny")}`, "content-type": "application/json" };
  const give = async (x: number, deed: string, body: object) => {
    const url = `${cluster.at(1)}/v1/fields/${x}/${y}/${deed}`;
    expect((await fetch(url, { method: "POST", headers, body: JSON.stringify(body) })).status).toBe(200);
  };
  await give(x, "claim", {});
  const page = await sit(context, cluster, 1, "julian", at({ x, y }));
  await chooseMiddle(page);
  await page.getByRole("button", { name: "Ask for it in a trade" }).hover();
  await page.mouse.down();
  await give(x, "offer", { price: 30 });
  await give(x + 1, "claim", {});
  // The page has heard of the price when it knows of the second field.
  await expect(page.locator("#leaders li", { hasText: "granny" })).toContainText("2");
  await page.mouse.up();
  await expect(page.getByLabel("The other player")).toHaveValue("granny");
  await expect(page.getByRole("button", { name: "Buy it for 30 acorns" })).toBeVisible();
});

test("a double click presses one button, even if another takes its place", async ({ context }) => {
  const page = await sit(context, cluster, 1, "brooke", at(field(52)));
  await chooseMiddle(page);
  const panel = page.locator("#panel");
  await panel.getByRole("button", { name: "Claim this field" }).dblclick();
  await expect(owner(page)).toContainText("you");
  await expect(panel.locator(".pending")).toHaveCount(0);
  await expect(panel.getByRole("button", { name: /^Plant lichen/ })).toBeVisible();
});

test("land is planted, tended, built on, offered, and given up only after a question", async ({ context }) => {
  const page = await sit(context, cluster, 2, "ellie", at(field(14)));
  await chooseMiddle(page);
  const panel = page.locator("#panel");
  await panel.getByRole("button", { name: "Claim this field" }).click();
  await panel.getByRole("button", { name: /^Plant lichen/ }).click();
  await panel.getByText("Change the crop").click();
  await panel.getByRole("button", { name: "Uproot" }).click();
  await page.getByRole("button", { name: "Pull it out" }).click();
  await expect(page.locator("#toasts")).toContainText("ready for a new crop");
  await panel.getByRole("button", { name: /^Plant lichen/ }).click();
  await panel.getByRole("button", { name: /^Tend/ }).click();
  await expect(page.locator("#toasts")).toContainText("is tended");
  await panel.getByText("Build", { exact: true }).click();
  await panel.getByRole("button", { name: /^Build igloo/ }).click();
  await expect(panel).toContainText("igloo");
  await panel.getByText("Sell or give up").click();
  const price = panel.getByLabel("Price in acorns");
  await expect(panel.locator(".pending")).toHaveCount(0);
  await price.fill("2.5e2");
  await panel.getByRole("button", { name: "Offer" }).click();
  await expect(panel).toContainText("250 acorns");
  // The player is about to change the price when the crop ripens, which rebuilds the panel.
  await price.fill("300");
  await expect(panel.getByRole("button", { name: /^Harvest/ })).toBeVisible({ timeout: 30_000 });
  await expect(price).toHaveValue("300");
  await expect(price).toBeFocused();
  await panel.getByRole("button", { name: /^Harvest/ }).click();
  await expect(page.locator("#toasts")).toContainText("on the way");
  await expect(page.locator("#purse")).toContainText("1 field");
  await panel.getByRole("button", { name: "Give up this field" }).click();
  await page.getByRole("button", { name: "Keep it" }).click();
  await expect(owner(page)).toContainText("you");
  await panel.getByRole("button", { name: "Give up this field" }).click();
  await page.getByRole("button", { name: "Give it up" }).click();
  await expect(owner(page)).toContainText("nobody yet");
});

test("a field is sold to a neighbour, who pays the price that was shown", async ({ context }) => {
  const seller = await sit(context, cluster, 1, "soto", at(field(20)));
  await chooseMiddle(seller);
  const panel = seller.locator("#panel");
  await panel.getByRole("button", { name: "Claim this field" }).click();
  await panel.getByText("Sell or give up").click();
  await panel.getByLabel("Price in acorns").fill("30");
  await panel.getByLabel("Price in acorns").press("Enter");
  const buyer = await sit(context, cluster, 2, "zeke", at(field(20)));
  await chooseMiddle(buyer);
  await buyer.getByRole("button", { name: "Buy it for 30 acorns" }).click();
  await expect(buyer.locator("#toasts")).toContainText("is yours now");
  await expect(owner(seller)).toContainText("zeke");
  await expect(buyer.locator("#purse")).toContainText("70 acorns");
  await expect(seller.locator("#purse")).toContainText("130 acorns");
});

test("a neighbour's field is cheered, and both see it in the panel and on the map", async ({ context }) => {
  const place = at(field(8));
  const [farmer, fan] = await Promise.all([
    sit(context, cluster, 1, "roshan", place),
    sit(context, cluster, 2, "nadia", place),
  ]);
  const cheer = (page: Page) => page.getByRole("button", { name: "Cheer", exact: true });
  for (const page of [farmer, fan]) await chooseMiddle(page);
  await farmer.getByRole("button", { name: "Claim this field" }).click();
  await expect(cheer(fan)).toBeVisible();
  await expect(cheer(farmer)).toHaveCount(0);
  expect(await hasHeart(fan)).toBe(false);
  await cheer(fan).press("Enter");
  await expect(fan.locator("#toasts")).toContainText("has your cheer!");
  await expect(fan.getByRole("button", { name: "You’ve cheered" })).toBeDisabled();
  for (const page of [fan, farmer]) {
    await expect(page.locator("#panel dt:text-is('Cheers') + dd")).toHaveText(/^\D*1$/);
    await expect.poll(() => hasHeart(page)).toBe(true);
  }
});

test("a field changes hands for another and some acorns, once both players agree", async ({ context }) => {
  const panel = (page: Page) => page.locator("#panel");
  const sylvia = await sit(context, cluster, 1, "sylvia", at(field(28)));
  await chooseMiddle(sylvia);
  await panel(sylvia).getByRole("button", { name: "Claim this field" }).click();
  const gupta = await sit(context, cluster, 3, "gupta", at(field(29)));
  await chooseMiddle(gupta);
  await panel(gupta).getByRole("button", { name: "Claim this field" }).click();
  await panel(gupta).getByText("Sell or give up").click();
  await panel(gupta).getByRole("button", { name: "Put it into a trade" }).click();
  await follow(gupta, at(field(28)));
  await chooseMiddle(gupta);
  await panel(gupta).getByRole("button", { name: "Ask for it in a trade" }).click();
  const trades = gupta.locator("#trades");
  await expect(trades.getByLabel("The other player")).toHaveValue("sylvia");
  await trades.getByLabel("Acorns from you").fill("25");
  await trades.getByLabel("Acorns from you").press("Enter");
  await expect(gupta.locator("#toasts")).toContainText("sylvia can accept your offer now");
  const offer = sylvia.locator("#trades");
  await expect(offer).toContainText("gupta offers you a trade", { timeout: 20_000 });
  await expect(offer).toContainText(`You get: 25 acorns${field(29).x}, ${field(29).y}`);
  await offer.getByRole("button", { name: "Accept" }).click();
  await expect(sylvia.locator("#toasts")).toContainText("You have traded with gupta");
  await expect(owner(gupta)).toContainText("you");
  await expect(sylvia.locator("#purse")).toContainText("125 acorns");
  await expect(gupta.locator("#purse")).toContainText("75 acorns");
});

test("an offer is for one player, who was meant, and its sender is told what came of it", async ({ context }) => {
  const neighbours = { buck: field(44), shira: field(45) };
  const tokens = new Map<string, string>();
  const ask = (name: string, path: string, body?: object) =>
    fetch(`${cluster.at(2)}/v1/${path}`, {
      method: body ? "POST" : "GET",
      headers: { authorization: `Bearer ${tokens.get(name)}`, "content-type": "application/json" },
      body: body ? JSON.stringify(body) : null,
    });
  for (const [name, { x, y }] of Object.entries(neighbours)) {
    tokens.set(name, await cluster.player(name));
    expect((await ask(name, `fields/${x}/${y}/claim`, {})).status).toBe(200);
  }
  const page = await sit(context, cluster, 1, "louis", at(neighbours.buck));
  const trades = page.locator("#trades");
  const [partner, acorns] = [trades.getByLabel("The other player"), trades.getByLabel("Acorns from you")];
  const askFor = page.getByRole("button", { name: "Ask for it in a trade" });
  await chooseMiddle(page);
  await askFor.click();
  await acorns.fill("50");
  await follow(page, at(neighbours.shira));
  await chooseMiddle(page);
  await askFor.click();
  await page.getByRole("button", { name: "Keep it" }).click();
  await expect(partner).toHaveValue("buck");
  await expect(acorns).toHaveValue("50");
  await askFor.click();
  await page.getByRole("button", { name: "Start a new offer" }).click();
  await expect(partner).toHaveValue("shira");
  await expect(acorns).toHaveValue("");
  await acorns.fill("50");
  await trades.getByRole("button", { name: /^Leave out/ }).click();
  await expect(trades).toBeHidden();
  await askFor.click();
  await expect(acorns).toHaveValue("");
  const send = async () => {
    await trades.getByRole("button", { name: "Send the offer" }).click();
    await expect(trades).toContainText("You have offered shira a trade");
  };
  const decline = async () => {
    type All = { trades: { trade: string; state: string }[] };
    const open = async () => {
      const { trades: all } = (await (await ask("shira", "trades")).json()) as All;
      return all.find(({ state }) => state === "open")?.trade;
    };
    // Shira reads at another node and in another session, so the offer may appear a moment after its acknowledgement.
    await expect.poll(open).toBeDefined();
    expect((await ask("shira", `trades/${await open()}/decline`, {})).status).toBe(200);
  };
  await send();
  await decline();
  const news = "shira has declined your offer";
  await expect(page.locator("#toasts")).toContainText(news, { timeout: 20_000 });
  // What happens while the page is closed is told when it is opened again.
  await askFor.click();
  await send();
  await page.close();
  await decline();
  const again = await context.newPage();
  await again.goto(cluster.at(1));
  await expect(again.locator("#toasts")).toContainText(news);
});

test("an offer stays in view when an older answer comes late", async ({ context }) => {
  await overHttp(context);
  const { x, y } = field(51);
  const headers = { authorization: `Bearer ${await cluster.player("teddy")}`, "content-type": "application/json" };
  const claimed = await fetch(`${cluster.at(1)}/v1/fields/${x}/${y}/claim`, { method: "POST", headers, body: "{}" });
  expect(claimed.status).toBe(200);
  // The first answer, without any offer, is held back until there is a later one.
  let release = () => {};
  const released = new Promise<void>((settle) => {
    release = settle;
  });
  let held: Request | undefined;
  const hold = async (route: Route) => {
    held = route.request();
    const response = await route.fetch();
    await released;
    await route.fulfill({ response });
  };
  await context.route((url) => url.pathname === "/v1/me", hold, { times: 1 });
  const page = await sit(context, cluster, 1, "gertie", at({ x, y }));
  // The account dialog reads the player's state.
  await press(page, "Account");
  await page.keyboard.press("Escape");
  await chooseMiddle(page);
  await page.getByRole("button", { name: "Ask for it in a trade" }).click();
  await page.getByRole("button", { name: "Send the offer" }).click();
  await expect(page.locator("#trades")).toContainText("You have offered teddy a trade");
  const late = page.waitForEvent("requestfinished", (request) => request === held);
  release();
  await late;
  await page.evaluate(() => new Promise((settle) => requestIdleCallback(settle)));
  expect(await page.locator("#trades").textContent()).toContain("You have offered teddy a trade");
});

test("several fields are chosen by dragging, and farmed at once", async ({ context }) => {
  const page = await sit(context, cluster, 3, "lenny", at(field(24)));
  await drag(page, 1, 50);
  const several = page.locator("#several");
  await expect(several).toContainText("4 fields");
  await several.getByRole("button", { name: /^Claim/ }).click();
  await expect(page.locator("#toasts")).toContainText("4 fields claimed");
  await several.getByRole("button", { name: /^Plant lichen on 4/ }).click();
  await several.getByRole("button", { name: "Tend 4" }).click();
  await several.getByRole("button", { name: /^Harvest 4/ }).click({ timeout: 30_000 });
  await expect(page.locator("#purse")).toContainText("4 fields");
  await expect(page.locator("#purse")).toContainText("108 acorns");
});

test("several fields are chosen with the keyboard alone", async ({ context }) => {
  const page = await sit(context, cluster, 1, "peaches", at(field(34)));
  await page.getByRole("button", { name: "Choose several" }).press("Enter");
  await page.locator("#map").press("ArrowRight");
  await page.locator("#map").press("ArrowDown");
  await expect(page.locator("#several")).toContainText("4 fields");
  await page.locator("#map").press("c");
  await expect(page.locator("#purse")).toContainText("4 fields");
  // The button is gone once it has done its work, but the focus stays near it.
  await page.getByRole("button", { name: /^Plant lichen on 4/ }).press("Enter");
  await expect(page.locator("#toasts")).toContainText("4 fields planted");
  await expect(page.locator("#several .actions")).toBeFocused();
});

test("a newcomer is shown a free field, and another one when somebody is faster", async ({ context }) => {
  const page = await context.newPage();
  const { x, y } = field(40);
  await page.goto(`${cluster.at(1)}/#${x},${y},40`);
  await page.getByLabel("Choose a name").fill("crash");
  await page.getByRole("button", { name: "Start playing" }).click();
  const heading = page.locator("#panel h2");
  await expect(heading).toHaveText(`Field ${x}, ${y}`);
  await expect(page.getByRole("button", { name: "Claim this field" })).toBeVisible();
  const authorization = `Bearer ${await cluster.player("eddie")}`;
  const headers = { authorization, "content-type": "application/json" };
  const claimed = await fetch(`${cluster.at(2)}/v1/fields/${x}/${y}/claim`, { method: "POST", headers, body: "{}" });
  expect(claimed.status).toBe(200);
  await expect(heading).not.toHaveText(`Field ${x}, ${y}`);
  await page.getByRole("button", { name: "Claim this field" }).click();
  await expect(page.locator("#guide")).toContainText("2 of 4");
  await expect(owner(page)).toContainText("you");
  // Nothing can be planted on a field that the player has no longer.
  await page.getByText("Sell or give up").click();
  await page.getByRole("button", { name: "Give up this field" }).click();
  await page.getByRole("button", { name: "Give it up" }).click();
  await expect(page.locator("#guide")).toContainText("1 of 4");
});
