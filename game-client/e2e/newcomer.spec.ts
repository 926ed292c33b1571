/** What new players see, and players who have not played for a while. */

import { expect, type Page, test } from "@playwright/test";
import { Cluster } from "./cluster.ts";
import { ALONE, chooseMiddle, drag, EXTENDED, follow, owner, press, sit } from "./seat.ts";
import { SIZES, WIDE } from "./sizes.ts";
import { HASTY } from "./worlds.ts";

let cluster: Cluster;
test.beforeAll(async () => {
  cluster = await Cluster.of(HASTY);
});
test.afterAll(() => cluster.stop());

async function give(token: string, x: number, y: number, deed: string, body: object = {}): Promise<void> {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const url = `${cluster.at(1)}/v1/fields/${x}/${y}/${deed}`;
  const answer = await fetch(url, { method: "POST", headers, body: JSON.stringify(body) });
  if (answer.status !== 200) throw new Error(`${url}: ${await answer.text()}`);
}

async function enter(page: Page, name: string): Promise<void> {
  await page.getByLabel("Choose a name").fill(name);
  await page.getByRole("button", { name: "Start playing" }).click();
  await expect(page.locator("#purse")).toContainText(name);
}

test("who comes back without a link stands before the own land, ripe fields first", async ({ context }) => {
  const token = await cluster.player("scrat");
  for (const x of [30_720, 30_930, 30_990]) await give(token, x, 8_190, "claim");
  await give(token, 30_930, 8_190, "plant", { crop: "lichen" });
  await expect
    .poll(async () => {
      const { field } = (await (await fetch(`${cluster.at(1)}/v1/fields/30930/8190`)).json()) as {
        field: { crop: { ripe_ms: number } };
      };
      return field.crop.ripe_ms < Date.now();
    })
    .toBe(true);
  const page = await context.newPage();
  await page.addInitScript(
    (player) => localStorage.setItem("icefarm.player", player),
    JSON.stringify({ name: "scrat", token }),
  );
  await page.goto(cluster.at(1));
  const heading = page.locator("#panel h2");
  await expect(heading).toHaveText("Field 30930, 8190");
  await expect(page.locator("#panel").getByRole("button", { name: /^Harvest/ })).toBeVisible();
  // The next press leads to the rest of the player's land.
  await page.locator("#map").focus();
  await page.keyboard.press("j");
  await expect(heading).toHaveText(/^Field 30(720|990), 8190$/);
});

test("the field that somebody has chosen stays chosen, whoever takes the one of the first steps", async ({
  context,
}) => {
  const page = await context.newPage();
  await page.goto(`${cluster.at(1)}/#30940,8190,40`);
  await enter(page, "crash");
  const heading = page.locator("#panel h2");
  await expect(heading).toHaveText("Field 30940, 8190");
  await page.locator("#map").focus();
  for (const _ of "123") await page.keyboard.press("ArrowRight");
  await expect(heading).toHaveText("Field 30943, 8190");
  await give(await cluster.player("eddie"), 30_940, 8_190, "claim");
  // Only when the page knows of it does the player return.
  await expect(page.locator("#leaders")).toContainText("eddie");
  await page.keyboard.press("ArrowLeft");
  await page.keyboard.press("ArrowLeft");
  await page.keyboard.press("ArrowLeft");
  await expect(owner(page)).toContainText("eddie");
  await expect(heading).toHaveText("Field 30940, 8190");
});

test(
  "the first steps go on when the page is loaded again, and the view stays where it was",
  EXTENDED,
  async ({ context }) => {
    const page = await context.newPage();
    const guide = page.locator("#guide");
    await page.goto(`${cluster.at(1)}/#30970,8190,40`);
    await enter(page, "louis");
    await page.getByRole("button", { name: "Claim this field" }).click();
    await expect(guide).toHaveAttribute("data-step", "plant");
    await follow(page, "#30975,8195,40");
    await page.reload();
    await expect(guide).toHaveAttribute("data-step", "plant");
    await expect(page.locator("#purse")).toContainText("1 field");
    expect(new URL(page.url()).hash).toBe("#30975,8195,40");
    await follow(page, "#30970,8190,40");
    await chooseMiddle(page);
    await page.locator('#panel button[data-do="plant"]').first().click();
    await expect(guide).toHaveAttribute("data-step", "harvest");
    await page.getByRole("button", { name: "Skip tutorial" }).click();
    await page.reload();
    await expect(page.locator("#purse")).toContainText("1 field");
    await expect(guide).toBeHidden();
  },
);

