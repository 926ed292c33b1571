/** Finds room for a farm within one chunk. */

import { apart, BLOCK, CELLS, campsIn, claimable, GRID, heldIn, type messages, type TerrainMap } from "@icefarm/sdk";
import type { At } from "../map/marks.ts";
import type { Fields } from "./peek.ts";

export interface Wish {
  readonly rules: messages.Rules;
  readonly terrain: Pick<TerrainMap, "at">;
  readonly player: string | undefined;
  /** The nearest place to this field is wanted. */
  readonly near: At;
  /** How many fields must be free on each side. Where a camp has to be founded, all that it reserves must be free as well. */
  readonly radius: number;
  /** The terrain that the place itself must have. */
  readonly on?: number;
}

/**
 * The middle of a square that lies within the chunk and that the player could claim entirely: after founding a camp there, if the world
 * asks for one. `chunk` counts chunks.
 */
export function roomIn(chunk: At, fields: Fields, wish: Wish): At | undefined {
  const { rules, terrain, player, near, on } = wish;
  const camps = campsIn(fields, rules);
  const others = camps.filter(({ owner }) => owner !== player);
  const founds = rules.camps && others.length === camps.length ? rules.camps : undefined;
  const held = player === undefined ? 0 : heldIn(fields, player);
  if (held >= rules.fields_per_chunk || (founds && camps.length >= founds.per_chunk)) return undefined;
  const reserves = rules.camps?.reserves ?? 0;
  const radius = Math.min(BLOCK / 2 - 1, Math.max(wish.radius, founds?.reserves ?? 0));
  const fieldAt = (offset: number) => ({ x: chunk.x * BLOCK + (offset % BLOCK), y: chunk.y * BLOCK + (offset >> 6) });
  /** By offset: 0 if not looked at yet, 1 if it can be claimed, or else 2. Terrain takes time to compute. */
  const known = new Uint8Array(CELLS);
  const isFree = (offset: number) => {
    const { x, y } = fieldAt(offset);
    known[offset] ||= !fields.get(offset)?.owner && x < GRID && y < GRID && claimable(terrain.at(x, y)) ? 1 : 2;
    return known[offset] === 1;
  };
  let [best, least] = [undefined as At | undefined, Number.POSITIVE_INFINITY];
  const side = 2 * radius + 1;
  for (let row = radius; row < BLOCK - radius; row += 1) {
    for (let column = radius; column < BLOCK - radius; column += 1) {
      const at = fieldAt(row * BLOCK + column);
      const far = Math.hypot(at.x - near.x, at.y - near.y);
      if (far >= least || others.some((camp) => apart(camp.offset, row * BLOCK + column) <= reserves + radius))
        continue;
      let fits = on === undefined || terrain.at(at.x, at.y) === on;
      for (let nth = 0; fits && nth < side * side; nth += 1) {
        fits = isFree((row - radius + Math.floor(nth / side)) * BLOCK + column - radius + (nth % side));
      }
      if (fits) [best, least] = [at, far];
    }
  }
  return best;
}

/**
 * Chunks around a field, outwards, each once: at first every one, and then ever fewer, up to the edges of the world. It yields a field in
 * each that passes `wanted`.
 */
export function* outwards(from: At, wanted: (at: At) => boolean): Generator<At> {
  const seen = new Set<string>();
  for (let radius = 0; radius < GRID * 1.5; radius += Math.max(8, radius / 12)) {
    const steps = Math.min(128, 1 + Math.ceil(radius));
    for (let step = 0; step < steps; step += 1) {
      // Each circle starts at another angle, or the samples would line up and miss what lies between the lines.
      const angle = (2 * Math.PI * step) / steps + radius;
      const at = { x: Math.round(from.x + radius * Math.cos(angle)), y: Math.round(from.y + radius * Math.sin(angle)) };
      const chunk = `${at.x >> 6},${at.y >> 6}`;
      if (Math.min(at.x, at.y) < 0 || Math.max(at.x, at.y) >= GRID || seen.has(chunk) || !wanted(at)) continue;
      seen.add(chunk);
      yield at;
    }
  }
}
