// Pays a prize to each member of a guild, and tells them by mail. If it is interrupted, run it again.
//
//   ICEFARM_TOKEN     from `icefarm cluster token --service prize --may read,grant,write`
//   ICEFARM_GATEWAYS  with commas between them; http://localhost:8080 by default
//   PRIZE_GUILD       the guild's name
//   PRIZE_ID          the contest; a new id is a new prize, which pays again

import { ApiError, Channels, Documents, Service } from "@icefarm/sdk";

const ACORNS = 50;
const { ICEFARM_TOKEN: token, ICEFARM_GATEWAYS = "http://localhost:8080" } = process.env;
const { PRIZE_GUILD: guild, PRIZE_ID: contest } = process.env;
if (!token || !guild || !contest) throw new Error("set ICEFARM_TOKEN, PRIZE_GUILD and PRIZE_ID");
const access = { gateways: ICEFARM_GATEWAYS.split(","), token };

const { value: roster } = await new Documents(access).read({ key: guild }, "roster", { read: "strong" });
const { members } = Object(roster);
if (!Array.isArray(members)) throw new Error(`there is no guild ${guild}`);
const text = `Your guild has won ${contest}. You get ${ACORNS} acorns.`;

for (const player of members) {
  try {
    // Pay first, so that no mail announces a payment that fails. Each step has a key, so a second run repeats neither.
    await new Service(access).grant(player, { acorns: ACORNS, key: `prize/${contest}` });
    await new Channels(access).post({ name: "mail", player }, { text }, { key: `mail/${contest}` });
    console.log(`${player} has the prize and the mail`);
  } catch (error) {
    // A member who has been deleted must not hold up the others.
    if (!(error instanceof ApiError && error.rejected)) throw error;
    console.log(`${player} is skipped: ${error.message}`);
  }
}
