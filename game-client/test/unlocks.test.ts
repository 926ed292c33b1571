import type { Progress, Site, TerrainMap } from "@icefarm/sdk";
import { expect, it } from "vitest";
import { fullRules, owned, pacedRules } from "../packages/sdk/test/fakes.ts";
import { tagOf } from "../src/hints.ts";
import { orderNeeds } from "../src/order-needs.ts";
import { planting } from "../src/several-actions.ts";
import { nextUnlock } from "../src/unlocks.ts";

const order = (crop: string, terrain: string) => ({
  id: 1,
  crop,
  terrain,
  count: 2,
  done: 0,
  pays: 5,
  delivered: false,
});
const progress = (level: number) =>
  ({ level, camps: 1, next_camp_costs: 2_000, orders: [order("oak", "snow")] }) as Progress;

it("the next unlock may be some levels away, and there is none after the last", () => {
  expect(nextUnlock(pacedRules, 1)).toMatchObject({
    level: 3,
    buildings: [{ name: "spring" }],
    crops: [{ name: "moss" }],
  });
  expect(nextUnlock(pacedRules, 3)).toBeUndefined();
});

it("the tutorial points to the fastest crop that needs no building, and not to a slow daily order", () => {
  const tags = (book: typeof fullRules, isLearning: boolean) => {
    const rules = { ...book, crops: book.crops.map((crop) => ({ ...crop, grows_on: ["snow"] })) };
    return rules.crops.map((crop) => tagOf(crop, "snow", { rules, progress: progress(1), isLearning }));
  };
  expect(tags(fullRules, true)).toEqual(["start with this", "", ""]);
  expect(tags(pacedRules, true)).toEqual(["", "start with this", ""]);
  expect(tags(fullRules, false)).toEqual(["", "for an order", ""]);
});

it.each([
  ["snow", [], 1, ["Needs a building: spring, from level 3"]],
  ["snow", [], 3, ["Needs a building: spring"]],
  ["snow", [1], 3, []],
  ["pine", [1], 3, ["Needs a building: spring", "Needs a new camp: 2,000 acorns"]],
])("an order on %s, for a farm on snow with the buildings %j at level %i", (terrain, structures, level, needs) => {
  const game = { rules: pacedRules, player: "scrat", terrain: { at: () => 1 } as unknown as TerrainMap };
  const chunks = [{ corner: { x: 0, y: 0 }, fields: new Map([[0, owned("scrat", { structures })]]), read: [] }];
  expect(orderNeeds(order("moss", terrain), game, { chunks }, progress(level))).toEqual(needs);
});

it("a chunk whose building is still being paid for is not offered a second one", () => {
  const means = {
    rules: pacedRules,
    nowMs: 0,
    acorns: () => 10_000,
    progress: () => progress(3),
    isLearning: () => false,
    lockOf: (_: unknown, crop: string) => (crop === "moss" ? pacedRules.buildings[1] : undefined),
    mayTend: () => false,
  };
  const site = { terrain: "snow", around: [] } as unknown as Site;
  const field = (x: number, ...structures: number[]) => ({
    ...{ x, y: 0, terrain: 1, site, room: undefined },
    state: owned("scrat", { structures }),
  });
  const offered = (...own: ReturnType<typeof field>[]) =>
    planting(own, means).now.flatMap(({ unlocks, places }) => (unlocks ? places.map(({ x }) => x) : []));

  expect(offered(field(0), field(1))).toEqual([0]);
  expect(offered(field(0, 1), field(1))).toEqual([]);
  expect(offered(field(0, 1), field(1), field(64))).toEqual([64]);
});
