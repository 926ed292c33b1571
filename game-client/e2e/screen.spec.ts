/** A page gets the changes on its screen at once, and the others before they come into sight. */

import { decode } from "@msgpack/msgpack";
import { expect, test } from "@playwright/test";
import { Cluster, ONE_NODE } from "./cluster.ts";
import { Farmer, link, type Spot } from "./farmer.ts";
import { ALONE, chooseMiddle, follow, owner, sit } from "./seat.ts";

/** Both are in one chunk, and so are the screens around them: at this size of a field, a screen is 16 fields wide. */
const HERE: Spot = [30_925, 8_170];
const THERE: Spot = [30_945, 8_170];
const SIZE = 80;

test("a change beside the screen is held back until the player pans towards it", ALONE, async ({ context }) => {
  const cluster = await Cluster.start(...ONE_NODE);
  try {
    const sid = await Farmer.enter(cluster, "sid");
    const traffic: string[] = [];
    context.once("page", (page) =>
      page.on("websocket", (socket) => {
        socket.on("framesent", ({ payload }) => traffic.push((decode(payload as Buffer) as { type: string }).type));
        socket.on("framereceived", ({ payload }) => payload.includes("sid") && traffic.push("sid's land"));
      }),
    );
    const page = await sit(context, cluster, 1, "manny", link(HERE, SIZE));
    const witness = await sit(context, cluster, 1, "diego", link(THERE, SIZE));
    await chooseMiddle(witness);

    traffic.length = 0;
    await sid.does("claim", [THERE]);
    await expect(owner(witness)).toContainText("sid");
    // Any request of the page's own may take the change along.
    expect(traffic[0]).not.toBe("sid's land");

    await follow(page, link([HERE[0] + 10, HERE[1]], SIZE));
    await expect.poll(() => traffic, { timeout: 2_000 }).toEqual(expect.arrayContaining(["look", "sid's land"]));

    await follow(page, link(THERE, SIZE));
    await chooseMiddle(page);
    await expect(owner(page)).toContainText("sid");
    await sid.does("abandon", [THERE]);
    await expect(page.locator("#panel")).not.toContainText("sid", { timeout: 2_000 });
  } finally {
    await cluster.stop();
  }
});
