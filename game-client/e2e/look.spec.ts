/** Looking around: links, the edges of the world, keyboard, mouse and touch, and accessibility. */

import { AxeBuilder } from "@axe-core/playwright";
import type { messages } from "@icefarm/sdk";
import { decode } from "@msgpack/msgpack";
import { expect, type Page, test } from "@playwright/test";
import { Cluster, NAMED } from "./cluster.ts";
import { ALONE, chooseMiddle, follow, owner, sit } from "./seat.ts";

let cluster: Cluster;
test.beforeAll(async () => {
  cluster = await Cluster.start("--bots", "12");
});
test.afterAll(() => cluster.stop());

/** The colour of the map at a point, as numbers. */
function pixel(page: Page, x: number, y: number): Promise<number[]> {
  return page.evaluate(
    ([x = 0, y = 0]) => {
      const canvas = document.querySelector<HTMLCanvasElement>("#map");
      return [...(canvas?.getContext("2d")?.getImageData(x, y, 1, 1).data ?? [])];
    },
    [x, y],
  );
}

const LEVELS = ["strong", "bounded", "session", "eventual"];
const VOID = [11, 26, 43, 255];
/** A newcomer's page asks for sites, and then looks at level 0. */
const DIRECT = "sites, 0";

test("the last field of the world is as near as the first", async ({ context }) => {
  for (const [nth, corner] of [999_999, 0].entries()) {
    const page = await sit(context, cluster, 1, `corner-${nth}`, `#${corner},${corner},32`);
    await chooseMiddle(page);
    await expect(page.locator("#panel h2")).toHaveText(`Field ${corner}, ${corner}`);
    expect(page.url()).toContain(`#${corner},${corner},32`);
    await page.keyboard.press("Escape");
    // There is land within the world and nothing beyond it, and the edge between them is exact to the pixel.
    const box = await page.locator("#map").boundingBox();
    const [mx, my] = [(box?.width ?? 0) / 2, (box?.height ?? 0) / 2];
    const [inside, outside] = corner === 0 ? [8, -18] : [-8, 18];
    await expect.poll(() => pixel(page, mx + inside, my + inside)).not.toEqual(VOID);
    expect(await pixel(page, mx + outside, my + inside)).toEqual(VOID);
    expect(await pixel(page, mx + inside, my + outside)).toEqual(VOID);
  }
});

/** Moves the view; returns how many milliseconds after the last movement the page had a link that ends like this. */
async function linkLag(page: Page, ending: string, move: () => Promise<void>): Promise<number> {
  const watch = await page.evaluateHandle((ending) => {
    let moved = 0;
    const note = () => {
      moved = performance.now();
    };
    for (const kind of ["pointermove", "wheel"]) addEventListener(kind, note, { capture: true });
    const lag = new Promise<number>((settle) => {
      const look = () => {
        if (location.hash.endsWith(ending)) settle(performance.now() - moved);
        else setTimeout(look, 10);
      };
      look();
    });
    return { lag };
  }, ending);
  await move();
  return watch.evaluate(({ lag }) => lag);
}

test("the link follows the view within half a second, and a link leads back", ALONE, async ({ context }) => {
  const page = await sit(context, cluster, 1, "wanderer", "#30960,8190,24");
  const drag = async () => {
    await page.locator("#map").hover({ position: { x: 640, y: 300 } });
    await page.mouse.down();
    await page.mouse.move(400, 300, { steps: 5 });
    await page.mouse.up();
  };
  const zoom = (pixels: number) => () => page.mouse.wheel(0, pixels);
  const dragged = [
    await linkLag(page, "#30970,8190,24", drag),
    await linkLag(page, "#30980,8190,24", drag),
    await linkLag(page, "#30990,8190,24", drag),
  ];
  const zoomed = [
    await linkLag(page, ",65", zoom(-360)),
    await linkLag(page, ",24", zoom(360)),
    await linkLag(page, ",65", zoom(-360)),
  ];
  // The middle one counts: the machine may hesitate once.
  for (const lags of [dragged, zoomed]) {
    lags.sort((a, b) => a - b);
    console.info(`the link followed after ${lags.map(Math.round).join(", ")} ms`);
    expect(lags[1]).toBeLessThanOrEqual(500);
  }
  await follow(page, "#500000,500000,8");
  await chooseMiddle(page);
  await expect(page.locator("#panel h2")).toHaveText("Field 500000, 500000");
});

