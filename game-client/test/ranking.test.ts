import { ApiError, type messages } from "@icefarm/sdk";
import { expect, it } from "vitest";
import { says } from "../src/neighbours/dialog-words.ts";
import { readRanking, type Viewer, type Wanted } from "../src/neighbours/ranking.ts";

/** Thirty players, from `p1` to `p30`. `p5` shares the rank of `p4`. */
const WORLD = Array.from({ length: 30 }, (_, nth) => {
  const rank = nth === 4 ? 4 : nth + 1;
  return { rank, player: `p${nth + 1}`, score: 100 - rank };
});
const answer = async (entries: messages.RankingEntry[]) => ({ entries, players: 30 }) as messages.RankingAnswer;
const HISTORY: Viewer["history"] = {
  top: (_, query) => answer(WORLD.slice(0, query?.limit)),
  around: (_, name) => answer(WORLD.filter(({ player }) => player === name)),
  among: (_, names) => answer(WORLD.filter(({ player }) => names.includes(player))),
};

function read(part: Wanted["part"], player: string | undefined, friends: string[] = [], history = HISTORY) {
  return readRanking({ history, player, friends: async () => friends }, { board: "land", period: "all", part });
}

it.each([
  ["p2", "Your rank: 2 of 30"],
  ["p27", "Your rank: 27 of 30"],
  ["newcomer", says.notRanked],
  [undefined, undefined],
])("the top tells %s: %s", async (player, expected) => {
  const { rows, standing } = await read("top", player);
  expect([rows.length, standing]).toEqual([20, expected]);
});

it("friends are numbered among themselves, and equal scores share a rank", async () => {
  expect(await read("friends", "p27", ["p5", "idle", "p4", "p27"])).toMatchObject({
    rows: [
      { rank: 1, worldRank: 4 },
      { rank: 1, worldRank: 4 },
      { rank: 3, worldRank: 27 },
    ],
    standing: "Your rank among friends: 3 of 3",
    note: "Friends without a score here: 1",
  });
});

it("says why the friends or the player are missing", async () => {
  const among = () => Promise.reject(new ApiError({ type: "urn:icefarm:problem:bad-request", title: "", status: 400 }));
  expect((await read("friends", "p1")).standing).toBe(says.noFriends);
  expect((await read("friends", "newcomer", ["idle"])).standing).toBe(says.noFriendRanked);
  expect((await read("friends", "newcomer", ["p1"])).standing).toBe(says.notRanked);
  expect((await read("friends", "p1", ["p2"], { ...HISTORY, among })).standing).toBe(says.noFriendsRanking);
});
