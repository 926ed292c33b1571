import { afterEach, expect, it } from "vitest";
import { rules as plain, fullRules as rules } from "../packages/sdk/test/fakes.ts";
import { de } from "../src/text/de.ts";
import { en } from "../src/text/en.ts";
import { groundNamed } from "../src/text/index.ts";
import { setTheme } from "../src/text/theme.ts";
import { hintsOf, rulesOf } from "../src/ui/help.ts";
import { says } from "../src/ui/help-words.ts";

const MARS = {
  title: "Red Acres",
  currency: { one: "credit", many: "credits" },
  hints: ["Mind the dust."],
  terrains: [{ terrain: "snow", name: "dust" }],
};

/** Every text of a language, with "2" for each argument. */
function said(text: unknown): string[] {
  if (typeof text === "function") return said(text("2", "2", "2", "2"));
  return typeof text === "object" && text ? Object.values(text).flatMap(said) : [String(text)];
}

afterEach(() => setTheme(undefined));

it("no text of another world speaks of the ice age", () => {
  setTheme(MARS);
  const own = ({ names: _, terrain: __, ...rest }: typeof en) => said(rest);
  expect(
    [...own(en), ...own(de)].filter((words) => /acorn|ice age|lichen|eichel|eiszeit|flechte/i.test(words)),
  ).toEqual([]);
  expect([en.title, de.title, en.price("1"), de.price("2")]).toEqual([
    "Red Acres",
    "Red Acres",
    "1 credit",
    "2 credits",
  ]);
  expect(["snow", 0].map(groundNamed)).toEqual(["dust", "ice"]);
});

it("the words of the shipped worlds are translated", () => {
  setTheme({ title: "Ice Age Commons", currency: { one: "acorn", many: "acorns" }, hints: [], terrains: [] });
  expect([de.title, de.price("2"), en.title]).toEqual(["Eiszeit-Allmende", "2 Eicheln", "Ice Age Commons"]);
});

it("hints come from the theme, or else from the crops that are not retired", () => {
  expect(hintsOf({ ...rules, theme: MARS })).toEqual(["Mind the dust."]);
  expect(hintsOf(rules)).toEqual([
    "Moss grows fastest.",
    "Oak takes 1 day: sow it before you leave. It grows on pine forest.",
  ]);
});

it("only the mechanics that a world has are explained", () => {
  expect(rulesOf(plain)).toEqual(en.rules("4"));
  expect(rulesOf(rules)).toEqual([
    en.campRule,
    ...en.rules("4"),
    says.helpRule,
    en.lapseRule("2 days"),
    en.boundRule("100"),
  ]);
});
