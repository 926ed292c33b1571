/** Reads a ranking for the directory: its top, the part around the player, or the player's friends. */

import { type AnyRankingQuery, ApiError, type History, type messages } from "@icefarm/sdk";
import { grouped } from "../text/index.ts";
import { says } from "./dialog-words.ts";

/** The number of rows at the top, and around the player. */
const TOP = 20;
const AROUND = 7;

export interface Wanted {
  readonly board: string;
  readonly period: AnyRankingQuery["period"];
  readonly part: keyof typeof says.parts;
}

export interface Viewer {
  readonly history: Pick<History, "top" | "around" | "among">;
  readonly player: string | undefined;
  friends(): Promise<readonly string[]>;
}

export interface Row extends messages.RankingEntry {
  /** The rank in the whole ranking, if `rank` counts only friends. */
  readonly worldRank?: number;
}

export interface Ranking {
  readonly rows: readonly Row[];
  /** The player's own rank, or why there is none. It comes before the rows, so that nobody has to scroll for it. */
  readonly standing?: string | undefined;
  /** What follows the rows. */
  readonly note?: string | undefined;
}

export async function readRanking(viewer: Viewer, wanted: Wanted): Promise<Ranking> {
  const { history, player } = viewer;
  const { board, period, part } = wanted;
  if (part === "friends" && player !== undefined) return amongFriends(viewer, player, wanted);

  const isAround = part === "me" && player !== undefined;
  const around = (name: string) => history.around(board, name, { period, limit: AROUND });
  const { entries, players } = await (isAround ? around(player) : history.top(board, { period, limit: TOP }));
  if (players === 0) return { rows: [], standing: period === "last_day" ? says.nobodyYesterday : says.nobodyRanked };

  const note = says.ranked(grouped(players));
  if (player === undefined) return { rows: entries, note };

  const isOwn = (entry: Row) => entry.player === player;
  let own = entries.find(isOwn);
  if (!own && !isAround && players > entries.length) own = (await around(player)).entries.find(isOwn);
  if (!own) return { rows: entries, standing: says.notRanked, note };
  return { rows: entries, standing: says.ownRank(grouped(own.rank), grouped(players)) };
}

async function amongFriends(viewer: Viewer, player: string, { board, period }: Wanted): Promise<Ranking> {
  const friends = (await viewer.friends()).filter((name) => name !== player);
  if (friends.length === 0) return { rows: [], standing: says.noFriends };

  let entries: readonly messages.RankingEntry[];
  try {
    ({ entries } = await viewer.history.among(board, [player, ...friends], { period }));
  } catch (error) {
    // An older gateway does not know `among`.
    if (error instanceof ApiError && error.problem.status === 400) return { rows: [], standing: says.noFriendsRanking };
    throw error;
  }
  if (entries.length === 0) return { rows: [], standing: says.noFriendRanked };

  // Equal scores share a rank, as in the whole ranking.
  const rows = entries.map((entry) => ({
    ...entry,
    rank: entries.findIndex(({ score }) => score === entry.score) + 1,
    worldRank: entry.rank,
  }));
  const own = rows.find((row) => row.player === player);
  const unranked = friends.length - rows.length + (own ? 1 : 0);
  return {
    rows,
    standing: own ? says.rankAmongFriends(grouped(own.rank), grouped(rows.length)) : says.notRanked,
    note: unranked > 0 ? says.friendsUnranked(grouped(unranked)) : undefined,
  };
}
