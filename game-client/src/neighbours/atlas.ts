/**
 * Finds the settlements. It looks at one block at a time, with pauses: the whole world, then the regions that matter most, and the heart of
 * the settlements that are in view. Then it rests until the player uses the page again.
 */

import { Backoff, type BlockAt, COARSEST, cellSide, type Game, steadyNow } from "@icefarm/sdk";
import { lastUse } from "../activity.ts";
import { farmsIn, middleOf } from "../map/farms.ts";
import { WORLD } from "../map/ground.ts";
import type { WorldMap } from "../map/map.ts";
import type { At } from "../map/marks.ts";
import { touches } from "../map/plates.ts";
import { centreOf, DISTRICT_LEVEL, type Settlement, settlementsOf, type Tile, tilesOf } from "../map/settlements.ts";
import { chunksOf, peek } from "./peek.ts";

/** The pause between two looks, and the first after one without an answer; in milliseconds. */
const PAUSE_MS = 400;
const FAILED_MS = 10_000;
/** How old the counts may be while the player looks at fields, and while the player looks from afar; in milliseconds. */
const OLD_MS = 300_000;
const OLD_AFAR_MS = 15_000;
/** The pause between two looks of an idle page that shows the land from afar, in milliseconds. */
const IDLE_MS = 60_000;
/** The number of regions that are looked at, of the world and of the view; and the number of hearts in view. */
const REGIONS = 12;
const HEARTS = 6;

interface Region {
  readonly cells: readonly Tile[];
  /** What the view of the whole world counted there when the cells were read. */
  readonly fields: number | undefined;
  readonly since: number;
}

type Heart = Pick<Settlement, "at" | "owner">;

/** Resolves with whether it had an answer. */
type Look = () => Promise<boolean>;

const keyOf = ({ x, y }: At) => `${x},${y}`;

/** Keeps `map.labels.settlements` up to date. */
export class Atlas {
  readonly #game: Game;
  readonly #map: WorldMap;
  #seed = 0n;
  #cluster: string | undefined;
  /** The inhabited cells of the coarsest level, which are called regions here. */
  #world: readonly Tile[] = [];
  #worldSince = Number.NEGATIVE_INFINITY;
  readonly #regions = new Map<string, Region>();
  /** By the fullest cell of their settlement; `undefined` if a search has found nobody. */
  readonly #hearts = new Map<string, Heart | undefined>();
  readonly #backoff = new Backoff(FAILED_MS);
  /** The last use of the page for which all looks have been taken. */
  #doneFor: number | undefined;
  #lookedAt = 0;

