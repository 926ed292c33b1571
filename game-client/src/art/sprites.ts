/** Drawings as pictures in the sizes that are painted. Each is rasterised once per size and then only copied. */

import { lazy } from "../lazy.ts";

export type Raster = CanvasImageSource;

/** The number of pictures that are kept: a painter asks for hundreds of pictures per second, but in few sizes. */
const KEPT = 400;

const loadDrawings = lazy(() => import("virtual:drawings"));

/** Drawings as pictures in the sizes that are painted. */
export class Sprites {
  #images: ReadonlyMap<string, HTMLImageElement> = new Map();
  readonly #rasters = new Map<string, HTMLCanvasElement>();

  /** Loads and decodes the drawings. The page can begin without them. */
  async load(): Promise<void> {
    const { drawings } = await loadDrawings();
    const images = Object.entries(drawings).map(async ([name, svg]) => {
      const image = new Image();
      image.src = `data:image/svg+xml;charset=utf-8,${encodeURIComponent(svg)}`;
      await image.decode();
      return [name, image] as const;
    });
    // Add all drawings at once: if one were missing, its glyph would be kept in its place.
    this.#images = new Map(await Promise.all(images));
  }

  get loaded(): boolean {
    return this.#images.size > 0;
  }

  /** The address of a drawing for an `<img>`; `undefined` if there is no drawing with this name. */
  address(name: string): string | undefined {
    return this.#images.get(name)?.src;
  }

  /** A square picture of `size` device pixels; if there is no drawing, a picture of the glyph. */
  at(name: string, size: number, glyph = "?"): Raster | undefined {
    if (!this.loaded) return undefined;
    const key = `${name} ${size}`;
    const known = this.#rasters.get(key);
    if (known) return known;
    const canvas = document.createElement("canvas");
    canvas.width = size;
    canvas.height = size;
    const context = canvas.getContext("2d");
    if (!context) return undefined;
    const image = this.#images.get(name);
    if (image) context.drawImage(image, 0, 0, size, size);
    else {
      context.font = `700 ${Math.round(size * 0.8)}px system-ui, sans-serif`;
      context.textAlign = "center";
      context.textBaseline = "middle";
      context.fillStyle = "#12263a";
      context.fillText(glyph, size / 2, size / 2);
    }
    const oldest = this.#rasters.keys().next().value;
    if (this.#rasters.size >= KEPT && oldest !== undefined) this.#rasters.delete(oldest);
    this.#rasters.set(key, canvas);
    return canvas;
  }
}
