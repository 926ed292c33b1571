/** Reasons to come back, and what a player finds then: with a history service, and without one. */

import { expect, type Page, test } from "@playwright/test";
import { Cluster, ONE_NODE } from "./cluster.ts";
import { Farmer, link, patch, type Spot } from "./farmer.ts";
import { drag, EXTENDED, press, sit, sitAs, stored } from "./seat.ts";
import { HASTIEST } from "./worlds.ts";

const PHONE = { width: 390, height: 844 };

const notice = (page: Page) => page.locator("#notice");
const toasts = (page: Page) => page.locator("#toasts");

for (const history of [true, false]) {
  test.describe(history ? "with a history service" : "without a history service", () => {
    let cluster: Cluster;
    test.beforeAll(async () => {
      cluster = await Cluster.of(HASTIEST, ...ONE_NODE, ...(history ? ["--history"] : []));
    });
    test.afterAll(() => cluster.stop());

    test("who returns is told what has happened, harvests all land at once, and sows it again", async ({ context }) => {
      const [home, far]: [Spot, Spot] = [
        [30_930, 8_190],
        [30_720, 8_190],
      ];
      const ripening = [...patch(home, 3), ...patch(far, 2)];
      const [sold, slow] = [patch([30_933, 8_190], 1), patch([30_934, 8_190], 1)];
      const scrat = await Farmer.enter(cluster, "scrat");
      await scrat.does("claim", [...ripening, ...sold, ...slow]);
      await scrat.does("offer", sold, { price: 0 });
      await scrat.does("plant", slow, { crop: "frost-berry" });
      const before = await sitAs(context, cluster, 1, scrat, link(home));
      await expect.poll(() => stored(before)).toContain("neighbours");
      await expect(notice(before)).toBeHidden();
      await before.close();

      await scrat.does("plant", ripening, { crop: "lichen" });
      const sid = await Farmer.enter(cluster, "sid");
      await sid.does("buy", sold, { at_most: 0 });
      await sid.does("tend", slow);
      await sid.does("cheer", slow);
      await sid.does("plant", sold, { crop: "lichen" });
      // Everything of scrat's is ripe before this is.
      await sid.does("harvest", sold);
      if (history) await expect.poll(async () => (await scrat.ask("players/scrat/inbox")).text()).toContain("cheered");

      const page = await sitAs(context, cluster, 1, scrat, "");
      await expect(notice(page).getByRole("heading")).toHaveText("While you were away");
      await expect(notice(page).getByRole("listitem")).toHaveText([
        /^5 fields are ripe: \d+ acorns\.$/,
        "sid bought 1 field for 0 acorns.",
        `${history ? "sid" : "Neighbours"} tended 1 of your crops.`,
        history ? "sid cheered your farm." : "Your farm has 1 new cheer.",
        "New next door: sid.",
      ]);
      await notice(page).getByRole("button", { name: "Harvest all (5)" }).click();
      await expect(toasts(page)).toContainText("5 fields harvested!");
      await press(page, "Sow again");
      await expect(toasts(page)).toContainText("5 fields planted.");
      await expect(page.locator("#purse")).toContainText("Harvest all (5)");
    });

    test("on a phone the own land is listed, and an offer is announced at once", async ({ browser }) => {
      const context = await browser.newContext({ viewport: PHONE, hasTouch: true });
      const [ellie, eddie] = [await Farmer.enter(cluster, "ellie"), await Farmer.enter(cluster, "eddie")];
      await ellie.does("claim", patch([30_980, 8_190], 2));
      await eddie.does("claim", patch([30_983, 8_190], 1));
      const page = await sitAs(context, cluster, 1, ellie, link([30_980, 8_190]));
      await press(page, "My land");
      await expect(page.getByRole("dialog")).toContainText(/2 of 64.*Neighbours: eddie/);
      await page.getByRole("button", { name: /2 of 64/ }).tap();
      await expect(page.locator("#panel h2")).toHaveText(/^Field 3098[01], 8190$/);
      expect((await eddie.begs("ellie")).status).toBe(201);
      await expect(toasts(page)).toContainText("eddie offers you a trade.", { timeout: 4_000 });
      await context.close();
    });
  });
}

/**
 * Runs in the page: after the event `hurry`, each message from the gateway takes a minute, so the SDK's patience with a command soon ends.
 * A clock that simply ran fast would make the connection seem silent, and each new connection renews that patience.
 */
function hurriedClock(): void {
  let [aheadMs, stepMs] = [0, 0];
  const now = performance.now.bind(performance);
  performance.now = () => now() + aheadMs;
  addEventListener("hurry", () => {
    stepMs = 60_000;
  });
  globalThis.WebSocket = class extends WebSocket {
    constructor(url: string | URL) {
      super(url);
      this.addEventListener("message", () => {
        aheadMs += stepMs;
      });
    }
  };
}

test(
  "what has no answer is not called undone, and is counted once the nodes are back",
  EXTENDED,
  async ({ context }) => {
    const cluster = await Cluster.start();
    try {
      await context.addInitScript(hurriedClock);
      const page = await sit(context, cluster, 1, "manny", link([30_930, 8_170], 20));
      await drag(page, 2, 20);
      await press(page, "Claim 9");
      await expect(toasts(page)).toContainText("9 fields claimed");
      const plant = await page.getByRole("button", { name: /^Plant lichen on 9/ }).elementHandle();
      for (const node of [2, 3]) cluster.pause(node);
      // The button is disabled as soon as the page notices, so the click must not wait for anything.
      await plant?.dispatchEvent("click");
      await page.evaluate(() => dispatchEvent(new Event("hurry")));
      const busy = page.locator("#busy");
      await expect(busy).toContainText("No answer yet for 9 fields", { timeout: 40_000 });
      await expect(toasts(page)).not.toContainText("Done on");
      for (const node of [2, 3]) cluster.goOn(node);
      await expect(toasts(page)).toContainText("The world has answered.", { timeout: 20_000 });
      const view = await (await fetch(`${cluster.at(1)}/v1/view?x=30930&y=8170&w=3&h=3&read=strong`)).text();
      const planted = view.split('"lichen"').length - 1;
      await expect(toasts(page)).toContainText(planted === 9 ? "9 fields planted." : `Done on ${planted} of 9 fields.`);
      await expect(busy).toBeEmpty();
    } finally {
      for (const node of [2, 3]) cluster.goOn(node);
      await cluster.stop();
    }
  },
);