test("one can play with keys alone, and is told what others see", async ({ page }) => {
  await page.goto(`${cluster.at(2)}/#30700,8190,32`);
  await expect(page.getByLabel("Choose a name")).toBeFocused();
  await page.keyboard.type("keys-only");
  await page.keyboard.press("Enter");
  await expect(page.locator("#purse")).toContainText("keys-only");
  await expect(page.locator("#guide")).toContainText("1 of 4");
  const before = await page.locator("#panel h2").textContent();
  await page.locator("#map").focus();
  await expect(page.locator("#cursor")).toContainText(/free/);
  const claim = page.getByRole("button", { name: "Claim this field" });
  await expect(claim).toBeEnabled();
  await page.keyboard.press("Enter");
  await expect(claim).toBeFocused();
  await page.keyboard.press("Enter");
  await expect(page.locator("#guide")).toContainText("2 of 4");
  await expect(owner(page)).toContainText("you");
  // Pressing Enter once too often has no effect, and the next action is only one Tab away.
  await page.keyboard.press("Enter");
  await page.keyboard.press("Tab");
  await expect(page.getByRole("button", { name: /^Plant lichen/ })).toBeFocused();
  await page.locator("#map").focus();
  await page.keyboard.press("p");
  await expect(page.locator("#guide")).toContainText("3 of 4");
  await page.keyboard.press("t");
  await expect(page.locator("#toasts")).toContainText("is tended");
  // Until the crop is ripe, everything that can be done with this field is folded.
  await page.keyboard.press("Enter");
  await expect(page.locator("#panel summary").first()).toBeFocused();
  await page.locator("#map").focus();
  await page.keyboard.press("ArrowDown");
  await expect(page.locator("#panel h2")).not.toHaveText(before ?? "");
  await page.keyboard.press("j");
  const link = page.url();
  await page.keyboard.down("d");
  await page.waitForFunction((link) => location.href !== link, link);
  await page.keyboard.up("d");
  await page.keyboard.press("Escape");
  await expect(page.locator("#panel")).toBeHidden();
});

test("one plays on with the keys after pressing a button with the mouse", async ({ context }) => {
  const page = await sit(context, cluster, 1, "both-hands", "#30700,8200,32");
  const toasts = page.locator("#toasts");
  await chooseMiddle(page);
  await page.locator("#panel .choices label").nth(2).click();
  await page.keyboard.press("c");
  await expect(toasts).toContainText("is yours");
  await page.getByRole("button", { name: /^Plant lichen/ }).click();
  await page.keyboard.press("h");
  await expect(toasts).toContainText("This isn’t ripe yet.");
  await page.getByText("Sell or give up").click();
  const price = page.getByLabel("Price in acorns");
  await price.click();
  await page.keyboard.type("c5");
  await expect(price).toHaveValue("c5");
});

test("one plays as well where the world has a name and no TLS, as in a house's own network", async ({ page }) => {
  await page.goto(`${cluster.at(1).replace("127.0.0.1", NAMED)}/#30720,8190,32`);
  expect(await page.evaluate(() => isSecureContext)).toBe(false);
  await page.getByLabel("Choose a name").fill("housemate");
  await page.getByRole("button", { name: "Start playing" }).click();
  await expect(page.locator("#purse")).toContainText("housemate");
  await page.getByRole("button", { name: "Claim this field" }).click();
  await expect(page.locator("#guide")).toContainText("2 of 4");
});

