/**
 * The grid: fields, chunks, and the cells and blocks of distant views. The terms are the same as on the server
 * (`crates/model/world/src/zoom.rs`).
 */

/** The number of fields along each side of the world. */
export const GRID = 1_000_000;
/** The number of cells along each side of a block; at level 0 a cell is a field and a block is a chunk. */
export const BLOCK = 64;
/** The number of cells in a block. */
export const CELLS = BLOCK * BLOCK;
/** The coarsest level, at which the whole world is one block. */
export const COARSEST = 7;

/** The number of fields along each side of a cell of `level`. */
export function cellSide(level: number): number {
  return 4 ** level;
}

/** The number of cells along each side of the world at `level`. */
export function cellsAcross(level: number): number {
  return Math.ceil(GRID / cellSide(level));
}

/** The number of blocks along each side of the world at `level`. */
export function blocksAcross(level: number): number {
  return Math.ceil(cellsAcross(level) / BLOCK);
}

/** A rectangle, in the caller's unit. */
export interface Rect {
  readonly x: number;
  readonly y: number;
  readonly w: number;
  readonly h: number;
}

/** One block: 64 × 64 cells of one level. */
export interface BlockAt {
  readonly level: number;
  readonly bx: number;
  readonly by: number;
}

/** A number that identifies a block, below 2^53. */
export function blockKey({ level, bx, by }: BlockAt): number {
  return (level * 16_384 + by) * 16_384 + bx;
}

/** The block with this key. */
export function blockOfKey(key: number): BlockAt {
  const bx = key % 16_384;
  const rest = (key - bx) / 16_384;
  const by = rest % 16_384;
  return { level: (rest - by) / 16_384, bx, by };
}

/** A number that identifies a field. */
export function fieldKey(x: number, y: number): number {
  return y * GRID + x;
}

/** The position of a cell within its block, row by row: 0 to 4,095. */
export function offsetOf(cx: number, cy: number): number {
  return (cy % BLOCK) * BLOCK + (cx % BLOCK);
}

/** The cell at a position within a block. */
export function cellOf({ bx, by }: Omit<BlockAt, "level">, offset: number): { readonly x: number; readonly y: number } {
  return { x: bx * BLOCK + (offset % BLOCK), y: by * BLOCK + Math.floor(offset / BLOCK) };
}

/** How far two positions within a block are from each other, in a king's moves. */
export function apart(one: number, other: number): number {
  const rows = Math.floor(one / BLOCK) - Math.floor(other / BLOCK);
  return Math.max(Math.abs((one % BLOCK) - (other % BLOCK)), Math.abs(rows));
}

/** Whether the field exists. */
export function onGrid(x: number, y: number): boolean {
  return Number.isInteger(x) && Number.isInteger(y) && x >= 0 && y >= 0 && x < GRID && y < GRID;
}

/** The blocks that a rectangle of cells touches, row by row; the rectangle is cut off at the edge of the world. */
export function blocksIn(level: number, cells: Rect): BlockAt[] {
  const last = cellsAcross(level) - 1;
  const cut = (at: number) => Math.min(Math.max(at, 0), last);
  const [left, right] = [cut(cells.x), cut(cells.x + cells.w - 1)].map((at) => Math.floor(at / BLOCK)) as [
    number,
    number,
  ];
  const [top, bottom] = [cut(cells.y), cut(cells.y + cells.h - 1)].map((at) => Math.floor(at / BLOCK)) as [
    number,
    number,
  ];
  const blocks: BlockAt[] = [];
  for (let by = top; by <= bottom; by += 1) {
    for (let bx = left; bx <= right; bx += 1) blocks.push({ level, bx, by });
  }
  return blocks;
}

/** How many blocks a rectangle of cells touches. It must lie within the world. */
export function countBlocks({ x, y, w, h }: Rect): number {
  const side = (from: number, length: number) => Math.floor((from + length - 1) / BLOCK) - Math.floor(from / BLOCK) + 1;
  return side(x, w) * side(y, h);
}

/** The part of `rect` that lies within the world at `level`; `undefined` if there is none. */
export function cutToWorld(level: number, rect: Rect): Rect | undefined {
  const across = cellsAcross(level);
  const x = Math.max(0, Math.floor(rect.x));
  const y = Math.max(0, Math.floor(rect.y));
  const right = Math.min(across, Math.ceil(rect.x + rect.w));
  const bottom = Math.min(across, Math.ceil(rect.y + rect.h));
  return right > x && bottom > y ? { x, y, w: right - x, h: bottom - y } : undefined;
}