  constructor(game: Game, map: WorldMap) {
    this.#game = game;
    this.#map = map;
    game.on("welcome", ({ cluster, seed }) => {
      if (cluster === this.#cluster) return;
      [this.#cluster, this.#seed, this.#world, this.#worldSince] = [cluster, seed, [], Number.NEGATIVE_INFINITY];
      this.#regions.clear();
      this.#hearts.clear();
      this.#doneFor = undefined;
      this.#publish();
    });
    void map.arrived.then(() => this.#survey());
  }

  /** The settlements that have land in view, the largest first. */
  get inView(): Settlement[] {
    return this.#map.labels.settlements.filter(({ name, cells }) =>
      cells.some((cell) => this.#isSeen(name === undefined ? COARSEST : DISTRICT_LEVEL, cell)),
    );
  }

  /** A field of a settlement that has an owner now; `undefined` if there is none any more, or no answer. */
  async landIn({ name, cells }: Settlement): Promise<At | undefined> {
    const [region] = cells;
    const fine = name === undefined && region ? await this.#readRegion(region) : cells;
    for (const cell of fine?.slice(0, 3) ?? []) {
      const heart = await this.#readHeart(cell);
      if (heart) return heart.at;
    }
    this.#worldSince = Number.NEGATIVE_INFINITY;
    this.#doneFor = undefined;
    return undefined;
  }

  async #survey(): Promise<void> {
    const rests = document.hidden || this.#game.status.state !== "open";
    const look = rests ? undefined : this.#nextLook();
    if (look) {
      if (await look()) this.#backoff.reset();
      else this.#backoff.failed();
      this.#lookedAt = steadyNow();
    }
    setTimeout(() => void this.#survey(), Math.max(PAUSE_MS, this.#backoff.leftMs));
  }

  /** The most urgent look, if any is due. */
  #nextLook(): Look | undefined {
    const [isAfar, usedAt, now] = [this.#map.level > 0, lastUse(), steadyNow()];
    if (usedAt === this.#doneFor) {
      // Every other look is left for the regions.
      return isAfar && now - this.#lookedAt >= IDLE_MS ? this.#countsBefore(now - 2 * IDLE_MS) : undefined;
    }

    const look = isAfar
      ? (this.#countsBefore(usedAt - OLD_AFAR_MS) ?? this.#missingHeart())
      : this.#countsBefore(usedAt - OLD_MS);
    if (!look) this.#doneFor = usedAt;
    return look;
  }

  /** A look at counts that are missing, or were read before this time and may have changed. */
  #countsBefore(time: number): Look | undefined {
    if (this.#worldSince < time) return () => this.#readWorld();

    const seen = this.#world.filter((region) => this.#isSeen(COARSEST, region));
    const due = [...seen.slice(0, REGIONS), ...this.#world.slice(0, REGIONS)].find((region) => {
      const known = this.#regions.get(keyOf(region));
      return !known || (known.fields !== region.fields && known.since < time);
    });
    return due && (async () => (await this.#readRegion(due)) !== undefined);
  }

  #missingHeart(): Look | undefined {
    const named = this.inView.filter(({ name }) => name !== undefined).slice(0, HEARTS);
    const cell = named.flatMap(({ cells }) => cells[0] ?? []).find((cell) => !this.#hearts.has(keyOf(cell)));
    return cell && (() => this.#readHeart(cell).then(() => true));
  }

  async #readWorld(): Promise<boolean> {
    const world = await this.#read(WORLD);
    if (!world) return false;
    [this.#world, this.#worldSince] = [world, steadyNow()];
    this.#publish();
    return true;
  }

  #isSeen(level: number, { x, y }: At): boolean {
    const side = cellSide(level);
    return touches({ x: x * side, y: y * side, w: side, h: side }, this.#map.visible);
  }

  async #read(block: BlockAt): Promise<Tile[] | undefined> {
    // A gateway does not send again what is in view.
    const tiles = (this.#map.shows(block) && this.#game.land.tiles(block)) || (await this.#game.tiles(block));
    return tiles && tilesOf(block, tiles);
  }

  async #readRegion(region: Tile): Promise<readonly Tile[] | undefined> {
    const cells = await this.#read({ level: DISTRICT_LEVEL, bx: region.x, by: region.y });
    if (!cells) return undefined;
    // Where land was given up, the heart may have moved.
    const before = new Map(this.#regions.get(keyOf(region))?.cells.map((cell) => [keyOf(cell), cell.fields]));
    for (const cell of cells) if (cell.fields < (before.get(keyOf(cell)) ?? 0)) this.#hearts.delete(keyOf(cell));
    this.#regions.set(keyOf(region), { cells, fields: region.fields, since: steadyNow() });
    this.#publish();
    return cells;
  }

  /** Finds the largest farm in the fullest chunk of a cell. */
  async #readHeart(cell: At): Promise<Heart | undefined> {
    const [chunk] = chunksOf((await this.#read({ level: 1, bx: cell.x, by: cell.y })) ?? []);
    const fields = chunk && (await peek(this.#game, chunk));
    const [farm] = chunk && fields ? farmsIn({ bx: chunk.x, by: chunk.y }, fields) : [];
    const at = farm && middleOf(farm.fields);
    const heart = at && { at, owner: farm.owner };
    this.#hearts.set(keyOf(cell), heart);
    this.#publish();
    return heart;
  }

  #publish(): void {
    const cells: Tile[] = [];
    const rough: Settlement[] = [];
    for (const region of this.#world) {
      const known = this.#regions.get(keyOf(region));
      if (known) cells.push(...known.cells);
      else rough.push({ name: undefined, fields: region.fields, at: centreOf(COARSEST, region), cells: [region] });
    }
    const named = settlementsOf(this.#seed, cells).map((settlement) => ({
      ...settlement,
      ...(settlement.cells[0] && this.#hearts.get(keyOf(settlement.cells[0]))),
    }));
    this.#map.labels.settlements = [...named, ...rough].sort((one, other) => other.fields - one.fields);
  }
}