test("newcomers begin where there is life, found with one request and no wait in vain", ALONE, async ({ browser }) => {
  const took: number[] = [];
  const looks: string[] = [];
  for (let nth = 0; nth < 3; nth += 1) {
    const context = await browser.newContext();
    const page = await context.newPage();
    const levels: unknown[] = [];
    const noteRequest = (url: string) => {
      const level = /\/v1\/tiles\/(\d)\//.exec(url)?.[1];
      if (level) levels.push(level);
      if (url.includes("/v1/sites")) levels.push("sites");
    };
    page.on("request", (request) => noteRequest(request.url()));
    page.on("websocket", (socket) =>
      socket.on("framesent", ({ payload }) => {
        const said = decode(payload as Buffer, { useBigInt64: true }) as Record<string, unknown>;
        if (said["type"] === "look") levels.push(said["level"]);
        if (said["type"] === "request") noteRequest(String(said["path"]));
      }),
    );
    await page.goto(cluster.at(1));
    await page.waitForFunction(() => performance.getEntriesByName("first-land").length > 0);
    took.push(await page.evaluate(() => performance.getEntriesByName("first-land")[0]?.startTime ?? 0));
    // Only if the site has no neighbours does the page search the world for players.
    const look = levels.slice(0, 2).join(", ");
    looks.push(look);
    if (look === DIRECT) {
      await page.getByRole("button", { name: "Just look around" }).click();
      await expect(page.locator("#leaders")).toContainText(
        /Frost|Tusk|Moss|Flint|Reed|Drift|Birch|Floe|Antler|Ember|Sleet/,
      );
    }
    await context.close();
  }
  // That may happen once, if the machine hesitates.
  expect(looks.filter((look) => look !== DIRECT).length, looks.join("; ")).toBeLessThanOrEqual(1);
  // How long this takes depends on the machine, above all on how fast it paints.
  console.info(`first land after ${took.map(Math.round).join(", ")} ms`);
});

for (const [what, prepare] of [
  ["the page of a newcomer", async () => {}],
  [
    "the page of somebody who plays",
    async (page: Page) => {
      await page.getByLabel("Choose a name").fill(`axe-${Date.now()}`);
      await page.getByRole("button", { name: "Start playing" }).click();
      await page.getByRole("button", { name: "Claim this field" }).click();
      await expect(page.getByRole("button", { name: /^Plant lichen/ })).toBeVisible();
    },
  ],
] as const) {
  test(`${what} has no serious barrier`, async ({ page }) => {
    // (This is where bots leave fields to people.)
    await page.goto(`${cluster.at(1)}/#30984,8191,32`);
    await expect(page.getByLabel("Choose a name")).toBeVisible();
    await prepare(page);
    await barriers(page);
  });
}

test("the console draws nodes, shards and consistency levels, and has no serious barrier", async ({ page }) => {
  // The audit samples reads, so it may take several.
  await expect(async () => {
    for (const read of LEVELS)
      await fetch(`${cluster.at(1)}/v1/fields/30930/8190?read=${read.replace("bounded", "bounded:500")}`);
    const audit = (await (await fetch(`${cluster.at(1)}/v1/cluster/consistency`)).json()) as messages.Consistency;
    expect(audit.levels.filter(({ answered }) => answered > 0)).toHaveLength(LEVELS.length);
  }).toPass({ intervals: [20], timeout: 10_000 });
  await page.goto(`${cluster.at(1)}/console`);
  await expect(page.locator("#state")).toContainText("3 of 3 nodes up · 16 shards");
  await expect(page.locator("svg.shards rect")).toHaveCount(16);
  await page.locator("svg.shards rect").first().click();
  await expect(page.locator("#chosen")).toContainText("leader");
  for (const level of LEVELS) {
    await expect(page.locator("#levels tbody tr", { hasText: level }).locator(".stack .p50").first()).toBeVisible();
  }
  await expect(page.getByRole("alert")).toHaveCount(0);
  await barriers(page);
});

test("in the console a shard has the colour of the node that leads it", async ({ page }) => {
  await page.goto(`${cluster.at(1)}/console`);
  await expect(page.locator("svg.shards rect")).toHaveCount(16);
  const { nodes, shards } = await page.evaluate(() => ({
    nodes: [...document.querySelectorAll(".node h3")].map((title) => {
      const { backgroundColor } = getComputedStyle(title.querySelector(".chip") ?? title);
      return [title.textContent?.split(" ")[0] ?? "", backgroundColor] as const;
    }),
    shards: [...document.querySelectorAll("svg.shards rect")].map(
      (tile) => [tile.ariaLabel?.match(/\bn\d\b/)?.[0] ?? "", getComputedStyle(tile).fill] as const,
    ),
  }));
  const colours = new Map(nodes);
  expect(new Set(colours.values()).size).toBe(3);
  expect(shards).toEqual(shards.map(([leader]) => [leader, colours.get(leader)]));
});

