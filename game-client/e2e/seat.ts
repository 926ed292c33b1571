/** Opens pages and uses them as a player does. */

import { decode, encode } from "@msgpack/msgpack";
import { type BrowserContext, expect, type Locator, type Page } from "@playwright/test";
import type { Cluster } from "./cluster.ts";

/** Marks a test that promises a time, or counts what is painted meanwhile: no other test runs beside it. */
export const ALONE = { tag: "@alone" };
/** Marks a slow variant of a feature that another test covers. CI skips it, and `cargo xtask test --all` runs it. */
export const EXTENDED = { tag: "@extended" };

/** Opens a node's page at a place, signed in as a player. */
export async function sit(
  context: BrowserContext,
  cluster: Cluster,
  node: number,
  name: string,
  place: string,
): Promise<Page> {
  return sitAs(context, cluster, node, { name, token: await cluster.player(name) }, place);
}

/** Does the same for a player who has entered before. */
export async function sitAs(
  context: BrowserContext,
  cluster: Pick<Cluster, "at">,
  node: number,
  { name, token }: { readonly name: string; readonly token: string },
  place: string,
): Promise<Page> {
  const page = await context.newPage();
  page.on("pageerror", (error) => {
    throw error;
  });
  await page.addInitScript((player) => localStorage.setItem("icefarm.player", player), JSON.stringify({ name, token }));
  await page.goto(`${cluster.at(node)}/${place}`);
  await expect(page.locator("#badge")).toHaveAttribute("data-state", "live");
  return page;
}

/**
 * Follows a link to a place, as if the player had typed it. Clears the choice first, because the view would move to keep a chosen field in
 * sight.
 */
export async function follow(page: Page, place: string): Promise<void> {
  await page.locator("#map").focus();
  await page.keyboard.press("Escape");
  await page.evaluate((hash) => {
    // A browser ignores a link to the place that the address already shows.
    location.hash = "";
    location.hash = hash;
    return new Promise<void>((settle) => {
      window.addEventListener("hashchange", ({ newURL }) => {
        if (newURL.endsWith(hash)) settle();
      });
    });
  }, place);
}

/** Chooses the field in the middle of the view. */
export async function chooseMiddle(page: Page): Promise<void> {
  await page.locator("#map").focus();
  await page.keyboard.press("Escape");
  await page.keyboard.press("Enter");
  await expect(page.locator("#panel")).toBeVisible();
}

/** Chooses the fields from the middle of the view to `across` fields to the right and below, where a field is `size` pixels wide. */
export async function drag(page: Page, across: number, size: number): Promise<void> {
  const box = await page.locator("#map").boundingBox();
  if (!box) throw new Error("the map is there");
  const [x, y] = [box.x + box.width / 2, box.y + box.height / 2];
  await page.keyboard.down("Shift");
  await page.mouse.move(x, y);
  await page.mouse.down();
  await page.mouse.move(x + across * size, y + across * size, { steps: 4 });
  await page.mouse.up();
  await page.keyboard.up("Shift");
}

/** What the panel shows under a heading. */
export function fact(page: Page, name: string): Locator {
  return page.locator("#panel dt", { hasText: name }).locator("xpath=following-sibling::dd[1]");
}

/** The owner as the panel shows it. */
export function owner(page: Page): Locator {
  return fact(page, "Owner");
}

/** The painted fields around the middle, up to `pixels` CSS pixels in each direction, and nothing else. */
export async function painted(page: Page, pixels: number): Promise<string> {
  return page.locator("#map").evaluate((canvas, half) => {
    if (!(canvas instanceof HTMLCanvasElement)) throw new Error("that is no canvas");
    const [x, y] = [canvas.width / 2 - half, canvas.height / 2 - half];
    const data = canvas.getContext("2d")?.getImageData(x, y, half * 2, half * 2).data;
    let text = "";
    for (const byte of data ?? []) text += String.fromCharCode(byte);
    return btoa(text);
  }, pixels);
}

/** The share of the screen in which nothing covers the map. */
export function shareOfMap(page: Page): Promise<number> {
  return page.evaluate(() => {
    const covers = [...document.querySelectorAll(".card, #news p, footer")].map((it) => it.getBoundingClientRect());
    let free = 0;
    for (let y = 1; y < innerHeight; y += 2) {
      for (let x = 1; x < innerWidth; x += 2) {
        if (!covers.some((box) => box.left <= x && x < box.right && box.top <= y && y < box.bottom)) free += 4;
      }
    }
    return free / (innerWidth * innerHeight);
  });
}

/** Presses the button with exactly this name; if a dialog is open, the one in it. */
export async function press(page: Page, name: string): Promise<void> {
  const within = page.locator("dialog[open], body:not(:has(dialog[open]))");
  await within.getByRole("button", { name, exact: true }).click();
}

/** Enters with a new name at the entrance. Unlike with `sit`, the page stores the player by itself, and can forget it. */
export async function register(page: Page, name: string): Promise<void> {
  await page.getByLabel("Choose a name").fill(name);
  await press(page, "Start playing");
  await expect(page.locator("#purse")).toContainText(name);
}

/** Everything that the browser keeps for the page, as text. */
export function stored(page: Page): Promise<string> {
  return page.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }]));
}

/** A gateway's message, but a welcome without the feature `requests`. The other bytes stay, because a seed may exceed a double. */
export function withoutTunnel(bytes: Buffer): Buffer {
  return bytes.includes("welcome")
    ? Buffer.from(bytes.toString("latin1").replace("requests", "withheld"), "latin1")
    : bytes;
}

/** Pages that are opened later send their requests over HTTP, as to an older gateway, where a test can intercept them. */
export async function overHttp(context: BrowserContext): Promise<void> {
  await context.routeWebSocket(/\/v1\/ws\b/, (socket) =>
    socket.connectToServer().onMessage((bytes) => socket.send(withoutTunnel(Buffer.from(bytes)))),
  );
}

/** For pages that are opened later: returns a function that makes the world's time seem later to one of them. */
export async function skewableTime(
  context: BrowserContext,
  edit = (bytes: Buffer) => bytes,
): Promise<(page: Page, ms: number) => Promise<void>> {
  let aheadMs = 0;
  let told = () => {};
  await context.routeWebSocket(/\/v1\/ws\b/, (socket) =>
    socket.connectToServer().onMessage((bytes) => {
      const message = decode(Buffer.from(bytes)) as { type?: string; time_ms: number };
      if (message.type !== "pong") return socket.send(edit(Buffer.from(bytes)));
      socket.send(Buffer.from(encode({ ...message, time_ms: message.time_ms + aheadMs })));
      told();
    }),
  );

  return async (page, ms) => {
    aheadMs = ms;
    const pong = new Promise<void>((settle) => {
      told = settle;
    });
    // The page pings when it gets the focus.
    await page.evaluate(() => dispatchEvent(new Event("focus")));
    await pong;
  };
}
