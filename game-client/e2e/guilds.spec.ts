/** `examples/guilds` against a cluster: whoever races and whenever its server dies, no item or acorn is made or lost. */

import { join } from "node:path";
import { expect, test } from "@playwright/test";
import {
  type AnyHolder,
  Api,
  Calls,
  Channels,
  Documents,
  drawId,
  FollowedChannel,
  type Game,
  Service,
  SharedDocuments,
} from "../packages/sdk/src/index.ts";
import { Program, type RunOptions } from "./programs.ts";
import { kindOf, MANUAL, rulesOf, Studio } from "./studio.ts";
import { ICE_AGE } from "./worlds.ts";

const item = "flint";

let studio: Studio;
let documents: Documents;
let entered = 0;

test.beforeAll(async () => {
  studio = await Studio.open("guilds", ICE_AGE + rulesOf("guilds"));
  studio.extendTimeout();
  documents = new Documents({ gateways: studio.cluster.http, token: studio.cluster.service("auditor", "read,write") });
});
test.beforeEach(() => studio.start());
test.afterAll(() => studio.close());

/** A new player, at each gateway in turn. */
function enter(): Promise<Game> {
  entered += 1;
  return studio.play(`player${entered}`, 1 + (entered % 3));
}

/** `called`, or the kind of the error. */
function call(game: Game, name: string, args: unknown, key?: string): Promise<string> {
  return new Calls(game).call(name, args, { key }).then(({ outcome }) => outcome, kindOf);
}

async function done(game: Game, name: string, args: unknown, key?: string): Promise<void> {
  expect(await call(game, name, args, key), name).toBe("called");
}

/** Founds a guild of new players, whose leader has one flint. */
async function found(guild: string, size = 2): Promise<{ leader: Game; member: Game; all: Game[] }> {
  const all = await Promise.all([enter(), enter(), ...Array.from({ length: size - 2 }, enter)]);
  const [leader, member] = all;
  await done(leader, "found", { guild });
  await done(leader, "buy", { item });
  for (const { player } of all.slice(1)) await done(leader, "admit", { guild, member: player });
  return { leader, member, all };
}

async function stored<Value>(of: AnyHolder, collection: string): Promise<Value | null> {
  return (await documents.read<Value>(of, collection, { read: "strong" })).value;
}

/** The flints in a guild's chest, and then those in each bag. */
async function flints(key: string, games: readonly Game[]): Promise<number[]> {
  const count = async (of: AnyHolder, collection: string) =>
    (await stored<{ flint: number }>(of, collection))?.flint ?? 0;
  return Promise.all([count({ key }, "chest"), ...games.map(({ player = "" }) => count(player, "bag"))]);
}

test("the player's script prints what the manual says", async () => {
  const printed = await studio.runPlayer();
  expect(printed).toMatch(/^the chest.*\nthe board.*\nafter the removal.*\n$/);
  expect(MANUAL).toContain(printed);
});

test("six members use the chest at once, and none sees a conflict", async () => {
  const guild = "six";
  const { all } = await found(guild, 6);
  await Promise.all(all.slice(1).map((game) => done(game, "buy", { item })));

  const use = async (game: Game) => {
    for (const name of ["put", "take", "put"]) await done(game, name, { guild, item });
  };
  await studio.race(all, use);
  expect(await flints(guild, all)).toEqual([6, 0, 0, 0, 0, 0, 0]);
});

test("two players give each other an item at once", async () => {
  const one = await enter();
  const other = await enter();
  await done(one, "buy", { item: "fur" });
  await done(other, "buy", { item: "amber" });

  const gifts = [
    { from: one, to: other.player, item: "fur" },
    { from: other, to: one.player, item: "amber" },
  ];
  await studio.race(gifts, ({ from, ...args }) => done(from, "give", args));
  expect(await stored(one.player ?? "", "bag")).toEqual({ fur: 0, amber: 1 });
  expect(await stored(other.player ?? "", "bag")).toEqual({ fur: 1, amber: 0 });
});

test("of twenty who take the last item, one gets it, and the others are told that it is gone", async () => {
  const guild = "twenty";
  const { leader, all } = await found(guild, 20);
  await done(leader, "put", { guild, item });

  const outcomes = await studio.race(all, (game) => call(game, "take", { guild, item }));
  expect(outcomes.toSorted()).toEqual(["called", ...Array(19).fill("refused")]);
  expect(await flints(guild, all)).toEqual([0, ...outcomes.map((outcome) => Number(outcome === "called"))]);
});

