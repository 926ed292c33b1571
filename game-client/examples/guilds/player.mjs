// Sid joins Manny's guild, and follows it until he is removed. He puts a gift into the chest, and buys a fur for the goal.
//
//   ICEFARM_GATEWAYS  with commas between them; http://localhost:8080 by default

import { Api, Calls, Channels, drawId, FollowedChannel, Game, SharedDocuments } from "@icefarm/sdk";

const { ICEFARM_GATEWAYS = "http://localhost:8080" } = process.env;
const gateways = ICEFARM_GATEWAYS.split(",");

// A name can be taken only once, so each run has its own.
const run = Date.now() % 1_000_000;
const guild = `elks-${run}`;
const manny = await enter(`manny-${run}`);
const sid = await enter(`sid-${run}`);

const game = new Game({ gateways, client: drawId() });
const shared = new SharedDocuments(game);
shared.on("refused", ({ error }) => console.error(error));
shared.follow(guild, "chest");
shared.follow(guild, "goal");
game.start(sid.token);

await manny.calls.call("found", { guild });
await manny.calls.call("admit", { guild, member: sid.name });
await sid.calls.call("join", { guild });
await manny.calls.call("buy", { item: "flint" });
await manny.calls.call("give", { to: sid.name, item: "flint" });

const put = await sid.calls.call("put", { guild, item: "flint" });
console.log("the chest:", await pushed("chest", put.versions["chest"]));

await manny.calls.call("buy", { item: "fur" });
await manny.calls.call("offer", { item: "fur", count: 1, price: 7 });
await sid.calls.call("purchase", { from: manny.name, item: "fur", price: 7 });
const contributed = await sid.calls.call("contribute", { guild, item: "fur" });
console.log("the goal lacks:", await pushed("goal", contributed.versions["goal"]));

// Only players on the roster may follow the board. They post there without the game's server.
const board = new FollowedChannel(game, { name: "board", key: guild });
board.on("refused", (error) => console.error(error));
await manny.channels.post(board.address, { text: "That was a gift!" });
while (board.lines.length === 0) await new Promise((next) => board.on("change", next));
console.log("the board:", board.lines[0]?.value);
board.close();

await manny.calls.call("remove", { guild, member: sid.name });
console.log("after the removal:", await pushed("chest", 0));
game.close();

/** @param {string} name */
async function enter(name) {
  const { player, token } = await new Api(gateways).enter(name, drawId());
  return {
    name: player.name,
    token,
    calls: new Calls({ gateways, token }),
    channels: new Channels({ gateways, token }),
  };
}

/** The guild's document, once Sid has got this version. @param {string} collection @param {number | undefined} version */
async function pushed(collection, version) {
  while (shared.at(guild, collection)?.version !== version) await new Promise((next) => shared.on("change", next));
  return shared.at(guild, collection)?.value;
}
