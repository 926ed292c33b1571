/** Pictures of the page for `docs/`, of scripted farms, and of a village of bots that has grown for a while. */

import { fileURLToPath } from "node:url";
import { expect, test } from "@playwright/test";
import { Cluster, ONE_NODE } from "../e2e/cluster.ts";
import { sit, sitAs } from "../e2e/seat.ts";
import { settle, VILLAGE_WORLD } from "./village.ts";

const to = (name: string) => fileURLToPath(new URL(`../docs/${name}.jpg`, import.meta.url));
const ZOOMS = [64, 24, 8, 1.2, 0.05] as const;

test("the game at a glance", async ({ browser }) => {
  test.setTimeout(360_000);
  const cluster = await Cluster.of(VILLAGE_WORLD, ...ONE_NODE);
  try {
    const { player, grow } = await settle(cluster);
    const desktop = await browser.newContext({ viewport: { width: 1440, height: 1024 } });
    const phone = await browser.newContext({
      viewport: { width: 390, height: 664 },
      hasTouch: true,
      isMobile: true,
      deviceScaleFactor: 2,
    });
    const pages = {
      game: await sitAs(desktop, cluster, 1, player, "#31517,10784,54"),
      phone: await sitAs(phone, cluster, 1, player, "#31516,10785,44"),
    };

    await pages.game.locator("#talk").click();
    await expect(pages.game.locator("#chat .line")).not.toHaveCount(0);
    await grow();
    await pages.game.waitForTimeout(1_500);
    for (const [name, page] of Object.entries(pages))
      await page.screenshot({ path: to(name), type: "jpeg", quality: 88 });
    await Promise.all([desktop.close(), phone.close()]);
  } finally {
    await cluster.stop();
  }
});

test("screenshots", async ({ browser }) => {
  test.setTimeout(240_000);
  const cluster = await Cluster.start("--bots", "60");
  try {
    const context = await browser.newContext({ viewport: { width: 1280, height: 720 } });
    const page = await sit(context, cluster, 1, "scrat", "#694245,481647,24");
    await page.locator("#map").focus();
    for (const key of ["Enter", "Enter", "Escape"]) await page.keyboard.press(key);
    for (let nth = 0; nth < 3; nth += 1) {
      await page.locator("#map").focus();
      await page.keyboard.press("ArrowLeft");
      await page.keyboard.press("c");
      await expect(page.locator("#toasts .good").last()).toContainText("is yours");
      await page.keyboard.press("p");
    }
    // The village grows.
    await page.waitForTimeout(60_000);
    await page.addLocatorHandler(page.getByRole("button", { name: "Got it" }), (button) => button.click());
    await page.locator("#map").press("Escape");
    for (const [nth, zoom] of ZOOMS.entries()) {
      await page.evaluate((zoom) => {
        location.hash = `#694244,481645,${zoom}`;
      }, zoom);
      await page.waitForTimeout(6_000);
      // An assertion runs the handler, which closes the notice of a new rank.
      await expect(page.locator("#map")).toBeVisible();
      await page.screenshot({ path: to(`zoom-${nth + 1}`), type: "jpeg", quality: 84 });
    }
    await page.goto(`${cluster.at(1)}/console`);
    await page.waitForTimeout(4_500);
    await page.screenshot({ path: to("console"), type: "jpeg", quality: 84 });
    await context.close();
  } finally {
    await cluster.stop();
  }
});
