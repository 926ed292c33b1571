/** The lines that the rules draw on the land: the borders of chunks, what camps reserve, and how far a building reaches. */

import {
  apart,
  BLOCK,
  cellOf,
  claimable,
  cutToWorld,
  type FieldState,
  type Game,
  type messages,
  offsetOf,
  type Rect,
} from "@icefarm/sdk";
import { grouped } from "../text/index.ts";
import type { Chunk } from "./farms.ts";
import type { At } from "./marks.ts";
import { blend, css, OWN, ownerColour, type Rgb } from "./palette.ts";
import { onScreen, plate, type View } from "./plates.ts";
import { words } from "./words.ts";

/** The size of a field from which the borders of all chunks are drawn, and from which they say what they mean; in CSS pixels. */
const BORDERS_FROM = 5;
const COUNTS_FROM = 10;
const NIGHT: Rgb = [18, 38, 58];
const REACH: Rgb = [0, 150, 90];

/** The fields within a distance of a field that are in its chunk: no rule reaches further. */
export function squareAround({ x, y }: At, radius: number): Rect {
  const side = (at: number) => {
    const first = at - (at % BLOCK);
    const from = Math.max(first, at - radius);
    return [from, Math.min(first + BLOCK - 1, at + radius) - from + 1] as const;
  };
  const [[left, w], [top, h]] = [side(x), side(y)];
  return { x: left, y: top, w, h };
}

/** Draws the lines in these chunks, and those that belong to the chosen field. */
export function paintBounds(view: View, game: Game, chunks: readonly Chunk[], chosen: At | undefined): void {
  const { player, rules, terrain } = game;
  if (!rules) return;
  const held = chunks.map(({ own }) => own.reduce((sum, { fields }) => sum + fields.length, 0));
  const areas = chunks.map(({ bx, by }) => cutToWorld(0, { x: bx * BLOCK, y: by * BLOCK, w: BLOCK, h: BLOCK }));
  for (const area of areas) if (area && view.camera.z >= BORDERS_FROM) outline(view, area, css(NIGHT, 0.22), 1);
  areas.forEach((area, nth) => {
    if (!area || !held[nth]) return;
    outline(view, area, css(NIGHT, 0.75), 2);
    outline(view, area, css(OWN), 2, 8);
    const count = words.heldHere(grouped(held[nth]), grouped(rules.fields_per_chunk));
    if (view.camera.z >= COUNTS_FROM) label(view, area, count);
  });
  const reserves = rules.camps?.reserves ?? 0;
  for (const camp of chunks.flatMap(({ camps }) => camps)) {
    const colour = ownerColour(camp.owner, player);
    outline(view, squareAround(camp, reserves), css(blend(colour, NIGHT, 0.2), 0.9), 1.5, 4, css(colour, 0.12));
  }
  if (!chosen) return;
  const fields = game.land.fields(Math.floor(chosen.x / BLOCK), Math.floor(chosen.y / BLOCK));
  if (!fields) return;
  for (const { area, isHere } of aurasAt(chosen, fields, rules)) {
    if (isHere) outline(view, area, css(REACH), 3, 0, css(REACH, 0.12));
    else outline(view, area, css(REACH, 0.8), 1.5, 0, css(REACH, 0.06));
  }
  // Where the player's next step is a camp, show what it would reserve.
  if (!rules.camps || game.shown(chosen.x, chosen.y).state?.owner) return;
  const room = game.room(chosen.x, chosen.y);
  if (!room || room.toFound(offsetOf(chosen.x, chosen.y)) !== undefined) return;
  if (!terrain || !claimable(terrain.at(chosen.x, chosen.y))) return;
  outline(view, squareAround(chosen, reserves), css(blend(OWN, NIGHT, 0.3)), 2, 3, css(OWN, 0.1));
}

/**
 * The auras that concern a field: those of its own buildings, and of each kind that reaches it the nearest, because a kind counts once.
 * `fields` are those of its chunk.
 */
