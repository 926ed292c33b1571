/** The picture of a signboard. It is a canvas of its own, so no text can reach beyond it. */

import { recycled } from "../plates.ts";
import { directionOf, wrap } from "./lines.ts";

export const [FRAME, PLANK, INK] = ["#5b3a1e", "#f6e3b4", "#3a2412"];
/** The number of pictures that are kept: more than a frame draws. */
const KEPT = 128;

const boards = new Map<string, HTMLCanvasElement>();

export interface Board {
  readonly text: string;
  /** The owner's colour, which tells whose sign stands between two farms. */
  readonly paint: string;
  /** Its greatest width in fields. It is at most one field high. */
  readonly fields: number;
}

/** A board for fields of `z` CSS pixels, in device pixels. */
export function board({ text, paint, fields }: Board, z: number, ratio: number): HTMLCanvasElement {
  const key = `${fields} ${z} ${ratio} ${paint} ${text}`;
  const known = boards.get(key);
  if (known) return known;

  const picture = recycled(boards, key, KEPT);
  const to = picture.getContext("2d");
  if (!to) return picture;

  const em = Math.min(18, Math.max(10, Math.floor(z / 4))) * ratio;
  const font = `600 ${em}px system-ui,sans-serif`;
  const [rim, leading] = [em / 4.5, em * 1.15];
  const margin = rim + em / 3;
  const room = fields * z * ratio - 2 * margin;
  to.font = font;
  const measure = (line: string) => to.measureText(line).width;
  const lines = wrap(text, Math.floor((z * ratio - 2 * rim) / leading), (line) => measure(line) <= room);

  const wide = Math.floor(Math.min(room, Math.max(em, ...lines.map(measure))) + 2 * margin);
  const high = Math.floor(Math.min(z * ratio, lines.length * leading + 3.4 * rim));
  picture.width = wide;
  picture.height = high;
  for (const [colour, inset] of [
    [FRAME, 0],
    [paint, rim / 3],
    [PLANK, rim],
  ] as const) {
    to.fillStyle = colour;
    to.beginPath();
    to.roundRect(inset, inset, wide - 2 * inset, high - 2 * inset, em / 2.5 - inset);
    to.fill();
  }

  // Tall letters end at the frame.
  to.clip();
  to.font = font;
  to.fillStyle = INK;
  to.direction = directionOf(text);
  to.textAlign = "center";
  const top = (high - lines.length * leading) / 2;
  for (const [nth, line] of lines.entries()) to.fillText(line, wide / 2, top + leading * (nth + 0.8), room);
  return picture;
}
