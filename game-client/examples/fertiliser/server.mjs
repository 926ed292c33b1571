// Fertiliser is bought into an inventory and makes a crop ripen sooner. Nobody gets land in the nature reserve.
// The server keeps no state and writes nothing: it answers with a change, which the cluster carries out whole or not at all.
//
//   ICEFARM_TOKEN        from `icefarm cluster token --service fertiliser --may read`
//   ICEFARM_GAME_SECRET  the secret that the gateways sign with, whsec_...
//   ICEFARM_GATEWAYS     with commas between them; http://localhost:8080 by default
//   GAME_HOST            127.0.0.1 by default
//   GAME_PORT            9000 by default

import { createServer } from "node:http";
import { Documents, gameServer, onGrid } from "@icefarm/sdk";
import { Webhook } from "standardwebhooks";

/** @import { CallAnswer, CallRequest, GuardAnswer, GuardRequest } from "@icefarm/sdk" */

const PRICE = 5;
/** What a bag takes off a crop's growth, in percent. */
const RIPENING = 10;
const MOST_AT_ONCE = 100;
const RESERVE = { x: 30_992, y: 8_184, w: 4, h: 8 };

const { ICEFARM_TOKEN: token, ICEFARM_GAME_SECRET: secret, ICEFARM_GATEWAYS = "http://localhost:8080" } = process.env;
const { GAME_HOST = "127.0.0.1", GAME_PORT = "9000" } = process.env;
if (!token || !secret) throw new Error("set ICEFARM_TOKEN and ICEFARM_GAME_SECRET");
const documents = new Documents({ gateways: ICEFARM_GATEWAYS.split(","), token });

const server = createServer(
  gameServer({ webhook: new Webhook(secret), calls: { buy, fertilise }, guard, onError: console.error }),
);
server.listen(Number(GAME_PORT), GAME_HOST, () => console.log(`listening at ${JSON.stringify(server.address())}`));

/** @param {CallRequest} call @returns {Promise<CallAnswer>} */
async function buy({ player, arguments: given }) {
  // Players may send any JSON.
  const { count } = Object(given);
  if (!Number.isInteger(count) || count < 1 || count > MOST_AT_ONCE)
    return { refuse: `Buy 1 to ${MOST_AT_ONCE} bags.` };

  const inventory = await read(player, "inventory");
  const fertiliser = (inventory.value.fertiliser ?? 0) + count;

  // The cluster checks the wallet. The version stops the change if another one has come between the read and now.
  return {
    result: { fertiliser },
    change: {
      charge: count * PRICE,
      documents: { inventory: { version: inventory.version, value: { ...inventory.value, fertiliser } } },
    },
  };
}

/** @param {CallRequest} call @returns {Promise<CallAnswer>} */
async function fertilise({ player, arguments: given }) {
  const { x, y } = Object(given);
  if (!onGrid(x, y)) return { refuse: "There is no such field." };

  const [inventory, soil] = await Promise.all([read(player, "inventory"), read({ x, y }, "soil")]);
  const fertiliser = (inventory.value.fertiliser ?? 0) - 1;
  const doses = (soil.value.doses ?? 0) + 1;
  if (fertiliser < 0) return { refuse: "You have no fertiliser." };

  // `owner` is a condition too: a check here would miss a sale that happens a moment later.
  // The cluster also checks that a crop is growing, and that its boosts stay within `max_ripening`.
  return {
    result: { fertiliser, doses },
    change: {
      documents: { inventory: { version: inventory.version, value: { ...inventory.value, fertiliser } } },
      field: {
        x,
        y,
        owner: player,
        boost: { ripening: RIPENING },
        documents: { soil: { version: soil.version, value: { doses } } },
      },
    },
  };
}

/** `acquires` covers every verb, and both sides of a trade. @param {GuardRequest} command @returns {GuardAnswer} */
function guard({ acquires }) {
  const { x: left, y: top, w, h } = RESERVE;
  const trespasses = acquires.some(({ x, y }) => x >= left && x < left + w && y >= top && y < top + h);
  return trespasses ? { refuse: "This land is a nature reserve." } : { allow: true };
}

/** Reads strongly, because no version protects a refusal. @param {import("@icefarm/sdk").Holder} of @param {string} collection */
async function read(of, collection) {
  const { value, version } = await documents.read(of, collection, { read: "strong" });
  return { value: /** @type {{ fertiliser?: number, doses?: number }} */ (value ?? {}), version };
}
