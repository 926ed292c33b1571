import { offsetOf, type Rect } from "@icefarm/sdk";
import { afterEach, expect, it, vi } from "vitest";
import { farmsIn } from "../src/map/farms.ts";
import { Labels } from "../src/map/labels.ts";
import { Board, type View } from "../src/map/plates.ts";
import { chunkOf, type Plot, plots } from "./land.ts";

const Z = 32;
afterEach(() => {
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

/** The names on a view of the first 40 × 40 fields, each with the field in the middle of its plate. `signs` are in fields. */
function namesOn(land: Plot[][], signs: Rect[] = []): string[] {
  vi.stubGlobal("document", { createElement: () => ({ width: 60, height: 18, getContext: () => null }) });
  const put = vi.spyOn(Board.prototype, "put");
  const fields = chunkOf(...land);
  const block = { level: 0, bx: 0, by: 0 };
  const view = { to: { drawImage() {} }, camera: { x: 20, y: 20, z: Z }, screen: { w: 40 * Z, h: 40 * Z }, ratio: 1 };

  const chunk = { ...block, own: [], others: farmsIn(block, fields), camps: [] };
  new Labels(() => {}).paintFarms(view as unknown as View, [chunk], undefined, {
    chosen: undefined,
    signs: signs.map(({ x, y, w, h }) => ({ x: x * Z, y: y * Z, w: w * Z, h: h * Z })),
    field: (x, y) => fields.get(offsetOf(x, y)),
  });

  return put.mock.calls.flatMap(([{ name }], nth) => {
    const box: Rect | undefined = put.mock.results[nth]?.value;
    return box ? [`${name} ${Math.floor((box.x + box.w / 2) / Z)},${Math.floor((box.y + box.h / 2) / Z)}`] : [];
  });
}

it("a name stands at its player's large farms, and not at fields bought elsewhere", () => {
  const bought = [plots("sid", 20, 5), plots("sid", 35, 5), plots("sid", 20, 30, 2)];
  expect(namesOn([plots("sid", 2, 5, 5, 5), plots("sid", 2, 30, 3, 3), ...bought])).toEqual(["sid 4,4", "sid 3,29"]);
});

it("a bought field has no name while its owner's farm is out of view, but a first field has", () => {
  const outOfView = [plots("sid", 50, 50, 5, 5), plots("sid", 20, 20)];
  const inAnotherChunk = [plots("manny", 2, 5, 5, 5), plots("diego", 6, 9)];
  expect(namesOn([...outOfView, ...inAnotherChunk, plots("ellie", 30, 30)])).toEqual(["manny 4,4", "ellie 30,29"]);
});

it("a large farm has its name on its own land if a sign takes the room above it", () => {
  expect(namesOn([plots("sid", 2, 5, 5, 5)], [{ x: 2, y: 3, w: 5, h: 2 }])).toEqual(["sid 4,5"]);
});
