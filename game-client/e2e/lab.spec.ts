/** The page of `icefarm lab --serve`. */

import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page, test } from "@playwright/test";
import { PROGRAM } from "./cluster.ts";

const TITLE = "<img src=x onerror=alert(1)> & co";

let folder: string;
let server: ChildProcess;
let address: string;

test.beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "icefarm-lab-"));
  const story = join(folder, "<b>mine & yours.toml");
  writeFileSync(story, `title = "${TITLE}"\nrequest = [{ player = "<b>Sid</b> & Zoë", node = "n2" }]\n`);
  const lab = spawn(PROGRAM, ["lab", "--serve", "0", "--story", story], { stdio: ["ignore", "pipe", "inherit"] });
  server = lab;
  for await (const line of createInterface({ input: lab.stdout })) {
    address = line.replace("The lab is at ", "");
    return;
  }
  throw new Error("the lab ended before it listened");
});

test.afterAll(() => {
  server.kill();
  rmSync(folder, { recursive: true, force: true });
});

const status = (page: Page) => page.getByRole("status");
const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();

test("steps go forwards and backwards, and each node shows its state at that step", async ({ page }) => {
  const errors: string[] = [];
  page.on("console", (message) => errors.push(message.text()));
  await page.goto(`${address}?story=one-player&protocol=basic-paxos`);
  await expect(status(page)).toContainText("Step 0 of 11");
  await click(page, "Forward");
  await page.keyboard.press("ArrowRight");
  await expect(status(page)).toHaveText("Step 2 of 11: n2 receives “prepare 1.n1”");
  await expect(page.locator("#n2 mark")).toHaveText("1.n1");
  await expect(page.locator("#flight li")).toHaveText([/n1 → n3: prepare/, /n2 → n1: promise/]);
  await click(page, "Back");
  await expect(page.locator("#n2")).not.toContainText("1.n1");
  await page.locator("#diagram").getByText("★ anna is chosen").click();
  await expect(status(page)).toContainText("Step 6 of 11");
  await expect(page.locator(".decisions")).toHaveText(["", "", ""]);
  await page.keyboard.press("End");
  await expect(page.locator(".decisions")).toHaveText(Array(3).fill("decides anna"));
  expect((await new AxeBuilder({ page }).exclude(".later").analyze()).violations).toEqual([]);
  expect(errors).toEqual([]);
});

test("killing the coordinator by hand blocks two-phase commit, and the link shows the same step", async ({
  page,
  context,
}) => {
  await page.goto(`${address}?story=one-player&protocol=2pc&step=3`);
  await click(page, "Kill n1");
  await expect(status(page)).toContainText("n1 crashes");
  await expect(page.locator("#diagram")).toContainText("2pc in one-player (block)");
  await click(page, "Forward");
  await context.grantPermissions(["clipboard-read", "clipboard-write"]);
  await click(page, "Copy link");
  await expect(page.locator("#share")).toHaveText("Copied");
  const other = await context.newPage();
  await other.goto(await page.evaluate(() => navigator.clipboard.readText()));
  await expect(status(other)).toHaveText(await status(page).innerText());
  await expect(other.locator("#n1 h3")).toHaveText("n1, down");
  await click(other, "Restart n1");
  await expect(other.locator("#diagram")).toContainText("(decide: nobody)");
  await other.goBack();
  await expect(other.locator("#diagram")).toContainText("(block)");
  await click(other, "Undo my faults");
  await expect(other.locator("#diagram")).toContainText("(decide: anna)");
});

test("one dropped message aborts two-phase commit, but not Paxos", async ({ page }) => {
  await page.goto(`${address}?story=one-player&protocol=2pc&step=1`);
  await click(page, "Drop n1 → n3: prepare anna");
  await expect(page.locator("#diagram")).toContainText("(decide: nobody)");
  await expect(page.locator("#flight li")).toHaveText([/n1 → n2/]);
  await click(page, "basic-paxos");
  await expect(status(page)).toContainText("Step 0");
  await click(page, "Forward");
  await click(page, "Drop n1 → n3: prepare 1.n1");
  await expect(status(page)).toContainText("the network drops");
  await expect(page.locator("#diagram")).toContainText("(decide: anna)");
});

test("the menus lead to each start of a fault and to the famous mistakes", async ({ page }) => {
  await page.goto(`${address}?protocol=2pc`);
  // The menus are filled before the first run is shown, and another story keeps the protocol of the run that is shown.
  await expect(status(page)).toContainText("Step 0");
  await page.getByLabel("Story", { exact: true }).selectOption("coordinator-dies");
  await expect(page.locator("#diagram")).toContainText("(block)");
  await page.getByLabel("Fault starts").selectOption("6");
  await expect(page.locator("#diagram")).toContainText("after 6 actions of n1 (decide: anna)");
  await page.getByLabel("Story", { exact: true }).selectOption("mistake/3pc-partition");
  // The earlier run has 11 steps too.
  await expect(page.locator("#diagram")).not.toContainText("after 6 actions of n1 (decide: anna)");
  await expect(status(page)).toContainText("Step 0 of 11");
  await click(page, "Last step");
  await expect(status(page)).toContainText("agreement is broken");
  await expect(page.getByRole("button", { name: /Kill|Drop/ })).toHaveCount(0);
});

test("a textbook run opens in its own protocol, and another protocol says why it cannot play it", async ({ page }) => {
  await page.goto(`${address}?story=one-player&protocol=raft`);
  await expect(status(page)).toContainText("Step 0");
  await expect(page.locator('optgroup[label="Textbook runs"]')).toContainText("ballot 3 must propose Scrat");
  await page.getByLabel("Story", { exact: true }).selectOption("sid-and-scrat");
  await page.locator("#diagram").getByText("must propose Scrat").click();
  await expect(status(page)).toContainText("accepted Scrat in ballot 2.n3”; must propose Scrat");
  await page.getByLabel("Protocol", { exact: true }).selectOption("raft");
  await expect(page.getByRole("alert")).toContainText("raft sends no 'accept Sid' message from n1 to n2");
});

test("a user's story is text, and a broken link gets a message and a way out", async ({ page }) => {
  await page.goto(address);
  await expect(page.locator("#story option:checked")).toHaveText(TITLE);
  await expect(page.locator("#diagram")).toContainText("basic-paxos in <b>mine & yours (decide: <b>Sid</b> & Zoë)");
  await click(page, "Last step");
  await expect(page.locator("#n2 .decisions")).toHaveText("decides <b>Sid</b> & Zoë");
  await expect(page.locator("img, b")).toHaveCount(0);
  await page.goto(`${address}?protocol=raft&edits=3.poke.1`);
  await expect(page.getByRole("alert")).toContainText("'3.poke.1' is not an edit");
  await page.getByLabel("Story", { exact: true }).selectOption("liar");
  await expect(page.locator("#n1 h3")).toHaveText("n1, liar");
  await expect(page.getByRole("alert")).toBeHidden();
});

test("a phone needs no sideways scrolling outside the diagram", async ({ page }) => {
  await page.setViewportSize({ width: 360, height: 740 });
  await page.goto(`${address}?story=partition&protocol=pbft&step=9`);
  await expect(status(page)).toContainText("Step 9");
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(360);
});