test("a player who returns without land gets the first steps again", EXTENDED, async ({ context }) => {
  const first = await context.newPage();
  await first.goto(cluster.at(1));
  await enter(first, "granny");
  await expect(first.locator("#guide")).toHaveAttribute("data-step", "claim");
  await first.close();

  const page = await context.newPage();
  await page.goto(cluster.at(1));
  await expect(page.locator("#guide")).toHaveAttribute("data-step", "claim");
  await expect(page.locator("#guide")).toBeVisible();
});

test("the recovery code is offered after the first harvest, and the first drag leaves room", async ({ page }) => {
  await page.goto(`${cluster.at(1)}/#30730,8135,28`);
  await enter(page, "peaches");
  await press(page, "Claim this field");
  await page.getByRole("button", { name: /^Plant lichen/ }).click();
  await expect(page.locator("#notice")).toBeHidden();
  await page.locator('#panel [data-do="harvest"]').click();
  await press(page, "Show my code");
  await expect(page.locator("dialog output")).toHaveText(/^\w{4}(-\w{4}){3}$/);
  await press(page, "Close");
  await expect(page.locator("#guide")).toContainText("Choose several");
  await expect(page.locator("#orders .first")).toBeVisible();
  const [hint, orders] = await Promise.all(["#guide", "#orders"].map((card) => page.locator(card).boundingBox()));
  expect(hint && hint.y + hint.height).toBeLessThan(orders?.y ?? 0);
  await drag(page, 8, 28);
  await expect(page.locator("#guide")).toBeHidden();
  await expect(page.locator("#several")).toContainText("leaves room for 39 more");
  await press(page, "Claim 24");
  await expect(page.locator("#purse")).toContainText("25 fields");
  await expect(page.locator("#several")).toContainText("you have 64 of 64 fields in this area.");

  await page.getByRole("button", { name: /^Plant lichen on 25/ }).click();
  await page.getByRole("button", { name: /^Harvest 25/ }).click();
  await press(page, "Deliver");
  // Harvests count from the start, so the second order is complete too.
  await expect(page.locator("#guide")).toContainText("Your next order is 24 × lichen");
  await press(page, "Got it");
  await expect(page.locator("#orders .first")).toContainText(/24 of 24.*Deliver/);
});

test("the first field may be bought, with what grows on it", EXTENDED, async ({ browser }) => {
  const seller = await cluster.player("gavin");
  for (const [x, crop, step] of [
    [30_980, undefined, "plant"],
    [30_981, "lichen", "harvest"],
  ] as const) {
    await give(seller, x, 8_190, "claim");
    if (crop) await give(seller, x, 8_190, "plant", { crop });
    await give(seller, x, 8_190, "offer", { price: 5 });
    const context = await browser.newContext();
    const page = await context.newPage();
    await page.goto(`${cluster.at(1)}/#${x},8190,40`);
    await enter(page, `buyer of ${x}`);
    await expect(page.locator("#guide")).toHaveAttribute("data-step", "claim");
    // The guide also chooses a field, a moment later.
    await expect(page.locator("#panel")).toBeVisible();
    await follow(page, `#${x},8190,40`);
    await chooseMiddle(page);
    await page.getByRole("button", { name: "Buy it for 5 acorns" }).click();
    await expect(page.locator("#guide")).toHaveAttribute("data-step", step);
    await context.close();
  }
});

test("who enters in one tab plays in the others, too", async ({ context }) => {
  const [first, second, third] = [await context.newPage(), await context.newPage(), await context.newPage()];
  for (const page of [first, second, third]) {
    await page.goto(`${cluster.at(1)}/#30985,8190,40`);
    await expect(page.getByLabel("Choose a name")).toBeVisible();
  }
  await third.getByRole("button", { name: "Just look around" }).click();
  await enter(first, "shira");
  await expect(second.locator("#purse")).toContainText("shira");
  await expect(second.getByRole("dialog")).toBeHidden();
  await third.getByRole("button", { name: "Play" }).click();
  await expect(third.locator("#purse")).toContainText("shira");
});

