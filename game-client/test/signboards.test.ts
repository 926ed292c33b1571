import { describe, expect, it } from "vitest";
import { touches } from "../src/map/plates.ts";
import { BOARDS, layOut } from "../src/map/signs/layout.ts";
import { directionOf, wrap } from "../src/map/signs/lines.ts";
import { signText } from "../src/sign-text.ts";
import { chunkOf, type Plot, plots } from "./land.ts";

describe("a sign's text", () => {
  const upTo = (units: number) => (line: string) => line.length <= units;

  it.each([[7], [null], [{ text: "hi" }], [["hi"]], [""], [" \n"], ["\u200b\u202e\u3164"], ["\u0301"]])(
    "is not made of %j",
    (value) => expect(signText(value)).toBeUndefined(),
  );

  it("loses line breaks, direction overrides and piles of marks, and keeps everything else", () => {
    expect(signText(" <b>a</b>\n\n\u202eb\0c ")).toBe("<b>a</b> b c");
    expect(signText(`Z${"\u0301".repeat(70)}`)).toBe(`Z${"\u0301".repeat(4)}`);
    expect(signText("Vie\u0323\u0302t 👩‍🌾")).toBe("Vie\u0323\u0302t 👩‍🌾");
  });

  it("runs in the direction of its first letter", () => {
    expect(["1. שלום", "مرحبا sid", "sid שלום", "42"].map(directionOf)).toEqual(["rtl", "rtl", "ltr", "ltr"]);
  });

  it("breaks at spaces, or else between letters, and ends in an ellipsis", () => {
    expect(wrap("keep off the moss", 3, upTo(8))).toEqual(["keep off", "the moss"]);
    expect(wrap("w".repeat(160), 2, upTo(4))).toEqual(["wwww", "www…"]);
    expect(wrap("👩‍🌾🇳🇴e\u0301", 3, upTo(1))).toEqual(["👩‍🌾", "🇳🇴", "e\u0301"]);
  });
});

describe("boards", () => {
  const on = (fields: readonly Plot[]) =>
    fields.map(({ x, y }, version) => ({ x, y, version, text: "Keep off the moss" }));
  const slotOf = (field: Plot[], ...more: Plot[][]) => layOut(on(field), chunkOf(...more, field))[0]?.slot;

  it("are given to the three newest of an owner's 64 signs, and do not overlap", () => {
    const [farm, neighbour] = [plots("sid", 8, 8, 8, 8), plots("manny", 30, 8)];
    const signs = layOut(on([...neighbour, ...farm]), chunkOf(farm, neighbour));
    const slots = signs.flatMap(({ slot }) => slot ?? []);

    expect(signs).toHaveLength(65);
    expect(signs.filter(({ slot }) => slot).map(({ version }) => version)).toEqual([64, 63, 62, 0]);
    expect(slots).toHaveLength(BOARDS + 1);
    for (const slot of slots) expect(slots.filter((other) => touches(slot, other))).toEqual([slot]);
  });

  it("shrink rather than cover another owner's land", () => {
    expect(slotOf(plots("sid", 5, 5), plots("manny", 0, 0, 11, 11))).toEqual({ x: 5, y: 5, w: 1, h: 1 });
  });

  it("stand beside the only crop of a farm, and within its chunk", () => {
    const crop = { kind: 0, plantedMs: 0, ripeMs: 1 };
    expect(slotOf(plots("sid", 5, 5, 1, 1, { crop }))).toEqual({ x: 4, y: 6, w: 3, h: 1 });
    expect(slotOf(plots("sid", 63, 63, 1, 1, { crop }))).toEqual({ x: 61, y: 62, w: 3, h: 1 });
  });

  it("do not stand on land without an owner", () => {
    const abandoned = plots("sid", 5, 5, 1, 1, { owner: null });
    expect(layOut(on([...abandoned, ...plots("sid", 9, 9)]), chunkOf(abandoned))).toEqual([]);
  });
});
