/** The drawings as images. */

import { loadArtwork } from "../lazy.ts";
import { pictureAddress } from "./picture-address.ts";

const PICTURE_RETRY_MS = 30_000;

/** The drawings as images. */
export class Sprites {
  #images: ReadonlyMap<string, HTMLImageElement> = new Map();
  #portrait: ((crop: string) => string) | undefined;
  readonly #crops = new Map<string, string>();
  /** The world's own pictures, by file; `undefined` until one has arrived. */
  readonly #pictures = new Map<string, HTMLImageElement | undefined>();
  readonly #arrived: () => void;

  /** `arrived` is called whenever one of the world's own pictures has. */
  constructor(arrived: () => void = () => {}) {
    this.#arrived = arrived;
  }

  /** An entry's own picture, once it has arrived. The first request fetches it. */
  picture({ picture: file }: { readonly picture?: string }): HTMLImageElement | undefined {
    if (file === undefined) return undefined;
    if (this.#pictures.has(file)) return this.#pictures.get(file);

    this.#pictures.set(file, undefined);
    const image = new Image();
    image.onload = () => {
      this.#pictures.set(file, image);
      this.#arrived();
    };
    image.onerror = () => setTimeout(() => this.#pictures.delete(file), PICTURE_RETRY_MS);
    image.src = pictureAddress(file);
    return undefined;
  }

  /** Loads and decodes the drawings. The page can begin without them. */
  async load(): Promise<void> {
    const { drawings, portrait } = await loadArtwork();
    const images = Object.entries(drawings).map(async ([name, svg]) => {
      const image = new Image();
      image.src = `data:image/svg+xml;charset=utf-8,${encodeURIComponent(svg)}`;
      await image.decode();
      return [name, image] as const;
    });
    // Add all drawings at once: if one were missing, its glyph would be kept in its place.
    this.#images = new Map(await Promise.all(images));
    this.#portrait = portrait;
  }

  get loaded(): boolean {
    return this.#images.size > 0;
  }

  /** The drawing with this name, if there is one. */
  image(name: string): HTMLImageElement | undefined {
    return this.#images.get(name);
  }

  /** Its address, for an `<img>`. */
  address(name: string): string | undefined {
    return this.image(name)?.src;
  }

  /** The same for a crop. The map's own code draws it, so that a card shows what grows on the field. */
  cropAddress(name: string): string | undefined {
    if (this.#portrait && !this.#crops.has(name)) this.#crops.set(name, this.#portrait(name));
    return this.#crops.get(name);
  }
}
