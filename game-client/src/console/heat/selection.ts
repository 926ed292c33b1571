/** What a selected cell or spot stands for: its shards, chunks, players and keys. */

import type { messages } from "@icefarm/sdk";
import { grouped } from "../../text/index.ts";
import { type Cell, minuteAt, writesIn } from "./hour.ts";
import { rate } from "./scale.ts";
import type { Spot } from "./spots.ts";
import type { Subjects } from "./tables.ts";
import { clock } from "./timeline.ts";

/** The contents of the card below the pictures. */
export interface Selection extends Subjects {
  readonly title: string;
  /** The shards of a cell. A chunk names its own. */
  readonly shards: readonly number[];
}

/** What was written in a cell, and the shards that have its buckets now. */
export function ofCell(heat: messages.Heat, cell: Cell, shards: readonly messages.Shard[]): Selection {
  const first = cell.range * heat.buckets_per_range;
  const last = first + heat.buckets_per_range - 1;
  const isInside = ({ bucket }: { readonly bucket: number }) => bucket >= first && bucket <= last;
  const minute = minuteAt(heat, cell.timeMs);
  const where = `Buckets ${grouped(first)} to ${grouped(last)} at ${clock(cell.timeMs)}`;

  return {
    title: `${where}: ${rate(writesIn(heat, cell))} writes/s`,
    shards: shards.filter(({ buckets }) => buckets[0] <= last && buckets[1] >= first).map(({ shard }) => shard),
    chunks: minute?.chunks.filter(isInside) ?? [],
    players: minute?.players.filter(isInside) ?? [],
    keys: minute?.keys.filter(isInside) ?? [],
  };
}

/** The chunks of a spot, as they were when it was selected. */
export function ofSpot(spot: Spot): Selection {
  const [{ x, y }] = spot;
  return {
    title: spot.length > 1 ? `${spot.length} chunks around ${x}, ${y}` : `Chunk ${x}, ${y}`,
    shards: [],
    chunks: spot,
    players: [],
    keys: [],
  };
}
