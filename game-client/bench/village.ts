/** Scripted farms between two lakes, for pictures that show what players can build. */

import { readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import type { Cluster } from "../e2e/cluster.ts";
import { Farmer, type Spot } from "../e2e/farmer.ts";
import { Channels, Service } from "../packages/sdk/src/index.ts";

const RIPENS_S = 150;

/** The default world, except that all crops take equally long: a picture cannot wait a day for oaks. */
export const VILLAGE_WORLD = readFileSync(new URL("../../maps/worlds/ice-age.toml", import.meta.url), "utf8").replace(
  /^ripens_after = .*/gm,
  `ripens_after = "${RIPENS_S}s"`,
);

const CROPS: Readonly<Record<string, string>> = {
  l: "lichen",
  m: "snow-moss",
  b: "frost-berry",
  r: "tundra-root",
  g: "cotton-grass",
  i: "ice-lily",
  k: "oak",
};
const BUILDINGS: Readonly<Record<string, string>> = {
  G: "granary",
  "~": "hot-spring",
  o: "igloo",
  h: "hut",
  u: "burrow",
  t: "totem",
};
/** For each stage, how far a crop has grown when the village is ready. Each leaves some seconds for the pictures. */
const GROWN = [0, 0.1, 0.3, 0.55, 0.76, 1];

interface Plan {
  readonly name: string;
  /** They take turns on the fields. */
  readonly characters: readonly string[];
  readonly corner: Spot;
  /** Two letters for each field: a crop's glyph and its stage, a building's glyph and a dot, or two dots for pasture. */
  readonly rows: readonly string[];
  readonly sign?: { readonly column: number; readonly row: number; readonly says: string };
}

/** The first is the player in the pictures. */
const PLANS: readonly Plan[] = [
  {
    name: "scrat",
    characters: ["squirrel", "mammoth", "sloth"],
    corner: [31_513, 10_782],
    rows: [
      "k5 k5 .. h. .. G.",
      "k3 k4 .. .. .. .. ..",
      "r5 r5 r5 .. g5 g5 g5",
      "r3 r3 r4 .. g3 g3 g4",
      "r0 r1 r2 .. m5 m5 ~.",
      "      .. .. ..",
    ],
    sign: { column: 3, row: 5, says: "Paws off my acorns! Helpers welcome." },
  },
  {
    name: "brooke",
    characters: ["snow-owl", "dire-wolf"],
    corner: [31_506, 10_777],
    rows: ["   .. o. .. t.", "i5 i5 i5 .. .. ..", "i2 i3 i4 b5 b5 b5", "i1 i1 .. b3 b4 b4"],
    sign: { column: 4, row: 3, says: "Lakeside Lilies" },
  },
  {
    name: "eddie",
    characters: ["woolly-rhino", "mammoth"],
    corner: [31_521, 10_781],
    rows: ["   .. o. b5 b5 b5", "   .. .. b2 b3 b4", "   ~. .. .. i5 i5", "g5 g5 .. .."],
    sign: { column: 1, row: 1, says: "Hot bath!" },
  },
  {
    name: "louis",
    characters: ["sloth", "giant-beaver"],
    corner: [31_508, 10_783],
    rows: ["   u. .. ..", "m5 m5 m5 ..", "m2 m3 m4 h.", "l5 l5 .. ..", "l1 l3 .."],
  },
  {
    name: "ellie",
    characters: ["mammoth", "sabre-tooth"],
    corner: [31_520, 10_786],
    rows: ["   k2 k4 k5 .. G.", ".. .. .. .. .. ..", "r5 r5 r2 r1 .. h.", "g4 g4 g2 g0"],
  },
  {
    name: "buck",
    characters: ["sabre-tooth", "giant-beaver"],
    corner: [31_511, 10_789],
    rows: ["t. .. g5 g5 k5 k5 ..", ".. .. r4 r4 r5 .. u."],
  },
];

/** What the farmers have said in the town's chat. */
const TALK = [
  ["eddie", "My hot spring is finished!"],
  ["scrat", "I’ll tend your berries."],
  ["ellie", "Soon we’ll be a town."],
] as const;

export interface Village {
  readonly player: Farmer;
  /** Sows the crops, and returns as soon as each is at its stage. */
  grow(): Promise<void>;
}

/** Lays out the farms. */
export async function settle(cluster: Cluster): Promise<Village> {
  const bank = new Service({ gateways: [cluster.at(1)], token: cluster.service("bank", "grant") });
  const farms = await Promise.all(PLANS.map((plan) => build(cluster, bank, plan)));
  const [first] = farms;
  if (!first) throw new Error("there are farms");

  for (const [name, text] of TALK) {
    const token = farms.find(({ farmer }) => farmer.name === name)?.farmer.token ?? "";
    await new Channels({ gateways: [cluster.at(1)], token }).post({ name: "town", chunk: [492, 168] }, { text });
  }
  return { player: first.farmer, grow: () => grow(farms) };
}

async function grow(farms: readonly Awaited<ReturnType<typeof build>>[]): Promise<void> {
  // What is to be ripe is sown first.
  const readyMs = Date.now() + RIPENS_S * 1_000;
  for (const [stage, grown] of [...GROWN.entries()].reverse()) {
    await pause(Math.max(0, readyMs - grown * RIPENS_S * 1_000 - Date.now()));
    const sown = farms.map(async ({ farmer, plots }) => {
      for (const { spot, glyph } of plots.filter((plot) => plot.stage === stage)) {
        await farmer.does("plant", [spot], { crop: CROPS[glyph] });
      }
    });
    await Promise.all(sown);
  }
}

/** Claims a farm's fields, and puts up its buildings and its sign. */
async function build(cluster: Cluster, bank: Service, { name, characters, corner: [left, top], rows, sign }: Plan) {
  const farmer = await Farmer.enter(cluster, name);
  await bank.grant(name, { acorns: 900, key: name, reason: "for buildings" });

  const plots = rows.flatMap((letters, row) =>
    [...letters.matchAll(/(\S)(\S)/g)].map(({ 1: glyph = "", 2: stage, index }) => {
      return { spot: [left + index / 3, top + row] as const, glyph, stage: Number(stage) };
    }),
  );
  for (const [nth, { spot, glyph }] of plots.entries()) {
    await farmer.does("claim", [spot], { character: characters[nth % characters.length] });
    if (glyph in BUILDINGS) await farmer.does("build", [spot], { building: BUILDINGS[glyph] });
  }

  if (sign) await farmer.writesSign([left + sign.column, top + sign.row], sign.says);
  return { farmer, plots };
}
