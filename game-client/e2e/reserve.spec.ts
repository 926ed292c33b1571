/** The guard of `examples/fertiliser` against a cluster: nobody gets a field in the nature reserve, in any way. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "@playwright/test";
import { WebSocket } from "ws";
import { Api, Connection, drawId, type Game, type NewDeed, type NewGoods } from "../packages/sdk/src/index.ts";
import { ONE_NODE } from "./cluster.ts";
import { Farmer, link } from "./farmer.ts";
import { chooseMiddle, owner, sit } from "./seat.ts";
import { json, rulesOf, Studio } from "./studio.ts";
import { COMMONS, HASTY } from "./worlds.ts";

/** The reserve's first column and row, and a column west of it. */
const [INSIDE, TOP, OUTSIDE] = [30_992, 8_184, 30_991];
/** The fields in the reserve that `settler` has owned since before the guard. */
const [FOR_SALE, FOR_TRADE] = [TOP + 6, TOP + 7];
const REFUSED = { outcome: "rejected", reason: "refused", message: "This land is a nature reserve." };
const CLAIM: NewDeed = { do: "claim" };
const RULES = rulesOf("fertiliser");

const verdicts = (...all: unknown[]) => json({ verdicts: all });

let studio: Studio;
let settler: Game;

test.beforeAll(async () => {
  studio = await Studio.open("fertiliser", HASTY);
  settler = await studio.play("settler");
  for (const y of [FOR_SALE, FOR_TRADE]) expect((await settler.give(INSIDE, y, CLAIM)).done).toBe(true);

  const guarded = join(studio.folder, "guarded.toml");
  writeFileSync(guarded, HASTY.replace(/^version = (\d+)/m, (_, old) => `version = ${Number(old) + 1}`) + RULES);
  studio.cluster.admin(`rules apply ${guarded}`);
});
test.beforeEach(() => studio.start());
test.afterAll(() => studio.close());

async function ownerOf(x: number, y: number, { cluster } = studio): Promise<string | null> {
  return (await new Api(cluster.http).readField(x, y, { read: "strong" })).field.owner;
}

test("a claim is refused: alone, among others, over HTTP and from the command line", async () => {
  const game = await studio.play("scrat", 2);
  expect((await game.give(INSIDE, TOP, CLAIM)).answer).toMatchObject(REFUSED);
  expect(game.shown(INSIDE, TOP).state?.owner ?? null).toBeNull();

  const each = await game.giveEach(
    [OUTSIDE, INSIDE, INSIDE + 3].map((x) => ({ x, y: TOP })),
    CLAIM,
  );
  expect(each.map(({ answer }) => answer)).toMatchObject([{ outcome: "claimed" }, REFUSED, REFUSED]);

  const response = await (await Farmer.enter(studio.cluster, "sid")).ask(`fields/${INSIDE}/${TOP}/claim`, {});
  expect([response.status, await response.json()]).toMatchObject([409, REFUSED]);

  const { status, stdout } = studio.cluster.run(`claim ${INSIDE},${TOP} --as manny --json`);
  expect([status, JSON.parse(stdout)]).toMatchObject([3, { reason: "no_verdict" }]);
  expect([await ownerOf(INSIDE, TOP), await ownerOf(INSIDE + 3, TOP)]).toEqual([null, null]);
});

test("64 claims at once succeed at a server that takes 50 ms for each request in turn", async () => {
  const game = await studio.play("granny");
  const fields = Array.from({ length: 64 }, (_, nth) => ({ x: 30_976 + (nth % 8), y: TOP + Math.floor(nth / 8) }));
  let requests = 0;
  for (const _ of fields) studio.next((forward) => delay(50 * ++requests).then(forward));

  const settled = await game.giveEach(fields, CLAIM);
  expect(settled.map(({ answer }) => answer.outcome)).toEqual(Array(64).fill("claimed"));
  expect(requests).toBe(1);
});

test("land from before the guard stays its owner's, and can be neither bought nor traded", async () => {
  const game = await studio.play("diego", 3);
  expect((await settler.give(INSIDE, FOR_SALE, { do: "offer", price: 5 })).done).toBe(true);
  expect((await game.give(INSIDE, FOR_SALE, { do: "buy", at_most: 5 })).answer).toMatchObject(REFUSED);

  const trade = async (by: Game, to: Game, give: NewGoods, want: NewGoods) => {
    const { trade } = await by.api.offerTrade(by.token ?? "", { with: to.player ?? "", give, want });
    return to.api.acceptTrade(to.token ?? "", trade);
  };
  const land = (x: number): NewGoods => ({ fields: [[x, FOR_TRADE]], acorns: 0 });
  const money: NewGoods = { fields: [], acorns: 5 };
  await expect(trade(settler, game, land(INSIDE), money)).rejects.toMatchObject({ rejected: REFUSED });
  await expect(trade(game, settler, money, land(INSIDE))).rejects.toMatchObject({ rejected: REFUSED });
  expect([await ownerOf(INSIDE, FOR_SALE), await ownerOf(INSIDE, FOR_TRADE)]).toEqual(["settler", "settler"]);
  expect(await game.api.player("diego")).toMatchObject({ acorns: 100 });

  await settler.give(OUTSIDE, FOR_TRADE, CLAIM);
  expect(await trade(settler, game, land(OUTSIDE), money)).toMatchObject({ outcome: "traded" });
});

