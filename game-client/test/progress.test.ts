import type { Game, Progress } from "@icefarm/sdk";
import { expect, it, vi } from "vitest";
import { fullRules as rules } from "../packages/sdk/test/fakes.ts";
import { Career, nextUnlock, progressNews } from "../src/progress.ts";

const at = (level: number, done: number, id = 1) =>
  ({ level, orders: [{ id, crop: "moss", terrain: "snow", count: 2, done, pays: 5, delivered: false }] }) as Progress;

it("a finished order and a new level are told once", () => {
  expect(progressNews(at(1, 1), at(2, 2))).toEqual([
    "An order is ready to deliver: Moss on snow.",
    "You’ve reached level 2!",
  ]);
  expect(progressNews(at(2, 2), at(2, 2))).toEqual([]);
});

it("the next unlock may be some levels away, and there is none after the last", () => {
  expect(nextUnlock(rules, 1)).toMatchObject({ level: 3, buildings: [{ name: "spring" }] });
  expect(nextUnlock(rules, 3).buildings).toEqual([]);
});

it("progress is read when the wallet changes, and an answer that was overtaken is dropped", async () => {
  vi.stubGlobal("document", { hidden: false });
  const answers: ((progress: Progress) => void)[] = [];
  let wallet = (_: object) => {};
  const game = {
    player: "scrat",
    token: "secret",
    rules,
    api: { progress: () => new Promise((settle) => answers.push(settle)) },
    on: (_: string, listener: typeof wallet) => {
      wallet = listener;
    },
  };
  const career = new Career(game as unknown as Game, () => {});
  for (const acorns of [1, 1, 2]) wallet({ acorns });
  expect(answers).toHaveLength(2);
  answers[1]?.(at(2, 0));
  answers[0]?.(at(1, 0));
  await vi.waitFor(() => expect(career.progress?.level).toBe(2));
  game.player = "sid";
  expect(career.progress).toBeUndefined();
  vi.unstubAllGlobals();
});
