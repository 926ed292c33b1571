/** The first minutes in the paced world: the first order, level 2, its building, and the crop that this unlocks. */

import { AxeBuilder } from "@axe-core/playwright";
import { expect, test } from "@playwright/test";
import { VIEWPORT } from "./browser.ts";
import { Cluster, ONE_NODE } from "./cluster.ts";
import { press, register } from "./seat.ts";
import { THAW } from "./worlds.ts";

let cluster: Cluster;
test.beforeAll(async () => {
  cluster = await Cluster.of(THAW, ...ONE_NODE);
});
test.afterAll(() => cluster.stop());

for (const [screen, viewport] of [
  ["desktop", VIEWPORT],
  ["phone", { width: 390, height: 664 }],
] as const) {
  test(`a newcomer on a ${screen} gets from the first order to the first unlocked crop`, async ({ page }) => {
    test.slow();
    const [guide, notice, panel] = [page.locator("#guide"), page.locator("#notice"), page.locator("#panel")];
    const action = (name: RegExp) => page.locator("#panel, #several").getByRole("button", { name });
    await page.setViewportSize(viewport);
    await page.goto(cluster.at(1));
    await register(page, screen);
    await press(page, "Found your camp here: Free of charge");

    await press(page, "Level 1");
    await expect(page.getByRole("dialog")).toContainText(/Level \d unlocks one of today’s orders/);
    await expect(page.getByRole("dialog")).not.toContainText("from level");
    await press(page, "Close");

    await expect(guide).toContainText("Your first order is 4 × lichen");
    await expect(panel.locator(".list .tag:visible")).toHaveText(["start with this"]);
    await expect(action(/^Plant snow moss.*Needs a building: hut, from level 2$/)).toBeDisabled();
    await action(/^Plant lichen/).click();
    await expect(action(/^Harvest/)).toBeInViewport({ ratio: 0.9 });
    await action(/^Harvest/).click();
    await press(page, "Not now");
    await expect(guide).toContainText("harvested 1 of the 4 ordered");

    await press(page, "Choose several");
    await page.locator("#map").focus();
    for (const key of ["ArrowRight", "ArrowDown"]) await page.keyboard.press(key);
    await press(page, "Claim 3");
    await expect(action(/^Plant snow moss on 4.*from level 2$/)).toBeDisabled();
    await action(/^Plant lichen on 4/).click();
    // Harvest all leaves a notice, which takes the guide's place.
    if (screen === "phone") await press(page, "Harvest all (4)");
    else await action(/^Harvest 4/).click();
    await expect(guide).toContainText("Your first order is complete!");
    const deliver = guide.getByRole("button", { name: "Deliver" });
    if (screen === "phone") {
      await expect(notice).toContainText("Sow the same again");
      await press(page, "Deliver +40");
    } else {
      await deliver.press("Enter");
      await expect(page.locator("#map")).toBeFocused();
    }

    await expect(notice).toContainText(/level 2!.*hut.*With it, you can plant snow moss\./);
    await notice.getByRole("button", { name: "Build" }).click();
    await expect(guide).toContainText("Your next order is 8 × snow moss");
    const hut = panel.locator('[data-do="build"][data-what="hut"]');
    await expect(hut).toBeInViewport();
    expect((await new AxeBuilder({ page }).include("main").analyze()).violations).toEqual([]);
    await hut.click();
    await expect(page.locator("#toasts")).toContainText("With it, you can plant snow moss.");
    await expect(action(/^Plant snow moss.*for an order$/)).toBeEnabled();
    await expect(action(/^Plant snow moss/)).toBeInViewport({ ratio: 0.9 });
    await action(/^Plant snow moss/).click();
    await action(/^Harvest/).click();

    await press(page, "Level 2");
    const career = page.getByRole("dialog");
    await expect(career).toContainText(/Starter order 2 of 4.*8 × snow moss1 of 8.*Level 3 brings.*igloo.*frost berry/);
  });
}
