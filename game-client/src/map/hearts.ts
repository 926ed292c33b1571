/** The marks of cheered fields: a heart with the count, at the lower left corner, the only one that a field's drawings leave free. */

import { type Camera, type Screen, visible } from "./camera.ts";

/** The size of a field from which hearts are drawn, and from which they have room for a count; in CSS pixels. */
export const HEARTS_FROM = 12;
const COUNTS_FROM = 24;
/** A heart within a square of side 10. */
const HEART = "M5 9.5 1 5.3A2.6 2.6 0 0 1 5 2a2.6 2.6 0 0 1 4 3.3z";

/** Paints the marks of cheered fields over the land. On the sheets they would be stretched, and the digits would blur. */
export class Hearts {
  readonly #count: (x: number, y: number) => number;
  /** The marks by label, at the height `#height`: copying one is much faster than setting its text in every frame. */
  readonly #pictures = new Map<string, HTMLCanvasElement>();
  #height = 0;

  constructor(count: (x: number, y: number) => number) {
    this.#count = count;
  }

  paint(to: CanvasRenderingContext2D, camera: Camera, screen: Screen, ratio: number): void {
    if (camera.z < HEARTS_FROM) return;
    const counted = camera.z >= COUNTS_FROM;
    const height = Math.round(ratio * (counted ? Math.min(20, Math.max(11, camera.z * 0.28)) : 8));
    if (height !== this.#height) this.#pictures.clear();
    this.#height = height;
    const scale = camera.z * ratio;
    const view = visible(camera, screen);
    for (let y = Math.floor(view.y); y < view.y + view.h; y += 1) {
      for (let x = Math.floor(view.x); x < view.x + view.w; x += 1) {
        const count = this.#count(x, y);
        if (count === 0) continue;
        // The panel has the exact count.
        const picture = this.#picture(!counted ? "" : count > 99 ? "99+" : String(count));
        // A mark that stuck out of its field would seem to belong to the neighbour.
        const left = (x - view.x) * scale;
        to.drawImage(picture, Math.round(left), Math.round((y + 1 - view.y) * scale - height));
      }
    }
  }

  #picture(label: string): HTMLCanvasElement {
    const known = this.#pictures.get(label);
    if (known) return known;
    const picture = document.createElement("canvas");
    const height = this.#height;
    picture.height = height;
    picture.width = Math.ceil(height * (label ? 1.05 + 0.56 * label.length : 1));
    this.#pictures.set(label, picture);
    const to = picture.getContext("2d");
    if (!to) return picture;
    // The same dark ground as a price tag's.
    to.fillStyle = "rgba(18,38,58,.85)";
    to.roundRect(0, 0, picture.width, height, height / 2);
    to.fill();
    to.fillStyle = "#fff";
    to.font = `bold ${height * 0.82}px system-ui,sans-serif`;
    to.fillText(label, height * 0.88, height * 0.8, picture.width - height);
    to.fillStyle = "#ff8fb0";
    to.setTransform(height / 15, 0, 0, height / 15, height / 6, height / 6);
    to.fill(new Path2D(HEART));
    return picture;
  }
}
