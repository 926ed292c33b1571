/** Links to places: `#x,y,z` is the field in the middle of the view and the size of a field in CSS pixels. */

import { GRID, onGrid } from "@icefarm/sdk";
import { type Camera, NEAREST } from "./map/camera.ts";

/** Drops the end of a sentence that a chat program has taken into a link. No release has made a link that ends with these signs. */
export function withoutPunctuation(link: string): string {
  return link.replace(/[.,:;!?)\]]+$/, "");
}

/** The place that a link names; `undefined` if it names none. */
export function placeIn(hash: string): Camera | undefined {
  const found = /^#?(\d{1,7}),(\d{1,7})(?:,(\d{0,3}(?:\.\d{1,8})?))?$/.exec(withoutPunctuation(hash));
  if (!found) return undefined;
  const [x, y, z] = [Number(found[1]), Number(found[2]), Number(found[3] || "32")];
  if (!onGrid(x, y) || !(z > 0)) return undefined;
  return { x: x + 0.5, y: y + 0.5, z: Math.min(z, NEAREST) };
}

/** The field in the middle of the view; at the edge of the world, the last field. */
export function fieldAt({ x, y }: Pick<Camera, "x" | "y">): { readonly x: number; readonly y: number } {
  const field = (at: number) => Math.min(GRID - 1, Math.floor(at));
  return { x: field(x), y: field(y) };
}

/** The link to the camera's place. */
export function linkTo(camera: Camera): string {
  const { x, y } = fieldAt(camera);
  const { z } = camera;
  const pixels = z >= 10 ? z.toFixed(0) : z >= 0.1 ? z.toFixed(2) : z.toFixed(5);
  return `#${x},${y},${pixels}`;
}
