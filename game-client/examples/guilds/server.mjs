// Players buy items, give them away and sell them to each other. A guild has members, a chest and a goal.
// The server keeps no state and writes nothing. A change adds to counters, and names the versions that it depends on.
//
//   ICEFARM_TOKEN        from `icefarm cluster token --service guilds --may read`
//   ICEFARM_GAME_SECRET  the secret that the gateways sign with, whsec_...
//   ICEFARM_GATEWAYS     with commas between them; http://localhost:8080 by default
//   GAME_HOST            127.0.0.1 by default
//   GAME_PORT            9000 by default

import { createServer } from "node:http";
import { Api, ApiError, Documents, gameServer } from "@icefarm/sdk";
import { Webhook } from "standardwebhooks";

/** @import { AnyHolder, CallAnswer, CallRequest, Change, Versioned } from "@icefarm/sdk" */
/** @typedef {(player: string, given: Record<string, unknown>) => Promise<Change>} Rule */
/** @typedef {{ members: string[], invited: string[] }} Roster */
/** @typedef {Record<string, { count: number, price: number }>} Stall */

const ITEMS = ["flint", "fur", "amber"];
const ITEM_PRICE = 5;
// The price limits the number of guilds, and `MAX_MEMBERS` keeps a roster within its `max_bytes`.
const GUILD_PRICE = 20;
const MAX_MEMBERS = 50;
const GOAL = { flint: 1000, fur: 500, amber: 100 };

/** Its message is for the player. */
class Refusal extends Error {}

/** @type {Record<string, Rule>} */
const rules = {
  async buy(_player, { item }) {
    return { charge: ITEM_PRICE, documents: { bag: plus(item, 1) } };
  },

  async give(player, { to, item }) {
    const bag = await minus(player, "bag", item, 1);
    return { documents: { bag }, other: { player: await otherPlayer(player, to), documents: { bag: plus(item, 1) } } };
  },

  // Replaces the player's offer of this item, so a count of 0 withdraws it.
  async offer(player, { item, count, price }) {
    const offer = { count: whole(count, 0, "count"), price: whole(price, 0, "price") };
    const { value, version } = /** @type {Versioned<Stall>} */ (await read(player, "stall"));
    const bag = await minus(player, "bag", item, offer.count - (value?.[itemName(item)]?.count ?? 0));
    return { documents: { bag, stall: { version, value: { ...value, [itemName(item)]: offer } } } };
  },

  async purchase(player, { from, item, price }) {
    const seller = await otherPlayer(player, from);
    const { value, version } = /** @type {Versioned<Stall>} */ (await read(seller, "stall"));
    const offer = value?.[itemName(item)];
    if (!offer?.count) throw new Refusal(`${seller} offers no ${item}.`);
    if (offer.price > whole(price, 0, "price")) throw new Refusal(`The price is now ${offer.price} acorns.`);

    // The version protects both the count and the price.
    const stall = { version, value: { ...value, [itemName(item)]: { ...offer, count: offer.count - 1 } } };
    return { documents: { bag: plus(item, 1) }, other: { player: seller, pay: offer.price, documents: { stall } } };
  },

  async found(player, { guild }) {
    const key = guildName(guild);
    if ((await read({ key }, "roster")).value) throw new Refusal("This name is taken.");

    const first = (/** @type {unknown} */ value) => ({ version: 0, value, readers: [player] });
    const documents = { roster: first({ members: [player], invited: [] }), chest: first({}), goal: first(GOAL) };
    return { charge: GUILD_PRICE, shared: { key, documents } };
  },

  // Only invites: nobody becomes a member without an own call.
  async admit(player, { guild, member }) {
    const { key, members, invited, roster } = await guildOf(player, guild);
    if (player !== (await leaderOf(members))) throw new Refusal("Only the leader admits members.");

    const name = await otherPlayer(player, member);
    if ([...members, ...invited].includes(name)) throw new Refusal(`${name} is a member or invited already.`);
    if (members.length + invited.length >= MAX_MEMBERS) throw new Refusal("The guild is full.");
    return withRoster(key, roster.version, { members, invited: [...invited, name] });
  },

  async join(player, { guild }) {
    const { key, roster } = await guildOf(player, guild);
    return { shared: { key, documents: { roster } } };
  },

  // With the player's own name, this leaves the guild or declines its invitation.
  async remove(player, { guild, member }) {
    const { key, members, invited, roster, joins } = await guildOf(player, guild);
    // No search finds a deleted member, who is removed by the exact name.
    const name = (await findPlayer(member)) ?? String(member);
    if (player !== name && player !== (await leaderOf(members))) throw new Refusal("Only the leader removes others.");
    if (![...members, ...invited].includes(name)) throw new Refusal(`${name} is not in this guild.`);

    const rest = { members: members.filter((one) => one !== name), invited: invited.filter((one) => one !== name) };
    if (!joins && !(await leaderOf(rest.members))) throw new Refusal("The last member stays with the chest.");
    return withRoster(key, roster.version, rest);
  },

  async put(player, { guild, item }) {
    const { key, roster } = await guildOf(player, guild);
    const bag = await minus(player, "bag", item, 1);
    return { documents: { bag }, shared: { key, documents: { roster, chest: plus(item, 1) } } };
  },

  async take(player, { guild, item }) {
    const { key, roster } = await guildOf(player, guild);
    const chest = await minus({ key }, "chest", item, 1);
    return { documents: { bag: plus(item, 1) }, shared: { key, documents: { roster, chest } } };
  },

  // The goal counts down without a version, so contributions do not conflict, and the cluster stops it at 0.
  async contribute(player, { guild, item, count = 1 }) {
    const given = whole(count, 1, "count");
    const { key, roster } = await guildOf(player, guild);
    const [bag, goal] = await Promise.all([minus(player, "bag", item, given), minus({ key }, "goal", item, given)]);
    const documents = { bag: { add: bag.add }, deeds: { add: { contributed: given } } };
    return { documents, shared: { key, documents: { roster, goal: { add: goal.add } } } };
  },
};

