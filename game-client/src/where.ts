/** "Show me where": finds land for the player, on the player's own farms if possible. */

import { BLOCK, CELLS, cellOf, heldIn, Room, type SiteQuery, TERRAINS } from "@icefarm/sdk";
import type { Farm } from "./harvest.ts";
import type { At } from "./map/marks.ts";
import type { Sites } from "./sites.ts";
import { groundNamed, listed, text } from "./text/index.ts";
import { says } from "./ui/land-words.ts";

/** How many of the player's chunks are searched, the nearest first. Terrain takes time to compute. */
const SEARCHED = 8;

type Setting = Pick<Farm, "game" | "holdings" | "say">;

/** The nearest field on one of these terrains that the player owns or can get. It says what it has found. */
export async function whereIs(
  farm: Setting,
  sites: Sites,
  from: At,
  words: readonly string[],
): Promise<At | undefined> {
  const fits = (at: At) => words.includes(terrainAt(farm, at));
  const own = farm.holdings.own.filter(fits).sort(byDistance(from));
  const mine = own.find(({ state }) => !state.crop) ?? own[0];
  if (mine) {
    farm.say(says.ownGround(groundNamed(terrainAt(farm, mine))), false);
    return { x: mine.x, y: mine.y };
  }

  // A site in another chunk may cost a camp.
  const beside = freeInOwnChunk(farm, from, fits);
  if (beside) return announce(farm, beside);

  const terrains = TERRAINS.filter((word) => words.includes(word));
  const answers = await Promise.all(terrains.map((terrain) => openSites(farm, sites, from, { terrain })));
  const [site] = answers.flatMap((found) => found?.[0] ?? []).sort(byDistance(from));
  if (site || answers.includes(undefined)) return announce(farm, site);

  farm.say(says.noneNear(listed(words.map(groundNamed), "disjunction")), true);
  return undefined;
}

/** A site around a field, in land that is at home near the player. It says what it has found. */
export async function siteNear(farm: Setting, sites: Sites, near: At): Promise<At | undefined> {
  return announce(farm, (await openSites(farm, sites, near))?.[0]);
}

/** The gateway does not know who asks, so it may suggest a chunk in which the player's allowance is used up. */
async function openSites({ game, holdings }: Setting, sites: Sites, near: At, query: SiteQuery = {}) {
  const held = (at: At) => heldIn(holdings.of(at)?.fields ?? new Map(), game.player ?? "");
  const isOpen = (at: At) => held(at) < (game.rules?.fields_per_chunk ?? 0);

  const found = await sites.find({ ...query, near });
  const [best] = found ?? [];
  if (!best || found?.some(isOpen)) return found?.filter(isOpen);

  const further = { x: Math.abs(best.x - 8 * BLOCK), y: best.y };
  return (await sites.find({ ...query, near: further }))?.filter(isOpen);
}

function freeInOwnChunk({ game: { player, rules }, holdings }: Setting, from: At, fits: (at: At) => boolean) {
  if (player === undefined || !rules) return undefined;

  const chunks = holdings.chunks.sort((one, other) => byDistance(from)(one.corner, other.corner));
  for (const { corner, fields } of chunks.slice(0, SEARCHED)) {
    const room = new Room(fields, player, rules);
    const found = [...Array(CELLS).keys()]
      .filter((offset) => !fields.get(offset)?.owner && !room.toClaim(offset))
      .map((offset) => cellOf({ bx: corner.x / BLOCK, by: corner.y / BLOCK }, offset))
      .sort(byDistance(from))
      .find(fits);
    if (found) return found;
  }
  return undefined;
}

function announce(farm: Setting, at: At | undefined): At | undefined {
  farm.say(at ? text.nearest(groundNamed(terrainAt(farm, at))) : says.noSite, !at);
  return at && { x: at.x, y: at.y };
}

function terrainAt({ game }: Setting, { x, y }: At): string {
  return TERRAINS[game.terrain?.at(x, y) ?? -1] ?? "";
}

function byDistance(from: At): (one: At, other: At) => number {
  const away = ({ x, y }: At) => Math.hypot(x - from.x, y - from.y);
  return (one, other) => away(one) - away(other);
}
