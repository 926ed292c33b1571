// Players buy items and give them away. A guild has members and a chest, which only its members can read.
// The server keeps no state and writes nothing. Each change names the version of every document that it depends on.
//
//   ICEFARM_TOKEN        from `icefarm cluster token --service guilds --may read`
//   ICEFARM_GAME_SECRET  the secret that the gateways sign with, whsec_...
//   ICEFARM_GATEWAYS     with commas between them; http://localhost:8080 by default
//   GAME_HOST            127.0.0.1 by default
//   GAME_PORT            9000 by default

import { createServer } from "node:http";
import { Documents, gameServer } from "@icefarm/sdk";
import { Webhook } from "standardwebhooks";

/** @import { AnyHolder, CallAnswer, CallRequest, Change, Versioned } from "@icefarm/sdk" */
/** @typedef {(player: string, given: Record<string, unknown>) => Promise<Change>} Rule */

const ITEMS = ["flint", "fur", "amber"];
const ITEM_PRICE = 5;
// The price limits the number of guilds, and the rest keeps each document within its `max_bytes`.
const GUILD_PRICE = 20;
const MAX_STACK = 999;
const MAX_MEMBERS = 50;

/** Its message is for the player. */
class Refusal extends Error {}

/** @type {Record<string, Rule>} */
const rules = {
  async buy(player, { item }) {
    return { charge: ITEM_PRICE, documents: { bag: await adjust(player, "bag", item, 1) } };
  },

  async give(player, { to, item }) {
    const other = playerName(to);
    const [own, theirs] = await Promise.all([adjust(player, "bag", item, -1), adjust(other, "bag", item, 1)]);
    // The cluster checks that the other player exists, and is somebody else.
    return { documents: { bag: own }, other: { player: other, documents: { bag: theirs } } };
  },

  async found(player, { guild }) {
    const key = guildName(guild);
    if ((await read({ key }, "members")).value) throw new Refusal("This name is taken.");

    const first = (/** @type {unknown} */ value) => ({ version: 0, value, readers: [player] });
    const documents = { members: first([player]), chest: first({}) };
    return { charge: GUILD_PRICE, shared: { key, documents } };
  },

  async admit(player, { guild, member }) {
    const { key, members, version } = await guildOf(player, guild);
    if (player !== members[0]) throw new Refusal("Only the leader admits members.");
    if (members.length >= MAX_MEMBERS) throw new Refusal("The guild is full.");
    return withMembers(key, version, [...new Set([...members, playerName(member)])]);
  },

  async remove(player, { guild, member }) {
    const { key, members, version } = await guildOf(player, guild);
    if (player !== members[0] && player !== member) throw new Refusal("Only the leader removes others.");

    const rest = members.filter((name) => name !== member);
    if (rest.length === members.length) throw new Refusal("There is no such member.");
    if (rest.length === 0) throw new Refusal("The last member stays with the chest.");
    return withMembers(key, version, rest);
  },

  put: moveToChest(1),
  take: moveToChest(-1),
};

const { ICEFARM_TOKEN: token, ICEFARM_GAME_SECRET: secret, ICEFARM_GATEWAYS = "http://localhost:8080" } = process.env;
const { GAME_HOST = "127.0.0.1", GAME_PORT = "9000" } = process.env;
if (!token || !secret) throw new Error("set ICEFARM_TOKEN and ICEFARM_GAME_SECRET");
const cluster = new Documents({ gateways: ICEFARM_GATEWAYS.split(","), token });

const calls = Object.fromEntries(Object.entries(rules).map(([name, rule]) => [name, handler(rule)]));
const server = createServer(gameServer({ webhook: new Webhook(secret), calls, onError: console.error }));
server.listen(Number(GAME_PORT), GAME_HOST, () => console.log(`listening at ${JSON.stringify(server.address())}`));

/** @param {Rule} rule @returns {(call: CallRequest) => Promise<CallAnswer>} */
function handler(rule) {
  return async ({ player, arguments: given }) => {
    try {
      return { change: await rule(player, Object(given)) };
    } catch (error) {
      if (error instanceof Refusal) return { refuse: error.message };
      throw error;
    }
  };
}

/** @param {number} count @returns {Rule} */
function moveToChest(count) {
  return async (player, { guild, item }) => {
    const { key, version } = await guildOf(player, guild);
    const [bag, chest] = await Promise.all([
      adjust(player, "bag", item, -count),
      adjust({ key }, "chest", item, count),
    ]);
    // The condition on `members` stops a player who has been removed since the read.
    return { documents: { bag }, shared: { key, documents: { members: { version }, chest } } };
  };
}

/** The chest keeps its value. The board has the readers of `members`. @param {string} key @param {number} version @param {string[]} readers */
function withMembers(key, version, readers) {
  const documents = { members: { version, value: readers, readers }, chest: { readers } };
  return { shared: { key, documents } };
}

/** The write that changes an item's count. @param {AnyHolder} of @param {string} collection @param {unknown} given @param {number} by */
async function adjust(of, collection, given, by) {
  // A list, because every object has a `__proto__` and a `constructor`.
  const item = ITEMS.find((known) => known === given);
  if (!item) throw new Refusal("There is no such item.");

  const { value, version } = /** @type {Versioned<Record<string, number>>} */ (await read(of, collection));
  const count = (value?.[item] ?? 0) + by;
  if (count < 0) throw new Refusal(`The ${collection} has no ${item}.`);
  if (count > MAX_STACK) throw new Refusal(`The ${collection} is full.`);
  return { version, value: { ...value, [item]: count } };
}

/** @param {string} player @param {unknown} guild */
async function guildOf(player, guild) {
  const key = guildName(guild);
  const { value: members, version } = /** @type {Versioned<string[]>} */ (await read({ key }, "members"));
  if (!members?.includes(player)) throw new Refusal("You are not in this guild.");
  return { key, members, version };
}

/** Reads strongly, because no version protects a refusal. @param {AnyHolder} of @param {string} collection */
function read(of, collection) {
  return cluster.read(of, collection, { read: "strong" });
}

/** @param {unknown} given */
function guildName(given) {
  return checked(given, /^[a-z0-9-]{1,24}$/, "A guild's name has 1 to 24 of a-z, 0-9 and -.");
}

/** @param {unknown} given */
function playerName(given) {
  const name = checked(given, /^[^\p{Cc}\p{Cs}]+$/u, "Name a player.").normalize();
  if (Buffer.byteLength(name) > 32) throw new Refusal("This name is too long.");
  return name;
}

/** Players may send any JSON. @param {unknown} given @param {RegExp} pattern @param {string} refusal */
function checked(given, pattern, refusal) {
  if (typeof given !== "string" || !pattern.test(given)) throw new Refusal(refusal);
  return given;
}