test("nothing is black while one zooms, and the way back leads back", ALONE, async ({ context }) => {
  const page = await sit(context, cluster, 1, "traveller", "#30940,8190,40");
  await page.waitForFunction(() => performance.getEntriesByName("first-land").length > 0);
  // The whole world, which stands in for what is not painted yet, is computed after the land in view.
  await page.waitForFunction(() => {
    const small = document.querySelector<HTMLCanvasElement>("#minimap");
    const [red] = small?.getContext("2d")?.getImageData(small.width / 2, small.height / 2, 1, 1).data ?? [];
    return red !== undefined && red !== 11;
  });
  await page.evaluate(() => {
    const canvas = document.querySelector<HTMLCanvasElement>("#map");
    const to = canvas?.getContext("2d");
    if (!canvas || !to) throw new Error("there is no map");
    const watched = globalThis as unknown as { black: number; frames: number };
    watched.black = 0;
    watched.frames = 0;
    const look = () => {
      watched.frames += 1;
      // (Zoomed out, the world ends to the north and west of the middle.)
      for (const part of [0.5, 0.55, 0.6]) {
        const [red, green, blue] = to.getImageData(canvas.width * part, canvas.height * 0.6, 1, 1).data;
        if (red === 11 && green === 26 && blue === 43) watched.black += 1;
      }
      requestAnimationFrame(look);
    };
    requestAnimationFrame(look);
  });
  await page.locator("#map").hover({ position: { x: 640, y: 300 } });
  for (let nth = 0; nth < 20; nth += 1) await page.mouse.wheel(0, 240);
  await page.waitForFunction(() => location.hash.startsWith("#500000,500000,"));
  const seen = await page.evaluate(() => {
    const { black, frames } = globalThis as unknown as { black: number; frames: number };
    return { black, frames };
  });
  expect(seen.frames).toBeGreaterThan(5);
  expect(seen.black).toBe(0);

  const before = new URL(page.url()).hash;
  await page.locator("#minimap").click({ position: { x: 20, y: 20 } });
  await expect.poll(() => new URL(page.url()).hash).not.toBe(before);
  await page.goBack();
  await expect.poll(() => new URL(page.url()).hash).toBe(before);
});

test("German players read German", async ({ context }) => {
  const page = await context.newPage();
  await page.goto(`${cluster.at(1)}/?lang=de#30950,8190,40`);
  await page.getByLabel("Such dir einen Namen aus").fill("ellie");
  await page.getByRole("button", { name: "Losspielen" }).click();
  await expect(page.locator("html")).toHaveAttribute("lang", "de");
  await expect(page.getByRole("button", { name: "Dieses Feld nehmen" })).toBeVisible();
  await expect(page.locator("body")).not.toContainText(/\b(the|field|claim|you)\b/i);
});

test("on screens of every size nothing lies over anything else and the main action is in sight", async ({
  context,
}) => {
  // The page may take a while to ask for offers again, and large screens are painted slowly.
  test.slow();
  const wide = await cluster.player(WIDE);
  await give(wide, 30_961, 8_190, "claim");
  const page = await context.newPage();
  await page.goto(`${cluster.at(1)}/#30960,8190,40`);
  await enter(page, WIDE.replaceAll("w", "v"));
  // The guide also chooses a field, a moment later: not the nearest one, but one with room around it.
  await expect(page.locator("#panel h2")).toHaveText("Field 30958, 8188");
  const offered = await fetch(`${cluster.at(1)}/v1/trades`, {
    method: "POST",
    headers: { authorization: `Bearer ${wide}`, "content-type": "application/json" },
    body: JSON.stringify({
      with: WIDE.replaceAll("w", "v"),
      give: { fields: [[30_961, 8_190]], acorns: 0 },
      want: { fields: [], acorns: 5 },
    }),
  });
  expect(offered.status).toBe(201);
  await expect(page.locator("#trades")).toBeVisible({ timeout: 20_000 });
  for (const [width, height] of SIZES) {
    await page.setViewportSize({ width, height });
    for (const x of [30_960, 30_961]) {
      await follow(page, `#${x},8190,40`);
      await chooseMiddle(page);
      await expect(page.locator("#panel h2")).toHaveText(`Field ${x}, 8190`);
      if (x === 30_960)
        await expect(page.getByRole("button", { name: "Claim this field" })).toBeInViewport({ ratio: 1 });
      const wrong = await page.evaluate(() => {
        const cards = [
          "panel",
          "notice",
          "guide",
          "orders",
          "purse",
          "trades",
          "leaders",
          "minimap",
          "badge",
          "news",
        ].flatMap((id) => {
          const card = document.getElementById(id);
          return card && card.offsetParent !== null ? [{ id, box: card.getBoundingClientRect() }] : [];
        });
        const beyond = cards.filter(
          ({ box }) => box.left < 0 || box.top < 0 || box.right > innerWidth + 0.5 || box.bottom > innerHeight + 0.5,
        );
        const over = cards.flatMap((one, nth) =>
          cards.slice(nth + 1).flatMap((other) => {
            const wide = Math.min(one.box.right, other.box.right) - Math.max(one.box.left, other.box.left);
            const high = Math.min(one.box.bottom, other.box.bottom) - Math.max(one.box.top, other.box.top);
            return wide > 1 && high > 1 ? [`${one.id} and ${other.id}`] : [];
          }),
        );
        const scrolls = document.documentElement.scrollWidth > innerWidth;
        return [...beyond.map(({ id }) => `${id} is cut off`), ...over, ...(scrolls ? ["the page scrolls"] : [])];
      });
      expect(wrong, `${width} x ${height}, field ${x}`).toEqual([]);
    }
  }
});