const { ICEFARM_TOKEN: token, ICEFARM_GAME_SECRET: secret, ICEFARM_GATEWAYS = "http://localhost:8080" } = process.env;
const { GAME_HOST = "127.0.0.1", GAME_PORT = "9000" } = process.env;
if (!token || !secret) throw new Error("set ICEFARM_TOKEN and ICEFARM_GAME_SECRET");
const gateways = ICEFARM_GATEWAYS.split(",");
const cluster = new Documents({ gateways, token });
const api = new Api(gateways);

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

/** @param {unknown} item @param {number} count */
function plus(item, count) {
  return { add: { [itemName(item)]: count } };
}

/**
 * With the version, the loser of a race is asked again and gets this refusal. Without it, the loser gets `out_of_range`.
 * @param {AnyHolder} of @param {string} collection @param {unknown} item @param {number} count
 */
async function minus(of, collection, item, count) {
  const { value, version } = /** @type {Versioned<Record<string, number>>} */ (await read(of, collection));
  const left = value?.[itemName(item)] ?? 0;
  if (left < count) throw new Refusal(`The ${collection} has ${left ? `only ${left}` : "no"} ${item} left.`);
  return { version, ...plus(item, -count) };
}

/**
 * A guild's change must include `roster`, which stops a player who has just been removed, and makes an invited one join.
 * @param {string} player @param {unknown} guild
 */
async function guildOf(player, guild) {
  const key = guildName(guild);
  const { value, version } = /** @type {Versioned<Roster>} */ (await read({ key }, "roster"));
  if (value?.members.includes(player)) return { key, ...value, roster: { version }, joins: false };
  if (!value?.invited.includes(player)) throw new Refusal("You are not in this guild.");

  const joined = { members: [...value.members, player], invited: value.invited.filter((one) => one !== player) };
  return { key, ...joined, roster: { version, value: joined }, joins: true };
}

/** The board has the readers of the roster. @param {string} key @param {number} version @param {Roster} value */
function withRoster(key, version, value) {
  const readers = [...value.members, ...value.invited];
  return { shared: { key, documents: { roster: { version, value, readers }, chest: { readers }, goal: { readers } } } };
}

/** The first member who has not been deleted. Nobody can register such a name again. @param {string[]} members */
async function leaderOf(members) {
  for (const name of members) if ((await findPlayer(name)) === name) return name;
  return undefined;
}

/** Changes and readers need the exact name, and players type it in any case. @param {unknown} typed */
async function findPlayer(typed) {
  if (typeof typed !== "string" || !/^[^\p{Cc}\p{Cs}]+$/u.test(typed)) throw new Refusal("Name a player.");
  if (Buffer.byteLength(typed.normalize()) > 32) throw new Refusal("This name is too long.");
  try {
    return (await api.readPlayer(typed.normalize(), { read: "strong" })).player.name;
  } catch (error) {
    if (error instanceof ApiError && error.kind === "no-such-player") return undefined;
    throw error;
  }
}

/** @param {string} player @param {unknown} typed */
async function otherPlayer(player, typed) {
  const name = await findPlayer(typed);
  if (!name) throw new Refusal(`There is no player called ${typed}.`);
  if (name === player) throw new Refusal("Name another player.");
  return name;
}

/** Reads strongly, because no version protects a refusal. @param {AnyHolder} of @param {string} collection */
function read(of, collection) {
  return cluster.read(of, collection, { read: "strong" });
}

/** Players may send any JSON. @param {unknown} given */
function guildName(given) {
  if (typeof given === "string" && /^[a-z0-9-]{1,24}$/.test(given)) return given;
  throw new Refusal("A guild's name has 1 to 24 of a-z, 0-9 and -.");
}

/** Asks a list, because every object has a `__proto__` and a `constructor`. @param {unknown} given */
function itemName(given) {
  if (typeof given === "string" && ITEMS.includes(given)) return given;
  throw new Refusal("There is no such item.");
}

/** @param {unknown} given @param {number} least @param {string} what */
function whole(given, least, what) {
  if (typeof given === "number" && Number.isInteger(given) && given >= least && given <= 9999) return given;
  throw new Refusal(`The ${what} is a whole number from ${least} to 9999.`);
}
