import type { Game, Progress } from "@icefarm/sdk";
import { expect, it } from "vitest";
import { pacedRules } from "../packages/sdk/test/fakes.ts";
import { Career, isOrdered, levelNews, progressNews } from "../src/progress.ts";

const at = (level: number, done: number, id = 1) =>
  ({ level, orders: [{ id, crop: "moss", terrain: "snow", count: 2, done, pays: 5, delivered: false }] }) as Progress;

it("a finished order is told once", () => {
  expect(progressNews(at(1, 1), at(2, 2))).toEqual(["An order is ready to deliver: Moss on snow."]);
  expect(progressNews(at(2, 2), at(2, 2))).toEqual([]);
});

it("a first order counts on any terrain, and is told when it is complete", () => {
  const first = (done: number) => ({
    ...at(1, 0),
    first_order: { id: 9, crop: "oak", count: 2, done, pays: 5, number: 1, of: 2 },
  });
  expect([isOrdered(first(1), "oak", "pine"), isOrdered(first(2), "oak", "pine")]).toEqual([true, false]);
  expect(progressNews(first(1), first(2))).toEqual(["An order is ready to deliver: 2 × oak."]);
});

it("a level-up tells what all levels that were passed unlock, crops included", () => {
  expect(levelNews(pacedRules, 1, 4)).toEqual(["New to build: spring (200 acorns). With it, you can plant moss."]);
  expect(levelNews(pacedRules, 3, 4)).toEqual([]);
});

it("progress follows `me`, tells only of changes, and is not another player's", () => {
  let me = (_: object) => {};
  const on = (_: string, listener: typeof me) => {
    me = listener;
  };
  const [game, said] = [{ player: "scrat", on }, [] as string[]];
  const career = new Career(game as unknown as Game, (words) => said.push(words));
  const levelled: object[] = [];
  career.on("levelled", (levels) => levelled.push(levels));
  for (const progress of [at(2, 0), at(3, 0), at(3, 0), undefined]) me({ progress });
  expect([career.progress?.level, said, levelled]).toEqual([3, [], [{ from: 2, to: 3 }]]);

  game.player = "sid";
  expect(career.progress).toBeUndefined();
});
