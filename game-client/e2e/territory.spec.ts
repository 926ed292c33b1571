/** `examples/territory`: its own tests, its page, and its timers while its server and a node are killed. */

import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "@playwright/test";
import type { Place } from "../packages/sdk/src/index.ts";
import { startWorld, type TestPlayer, type TestWorld } from "../packages/sdk/src/testing.ts";
import { PROGRAM } from "./cluster.ts";
import { installExamples } from "./programs.ts";
import { chooseMiddle, fact, owner, sitAs } from "./seat.ts";

const STRONG = { read: "strong" } as const;
const folder = mkdtempSync(join(tmpdir(), "icefarm-territory-"));
const example = (file: string) => join(folder, "territory", file);
let world: TestWorld | undefined;

test.beforeAll(() => installExamples(folder));
test.afterEach(() => world?.stop());
test.afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function start(nodes: number): Promise<TestWorld> {
  world = await startWorld({ world: example("world.toml"), pictures: example("pictures"), nodes, program: PROGRAM });
  return world;
}

async function give({ service }: TestWorld, { name }: TestPlayer, field: Place): Promise<Place> {
  await service.change(name, { key: `${field.x},${field.y}`, field: { ...field, give_to: name } });
  return field;
}

test("the example's own tests pass with the packed SDK", async () => {
  const options = { cwd: example("."), env: { ...process.env, ICEFARM: PROGRAM } };
  const { stdout } = await promisify(execFile)(process.execPath, ["--test", "--test-reporter=tap"], options);
  expect(stdout).toMatch(/^# pass [1-9]/m);
});

test("a player claims a field on the page, and loses it to a siege", async ({ browser }) => {
  const world = await start(1);
  await world.serve(example("server.mjs"));
  const sit = async (name: string) => {
    const page = await sitAs(
      await browser.newContext(),
      { at: () => world.gateways[0] ?? "" },
      1,
      await world.player(name),
      "#500,500,48",
    );
    await chooseMiddle(page);
    return page;
  };
  const [anna, ben] = [await sit("anna"), await sit("ben")];

  await anna.locator("#panel [data-do=claim]").click();
  await anna.getByRole("button", { name: "Build a fort" }).click();
  await expect(fact(ben, "Next level in")).toHaveText(/\d+ s/);
  await expect(anna.locator("#panel button:not(.close, .more):visible")).toHaveText([
    /^Build a fort/,
    "Put up for auction",
  ]);
  await expect(ben.locator("#panel img").first()).toHaveJSProperty("naturalWidth", 32);

  await anna.getByRole("button", { name: "Build a fort" }).click();
  await expect(anna.locator("#toasts")).toContainText("The builders are at work already.");

  await ben.getByRole("button", { name: "Lay siege" }).click();
  await expect(fact(anna, "Besieged by")).toHaveText("ben");
  await expect(anna.getByRole("button", { name: "Break the siege" })).toBeVisible();
  await anna.screenshot({ path: test.info().outputPath("siege.png") });
  for (const { name } of await world.service.timers("ben")) await world.fireTimer("ben", name);
  await expect(owner(anna)).toContainText("ben");
  await expect(fact(anna, "Besieged by")).toHaveCount(0);
});

test("forts, sieges and auctions take effect once while the server and a node are killed", async () => {
  test.slow();
  const world = await start(3);
  let kill = await world.serve(example("server.mjs"));
  const all = await Promise.all([0, 1, 2, 3, 4, 5].map((nth) => world.player(`player-${nth}`)));
  const after = (nth: number, steps: number) => all[(nth + steps) % all.length] as TestPlayer;

  const places = await Promise.all(
    all.map(async (own, nth) => {
      const [besieged, sold] = [
        await give(world, own, { x: 128 * nth, y: 0 }),
        await give(world, own, { x: 128 * nth, y: 64 }),
      ];
      await own.calls.call("fortify", sold);
      await own.calls.call("auction", sold);
      for (const steps of [1, 2]) await after(nth, steps).calls.call("bid", sold);
      await after(nth, 3).calls.call("besiege", besieged);
      return { besieged, sold };
    }),
  );

  // Each player's timers become due at once, and the kills follow while those are under way.
  for (const [nth, { name }] of all.entries()) {
    const early = (await world.service.timers(name)).filter((timer) => !timer.name.startsWith("refund"));
    await Promise.allSettled(early.map((timer) => world.service.fireTimer(name, timer.name)));
    if (nth === 2) process.kill(Number(readFileSync(join(world.directory, "n2", "pid"), "utf8")), "SIGKILL");
    await kill();
    kill = await world.serve(example("server.mjs"));
  }
  const remaining = async (isWanted: (name: string) => boolean) => {
    const lists = await Promise.all(
      all.map(async ({ name }) => (await world.service.timers(name)).map((timer) => [name, timer.name] as const)),
    );
    return lists.flat().filter(([, name]) => isWanted(name));
  };
  await expect.poll(() => remaining((name) => !name.startsWith("refund")), { timeout: 60_000 }).toEqual([]);
  await Promise.allSettled(
    (await remaining(() => true)).map(([player, name]) => world.service.fireTimer(player, name)),
  );
  await expect.poll(() => remaining(() => true), { timeout: 60_000 }).toEqual([]);

  const ownerOf = async ({ x, y }: Place) => (await world.api.readField(x, y, STRONG)).field.owner;
  for (const [nth, { besieged, sold }] of places.entries()) {
    expect([await ownerOf(besieged), await ownerOf(sold)]).toEqual([after(nth, 3).name, after(nth, 2).name]);
    expect((await world.documents.read(sold, "fort", STRONG)).value).toMatchObject({ level: 1 });
    expect((await world.api.readPlayer(after(nth, 0).name, STRONG)).player.acorns).toBe(500 - 20 - 25);
  }
});
