// A quest: every player who harvests three times gets acorns, once.
//
//   ICEFARM_TOKEN     from `icefarm cluster token --service quest --may events,grant`
//   ICEFARM_GATEWAYS  with commas between them; http://localhost:8080 by default
//   QUEST_ID          a new id is a new quest, which pays again; three-harvests by default
//   QUEST_ACORNS      the reward; 50 by default
//   QUEST_FILE        where the progress is kept; QUEST_ID.json by default
//   QUEST_AFTER       the cursor at which the quest begins; by default, the oldest event

import { randomUUID } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { ApiError, Service } from "@icefarm/sdk";

const HARVESTS = 3;
const { ICEFARM_TOKEN: token, ICEFARM_GATEWAYS = "http://localhost:8080", QUEST_AFTER } = process.env;
const { QUEST_ID: id = "three-harvests", QUEST_ACORNS = "50", QUEST_FILE: file = `${id}.json` } = process.env;
if (!token) throw new Error("set ICEFARM_TOKEN");
if (!/^[1-9]\d*$/.test(QUEST_ACORNS)) throw new Error("QUEST_ACORNS must be a whole number above 0");
// `now` would be another place for every copy, and for a restart before the first save.
if (QUEST_AFTER === "now") throw new Error("QUEST_AFTER must be a cursor: `next` of GET /v1/events?after=now");
const service = new Service({ gateways: ICEFARM_GATEWAYS.split(","), token });

/** @type {{ after?: string | undefined, harvests: [string, number][] }} */
const saved = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : { after: QUEST_AFTER, harvests: [] };
const harvests = new Map(saved.harvests);

const onRetry = (/** @type {ApiError} */ error) => console.error(`waiting: ${error.message}`);
for await (const page of service.history.pages({ after: saved.after, types: ["harvested"], onRetry })) {
  for (const { type, player } of page.events) {
    if (type === "gap") console.error("the feed has a gap: some counts may be off");
    if (type !== "harvested" || player === null) continue;
    const count = (harvests.get(player) ?? 0) + 1;
    harvests.set(player, count);
    if (count === HARVESTS) await pay(player);
  }
  // Pay first, then save: after a kill in between, the page is read again, and the key stops a second payment.
  // The counts and the cursor are replaced together, so no harvest counts twice, whichever copy writes last.
  const draft = `${file}.${randomUUID()}.tmp`;
  writeFileSync(draft, JSON.stringify({ after: page.next, harvests: [...harvests] }), { flush: true });
  renameSync(draft, file);
}

/** @param {string} player */
async function pay(player) {
  try {
    const { repeated } = await service.grant(player, { acorns: Number(QUEST_ACORNS), key: `quest/${id}` });
    console.log(repeated ? `${player} was paid before` : `${player} gets ${QUEST_ACORNS} acorns`);
  } catch (error) {
    // These answers never change, and must not hold up the other players. After any other error, the next run tries again.
    const final = ["deleted", "no_such_player", "wallet_full", "key-reused"];
    if (!(error instanceof ApiError && final.includes(error.kind))) throw error;
    console.error(`${player} is not paid: ${error.message}`);
  }
}
