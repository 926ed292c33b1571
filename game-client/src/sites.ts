/** Asks the gateway where to settle, and which land is at home far away. Without an answer the page goes on without advice. */

import { BLOCK, Emitter, type Game, type messages, offsetOf, type SiteQuery, steadyNow } from "@icefarm/sdk";
import { keyOf } from "./holdings.ts";
import type { At } from "./map/marks.ts";
import type { Fields } from "./neighbours/peek.ts";

/** How long a player waits for sites, in milliseconds. */
const TIMEOUT_MS = 5_000;
/** A home that is older is read again when the player next chooses a field, in milliseconds. */
const STALE_MS = 10_000;

/** The home of a chunk in another region. */
export interface FarHome {
  readonly region: string;
  /** `null` while the region is unreachable. */
  readonly rttMs: number | null;
  /** False if the gateway's own suggestions are in that region too. */
  readonly hasNearer: boolean;
}

export class Sites extends Emitter<{ home: undefined }> {
  readonly #game: Game;
  readonly #homes = new Map<number, { readonly askedAt: number; answer?: messages.HomeAnswer }>();
  #suggestedRegion: string | undefined;

  constructor(game: Game) {
    super();
    this.#game = game;
    // Distances are those of the gateway.
    game.on("welcome", () => {
      this.#homes.clear();
      this.#suggestedRegion = undefined;
    });
  }

  /** The sites, the best first; `undefined` without an answer. `chunk` has the fields around `near`, if they are not in view. */
  async find(query: SiteQuery = {}, chunk?: Fields): Promise<messages.Site[] | undefined> {
    await this.#game.located();
    const asked = query.near ? { ...query, near: this.#unownedBeside(query.near, chunk) } : query;
    const sites = await this.#game.sites(asked, AbortSignal.timeout(TIMEOUT_MS)).catch(() => undefined);
    this.#suggestedRegion = sites?.[0]?.region ?? this.#suggestedRegion;
    return sites;
  }

  /** Beside a field that has an owner, the gateway would give away the room that is kept for that player's friends. */
  #unownedBeside({ x, y }: At, chunk: Fields | undefined): At {
    const row = Array.from({ length: BLOCK }, (_, nth) => ({ x: x - (x % BLOCK) + nth, y }));
    row.sort((one, other) => Math.abs(one.x - x) - Math.abs(other.x - x));
    const known = (at: At) => chunk?.get(offsetOf(at.x, at.y)) ?? this.#game.land.field(at.x, at.y);
    return row.find((at) => !known(at)?.owner) ?? { x, y };
  }

  /** The home of a field, if it is known to be far. The first call for a chunk asks, and the event `home` follows. */
  farHome(at: At): FarHome | undefined {
    const known = this.#homes.get(keyOf(at));
    if (!known) void this.#read(at);

    const { region, rtt_ms: rttMs = 0 } = known?.answer ?? {};
    if (!region || rttMs === 0) return undefined;
    return { region, rttMs, hasNearer: rttMs === null || region !== this.#suggestedRegion };
  }

  /** Forgets stale homes. Only the player's actions call this, so an open panel never polls. */
  expire(): void {
    for (const [key, { askedAt }] of this.#homes) if (steadyNow() - askedAt > STALE_MS) this.#homes.delete(key);
  }

  async #read(at: At): Promise<void> {
    const entry = { askedAt: steadyNow() };
    this.#homes.set(keyOf(at), entry);

    Object.assign(entry, { answer: await this.#game.home(at.x, at.y).catch(() => undefined) });
    this.emit("home", undefined);
  }
}
