/** Draws tilled soil, and plants at each stage from seed to ripe. */

import { STAGES } from "../paint.ts";
import { blend, type Rgb, RIPE } from "../palette.ts";
import { type Context, FIELD, line, oval, pick, SIDE, type Stamp, shape } from "./brush.ts";

const EARTH: Rgb = [139, 98, 64];
const DARK: Rgb = [30, 40, 20];
const WHITE: Rgb = [255, 255, 255];
const BARK: Rgb = [104, 68, 44];
const SPROUT: Rgb = [150, 214, 84];
/** The stage at which all plants still look alike, and the one before they are ripe. */
const [SPROUTED, BUDDING] = [1, STAGES - 1];
/** The size of a plant at each stage. */
const SIZES = [1, 1, 0.64, 0.82, 0.93, 1];
/** Where the back and the front row stand. */
const ROWS = [14.5, 24.5];
/** The side of a plant's picture for the cards, in pixels: sharp on a phone. */
const PORTRAIT = 96;

/** A plant of full size, with its foot at the origin. */
interface Plant {
  readonly leaf: Rgb;
  /** The colour and the relative size of its fruit; 0 while it has none. */
  readonly fruit: Rgb;
  readonly swell: number;
}

interface Form {
  /** Where the plants of a row stand; without it, one plant fills the field. */
  readonly columns?: readonly number[];
  /** The height of a ripe plant. */
  readonly high: number;
  draw(to: Context, plant: Plant): void;
}

const [PAIRS, TRIPLES] = [
  [9.5, 22.5],
  [7.5, 16, 24.5],
];

const BUSH: Form = {
  columns: PAIRS,
  high: 11.5,
  draw(to, { leaf, fruit, swell }) {
    crown(to, leaf, [
      [-2.8, -3.4, 3.4],
      [2.8, -3.4, 3.4],
      [0, -7, 4],
    ]);
    for (const [x, y] of [
      [-3.2, -3.6],
      [0.4, -2.6],
      [3.4, -5],
      [-0.8, -7.6],
    ] as const)
      berry(to, fruit, x, y, 1.8 * swell);
  },
};

const CUSHION: Form = {
  columns: PAIRS,
  high: 9,
  draw(to, { leaf, fruit, swell }) {
    crown(to, leaf, [
      [-3.6, -2, 2.6],
      [3.6, -2, 2.6],
      [0, -3.2, 3.8],
    ]);
    for (const [x, y] of [
      [-3.6, -4],
      [0, -6.8],
      [3.4, -3.6],
    ] as const)
      blossom(to, fruit, x, y, 1.15 * swell);
  },
};

const ROSETTE: Form = {
  columns: PAIRS,
  high: 8,
  draw(to, { leaf, fruit, swell }) {
    const colour = blend(leaf, fruit, swell ** 2);
    const lobes = Array.from({ length: 7 }, (_, nth) => (nth * Math.PI * 2) / 7);
    crown(
      to,
      colour,
      lobes.map((turn) => [Math.sin(turn) * 3.7, -3.8 - Math.cos(turn) * 2.6, 2]),
    );
    oval(to, blend(colour, WHITE, 0.5), 0, -3.9, 2.3, 1.7);
  },
};

const ROOT: Form = {
  columns: TRIPLES,
  high: 11,
  draw(to, { leaf, fruit, swell }) {
    const top = -4.5 * swell;
    if (swell > 0) {
      const root = `M${-2.6 * swell} ${top}q${2.6 * swell} -2 ${5.2 * swell} 0L1.3 1h-2.6z`;
      line(to, blend(fruit, DARK, 0.55), 1, root);
      shape(to, fruit, root);
    }
    for (const turn of [-0.55, 0.55, 0]) blade(to, leaf, top, turn, 8 - swell, 1.4);
  },
};

const STALKS: Form = {
  columns: TRIPLES,
  high: 13,
  draw(to, { leaf, fruit, swell }) {
    for (const [x, y] of [
      [-2.6, -7.5],
      [2.6, -8.5],
      [0, -11],
    ] as const) {
      const stalk = `M${x / 3} 0Q${x / 3} ${y / 2} ${x} ${y}`;
      line(to, blend(leaf, DARK, 0.55), 1.8, stalk);
      line(to, leaf, 1, stalk);
      berry(to, fruit, x, y, 2.1 * swell);
    }
  },
};

