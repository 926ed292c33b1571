/** The tables of shards, chunks, players and keys, whose entries lead to their details. */

import type { messages } from "@icefarm/sdk";
import { BLOCK } from "@icefarm/sdk";
import { grouped } from "../../text/index.ts";
import { button, h } from "../../ui/dom.ts";
import { table } from "../table.ts";
import { rate } from "./scale.ts";

/** The number of rows in a table. */
const LISTED = 6;

/** The other parts of the console. */
export interface Links {
  readonly showShard: (shard: number) => void;
  readonly showPlayer: (name: string) => void;
}

/** The subjects with the most writes, each kind the hottest first. */
export type Subjects = Pick<messages.Heat, "chunks" | "players" | "keys">;

/** Makes the tables of one part of the page. */
export class Tables {
  readonly #links: Links;
  readonly #part: string;

  /** The ids of the links start with `part`. They let the focus survive an update. */
  constructor(links: Links, part: string) {
    this.#links = links;
    this.#part = part;
  }

  /** The busiest shards, if any is busy. */
  shards(shards: messages.Heat["shards"]): HTMLElement[] {
    const rows = shards
      .slice(0, LISTED)
      .map(({ shard, writes_per_s, reads_per_s, viewers }) => [
        this.shard(shard),
        rate(writes_per_s),
        rate(reads_per_s),
        grouped(viewers),
      ]);
    return rows.length > 0 ? [table(["Shard", "Writes/s", "Reads/s", "Viewers"], rows)] : [];
  }

  /** A table for each kind of subject that has any. */
  subjects({ chunks, players, keys }: Subjects): HTMLElement[] {
    const chunkRows = chunks.slice(0, LISTED).map(({ x, y, shard, writes_per_s, player }) => {
      const row = `chunk-${x}-${y}`;
      const href = `./#${x + BLOCK / 2},${y + BLOCK / 2},10`;
      const place = h("a", { id: `${this.#part}-${row}`, href, target: "_blank" }, `${x}, ${y}`);
      return [place, rate(writes_per_s), this.shard(shard, row), this.#player(player, row)];
    });
    const playerRows = players.slice(0, LISTED).map(({ player, shard, writes_per_s }) => {
      const row = `player-${player}`;
      return [this.#player(player, row), rate(writes_per_s), this.shard(shard, row)];
    });
    const keyRows = keys.slice(0, LISTED).map(({ key, shard, writes_per_s, player }) => {
      const row = `key-${key}`;
      return [h("code", {}, key), rate(writes_per_s), this.shard(shard, row), this.#player(player, row)];
    });

    return [
      chunkRows.length > 0 && table(["Chunk", "Writes/s", "Shard", "Mostly by"], chunkRows),
      playerRows.length > 0 && table(["Player", "Writes/s", "Shard"], playerRows),
      keyRows.length > 0 && table(["Key", "Writes/s", "Shard", "Mostly by"], keyRows),
    ].filter((made) => made !== false);
  }

  /** A link to a shard's card. */
  shard(shard: number, row = "shard"): HTMLElement {
    const attributes = { id: `${this.#part}-${row}-${shard}`, class: "link" };
    return button(`Show shard ${shard}`, attributes, () => this.#links.showShard(shard), String(shard));
  }

  #player(name: string | null, row: string): HTMLElement | string {
    if (name === null) return "–";
    return button(name, { id: `${this.#part}-${row}-by`, class: "link" }, () => this.#links.showPlayer(name));
  }
}
