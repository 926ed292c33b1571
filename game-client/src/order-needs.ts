/** What stands between the player and an order: a building for its crop, or a camp on its terrain. */

import {
  BLOCK,
  CELLS,
  type Game,
  type messages,
  missingBuilding,
  type Order,
  type Progress,
  TERRAINS,
  type TerrainMap,
} from "@icefarm/sdk";
import type { Holdings } from "./holdings.ts";
import type { At } from "./map/marks.ts";
import type { AnyOrder } from "./progress.ts";
import { says } from "./text/cards/index.ts";
import { grouped } from "./text/index.ts";
import { lockWords } from "./unlocks.ts";

/** The terrains of chunks, which take time to compute. */
const known = new WeakMap<TerrainMap, Map<string, ReadonlySet<string | undefined>>>();

function terrainsIn(terrain: TerrainMap, { x, y }: At): ReadonlySet<string | undefined> {
  const chunks = known.get(terrain) ?? new Map<string, ReadonlySet<string | undefined>>();
  const at = (_: unknown, nth: number) => TERRAINS[terrain.at(x + (nth % BLOCK), y + Math.floor(nth / BLOCK))];
  const found = chunks.get(`${x},${y}`) ?? new Set(Array.from({ length: CELLS }, at));
  known.set(terrain, chunks.set(`${x},${y}`, found));
  return found;
}

/** The day's orders that the player's level allows, and the level that unlocks another. The server draws them whatever the level. */
export function dailyOrders(
  { orders, level }: Progress,
  rules: messages.Rules,
): { readonly open: readonly Order[]; readonly nextLevel: number | undefined } {
  const levelOf = ({ crop }: Order) => missingBuilding(new Map(), "", crop, rules)?.level ?? 1;
  // A field may have been bought with its building or its crop.
  const open = orders.filter((order) => order.done > 0 || levelOf(order) <= level);
  const levels = orders.filter((order) => !open.includes(order)).map(levelOf);
  return { open, nextLevel: levels.length > 0 ? Math.min(...levels) : undefined };
}

/** What the player lacks for an order, in words. */
export function orderNeeds(
  order: AnyOrder,
  game: Pick<Game, "rules" | "player" | "terrain">,
  holdings: Pick<Holdings, "chunks">,
  progress: Progress,
): string[] {
  const { rules, player, terrain } = game;
  if (!rules || !terrain || player === undefined || order.done >= order.count) return [];

  // Without camps, land on any terrain is free, and a player may have hundreds of chunks.
  const ground = rules.camps && "terrain" in order ? order.terrain : undefined;
  const { chunks } = holdings;
  const suited = chunks.filter(({ corner }) => ground === undefined || terrainsIn(terrain, corner).has(ground));
  const costs = progress.next_camp_costs;
  const needsCamp = costs && suited.length === 0 && chunks.length >= progress.camps;

  const isUnlocked = suited.some(({ fields }) => !missingBuilding(fields, player, order.crop, rules));
  const lock = isUnlocked ? undefined : missingBuilding(new Map(), player, order.crop, rules);
  return [...(lock ? [lockWords(lock, progress)] : []), ...(needsCamp ? [says.needsCamp(grouped(costs))] : [])];
}
