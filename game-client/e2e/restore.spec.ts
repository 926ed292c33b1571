/** A page stays open while its world is restored from a backup. */

import { expect, test } from "@playwright/test";
import { Cluster } from "./cluster.ts";
import { chooseMiddle, owner, sit } from "./seat.ts";

test("an open page drops what a restore has undone, and its player goes on", async ({ context }) => {
  let cluster = await Cluster.start("--nodes", "1", "--voters", "1");
  try {
    const page = await sit(context, cluster, 1, "scrat", "#30930,8190,40");
    const claim = page.getByRole("button", { name: "Claim this field" });
    cluster.admin("backup create archive");
    await chooseMiddle(page);
    await claim.click();
    await expect(owner(page)).toHaveText("you");

    cluster = await cluster.restore("archive");
    await expect(owner(page)).toHaveText("nobody yet", { timeout: 30_000 });
    await claim.click();
    await expect(owner(page)).toHaveText("you");
  } finally {
    await cluster.stop();
  }
});
