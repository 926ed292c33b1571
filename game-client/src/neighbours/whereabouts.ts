/** Finds a player's farm. */

import { ApiError, BLOCK, estateOf, type Game } from "@icefarm/sdk";
import { type Farm, farmsIn } from "../map/farms.ts";
import { whyFailed } from "../refusals.ts";
import { plainName } from "../typed-name.ts";
import { says } from "./dialog-words.ts";
import { peek } from "./peek.ts";

/** The largest farm in the chunk where a player has the most land, or else a sentence that says why there is none. */
export async function farmOf(game: Game, typed: string): Promise<Farm | string> {
  try {
    const { name, ...land } = await game.chunksOf(typed);
    const chunks = estateOf(land);
    for (const { x, y } of chunks.sort((one, other) => other.fields - one.fields).slice(0, 3)) {
      const [bx, by] = [x / BLOCK, y / BLOCK];
      const fields = await peek(game, { x: bx, y: by });
      if (!fields) return says.noAnswer;
      const farm = farmsIn({ bx, by }, fields).find(({ owner }) => owner === name);
      if (farm) return farm;
    }
    return says.noLand(name);
  } catch (error) {
    return isUnknownName(error) ? says.noSuchPlayer(typed) : whyFailed(error, says.noAnswer);
  }
}

/** Whether a request has failed because nobody has the name. One that nobody could have is refused as a bad request. */
export function isUnknownName(error: unknown): boolean {
  return error instanceof ApiError && [400, 404, 410, 422].includes(error.problem.status);
}

/** The names that contain what was typed, in any letter case; those that begin with it first. */
export function matching(names: Iterable<string>, typed: string): string[] {
  const wanted = plainName(typed).toLowerCase();
  const position = (name: string) => plainName(name).toLowerCase().indexOf(wanted);
  return [...new Set(names)]
    .filter((name) => position(name) >= 0)
    .sort((one, other) => position(one) - position(other) || one.length - other.length || one.localeCompare(other));
}
