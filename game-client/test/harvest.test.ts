import { MAX_EACH } from "@icefarm/sdk";
import { expect, it } from "vitest";
import { owned, fullRules as rules } from "../packages/sdk/test/fakes.ts";
import { partsOf } from "../src/commands.ts";
import { sowingAgain } from "../src/harvest.ts";
import type { Result } from "../src/unknown-outcomes.ts";

const harvest = (x: number, kind: number, done = true) =>
  ({ x, y: 0, done, before: owned("scrat", { crop: { kind, plantedMs: 0, ripeMs: 1 } }) }) as Result;

it("a crop whose building is gone is left out of sowing again, with the reason", () => {
  const lockOf = ({ x }: { x: number }) => (x > 0 ? rules.buildings[1] : undefined);
  expect(sowingAgain([harvest(0, 0), harvest(64, 0), harvest(65, 0)], rules, lockOf)).toEqual({
    jobs: [{ places: [{ x: 0, y: 0 }], deed: { do: "plant", crop: "moss" } }],
    locked: ["No moss on 2 fields. Needs a building: spring."],
  });
});

it("only what was harvested is sown again, and no retired crop", () => {
  expect(
    sowingAgain([harvest(0, 1), harvest(1, 0), harvest(2, 0, false), harvest(3, 2)], rules, () => undefined).jobs,
  ).toEqual([
    { places: [{ x: 1, y: 0 }], deed: { do: "plant", crop: "moss" } },
    { places: [{ x: 0, y: 0 }], deed: { do: "plant", crop: "oak" } },
  ]);
});

it("what does not fit into one message goes in small parts, each field once", () => {
  const places = (length: number) => Array.from({ length }, (_, x) => ({ x, y: 0 }));
  const parts = (count: number) =>
    partsOf([{ places: places(count), deed: { do: "harvest" } }]).map((job) => job.places);
  expect(parts(MAX_EACH)).toHaveLength(1);
  expect(parts(300).map(({ length }) => length)).toEqual([64, 64, 64, 64, 44]);
  expect(parts(300).flat()).toEqual(places(300));
});
