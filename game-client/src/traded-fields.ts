/** Knows what is on the fields of offers, which may lie anywhere. */

import { type Game, harvestOf } from "@icefarm/sdk";
import { type Holdings, keyOf } from "./holdings.ts";
import type { At } from "./map/marks.ts";
import { groundNamed, grouped, named, text } from "./text/index.ts";

/** One read for an offer is enough: the server ends an offer whose fields have lost anything since it was made. */
export class TradedFields {
  readonly #game: Game;
  readonly #holdings: Holdings;
  /** The chunks that were read or are being read, by offer. */
  #asked = new Map<string, Set<number>>();

  constructor(game: Game, holdings: Holdings) {
    this.#game = game;
    this.#holdings = holdings;
  }

  /** Reads the chunks of these offers that are out of view. One that does not answer is tried again by the next call. */
  async read(offers: ReadonlyMap<string, readonly At[]>): Promise<void> {
    this.#asked = new Map([...offers.keys()].map((name) => [name, this.#asked.get(name) ?? new Set()]));

    const due = [...this.#asked].flatMap(([name, asked]) =>
      (offers.get(name) ?? [])
        .filter((at) => !this.#isInView(at) && !asked.has(keyOf(at)))
        .map((at) => ({ ...at, asked })),
    );
    if (due.length === 0) return;
    for (const at of due) at.asked.add(keyOf(at));

    const found = new Set((await this.#holdings.read(due)).map(({ corner }) => keyOf(corner)));
    for (const at of due) if (!found.has(keyOf(at))) at.asked.delete(keyOf(at));
  }

  /** A field's ground, character, crop and buildings, in words. */
  about(at: At): string {
    const [game, holdings] = [this.#game, this.#holdings];
    const ground = groundNamed(game.terrain?.at(at.x, at.y) ?? -1);
    const isRead = !this.#isInView(at) && holdings.of(at) !== undefined;
    const { state: viewed, seen } = game.shown(at.x, at.y);
    const state = isRead ? holdings.state(at) : viewed;
    const { rules } = game;
    if (!rules || !state?.owner) return `${ground}, ${isRead || seen !== "never" ? text.free : text.notKnown}`;

    const crop = rules.crops[state.crop?.kind ?? -1];
    const brings = harvestOf(state, rules, isRead ? holdings.site(at) : game.site(at.x, at.y));
    const resident = rules.characters[state.character ?? -1];
    return [
      ground,
      ...(resident ? [named(resident.name)] : []),
      ...(crop ? [`${named(crop.name)} ${text.worth(grouped(brings))}`] : []),
      ...state.structures.flatMap((nth) => rules.buildings[nth] ?? []).map(({ name }) => named(name)),
    ].join(", ");
  }

  #isInView({ x, y }: At): boolean {
    return this.#game.shown(x, y).seen === "now";
  }
}
