// Manny founds a guild and gives Sid a flint. Sid puts it into the chest, and follows the guild until he is removed.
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
game.start(sid.token);

await manny.calls.call("found", { guild });
await manny.calls.call("admit", { guild, member: sid.name });
await manny.calls.call("buy", { item: "flint" });
await manny.calls.call("give", { to: sid.name, item: "flint" });

const put = await sid.calls.call("put", { guild, item: "flint" });
console.log("the chest:", await chestAt(put.versions["chest"]));

// Only a member may follow the board. Members post there without the game's server.
const board = new FollowedChannel(game, { name: "board", key: guild });
board.on("refused", (error) => console.error(error));
await manny.channels.post(board.address, { text: "That was a gift!" });
while (board.lines.length === 0) await new Promise((next) => board.on("change", next));
console.log("the board:", board.lines[0]?.value);
board.close();

await manny.calls.call("remove", { guild, member: sid.name });
console.log("after the removal:", await chestAt(0));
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

/** The chest, once Sid has got this version. @param {number | undefined} version */
async function chestAt(version) {
  while (shared.at(guild, "chest")?.version !== version) await new Promise((next) => shared.on("change", next));
  return shared.at(guild, "chest")?.value;
}
