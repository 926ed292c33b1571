import { ApiError, type FieldState, type Game, type messages } from "@icefarm/sdk";
import { describe, expect, it } from "vitest";
import { owned, fullRules as rules } from "../packages/sdk/test/fakes.ts";
import { changesBetween, changesIn, memoryOf, merged, sentences, who } from "../src/changes.ts";
import { concerns, News } from "../src/news.ts";

const HOUR_MS = 3_600_000;
const chunk = (fields: readonly FieldState[]) => ({
  corner: { x: 0, y: 0 },
  fields: new Map(fields.entries()),
  read: [],
});
const between = (then: readonly FieldState[], now: readonly FieldState[], awayMs = HOUR_MS) =>
  changesBetween([[memoryOf(chunk(then), "scrat", () => 0), chunk(now)]], "scrat", rules, awayMs);
const event = (type: string, player: string, more = {}) => ({ type, player, ...more }) as messages.WorldEvent;
const growing = (plantedMs: number, ripeMs: number) => owned("scrat", { crop: { kind: 0, plantedMs, ripeMs } });

describe("the land itself", () => {
  it("tells a sale from another loss", () => {
    const changes = between([owned("scrat", { price: 0n }), owned("scrat")], [owned("sid"), owned("sid")]);
    expect(sentences(changes)).toEqual(["1 field is no longer yours.", "sid bought 1 field for 0 acorns."]);
  });

  it("tells help from a new sowing, and knows of none without neighbours", () => {
    const [then, now] = [
      [growing(0, 100), growing(0, 100)],
      [growing(0, 80), growing(10, 80)],
    ];
    expect(sentences(between(then, [...now, owned("sid")]))).toEqual(["Neighbours tended 1 of your crops."]);
    expect(sentences(between(then, now))).toEqual([]);
  });

  it("tells of a lapse only after a long absence", () => {
    const gone = (awayMs: number) => between([owned("scrat")], [], awayMs);
    expect([gone(HOUR_MS), gone(48 * HOUR_MS)]).toMatchObject([
      { lapsed: 0, lost: 1 },
      { lapsed: 1, lost: 0 },
    ]);
  });
});

it("what events and land both tell is told once, and what only the land tells is added", () => {
  const offered = owned("scrat", { price: 30n });
  const told = changesIn([
    event("bought", "sid", { acorns: 30 }),
    event("cheered", "sid"),
    event("rewarded", "scrat", { acorns: 3 }),
  ]);
  expect(sentences(merged(told, between([offered], [owned("sid")])))).toEqual([
    "sid bought 1 field for 30 acorns.",
    "Helping your neighbours has earned you 3 acorns.",
    "sid cheered your farm.",
  ]);
  const more = merged(told, between([offered, offered], [owned("sid"), owned("manny")]));
  expect(sentences(more)[0]).toBe("sid and manny bought 2 fields for 60 acorns.");
});

it("payments to the player are added up, and the player's own are left out", () => {
  const events = [
    event("paid", "sid", { other: "scrat", acorns: 5 }),
    event("paid", "manny", { other: "scrat", acorns: 2 }),
    event("paid", "scrat", { other: "sid", acorns: 9 }),
  ];
  const told = changesIn(events.filter((one) => concerns(one, "scrat")));
  expect(sentences(merged(told, between([], [])))).toEqual(["sid and manny paid you 7 acorns."]);
});

it("news go on without payments if the gateway does not know them", async () => {
  const asked: boolean[] = [];
  const game = {
    player: "scrat",
    on: (_: string, welcomed: () => void) => queueMicrotask(welcomed),
    async *news({ types }: { types: string[] }) {
      asked.push(types.includes("paid"));
      if (types.includes("paid"))
        throw new ApiError({ type: "urn:icefarm:problem:bad-request", title: "", status: 400 });
      yield { events: [] };
    },
  };
  const news = new News(game as unknown as Game);
  await Promise.resolve();
  expect([await news.hasHistory(), asked]).toEqual([true, [true, false]]);
});

it("a player's own deeds are no news", () => {
  const events = [
    event("bought", "sid", { other: "scrat" }),
    event("rewarded", "scrat", { other: "sid" }),
    event("bought", "scrat", { other: "sid" }),
    event("cheered", "scrat", { other: "scrat" }),
    event("rewarded", "sid", { other: "scrat" }),
  ];
  expect(events.filter((one) => concerns(one, "scrat"))).toEqual(events.slice(0, 2));
});

it("many names are cut short, but never by just one", () => {
  expect([who([..."aabcd"]), who([..."abcde"]), who([null])]).toEqual(["a, b, c and d", "a, b, c and 2 others", ""]);
});

it("a deleted player is named in words, not by the placeholder", () => {
  expect(who(["sid", "~deleted", "~deleted"])).toBe("sid and (deleted)");
});
