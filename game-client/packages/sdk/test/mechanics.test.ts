/** The optional mechanics of a rule book, as far as a client foresees them. */

import { describe, expect, it, vi } from "vitest";
import { Room } from "../src/camps.ts";
import { Game } from "../src/game.ts";
import { offsetOf } from "../src/grid.ts";
import { Api } from "../src/http.ts";
import { predict } from "../src/predict.ts";
import { harvestOf, helpPays, missingBuilding, ripensIn, siteOf, yieldOf } from "../src/rules.ts";
import { opener, owned, pacedRules, rules as plain, fullRules as rules } from "./fakes.ts";

const [CAMP, SPRING] = [0, 1];
const [MOSS, OAK] = [0, 1];

describe("a building's effects around it", () => {
  const spring = owned("sid", { structures: [SPRING] });
  const around = (x: number, y: number, ...springs: readonly number[]) =>
    siteOf(new Map(springs.map((at) => [at, spring])), offsetOf(x, y), "snow", rules).around;

  it("reach as far as its radius, also diagonally, but not its own field", () => {
    const at = offsetOf(10, 10);
    expect([around(12, 8, at), around(13, 10, at), around(10, 10, at)]).toEqual([[SPRING], [], []]);
  });

  it("count once for each kind", () => {
    expect(around(10, 10, offsetOf(9, 10), offsetOf(11, 10))).toEqual([SPRING]);
  });

  it("do not wrap around the edge of the chunk", () => {
    expect(around(0, 11, offsetOf(63, 10))).toEqual([]);
  });

  it("add to those on the field, and are left out without a site", () => {
    const site = { terrain: "snow", around: [SPRING] };
    expect([ripensIn(spring, MOSS, rules, site), ripensIn(spring, MOSS, rules)]).toEqual([65_000, 75_000]);
  });
});

it("a character thrives on its terrain or with its crop, and no more with both", () => {
  const owl = owned("sid", { character: 2 });
  const on = (terrain: string, crop: number) => yieldOf(owl, crop, rules, { terrain, around: [] });
  expect([on("snow", MOSS), on("pine", MOSS), on("snow", OAK), on("pine", OAK)]).toEqual([27, 37, 150, 150]);
  expect(harvestOf({ ...owl, crop: { kind: OAK, plantedMs: 0, ripeMs: 1 } }, rules)).toBe(150);
});

describe("a prediction", () => {
  const growing = owned("sid", { crop: { kind: MOSS, plantedMs: 0, ripeMs: 100_000 } });

  it("tells a neighbour's tending from the owner's", () => {
    const ripe = (player: string) => predict(growing, { do: "tend" }, player, rules, 50_000).crop?.ripeMs;
    expect([ripe("sid"), ripe("scrat")]).toEqual([85_000, 90_000]);
    expect(helpPays(growing, rules)).toBe(3);
  });

  it("gives a camp's field to its founder, with the first character that is not retired", () => {
    const founded = predict(undefined, { do: "build", building: "camp" }, "scrat", rules, 0);
    expect(founded).toEqual(owned("scrat", { version: 0, structures: [CAMP] }));
  });
});

