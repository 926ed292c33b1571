/** Gives the player's commands, and tells what came of them: at once, while many are under way, and after a time without answers. */

import { type AnyDeed, type Game, harvestOf, helpPays, MAX_EACH } from "@icefarm/sdk";
import type { Holdings } from "./holdings.ts";
import type { At, Marks } from "./map/marks.ts";
import { grouped, text } from "./text/index.ts";
import type { Toasts } from "./ui/toasts.ts";
import { findOut, isUnsure, type Result } from "./unknown-outcomes.ts";
import { outcome, outcomeOfAll } from "./words.ts";

/** What does not fit into one message goes in parts of this size, which the rate limit admits about once a second. */
const PART = 64;
/** Progress is shown after this time, in milliseconds. */
const SLOW_MS = 700;

/** The same command for some fields. */
export interface Job {
  readonly places: readonly At[];
  readonly deed: AnyDeed;
}

/** The messages that carry these jobs. */
export function partsOf(jobs: readonly Job[]): Job[] {
  return jobs.flatMap(({ places, deed }) => {
    const size = places.length > MAX_EACH ? PART : MAX_EACH;
    const part = (_: unknown, nth: number) => ({ places: places.slice(nth * size, (nth + 1) * size), deed });
    return Array.from({ length: Math.ceil(places.length / size) }, part);
  });
}

/** See the module. */
export class Giving {
  readonly #game: Game;
  readonly #holdings: Holdings;
  readonly #marks: Marks;
  readonly #toasts: Toasts;

  constructor(game: Game, holdings: Holdings, marks: Marks, toasts: Toasts) {
    this.#game = game;
    this.#holdings = holdings;
    this.#marks = marks;
    this.#toasts = toasts;
    game.on("settled", (settled) => {
      const at = { x: settled.x, y: settled.y };
      marks.pending(at, game.shown(at.x, at.y).pending);
      if (!isUnsure(settled)) marks.happened(at, settled.done ? "done" : "refused");
    });
  }

  /** Gives a command for one field. */
  async one(at: At, deed: AnyDeed): Promise<void> {
    const noted = this.#note(at, deed);
    const settled = await this.#game.give(at.x, at.y, deed);
    await this.#tell([{ ...noted, ...settled }], ([result]) =>
      result ? outcome(result, this.#game.player, this.#game.rules) : "",
    );
  }

  /** Gives commands for any number of fields, and returns their outcomes once they are certain. */
  async each(jobs: readonly Job[]): Promise<readonly Result[]> {
    const parts = partsOf(jobs);
    const count = parts.reduce((sum, { places }) => sum + places.length, 0);
    const results: Result[] = [];
    const line = this.#toasts.line();
    const toGo = () => {
      const unsent = parts.reduce((sum, { places }) => sum + places.length, 0);
      line.say(text.toGo(grouped(Math.min(count, unsent + this.#game.underWay))));
    };
    const timer = setInterval(toGo, SLOW_MS);
    try {
      for (let part = parts.shift(); part; part = parts.shift()) {
        const { places, deed } = part;
        const noted = places.map((at) => this.#note(at, deed));
        const settled = await this.#game.giveEach(places, deed);
        results.push(...settled.map((one, nth) => ({ ...noted[nth], ...one })));
        // If the cluster is away, every further part would wait just as long in vain.
        if (settled.every(({ done, answer }) => !done && answer.outcome !== "rejected")) break;
      }
    } finally {
      clearInterval(timer);
      line.end();
    }
    return this.#tell(results, (all) => outcomeOfAll(all, this.#game.player, count));
  }

  /** Marks a field as pending, and notes what is needed to do without an answer. */
  #note(at: At, deed: AnyDeed): Pick<Result, "before" | "brings"> {
    const { rules, player } = this.#game;
    const { state, seen } = this.#game.shown(at.x, at.y);
    const before = seen === "now" ? state : (this.#holdings.state(at) ?? state);
    this.#marks.pending(at, true);
    if (!before || !rules) return {};
    if (deed.do === "harvest") return { before, brings: harvestOf(before, rules, this.#holdings.site(at)) };
    return { before, brings: deed.do === "tend" && before.owner !== player ? helpPays(before, rules) : 0 };
  }

  async #tell(results: readonly Result[], words: (all: readonly Result[]) => string): Promise<readonly Result[]> {
    const say = (all: readonly Result[], first = "") =>
      this.#toasts.say(first + words(all), !all.some(({ done }) => done));
    const unsure = results.filter(isUnsure).length;
    if (unsure === 0) {
      say(results);
      return results;
    }
    const line = this.#toasts.line();
    line.say(text.unsure(grouped(unsure)));
    const sure = await findOut(this.#game, results);
    line.end();
    if (!sure) return [];
    await this.#holdings.read(results.filter(isUnsure));
    say(sure, `${text.foundOut} `);
    void this.#game.refreshMe();
    return sure;
  }
}
