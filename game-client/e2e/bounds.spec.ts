/** The map of a world with camps and colours of its own, and without a history service. */

import { readFileSync } from "node:fs";
import { expect, type Page, test } from "@playwright/test";
import { colourAt, plate, watchPlates } from "./canvas.ts";
import { Cluster } from "./cluster.ts";
import { Farmer, link, patch, type Spot } from "./farmer.ts";
import { chooseMiddle, follow, press, register, sit, sitAs } from "./seat.ts";

const COMMONS = readFileSync(new URL("../../maps/worlds/commons.toml", import.meta.url), "utf8");
/** Its chunk ends four fields further east. */
const CAMP: Spot = [30_971, 8_160];
const TOTEM: Spot = [30_960, 8_160];
const SIZE = 40;

let cluster: Cluster;
let manny: Farmer;
test.beforeAll(async () => {
  const world = `${COMMONS}\n[theme.terrains.snow]\nname = "dust"\ncolour = "#c1440e"\n`;
  cluster = await Cluster.of(world, "--nodes", "1", "--voters", "1");
  manny = await Farmer.enter(cluster, "manny");
  await manny.does("build", [CAMP], { building: "camp" });
  await manny.does("claim", [TOTEM, ...patch([CAMP[0], CAMP[1] + 1], 2)]);
  await manny.does("build", [TOTEM], { building: "totem" });
});
test.afterAll(() => cluster.stop());

/** How much the hue at a distance from the middle differs from the plain ground's. Fields vary in brightness, which does not count. */
async function tint(page: Page, dx: number, dy: number): Promise<number> {
  // The ground has dark specks, so the plainest of several pixels counts.
  const colours = await Promise.all([0, 5, 10].map((more) => colourAt(page, dx, dy + more)));
  return Math.min(...colours.map(([red = 0, green = 0]) => Math.abs(red - green - (0xc1 - 0x44))));
}

const PLAIN = 3;

test("the terrain has the theme's colour, close up and from afar", async ({ context }) => {
  const page = await sit(context, cluster, 1, "martian", "#30880,8180,40");
  await expect.poll(() => tint(page, 0, 0)).toBeLessThan(PLAIN);
  await follow(page, "#30880,8180,0.8");
  await expect(page.locator("#leaders h2")).toHaveText("Settlements");
  await expect.poll(() => tint(page, 0, 0)).toBeLessThan(PLAIN);
});

test("the map shows a chunk's border and allowance, a camp's reserve, and a building's reach", async ({ context }) => {
  await watchPlates(context);
  const page = await sitAs(context, cluster, 1, manny, link(CAMP, SIZE));
  await plate(page, "Your fields in this area: 4 of 64");
  await expect.poll(() => tint(page, -4 * SIZE, 0)).toBeLessThan(PLAIN);
  expect(await tint(page, -3 * SIZE, 0)).toBeGreaterThan(PLAIN);
  expect(await tint(page, 4.5 * SIZE, 0)).toBeGreaterThan(4 * PLAIN);

  await follow(page, link(TOTEM, SIZE));
  await expect.poll(() => tint(page, SIZE, 0)).toBeLessThan(PLAIN);
  await chooseMiddle(page);
  await expect.poll(() => tint(page, SIZE, 0)).toBeGreaterThan(PLAIN);
  expect(await tint(page, 2 * SIZE, 0)).toBeLessThan(PLAIN);
});

test("a newcomer begins beside a neighbour, where a camp can be founded", async ({ page }) => {
  await page.goto(cluster.at(1));
  await register(page, "newcomer");
  await page.getByRole("button", { name: /^Found your camp here/ }).click();
  await expect(page.locator("#toasts")).toContainText("Your camp stands");
  await expect(page.locator("#leaders")).toContainText("manny");
});

test("without a history service the page says so, and one can still visit", async ({ context }) => {
  const page = await sit(context, cluster, 1, "gast", "?lang=de#500000,500000,32");
  await press(page, "Nachbarn");
  await press(page, "Ranglisten");
  await expect(page.locator("#directory")).toContainText("keine Chronik");
  await page.getByRole("searchbox").fill("manny");
  await press(page, "Besuchen");
  await expect(page.locator("#panel")).toContainText("manny");
  await press(page, "Diesen Hof wachsen sehen");
  await expect(page.locator("#timelapse")).toContainText("keine Chronik");
});