test("the console explains an empty audit, and raises an alert for a false receipt", async ({ page }) => {
  // No sound cluster issues a false receipt, so the audit is made up.
  let audit: messages.Consistency = {
    outcome: "ok",
    levels: [],
    reads: [],
    convergence: [],
    false_receipts: 0,
    alarms: [],
    missing: [],
  };
  await page.route("**/v1/cluster/consistency", (route) => route.fulfill({ json: audit }));
  await page.goto(`${cluster.at(1)}/console`);
  await expect(page.getByText("No reads were sampled yet")).toBeVisible();
  const alarm = { node: "n2", found_by: "n1", shard: 3, slot: 9, level: "bounded", bound_ms: 40, staleness_ms: 900 };
  const slow = { leader_region: "<b>north</b>", region: "south", samples: 5, timed_out: 2, time_ms: null };
  audit = { ...audit, convergence: [slow], false_receipts: 1, alarms: [alarm] };
  await page.reload();
  await expect(page.getByRole("alert")).toContainText("n2 stated a bound of 40 ms but was at least 900 ms behind");
  await expect(page.locator("#convergence")).toContainText("Leader in <b>north</b>");
  await expect(page.locator("#convergence")).toContainText("2 of 5 timed out");
});

test("on a phone everything that is needed fits", async ({ browser }) => {
  const context = await browser.newContext({ viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true });
  const page = await sit(context, cluster, 1, "thumbs", "#30980,8190,32");
  const map = await page.locator("#map").boundingBox();
  await page.locator("#map").tap({ position: { x: (map?.width ?? 0) / 2, y: (map?.height ?? 0) / 2 } });
  await page.getByRole("button", { name: "Claim this field" }).tap();
  await expect(owner(page)).toContainText("you");
  const wide = await page.evaluate(() => document.documentElement.scrollWidth);
  expect(wide).toBeLessThanOrEqual(390);
  for (const id of ["#panel", "#purse", "#badge", "#help"]) {
    const box = await page.locator(id).boundingBox();
    expect(box && box.x >= 0 && box.x + box.width <= 390 && box.y + box.height <= 844, id).toBe(true);
  }
  // What is unfolded comes into view, and an offer takes the place of the chosen field until another one is chosen.
  await page.getByText("Sell or give up").tap();
  await expect(page.getByRole("button", { name: "Give up this field" })).toBeInViewport({ ratio: 1 });
  await page.getByRole("button", { name: "Put it into a trade" }).tap();
  await expect(page.getByLabel("Acorns for you")).toBeInViewport({ ratio: 1 });
  await expect(page.locator("#panel")).toBeHidden();
  await page.touchscreen.tap(195, 700);
  await expect(page.locator("#panel")).toBeVisible();
  await expect(page.getByLabel("Acorns for you")).toBeHidden();
  await context.close();
});

/** Whether the panel covers the field that it is about, or a part of it. */
function isCovered(page: Page): Promise<boolean> {
  return page.evaluate(() => {
    const [, row = 0, width = 0] = location.hash.slice(1).split(",").map(Number);
    const chosen = Number(document.querySelector("#panel h2")?.textContent?.split(", ")[1]);
    const middle = (document.querySelector("#map")?.clientHeight ?? 0) / 2;
    return middle + (chosen + 1 - row) * width > (document.querySelector("#panel")?.getBoundingClientRect().top ?? 0);
  });
}

test("a panel that grows while the view still moves does not cover its field in the end", async ({ browser }) => {
  const context = await browser.newContext({ viewport: { width: 375, height: 667 }, hasTouch: true, isMobile: true });
  const page = await sit(context, cluster, 1, "growing", "#30980,8200,32");
  // As when the land is known only after the panel has opened.
  await page.evaluate(() => {
    const panel = document.querySelector<HTMLElement>("#panel");
    panel?.style.setProperty("height", "40px");
    const grow = (frames: number) => {
      if (frames > 0) requestAnimationFrame(() => grow(frames - 1));
      else panel?.style.setProperty("height", "400px");
    };
    new MutationObserver(() => grow(4)).observe(panel ?? document.body, { attributeFilter: ["hidden"] });
  });
  await page.touchscreen.tap(187, 620);
  await expect(page.locator("#panel")).toHaveCSS("height", /^[23]\d\d/);
  await expect.poll(() => isCovered(page)).toBe(false);
  await context.close();
});

