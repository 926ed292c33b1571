/** The programs in `examples`, the SDK's history and the server's webhooks, against one cluster. No browser is needed. */

import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, test } from "@playwright/test";
import { Webhook } from "standardwebhooks";
import { WebSocket } from "ws";
import { Api, drawId, Game, type History, type NewDeed, type Rect, Service } from "../packages/sdk/src/index.ts";
import { Cluster } from "./cluster.ts";
import { installExamples, listen, Program, type RunOptions, steps } from "./programs.ts";
import { HASTIEST } from "./worlds.ts";

const PLANT: NewDeed = { do: "plant", crop: "lichen" };
const SECRET = `whsec_${randomBytes(32).toString("base64")}`;
/** The north-west corner of 16 × 8 fields on which lichen grows. */
const [X, Y] = [30_980, 8_184];

let folder: string;
let cluster: Cluster;
let api: Api;
let studio: Service;
const games: Game[] = [];

test.beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "icefarm-logic-"));
  const world = join(folder, "hastiest.toml");
  writeFileSync(world, HASTIEST);
  cluster = await Cluster.start("--nodes", "1", "--voters", "1", "--history", "--world", world);
  await installExamples(folder);
  api = new Api(cluster.at(1));
  studio = new Service({ gateways: cluster.http, token: cluster.service("studio", "events,grant,delete") });
});
test.afterAll(async () => {
  for (const game of games) game.close();
  await cluster.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function play(name: string): Promise<Game> {
  const game = new Game({ gateways: cluster.http, client: drawId(), open: (url) => new WebSocket(url) });
  games.push(game);
  game.start(await cluster.player(name));
  await game.welcomed();
  return game;
}

async function give(game: Game, x: number, y: number, ...deeds: NewDeed[]): Promise<void> {
  for (const deed of deeds) {
    const { done, answer } = await game.give(x, y, deed);
    expect(done, JSON.stringify(answer)).toBe(true);
  }
}

/** A wallet, once the proceeds of all harvests have arrived. */
async function acorns(name: string): Promise<number> {
  const read = async () => (await api.readPlayer(name, { read: "strong" })).player;
  await expect.poll(async () => (await read()).pending).toBe(0);
  return (await read()).acorns;
}

function start(example: string, env: object, options?: RunOptions): Promise<Program> {
  return Program.start(join(folder, `${example}.mjs`), env, cluster.at(1), options);
}

/** Holds back each program's nth request until both have sent it, so that two copies really overlap. */
function together(nth: number): RunOptions {
  let waiting: (() => void) | undefined;
  const meet = () =>
    new Promise<void>((go) => {
      if (waiting) for (const each of [waiting, go]) each();
      waiting = go;
    });
  return { hold: (request) => (request === nth ? meet() : undefined) };
}

test("the quest pays once, wherever it is killed and however many copies run", async () => {
  const harvests = { scrat: 4, sid: 2, manny: 3 };
  const farming = Object.entries(harvests).map(async ([name, count], nth) => {
    const game = await play(name);
    await give(game, X + nth, Y, { do: "claim" });
    for (let done = 0; done < count; done += 1) {
      await give(game, X + nth, Y, PLANT);
      await expect(() => give(game, X + nth, Y, { do: "harvest" })).toPass({ intervals: [100] });
    }
  });
  await Promise.all(farming);
  const wallets = () => Promise.all(Object.keys(harvests).map(acorns));
  const [before, token] = [await wallets(), cluster.service("quest", "events,grant")];
  const run = async (id: string, options?: RunOptions) =>
    (await start("quest", { ICEFARM_TOKEN: token, QUEST_ID: id }, options)).ended;
  let quests = 0;
  const expectPaidOnce = async (id: string) => {
    quests += 1;
    const gains = (await wallets()).map((now, nth) => now - (before[nth] ?? 0));
    expect(gains, id).toEqual([50 * quests, 0, 50 * quests]);
    expect(Object.fromEntries(JSON.parse(readFileSync(join(folder, `${id}.json`), "utf8")).harvests), id).toEqual(
      harvests,
    );
  };

  // Three pages, two grants, and the page that is empty.
  for (const killAt of steps(6)) {
    const id = `${killAt.when}-${killAt.request}`;
    expect([await run(id, { killAt }), await run(id)], id).toEqual(["killed", "idle"]);
    await expectPaidOnce(id);
  }
  expect(await run("again", { killAt: { request: 7, when: "before" } }), "no step is left out").toBe("idle");
  rmSync(join(folder, "again.json"));
  expect(await run("again")).toBe("idle");
  await expectPaidOnce("again");
  const both = together(2);
  expect(await Promise.all([run("twice", both), run("twice", both)])).toEqual(["idle", "idle"]);
  await expectPaidOnce("twice");

  await studio.delete("scrat");
  const mannyHad = await acorns("manny");
  expect(await run("deleted"), "a deleted player holds nobody up").toBe("idle");
  expect(await acorns("manny")).toBe(mannyHad + 50);
});

test("the storm spoils the crops from before its time, once, and no others", async () => {
  // It runs the storm more than a dozen times in turn, each time as a new process.
  test.slow();
  const game = await play("diego");
  // Each case has a column: two old crops, one that is planted after the storm's time, and an old one outside the area.
  const [first, second, late, outside] = [Y + 2, Y + 3, Y + 4, Y + 5];
  const kills = steps(3);
  const columns = Array.from({ length: kills.length + 3 }, (_, nth) => X + nth);
  for (const x of columns) {
    await Promise.all([first, second, outside].map((y) => give(game, x, y, { do: "claim" }, PLANT)));
  }
  const crops = await api.readView({ x: X, y: first, w: columns.length, h: 4 }, { read: "strong" });
  const at = Math.max(...crops.fields.map(({ crop }) => crop?.planted_ms ?? 0)) + 1;
  for (const x of columns) await give(game, x, late, { do: "claim" }, PLANT);

  const env = { ICEFARM_TOKEN: cluster.service("storm", "spoil"), STORM_AT: new Date(at).toISOString() };
  const run = async (x: number, options?: RunOptions) =>
    (await start("storm", { ...env, STORM_AREA: `${x},${first},1,3` }, options)).ended;
  // Where the old crop still stands, this is rejected.
  const replant = (x: number) => Promise.all([first, second].map((y) => game.give(x, y, PLANT)));
  const expectSpoiled = async (x: number, rows: number[]) => {
    const column: Rect = { x, y: first, w: 1, h: 4 };
    const { events } = await studio.history.area(column, { types: ["spoiled"], sync: true });
    expect(events.map(({ field }) => field?.[1]).sort(), `column ${x}`).toEqual(rows);
  };

  for (const [nth, killAt] of kills.entries()) {
    const x = X + nth;
    expect(await run(x, { killAt })).toBe("killed");
    await replant(x);
    expect(await run(x)).toBe("exit 0");
    await expectSpoiled(x, [first, second]);
  }
  const [again = 0, twice = 0, raced = 0] = columns.slice(kills.length);
  expect(await run(again, { killAt: { request: 4, when: "before" } }), "no step is left out").toBe("exit 0");
  await replant(again);
  expect(await run(again)).toBe("exit 0");
  await expectSpoiled(again, [first, second]);

  const both = together(2);
  expect(await Promise.all([run(twice, both), run(twice, both)])).toEqual(["exit 0", "exit 0"]);
  await expectSpoiled(twice, [first, second]);

  // Between the storm's read and its commands, one crop is replaced, and the other's field only gets a new version.
  const race = async () => {
    await give(game, raced, first, { do: "harvest" }, PLANT);
    await give(game, raced, second, { do: "offer", price: 5 });
  };
  expect(await run(raced, { hold: (request) => (request === 2 ? race() : undefined) })).toBe("exit 0");
  await expectSpoiled(raced, [second]);
});

test("the shop delivers each signed order once", async () => {
  await cluster.player("ellie");
  const before = await acorns("ellie");
  const env = {
    ICEFARM_TOKEN: cluster.service("shop", "grant"),
    SHOP_SECRET: SECRET,
    SHOP_PORT: "0",
    SHOP_RETRY_S: "3600",
  };
  const shops: Program[] = [];
  const open = async (options?: RunOptions) => {
    const shop = await start("shop", env, options);
    shops.push(shop);
    return `http://127.0.0.1:${/"port":(\d+)/.exec(await shop.says())?.[1]}`;
  };
  /** Reports an order as a provider does; the status is 0 if there is no answer. */
  const report = async (url: string, order: object, secret = SECRET) => {
    const body = JSON.stringify({ type: "order.paid", data: { player: "ellie", product: "pouch", ...order } });
    const [id, now] = [drawId(), new Date()];
    const headers = {
      "webhook-id": id,
      "webhook-timestamp": String(Math.floor(now.getTime() / 1_000)),
      "webhook-signature": new Webhook(secret).sign(id, now, body),
    };
    return (await fetch(url, { method: "POST", headers, body }).catch(() => undefined))?.status ?? 0;
  };
  try {
    const shop = await open();
    // The first request looks the player up, and the second is the grant.
    for (const killAt of steps(2)) {
      const [order, had] = [{ id: `${killAt.when} ${killAt.request}` }, await acorns("ellie")];
      expect(await report(await open({ killAt }), order)).toBe(0);
      expect(await acorns("ellie")).toBe(killAt.when === "after" && killAt.request === 2 ? had + 500 : had);
      expect([await report(shop, order), await report(shop, order)]).toEqual([204, 204]);
      expect(await acorns("ellie")).toBe(had + 500);
    }
    const both = together(1);
    const copies = [await open(both), await open(both)];
    expect(await Promise.all(copies.map((copy) => report(copy, { id: "twice" })))).toEqual([204, 204]);

    expect(await report(shop, { id: "unsigned" }, `whsec_${randomBytes(32).toString("base64")}`)).toBe(401);
    expect(await report(shop, { id: "odd", product: "mammoth" })).toBe(422);
    expect(await report(shop, { id: "early", player: "newcomer" })).toBe(202);
    expect(await acorns("ellie")).toBe(before + 2_500);
  } finally {
    await Promise.all(shops.map((shop) => shop.kill()));
  }
});

test("the server's webhook verifies, and is repeated with the same id after a 500", async () => {
  const requests: { headers: Record<string, string>; body: string }[] = [];
  const receiver = createServer(async (request, response) => {
    requests.push({ headers: request.headers as Record<string, string>, body: await text(request) });
    response.writeHead(requests.length === 1 ? 500 : 204).end();
  });
  try {
    await cluster.player("crash");
    await studio.grant("crash", { acorns: 7, key: "gift" });
    const hook = { name: "test", url: await listen(receiver), secret: SECRET, player: "crash", from: "oldest" };
    const lines = Object.entries(hook).map(([key, value]) => `${key} = "${value}"`);
    cluster.setWebhooks(["[[webhook]]", ...lines].join("\n"));
    await expect.poll(() => requests.length, { intervals: [50] }).toBe(3);

    const { events } = await studio.history.events({ player: "crash" });
    expect(events.map(({ type }) => type)).toEqual(["registered", "granted"]);
    const sent = [events[0], ...events];
    expect(requests.map(({ headers }) => headers["webhook-id"])).toEqual(sent.map((event) => event?.id));
    expect(requests.map(({ body, headers }) => new Webhook(SECRET).verify(body, headers))).toMatchObject(
      sent.map((data) => ({ type: data?.type, data })),
    );
  } finally {
    cluster.setWebhooks("");
    receiver.close().closeAllConnections();
  }
});

test("following goes on across a kill of the history service, over HTTP and the WebSocket", async () => {
  const game = await play("buck");
  const area = { x: X, y: Y + 7, w: 3, h: 1 };
  const stop = new AbortController();
  const { next: after } = await studio.history.events({ after: "now", sync: true });
  const follow = (history: History) => {
    const heard = { columns: [] as unknown[], retries: 0 };
    const options = { after, area, player: "buck", types: ["claimed"], onRetry: () => heard.retries++ };
    const ended = (async () => {
      for await (const { field } of history.follow({ ...options, signal: stop.signal })) heard.columns.push(field?.[0]);
    })();
    return { heard, ended };
  };
  expect(game.supports("events")).toBe(true);
  const followers = [studio.history, game.history, api.history()].map(follow);
  const expectHeard = async (columns: number[]) => {
    for (const { heard } of followers) await expect.poll(() => heard.columns, { timeout: 30_000 }).toEqual(columns);
  };
  try {
    await give(game, X, area.y, { do: "claim" });
    await expectHeard([X]);
    await cluster.killHistory();
    await give(game, X + 1, area.y, { do: "claim" });
    await expect.poll(() => followers.every(({ heard }) => heard.retries > 0), { timeout: 30_000 }).toBe(true);
    cluster.startHistory();
    await give(game, X + 2, area.y, { do: "claim" });
    await expectHeard([X, X + 1, X + 2]);
  } finally {
    stop.abort();
    await Promise.all(followers.map(({ ended }) => ended));
  }

  const { entries } = await game.history.around("land", "buck", { limit: 1 });
  expect(entries).toMatchObject([{ player: "buck", score: 3 }]);
  const refusal = (history: History, cursor?: string) => expect(history.follow({ after: cursor }).next()).rejects;
  await refusal(api.history("wrong")).toMatchObject({ problem: { status: 401 } });
  await refusal(api.history(cluster.service("shop", "grant"))).toMatchObject({ problem: { status: 403 } });
  const foreign = "1".repeat(32);
  await refusal(studio.history, foreign).toMatchObject({ problem: { status: 410, oldest: expect.any(String) } });
  const gone = { status: 410, reason: "other_feed", oldest: expect.any(String) };
  await refusal(game.history, foreign).toMatchObject({ problem: gone });
});
