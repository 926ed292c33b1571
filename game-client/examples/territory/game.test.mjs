// Tests the game against a real world: `node --test`. No test waits for a timer's time.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { startWorld } from "@icefarm/sdk/testing";

/** @import { TestPlayer, TestWorld } from "@icefarm/sdk/testing" */
/** @typedef {{ x: number, y: number }} Field */

const beside = (/** @type {string} */ name) => fileURLToPath(new URL(name, import.meta.url));
const STRONG = /** @type {const} */ ({ read: "strong" });

/** @type {TestWorld} */
let world;
let made = 0;

before(async () => {
  world = await startWorld({ world: beside("world.toml") });
  await world.serve(beside("server.mjs"));
});
after(() => world.stop());

const player = () => world.player(`player-${made++}`);
const ownerOf = async (/** @type {Field} */ { x, y }) => (await world.api.readField(x, y, STRONG)).field.owner;
const coinsOf = async (/** @type {TestPlayer} */ { name }) => (await world.api.readPlayer(name, STRONG)).player.acorns;

/** Gives `owner` a field in a chunk of its own. @param {TestPlayer} owner */
async function fieldOf(owner, field = { x: 64 * made++, y: 0 }) {
  await world.service.change(owner.name, { key: `${field.x},${field.y}`, field: { ...field, give_to: owner.name } });
  return field;
}

/** @param {TestPlayer} whose */
async function fireAll({ name }) {
  for (const timer of await world.service.timers(name)) await world.fireTimer(name, timer.name);
}

test("a fort gains its level when its timer fires", async () => {
  const anna = await player();
  const field = await fieldOf(anna);
  const level = async () => Object((await world.documents.read(field, "fort", STRONG)).value).level;

  await anna.calls.call("fortify", field);
  assert.equal(await level(), 0);
  await fireAll(anna);
  assert.deepEqual([await level(), await coinsOf(anna)], [1, 480]);
});

test("a siege takes the field, unless its owner has broken it", async () => {
  const [anna, ben] = [await player(), await player()];
  const [lost, kept] = [await fieldOf(anna), await fieldOf(anna)];

  for (const field of [lost, kept]) await ben.calls.call("besiege", field);
  await anna.calls.call("relieve", kept);
  await fireAll(ben);
  assert.deepEqual([await ownerOf(lost), await ownerOf(kept)], [ben.name, anna.name]);
});

test("a siege ends without a conquest if the besieger has no room in the chunk", async () => {
  const [anna, ben] = [await player(), await player()];
  const field = await fieldOf(anna);
  for (let y = 1; y <= 16; y += 1) await fieldOf(ben, { ...field, y });

  await ben.calls.call("besiege", field);
  await fireAll(ben);
  assert.deepEqual(
    [await ownerOf(field), (await world.documents.read(field, "siege", STRONG)).value],
    [anna.name, null],
  );
});

test("an auction pays the seller, hands over the field, and refunds the other bidders", async () => {
  const [anna, ben, cleo] = [await player(), await player(), await player()];
  const field = await fieldOf(anna);

  await anna.calls.call("auction", field);
  for (const bidder of [ben, cleo, ben]) await bidder.calls.call("bid", field);
  for (const whose of [anna, ben, cleo]) await fireAll(whose);
  assert.equal(await ownerOf(field), ben.name);
  assert.deepEqual(await Promise.all([anna, ben, cleo].map(coinsOf)), [530, 470, 500]);
});

test("a siege voids the field's auction, and the bid comes back", async () => {
  const [anna, ben, cleo] = [await player(), await player(), await player()];
  const field = await fieldOf(anna);

  await anna.calls.call("auction", field);
  await ben.calls.call("bid", field);
  await cleo.calls.call("besiege", field);
  for (const whose of [cleo, anna, ben]) await fireAll(whose);
  assert.equal(await ownerOf(field), cleo.name);
  assert.deepEqual(await Promise.all([anna, ben].map(coinsOf)), [500, 500]);
});

test("a deleted player's siege and bid do not block the field", async () => {
  const [anna, gone, cleo] = [await player(), await player(), await player()];
  const field = await fieldOf(anna);

  await anna.calls.call("auction", field);
  for (const call of ["bid", "besiege"]) await gone.calls.call(call, field);
  await world.service.delete(gone.name);
  while ((await world.service.account(gone.name)).status !== "deleted");

  await fireAll(anna);
  await anna.calls.call("auction", field);
  assert.equal((await world.documents.read(field, "escrow", STRONG)).value, null);
  await cleo.calls.call("besiege", field);
  await fireAll(cleo);
  assert.equal(await ownerOf(field), cleo.name);
});
