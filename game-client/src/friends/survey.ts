/** Reads friends' farms once, over HTTP, so that the map's view goes on meanwhile. */

import {
  BLOCK,
  estateOf,
  type FieldState,
  type Game,
  offsetOf,
  type Site,
  siteOf,
  stateOf,
  TERRAINS,
} from "@icefarm/sdk";
import { keyOf } from "../holdings.ts";
import type { At } from "../map/marks.ts";

/** The most chunks that are read for one player. */
const MAX_CHUNKS = 4;

export interface Plot extends At {
  readonly state: FieldState;
  readonly site: Site;
}

export interface FriendsLand {
  /** Whether the plots are in chunks where the player has land too, and so can help. */
  readonly isNextDoor: boolean;
  readonly plots: readonly Plot[];
}

export class Survey {
  readonly #game: Game;
  readonly #own: readonly At[];
  /** Friends tend to share a chunk. */
  readonly #chunks = new Map<number, Promise<readonly Plot[]>>();

  /** `own` has the corners of the player's chunks. */
  constructor(game: Game, own: readonly At[]) {
    this.#game = game;
    this.#own = own;
  }

  /** A friend's land beside the player's, or else in the chunk where the friend has most. */
  async landOf(friend: string): Promise<FriendsLand> {
    const { name, ...land } = await this.#game.chunksOf(friend);
    const chunks = estateOf(land).sort((one, other) => other.fields - one.fields);
    const shared = chunks.filter((chunk) => this.#own.some((own) => keyOf(own) === keyOf(chunk)));

    const isNextDoor = shared.length > 0;
    const plots = await this.#plotsIn(isNextDoor ? shared : chunks.slice(0, 1));
    return { isNextDoor, plots: plots.filter(({ state }) => state.owner === name) };
  }

  /** The other players in the player's chunks, the nearest first. */
  async neighbours(): Promise<string[]> {
    const { player } = this.#game;
    const plots = await this.#plotsIn(this.#own);
    const own = plots.filter(({ state }) => state.owner === player);

    const others = plots.flatMap(({ x, y, state: { owner } }) => {
      if (owner === null || owner === player) return [];
      return { owner, distance: Math.min(...own.map((at) => Math.hypot(at.x - x, at.y - y))) };
    });
    return [...new Set(others.sort((one, other) => one.distance - other.distance).map(({ owner }) => owner))];
  }

  async #plotsIn(corners: readonly At[]): Promise<Plot[]> {
    const reads = corners.slice(0, MAX_CHUNKS).map((corner) => {
      const read = this.#chunks.get(keyOf(corner)) ?? this.#read(corner);
      this.#chunks.set(keyOf(corner), read);
      return read;
    });
    return (await Promise.all(reads)).flat();
  }

  async #read(corner: At): Promise<Plot[]> {
    const { api, rules, terrain } = this.#game;
    if (!rules || !terrain) return [];

    const view = await api.view({ x: corner.x, y: corner.y, w: BLOCK, h: BLOCK });
    const plots = view.map((field) => ({ x: field.x, y: field.y, state: stateOf(field, rules) }));
    const fields = new Map(plots.map(({ x, y, state }) => [offsetOf(x, y), state]));
    const site = ({ x, y }: At) => siteOf(fields, offsetOf(x, y), TERRAINS[terrain.at(x, y)] ?? "", rules);
    return plots.map((plot) => ({ ...plot, site: site(plot) }));
  }
}
