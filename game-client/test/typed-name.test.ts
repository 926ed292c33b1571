import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { plainName } from "../src/typed-name.ts";

it("typed names have the same plain form as on a gateway", () => {
  const file = new URL("../packages/sdk/vectors/typed-names.json", import.meta.url);
  const vectors: [string, string][] = JSON.parse(readFileSync(file, "utf8"));
  expect(vectors.length).toBeGreaterThan(5);
  expect(vectors.map(([typed]) => [typed, plainName(typed)])).toEqual(vectors);
});
