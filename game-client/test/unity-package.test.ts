/** In a package from a Git URL, Unity ignores what has no `.meta` file. For a new file, copy one and draw a random `guid`. */

import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";

const PACKAGE = new URL("../csharp/IceFarm/", import.meta.url);

it("each file and folder of the C# SDK has a .meta file with a GUID of its own", () => {
  const paths = readdirSync(PACKAGE, { recursive: true, encoding: "utf8" });
  const metas = paths.filter((path) => path.endsWith(".meta"));
  const assets = paths.filter((path) => !path.endsWith(".meta"));
  expect(new Set(metas)).toEqual(new Set(assets.map((path) => `${path}.meta`)));

  const guids = metas.flatMap((path) => readFileSync(new URL(path, PACKAGE), "utf8").match(/guid: \w{32}/) ?? []);
  expect(new Set(guids).size).toBe(metas.length);
});
