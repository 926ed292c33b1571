// A territory game: forts finish, sieges take fields and auctions close while everybody is away.
// The server keeps no state, and no schedule. Each handler reads, and answers with a change; timers bring it back at the right time.
// Its environment is that of ../fertiliser/server.mjs.

import { createServer } from "node:http";
import { Api, ApiError, Documents, gameServer, onGrid } from "@icefarm/sdk";
import { Webhook } from "standardwebhooks";

/** @import { CallAnswer, CallRequest, TimerRequest } from "@icefarm/sdk" */
/** @typedef {{ player: string, x: number, y: number, now: number, rejected?: string | undefined }} Move */

const COSTS = { fort: 20, siege: 25, relief: 30 };
const [FORT_MS, SIEGE_MS, AUCTION_MS] = [20_000, 30_000, 60_000];
const [BID_STEP, MAX_BID, MAX_BIDDERS] = [10, 1_000, 8];
/** The rejections of `give_to` that another attempt would not cure. */
const NO_TAKER = ["too_many_in_chunk", "no_such_player"];

const { ICEFARM_TOKEN: token, ICEFARM_GAME_SECRET: secret, ICEFARM_GATEWAYS = "http://localhost:8080" } = process.env;
const { GAME_HOST = "127.0.0.1", GAME_PORT = "9000" } = process.env;
if (!token || !secret) throw new Error("set ICEFARM_TOKEN and ICEFARM_GAME_SECRET");
const gateways = ICEFARM_GATEWAYS.split(",");
const [api, store] = [new Api(gateways), new Documents({ gateways, token })];
const STRONG = /** @type {const} */ ({ read: "strong" });

const calls = onFields({ fortify, besiege, relieve, auction, bid });
const timers = onFields({ fort: finishFort, siege: endSiege, close: closeAuction, refund });
const server = createServer(gameServer({ webhook: new Webhook(secret), calls, timers, onError: console.error }));
server.listen(Number(GAME_PORT), GAME_HOST, () => console.log(`listening at ${JSON.stringify(server.address())}`));

/** @param {Move} move @returns {Promise<CallAnswer>} */
async function fortify({ player, x, y, now }) {
  const [fort] = await read(x, y, "fort");
  if (fort.value?.ready_ms > now) return { refuse: "The builders are at work already." };

  const ready_ms = now + FORT_MS;
  const documents = { fort: { version: fort.version, value: { level: fort.value?.level ?? 0, ready_ms } } };
  // Each level has a timer of its own, so the next one cannot replace a timer that is late.
  const timers = { [`fort.${x}.${y}.${ready_ms}`]: { at_ms: ready_ms, arguments: { x, y } } };
  return { change: { charge: COSTS.fort, timers, field: { x, y, owner: player, documents } } };
}

/** A timer takes effect once, so it needs no condition. @param {Move} move @returns {CallAnswer} */
function finishFort({ x, y }) {
  return { change: { field: { x, y, documents: { fort: { add: { level: 1 } } } } } };
}

/** @param {Move} move @returns {Promise<CallAnswer>} */
async function besiege({ player, x, y, now }) {
  const [[fort, siege], { field }] = await Promise.all([read(x, y, "fort", "siege"), api.readField(x, y, STRONG)]);
  if (!field.owner || field.owner === player) return { refuse: "Only another player's field can be besieged." };
  if (siege.value && (await exists(siege.value.by))) return { refuse: "This field is under siege already." };

  const until_ms = now + SIEGE_MS * (1 + (fort.value?.level ?? 0));
  const documents = { siege: { version: siege.version, value: { by: player, until_ms } } };
  const timers = { [`siege.${x}.${y}`]: { at_ms: until_ms, arguments: { x, y } } };
  return { change: { charge: COSTS.siege, timers, field: { x, y, owner: field.owner, documents } } };
}

/** @param {Move} move @returns {Promise<CallAnswer>} */
async function relieve({ player, x, y, now }) {
  const [siege] = await read(x, y, "siege");
  if (!siege.value) return { refuse: "This field is not under siege." };
  if (siege.value.until_ms <= now) return { refuse: "It is too late to break this siege." };

  const documents = { siege: { version: siege.version, value: null } };
  return { change: { charge: COSTS.relief, field: { x, y, owner: player, documents } } };
}

/** @param {Move} move @returns {Promise<CallAnswer>} */
async function endSiege({ player, x, y, rejected = "" }) {
  const [siege] = await read(x, y, "siege");
  if (siege.value?.by !== player) return { refuse: "The siege was broken." };

  // The version decides a race with the defender: either the siege is broken, or the field falls.
  const documents = { siege: { version: siege.version, value: null } };
  return { change: { field: { x, y, documents, give_to: NO_TAKER.includes(rejected) ? undefined : player } } };
}