export function aurasAt(
  at: At,
  fields: ReadonlyMap<number, FieldState>,
  { buildings }: Pick<messages.Rules, "buildings">,
): { readonly area: Rect; readonly isHere: boolean }[] {
  const block = { bx: Math.floor(at.x / BLOCK), by: Math.floor(at.y / BLOCK) };
  const nearest = new Map<number, { readonly area: Rect; readonly isHere: boolean; readonly far: number }>();
  for (const [offset, { structures }] of fields) {
    for (const kind of structures) {
      const [radius, far] = [buildings[kind]?.around?.radius, apart(offset, offsetOf(at.x, at.y))];
      if (radius === undefined || far > (nearest.get(kind)?.far ?? radius)) continue;
      nearest.set(kind, { area: squareAround(cellOf(block, offset), radius), isHere: far === 0, far });
    }
  }
  return [...nearest.values()];
}

/** Draws the edge of a rectangle of fields; `line` and `dash` are in CSS pixels. */
function outline(view: View, area: Rect, ink: string, line: number, dash = 0, fill?: string): void {
  const { to, screen, ratio } = view;
  const [from, until] = [onScreen(view, area.x, area.y), onScreen(view, area.x + area.w, area.y + area.h)];
  if (until.x < 0 || until.y < 0 || from.x > screen.w || from.y > screen.h) return;
  const [x, y] = [Math.round(from.x * ratio), Math.round(from.y * ratio)];
  const [w, h] = [Math.round(until.x * ratio) - x, Math.round(until.y * ratio) - y];
  if (fill) {
    to.fillStyle = fill;
    to.fillRect(x, y, w, h);
  }
  to.strokeStyle = ink;
  to.lineWidth = line * ratio;
  to.setLineDash(dash ? [dash * ratio, dash * ratio] : []);
  to.strokeRect(x, y, w, h);
  to.setLineDash([]);
}

/** Writes along the inside of one border of a chunk, if any is in view. */
function label(view: View, area: Rect, name: string): void {
  const { to, screen, ratio } = view;
  const picture = plate({ name, rim: "rgba(0,0,0,0)", size: 11 }, ratio);
  const [from, until] = [onScreen(view, area.x, area.y), onScreen(view, area.x + area.w, area.y + area.h)];
  // The middle of the screen is where the player works, so the words keep to a quarter of what is seen of the border.
  const along = (start: number, end: number, extent: number) => {
    const [first, last] = [Math.max(0, start), Math.min(extent, end)];
    return (last - first) * ratio < picture.width * 2 ? undefined : first + (last - first) * 0.3;
  };
  const [x, y] = [along(from.x, until.x, screen.w), along(from.y, until.y, screen.h)];
  const sides = [
    { px: x, py: from.y, turn: 0, lift: 0, far: Math.abs(from.y / screen.h - 0.5) },
    { px: x, py: until.y, turn: 0, lift: -picture.height, far: Math.abs(until.y / screen.h - 0.5) },
    { px: from.x, py: y, turn: -1, lift: 0, far: Math.abs(from.x / screen.w - 0.5) },
    { px: until.x, py: y, turn: 1, lift: 0, far: Math.abs(until.x / screen.w - 0.5) },
  ].filter(({ px, py, far }) => px !== undefined && py !== undefined && far < 0.5);
  // Level words are easier to read; and the nearer to the middle, the less likely is a card to cover them.
  const cost = ({ far, turn }: (typeof sides)[number]) => far + Math.abs(turn) / 4;
  const [side] = sides.sort((one, other) => cost(one) - cost(other));
  if (!side) return;
  const { px = 0, py = 0, turn, lift } = side;
  const level = Number(turn === 0);
  to.setTransform(level, turn, -turn, level, Math.round(px * ratio), Math.round(py * ratio));
  to.drawImage(picture, -Math.round(picture.width / 2), lift);
  to.resetTransform();
}
