/** Worlds for tests. */

import { readFileSync } from "node:fs";

const WORLD = readFileSync(new URL("../../maps/worlds/ice-age.toml", import.meta.url), "utf8");

/** The default world, except that lichen ripens in three seconds. */
export const HASTY = WORLD.replace('ripens_after = "20s"', 'ripens_after = "3s"');
if (HASTY === WORLD) throw new Error("no crop of the default world is ripe after 20 s");

/** The same, except that lichen ripens in one second, the shortest time. */
export const HASTIEST = WORLD.replace('ripens_after = "20s"', 'ripens_after = "1s"');
