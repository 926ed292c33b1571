/** Paints within one field. Whatever has more than a few strokes is rasterised once for each size, as a stamp, and then only copied. */

import type { Rect } from "@icefarm/sdk";
import { css, type Rgb, speckle } from "../palette.ts";
import { recycled } from "../plates.ts";

export type Context = CanvasRenderingContext2D;

/** The side of a field in the units of all drawings. */
export const SIDE = 32;
export const FIELD: Rect = { x: 0, y: 0, w: SIDE, h: SIDE };

/** The number of stamps that are kept: several times what a busy view needs at one size. */
const KEPT = 500;

export interface Stamp {
  /** Stamps that look different have different keys. */
  readonly key: string;
  /** What the drawing covers, in its own units. */
  readonly box: Rect;
  draw(to: Context): void;
}

const rasters = new Map<string, HTMLCanvasElement>();

/** Paints on the square of a canvas that shows one field, and never beyond it: a neighbour may be repainted at any time. */
export class Brush {
  readonly #to: Context;
  readonly #left: number;
  readonly #top: number;
  /** The side of the field in pixels. */
  readonly size: number;

  constructor(to: Context, left: number, top: number, size: number) {
    this.#to = to;
    this.#left = left;
    this.#top = top;
    this.size = size;
  }

  /** Fills a part of the field. */
  fill(colour: string, { x, y, w, h }: Rect = FIELD): void {
    const [left, top] = [this.#pixels(x), this.#pixels(y)];
    this.#to.fillStyle = colour;
    this.#to.fillRect(this.#left + left, this.#top + top, this.#pixels(x + w) - left, this.#pixels(y + h) - top);
  }

  /** Copies a stamp with its origin at a point, as far as it lies `within` this part of the field. */
  stamp(stamp: Stamp, x = 0, y = 0, within: Rect = FIELD): void {
    const { box } = stamp;
    const [left, top] = [this.#pixels(x + box.x), this.#pixels(y + box.y)];
    const [wide, high] = [Math.max(1, this.#pixels(box.w)), Math.max(1, this.#pixels(box.h))];

    const [fromX, fromY] = [Math.max(left, this.#pixels(within.x)), Math.max(top, this.#pixels(within.y))];
    const w = Math.min(left + wide, this.#pixels(within.x + within.w)) - fromX;
    const h = Math.min(top + high, this.#pixels(within.y + within.h)) - fromY;
    if (w <= 0 || h <= 0) return;

    const picture = rasterOf(stamp, wide, high);
    this.#to.drawImage(picture, fromX - left, fromY - top, w, h, this.#left + fromX, this.#top + fromY, w, h);
  }

  #pixels(units: number): number {
    return Math.round((units * this.size) / SIDE);
  }
}

function rasterOf({ key, box, draw }: Stamp, wide: number, high: number): HTMLCanvasElement {
  const name = `${wide} ${high} ${key}`;
  const known = rasters.get(name);
  if (known) return known;

  const picture = recycled(rasters, name, KEPT);
  picture.width = wide;
  picture.height = high;
  const to = picture.getContext("2d");
  if (!to) return picture;

  to.scale(wide / box.w, high / box.h);
  to.translate(-box.x, -box.y);
  to.lineCap = "round";
  to.lineJoin = "round";
  draw(to);
  return picture;
}

/** Draws an ellipse, turned clockwise by `turn` radians. */
export function oval(to: Context, fill: Rgb | string, x: number, y: number, rx: number, ry = rx, turn = 0): void {
  to.fillStyle = typeof fill === "string" ? fill : css(fill);
  to.beginPath();
  to.ellipse(x, y, rx, ry, turn, 0, Math.PI * 2);
  to.fill();
}

/** Fills an SVG path. */
export function shape(to: Context, fill: Rgb | string, path: string): void {
  to.fillStyle = typeof fill === "string" ? fill : css(fill);
  to.fill(new Path2D(path));
}

/** Strokes an SVG path. */
export function line(to: Context, ink: Rgb | string, width: number, path: string): void {
  to.strokeStyle = typeof ink === "string" ? ink : css(ink);
  to.lineWidth = width;
  to.stroke(new Path2D(path));
}

/** One of the choices, and always the same for a name. This gives the entries of other teams' worlds a look of their own. */
export function pick<T>(choices: readonly [T, ...T[]], name: string): T {
  let hash = 7;
  for (const letter of name) hash = Math.imul(hash ^ (letter.codePointAt(0) ?? 0), 0x0100_0193);
  return choices[speckle(hash, hash >>> 16) % choices.length] ?? choices[0];
}
