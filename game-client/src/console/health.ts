/** The health of shards, as far as the nodes that answer can tell. */

import type { messages } from "@icefarm/sdk";

/** The number of slots that a replica may be behind before it counts as lagging. */
const LAG = 64;

/** From the worst to the best. */
export type Health = "leaderless" | "silent" | "lags" | "well";

/** Nodes do not answer at the same instant, so a replica of a busy shard may also be behind by a second's slots. */
export function healthOf(shard: messages.Shard, slotsPerSecond = 0): Health {
  if (shard.leader === null) return "leaderless";
  if (silentOf(shard).length > 0) return "silent";
  const applied = Object.values(shard.applied);
  return shard.chosen - Math.min(shard.chosen, ...applied) > LAG + slotsPerSecond ? "lags" : "well";
}

/** The members whose node does not answer, or has no replica. */
function silentOf({ voters, standbys, applied }: messages.Shard): string[] {
  return [...voters, ...standbys].filter((node) => !(node in applied));
}

/** What an operator should know about all shards, in a few words; empty if they are healthy. */
export function troubles(shards: readonly messages.Shard[]): string[] {
  const leaderless = shards.filter(({ leader }) => leader === null);
  const lost = leaderless.filter((shard) => {
    const silent = silentOf(shard).filter((node) => shard.voters.includes(node));
    return 2 * silent.length >= shard.voters.length;
  });
  const short = shards.filter((shard) => silentOf(shard).length > 0);
  const told: [number, string][] = [
    [lost.length, "without a quorum"],
    [leaderless.length - lost.length, "without a leader"],
    [short.length, "with fewer replicas than they should have"],
  ];
  return told.filter(([count]) => count > 0).map(([count, what]) => `${count} ${what}`);
}
