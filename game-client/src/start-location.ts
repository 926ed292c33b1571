/** Finds places to go: a lively one with room to begin, and free land of a terrain. */

import { BLOCK, type BlockAt, claimable, type Game, GRID } from "@icefarm/sdk";
import { WORLD } from "./map/ground.ts";
import type { At } from "./map/marks.ts";
import { DISTRICT_LEVEL, type Tile, tilesOf } from "./map/settlements.ts";
import { activity, promise, weightOf } from "./neighbours/life.ts";
import { chunksOf, type Fields, peek } from "./neighbours/peek.ts";
import { outwards, roomIn, type Wish } from "./neighbours/room.ts";

/** The free fields on each side of a newcomer's first one: nine by nine are more than a player may hold in a chunk. */
const ROOM = 4;
/** So many active players in a chunk end the search. */
const LIVELY = 2;
/** The most chunks that are looked at for players, and for room. The player waits for each. */
const COMPARED = 6;
const SEARCHED = 12;

/** A chunk that has been looked at; `x` and `y` count chunks. */
interface Seen extends At {
  readonly fields: Fields;
}

/** A free place beside active players, or the middle of the world if there are none. */
export async function livingLand(game: Game): Promise<At> {
  let best: { readonly score: number; readonly at: At; readonly chunk: Seen } | undefined;
  let compared = 0;
  for await (const [chunk, weight] of promising(game)) {
    const fields = await peek(game, chunk);
    if (!fields) break;
    const { players, at } = activity(chunk, fields, game.now());
    const score = players * weight;
    if (at && score > (best?.score ?? 0)) best = { score, at, chunk: { x: chunk.x, y: chunk.y, fields } };
    compared += 1;
    if (score >= LIVELY || compared === COMPARED) break;
  }
  const near = best?.at ?? { x: GRID / 2, y: GRID / 2 };
  return (await search(game, { near, radius: ROOM }, best?.chunk)) ?? near;
}

/**
 * The nearest free field of a terrain that the player could take, with a little room around it; `undefined` if none was found. Far away,
 * it may miss a small patch that is nearer.
 */
export function nearestFree(game: Game, from: At, terrain: number): Promise<At | undefined> {
  return search(game, { near: from, radius: 1, on: terrain });
}

/** The nearest place for a camp, with all that it reserves free, in the land around a field that is known already. */
export function campSiteNear(game: Game, near: At): At | undefined {
  const { rules, terrain, player } = game;
  if (!rules || !terrain) return undefined;
  const far = (at: At) => Math.hypot(at.x - near.x, at.y - near.y);
  const sites = Array.from({ length: 9 }, (_, nth) => {
    const chunk = { x: (near.x >> 6) + (nth % 3) - 1, y: (near.y >> 6) + Math.floor(nth / 3) - 1 };
    const fields = chunk.x < 0 || chunk.y < 0 ? undefined : game.land.fields(chunk.x, chunk.y);
    return (fields && roomIn(chunk, fields, { rules, terrain, player, near, radius: 0 })) ?? [];
  });
  return sites.flat().sort((one, other) => far(one) - far(other))[0];
}

/**
 * Chunks that may have several players, and how much these count. It zooms in from the whole world, and turns to another
 * place early, because the counts cannot tell a village from one program with many names.
 */
async function* promising(game: Game): AsyncGenerator<readonly [chunk: Tile, weight: number]> {
  const read = async (block: BlockAt) => tilesOf(block, await game.tiles(block));
  const first = (tiles: Tile[], count: number) =>
    tiles.sort((one, other) => promise(other) - promise(one)).slice(0, count);
  const seconds: (readonly [Tile, number])[] = [];
  for (const region of first(await read(WORLD), 3)) {
    for (const cell of first(await read({ level: DISTRICT_LEVEL, bx: region.x, by: region.y }), 2)) {
      const [chunk, second] = first(chunksOf(await read({ level: 1, bx: cell.x, by: cell.y })), 2);
      // Without an answer, further looks would only keep the player waiting.
      if (!chunk) return;
      yield [chunk, weightOf(chunk, [cell, region])];
      if (second) seconds.push([second, weightOf(second, [cell, region])]);
    }
  }
  yield* seconds;
}

/** Looks at one chunk after the other, outwards, until one has room. */
async function search(game: Game, wanted: Pick<Wish, "near" | "radius" | "on">, seen?: Seen): Promise<At | undefined> {
  const { rules, terrain, player } = game;
  if (!rules || !terrain) return undefined;
  const wish = { ...wanted, rules, terrain, player };
  const { near, on } = wanted;
  const fits = ({ x, y }: At) => (on === undefined ? claimable(terrain.at(x, y)) : terrain.at(x, y) === on);
  let [looks, beyond] = [0, 0];
  for (const at of outwards(near, fits)) {
    const far = Math.hypot(at.x - near.x, at.y - near.y);
    const chunk = { x: Math.floor(at.x / BLOCK), y: Math.floor(at.y / BLOCK) };
    // Where the terrain leaves no room, the owners need not be asked for.
    if (far < beyond || !roomIn(chunk, new Map(), wish)) continue;
    const fields = seen?.x === chunk.x && seen.y === chunk.y ? seen.fields : await peek(game, chunk);
    const room = fields && roomIn(chunk, fields, wish);
    looks += 1;
    if (room || !fields || looks === SEARCHED) return room;
    // A large town has no room anywhere, so the steps grow until they lead out of it.
    if (looks >= SEARCHED / 2) beyond = far * 2;
  }
  return undefined;
}
