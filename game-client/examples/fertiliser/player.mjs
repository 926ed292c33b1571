// A player buys fertiliser, spends it on a crop while a neighbour watches, and is kept out of the nature reserve.
//
//   ICEFARM_GATEWAYS  with commas between them; http://localhost:8080 by default

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { Api, Calls, drawId, FieldDocuments, Game } from "@icefarm/sdk";

const { ICEFARM_GATEWAYS = "http://localhost:8080" } = process.env;
const gateways = ICEFARM_GATEWAYS.split(",");
const [x, y] = [30_981, 8_190];

// A name can be taken only once, so its token is kept.
if (!existsSync("scrat.token")) {
  writeFileSync("scrat.token", (await new Api(gateways).enter("scrat", drawId())).token, { mode: 0o600 });
}
const game = new Game({ gateways, client: drawId() });
game.start(readFileSync("scrat.token", "utf8"));
await game.welcomed();
await game.give(x, y, { do: "claim" });
// An earlier run has left its crop.
await game.give(x, y, { do: "uproot" });
await game.give(x, y, { do: "plant", crop: "frost-berry" });
const ripeMs = async () => (await game.readField(x, y, { read: "strong" })).field.crop?.ripe_ms ?? 0;
const unfertilisedMs = await ripeMs();

const calls = new Calls(game);
const bought = await calls.call("buy", { count: 2 });
console.log("bought:", bought.result, "acorns:", bought.player?.acorns);
const spent = await calls.call("fertilise", { x, y });
console.log("spent:", spent.result);
console.log(`the crop ripens ${(unfertilisedMs - (await ripeMs())) / 1_000} s sooner`);

// Looking needs no token.
const neighbour = new Game({ gateways, client: drawId() });
const fields = new FieldDocuments(neighbour);
neighbour.start();
neighbour.look(0, { x, y, w: 1, h: 1 });
await new Promise((seen) =>
  fields.on("change", () => fields.at(x, y, "soil")?.version === spent.versions["soil"] && seen(0)),
);
console.log("a neighbour sees:", fields.at(x, y, "soil")?.value);

const { answer } = await game.give(30_992, y, { do: "claim" });
if (answer.outcome === "rejected") console.log(`${answer.reason}: ${answer.message}`);

game.close();
neighbour.close();
