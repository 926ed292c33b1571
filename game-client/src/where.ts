/** "Show me where": finds land of a terrain, among the player's own fields if possible. */

import { TERRAINS } from "@icefarm/sdk";
import type { Farm } from "./harvest.ts";
import type { At } from "./map/marks.ts";
import { nearestFree } from "./start-location.ts";
import { groundNamed, listed, text } from "./text/index.ts";

/** The nearest field on one of these terrains that the player owns or can get. It says what it has found. */
export async function whereIs(
  { game, holdings, say }: Farm,
  from: At,
  words: readonly string[],
): Promise<At | undefined> {
  const terrainAt = ({ x, y }: At) => TERRAINS[game.terrain?.at(x, y) ?? -1] ?? "";
  const away = ({ x, y }: At) => Math.hypot(x - from.x, y - from.y);
  const nearest = (places: readonly At[]) => [...places].sort((one, other) => away(one) - away(other))[0];
  const own = holdings.own.filter((at) => words.includes(terrainAt(at)));
  const mine = nearest(own.filter(({ state }) => !state.crop)) ?? nearest(own);
  if (mine) {
    say(text.ownGround(groundNamed(terrainAt(mine))), false);
    return { x: mine.x, y: mine.y };
  }
  const terrains = TERRAINS.flatMap((word, nth) => (words.includes(word) ? [nth] : []));
  const found = await Promise.all(terrains.map((terrain) => nearestFree(game, from, terrain)));
  const free = nearest(found.filter((at) => at !== undefined));
  if (free) say(text.nearest(groundNamed(terrainAt(free))), false);
  else say(text.noneNear(listed(terrains.map(groundNamed), "disjunction")), true);
  return free;
}
