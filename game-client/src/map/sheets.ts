/**
 * Textures of the land, which are painted once, updated cell by cell, and drawn in every frame. A sheet is a square of cells of one level,
 * at a fixed number of pixels per cell.
 */

import { BLOCK, type BlockAt, blockKey } from "@icefarm/sdk";
import type { Detail } from "./detail.ts";

/** The most pixels that sheets may take before those out of view are dropped: 32 MiB. */
const KEPT = 8 << 20;
/** The most pixels of canvases that are kept for reuse: 16 MiB. */
const SPARE = 4 << 20;
/**
 * The cost of a canvas in addition to its pixels, expressed in pixels: a browser uses tens of KiB for each canvas. In distant views a sheet
 * itself is no larger than that, so counting only its pixels would keep thousands of them.
 */
const OVERHEAD = 16 << 10;

/** A canvas to paint on. */
interface Canvas {
  readonly canvas: HTMLCanvasElement;
  readonly context: CanvasRenderingContext2D;
}

export interface Sheet extends Canvas {
  readonly detail: Detail;
  /** The position of the sheet among those of its level and scale. */
  readonly sx: number;
  readonly sy: number;
  /** Whether the sheet shows everything that is known about terrain and land. */
  painted: boolean;
  /** Whether the sheet has ever been completely painted. */
  drawn: boolean;
  /** The number of rows that are painted since painting last started. */
  rows: number;
  /** The crops on the sheet look as they did at this time, or later; in Unix milliseconds. */
  grownMs: number;
  /** Cells to paint again, as offsets within the sheet. */
  readonly stale: Set<number>;
}

/** The block that a sheet belongs to. */
export function blockOf({ detail, sx, sy }: Pick<Sheet, "detail" | "sx" | "sy">): BlockAt {
  const share = BLOCK / detail.sheet;
  return { level: detail.level, bx: Math.floor(sx / share), by: Math.floor(sy / share) };
}

/** Marks a cell of a sheet to be painted again; returns whether it lies on the sheet. */
export function markStale({ detail: { sheet: side }, sx, sy, stale }: Sheet, x: number, y: number): boolean {
  const [column, row] = [x - sx * side, y - sy * side];
  const isOn = column >= 0 && row >= 0 && column < side && row < side;
  if (isOn) stale.add(row * side + column);
  return isOn;
}

/** Marks the whole sheet to be painted again. */
export function repaint(sheet: Sheet): void {
  sheet.painted = false;
  sheet.rows = 0;
}

/** The sheets that have been painted. */
export class Sheets {
  readonly #sheets = new Map<string, Sheet>();
  readonly #byBlock = new Map<number, Set<Sheet>>();
  /** Canvases for reuse, by width. They are never dropped, because Chromium 156 keeps about 2 KiB for each canvas that was ever created. */
  readonly #spare = new Map<number, Canvas[]>();
  /** Canvases for reuse whose pixels have been released. */
  readonly #empty: Canvas[] = [];
  /** The total cost of the sheets, in pixels. */
  #kept = 0;
  /** The number of pixels in the canvases for reuse. */
  #waiting = 0;

  /** Returns a sheet, if it exists. */
  find(detail: Detail, sx: number, sy: number): Sheet | undefined {
    return this.#sheets.get(name(detail, sx, sy));
  }

  /** Returns a sheet, and creates it if necessary. */
  at(detail: Detail, sx: number, sy: number): Sheet | undefined {
    const key = name(detail, sx, sy);
    const known = this.#sheets.get(key);
    if (known) {
      // Move the sheet to the end, because those at the front are dropped first.
      this.#sheets.delete(key);
      this.#sheets.set(key, known);
      return known;
    }
    const blank = this.#blank(detail.sheet * detail.scale);
    if (!blank) return undefined;
    const fresh = { painted: false, drawn: false, rows: 0, grownMs: 0, stale: new Set<number>() };
    const sheet = { detail, sx, sy, ...blank, ...fresh };
    this.#sheets.set(key, sheet);
    this.#kept += costs(blank.canvas.width);
    const block = blockKey(blockOf(sheet));
    this.#byBlock.set(block, (this.#byBlock.get(block) ?? new Set()).add(sheet));
    return sheet;
  }

  /** All sheets that show a part of the block. */
  of(block: BlockAt): Iterable<Sheet> {
    return this.#byBlock.get(blockKey(block)) ?? [];
  }

  /** Marks everything to be painted again: the drawings have arrived, or the player has changed. */
  repaint(): void {
    this.#sheets.forEach(repaint);
  }

  /** Drops the least recently used sheets until the rest is within the limit, but never one of `seen`. */
  prune(seen: ReadonlySet<Sheet>): void {
    if (this.#kept <= KEPT) return;
    for (const [key, sheet] of this.#sheets) {
      if (this.#kept <= KEPT) return;
      if (seen.has(sheet)) continue;
      this.#sheets.delete(key);
      this.#kept -= costs(sheet.canvas.width);
      const block = blockKey(blockOf(sheet));
      const others = this.#byBlock.get(block);
      others?.delete(sheet);
      if (others?.size === 0) this.#byBlock.delete(block);
      this.#put({ canvas: sheet.canvas, context: sheet.context });
    }
  }

  /** An empty square canvas. */
  #blank(width: number): Canvas | undefined {
    const used = this.#take(width);
    if (used) {
      used.context.clearRect(0, 0, width, width);
      return used;
    }
    const blank = this.#empty.pop() ?? make();
    if (blank) resize(blank, width);
    return blank;
  }

  #take(width: number): Canvas | undefined {
    const taken = this.#spare.get(width)?.pop();
    if (taken) this.#waiting -= width ** 2;
    return taken;
  }

  /** Keeps a canvas for reuse. If the kept canvases have too many pixels, some release theirs, those of other sizes first. */
  #put(canvas: Canvas): void {
    const { width } = canvas.canvas;
    const same = this.#spare.get(width) ?? [];
    this.#spare.set(width, same);
    same.push(canvas);
    this.#waiting += width ** 2;
    const others = [...this.#spare.keys()].filter((other) => other !== width);
    for (const other of [...others, width]) {
      while (this.#waiting > SPARE) {
        const emptied = this.#take(other);
        if (!emptied) break;
        resize(emptied, 0);
        this.#empty.push(emptied);
      }
    }
  }

  /** The number of sheets. */
  get size(): number {
    return this.#sheets.size;
  }
}

/**
 * Joins sheets before they are stretched: if each were stretched on its own, it would not blend with its neighbours, and seams would be
 * visible.
 */
export class Mosaic {
  readonly #canvas = document.createElement("canvas");

  /** Starts an empty mosaic of this size in pixels. */
  begin(width: number, height: number): CanvasRenderingContext2D | undefined {
    const context = this.#canvas.getContext("2d") ?? undefined;
    if (this.#canvas.width !== width || this.#canvas.height !== height) {
      this.#canvas.width = width;
      this.#canvas.height = height;
    } else context?.clearRect(0, 0, width, height);
    return context;
  }
}

function make(): Canvas | undefined {
  const canvas = document.createElement("canvas");
  const context = canvas.getContext("2d", { alpha: true });
  return context ? { canvas, context } : undefined;
}

function resize({ canvas }: Canvas, width: number): void {
  canvas.width = width;
  canvas.height = width;
}

/** The cost of a square canvas, in pixels. */
function costs(width: number): number {
  return width ** 2 + OVERHEAD;
}

function name({ level, scale }: Detail, sx: number, sy: number): string {
  return `${level} ${scale} ${sx} ${sy}`;
}
