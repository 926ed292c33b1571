/** Worlds for tests. */

import { readFileSync } from "node:fs";

/** A shipped world with some of its text replaced. */
function shipped(name: string, ...changes: readonly (readonly [string | RegExp, string])[]): string {
  const world = readFileSync(new URL(`../../maps/worlds/${name}.toml`, import.meta.url), "utf8");
  return changes.reduce((text, [old, fresh]) => {
    if (text.replace(old, fresh) === text) throw new Error(`${name}.toml has no ${old}`);
    return text.replace(old, fresh);
  }, world);
}

const lichenTakes = (time: string) => ['ripens_after = "20s"', `ripens_after = "${time}"`] as const;

/** The default world, except that lichen ripens in three seconds. */
export const HASTY = shipped("ice-age", lichenTakes("3s"));

/** The same, except that lichen ripens in one second, the shortest time. */
export const HASTIEST = shipped("ice-age", lichenTakes("1s"));

/** The world for public servers, with lichen that is as fast. */
export const COMMONS = shipped("commons", lichenTakes("1s"));

/** The paced world, with its first two crops as fast. */
export const THAW = shipped(
  "thaw",
  ['ripens_after = "40s"', 'ripens_after = "1s"'],
  ['ripens_after = "2m"', 'ripens_after = "1s"'],
);

/** The paced world with four camps to a chunk, and lichen that grows for longer than a test. */
export const HAMLETS = shipped(
  "thaw",
  ["per_chunk = 16", "per_chunk = 4"],
  ['ripens_after = "40s"', 'ripens_after = "1h"'],
);

/** The default world without lists of friends. */
export const FRIENDLESS = shipped("ice-age", [/^\[\[collections\]\]\nname = "friends"\n(.+\n)+/m, ""]);

/** The default world without channels. */
export const SILENT = shipped("ice-age", [/^\[\[channels\]\]\n(.+\n)+/gm, ""]);

/** The default world, in which only a chunk's landowners post in its town. */
export const GATED = shipped("ice-age", [/(name = "town"\n(?:.+\n)*?)post = "anybody"/, '$1post = "landowners"']);

/** The default world. */
export const ICE_AGE = shipped("ice-age");

const THEME = `[theme]
title = "Red <b>Acres</b>"
currency = { one = "credit", many = "credits" }
hints = ["Mind the <i>dust</i>."]
terrains.snow = { name = "dust", colour = "#c1693c" }
`;

/** There are only three orders, so every player gets these. The first pays for level 2. */
const ORDERS = [
  ["lichen", "snow"],
  ["tundra-root", "tundra"],
  ["pine-nut", "pine"],
].map(([crop, terrain]) => `[[orders]]\ncrop = "${crop}"\nterrain = "${terrain}"\ncount = 2\npays = 400\n`);

/** A team's own world: it has a theme, a retired crop, short daily orders but no first ones, and room for only six fields in a chunk. */
export const MARS = shipped(
  "ice-age",
  lichenTakes("1s"),
  [/^\[theme\]\n(.+\n)+/m, THEME],
  [/^\[\[first_orders\]\]\n(.+\n)+/gm, ""],
  [/^\[\[orders\]\].*/ms, ORDERS.join("\n")],
  ['name = "snow-moss"', 'name = "snow-moss"\nretired = true'],
  ["fields_per_chunk = 64", "fields_per_chunk = 6"],
);
