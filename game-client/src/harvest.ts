/** *Harvest all*: brings in what is ripe in all of the player's chunks, and offers to sow the same again. */

import { type Game, type messages, missingBuilding } from "@icefarm/sdk";
import type { Giving, Job } from "./commands.ts";
import type { Estate } from "./estate.ts";
import type { Holdings } from "./holdings.ts";
import type { At } from "./map/marks.ts";
import { grouped, named, text } from "./text/index.ts";
import type { Notices } from "./ui/notices.ts";
import type { Result } from "./unknown-outcomes.ts";

/** What sows the same crops again on the fields that were harvested, and what a missing building forbids. A retired crop is left out. */
export function sowingAgain(
  harvests: readonly Result[],
  { crops }: messages.Rules,
  lockOf: (at: At, crop: string) => messages.Entry | undefined,
): { readonly jobs: Job[]; readonly locked: string[] } {
  const [jobs, locked]: [Job[], string[]] = [[], []];
  for (const [kind, { name, retired }] of crops.entries()) {
    const same = harvests.filter(({ done, before }) => done && !retired && before?.crop?.kind === kind);
    const locks = same.map((at) => lockOf(at, name));
    const places = same.filter((_, nth) => !locks[nth]).map(({ x, y }) => ({ x, y }));
    if (places.length > 0) jobs.push({ places, deed: { do: "plant", crop: name } });

    const lock = locks.find(Boolean);
    if (lock)
      locked.push(
        text.notSown(grouped(same.length - places.length), named(name), text.needsBuilding(named(lock.name))),
      );
  }
  return { jobs, locked };
}

/** What a harvest needs from the page. */
export interface Farm {
  readonly game: Game;
  readonly estate: Estate;
  readonly holdings: Holdings;
  readonly giving: Giving;
  readonly notices: Notices;
  say(words: string, bad: boolean): void;
}

/** See the module. */
export class Harvest {
  readonly #farm: Farm;
  #isBusy = false;

  constructor(farm: Farm) {
    this.#farm = farm;
    // Whoever sows by hand has answered the question.
    farm.game.on("settled", ({ deed, done }) => {
      if (done && deed.do === "plant") farm.notices.close("sow");
    });
  }

  /** Whether a harvest is under way. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  async all(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      await this.#all();
    } finally {
      this.#isBusy = false;
    }
  }

  async #all(): Promise<void> {
    const { game, estate, holdings, giving, notices, say } = this.#farm;
    notices.close("away");
    const unseen = estate.chunks.filter(({ x, y }) => game.shown(x, y).seen !== "now");
    if ((await holdings.read(unseen)).length < unseen.length) say(text.landUnread, true);
    const places = holdings.ripe.map(({ x, y }) => ({ x, y }));
    if (places.length === 0) return say(text.nothingRipe, false);
    const harvests = await giving.each([{ places, deed: { do: "harvest" } }]);
    const { rules, player = "" } = game;
    if (!rules) return;

    const lockOf = (at: At, crop: string) => missingBuilding(holdings.of(at)?.fields ?? new Map(), player, crop, rules);
    const { jobs, locked } = sowingAgain(harvests, rules, lockOf);
    const count = jobs.reduce((sum, { places }) => sum + places.length, 0);
    if (count === 0) return locked.length > 0 ? say(locked.join(" "), true) : undefined;
    const sow = { label: text.sowAgainYes, does: () => void giving.each(jobs) };
    notices.show("sow", { title: text.sowAgain(grouped(count)), lines: locked, action: sow, closes: text.later });
  }
}
