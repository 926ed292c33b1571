/** A player's account on the page: signing out, the player's data, and what operators do to it during play. */

import { readFileSync } from "node:fs";
import { expect, type Page, test } from "@playwright/test";
import { Service } from "../packages/sdk/src/index.ts";
import { Cluster } from "./cluster.ts";
import { chooseMiddle, follow, press, register, sitAs, stored } from "./seat.ts";

const PLACE = "#30930,8190,32";
const CODE = /^\w{4}(-\w{4}){3}$/;

let cluster: Cluster;
test.beforeAll(async () => {
  cluster = await Cluster.start();
});
test.afterAll(() => cluster.stop());

async function arrive(page: Page, name: string): Promise<void> {
  await page.goto(`${cluster.at(1)}/${PLACE}`);
  await register(page, name);
}

async function shownCode(page: Page): Promise<string> {
  await expect(page.locator("dialog output")).toHaveText(CODE);
  return page.locator("dialog output").innerText();
}

async function recover(page: Page, name: string, code: string): Promise<void> {
  await press(page, "I already have a farm");
  await page.getByLabel("Your name").fill(name);
  await page.getByLabel("Recovery code").fill(code);
  await press(page, "Start playing");
  await expect(page.locator("#purse")).toContainText(name);
}

test("signing out leaves nothing of the player in any tab, and the code brings the farm back", async ({
  page,
  context,
}) => {
  await arrive(page, "scrat");
  const tab = await context.newPage();
  // As if an answer arrived in the other tab just before the news of the sign-out. This listener runs before the page's own.
  await tab.addInitScript(() => {
    window.addEventListener("storage", (event) => {
      if (event.key === "icefarm.signed-out" && event.newValue) localStorage.setItem("icefarm.trades:late:scrat", "[]");
    });
  });
  await tab.goto(`${cluster.at(1)}/${PLACE}`);
  await expect(tab.locator("#purse")).toContainText("scrat");
  await press(page, "Account");
  await press(page, "Sign out");
  await expect(page.getByRole("dialog")).toContainText("you need a linked login, or your name and recovery code");
  const code = await shownCode(page);
  await press(page, "Sign out");
  for (const one of [page, tab]) await expect(one.getByLabel("Choose a name")).toBeVisible();
  // Each tab has a copy of the storage, which follows the other's a moment later.
  for (const one of [page, tab]) await expect.poll(() => stored(one)).toBe("[{},{}]");
  await recover(page, "scrat", code);
});

test("signing out everywhere shuts out the other device, even if the first answer is lost", async ({
  page,
  context,
}) => {
  await arrive(page, "sid");
  await press(page, "Play on another device");
  const old = await shownCode(page);
  await press(page, "Close");
  const other = await context.newPage();
  await other.goto(`${cluster.at(2)}/${PLACE}`);
  await recover(other, "sid", old);

  await page.route("**/sign-out", (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await press(page, "Account");
  await press(page, "Sign out everywhere and get a new recovery code");
  await press(page, "Sign out everywhere");
  const code = await shownCode(page);
  expect(code).not.toBe(old);
  await expect(other.getByRole("alert")).toContainText("You’ve been signed out");
  expect(await stored(other)).not.toContain("sid");
  await recover(other, "sid", code);
  await page.reload();
  await expect(page.locator("#purse")).toContainText("sid");
});

test("a player downloads the data, and deletes the account", async ({ page, context }) => {
  await arrive(page, "diego");
  const tab = await context.newPage();
  await tab.goto(`${cluster.at(1)}/${PLACE}`);
  await expect(tab.locator("#purse")).toContainText("diego");
  await press(page, "Account");
  const [file] = await Promise.all([page.waitForEvent("download"), press(page, "Download my data")]);
  expect(JSON.parse(readFileSync(await file.path(), "utf8"))).toMatchObject({ player: { name: "diego" } });
  await press(page, "Delete my account");
  await expect(page.locator("dialog form").getByRole("button", { name: "Delete my account" })).toBeDisabled();
  await page.getByLabel("Your name").fill("diego");
  await press(page, "Delete my account");
  for (const one of [page, tab]) await expect(one.getByRole("alert")).toContainText("Your account has been deleted");
  expect(await stored(page)).not.toContain("diego");
});

test("a player removes a login and plays on, even if the first answer is lost", async ({ context }) => {
  const studio = new Service({ gateways: cluster.http, token: cluster.operator() });
  const { token } = await studio.login("acct-1", { name: "buck" });
  const page = await sitAs(context, cluster, 1, { name: "buck", token }, PLACE);
  await press(page, "Account");
  await press(page, "Remove the login with studio");
  await page.route("**/unlink", (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await press(page, "Remove the login");
  await shownCode(page);
  expect((await studio.account("buck")).identities).toEqual([]);
  expect(await stored(page)).not.toContain(token);

  await press(page, "Close");
  await expect(page.locator("#purse")).toContainText("buck");
});

test("a player is told of the waiting period, and plays on when the deletion is cancelled", async ({ page }) => {
  cluster.configure(3, "[accounts]\ndeletion_wait = '14d'\n");
  await expect.poll(async () => (await fetch(`${cluster.at(3)}/v1/logins`)).text()).toContain("1209600");
  await page.goto(`${cluster.at(3)}/${PLACE}`);
  await register(page, "shira");
  await press(page, "Account");
  await press(page, "Delete my account");
  await expect(page.getByRole("dialog")).toContainText("the account is deleted after 14 days");
  await page.getByLabel("Your name").fill("shira");
  await press(page, "Delete my account");
  await expect(page.getByRole("alert")).toContainText(/about to be deleted.*You have until/);
  await expect(async () => {
    await page.reload();
    await expect(page.getByRole("alert")).toContainText("about to be deleted", { timeout: 3_000 });
  }).toPass();

  await new Service({ gateways: cluster.http, token: cluster.operator() }).cancelDeletion("shira");
  await expect(async () => {
    await page.reload();
    await expect(page.locator("#purse")).toContainText("shira", { timeout: 3_000 });
  }).toPass();
});

test("a player is told of a ban at once, and plays on when it is lifted", async ({ page }) => {
  await arrive(page, "soto");
  cluster.admin("player ban soto");
  await expect(page.getByRole("alert")).toContainText("Your account is banned");
  await expect(page.locator("#purse")).toBeHidden();
  await page.reload();
  await expect(page.getByRole("alert")).toContainText("Your account is banned");
  cluster.admin("player unban soto");
  await expect(async () => {
    await page.reload();
    await expect(page.locator("#purse")).toContainText("soto", { timeout: 3_000 });
  }).toPass();
});

test("a rotation of the token key goes unnoticed", async ({ page }) => {
  await arrive(page, "ellie");
  const token = () => page.evaluate(() => localStorage.getItem("icefarm.player"));
  const [old, sockets] = [await token(), [] as unknown[]];
  page.on("websocket", (socket) => sockets.push(socket));
  cluster.admin("rotate token-key");
  await expect.poll(token).not.toBe(old);
  cluster.admin("rotate token-key --finish");
  await follow(page, "#30950,8190,32");
  await chooseMiddle(page);
  await press(page, "Claim this field");
  await expect(page.locator("#purse")).toContainText("1 field");
  await expect(page.locator("#toasts p.bad, dialog[open]")).toHaveCount(0);
  expect(sockets).toEqual([]);
  await page.reload();
  await expect(page.locator("#purse")).toContainText("ellie");
});
