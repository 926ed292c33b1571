import type { Game, Progress } from "@icefarm/sdk";
import { expect, it } from "vitest";
import { fullRules as rules } from "../packages/sdk/test/fakes.ts";
import { Career, nextUnlock, progressNews } from "../src/progress.ts";

const at = (level: number, done: number, id = 1) =>
  ({ level, orders: [{ id, crop: "moss", terrain: "snow", count: 2, done, pays: 5, delivered: false }] }) as Progress;

it("a finished order is told once", () => {
  expect(progressNews(at(1, 1), at(2, 2))).toEqual(["An order is ready to deliver: Moss on snow."]);
  expect(progressNews(at(2, 2), at(2, 2))).toEqual([]);
});

it("the next unlock may be some levels away, and there is none after the last", () => {
  expect(nextUnlock(rules, 1)).toMatchObject({ level: 3, buildings: [{ name: "spring" }] });
  expect(nextUnlock(rules, 3).buildings).toEqual([]);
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
