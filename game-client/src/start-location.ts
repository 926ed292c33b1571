/** Finds where a newcomer begins. */

import type { BlockAt, Game } from "@icefarm/sdk";
import { WORLD } from "./map/ground.ts";
import type { At } from "./map/marks.ts";
import { DISTRICT_LEVEL, type Tile, tilesOf } from "./map/settlements.ts";
import { activity, promise, weightOf } from "./neighbours/life.ts";
import type { Fields } from "./neighbours/peek.ts";
import { chunksOf, peek } from "./neighbours/peek.ts";
import type { Sites } from "./sites.ts";
import { within } from "./within.ts";

/** Where to look if the gateway suggests no site and no player is found. */
const FIRST_VILLAGE = { x: 30_990, y: 8_190 };
/** So many active players in a chunk end the search. */
const LIVELY = 2;
/** The most chunks that are looked at for players. */
const COMPARED = 6;
/** Cap on the search for players, whose land may be in a region that is down; in milliseconds. */
const SEARCH_MS = 3_000;

export interface Start extends At {
  /** Whether the gateway has suggested this very field. */
  readonly isSite: boolean;
  /** The player who farms here, and has invited the newcomer. */
  readonly host?: string;
}

/** A site, beside other players if there are any. Without sites, a place around which to look for a free field. */
export async function startLocation(game: Game, sites: Pick<Sites, "find">): Promise<Start> {
  const first = await sites.find();
  // A world that was settled before there were sites has its players elsewhere.
  const village = first?.[0]?.neighbours ? undefined : await activePlayers(game);
  const near = village?.at;
  const site = (first && near && (await sites.find({ near }, village.fields)))?.[0] ?? first?.[0];

  const { x, y } = site ?? near ?? FIRST_VILLAGE;
  return { x, y, isSite: site !== undefined };
}

interface Village {
  readonly score: number;
  /** The field that was planted last. */
  readonly at: At;
  readonly fields: Fields;
}

/** The liveliest chunk that is found in time. */
async function activePlayers(game: Game): Promise<Village | undefined> {
  let best: Village | undefined;
  let left = COMPARED;
  const search = async () => {
    for await (const [chunk, weight] of promising(game)) {
      const fields = left > 0 && (await peek(game, chunk));
      if (!fields) return;

      const { players, at } = activity(chunk, fields, game.now());
      const score = players * weight;
      if (at && score > (best?.score ?? 0)) best = { score, at, fields };
      left -= 1;
      if (score >= LIVELY || left <= 0) return;
    }
  };

  await within(SEARCH_MS, search());
  // A late peek would interrupt the player's view.
  left = 0;
  return best;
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