test("a member who is removed while following and taking gets neither the next post nor the item", async () => {
  const guild = "owls";
  const { leader, member, all } = await found(guild);
  const board = { name: "board", key: guild };
  const kept = new FollowedChannel(leader, board);
  const removed = new FollowedChannel(member, board);
  const heard: unknown[] = [];
  removed.on("change", ({ added }) => heard.push(...added.map(({ value }) => value)));
  removed.on("refused", ({ kind }) => heard.push(kind));
  const shared = new SharedDocuments(member);
  shared.follow(guild, "chest");
  const chest = () => shared.at(guild, "chest")?.value;

  await done(leader, "put", { guild, item });
  await new Channels(member).post(board, "Hello");
  await expect.poll(() => heard).toEqual(["Hello"]);
  await expect.poll(chest).toEqual({ flint: 1 });

  const held = studio.holdNext();
  const taking = call(member, "take", { guild, item });
  await held.then((release) => done(leader, "remove", { guild, member: member.player }).finally(release));
  expect(await taking).toBe("refused");
  expect(await flints(guild, all)).toEqual([1, 0, 0]);

  await new Channels(leader).post(board, "A secret");
  await expect.poll(() => kept.lines.at(-1)).toMatchObject({ player: leader.player, value: "A secret" });
  await expect.poll(() => heard).toEqual(["Hello", "not-allowed"]);
  await expect.poll(chest).toBeNull();
  expect(await new Channels(member).post(board, "Let me in").catch(kindOf)).toBe("not-allowed");
  expect(await new Documents(member).read({ key: guild }, "chest", { read: "strong" }).catch(kindOf)).toBe(
    "not-allowed",
  );

  // Following goes on over a new connection.
  member.start(member.token);
  await done(leader, "admit", { guild, member: member.player });
  await expect.poll(chest).toEqual({ flint: 1 });
});

test("a prize is paid and announced once, wherever its script is killed", async () => {
  const guild = "winners";
  const { leader } = await found(guild);
  await done(leader, "admit", { guild, member: "nobody" });
  const { player = "" } = leader;
  const state = async () => ({
    acorns: (await new Api(studio.cluster.http).readPlayer(player, { read: "strong" })).player.acorns,
    mail: (await new Channels(leader).read({ name: "mail", player }, { read: "strong" })).lines,
  });
  const token = studio.cluster.service("prize", "read,grant,write");
  const env = { ICEFARM_TOKEN: token, PRIZE_GUILD: guild, PRIZE_ID: "cup" };
  const run = async (options?: RunOptions) =>
    (await Program.start(join(studio.folder, "guilds", "prize.mjs"), env, studio.cluster.at(1), options)).ended;

  // Its requests are the read, the payment and the post.
  const { acorns } = await state();
  expect(await run({ killAt: { request: 2, when: "before" } })).toBe("killed");
  expect(await state()).toEqual({ acorns, mail: [] });
  expect(await run({ killAt: { request: 2, when: "after" } })).toBe("killed");
  expect(await run({ killAt: { request: 3, when: "after" } })).toBe("killed");
  expect(await run()).toBe("exit 0");
  const text = "Your guild has won cup. You get 50 acorns.";
  expect(await state()).toMatchObject({ acorns: acorns + 50, mail: [{ player: null, value: { text } }] });
});

test("each call takes effect once, wherever its server is killed", async () => {
  test.slow();
  const guild = "mortal";
  const game = await enter();
  const friend = await enter();
  const state = async () => ({
    acorns: (await new Api(studio.cluster.http).readPlayer(game.player ?? "", { read: "strong" })).player.acorns,
    flints: await flints(guild, [game, friend]),
    members: (await stored<unknown[]>({ key: guild }, "members"))?.length,
  });

  const args = { guild, item, member: friend.player, to: friend.player };
  const calls = [
    { name: "found", reads: 1, effect: { acorns: 80, members: 1 } },
    { name: "admit", reads: 1, effect: { members: 2 } },
    { name: "buy", reads: 1, effect: { acorns: 75, flints: [0, 1, 0] } },
    { name: "put", reads: 3, effect: { flints: [1, 0, 0] } },
    { name: "take", reads: 3, effect: { flints: [0, 1, 0] } },
    { name: "give", reads: 2, effect: { flints: [0, 0, 1] } },
    { name: "remove", reads: 1, effect: { members: 1 } },
  ];
  for (const { name, reads, effect } of calls) {
    const before = await state();
    const key = drawId();
    const expectNoEffect = async (step: string) => {
      expect(await call(game, name, args, key), `${name}, killed ${step}`).toBe("server-silent");
      expect(await state(), `${name}, killed ${step}`).toEqual(before);
    };

    studio.next((forward) => forward().then(() => studio.kill()));
    await expectNoEffect("before its answer arrives");
    await expectNoEffect("before the request");
    // A read changes nothing, so the moment after one also stands for the moment before the next.
    for (let request = 1; request <= reads; request += 1) {
      await studio.start({ killAt: { request, when: "after" } });
      await expectNoEffect(`after read ${request}`);
    }

    // One more read would kill it too early, so no step is left out.
    await studio.start({ killAt: { request: reads + 1, when: "before" } });
    studio.next((forward) => forward().finally(() => studio.kill()));
    await done(game, name, args, key);
    await studio.start();
    await done(game, name, args, key);
    expect(await state(), name).toEqual({ ...before, ...effect });
  }
});