describe("the room in a chunk", () => {
  const camp = (owner: string, x: number) => [offsetOf(x, 10), owned(owner, { structures: [CAMP] })] as const;
  const room = (...fields: readonly ReturnType<typeof camp>[]) => new Room(new Map(fields), "scrat", rules);

  it("is none without a camp", () => {
    expect([room().toClaim(0), room().toBuy(), room().toFound(0)]).toEqual(["no_camp", "no_camp", undefined]);
  });

  it("leaves out what another player's camp reserves", () => {
    const both = room(camp("sid", 10), camp("scrat", 20));
    expect([13, 14].map((x) => both.toClaim(offsetOf(x, 7)))).toEqual(["reserved", undefined]);
    expect([both.reservedFor(offsetOf(13, 7)), both.toFound(0)]).toEqual(["sid", "already_built"]);
  });

  it("has no place for a camp whose reserve would overlap, or that would be one too many", () => {
    expect([16, 17].map((x) => room(camp("sid", 10)).toFound(offsetOf(x, 10)))).toEqual(["reserved", undefined]);
    expect(room(camp("sid", 10), camp("manny", 20)).toFound(offsetOf(50, 50))).toBe("reserved");
  });

  it("shrinks with claims that have no answer yet, in their own chunk only", () => {
    vi.stubGlobal("fetch", () => Promise.reject(new Error("no network")));
    const { open, sockets } = opener();
    const game = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open });
    game.start("secret");
    sockets[0]?.welcomes({ rules: plain });
    for (const x of [60, 61, 62, 63, 64]) void game.give(x, 0, { do: "claim" });
    expect([game.room(0, 0)?.toClaim(0), game.room(64, 0)?.left]).toEqual(["too_many_in_chunk", 3]);
    game.close();
    vi.unstubAllGlobals();
  });
});

it("progress is read and changed with the player's token, and a name is escaped in the path", async () => {
  const asked: string[] = [];
  const api = new Api("http://one", async (url, request) => {
    asked.push(`${request?.method ?? "GET"} ${url} ${new Headers(request?.headers).get("authorization")}`);
    return Response.json({ outcome: "ok", progress: { level: asked.length } });
  });
  const all = [
    await api.progress("t"),
    await api.deliver("t", 7),
    await api.block("t", "a/b"),
    await api.unblock("t", "sid"),
  ];
  expect(all.map(({ level }) => level)).toEqual([1, 2, 3, 4]);
  expect(asked).toEqual([
    "GET http://one/v1/progress Bearer t",
    "POST http://one/v1/orders/7/deliver Bearer t",
    "POST http://one/v1/players/~612f6200000000000000000000000000/block Bearer t",
    "POST http://one/v1/players/sid/unblock Bearer t",
  ]);
});

describe("a crop that needs a building", () => {
  const moss = { do: "plant", crop: "moss" } as const;
  const springOf = (owner: string) => new Map([[9, owned(owner, { structures: [SPRING] })]]);

  it("lacks it unless the planter owns one in the chunk", () => {
    const missing = (owner: string, crop = "moss") => missingBuilding(springOf(owner), "scrat", crop, pacedRules)?.name;
    expect([missing("scrat"), missing("sid"), missing("sid", "oak")]).toEqual([undefined, "spring", undefined]);
  });

  it("is predicted only with that building, in the chunk or on the field itself", () => {
    const sown = (field = owned("scrat"), chunk = springOf("sid")) =>
      predict(field, moss, "scrat", pacedRules, 0, undefined, chunk).crop?.kind;
    expect(sown()).toBeUndefined();
    expect(sown(owned("scrat"), springOf("scrat"))).toBe(MOSS);
    expect(sown(owned("scrat", { structures: [SPRING] }))).toBe(MOSS);
  });

  it("is shown by a game only once its chunk has the building", () => {
    const { open, sockets } = opener();
    const game = new Game({ gateways: ["http://one"], client: "c", open });
    game.start("token");
    sockets[0]?.welcomes({ rules: pacedRules });
    const learn = (x: number, structures: number[]) =>
      game.land.learn(x, 0, owned("scrat", { structures }), { shard: 1, slot: 9n });
    game.look(0, { x: 0, y: 0, w: 8, h: 8 });
    sockets[0]?.says([[0, 0, 0, true, [1, "n1", 1, "session", 0], [], []]]);
    learn(0, []);

    void game.give(0, 0, moss);
    expect(game.shown(0, 0)).toMatchObject({ pending: true, state: { crop: null } });
    learn(1, [SPRING]);
    void game.give(0, 0, moss);
    expect(game.shown(0, 0).state?.crop?.kind).toBe(MOSS);
    game.close();
  });
});
