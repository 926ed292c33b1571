/** The picture of buckets against time. Its size does not depend on the number of shards. */

import type { messages } from "@icefarm/sdk";
import { grouped } from "../../text/index.ts";
import { byId, h } from "../../ui/dom.ts";
import { type Cell, hottestCell, hottestNear, hourStart, MINUTE_MS, MINUTES, RANGES, writesIn } from "./hour.ts";
import { axis, colourOf, legend, percent, type Tick } from "./scale.ts";

/** A click means the hottest cell within this many ranges. */
const REACH = 2;
/** How far each key moves the selection. */
const STEPS: Readonly<Record<string, { readonly minutes?: number; readonly ranges?: number }>> = {
  ArrowLeft: { minutes: -1 },
  ArrowRight: { minutes: 1 },
  ArrowUp: { ranges: -1 },
  ArrowDown: { ranges: 1 },
  PageUp: { ranges: -16 },
  PageDown: { ranges: 16 },
};

const root = byId("timeline", HTMLElement);

/** The time of day of a minute. */
export function clock(timeMs: number): string {
  return new Date(timeMs).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
}

/** Draws the hour, with a frame around `selected`. */
export function drawTimeline(heat: messages.Heat, selected: Cell | undefined, select: (cell: Cell) => void): void {
  const start = hourStart(heat);
  const hottest = hottestCell(heat);
  const most = hottest ? writesIn(heat, hottest) : 1;
  const cellAt = (column: number, range: number): Cell => ({
    timeMs: start + within(column, MINUTES) * MINUTE_MS,
    range: within(range, RANGES),
  });

  const canvas = painted(heat, most);
  canvas.addEventListener("click", ({ offsetX, offsetY }) => {
    const aimed = cellAt((offsetX / canvas.clientWidth) * MINUTES, (offsetY / canvas.clientHeight) * RANGES);
    select(hottestNear(heat, aimed, REACH));
  });
  canvas.addEventListener("keydown", (event) => {
    const step = STEPS[event.key];
    if (!step && event.key !== "Enter") return;

    event.preventDefault();
    if (step && selected) {
      select(cellAt((selected.timeMs - start) / MINUTE_MS + (step.minutes ?? 0), selected.range + (step.ranges ?? 0)));
    } else select(hottest ?? cellAt(MINUTES, 0));
  });

  const frame = h("div", { class: "frame", hidden: !selected || selected.timeMs < start });
  if (selected) {
    frame.style.left = percent(((selected.timeMs - start) / MINUTE_MS + 0.5) / MINUTES);
    frame.style.top = percent((selected.range + 0.5) / RANGES);
  }

  const buckets = [0, 1, 2, 3, 4, 5, 6, 7].map((eighth) => ({
    at: eighth / 8,
    label: grouped((eighth / 8) * RANGES * heat.buckets_per_range),
  }));
  root.replaceChildren(
    axis("y", buckets),
    h("div", { class: "plot" }, canvas, frame, !hottest && h("p", {}, "No writes in the last hour.")),
    axis("x", everyTenMinutes(start)),
    legend(most),
  );
}

/** The nearest whole number from 0 to `count - 1`, rounding down. */
function within(at: number, count: number): number {
  return Math.min(count - 1, Math.max(0, Math.floor(at)));
}

/** A canvas with one pixel for each cell. */
function painted(heat: messages.Heat, most: number): HTMLCanvasElement {
  const canvas = h("canvas", {
    id: "cells",
    width: String(MINUTES),
    height: String(RANGES),
    tabindex: "0",
    role: "application",
    "aria-label": "Writes by bucket and minute. Enter selects the hottest cell, and the arrow keys move on.",
  });
  const context = canvas.getContext("2d");
  if (!context) return canvas;

  for (const { time_ms, ranges } of heat.minutes) {
    const column = (time_ms - hourStart(heat)) / MINUTE_MS;
    for (const [range, writes] of ranges.entries()) {
      if (writes === 0) continue;
      context.fillStyle = colourOf(writes, most);
      context.fillRect(column, range, 1, 1);
    }
  }
  return canvas;
}

function everyTenMinutes(startMs: number): Tick[] {
  const columns = Array.from({ length: MINUTES }, (_, column) => column);
  return columns
    .filter((column) => (startMs / MINUTE_MS + column) % 10 === 0)
    .map((column) => ({ at: column / MINUTES, label: clock(startMs + column * MINUTE_MS) }));
}