const FLOWER: Form = {
  columns: PAIRS,
  high: 12,
  draw(to, { leaf, fruit, swell }) {
    for (const turn of [-1.15, 1.15, -0.45, 0.45]) blade(to, leaf, 0, turn, 7, 1.7);
    if (swell === 0) return;

    const petals = swell < 1 ? [0] : [-1.1, 1.1, -0.55, 0.55, 0];
    for (const turn of petals)
      blade(to, blend(fruit, WHITE, 0.55 - Math.abs(turn) / 2), -4.5, turn, 3 + 4 * swell, 1.7);
    if (swell === 1) oval(to, RIPE, 0, -5.3, 1.4, 1.1);
  },
};

const CONIFER: Form = {
  columns: PAIRS,
  high: 14,
  draw(to, { leaf, fruit, swell }) {
    const boughs = "M0-14l3.6 5h-1.6l3.6 4h-1.8l2.4 3h-12.4l2.4-3h-1.8l3.6-4h-1.6z";
    line(to, BARK, 2, "M0 0v-3");
    line(to, blend(leaf, DARK, 0.6), 1.1, boughs);
    shape(to, leaf, boughs);
    for (const [x, y] of [
      [-2.6, -3.4],
      [2.4, -4.6],
      [-0.4, -8.2],
    ] as const)
      berry(to, fruit, x, y, 1.6 * swell);
  },
};

const TREE: Form = {
  high: 24,
  draw(to, { leaf, fruit, swell }) {
    to.translate(0, 1.5);
    shape(to, BARK, "M-3.4 0q1.8-2 1.6-11h3.6q-.2 9 1.6 11z");
    crown(to, leaf, [
      [-6.5, -13, 5.6],
      [6.5, -13, 5.6],
      [0, -12, 5],
      [-3.4, -19, 5.8],
      [3.6, -18.6, 5.8],
    ]);
    for (const [x, y] of [
      [-7.4, -12],
      [-1, -11],
      [6.6, -12.6],
      [-4, -18.6],
      [3.4, -18],
    ] as const) {
      berry(to, fruit, x, y, 1.9 * swell);
      oval(to, BARK, x, y - 1.4 * swell, 2.1 * swell, 1.1 * swell);
    }
  },
};

interface Species {
  readonly form: Form;
  readonly leaf: Rgb;
  readonly fruit: Rgb;
}

export const SPECIES = new Map<string, Species>([
  ["lichen", { form: ROSETTE, leaf: [150, 200, 150], fruit: [238, 92, 76] }],
  ["snow-moss", { form: CUSHION, leaf: [104, 184, 72], fruit: WHITE }],
  ["frost-berry", { form: BUSH, leaf: [70, 156, 104], fruit: [104, 124, 255] }],
  ["tundra-root", { form: ROOT, leaf: [104, 190, 66], fruit: [255, 132, 36] }],
  ["cotton-grass", { form: STALKS, leaf: [160, 200, 88], fruit: WHITE }],
  ["pine-nut", { form: CONIFER, leaf: [52, 142, 92], fruit: [232, 168, 84] }],
  ["ice-lily", { form: FLOWER, leaf: [72, 172, 132], fruit: [255, 128, 184] }],
  ["oak", { form: TREE, leaf: [88, 164, 62], fruit: [244, 184, 72] }],
]);

function speciesOf(name: string): Species {
  return (
    SPECIES.get(name) ?? {
      form: pick([BUSH, STALKS, ROOT, FLOWER, CUSHION], name),
      leaf: pick<Rgb>(
        [
          [104, 184, 72],
          [70, 156, 104],
          [150, 196, 84],
        ],
        `${name} leaf`,
      ),
      fruit: pick<Rgb>(
        [
          [240, 68, 68],
          [255, 208, 64],
          [184, 108, 240],
          [255, 140, 48],
          [96, 184, 255],
        ],
        `${name} fruit`,
      ),
    }
  );
}

export interface Bed {
  /** Whether the furrows go on in the next field. */
  readonly west: boolean;
  readonly east: boolean;
  readonly isRipe: boolean;
}

/** Tilled soil. Straw lies on it once its crop is ripe. */
export function bed({ west, east, isRipe }: Bed): Stamp {
  const draw = (to: Context) => {
    const [left, right] = [west ? -8 : 3, east ? SIDE + 8 : SIDE - 3];
    const earth = isRipe ? blend(EARTH, RIPE, 0.4) : EARTH;
    for (const [colour, top] of [
      [blend(earth, DARK, 0.35), 5.5],
      [earth, 4],
    ] as const) {
      shape(to, colour, `M${left + 3} ${top}H${right - 3}q3 0 3 3v20q0 3-3 3H${left + 3}q-3 0-3-3v-20q0-3 3-3z`);
    }

    for (const y of ROWS) {
      line(to, blend(earth, WHITE, 0.13), 2, `M${left + 3} ${y - 4.5}H${right - 3}`);
      line(to, blend(earth, DARK, 0.24), 3.4, `M${left + 3} ${y - 0.5}H${right - 3}`);
    }
  };
  return { key: `bed ${west} ${east} ${isRipe}`, box: FIELD, draw };
}

