/** Where a player may get more land: the allowance of a chunk, and the rules of worlds with camps. The server decides; this foresees it. */

import type { FieldState } from "./codec.ts";
import { apart } from "./grid.ts";
import type { Rules } from "./messages.ts";

/** The fields of a chunk by offset, as `Land.fields` returns them. */
export type ChunkFields = ReadonlyMap<number, FieldState>;

/** A camp, by its offset in the chunk. */
export interface Camp {
  readonly offset: number;
  readonly owner: string;
}

/** The `reason` with which the server would reject a command. */
export type Obstacle = "too_many_in_chunk" | "no_camp" | "reserved" | "already_built";

/** Whether a camp stands on a field. */
export function isCamp(field: FieldState | undefined, { camps, buildings }: Rules): boolean {
  return camps !== undefined && (field?.structures.some((at) => buildings[at]?.name === camps.building) ?? false);
}

/** The camps of a chunk. */
export function campsIn(fields: ChunkFields, rules: Rules): Camp[] {
  if (!rules.camps) return [];
  const camps: Camp[] = [];
  for (const [offset, field] of fields) {
    if (field.owner !== null && isCamp(field, rules)) camps.push({ offset, owner: field.owner });
  }
  return camps;
}

/** How many fields of a chunk a player owns. */
export function heldIn(fields: ChunkFields, player: string): number {
  let held = 0;
  for (const { owner } of fields.values()) if (owner === player) held += 1;
  return held;
}

/** What one player may do in one chunk. It is made once for many fields, and does not follow later changes. */
export class Room {
  /** How many fields the player owns here. */
  readonly held: number;
  /** How many more the player may own. */
  readonly left: number;
  /** Whether the world has camps, and the player has none here. */
  readonly needsCamp: boolean;
  readonly #others: readonly Camp[];
  readonly #rules: Rules;

  constructor(fields: ChunkFields, player: string, rules: Rules) {
    const camps = campsIn(fields, rules);
    this.held = heldIn(fields, player);
    this.left = Math.max(0, rules.fields_per_chunk - this.held);
    this.#others = camps.filter(({ owner }) => owner !== player);
    this.needsCamp = rules.camps !== undefined && this.#others.length === camps.length;
    this.#rules = rules;
  }

  /** Why the player cannot buy a field here. */
  toBuy(): Obstacle | undefined {
    if (this.needsCamp) return "no_camp";
    return this.left === 0 ? "too_many_in_chunk" : undefined;
  }

  /** Why the player cannot claim the free field at `offset`. */
  toClaim(offset: number): Obstacle | undefined {
    return this.reservedFor(offset) === undefined ? this.toBuy() : "reserved";
  }

  /** Why the player cannot found a camp at `offset`, whatever it costs. */
  toFound(offset: number): Obstacle | undefined {
    const { camps } = this.#rules;
    if (!camps || !this.needsCamp) return "already_built";
    const isNear = this.#others.some((camp) => apart(camp.offset, offset) <= 2 * camps.reserves);
    return isNear || this.#others.length >= camps.per_chunk ? "reserved" : undefined;
  }

  /** The other player whose camp reserves the field at `offset`. */
  reservedFor(offset: number): string | undefined {
    const reserves = this.#rules.camps?.reserves ?? 0;
    return this.#others.find((camp) => apart(camp.offset, offset) <= reserves)?.owner;
  }
}
