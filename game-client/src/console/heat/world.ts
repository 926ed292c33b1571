/** The hottest chunks on the world's map. */

import type { messages } from "@icefarm/sdk";
import { BLOCK, GRID } from "@icefarm/sdk";
import { grouped } from "../../text/index.ts";
import { button, byId, h } from "../../ui/dom.ts";
import { axis, colourOf, legend, percent, rate } from "./scale.ts";
import { roundSteps, type Spot, spotsIn, type View } from "./spots.ts";

const root = byId("hot-map", HTMLElement);

/** What the map shows. */
export interface HotMap {
  /** The hottest first. */
  readonly chunks: readonly messages.HotChunk[];
  readonly view: View;
  /** The chunks whose spots are marked. */
  readonly selected: readonly messages.HotChunk[];
}

/** Draws a spot for each group of chunks, in the colour of its hottest one. */
export function drawWorld({ chunks, view, selected }: HotMap, select: (spot: Spot) => void): void {
  const most = chunks[0]?.writes_per_s || 1;
  const spots = spotsIn(view, chunks).map((spot) => {
    const [{ x, y, writes_per_s }] = spot;
    const others = spot.length > 1 ? `, and ${spot.length - 1} more nearby` : "";
    const label = `Chunk ${x}, ${y}: ${rate(writes_per_s)} writes/s${others}`;
    const isSelected = spot.some((chunk) => selected.some((other) => other.x === chunk.x && other.y === chunk.y));
    const attributes = { id: `spot-${x}-${y}`, class: "spot", title: label, "aria-current": isSelected && "true" };

    const element = button(label, attributes, () => select(spot), spot.length > 1 ? String(spot.length) : "");
    element.style.left = percent((x + BLOCK / 2 - view.x) / view.side);
    element.style.top = percent((y + BLOCK / 2 - view.y) / view.side);
    element.style.background = colourOf(writes_per_s, most);
    element.classList.toggle("light", writes_per_s > 0.3 * most);
    return element;
  });

  const ticks = (start: number) =>
    roundSteps(start, view.side).map((at) => ({ at: (at - start) / view.side, label: grouped(at) }));
  const grid = [
    ...ticks(view.x).map(({ at }) => line(`0 auto 0 ${percent(at)}`)),
    ...ticks(view.y).map(({ at }) => line(`${percent(at)} 0 auto 0`)),
  ];
  const empty = spots.length === 0 && h("p", {}, "No chunk is written to.");
  root.replaceChildren(
    axis("y", ticks(view.y)),
    h("div", { class: "plot" }, ...grid, view.side < GRID && locator(view), ...spots, empty),
    axis("x", ticks(view.x)),
    legend(most),
  );
}

function line(inset: string): HTMLElement {
  const element = h("div", { class: "line" });
  element.style.inset = inset;
  return element;
}

/** The whole world in a corner, with the part that is shown. */
function locator({ x, y, side }: View): HTMLElement {
  const part = h("div", {});
  part.style.left = percent(x / GRID);
  part.style.top = percent(y / GRID);
  part.style.width = percent(side / GRID);
  return h("div", { class: "locator", title: "The whole world, and the part that is shown" }, part);
}
