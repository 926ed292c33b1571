// A storm: at a set time, it destroys the crops in an area that were planted before that time.
//
//   ICEFARM_TOKEN     from `icefarm cluster token --service storm --may spoil`
//   ICEFARM_GATEWAYS  with commas between them; http://localhost:8080 by default
//   STORM_AT          like 2030-01-31T18:00:00Z
//   STORM_AREA        X,Y,W,H, with at most 65,536 fields

import { setTimeout as sleep } from "node:timers/promises";
import { Api, ApiError, Service } from "@icefarm/sdk";

/** This clock may be so far ahead of the cluster's. Once the cluster's has passed the storm, no new crop is older than the storm. */
const CLOCK_MARGIN_MS = 2_000;
const {
  ICEFARM_TOKEN: token,
  ICEFARM_GATEWAYS = "http://localhost:8080",
  STORM_AT = "",
  STORM_AREA = "",
} = process.env;
// Without a zone, copies on two machines could mean different times.
const at = /T.*(Z|[+-]\d\d:\d\d)$/.test(STORM_AT) ? Date.parse(STORM_AT) : Number.NaN;
const [x = 0, y = 0, w = 0, h = 0] = STORM_AREA.split(",").map(Number);
if (!token) throw new Error("set ICEFARM_TOKEN");
if (Number.isNaN(at)) throw new Error("STORM_AT must be a time with a zone, like 2030-01-31T18:00:00Z");
if (!/^\d+(,\d+){3}$/.test(STORM_AREA) || w * h < 1 || w * h > 65_536)
  throw new Error("STORM_AREA must be X,Y,W,H, with 1 to 65,536 fields");
const gateways = ICEFARM_GATEWAYS.split(",");
const [api, service] = [new Api(gateways), new Service({ gateways, token })];

// In steps, because a timer cannot wait for more than 24 days.
const left = () => at + CLOCK_MARGIN_MS - Date.now();
while (left() > 0) await sleep(Math.min(left(), 60_000));

// The storm keeps no state: the crops that are older than it are the work that is left.
for (let again = true; again; ) {
  again = false;
  const { fields } = await api.readView({ x, y, w, h }, { read: "strong" });
  for (const { x, y, crop, version } of fields) {
    if (!crop || crop.planted_ms >= at) continue;
    try {
      // The version spares a crop that was planted since the read. A key keeps its first outcome, so each version has its own.
      const { repeated } = await service.spoil(x, y, { key: `storm/${at}/${version}`, version });
      if (!repeated) console.log(`spoiled ${crop.name} at ${x}, ${y}`);
    } catch (error) {
      if (!(error instanceof ApiError && ["field_changed", "being_traded"].includes(error.kind))) throw error;
      // The old crop may still be there, as after tending.
      again = true;
    }
  }
  if (again) await sleep(250);
}
