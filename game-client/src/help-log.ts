/** Asks the history which crops a neighbour has tended, for the cases that a crop's times leave open. */

import { BLOCK, type Game, type messages } from "@icefarm/sdk";
import type { At } from "./map/marks.ts";

/** The most questions that are remembered. */
const KEPT = 4_096;
/** The pause after a failure, because a world may have no history service; in milliseconds. */
const PAUSE_MS = 120_000;

export class HelpLog {
  readonly #game: Game;
  readonly #found: (helped: readonly messages.Field[]) => void;
  readonly #asked = new Set<string>();
  /** The corners of the chunks that are still to be read. */
  readonly #due = new Map<string, At>();
  #isReading = false;
  #pausedUntil = 0;

  /** `found` gets fields as they were after a neighbour's help. */
  constructor(game: Game, found: (helped: readonly messages.Field[]) => void) {
    this.#game = game;
    this.#found = found;
  }

  /** Asks once for each time of ripening. One request serves all crops of a chunk. */
  ask({ x, y }: At, ripeMs: number): void {
    const question = `${x} ${y} ${ripeMs}`;
    if (this.#asked.has(question) || performance.now() < this.#pausedUntil) return;
    if (this.#asked.size >= KEPT) this.#asked.clear();
    this.#asked.add(question);

    const corner = { x: x - (x % BLOCK), y: y - (y % BLOCK) };
    this.#due.set(`${corner.x} ${corner.y}`, corner);
    if (!this.#isReading) queueMicrotask(() => void this.#read());
    this.#isReading = true;
  }

  async #read(): Promise<void> {
    const query = { types: ["helped"], limit: 500, sync: true };
    try {
      for (const [key, corner] of this.#due) {
        this.#due.delete(key);
        const { events } = await this.#game.history.area({ ...corner, w: BLOCK, h: BLOCK }, query);
        this.#found(events.flatMap(({ state }) => state ?? []));
      }
    } catch {
      this.#due.clear();
      this.#pausedUntil = performance.now() + PAUSE_MS;
    }
    this.#isReading = false;
  }
}
