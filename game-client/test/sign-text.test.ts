import { expect, it } from "vitest";
import { fullRules } from "../packages/sdk/test/fakes.ts";
import { excess, signBytes, signLimit, signText } from "../src/sign-text.ts";

it.each([
  ["  two\nlines\u0000", "two lines"],
  ["half \ud83e", "half"],
  [" \t", undefined],
  [{ text: "hello" }, undefined],
  [7, undefined],
])("the document %j is the sign %j", (value, sign) => expect(signText(value)).toBe(sign));

it("quotes, escapes and UTF-8 count", () => {
  expect(["", "a", '"', "ü", "🦣"].map(signBytes)).toEqual([2, 3, 4, 4, 6]);
  expect([excess("ab🦣c", 9), excess("ab🦣c", 8), excess("ab🦣c", 7)]).toEqual([0, 1, 2]);
});

it("only a public field collection that owners write holds signs", () => {
  const signs = {
    name: "sign",
    on: "field",
    read: "public",
    write: "owner",
    max_bytes: 160,
    ends_with_ownership: true,
  };
  const limit = (change: object) => signLimit({ ...fullRules, collections: [{ ...signs, ...change }] });
  expect(limit({})).toBe(160);
  for (const change of [{ name: "soil" }, { on: "player" }, { read: "owner" }, { write: "service" }]) {
    expect(limit(change)).toBeUndefined();
  }
  expect(signLimit(fullRules)).toBeUndefined();
});
