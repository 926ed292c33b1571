/** Asks the history who has tended a crop, for the cases that a crop's times leave open. */

import { BLOCK, type Game, type messages, type Rect, steadyNow } from "@icefarm/sdk";
import type { At } from "./map/marks.ts";

/** The most questions that are remembered. */
const KEPT = 4_096;
/** The pause after a failure, because a world may have no history service; in milliseconds. */
const PAUSE_MS = 120_000;

/** The event of an owner's tending, or of a neighbour's. */
export type CareEvent = "tended" | "helped";

/** Gets fields as they were after such an event. */
type Found = (type: CareEvent, fields: readonly messages.Field[]) => void;

export class CareLog {
  readonly #game: Game;
  readonly #found: Found;
  readonly #asked = new Set<string>();
  /** The areas that are still to be read, by type and chunk. */
  readonly #due = new Map<string, { readonly type: CareEvent; readonly area: Rect }>();
  #isReading = false;
  #pausedUntil = 0;

  constructor(game: Game, found: Found) {
    this.#game = game;
    this.#found = found;
  }

  /** Asks once for each time of ripening. One request serves the waiting questions about a chunk. */
  ask(type: CareEvent, { x, y }: At, ripeMs: number): void {
    const question = `${type} ${x} ${y} ${ripeMs}`;
    if (this.#asked.has(question) || steadyNow() < this.#pausedUntil) return;
    if (this.#asked.size >= KEPT) this.#asked.clear();
    this.#asked.add(question);

    // In a whole chunk, the events of other farms could fill the page of results.
    const key = `${type} ${Math.floor(x / BLOCK)} ${Math.floor(y / BLOCK)}`;
    const due = this.#due.get(key);
    this.#due.set(key, { type, area: due ? extended(due.area, { x, y }) : { x, y, w: 1, h: 1 } });
    if (!this.#isReading) queueMicrotask(() => void this.#read());
    this.#isReading = true;
  }

  async #read(): Promise<void> {
    try {
      for (const [key, { type, area }] of this.#due) {
        this.#due.delete(key);
        const { events } = await this.#game.history.area(area, { types: [type], limit: 500, sync: true });
        const fields = events.flatMap(({ state }) => state ?? []);
        this.#found(type, fields);
      }
    } catch {
      this.#due.clear();
      this.#pausedUntil = steadyNow() + PAUSE_MS;
    }
    this.#isReading = false;
  }
}

/** The smallest rectangle that contains `area` and the field. */
function extended(area: Rect, at: At): Rect {
  const x = Math.min(area.x, at.x);
  const y = Math.min(area.y, at.y);
  return { x, y, w: Math.max(area.x + area.w, at.x + 1) - x, h: Math.max(area.y + area.h, at.y + 1) - y };
}
