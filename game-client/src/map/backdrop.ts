/**
 * Fills the places where nothing is painted yet with the last picture, moved to the camera's new position, and around it with the colours
 * of the distant view of the world. Otherwise every change of the level of detail would show black for a moment.
 */

import { COARSEST, cellSide, GRID, type Rect } from "@icefarm/sdk";
import type { Camera } from "./camera.ts";
import type { View } from "./plates.ts";

/** A cell of the world's picture that is wider than this many screens looks flat, so smoothing it would be wasted. */
const SMOOTH_SCREENS = 8;

/** Fills the places where nothing is painted yet. */
export class Backdrop {
  readonly #canvas = document.createElement("canvas");
  readonly #context = this.#canvas.getContext("2d", { alpha: false });
  #from: Camera | undefined;
  #ratio = 1;

  /** Keeps a picture that was drawn with this camera. */
  keep(picture: HTMLCanvasElement, camera: Camera, ratio: number): void {
    const { width, height } = picture;
    if (this.#canvas.width !== width || this.#canvas.height !== height) {
      this.#canvas.width = width;
      this.#canvas.height = height;
    }
    this.#context?.drawImage(picture, 0, 0);
    this.#from = camera;
    this.#ratio = ratio;
  }

  /** Drops the picture, because everything is painted. */
  forget(): void {
    this.#from = undefined;
  }

  /** Fills these rectangles of device pixels; `world` shows the whole world, with one pixel for each cell of the coarsest level. */
  fill(view: Omit<View, "screen">, gaps: readonly Rect[], world: HTMLCanvasElement | undefined): void {
    // Without a graphics card, stretching a picture over the whole screen takes half a frame.
    const { to } = view;
    for (const { x, y, w, h } of gaps) {
      to.save();
      to.beginPath();
      to.rect(x, y, w, h);
      to.clip();
      this.#draw(view, world);
      to.restore();
    }
  }

  #draw({ to, camera, ratio }: Omit<View, "screen">, world: HTMLCanvasElement | undefined): void {
    const { width, height } = to.canvas;
    const scale = camera.z * ratio;
    if (world) {
      // Draw only the visible part: the whole world at this scale would be wider than a canvas may be.
      const cell = cellSide(COARSEST);
      to.imageSmoothingEnabled = cell * scale < SMOOTH_SCREENS * width;
      const [left, top] = [Math.max(0, camera.x - width / 2 / scale), Math.max(0, camera.y - height / 2 / scale)];
      const right = Math.min(GRID, camera.x + width / 2 / scale);
      const bottom = Math.min(GRID, camera.y + height / 2 / scale);
      const at = (field: number, centre: number, extent: number) => (field - centre) * scale + extent / 2;
      const [x, y] = [at(left, camera.x, width), at(top, camera.y, height)];
      const [w, h] = [(right - left) * scale, (bottom - top) * scale];
      to.drawImage(world, left / cell, top / cell, (right - left) / cell, (bottom - top) / cell, x, y, w, h);
    }
    const from = this.#from;
    if (!from) return;
    to.imageSmoothingEnabled = true;
    const grown = scale / (from.z * this.#ratio);
    const [w, h] = [this.#canvas.width * grown, this.#canvas.height * grown];
    const x = (from.x - camera.x) * scale + (width - w) / 2;
    const y = (from.y - camera.y) * scale + (height - h) / 2;
    to.drawImage(this.#canvas, x, y, w, h);
  }
}
