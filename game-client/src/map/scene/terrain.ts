/** Paints the terrain: its colours with rounded borders, shores, and what lies or grows on it by itself. */

import { blend, css, type Rgb, type Scenery, speckle } from "../palette.ts";
import { type Brush, type Context, FIELD, line, oval, SIDE, type Stamp, shape } from "./brush.ts";
import type { Figures } from "./figures.ts";
import type { Land } from "./land.ts";

const [ICE, SNOW, TUNDRA, PINE, LAKE, ROCK] = [0, 1, 2, 3, 4, 5];
const WHITE: Rgb = [255, 255, 255];
const BLACK: Rgb = [0, 0, 0];
const HALF = SIDE / 2;
/** The number of patterns of tufts, drifts or waves for each terrain. */
const VARIANTS = 12;
/** The pixels per field from which those can be made out. */
const COVER_FROM = 20;

/** Paints the terrain of a world. */
export class Terrain {
  readonly #scenery: Scenery;
  readonly #figures: Figures;
  /** By terrain. */
  readonly #shades: readonly (readonly string[])[];

  constructor(scenery: Scenery, figures: Figures) {
    this.#scenery = scenery;
    this.#figures = figures;
    this.#shades = scenery.colours.map(([red, green, blue]) =>
      [-3, -2, 1, 2].map((lift) => css([red + lift, green + lift, blue + lift])),
    );
  }

  /** Paints the ground of a field. Trees stand only on `wild` land. */
  paint(brush: Brush, land: Land, x: number, y: number, wild: boolean): void {
    const terrain = land.terrain(x, y);
    const dice = speckle(x, y);

    // Fields differ just enough to be counted.
    const lift = terrain === LAKE ? 0 : ((x + y) & 1) * 2 + (dice & 1);
    brush.fill(this.#shades[terrain]?.[lift] ?? "#000");
    if (isAtBorder(land, x, y, terrain)) this.#paintBorders(brush, land, x, y);

    const isForeign = this.#scenery.foreign[terrain] ?? false;
    const hasTree = terrain === PINE && !isForeign && (dice & 3) !== 0;
    if (wild && (hasTree || terrain === ROCK)) {
      const figure = this.#figures.scenery(hasTree ? "land-pine" : "land-rock", 22 + ((dice >> 2) & 3) * 2);
      brush.stamp(figure, 14 + ((dice >> 4) & 1) * 4, 30);
    } else if (brush.size >= COVER_FROM && (dice >> 2) % 5 < (terrain === SNOW ? 1 : 3))
      brush.stamp(this.#cover(terrain, isForeign, (dice >> 6) % VARIANTS));
  }

  #paintBorders(brush: Brush, land: Land, x: number, y: number): void {
    for (let corner = 0; corner < 4; corner += 1) {
      const [cx, cy] = [x + (corner & 1), y + (corner >> 1)];
      const four = [
        land.terrain(cx - 1, cy - 1),
        land.terrain(cx, cy - 1),
        land.terrain(cx - 1, cy),
        land.terrain(cx, cy),
      ];
      if (four.some((other) => other !== four[0])) brush.stamp(this.#border(four), (cx - x) * SIDE, (cy - y) * SIDE);
    }
  }

  #colour(terrain: number): Rgb {
    return this.#scenery.colours[terrain] ?? BLACK;
  }

  /** The border around a point where four fields meet; their terrains are given row by row. */
  #border(four: readonly number[]): Stamp {
    const colours = four.map((terrain) => this.#colour(terrain));
    const draw = (to: Context) => {
      const odd = four.findIndex((one, nth) => {
        const others = four.toSpliced(nth, 1);
        return others.every((other) => other === others[0] && other !== one);
      });

      let shore = "";
      if (odd >= 0) {
        const [dx, dy] = [odd & 1 ? HALF : -HALF, odd & 2 ? HALF : -HALF];
        shore = `M${dx} 0Q0 0 0 ${dy}`;
        shape(to, colours[3 - odd] ?? BLACK, `${shore}L0 0z`);
      } else {
        const isShore = (one: number, other: number) => (four[one] === LAKE) !== (four[other] === LAKE);
        if (isShore(0, 1)) shore += `M0 0V${-HALF}`;
        if (isShore(2, 3)) shore += `M0 0V${HALF}`;
        if (isShore(0, 2)) shore += `M0 0H${-HALF}`;
        if (isShore(1, 3)) shore += `M0 0H${HALF}`;
      }

      if (!four.includes(LAKE)) return;
      const water = this.#colour(LAKE);
      line(to, "rgba(255,255,255,.2)", 11, shore);
      line(to, blend(water, WHITE, 0.8), 2.6, shore);
    };
    return { key: `border ${four} ${colours}`, box: { x: -HALF, y: -HALF, w: SIDE, h: SIDE }, draw };
  }

  /** Tufts, drifts, cracks or waves. On a terrain of another team's world, pebbles are all that is sure to fit. */
  #cover(terrain: number, isForeign: boolean, variant: number): Stamp {
    const ground = this.#colour(terrain);
    const [dark, light] = [blend(ground, BLACK, 0.17), blend(ground, WHITE, 0.35)];
    const draw = (to: Context) => {
      for (let nth = 0; nth <= variant % 2; nth += 1) {
        const dice = speckle(variant, nth + terrain * 2);
        const [x, y] = [7 + (dice % 18), 9 + nth * 10 + ((dice >> 5) % 8)];

        if (terrain === LAKE) line(to, light, 1, `M${x - 5} ${y}q2.5 2.5 5 0q2.5 2.5 5 0`);
        else if (isForeign || terrain === ROCK) oval(to, dark, x, y, 1.6, 1);
        else if (terrain === ICE) line(to, blend(ground, WHITE, 0.7), 0.9, `M${x - 4} ${y + 2}l5-5m-1 5l3-3`);
        else if (terrain === SNOW) drift(to, x, y);
        else line(to, dark, 0.9, `M${x} ${y}v-3.5m-1.3 3.5l-1.2-2.5m3.8 2.5l1.2-2.5`);

        if (terrain !== TUNDRA || isForeign || variant % 4 !== 0) continue;
        oval(to, variant === 0 ? "#f6c6dc" : "#fff", x, y - 4, 1.5);
        oval(to, "#f2b632", x, y - 4, 0.6);
      }
    };
    return { key: `cover ${terrain} ${isForeign} ${variant} ${ground}`, box: FIELD, draw };
  }
}

function isAtBorder(land: Land, x: number, y: number, terrain: number): boolean {
  for (let dy = -1; dy <= 1; dy += 1) {
    for (let dx = -1; dx <= 1; dx += 1) if (land.terrain(x + dx, y + dy) !== terrain) return true;
  }
  return false;
}

function drift(to: Context, x: number, y: number): void {
  oval(to, "#dae5f1", x + 0.6, y, 5.4, 1.5);
  shape(to, "#fbfdff", `M${x - 5} ${y}q2-4 5-2.6q3-.6 4.6 2.6z`);
}
