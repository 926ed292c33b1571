/** What has happened to a player's land: from events, or else from comparing the land with what the browser remembers of it. */

import { type messages, offsetOf } from "@icefarm/sdk";
import { mayBeBoosted } from "./care.ts";
import { type Holding, ownIn } from "./holdings.ts";
import { grouped, listed, playerNamed, text } from "./text/index.ts";

/** The most names in a sentence. */
const NAMED = 3;

/** One of the player's fields: its offset, its price, and the times of its crop. */
type FieldMemory = readonly [offset: number, price: number | null, plantedMs: number, ripeMs: number];

/** What the browser remembers of a chunk. */
export interface ChunkMemory {
  readonly x: number;
  readonly y: number;
  readonly own: readonly FieldMemory[];
  readonly neighbours: readonly string[];
  /** The cheers for the player's fields. */
  readonly cheers: number;
}

/** What the browser remembers of the player's last visit. */
export interface Memory {
  /** By the cluster's clock. */
  readonly atMs: number;
  readonly chunks: readonly ChunkMemory[];
}

/** What has happened. Each list has an entry for each field. */
export interface Changes {
  readonly sold: readonly { readonly to: string; readonly price: number }[];
  /** Who has cheered, or helped; `null` if that is not known. */
  readonly cheered: readonly (string | null)[];
  readonly helped: readonly (string | null)[];
  /** What the player was paid for helping others. */
  readonly rewarded: number;
  /** What other players have paid the player, with an entry for each payment. */
  readonly paid: readonly { readonly by: string; readonly acorns: number }[];
  readonly lapsed: number;
  /** Fields that are gone for any other reason, such as a trade. */
  readonly lost: number;
}

/** The other players who own land in a chunk. */
export function neighboursIn({ fields }: Holding, player: string | undefined): string[] {
  const owners = new Set([...fields.values()].map(({ owner }) => owner));
  return [...owners].filter((owner): owner is string => owner !== null && owner !== player);
}

/** What to remember of a chunk. `cheers` gives the latest count of a field. */
export function memoryOf(holding: Holding, player: string, cheers: (x: number, y: number) => number): ChunkMemory {
  const own = ownIn(holding, player);
  const read = (x: number, y: number) => holding.read.find((field) => field.x === x && field.y === y)?.cheers ?? 0;
  return {
    ...holding.corner,
    own: own.map(({ x, y, state: { price, crop } }) => [
      offsetOf(x, y),
      price === null ? null : Number(price),
      crop?.plantedMs ?? 0,
      crop?.ripeMs ?? 0,
    ]),
    neighbours: neighboursIn(holding, player),
    cheers: own.reduce((sum, { x, y }) => sum + Math.max(read(x, y), cheers(x, y)), 0),
  };
}

/** What the events of a player's inbox tell. */
export function changesIn(events: readonly messages.WorldEvent[]): Changes {
  const of = (type: string) => events.filter((event) => event.type === type);
  return {
    sold: of("bought").map(({ player, acorns = 0 }) => ({ to: player ?? text.somebody, price: acorns })),
    cheered: of("cheered").map(({ player }) => player),
    helped: of("helped").map(({ player }) => player),
    rewarded: of("rewarded").reduce((sum, { acorns = 0 }) => sum + acorns, 0),
    paid: of("paid").map(({ player, acorns = 0 }) => ({ by: player ?? text.somebody, acorns })),
    lapsed: of("lapsed").length,
    lost: 0,
  };
}

/** What the land itself tells, after the player was away for `awayMs`. */
export function changesBetween(
  chunks: readonly (readonly [then: ChunkMemory, now: Holding])[],
  player: string,
  rules: messages.Rules,
  awayMs: number,
): Changes {
  // The time without a command began before the player left, so the comparison cannot be strict.
  const mayLapse = awayMs > ((rules.lapses_after_h ?? Number.POSITIVE_INFINITY) * 3_600_000) / 2;
  const sold: { to: string; price: number }[] = [];
  let [cheers, helped, lapsed, lost] = [0, 0, 0, 0];
  for (const [then, now] of chunks) {
    // Land lapses by whole chunks.
    const hasLapsed = mayLapse && ownIn(now, player).length === 0;
    const mayBeHelped = rules.helping !== undefined && !mayBeBoosted(rules) && neighboursIn(now, player).length > 0;
    for (const [offset, price, plantedMs, ripeMs] of then.own) {
      const { owner = null, crop } = now.fields.get(offset) ?? {};
      if (owner === player) helped += mayBeHelped && crop?.plantedMs === plantedMs && crop.ripeMs < ripeMs ? 1 : 0;
      else if (owner !== null && price !== null) sold.push({ to: owner, price });
      else if (hasLapsed) lapsed += 1;
      else lost += 1;
    }
    cheers += Math.max(0, memoryOf(now, player, () => 0).cheers - then.cheers);
  }
  return {
    sold,
    cheered: Array(cheers).fill(null),
    helped: Array(helped).fill(null),
    rewarded: 0,
    paid: [],
    lapsed,
    lost,
  };
}

/** The events' account of what has happened, and of the rest that the land shows as gone. */
export function merged(told: Changes, seen: Changes): Changes {
  const gone = ({ sold, lapsed, lost }: Changes) => sold.length + lapsed + lost;
  // The feed lags, and may have gaps. Where the land shows more, it is right.
  const sold = seen.sold.length > told.sold.length ? seen.sold : told.sold;
  const more = (of: "cheered" | "helped") => (told[of].length > 0 ? told[of] : seen[of]);
  const lapsed = told.lapsed || seen.lapsed;
  const lost = Math.max(0, gone(seen) - sold.length - lapsed);
  return { ...told, sold, cheered: more("cheered"), helped: more("helped"), lapsed, lost };
}

/** Some names, and how many more there are. */
export function who(names: readonly (string | null)[]): string {
  const all = [...new Set(names)].filter((name) => name !== null).map(playerNamed);
  const some = all.length > NAMED + 1 ? [...all.slice(0, NAMED), text.others(grouped(all.length - NAMED))] : all;
  return listed(some);
}

/** The changes in sentences, the bad news first. */
export function sentences({ sold, cheered, helped, rewarded, paid, lapsed, lost }: Changes): string[] {
  const { news } = text;
  const proceeds = sold.reduce((sum, { price }) => sum + price, 0);
  const received = paid.reduce((sum, { acorns }) => sum + acorns, 0);
  return [
    lapsed > 0 && news.lapsed(grouped(lapsed)),
    lost > 0 && news.lost(grouped(lost)),
    sold.length > 0 && news.sold(who(sold.map(({ to }) => to)), grouped(sold.length), grouped(proceeds)),
    paid.length > 0 && news.paid(who(paid.map(({ by }) => by)), grouped(received)),
    helped.length > 0 && news.helped(who(helped) || text.neighbours, grouped(helped.length)),
    rewarded > 0 && news.rewarded(grouped(rewarded)),
    cheered.length > 0 && (who(cheered) ? news.cheered(who(cheered)) : news.cheers(grouped(cheered.length))),
  ].filter((sentence) => sentence !== false);
}
