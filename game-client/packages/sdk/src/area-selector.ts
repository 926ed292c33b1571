/** Decides which area a socket names, and where a connection moves so that neighbours share a gateway. */

import { baseOf } from "./gateway-pool.ts";
import { BLOCK, cellSide, onGrid } from "./grid.ts";
import type { Me, Welcome } from "./messages.ts";

/** The number of fields along each side of an area. */
const AREA = BLOCK * cellSide(1);
/** How often in a row a client follows `better`. */
const MAX_HOPS = 2;

/** How a client finds the gateway of its neighbours. */
export interface AreaOptions {
  /** Names the area of the player's home to gateways, and moves to the one that the neighbours use. On by default. */
  readonly joinNeighbours?: boolean;
  /** A field of the home. By default it is where the player has most land when the game first hears of any. */
  readonly home?: { readonly x: number; readonly y: number };
  /** What `onRoute` got in an earlier run. The first socket then goes straight to the neighbours' gateway. */
  readonly route?: string | undefined;
  /** Gets a text to store, which names the player's area and gateway. */
  readonly onRoute?: (route: string) => void;
}

export class AreaSelector {
  /** The gateway of an earlier run. */
  readonly remembered: string | undefined;
  readonly #options: AreaOptions;
  /** The first configured address. A route's gateway holds only for the address that has led to it. */
  readonly #first: string;
  /** Whether that address failed before the first welcome, which may thus have come from a far region. */
  #isDetour = false;
  #area: string | undefined;
  /** Whether the area was checked against the player's land. It then stays, wherever the player claims. */
  #isChecked = false;
  /** The gateways whose `better` the client has followed in a row, by name. */
  #left: string[] = [];
  #welcome: Welcome | undefined;
  /** The area that the welcomed socket has named. */
  #named: string | undefined;

  constructor(options: AreaOptions, first: string) {
    this.#first = baseOf(first);
    this.#options = options;
    const { joinNeighbours, home, route } = options;
    if (home && !onGrid(home.x, home.y)) throw new RangeError(`there is no field ${home.x}, ${home.y}`);
    if (joinNeighbours === false) return;

    const [, area, gateway, via] = /^(\d+\.\d+)(?: (https?:\S+))?(?: (\S*))?$/.exec(route ?? "") ?? [];
    this.#area = home ? areaOf(home.x, home.y) : area;
    if (area === this.#area && via === this.#first) this.remembered = gateway;
  }

  get area(): string | undefined {
    return this.#area;
  }

  /** A socket that has `named` an area, or none, is now in use. Unless it `isMove`, a new sequence of moves begins. */
  welcomed(welcome: Welcome, named: string | undefined, isMove: boolean): void {
    const before = this.#welcome;
    if (before?.player !== welcome.player || before?.cluster !== welcome.cluster) this.#isChecked = false;

    this.#left = before && isMove && named === this.#named ? [...this.#left, before.node] : [];
    this.#welcome = welcome;
    this.#named = named;
  }

  failedOver(): void {
    if (!this.#welcome) this.#isDetour = true;
  }

  /** Makes the current gateway the next target. */
  forgetNamed(): void {
    this.#named = undefined;
  }

  /** Takes in the player's land, and returns whether the area has changed. */
  learn({ chunks, chunk_fields }: Me): boolean {
    const { joinNeighbours, home } = this.#options;
    if (joinNeighbours === false || home || this.#isChecked || chunks.length === 0) return false;
    this.#isChecked = true;

    // A remembered area may be another player's, or one that the player has left.
    const areas = chunks.map(([cx, cy]) => areaOf(cx * BLOCK, cy * BLOCK));
    if (this.#area && areas.includes(this.#area)) return false;

    this.#area = areas[chunk_fields.indexOf(Math.max(...chunk_fields))];
    return true;
  }

  /** Where a connection at `gateway` should open a second socket, if anywhere. */
  target(gateway: string): string | undefined {
    if (!this.#area || !this.#isOffered) return undefined;
    if (this.#named !== this.#area) return gateway;

    // Gateways whose lists differ may each name the other.
    const better = this.#welcome?.better;
    if (!better || this.#left.length >= MAX_HOPS || this.#left.includes(better.node)) return undefined;
    return baseOf(gateway) === baseOf(better.http) ? undefined : better.http;
  }

  /** Whether a move may end with this welcome. An address may have passed to another cluster. */
  accepts({ cluster }: Welcome): boolean {
    return cluster === this.#welcome?.cluster;
  }

  /** Hands the route to the program. A gateway outside the client's `region` is only a stopgap, and is left out. */
  report(gateway: string, region: string | undefined): void {
    if (!this.#area || !this.#welcome?.player) return;

    const isWorthKeeping = this.#isOffered && !this.#isDetour && this.#welcome.region === region;
    this.#options.onRoute?.(isWorthKeeping ? `${this.#area} ${gateway} ${this.#first}` : this.#area);
  }

  get #isOffered(): boolean {
    return this.#welcome?.features?.includes("areas") ?? false;
  }
}

function areaOf(x: number, y: number): string {
  return `${Math.floor(x / AREA)}.${Math.floor(y / AREA)}`;
}
