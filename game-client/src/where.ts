/** "Show me where": finds land for the player, on the player's own farms if possible. */

import {
  BLOCK,
  CELLS,
  cellOf,
  GRID,
  heldIn,
  type messages,
  onGrid,
  Room,
  type SiteQuery,
  TERRAINS,
  type Terrain,
} from "@icefarm/sdk";
import type { Farm } from "./harvest.ts";
import type { At } from "./map/marks.ts";
import type { Sites } from "./sites.ts";
import { groundNamed, grouped, listed, text } from "./text/index.ts";
import { says } from "./ui/land-words.ts";

/** How many of the player's chunks are searched, the nearest first. Terrain takes time to compute. */
const SEARCHED = 8;
/** The gateway looks at every chunk within this many fields. Further out it skips most, and may miss a whole coast. */
const THOROUGH = 512;
/** The player is asked before being led further than this, in fields: about two settlements. */
const FAR = 2_048;
/** A scan of the terrain looks at this many fields in each direction, and then doubles its step. */
const LOOKS = 64;

type Setting = Pick<Farm, "game" | "holdings" | "notices" | "say">;

/**
 * The nearest field on one of these terrains that the player owns or can get. It says what it has found. If that is far away, it asks
 * first, and resolves only if the player wants to go.
 */
export async function whereIs(
  farm: Setting,
  sites: Sites,
  from: At,
  words: readonly string[],
): Promise<At | undefined> {
  farm.notices.close("far");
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
  const ask = (terrain: Terrain) => openSites(farm, sites, searchStart(farm, from, terrain), { terrain });
  const answers = await Promise.all(terrains.map(ask));
  const [site] = answers.flatMap((found) => found?.[0] ?? []).sort(byDistance(from));
  if (site && distance(site, from) > FAR) await consent(farm, site, from);
  if (site || answers.includes(undefined)) return announce(farm, site);

  farm.say(says.noneNear(listed(words.map(groundNamed), "disjunction")), true);
  return undefined;
}

/** Where the gateway should look for a terrain: around the player, or else at its nearest stretch, which the seed tells. */
function searchStart({ game }: Setting, from: At, terrain: Terrain): At {
  const wanted = TERRAINS.indexOf(terrain);
  const fits = (x: number, y: number) => onGrid(x, y) && game.terrain?.at(x, y) === wanted;

  for (let step = THOROUGH / LOOKS; step * LOOKS < 4 * GRID; step *= 2) {
    const found: At[] = [];
    // The lattice is the same for everybody, so neighbours are led to the same place, and are neighbours there too.
    const line = (middle: number) =>
      Array.from({ length: 2 * LOOKS + 1 }, (_, nth) => (Math.round(middle / step) + nth - LOOKS) * step);
    const columns = line(from.x);
    for (const y of line(from.y)) {
      // A speck has no room for a farm.
      for (const x of columns) if (fits(x, y) && fits(x + 16, y) && fits(x, y + 16)) found.push({ x, y });
    }

    const [nearest] = found.filter((at) => distance(at, from) <= step * LOOKS).sort(byDistance(from));
    if (nearest) return distance(nearest, from) > THOROUGH ? nearest : from;
  }
  return from;
}

/** Says how far a site is, and resolves if the player wants to go there. */
function consent(farm: Setting, site: messages.Site, from: At): Promise<void> {
  const away = grouped(Number(distance(site, from).toPrecision(2)));
  return new Promise((go) =>
    farm.notices.show("far", {
      title: says.farAway(groundNamed(site.terrain), away),
      lines: site.neighbours === 0 ? [says.nobodyThere] : [],
      action: { label: says.goThere, does: go },
      closes: text.later,
      isUrgent: true,
    }),
  );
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

function distance(one: At, other: At): number {
  return Math.hypot(one.x - other.x, one.y - other.y);
}

function byDistance(from: At): (one: At, other: At) => number {
  return (one, other) => distance(one, from) - distance(other, from);
}
