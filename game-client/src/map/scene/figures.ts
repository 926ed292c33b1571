/** Stamps of what stands on the land: animals, buildings, trees and price tags. Each has its foot at the origin. */

import type { messages } from "@icefarm/sdk";
import type { Sprites } from "../../art/sprites.ts";
import { blend, css, type Rgb } from "../palette.ts";
import { type Context, line, oval, pick, SIDE, type Stamp, shape } from "./brush.ts";

type Entry = Pick<messages.Entry, "name" | "glyph" | "picture">;

const PAINTS: readonly [Rgb, ...Rgb[]] = [
  [196, 78, 62],
  [66, 124, 176],
  [74, 142, 96],
  [142, 98, 172],
  [206, 132, 48],
];
const INK: Rgb = [58, 38, 22];

/** Makes stamps of the drawings. An entry without a drawing gets a plain one that bears its glyph. */
export class Figures {
  readonly #sprites: Sprites;

  constructor(sprites: Sprites) {
    this.#sprites = sprites;
  }

  scenery(name: string, wide: number): Stamp {
    return this.#standing(name, name, wide, () => {});
  }

  /** The entry's own picture, if it has one that has arrived. It keeps its proportions, and is never mirrored. */
  pictured(entry: Entry, wide: number): Stamp | undefined {
    const image = this.#sprites.picture(entry);
    if (!image) return undefined;

    const ratio = image.naturalWidth / image.naturalHeight || 1;
    const [w, h] = [SIDE * Math.min(1, ratio), SIDE / Math.max(1, ratio)];
    return this.#standing(`picture ${entry.picture}`, "", wide, (to) =>
      to.drawImage(image, (SIDE - w) / 2, SIDE - h, w, h),
    );
  }

  building(entry: Entry, wide: number): Stamp {
    return (
      this.pictured(entry, wide) ??
      this.#standing(`building ${entry.name} ${entry.glyph}`, entry.name, wide, (to) => cottage(to, entry))
    );
  }

  /** The drawings face west. */
  animal(entry: Entry, wide: number, facesEast: boolean): Stamp {
    const own = this.pictured(entry, wide);
    if (own) return own;

    const stamp = this.#standing(`animal ${entry.name} ${entry.glyph}`, entry.name, wide, (to) => critter(to, entry));
    if (!facesEast || !this.#sprites.image(entry.name)) return stamp;

    const draw = (to: Context) => {
      to.scale(-1, 1);
      stamp.draw(to);
    };
    return { ...stamp, key: `${stamp.key} east`, draw };
  }

  priceTag(): Stamp {
    const draw = (to: Context) => {
      oval(to, "rgba(18,38,58,.85)", 0, -6, 6);
      const image = this.#sprites.image("price");
      if (image) to.drawImage(image, -4.8, -10.8, 9.6, 9.6);
    };
    return { key: "price", box: { x: -6, y: -12, w: 12, h: 12 }, draw };
  }

  /** A drawing on its shadow. `standIn` draws in a square of one field, as the drawings do. */
  #standing(key: string, name: string, wide: number, standIn: (to: Context) => void): Stamp {
    const draw = (to: Context) => {
      to.scale(wide / SIDE, wide / SIDE);
      to.translate(-SIDE / 2, -SIDE);

      const image = this.#sprites.image(name);
      if (image) to.drawImage(image, 0, 0, SIDE, SIDE);
      else standIn(to);

      // The rest goes behind it.
      to.globalCompositeOperation = "destination-over";
      if (wide <= SIDE) outline(to);
      oval(to, "rgba(20,30,50,.2)", 16, 29.2, 13.5, 2.7);
    };
    return { key, box: { x: -wide / 2, y: -wide, w: wide, h: wide }, draw };
  }
}

/** Gives what is on the canvas a thin outline, without which a small figure is lost among crops. */
function outline(to: Context): void {
  const thin = Math.abs(to.getTransform().a) * 0.4;
  if (thin < 0.4) return;

  to.save();
  to.resetTransform();
  to.shadowColor = css(INK, 0.8);
  to.shadowBlur = thin * 2;
  for (let nth = 0; nth < 2; nth += 1) to.drawImage(to.canvas, 0, 0);
  to.restore();
}

function cottage(to: Context, { name, glyph }: Entry): void {
  const paint = pick(PAINTS, name);
  const [walls, roof] = ["M5.5 29.5V15L16 6l10.5 9v14.5z", "M16 2.5L30 15l-2.5 2.5L16 7.5l-11.5 10L2 15z"];
  line(to, INK, 1.2, walls + roof);
  shape(to, "#f4e6c8", walls);
  shape(to, paint, `${roof}M13 29.5V24q3-3 6 0v5.5z`);
  shape(to, "#9fd0ee", "M7.5 22h3.5v3.5H7.5zM21 22h3.5v3.5H21z");
  letter(to, glyph, blend(paint, INK, 0.4), 15.5);
}

function critter(to: Context, { name, glyph }: Entry): void {
  const paint = pick(PAINTS, name);
  for (const x of [9.5, 22.5]) {
    oval(to, blend(paint, INK, 0.4), x, 7.5, 3.4, 4.2);
    oval(to, blend(paint, INK, 0.4), x, 28.4, 4, 2);
  }
  oval(to, paint, 16, 18, 11, 11.5);
  oval(to, "#fdf3dc", 16, 22.5, 6.4, 6);
  for (const x of [12, 20]) {
    oval(to, "#fff", x, 13, 2.4);
    oval(to, INK, x - 0.5, 13.2, 1.2);
  }
  letter(to, glyph, INK, 23);
}

function letter(to: Context, glyph: string, ink: Rgb, y: number): void {
  to.font = "700 9px system-ui,sans-serif";
  to.textAlign = "center";
  to.textBaseline = "middle";
  to.fillStyle = css(ink);
  to.fillText(glyph, SIDE / 2, y, 10);
}
