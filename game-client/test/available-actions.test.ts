import { Room } from "@icefarm/sdk";
import { expect, it } from "vitest";
import { owned, rules as plain, fullRules as rules } from "../packages/sdk/test/fakes.ts";
import { compact, mostAtOnce, resident, whyNotAbandon, whyNotPay } from "../src/available-actions.ts";
import { en } from "../src/text/en.ts";

it("a retired character gives way to the first one that is not", () => {
  expect(["owl", "dodo", undefined].map((kept) => resident(rules, kept)?.name)).toEqual(["owl", "mammoth", "mammoth"]);
});

it("bound starting acorns pay nobody, but a gift can always be taken", () => {
  const why = (price: number, acorns: number) => whyNotPay(price, acorns, rules);
  expect([why(5, 105), why(0, 20), whyNotPay(10, 10, plain)]).toEqual([undefined, undefined, undefined]);
  expect([why(6, 105), why(106, 105)]).toEqual([en.refused.starting_acorns, "You have only 105 acorns."]);
});

it("a camp is given up last", () => {
  const camp = owned("scrat", { structures: [0] });
  const why = (...fields: ReturnType<typeof owned>[]) =>
    whyNotAbandon(camp, new Room(new Map(fields.entries()), "scrat", rules), rules);
  expect([why(camp, owned("scrat")), why(camp, owned("sid"))]).toEqual([en.refused.camp_stays, undefined]);
});

it("a beginner's drag leaves room, and takes the nearest fields", () => {
  expect([1, 3].map((fields) => mostAtOnce(fields, { ...rules, fields_per_chunk: 64 }))).toEqual([24, Infinity]);
  const row = [0, 4, 7].map((x) => ({ x, y: 0 }));
  expect(compact(row, { x: 5, y: 0 }).map(({ x }) => x)).toEqual([4, 7, 0]);
});
