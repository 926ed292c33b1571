/** Finds a first field in the land on the screen: for a player who has picked the place, or has got no site. */

import { BLOCK, claimable, type Game, offsetOf, onGrid, type Room } from "@icefarm/sdk";
import { keyOf } from "./holdings.ts";
import type { At } from "./map/marks.ts";

/** About a screen, in fields. */
const REACH = 48;

/** Whether the chunk's camps and allowance let the player take a free field, with a new camp if one is needed. */
export function allows(room: Room | undefined, { x, y }: At): boolean {
  return !(room?.needsCamp ? room.toFound(offsetOf(x, y)) : room?.toClaim(offsetOf(x, y)));
}

/** The nearest field that is known to be free and that the player may take, if possible with room around it. */
export function freeNear(game: Game, { x, y }: At, within: "screen" | "chunk" = "screen"): At | undefined {
  const { terrain } = game;
  if (!terrain) return undefined;

  const rooms = new Map<number, Room | undefined>();
  let narrow: At | undefined;
  for (let ring = 0; ring < (within === "chunk" ? BLOCK : REACH); ring += 1) {
    for (let along = -ring; along <= ring; along += 1) {
      for (const [dx, dy] of [
        [along, -ring],
        [along, ring],
        [-ring, along],
        [ring, along],
      ] as const) {
        const at = { x: x + dx, y: y + dy };
        if (!onGrid(at.x, at.y) || (within === "chunk" && keyOf(at) !== keyOf({ x, y }))) continue;
        const { state, seen } = game.shown(at.x, at.y);
        if (seen === "never" || state?.owner || !claimable(terrain.at(at.x, at.y))) continue;

        if (!rooms.has(keyOf(at))) rooms.set(keyOf(at), game.room(at.x, at.y));
        if (!allows(rooms.get(keyOf(at)), at)) continue;
        if (isRoomy(game, at)) return at;
        narrow ??= at;
      }
    }
  }
  return narrow;
}

/** Whether nobody else has land next to a place. A camp also needs all of its reserve: claimable, and in its own chunk. */
function isRoomy(game: Game, at: At): boolean {
  const camps = game.rules?.camps;
  const radius = camps?.reserves ?? 2;
  for (let y = at.y - radius; y <= at.y + radius; y += 1) {
    for (let x = at.x - radius; x <= at.x + radius; x += 1) {
      const owner = game.shown(x, y).state?.owner;
      if (owner && owner !== game.player) return false;
      if (camps && !(onGrid(x, y) && keyOf({ x, y }) === keyOf(at) && claimable(game.terrain?.at(x, y) ?? 0)))
        return false;
    }
  }
  return true;
}
