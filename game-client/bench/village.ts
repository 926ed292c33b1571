/** Scripted farms at the lake south of the bots' village, for a picture that shows what players can build. */

import type { Cluster } from "../e2e/cluster.ts";
import { Farmer, type Spot } from "../e2e/farmer.ts";
import { Service } from "../packages/sdk/src/index.ts";

const CROPS: Readonly<Record<string, string>> = { l: "lichen", m: "snow-moss", b: "frost-berry", i: "ice-lily" };
const BUILDINGS: Readonly<Record<string, string>> = { G: "granary", "~": "hot-spring", o: "igloo", t: "totem" };

/** Name, character, upper left field, and the rows in the glyphs of the world file. The first is the player in the picture. */
const FARMS: readonly (readonly [string, string, Spot, string])[] = [
  ["scrat", "squirrel", [30_985, 8_215], " mmm  /mmGmmo/llllbb/ll~lbb/ llll "],
  ["brooke", "snow-owl", [30_979, 8_213], "iiiii/iitii/lllll/ llo "],
  ["eddie", "mammoth", [30_993, 8_214], "bbbo/lGmm/llmmm/ llmm"],
  ["louis", "sloth", [30_979, 8_219], " lll /mm~mm/mmmmo"],
];

/** Lays out the farms, as far as no bot has been first; returns the first farmer. */
export async function settle(cluster: Cluster): Promise<Farmer> {
  const bank = new Service({ gateways: [cluster.at(1)], token: cluster.service("bank", "grant") });
  const farmers = FARMS.map(async ([name, character, [left, top], rows]) => {
    const farmer = await Farmer.enter(cluster, name);
    await bank.grant(name, { acorns: 900, key: name, reason: "for buildings" });
    for (const [row, glyphs] of rows.split("/").entries()) {
      for (const [column, glyph] of [...glyphs].entries()) {
        const spot = [left + column, top + row] as const;
        if (glyph === " " || !(await farmer.ask(`fields/${spot.join("/")}/claim`, { character })).ok) continue;
        if (glyph in CROPS) await farmer.does("plant", [spot], { crop: CROPS[glyph] });
        else await farmer.does("build", [spot], { building: BUILDINGS[glyph] });
      }
    }
    return farmer;
  });
  const [first] = await Promise.all(farmers);
  if (!first) throw new Error("there are farms");
  return first;
}
