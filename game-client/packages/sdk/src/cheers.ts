/** The cheer counts that a client knows. Those in view are pushed, or else polled. */

import { Backoff, isOverload } from "./backoff.ts";
import { BLOCK, fieldKey, GRID, onGrid, type Rect } from "./grid.ts";

/** The most fields whose cheers one request may ask for. */
export const MAX_CHEER_FIELDS = 65_536;
/** How long a view must stay the same before its cheers are read, and the time between later reads; in milliseconds. */
const SETTLE_MS = 250;
const POLL_MS = 3_000;
/** Beyond this many counts, those outside the view are dropped. */
const KEPT = 2 * MAX_CHEER_FIELDS;

/** How many players have cheered a field. */
export type CheerCount = readonly [x: number, y: number, count: number];

/** The highest count seen for each field. Cheers are a grow-only set, so a lower count comes from a replica that lags. */
export class CheerCounts {
  readonly #counts = new Map<number, number>();
  readonly #changed: (counts: readonly CheerCount[]) => void;

  constructor(changed: (counts: readonly CheerCount[]) => void) {
    this.#changed = changed;
  }

  at(x: number, y: number): number {
    // A place beyond the world's edge has the key of a field at the opposite edge.
    return (onGrid(x, y) && this.#counts.get(fieldKey(x, y))) || 0;
  }

  /** Takes in counts from an answer. Those within `view` are never dropped to make room. */
  learn(counts: readonly CheerCount[], view: Rect | undefined): void {
    const risen = counts.filter(([x, y, count]) => count > this.at(x, y));
    if (risen.length === 0) return;
    if (this.#counts.size + risen.length > KEPT) this.forget(view);
    for (const [x, y, count] of risen) this.#counts.set(fieldKey(x, y), count);
    this.#changed(risen);
  }

  /** Removes all counts, and returns them. */
  drain(): CheerCount[] {
    const counts = [...this.#counts].map(([key, count]): CheerCount => [key % GRID, Math.floor(key / GRID), count]);
    this.#counts.clear();
    return counts;
  }

  /** Drops all counts outside `kept`, and reports them as 0. */
  forget(kept?: Rect): void {
    const dropped: CheerCount[] = [];
    for (const key of this.#counts.keys()) {
      const [x, y] = [key % GRID, Math.floor(key / GRID)];
      if (kept && x >= kept.x && x < kept.x + kept.w && y >= kept.y && y < kept.y + kept.h) continue;
      this.#counts.delete(key);
      dropped.push([x, y, 0]);
    }
    if (dropped.length > 0) this.#changed(dropped);
  }
}

/** Reads a rectangle shortly after it has settled and then regularly, with at most one read in flight. */
class CheerPoll {
  readonly #backoff = new Backoff(POLL_MS);
  readonly #read: (rect: Rect) => Promise<unknown>;
  #rect: Rect | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #inFlight = false;

  constructor(read: (rect: Rect) => Promise<unknown>) {
    this.#read = read;
  }

  /** The rectangle that is being polled. */
  get rect(): Rect | undefined {
    return this.#rect;
  }

  /** Polls this rectangle from now on, or its middle if it is too large; without one, stops. */
  follow(view: Rect | undefined): void {
    const rect = view && middleOf(view);
    if (JSON.stringify(rect) === JSON.stringify(this.#rect)) return;
    this.#rect = rect;
    this.#schedule(SETTLE_MS);
  }

  #schedule(afterMs: number): void {
    clearTimeout(this.#timer);
    const rect = this.#rect;
    if (!rect || this.#inFlight) return;
    this.#timer = setTimeout(() => void this.#poll(rect), Math.max(afterMs, this.#backoff.leftMs));
  }

  async #poll(rect: Rect): Promise<void> {
    this.#inFlight = true;
    // A failed read leaves the counts valid as lower bounds, and the next one makes up for it.
    await this.#read(rect).then(
      () => this.#backoff.reset(),
      (error) => isOverload(error) && this.#backoff.failed(error),
    );
    this.#inFlight = false;
    this.#schedule(rect === this.#rect ? POLL_MS : SETTLE_MS);
  }
}

/** How the cheers in view are kept current. */
interface Following {
  /** The fields in view, if the view is of level 0. */
  readonly view: Rect | undefined;
  /** Whether the program follows them. */
  readonly isWanted: boolean;
  /** Whether the gateway has cheers, and does not push them. */
  readonly mustPoll: boolean;
}

/** The counts from answers and, while the program follows them, those in view. */
export class Cheers {
  readonly #known: CheerCounts;
  /** What was pushed while the program did not follow. The gateway will not send it again. */
  readonly #unreported = new CheerCounts(() => {});
  readonly #poll: CheerPoll;
  #isWanted = false;
  #kept: Rect | undefined;

  constructor(read: (rect: Rect) => Promise<unknown>, changed: (counts: readonly CheerCount[]) => void) {
    this.#known = new CheerCounts(changed);
    this.#poll = new CheerPoll(read);
  }

  at(x: number, y: number): number {
    return this.#known.at(x, y);
  }

  follow({ view, isWanted, mustPoll }: Following): void {
    const begins = isWanted && !this.#isWanted;
    this.#isWanted = isWanted;
    this.#poll.follow(isWanted && mustPoll ? view : undefined);
    this.#kept = this.#poll.rect ?? (view && wholeBlocks(view));

    // A program may add its listener right after it begins to follow.
    if (begins) queueMicrotask(() => this.pushed(this.#unreported.drain()));
  }

  learn(counts: readonly CheerCount[]): void {
    this.#known.learn(counts, this.#kept);
  }

  pushed(counts: readonly CheerCount[]): void {
    (this.#isWanted ? this.#known : this.#unreported).learn(counts, this.#kept);
  }

  forget(): void {
    this.#unreported.forget();
    this.#known.forget();
  }
}

/** The blocks that a rectangle touches, in fields. */
function wholeBlocks({ x, y, w, h }: Rect): Rect {
  const [left, top] = [x - (x % BLOCK), y - (y % BLOCK)];
  const roundedUp = (fields: number) => Math.ceil(fields / BLOCK) * BLOCK;
  return { x: left, y: top, w: roundedUp(x + w - left), h: roundedUp(y + h - top) };
}

/** The middle of a rectangle, in about the same shape, with at most `MAX_CHEER_FIELDS` fields. */
function middleOf({ x, y, w, h }: Rect): Rect {
  const share = Math.min(1, Math.sqrt(MAX_CHEER_FIELDS / (w * h)));
  const [width, height] = [Math.floor(w * share), Math.floor(h * share)];
  return { x: x + ((w - width) >> 1), y: y + ((h - height) >> 1), w: width, h: height };
}
