/** Paints the known land on sheets, one row at a time, so that a frame never has to wait for a whole sheet. */

import { BLOCK, type BlockAt, cellSide, cellsAcross, type Game, GRID, offsetOf } from "@icefarm/sdk";
import { isCloseUp } from "./detail.ts";
import { shownBanner } from "./owners.ts";
import { flatCrop, flatField, fromAfar, stage, type Whose } from "./paint.ts";
import { BANNER, css, GROUND, type Rgb, sceneryOf, shade } from "./palette.ts";
import type { Job, Painter } from "./scene/painter.ts";
import { blockOf, type Sheet } from "./sheets.ts";

const NOBODY: Whose = { kind: "nobody" };
const OWN: Whose = { kind: "own" };
const OTHERS: readonly Whose[] = BANNER.map((_, banner) => ({ kind: "other", banner }) as const);
/** Sheets with up to this many pixels per cell are written pixel by pixel, which is twenty times as fast as painting. */
const PIXELS = 4;

/** Paints the known land on sheets. */
export class Easel {
  /** Without it, fields have flat colours at all sizes. After a change of any of these three, everything has to be painted again. */
  painter: Painter | undefined;
  scenery = sceneryOf(undefined);
  /** The number of device pixels per CSS pixel. */
  ratio = 1;
  readonly #game: Game;
  /** Has room for a row of the largest sheet that is written pixel by pixel; all sheets share it. */
  readonly #pixels = new ImageData(BLOCK * PIXELS, PIXELS);
  readonly #words = new Int32Array(this.#pixels.data.buffer);

  constructor(game: Game) {
    this.#game = game;
  }

  /** Paints a row of a sheet. */
  row(sheet: Sheet, ground: Uint8Array, row: number): void {
    const { sheet: side, scale, level } = sheet.detail;
    if (scale > PIXELS && this.painter) {
      const job = this.#job(sheet, ground);
      const y = job.top + row;
      for (let x = job.left; x < job.left + side; x += 1) {
        if ((ground[offsetOf(x, y)] ?? 255) < GROUND.length) this.painter.field(job, x, y);
      }
      return;
    }
    if (scale > PIXELS) {
      for (let column = 0; column < side; column += 1) this.cell(sheet, ground, row * side + column);
      return;
    }
    if (level === 0) this.#flatRow(sheet, ground, row);
    else {
      const block = blockOf(sheet);
      for (let column = 0; column < BLOCK; column += 1) {
        const offset = row * BLOCK + column;
        const colour = this.#afar(block, block.bx * BLOCK + column, block.by * BLOCK + row, ground, offset);
        this.#words[column] = colour ? packed(colour) : 0;
      }
    }
    sheet.context.putImageData(this.#pixels, 0, row * scale, 0, 0, side * scale, scale);
  }

  /** Writes the pixels of a row of flat fields. Such a sheet is a whole chunk. */
  #flatRow({ sx, sy, detail: { scale } }: Sheet, ground: Uint8Array, row: number): void {
    const game = this.#game;
    const words = this.#words;
    const now = game.now();
    const fields = game.land.fields(sx, sy);
    const hasPredictions = game.underWay > 0;
    const y = sy * BLOCK + row;

    for (let column = 0; column < BLOCK; column += 1) {
      const x = sx * BLOCK + column;
      const offset = row * BLOCK + column;
      const state = hasPredictions ? game.shown(x, y).state : fields?.get(offset);
      const colour = this.scenery.colours[ground[offset] ?? 255];
      const edge = colour ? packed(flatField(shade(colour, x, y), this.whose(state?.owner))) : 0;
      const crop = flatCrop(stage(state, now));
      const centre = crop ? packed(crop) : edge;

      for (let py = 0; py < scale; py += 1) {
        for (let px = 0; px < scale; px += 1) {
          const isInside = py > 0 && px > 0 && py < scale - 1 && px < scale - 1;
          words[py * BLOCK * PIXELS + column * scale + px] = isInside ? centre : edge;
        }
      }
    }
  }