/** @param {Move} move @returns {Promise<CallAnswer>} */
async function auction({ player, x, y, now }) {
  const [open, escrow] = await read(x, y, "auction", "escrow");
  if (open.value) return { refuse: "This field is up for auction already." };

  const paid = new Map(escrow.value);
  for (const bidder of paid.keys()) if (!(await exists(bidder))) paid.delete(bidder);

  const until_ms = now + AUCTION_MS;
  const documents = {
    auction: { version: 0, value: { seller: player, bid: 0, until_ms } },
    escrow: write(escrow, paid),
  };
  const timers = { [`close.${x}.${y}`]: { at_ms: until_ms, arguments: { x, y } } };
  return { change: { timers, field: { x, y, owner: player, documents } } };
}

/** A bid is paid at once, and stays in the field's escrow. @param {Move} move @returns {Promise<CallAnswer>} */
async function bid({ player, x, y, now }) {
  const [open, escrow] = await read(x, y, "auction", "escrow");
  if (!open.value || open.value.until_ms <= now) return { refuse: "This auction is over." };
  if ([open.value.seller, open.value.leader].includes(player)) return { refuse: "You would bid against yourself." };

  const [paid, bid] = [new Map(escrow.value), open.value.bid + BID_STEP];
  const more = Math.max(0, bid - (paid.get(player) ?? 0));
  paid.set(player, (paid.get(player) ?? 0) + more);
  if (bid > MAX_BID || paid.size > MAX_BIDDERS) return { refuse: "This auction takes no more bids." };

  const raised = { version: open.version, value: { ...open.value, bid, leader: player } };
  const timers = { [`refund.${x}.${y}`]: { at_ms: open.value.until_ms, arguments: { x, y } } };
  return {
    change: { charge: more, timers, field: { x, y, documents: { auction: raised, escrow: write(escrow, paid) } } },
  };
}

/** The winner gets the field, and the seller the bid, in one change. @param {Move} move @returns {Promise<CallAnswer>} */
async function closeAuction({ player, x, y, rejected = "" }) {
  const [open, escrow] = await read(x, y, "auction", "escrow");
  // The auction's document ends with the seller's ownership, as after a siege.
  if (open.value?.seller !== player) return { refuse: "The auction is void." };

  const [{ leader, bid }, ended] = [open.value, { version: open.version, value: null }];
  if (!leader || NO_TAKER.includes(rejected)) return { change: { field: { x, y, documents: { auction: ended } } } };

  const paid = new Map(escrow.value);
  paid.set(leader, paid.get(leader) - bid);
  const documents = { auction: ended, escrow: write(escrow, paid) };
  return { change: { grant: bid, field: { x, y, give_to: leader, documents } } };
}

/** Each bidder's own timer returns what is left in escrow. @param {Move} move @returns {Promise<CallAnswer>} */
async function refund({ player, x, y }) {
  const [open, escrow] = await read(x, y, "auction", "escrow");
  const again = { [`refund.${x}.${y}`]: { in_ms: 1_000, arguments: { x, y } } };
  if (open.value?.leader === player) return { change: { timers: again } };

  const paid = new Map(escrow.value);
  const grant = paid.get(player) ?? 0;
  paid.delete(player);
  const documents = { auction: { version: open.version }, escrow: write(escrow, paid) };
  return { change: { grant, field: { x, y, documents } } };
}

/** A deletion removes a player's timers, so others clear that player's sieges and bids. @param {string} player */
async function exists(player) {
  try {
    return Boolean(await api.readPlayer(player, STRONG));
  } catch (error) {
    if (error instanceof ApiError && error.kind === "no-such-player") return false;
    throw error;
  }
}

/** @param {{ version: number }} escrow @param {Map<string, number>} paid */
function write({ version }, paid) {
  const entries = [...paid].filter(([, acorns]) => acorns > 0);
  return { version, value: entries.length > 0 ? entries : null };
}

/**
 * Reads strongly, because no version protects a refusal.
 * @template {string[]} Names @param {number} x @param {number} y @param {Names} collections
 * @returns {Promise<{ [Nth in keyof Names]: { value: any, version: number } }>}
 */
function read(x, y, ...collections) {
  return /** @type {any} */ (Promise.all(collections.map((name) => store.read({ x, y }, name, STRONG))));
}

/** Every call and timer is about one field. @param {Record<string, (move: Move) => CallAnswer | Promise<CallAnswer>>} handlers */
function onFields(handlers) {
  /** @param {(typeof handlers)[string]} handler @returns {(request: CallRequest | TimerRequest) => CallAnswer | Promise<CallAnswer>} */
  const checked = (handler) => (request) => {
    // Players may send any JSON.
    const { x, y } = Object(request.arguments);
    const rejected = request.type === "timer" ? request.rejected : undefined;
    if (!onGrid(x, y)) return { refuse: "There is no such field." };
    return handler({ player: request.player, x, y, now: request.time_ms ?? Date.now(), rejected });
  };
  return Object.fromEntries(Object.entries(handlers).map(([name, handler]) => [name, checked(handler)]));
}