test("a tap chooses a field, presses nothing in the panel that opens there, and the field stays in sight", async ({
  browser,
}) => {
  const context = await browser.newContext({ viewport: { width: 375, height: 667 }, hasTouch: true, isMobile: true });
  // (Bots do not come here: both fields stay free.)
  const page = await sit(context, cluster, 1, "one-tap", "#30690,8200,32");
  await chooseMiddle(page);
  const claim = await page.getByRole("button", { name: "Claim this field" }).boundingBox();
  if (!claim) throw new Error("the field is free");
  await page.getByRole("button", { name: "Close" }).tap();
  await page.touchscreen.tap(claim.x + claim.width / 2, claim.y + claim.height / 2);
  await expect(page.locator("#panel")).toBeVisible();
  await expect.poll(() => isCovered(page)).toBe(false);
  await expect(owner(page)).toContainText("nobody yet");
  // At the same point it could count as the second half of a double tap, which the panel ignores.
  await page.getByRole("button", { name: "Claim this field" }).tap({ position: { x: 20, y: claim.height / 2 } });
  await expect(owner(page)).toContainText("you");
  await expect(page.locator("#panel h2")).toBeInViewport({ ratio: 1 });
  await context.close();
});

test("two fingers look closer at what is between them, and one drags", async ({ browser }) => {
  const context = await browser.newContext({ viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true });
  const page = await sit(context, cluster, 1, "fingers", "#30960,8190,16");
  const map = (await page.locator("#map").boundingBox()) ?? { x: 0, y: 0, width: 0, height: 0 };
  const [mx, my] = [map.x + map.width / 2, map.y + map.height / 2];
  const hand = await context.newCDPSession(page);
  const touch = (type: "touchStart" | "touchMove" | "touchEnd", ...places: readonly (readonly [number, number])[]) =>
    hand.send("Input.dispatchTouchEvent", { type, touchPoints: places.map(([x, y], id) => ({ x, y, id })) });
  await touch("touchStart", [mx - 40, my], [mx + 40, my]);
  for (let step = 1; step <= 8; step += 1)
    await touch("touchMove", [mx - 40 - step * 10, my], [mx + 40 + step * 10, my]);
  await touch("touchEnd");
  const z = () => page.evaluate(() => Number(location.hash.split(",")[2]));
  await expect.poll(z).toBeGreaterThan(40);
  expect(await z()).toBeLessThan(56);
  await expect(page.locator("#panel")).toBeHidden();
  const place = await page.evaluate(() => location.hash);
  expect(place).toMatch(/^#309(59|60|61),81(89|90|91),/);
  await touch("touchStart", [mx, my]);
  for (let step = 1; step <= 5; step += 1) await touch("touchMove", [mx, my - step * 40]);
  await touch("touchEnd");
  await expect.poll(() => page.evaluate(() => Number(location.hash.split(",")[1]))).toBeGreaterThan(8_192);
  // The page itself has neither scrolled nor zoomed.
  expect(await page.evaluate(() => [window.scrollY, window.visualViewport?.scale])).toEqual([0, 1]);
  await context.close();
});

test("a click on the small world goes there", async ({ context }) => {
  const page = await sit(context, cluster, 1, "traveller", "#30960,8190,16");
  const small = page.locator("#minimap");
  const { width, height } = (await small.boundingBox()) ?? { width: 0, height: 0 };
  await small.click({ position: { x: width * 0.75, y: height * 0.25 } });
  await page.waitForFunction(() => {
    const [x = 0, y = 0] = location.hash.slice(1).split(",").map(Number);
    return Math.abs(x - 750_000) < 20_000 && Math.abs(y - 250_000) < 20_000;
  });
});

/** Checks that axe finds no accessibility problem that it calls serious or worse. */
async function barriers(page: Page): Promise<void> {
  const { violations } = await new AxeBuilder({ page }).analyze();
  const bad = violations.filter(({ impact }) => impact === "serious" || impact === "critical");
  expect(bad.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(" ")}`)).toEqual([]);
}