/** The plants of a field. If a building stands at its back, only the front row is left. */
export function plants(name: string, stage: number, isBuiltOn: boolean): Stamp {
  const draw = (to: Context) => {
    const { form, leaf, fruit } = speciesOf(name);
    const plant: Plant = {
      leaf: blend(SPROUT, leaf, Math.min(1, stage / BUDDING)),
      fruit: stage < STAGES ? blend(fruit, SPROUT, 0.45) : fruit,
      swell: stage < BUDDING ? 0 : stage < STAGES ? 0.55 : 1,
    };

    // Beside a building, two small trees stand in for the large one.
    const columns = form.columns ?? (isBuiltOn ? PAIRS : [SIDE / 2]);
    const size = (SIZES[stage] ?? 1) * (!form.columns && isBuiltOn && stage > SPROUTED ? 0.5 : 1);
    for (const y of isBuiltOn || !form.columns ? ROWS.slice(1) : ROWS) {
      for (const x of columns) {
        to.save();
        to.transform(size, 0, 0, size, x, y);
        if (stage < SPROUTED) for (const dx of [-1.7, 1.7]) oval(to, "#f3dfae", dx, -0.6 + dx / 4, 1.1, 0.8, dx);
        else if (stage === SPROUTED) for (const turn of [-0.75, 0.75]) blade(to, SPROUT, 0, turn, 4.4, 1.2);
        else form.draw(to, plant);
        to.restore();
      }
    }

    if (stage === STAGES) sparkle(to, 27, isBuiltOn ? 17 : 5);
  };
  return { key: `plants ${name} ${stage} ${isBuiltOn}`, box: FIELD, draw };
}

/** One ripe plant as on the map, for the cards: the address of an image. */
export function portrait(name: string): string {
  const { form, leaf, fruit } = speciesOf(name);
  const canvas = document.createElement("canvas");
  canvas.width = PORTRAIT;
  canvas.height = PORTRAIT;
  const to = canvas.getContext("2d");
  if (!to) return "";

  const scale = PORTRAIT / Math.max(form.high + 3, 14);
  to.transform(scale, 0, 0, scale, PORTRAIT / 2, (PORTRAIT + form.high * scale) / 2);
  to.lineCap = "round";
  to.lineJoin = "round";
  form.draw(to, { leaf, fruit, swell: 1 });
  return canvas.toDataURL();
}

/** Foliage of overlapping circles with one outline, lit from above. */
function crown(to: Context, leaf: Rgb, circles: readonly (readonly [x: number, y: number, radius: number])[]): void {
  for (const [x, y, radius] of circles) oval(to, blend(leaf, DARK, 0.6), x, y, radius + 0.6);
  for (const [x, y, radius] of circles) oval(to, blend(leaf, DARK, 0.14), x, y, radius);
  for (const [x, y, radius] of circles) oval(to, leaf, x - radius * 0.1, y - radius * 0.2, radius * 0.75);
}

/** A leaf or a petal that begins at the height `foot` of the stem. */
function blade(to: Context, colour: Rgb, foot: number, turn: number, long: number, wide: number): void {
  const [x, y] = [(Math.sin(turn) * long) / 2, foot - (Math.cos(turn) * long) / 2];
  oval(to, blend(colour, DARK, 0.55), x, y, wide + 0.45, long / 2 + 0.45, turn);
  oval(to, colour, x, y, wide, long / 2, turn);
}

function berry(to: Context, colour: Rgb, x: number, y: number, radius: number): void {
  if (radius === 0) return;
  oval(to, blend(colour, DARK, 0.5), x, y, radius + 0.4);
  oval(to, colour, x, y, radius);
  oval(to, blend(colour, WHITE, 0.65), x - radius / 3, y - radius / 3, radius / 3);
}

function blossom(to: Context, colour: Rgb, x: number, y: number, radius: number): void {
  for (let nth = 0; nth < 5; nth += 1) {
    const turn = (nth * Math.PI * 2) / 5;
    oval(to, colour, x + Math.sin(turn) * radius * 1.2, y - Math.cos(turn) * radius * 1.2, radius);
  }
  oval(to, RIPE, x, y, radius * 0.75);
}

function sparkle(to: Context, x: number, y: number): void {
  const star = `M${x} ${y - 4}q.6 3.4 4 4q-3.4.6-4 4q-.6-3.4-4-4q3.4-.6 4-4z`;
  line(to, "#a86a00", 1, star);
  shape(to, "#fffbe0", star);
}