test("a call whose server is killed between two attempts takes effect once when it is repeated", async () => {
  const game = await enter();
  const key = drawId();
  const held = studio.holdNext();
  const overtaken = call(game, "buy", { item }, key);
  const release = await held;
  await done(game, "buy", { item });
  await studio.kill();
  release();
  expect(await overtaken).toBe("server-silent");

  await studio.start();
  await done(game, "buy", { item }, key);
  await studio.kill();
  await done(game, "buy", { item }, key);
  expect(await stored(game.player ?? "", "bag")).toEqual({ flint: 2 });
});

test("invalid arguments and calls without the right change nothing", async () => {
  const guild = "constructor";
  const { leader, member, all } = await found(guild);
  const refused = async (game: Game, name: string, args: unknown) =>
    expect.soft(await call(game, name, args), `${name} ${JSON.stringify(args)}`).toBe("refused");

  for (const bad of ["__proto__", "toString", [item], null]) await refused(leader, "buy", { item: bad });
  for (const bad of [guild, "__proto__", "~61", "", 7]) await refused(member, "found", { guild: bad });
  for (const bad of ["", "ä".repeat(17), "a\0", { key: guild }]) await refused(leader, "give", { to: bad, item });
  await refused(leader, "put", null);
  await refused(member, "admit", { guild, member: "sid" });
  await refused(member, "remove", { guild, member: leader.player });
  await refused(await enter(), "take", { guild, item });

  expect(await call(leader, "give", { to: leader.player, item })).toBe("same_player");
  for (const to of ["nobody", "__proto__", "..", leader.player?.toUpperCase()]) {
    expect.soft(await call(leader, "give", { to, item }), to).toBe("no_such_player");
  }
  expect(await flints(guild, all)).toEqual([0, 1, 0]);
});

test("a full guild or chest takes no more", async () => {
  const guild = "full";
  const { leader } = await found(guild);
  const longest = '"'.repeat(32);
  await documents.write({ key: guild }, "members", [leader.player, ...Array(49).fill(longest)]);
  await documents.write({ key: guild }, "chest", { flint: 999 });

  expect(await call(leader, "admit", { guild, member: "sid" })).toBe("refused");
  expect(await call(leader, "put", { guild, item })).toBe("refused");
});

test("a service writes, lists and removes documents under awkward keys, and learns a used key's outcome", async () => {
  const game = await enter();
  const { player = "" } = game;
  const keys = ["..", "a/b", "a%2Fb", "A?b #🌰", "/".repeat(64)];
  for (const key of keys) await documents.write({ key }, "chest", key, { version: 0, readers: [player] });
  expect(await new Documents(game).read({ key: "a/b" }, "chest", { read: "strong" })).toMatchObject({ value: "a/b" });
  await documents.remove({ key: ".." }, "chest");

  const listed = [];
  for await (const page of documents.pages("chest", { limit: 2 })) listed.push(...page.documents);
  const own = listed.filter(({ key, value, readers }) => key === value && readers?.includes(player));
  expect(own.map(({ key }) => key).sort()).toEqual(keys.slice(1).sort());

  const service = new Service({ gateways: studio.cluster.http, token: studio.cluster.service("worker", "write") });
  const create = (key: string, value: number) =>
    service.change(player, { key, shared: { key: "New", documents: { chest: { version: 0, value } } } });
  await create("first", 1);
  expect(await create("second", 1).catch(kindOf)).toBe("stale_version");
  await expect(create("first", 2)).rejects.toMatchObject({ problem: { first_outcome: "done" } });
  await expect(create("second", 2)).rejects.toMatchObject({ problem: { first_outcome: "stale_version" } });
});
