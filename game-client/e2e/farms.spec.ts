/** What a farm looks like close up: growing crops, animals, buildings and signs. */

import { expect, type Page, test } from "@playwright/test";
import { plate, plates, watchPlates } from "./canvas.ts";
import { Cluster, ONE_NODE } from "./cluster.ts";
import { Farmer, link, patch, type Spot } from "./farmer.ts";
import { ALONE, chooseMiddle, painted, sit } from "./seat.ts";
import { ICE_AGE } from "./worlds.ts";

/** Sheets have this size too, so nothing is stretched. */
const SIZE = 64;
/** The body of a mammoth, and the planks of a hut. */
const [FUR, PLANKS] = ["165,105,83", "182,124,72"];

let cluster: Cluster;
test.beforeAll(async () => {
  cluster = await Cluster.of(ICE_AGE, ...ONE_NODE);
});
test.afterAll(() => cluster.stop());
test.beforeEach(({ context }) => watchPlates(context));

/** The pixels of a field, by its distance from the middle of the view. */
function pixelsOf(page: Page, [dx, dy]: Spot): Promise<string> {
  return page.locator("#map").evaluate(
    (canvas: HTMLCanvasElement, { dx, dy, size }) => {
      const [x, y] = [canvas.width / 2 + (dx - 0.5) * size, canvas.height / 2 + (dy - 0.5) * size];
      return (
        canvas
          .getContext("2d")
          ?.getImageData(x, y + 1, size, size - 2)
          .data.join() ?? ""
      );
    },
    { dx, dy, size: SIZE },
  );
}

/** The number of these fields that show a patch of a colour. */
async function showing(page: Page, colour: string, fields: readonly Spot[]): Promise<number> {
  const all = await Promise.all(fields.map((field) => pixelsOf(page, field)));
  return all.filter((pixels) => pixels.includes(`${colour},255,`.repeat(3))).length;
}

const texts = async (page: Page) => (await plates(page)).map(({ says }) => says);

test("a crop shows six stages, and an idle map is drawn only for them", ALONE, async ({ context }) => {
  const home: Spot = [30_900, 8_140];
  const sid = await Farmer.enter(cluster, "sid");
  const beside: Spot = [home[0] + 1, home[1]];
  await sid.does("claim", [home, beside]);
  const page = await sit(context, cluster, 1, "watcher", link(beside, SIZE));
  await page.locator("#map").focus();
  await page.keyboard.press("Escape");
  await expect.poll(() => showing(page, FUR, patch([-1, 0], 2))).toBe(1);

  // Every frame begins by filling the whole canvas.
  const frames = await page.locator("#map").evaluateHandle((canvas: HTMLCanvasElement) => {
    const [to, counted] = [canvas.getContext("2d"), { frames: 0 }];
    if (!to) throw new Error("the map has a context");
    const fillRect = to.fillRect.bind(to);
    to.fillRect = (x, y, w, h) => {
      if (w === canvas.width) counted.frames += 1;
      fillRect(x, y, w, h);
    };
    return counted;
  });

  // Lichen takes 20 seconds.
  await sid.does("plant", [beside], { crop: "lichen" });
  const seen = new Set<string>();
  const soil = async () => (await showing(page, "139,98,64", [[0, 0]])) === 1;
  await expect.poll(soil, { intervals: [50] }).toBe(true);
  const look = async () => seen.add(await painted(page, 20)).size;
  await expect.poll(look, { intervals: [100], timeout: 25_000 }).toBe(6);

  expect((await sid.sees(beside)).crop?.ripe_ms).toBeLessThanOrEqual(Date.now());
  expect(await frames.evaluate(({ frames }) => frames)).toBeLessThan(20);
});

test("a farm has a few animals, and the panel names each field's character", async ({ context }) => {
  const manny = await Farmer.enter(cluster, "manny");
  await manny.does("claim", [...patch([30_920, 8_150], 5, 5), [30_927, 8_152]], { character: "mammoth" });
  const page = await sit(context, cluster, 1, "counter", link([30_922, 8_152], SIZE));

  await expect.poll(() => showing(page, FUR, [[5, 0]])).toBe(1);
  await expect.poll(() => showing(page, FUR, patch([-2, -2], 5, 5))).toBeGreaterThan(1);
  expect(await showing(page, FUR, patch([-2, -2], 5, 5))).toBeLessThan(8);

  // Of two fields side by side, at most one has an animal.
  await chooseMiddle(page);
  await expect(page.locator("#panel")).toContainText(/mammoth/i);
  await page.locator("#map").focus();
  await page.keyboard.press("ArrowLeft");
  await expect(page.locator("#panel h2")).toContainText("30921");
  await expect(page.locator("#panel")).toContainText(/mammoth/i);
});

