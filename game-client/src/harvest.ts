/** *Harvest all*: brings in what is ripe in all of the player's chunks, and offers to sow the same again. */

import type { Game, messages } from "@icefarm/sdk";
import type { Giving, Job } from "./commands.ts";
import type { Estate } from "./estate.ts";
import type { Holdings } from "./holdings.ts";
import { grouped, text } from "./text/index.ts";
import type { Notices } from "./ui/notices.ts";
import type { Result } from "./unknown-outcomes.ts";

/** What sows the same crops again on the fields that were harvested. A retired crop is left out. */
export function sowingAgain(harvests: readonly Result[], { crops }: messages.Rules): Job[] {
  return crops.flatMap(({ name, retired }, kind) => {
    const places = harvests.filter(({ done, before }) => done && before?.crop?.kind === kind);
    const deed = { do: "plant", crop: name } as const;
    return retired || places.length === 0 ? [] : [{ places: places.map(({ x, y }) => ({ x, y })), deed }];
  });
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
    const jobs = game.rules ? sowingAgain(harvests, game.rules) : [];
    const count = jobs.reduce((sum, { places }) => sum + places.length, 0);
    if (count === 0) return;
    const sow = { label: text.sowAgainYes, does: () => void giving.each(jobs) };
    notices.show("sow", { title: text.sowAgain(grouped(count)), action: sow, closes: text.later });
  }
}
