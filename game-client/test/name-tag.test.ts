import { expect, test } from "vitest";
import { shortened } from "../src/map/plates.ts";
import { splitTag } from "../src/name-tag.ts";

test("only four to nine digits after the last dot are a tag", () => {
  expect(splitTag("Dr. No.2000.4821")).toEqual(["Dr. No.2000", ".4821"]);
  for (const name of ["Anna", "web2.0", ".4821", "Anna.1234567890"]) expect(splitTag(name)).toEqual([name, ""]);
});

test("a plate shortens a long name, and keeps its tag", () => {
  expect(shortened("Anastasia of the Tundra.4821")).toBe("Anastasia of th….4821");
});