test("a building reaches into the next chunk, and leaves nothing behind there", async ({ context }) => {
  const corner: Spot = [30_912, 8_128];
  const diego = await Farmer.enter(cluster, "diego");
  await diego.does("claim", [corner]);
  const page = await sit(context, cluster, 1, "surveyor", link(corner, SIZE));
  await expect.poll(() => showing(page, FUR, [[0, 0]])).toBe(1);
  const [west, northEast] = [await pixelsOf(page, [-1, 0]), await pixelsOf(page, [1, -1])];

  await diego.does("build", [corner], { building: "hut" });
  await expect.poll(() => showing(page, PLANKS, [[0, 0]])).toBe(1);
  await expect.poll(async () => (await pixelsOf(page, [-1, 0])) === west).toBe(false);

  await diego.does("abandon", [corner]);
  await expect.poll(async () => (await pixelsOf(page, [-1, 0])) === west).toBe(true);
  await expect.poll(async () => (await pixelsOf(page, [1, -1])) === northEast).toBe(true);
});

test("a sign appears, changes and disappears while a visitor watches", async ({ context }) => {
  const home: Spot = [30_940, 8_170];
  const ellie = await Farmer.enter(cluster, "ellie");
  await ellie.does("claim", [home]);
  await ellie.writesSign(home, "Welcome");
  const page = await sit(context, cluster, 1, "visitor", link(home, SIZE));
  await plate(page, "Welcome");

  await ellie.writesSign(home, "<b>Go away</b>");
  await plate(page, "<b>Go away</b>");
  expect(await texts(page)).not.toContain("Welcome");

  await ellie.writesSign(home, { text: "no string" });
  await expect.poll(() => texts(page)).toEqual(["ellie"]);

  await ellie.writesSign(home, "Back soon");
  await plate(page, "Back soon");
  await ellie.writesSign(home, undefined);
  await expect.poll(() => texts(page)).toEqual(["ellie"]);
});

test("no text reaches the neighbours' land", async ({ context }) => {
  const home: Spot = [30_960, 8_140];
  const [buck, rudy] = [await Farmer.enter(cluster, "buck"), await Farmer.enter(cluster, "rudy")];
  const ring = patch([-1, -1], 3, 3).filter(([dx, dy]) => dx !== 0 || dy !== 0);
  await buck.does("claim", [home]);
  await rudy.does(
    "claim",
    ring.map(([dx, dy]): Spot => [home[0] + dx, home[1] + dy]),
  );
  const page = await sit(context, cluster, 1, "reader", link(home, SIZE));
  await expect.poll(() => showing(page, FUR, [[0, 0]])).toBe(1);

  // The owner's name stands on the field to the north, and makes way for a board.
  const beside = () =>
    Promise.all(ring.filter(([dx, dy]) => dx !== 0 || dy >= 0).map((field) => pixelsOf(page, field)));
  await plate(page, "rudy");
  const before = (await beside()).join();
  for (const text of [`Z${"\u0316\u0301".repeat(38)}`, `\u202e${"שלום".repeat(18)}`, "\ufdfd".repeat(50)]) {
    await buck.writesSign(home, text);
    await plate(page, [...text.replace("\u202e", "")][0] ?? text);
    expect((await beside()).join() === before, text).toBe(true);
  }
});

test("of many signs three have a board, and another is read by choosing its field", async ({ context }) => {
  const fields = patch([30_890, 8_180], 4, 3);
  const crash = await Farmer.enter(cluster, "crash");
  await crash.does("claim", fields);
  for (const [nth, field] of fields.entries()) await crash.writesSign(field, `Row ${nth}`);
  const page = await sit(context, cluster, 1, "browser", link([30_890, 8_180], SIZE));
  await page.locator("#map").focus();
  await page.keyboard.press("Escape");

  const rows = async () => (await texts(page)).filter((text) => text.startsWith("Row")).sort();
  await expect.poll(rows).toEqual(["Row 10", "Row 11", "Row 9"]);
  await chooseMiddle(page);
  await expect.poll(rows).toContain("Row 0");
});
