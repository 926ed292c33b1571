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
  type messages,
  Service,
  SharedDocuments,
} from "../packages/sdk/src/index.ts";
import { Program, type RunOptions } from "./programs.ts";
import { EXTENDED } from "./seat.ts";
import { kindOf, MANUAL, rulesOf, Studio } from "./studio.ts";
import { ICE_AGE } from "./worlds.ts";

const item = "flint";

let studio: Studio;
let documents: Documents;
let entered = 0;

test.beforeAll(async () => {
  studio = await Studio.open("guilds", ICE_AGE + rulesOf("guilds"), "--history");
  studio.extendLimits();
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

/** The text of a call's refusal. */
function refusal(game: Game, name: string, args: unknown): Promise<string> {
  return new Calls(game).call(name, args).then(
    ({ outcome }) => outcome,
    ({ message }: Error) => message,
  );
}

/** Founds a guild of new players, whose leader has one flint. */
async function found(guild: string, size = 2): Promise<{ leader: Game; member: Game; all: Game[] }> {
  const all = await Promise.all([enter(), enter(), ...Array.from({ length: size - 2 }, enter)]);
  const [leader, member] = all;
  await done(leader, "found", { guild });
  await done(leader, "buy", { item });
  for (const { player } of all.slice(1)) await done(leader, "admit", { guild, member: player });
  for (const game of all.slice(1)) await done(game, "join", { guild });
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

async function acornsOf({ player = "" }: Game): Promise<number> {
  return (await new Api(studio.cluster.http).readPlayer(player, { read: "strong" })).player.acorns;
}

/** A new player who offers one flint for 7 acorns, and has 95. */
async function openStall(): Promise<Game> {
  const seller = await enter();
  await done(seller, "buy", { item });
  await done(seller, "offer", { item, count: 1, price: 7 });
  return seller;
}

async function erase(game: Game): Promise<void> {
  const { player = "" } = game;
  await new Service({ gateways: studio.cluster.http, token: studio.cluster.operator() }).delete(player);
  await expect.poll(() => acornsOf(game).catch(kindOf)).toBe("no-such-player");
}

test("the player's script prints what the manual says", async () => {
  const printed = await studio.runPlayer();
  expect(printed).toMatch(/^the chest.*\nthe goal.*\nthe board.*\nafter the removal.*\n$/);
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

test("of two who buy the last item at once, one pays, and the other is told that it is gone", async () => {
  const seller = await openStall();
  const buyers = [await enter(), await enter()];

  const args = { from: seller.player?.toUpperCase(), item, price: 9 };
  const outcomes = await studio.race(buyers, (game) => refusal(game, "purchase", args));
  expect(outcomes.toSorted()).toEqual(["called", `${seller.player} offers no flint.`]);

  const bought = outcomes.map((outcome) => Number(outcome === "called"));
  expect(await flints("none", [seller, ...buyers])).toEqual([0, 0, ...bought]);
  expect(await Promise.all([seller, ...buyers].map(acornsOf))).toEqual([102, ...bought.map((one) => 100 - 7 * one)]);
});

test("a buyer pays neither a price that is raised meanwhile, nor more than the wallet has", async () => {
  const seller = await openStall();
  const buyer = await enter();

  const held = studio.holdNext();
  const buying = refusal(buyer, "purchase", { from: seller.player, item, price: 7 });
  await held.then((release) => done(seller, "offer", { item, count: 1, price: 101 }).finally(release));
  expect(await buying).toBe("The price is now 101 acorns.");
  expect(await call(buyer, "purchase", { from: seller.player, item, price: 101 })).toBe("too_few_acorns");

  await done(seller, "offer", { item, count: 0, price: 0 });
  expect(await flints("none", [seller, buyer])).toEqual([0, 1, 0]);
  expect(await acornsOf(buyer)).toBe(100);
});

test("a buyer pays nothing to a seller who is deleted during or before the purchase", async () => {
  const seller = await openStall();
  const buyer = await enter();
  const args = { from: seller.player, item, price: 7 };

  const held = studio.holdNext();
  const buying = call(buyer, "purchase", args);
  await held.then((release) => erase(seller).finally(release));
  expect(await buying).toBe("suspended");
  expect(await refusal(buyer, "purchase", args)).toBe(`There is no player called ${seller.player}.`);
  expect(await flints("none", [buyer])).toEqual([0, 0]);
  expect(await acornsOf(buyer)).toBe(100);
});

test("a thousand contributions meet no conflict, and their sum is exact", EXTENDED, async () => {
  test.slow();
  const guild = "thousand";
  const { leader, all } = await found(guild, 50);
  await Promise.all(all.map(({ player = "" }) => documents.write(player, "bag", { flint: 21 })));

  // Each member waits for the answer, because a change locks its own player's bag.
  const contribute = async (game: Game) => {
    for (let nth = 0; nth < 20; nth += 1) {
      // A busy machine may miss the gateway's deadline, which is no conflict.
      const key = drawId();
      if ((await call(game, "contribute", { guild, item }, key)) === "server-silent") {
        await done(game, "contribute", { guild, item }, key);
      }
    }
  };
  studio.attempts.clear();
  await Promise.all(all.map(contribute));
  expect(studio.attempts.size).toBe(1000);

  expect(await stored({ key: guild }, "goal")).toMatchObject({ flint: 0 });
  expect(await flints(guild, all)).toEqual([0, ...Array(50).fill(1)]);
  expect(await refusal(leader, "contribute", { guild, item })).toBe("The goal has no flint left.");
});

test("of two who contribute the goal's last item at once, one keeps it", async () => {
  const guild = "last";
  const { member, all } = await found(guild);
  await done(member, "buy", { item });
  await documents.write({ key: guild }, "goal", { flint: 1 });

  const outcomes = await studio.race(all, (game) => call(game, "contribute", { guild, item }));
  expect(outcomes.toSorted()).toEqual(["called", "out_of_range"]);
  expect(await flints(guild, all)).toEqual([0, ...outcomes.map((outcome) => Number(outcome !== "called"))]);
});

test("the week's ranking counts each player's contributions", async () => {
  const guild = "ranked";
  const { leader, member } = await found(guild);
  for (const bought of ["fur", "fur", "amber"]) await done(member, "buy", { item: bought });
  await done(leader, "contribute", { guild, item });
  await done(member, "contribute", { guild, item: "fur", count: 2 });
  await done(member, "contribute", { guild, item: "amber" });

  const query = `period=week&sync=true&among=${leader.player}/${member.player}`;
  const response = await fetch(`${studio.cluster.at(1)}/v1/rankings/contributors?${query}`);
  expect(((await response.json()) as messages.RankingAnswer).entries).toMatchObject([
    { player: member.player, score: 3 },
    { player: leader.player, score: 1 },
  ]);
});

test("an invitation finds a typed name, and makes a member only of a player who agrees", async () => {
  const guild = "typed";
  const leader = await enter();
  const bjarne = await studio.play("Bjarne");
  const tove = await studio.play("Tove");
  const roster = () => stored({ key: guild }, "roster");
  const look = (game: Game) =>
    new Documents(game).read({ key: guild }, "chest", { read: "strong" }).then(({ value }) => value, kindOf);
  await done(leader, "found", { guild });
  await done(leader, "buy", { item });
  await done(leader, "give", { to: "bjarne", item });

  expect(await refusal(leader, "admit", { guild, member: "Bjorne" })).toBe("There is no player called Bjorne.");
  expect(await look(await studio.play("Bjorne"))).toBe("not-allowed");
  for (const member of ["bjarne", "TOVE"]) await done(leader, "admit", { guild, member });
  expect(await roster()).toEqual({ members: [leader.player], invited: ["Bjarne", "Tove"] });
  expect(await look(tove)).toEqual({});

  await done(tove, "remove", { guild, member: "tove" });
  await done(bjarne, "put", { guild, item });
  expect(await roster()).toEqual({ members: [leader.player, "Bjarne"], invited: [] });
  expect(await look(bjarne)).toEqual({ flint: 1 });
  expect(await look(tove)).toBe("not-allowed");
  expect(await call(tove, "join", { guild })).toBe("refused");
});

test("after deletions the next member leads, or else an invited player who agrees", async () => {
  const guild = "orphans";
  const { leader, member, all } = await found(guild, 4);
  const [heir, last] = all.slice(2) as [Game, Game];
  const guest = await enter();
  await done(leader, "found", { guild: "empty" });
  for (const { player } of [heir, guest]) await done(leader, "admit", { guild: "empty", member: player });
  await Promise.all([leader, member, last].map(erase));

  await done(heir, "admit", { guild, member: guest.player });
  expect(await refusal(heir, "remove", { guild, member: heir.player })).toMatch(/^The last member/);
  for (const { player } of [leader, member, last]) await done(heir, "remove", { guild, member: player });
  expect(await stored({ key: guild }, "roster")).toEqual({ members: [heir.player], invited: [guest.player] });

  await done(guest, "remove", { guild: "empty", member: guest.player });
  await done(heir, "remove", { guild: "empty", member: leader.player });
  expect(await stored({ key: "empty" }, "roster")).toEqual({ members: [heir.player], invited: [] });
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
  const { leader, member: invited } = await found(guild);
  await documents.write({ key: guild }, "roster", { members: [leader.player, "nobody"], invited: [invited.player] });
  const { player = "" } = leader;
  const state = async () => ({
    acorns: await acornsOf(leader),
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
  expect(await acornsOf(invited)).toBe(100);
});

test("each call takes effect once, wherever its server is killed", async () => {
  test.slow();
  const guild = "mortal";
  const game = await enter();
  const friend = await enter();
  const state = async () => ({
    acorns: await Promise.all([game, friend].map(acornsOf)),
    flints: await flints(guild, [game, friend]),
    offered: (await stored<{ flint: { count: number } }>(friend.player ?? "", "stall"))?.flint.count,
    missing: (await stored<{ flint: number }>({ key: guild }, "goal"))?.flint,
    deeds: await stored(game.player ?? "", "deeds"),
    invited: (await stored<{ invited: string[] }>({ key: guild }, "roster"))?.invited,
  });

  const args = { guild, item, member: friend.player, to: friend.player, from: friend.player, count: 1, price: 7 };
  const calls = [
    { name: "found", reads: 1, effect: { acorns: [80, 100], missing: 1000, invited: [] } },
    { name: "admit", reads: 3, effect: { invited: [friend.player] } },
    { name: "buy", reads: 0, effect: { acorns: [75, 100], flints: [0, 1, 0] } },
    { name: "put", reads: 2, effect: { flints: [1, 0, 0] } },
    { name: "take", reads: 2, effect: { flints: [0, 1, 0] } },
    { name: "give", reads: 2, effect: { flints: [0, 0, 1] } },
    { name: "offer", by: friend, reads: 2, effect: { flints: [0, 0, 0], offered: 1 } },
    { name: "purchase", reads: 2, effect: { acorns: [68, 107], flints: [0, 1, 0], offered: 0 } },
    { name: "contribute", reads: 3, effect: { flints: [0, 0, 0], missing: 999, deeds: { contributed: 1 } } },
    { name: "remove", reads: 4, effect: { invited: [] } },
  ];
  for (const { name, by = game, reads, effect } of calls) {
    const before = await state();
    const key = drawId();
    const expectNoEffect = async (step: string) => {
      expect(await call(by, name, args, key), `${name}, killed ${step}`).toBe("server-silent");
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
    await done(by, name, args, key);
    await studio.start();
    await done(by, name, args, key);
    expect(await state(), name).toEqual({ ...before, ...effect });
  }
});

test("a call whose server is killed between two attempts takes effect once when it is repeated", async () => {
  const game = await enter();
  const key = drawId();
  const offer = { item, count: 1, price: 7 };
  await done(game, "buy", { item });
  const held = studio.holdNext();
  const overtaken = call(game, "offer", offer, key);
  const release = await held;
  await done(game, "buy", { item });
  await studio.kill();
  release();
  expect(await overtaken).toBe("server-silent");

  await studio.start();
  await done(game, "offer", offer, key);
  await studio.kill();
  await done(game, "offer", offer, key);
  expect(await stored(game.player ?? "", "bag")).toEqual({ flint: 1 });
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

  for (const to of ["nobody", "__proto__", "..", "a/b", " ", "~61", leader.player?.toUpperCase()]) {
    await refused(leader, "give", { to, item });
  }
  for (const bad of [-1, 0.5, "1", 1e9, null]) {
    await refused(leader, "offer", { item, count: bad, price: 1 });
    await refused(leader, "offer", { item, count: 1, price: bad });
    await refused(leader, "contribute", { guild, item, count: bad });
  }
  await refused(leader, "offer", { item, count: 2, price: 1 });
  await refused(member, "purchase", { from: (await openStall()).player, item });
  expect(await flints(guild, all)).toEqual([0, 1, 0]);
});

test("a full guild invites nobody", async () => {
  const guild = "full";
  const { leader } = await found(guild);
  const longest = '"'.repeat(32);
  await documents.write({ key: guild }, "roster", { members: [leader.player], invited: Array(49).fill(longest) });

  expect(await refusal(leader, "admit", { guild, member: (await enter()).player })).toBe("The guild is full.");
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