test("a camp cannot be founded there", async () => {
  const commons = await Studio.open("fertiliser", COMMONS + RULES, ...ONE_NODE);
  try {
    await commons.start();
    const game = await commons.play("scrat");
    const found = async (x: number) => (await game.give(x, TOP, { do: "build", building: "camp" })).answer;

    expect(await found(INSIDE)).toMatchObject(REFUSED);
    expect(await ownerOf(INSIDE, TOP, commons)).toBeNull();
    expect(await found(OUTSIDE)).toMatchObject({ outcome: "built" });
  } finally {
    await commons.close();
  }
});

test("a guard that is slow, dead or talks nonsense lets nobody in", async () => {
  const game = await studio.play("buck");
  const expectSilent = async (reply?: string) =>
    expect((await game.give(INSIDE, TOP + 1, CLAIM)).answer, reply).toMatchObject({ reason: "guard_silent" });

  const held = studio.holdNext();
  await expectSilent();
  (await held)();

  const nonsense = [
    json({ allow: true }),
    verdicts(),
    verdicts({}),
    verdicts({ allow: "yes" }),
    verdicts([true, null]),
    verdicts({ allow: true }, { allow: true }),
    { status: 500, body: '{"verdicts":[{"allow":true}]}' },
  ];
  for (const reply of nonsense) {
    studio.next(() => reply);
    await expectSilent(reply?.body);
  }

  await studio.kill();
  await expectSilent();
  expect(await ownerOf(INSIDE, TOP + 1)).toBeNull();
});

test("a retry of a claim that has happened is not refused by a guard that now refuses, or is down", async () => {
  const [token, client, number] = [await studio.cluster.player("ellie"), drawId(), BigInt(Date.now())];
  const overHttp = async (node: number) => {
    const headers = { authorization: `Bearer ${token}`, "idempotency-key": client };
    const url = `${studio.cluster.at(node)}/v1/fields/${OUTSIDE}/${TOP + 2}/claim`;
    return (await fetch(url, { method: "POST", headers })).json();
  };
  const overSocket = async (node: number) => {
    const connection = new Connection({
      gateways: [studio.cluster.at(node)],
      client,
      open: (url) => new WebSocket(url),
    });
    const command = { type: "command", id: 1, number, floor: number, do: "claim", x: OUTSIDE, y: TOP + 3 } as const;
    connection.on("welcome", () => connection.send(command));
    connection.start(token, () => []);
    return new Promise((settle) => {
      connection.on("control", (message) => message.type === "answer" && settle(message.result));
    }).finally(() => connection.close());
  };

  for (const claim of [overHttp, overSocket]) {
    await studio.start();
    expect(await claim(1)).toMatchObject({ outcome: "claimed" });
    studio.next(() => verdicts({ refuse: "Not any more." }));
    expect(await claim(2)).toMatchObject({ outcome: "claimed" });
    await studio.start();
    await studio.kill();
    expect(await claim(3)).toMatchObject({ outcome: "claimed" });
  }
});

test("the page shows a refusal as text, and takes its claim back", async ({ context }) => {
  const page = await sit(context, studio.cluster, 1, "peaches", link([INSIDE, TOP + 4]));
  const [toasts, claim] = [page.locator("#toasts"), page.locator('#panel [data-do="claim"]').first()];
  const markup = "<img src=x> <b>Owls</b> nest here.";
  await chooseMiddle(page);

  studio.next(async () => {
    await expect.soft(owner(page)).toContainText("you");
    return verdicts({ refuse: markup });
  });
  await claim.click();
  await expect(toasts).toContainText(markup);
  await expect(toasts.locator("img, b")).toHaveCount(0);
  await expect(claim).toBeVisible();

  await settler.api.offerTrade(settler.token ?? "", {
    with: "peaches",
    give: { fields: [[INSIDE, FOR_TRADE]], acorns: 0 },
    want: { fields: [], acorns: 0 },
  });
  await page.locator("#trades").getByRole("button", { name: "Accept" }).click();
  await expect(toasts).toContainText(REFUSED.message);

  await studio.kill();
  await claim.click();
  await expect(toasts).toContainText("The game can’t check this right now.");
  await expect(claim).toBeVisible();
});
