/** Paints land in its owner's colour, for sizes at which a fence could not be made out. */

import { BANNERS } from "@icefarm/sdk";
import type { Whose } from "../paint.ts";
import { blend, css, type Rgb } from "../palette.ts";
import { type Brush, type Context, FIELD, SIDE } from "./brush.ts";
import type { Fence } from "./fences.ts";

const UNIT = SIDE / 8;

/** Fills a field with its owner's banner. */
export function paintBanner(brush: Brush, whose: Whose, colour: Rgb): void {
  brush.fill(css(colour, whose.kind === "own" ? 0.45 : 0.35));
  if (whose.kind !== "other") return;
  brush.stamp({ key: `banner ${whose.banner}`, box: FIELD, draw: (to) => pattern(to, whose.banner % BANNERS, colour) });
}

/** Draws a line where the owner's land ends; the player's is twice as wide. */
export function paintEdge(brush: Brush, { colour, hasPickets, isJoined }: Fence): void {
  const wide = hasPickets ? 4 : 2;
  const ink = css(hasPickets ? colour : blend(colour, [10, 20, 40], 0.25));
  if (!isJoined(0, -1)) brush.fill(ink, { ...FIELD, h: wide });
  if (!isJoined(0, 1)) brush.fill(ink, { ...FIELD, y: SIDE - wide, h: wide });
  if (!isJoined(-1, 0)) brush.fill(ink, { ...FIELD, w: wide });
  if (!isJoined(1, 0)) brush.fill(ink, { ...FIELD, x: SIDE - wide, w: wide });
}

/** Gives each banner a pattern as well as a colour, for people who cannot tell the colours apart. */
function pattern(to: Context, banner: number, colour: Rgb): void {
  const ink = css(blend(colour, banner === 7 ? [255, 255, 255] : [0, 0, 0], 0.3), 0.5);
  to.strokeStyle = ink;
  to.fillStyle = ink;
  to.lineWidth = UNIT / 2;
  const line = (fromX: number, fromY: number, toX: number, toY: number) => {
    to.moveTo(fromX * UNIT, fromY * UNIT);
    to.lineTo(toX * UNIT, toY * UNIT);
  };
  const dot = (x: number, y: number) => to.fillRect((x - 1 / 3) * UNIT, (y - 1 / 3) * UNIT, UNIT * 0.7, UNIT * 0.7);

  to.beginPath();
  switch (banner) {
    case 0:
      for (let at = 2; at <= 14; at += 4)
        line(Math.max(0, at - 8), Math.min(8, at), Math.min(8, at), Math.max(0, at - 8));
      break;
    case 1:
      for (const at of [1.5, 4, 6.5]) for (const other of [1.5, 4, 6.5]) dot(at, other);
      break;
    case 2:
      for (const at of [1, 3, 5, 7]) line(at, 0, at, 8);
      break;
    case 3:
      for (const at of [1, 3, 5, 7]) line(0, at, 8, at);
      break;
    case 4:
      line(0, 4, 8, 4);
      line(4, 0, 4, 8);
      break;
    case 5:
      for (const at of [1, 4, 7]) {
        line(0, at + 1, 4, at - 1);
        line(4, at - 1, 8, at + 1);
      }
      break;
    case 6:
      to.arc(SIDE / 2, SIDE / 2, UNIT * 3, 0, Math.PI * 2);
      to.moveTo(SIDE / 2 + UNIT * 1.5, SIDE / 2);
      to.arc(SIDE / 2, SIDE / 2, UNIT * 1.5, 0, Math.PI * 2);
      break;
    default:
      for (let at = 0; at < 16; at += 1) {
        if ((at + (at >> 2)) % 2 === 0) to.fillRect((at & 3) * UNIT * 2, (at >> 2) * UNIT * 2, UNIT, UNIT);
      }
  }
  to.stroke();
}
