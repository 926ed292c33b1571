/** The map shows changes that happened while the land was out of view. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, type Page, test } from "@playwright/test";
import { Cluster } from "./cluster.ts";
import { chooseMiddle, EXTENDED, follow, painted, sit } from "./seat.ts";
import { HASTY } from "./worlds.ts";

let folder: string;
let cluster: Cluster;
test.beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "icefarm-world-"));
  writeFileSync(join(folder, "hasty.toml"), HASTY);
  cluster = await Cluster.start("--world", join(folder, "hasty.toml"));
});
test.afterAll(async () => {
  await cluster.stop();
  rmSync(folder, { recursive: true, force: true });
});

/** Checks that a page that has just been opened at this place shows the same, up to `half` CSS pixels around the middle. */
async function isAsPaintedAfresh(page: Page, place: string, half: number): Promise<void> {
  const fresh = await page.context().newPage();
  await fresh.goto(`${cluster.at(1)}/${place}`);
  await fresh.waitForFunction(() => performance.getEntriesByName("first-land").length > 0);
  await expect.poll(async () => (await painted(page, half)) === (await painted(fresh, half))).toBe(true);
  await fresh.close();
}

test("a crop that ripened out of sight is ripe where it is seen again", EXTENDED, async ({ context }) => {
  const place = "#30940,8190,40";
  const page = await sit(context, cluster, 1, "scrat", place);
  // The inside of the field: on its edge there are marks for a moment.
  const inside = 12;
  await chooseMiddle(page);
  await page.getByRole("button", { name: "Claim this field" }).click();
  await expect(page.locator("#toasts")).toContainText("is yours");
  const bare = await painted(page, inside);
  await page.getByRole("button", { name: /^Plant lichen/ }).click();
  // The crop is seen at once. It is not young for long.
  await expect.poll(() => painted(page, inside)).not.toBe(bare);
  const young = await painted(page, inside);
  await expect(page.locator("#toasts")).toContainText("is planted");
  // Zoom out until no crops are drawn.
  await follow(page, "#30940,8190,0.2");
  await expect
    .poll(async () => {
      const answer = await fetch(`${cluster.at(1)}/v1/fields/30940/8190`);
      const { field } = (await answer.json()) as { field: { crop: { ripe_ms: number } } };
      return field.crop.ripe_ms < Date.now() - 1_000;
    })
    .toBe(true);
  await follow(page, place);
  await isAsPaintedAfresh(page, place, 20);
  expect(await painted(page, inside)).not.toBe(young);
});

test("no fence is left where land goes on in a chunk that comes later", async ({ context }) => {
  const authorization = `Bearer ${await cluster.player("diego")}`;
  for (const x of [30_975, 30_976]) {
    const headers = { authorization, "content-type": "application/json" };
    const claimed = await fetch(`${cluster.at(1)}/v1/fields/${x}/8190/claim`, { method: "POST", headers, body: "{}" });
    expect(claimed.status).toBe(200);
  }
  // Only the first of the two chunks is in view. The field at its edge is outside the screen, but already painted.
  const page = await sit(context, cluster, 1, "shira", "#30962,8190,96");
  await page.waitForFunction(() => performance.getEntriesByName("first-land").length > 0);
  const edge = "#30975,8190,96";
  await follow(page, edge);
  // Compare the fields on both sides of the edge.
  await isAsPaintedAfresh(page, edge, 140);
});