  /** Paints one cell of a sheet again. */
  cell(sheet: Sheet, ground: Uint8Array, at: number): void {
    const { sheet: side, scale, level } = sheet.detail;
    const [column, row] = [at % side, Math.floor(at / side)];
    const [x, y] = [sheet.sx * side + column, sheet.sy * side + row];
    const offset = (y % BLOCK) * BLOCK + (x % BLOCK);
    const { context } = sheet;
    if (level > 0) {
      const colour = this.#afar(blockOf(sheet), x, y, ground, offset);
      if (!colour) return;
      context.fillStyle = css(colour);
      context.fillRect(column, row, 1, 1);
      return;
    }
    const terrain = ground[offset] ?? 255;
    if (terrain >= GROUND.length) return;
    if (scale > PIXELS && this.painter) {
      this.painter.field(this.#job(sheet, ground), x, y);
      return;
    }
    const { state } = this.#game.shown(x, y);
    const outer = flatField(shade(this.scenery.colours[terrain] ?? [0, 0, 0], x, y), this.whose(state?.owner));
    const inner = flatCrop(stage(state, this.#game.now()));
    context.fillStyle = css(outer);
    context.fillRect(column * scale, row * scale, scale, scale);
    if (!inner || scale < PIXELS) return;
    context.fillStyle = css(inner);
    context.fillRect((column + 0.25) * scale, (row + 0.25) * scale, scale / 2, scale / 2);
  }

  /** The owner of a field as the map distinguishes owners. */
  whose(owner: string | null | undefined): Whose {
    if (owner === null || owner === undefined) return NOBODY;
    if (owner === this.#game.player) return OWN;
    return OTHERS[shownBanner(owner)] ?? NOBODY;
  }

  #afar(block: BlockAt, cx: number, cy: number, ground: Uint8Array, offset: number): Rgb | undefined {
    const across = cellsAcross(block.level);
    if (cx >= across || cy >= across) return undefined;
    const rgb: Rgb = [ground[offset * 4] ?? 0, ground[offset * 4 + 1] ?? 0, ground[offset * 4 + 2] ?? 0];
    return fromAfar(rgb, this.#game.land.tiles(block)?.get(offset), cellSide(block.level) ** 2);
  }

  #job(sheet: Sheet, ground: Uint8Array): Job {
    const { sheet: side, scale } = sheet.detail;
    const { bx, by } = blockOf(sheet);
    const game = this.#game;
    const isInWorld = (x: number, y: number) => x >= 0 && y >= 0 && x < GRID && y < GRID;
    const inside = (at: number) => Math.max(0, Math.min(GRID - 1, at));

    // The worker may not have computed the next block yet.
    const terrain = (x: number, y: number) => {
      const column = x - bx * BLOCK;
      const row = y - by * BLOCK;
      const known = column >= 0 && row >= 0 && column < BLOCK && row < BLOCK ? ground[row * BLOCK + column] : undefined;
      return known !== undefined && known < GROUND.length ? known : (game.terrain?.at(inside(x), inside(y)) ?? 0);
    };
    const state = (x: number, y: number) => (isInWorld(x, y) ? game.shown(x, y).state : undefined);

    return {
      to: sheet.context,
      land: { terrain, state, whose: (owner) => this.whose(owner) },
      left: sheet.sx * side,
      top: sheet.sy * side,
      size: scale,
      isCloseUp: isCloseUp(scale / this.ratio),
      nowMs: game.now(),
    };
  }
}

/** Packs a colour into a pixel, with the lowest byte first, as on all machines that have browsers. */
function packed(colour: Rgb): number {
  const byte = (part: number) => (part < 0 ? 0 : part > 255 ? 255 : part);
  return (255 << 24) | (byte(colour[2]) << 16) | (byte(colour[1]) << 8) | byte(colour[0]);
}
