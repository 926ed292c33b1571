/**
 * How long a new player takes from the name to the first harvest, reading every word that is new; and pictures of the way, on
 * screens of every size (in `test-results/sizes`, to be looked at).
 */

import { fileURLToPath } from "node:url";
import { expect, type Page, test } from "@playwright/test";
import { Cluster } from "../e2e/cluster.ts";
import { SIZES, WIDE } from "../e2e/sizes.ts";

/** A word at 238 a minute, as adults read English silently (Brysbaert 2019), in milliseconds. */
const WORD_MS = 60_000 / 238;
/** From seeing a button to having pressed it. */
const PRESS_MS = 600;

const to = (name: string) => fileURLToPath(new URL(`../test-results/sizes/${name}.png`, import.meta.url));

/** Reads what it has not read yet of these places, as a person does. */
function reader(page: Page): (...places: readonly string[]) => Promise<void> {
  const read = new Set<string>();
  return async (...places) => {
    for (const place of places) {
      const words = (await page.locator(place).innerText()).split(/\s+/).filter((word) => /\p{L}/u.test(word));
      const fresh = words.filter((word) => !read.has(word));
      for (const word of fresh) read.add(word);
      await page.waitForTimeout(fresh.length * WORD_MS);
    }
    await page.waitForTimeout(PRESS_MS);
  };
}

test("from the name to the first harvest", async ({ browser }) => {
  test.setTimeout(120_000);
  const cluster = await Cluster.start("--bots", "20");
  try {
    const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
    await page.goto(cluster.at(1));
    const reads = reader(page);
    const began = performance.now();
    await reads("dialog[open]");
    await page.getByLabel("Choose a name").pressSequentially("Peaches", { delay: 150 });
    await page.getByRole("button", { name: "Start playing" }).click();
    const panel = page.locator("#panel");
    await expect(page.locator("#guide")).toBeVisible();
    const press = async (step: string) => {
      await expect(page.locator("#guide")).toHaveAttribute("data-step", step);
      await reads("#guide", "#panel");
      await page.screenshot({ path: to(`step-${step}`) });
    };
    await press("claim");
    await page.getByRole("button", { name: "Claim this field" }).click();
    await press("plant");
    await panel.locator('button[data-do="plant"]').first().click();
    await press("harvest");
    await page.getByRole("button", { name: "Tend it" }).click();
    await panel.locator('button[data-do="harvest"]').click({ timeout: 60_000 });
    await expect(page.locator("#guide")).toHaveAttribute("data-step", "order");
    const seconds = (performance.now() - began) / 1_000;
    await page.screenshot({ path: to("step-order") });
    console.info(`the first harvest came after ${seconds.toFixed(1)} s`);
    expect(seconds).toBeLessThan(60);
  } finally {
    await cluster.stop();
  }
});

for (const language of ["en", "de"]) {
  test(`every size, ${language}`, async ({ browser }) => {
    test.setTimeout(120_000);
    const cluster = await Cluster.start("--bots", "20");
    try {
      const page = await browser.newPage();
      await page.goto(`${cluster.at(1)}/?lang=${language}`);
      const picture = async (name: string) => {
        for (const [width, height] of SIZES) {
          await page.setViewportSize({ width, height });
          // The map is painted anew for each.
          await page.waitForTimeout(700);
          await page.screenshot({ path: to(`${language}-${name}-${width}x${height}`) });
        }
      };
      await picture("name");
      await page.locator("dialog input").first().fill(WIDE);
      await page.locator("dialog button").first().click();
      await expect(page.locator("#guide")).toHaveAttribute("data-step", "claim");
      await picture("claim");
      await page.locator('#panel button[data-do="claim"]').click();
      await expect(page.locator("#guide")).toHaveAttribute("data-step", "plant");
      await picture("own");
    } finally {
      await cluster.stop();
    }
  });
}
