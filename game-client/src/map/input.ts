/** Mouse, touch and keyboard input on the map: moves the camera, and chooses cells. */

import { onGrid } from "@icefarm/sdk";
import { panned, under, zoomed } from "./camera.ts";
import type { WorldMap } from "./map.ts";
import type { At, Patch } from "./marks.ts";

/** The actions that the map's input can cause. */
export interface Hands {
  /** Chooses a cell; with `act`, also moves on to its actions. */
  choose(at: At | undefined, act: boolean): void;
  /** Whether dragging chooses several cells, even without the Shift key. */
  readonly several: boolean;
  /** Chooses several cells; `done` when the pointer has let go. */
  chooseSeveral(patch: Patch, done: boolean): void;
  /** Handles the letter on a key that the map itself does not use; returns whether it did. */
  key(letter: string): boolean;
}

/** A pointer that has moved less than this counts as a click, in CSS pixels. */
const CLICK = 6;
/** How fast a held key moves the view, in CSS pixels per second. */
const KEY_SPEED = 900;
/** If a field is smaller than this many CSS pixels, a click zooms in, because single fields cannot be made out. */
const CHOOSABLE = 5;
/** The most cells that can be chosen at once, and the longest side. */
export const SEVERAL = 256;
const LONGEST = 64;

/** Connects the input on `canvas` to `map`. */
export function attach(canvas: HTMLCanvasElement, map: WorldMap, hands: Hands): void {
  pointers(canvas, map, hands);
  wheel(canvas, map);
  keys(canvas, map, hands);
}

/** The letter on a key. A key with a letter of another script counts as what it is on a Latin keyboard. */
export function letterOf({ key, code }: Pick<KeyboardEvent, "key" | "code">): string {
  const isForeign = /^\p{L}$/u.test(key) && !/\p{Script=Latin}/u.test(key);
  return (isForeign ? code.replace(/^Key/, "") : key).toLowerCase();
}

/** The rectangle between two cells, cut off where it would have too many. */
export function patchOf(from: At, to: At): Patch {
  const w = Math.min(LONGEST, Math.abs(to.x - from.x) + 1);
  const h = Math.min(Math.floor(SEVERAL / w), Math.abs(to.y - from.y) + 1);
  return { x: to.x < from.x ? from.x - w + 1 : from.x, y: to.y < from.y ? from.y - h + 1 : from.y, w, h };
}

function cellAt(map: WorldMap, px: number, py: number): At | undefined {
  const { x, y } = under(map.camera, map.screen, px, py);
  const at = { x: Math.floor(x), y: Math.floor(y) };
  return onGrid(at.x, at.y) ? at : undefined;
}

function pointers(canvas: HTMLCanvasElement, map: WorldMap, hands: Hands): void {
  const down = new Map<number, { x: number; y: number }>();
  let travelled = 0;
  /** Where the choice of several cells began. */
  let from: At | undefined;
  const point = (event: PointerEvent) => {
    const box = canvas.getBoundingClientRect();
    return { x: event.clientX - box.left, y: event.clientY - box.top };
  };
  canvas.addEventListener("pointerdown", (event) => {
    if (event.button !== 0) return;
    canvas.setPointerCapture(event.pointerId);
    if (down.size === 0) travelled = 0;
    const { x, y } = point(event);
    const chooses = (event.shiftKey || hands.several) && map.camera.z >= CHOOSABLE;
    from = chooses && down.size === 0 ? cellAt(map, x, y) : undefined;
    down.set(event.pointerId, point(event));
    // Two fingers are a pinch, and never become a click.
    if (down.size > 1) travelled = Number.POSITIVE_INFINITY;
  });
  canvas.addEventListener("pointermove", (event) => {
    const now = point(event);
    const before = down.get(event.pointerId);
    if (!before) {
      canvas.classList.toggle("pointing", map.labels.settlementAt(now) !== undefined);
      map.marks.hover = event.pointerType === "mouse" ? cellAt(map, now.x, now.y) : undefined;
      return;
    }
    const other = [...down].find(([id]) => id !== event.pointerId)?.[1];
    down.set(event.pointerId, now);
    if (other) {
      const apart = (one: typeof now) => Math.max(10, Math.hypot(one.x - other.x, one.y - other.y));
      const middle = { x: (now.x + other.x) / 2, y: (now.y + other.y) / 2 };
      const moved = panned(map.camera, map.screen, (before.x - now.x) / 2, (before.y - now.y) / 2);
      map.look(zoomed(moved, map.screen, apart(now) / apart(before), middle.x, middle.y));
      return;
    }
    travelled += Math.hypot(now.x - before.x, now.y - before.y);
    const to = from && cellAt(map, now.x, now.y);
    if (from) {
      if (to && travelled > CLICK) hands.chooseSeveral(patchOf(from, to), false);
      return;
    }
    if (travelled > CLICK) {
      canvas.classList.add("dragging");
      map.look(panned(map.camera, map.screen, before.x - now.x, before.y - now.y));
    }
  });
  const up = (event: PointerEvent) => {
    if (!down.delete(event.pointerId)) return;
    if (down.size > 0) return;
    canvas.classList.remove("dragging");
    const now = point(event);
    const to = from && travelled > CLICK ? cellAt(map, now.x, now.y) : undefined;
    if (from && to && event.type === "pointerup") hands.chooseSeveral(patchOf(from, to), true);
    from = undefined;
    if (event.type !== "pointerup" || travelled > CLICK) return;
    const { x, y } = point(event);
    if (map.labels.press({ x, y })) return;
    if (map.camera.z < CHOOSABLE) map.look(zoomed(map.camera, map.screen, Math.min(8, 24 / map.camera.z), x, y));
    else hands.choose(cellAt(map, x, y), false);
  };
  // After a tap, browsers also send a click to whatever is under the finger by then: a button of the panel that the tap has opened. Without
  // that click the map does not get the focus by itself either.
  canvas.addEventListener("touchend", (event) => {
    event.preventDefault();
    canvas.focus({ preventScroll: true, focusVisible: false });
  });
  canvas.addEventListener("pointerup", up);
  canvas.addEventListener("pointercancel", up);
  canvas.addEventListener("pointerleave", () => {
    map.marks.hover = undefined;
  });
}

function wheel(canvas: HTMLCanvasElement, map: WorldMap): void {
  canvas.addEventListener(
    "wheel",
    (event) => {
      event.preventDefault();
      const box = canvas.getBoundingClientRect();
      // Convert lines and pages to pixels; a notch of a mouse wheel is about 100.
      const pixels = event.deltaY * (event.deltaMode === 1 ? 16 : event.deltaMode === 2 ? 400 : 1);
      const factor = Math.exp(-Math.max(-400, Math.min(400, pixels)) / 360);
      map.look(zoomed(map.camera, map.screen, factor, event.clientX - box.left, event.clientY - box.top));
    },
    { passive: false },
  );
}

const STEPS: Readonly<Record<string, readonly [number, number]>> = {
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
};
const PANS: Readonly<Record<string, readonly [number, number]>> = {
  KeyW: [0, -1],
  KeyS: [0, 1],
  KeyA: [-1, 0],
  KeyD: [1, 0],
};

function keys(canvas: HTMLCanvasElement, map: WorldMap, hands: Hands): void {
  const held = new Set<string>();
  let before = 0;
  const glide = (now: number) => {
    const passed = Math.min(50, now - before) / 1_000;
    before = now;
    let [dx, dy] = [0, 0];
    for (const code of held) {
      const pan = PANS[code];
      dx += pan?.[0] ?? 0;
      dy += pan?.[1] ?? 0;
    }
    map.look(panned(map.camera, map.screen, dx * KEY_SPEED * passed, dy * KEY_SPEED * passed));
    if (held.size > 0) requestAnimationFrame(glide);
  };
  /** The patch that the keys have chosen, where they began, and where they are. */
  let chosen: { readonly patch: Patch; readonly from: At; readonly to: At } | undefined;
  const extend = ([dx, dy]: readonly [number, number]) => {
    const begin = seen(map, map.marks.cursor) ?? centre(map);
    const { from, to } = chosen && chosen.patch === map.marks.patch ? chosen : { from: begin, to: begin };
    if (!from || !to || map.camera.z < CHOOSABLE) return;
    const next = { x: to.x + dx, y: to.y + dy };
    const patch = patchOf(from, next);
    const { x, y, w, h } = patch;
    const fits = next.x >= x && next.y >= y && next.x < x + w && next.y < y + h;
    if (!fits || !onGrid(next.x, next.y)) return;
    chosen = { patch, from, to: next };
    map.look({ ...map.camera, x: map.camera.x + dx, y: map.camera.y + dy });
    hands.chooseSeveral(patch, true);
  };
  canvas.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const step = STEPS[event.key];
    if (step) {
      event.preventDefault();
      if (hands.several) extend(step);
      else walk(map, hands, step, event.shiftKey ? 10 : 1);
    } else if (event.code in PANS) {
      event.preventDefault();
      if (held.size === 0) {
        before = performance.now() - 16;
        requestAnimationFrame(glide);
      }
      held.add(event.code);
    } else if (event.key === "+" || event.key === "=") map.look(zoomed(map.camera, map.screen, 1.5));
    else if (event.key === "-") map.look(zoomed(map.camera, map.screen, 1 / 1.5));
    else if (event.key === "Escape") hands.choose(undefined, false);
    else if (event.key === "Enter" || event.key === " ") {
      event.preventDefault();
      hands.choose(seen(map, map.marks.cursor) ?? centre(map), true);
    } else if (hands.key(letterOf(event))) event.preventDefault();
  });
  canvas.addEventListener("keyup", (event) => held.delete(event.code));
  canvas.addEventListener("blur", () => held.clear());
}

function centre(map: WorldMap): At | undefined {
  return cellAt(map, map.screen.w / 2, map.screen.h / 2);
}

/** The cursor, if it is in view; otherwise the keyboard starts from the middle of the view. */
function seen(map: WorldMap, cursor: At | undefined): At | undefined {
  const { x, y, w, h } = map.visible;
  return cursor && cursor.x + 1 > x && cursor.y + 1 > y && cursor.x < x + w && cursor.y < y + h ? cursor : undefined;
}

/** Moves the cursor by a step, and the land with it; in a distant view, moves the view by a tenth of the screen. */
function walk(map: WorldMap, hands: Hands, [dx, dy]: readonly [number, number], count: number): void {
  const { camera, screen } = map;
  if (camera.z < CHOOSABLE) {
    map.look(panned(camera, screen, (dx * screen.w * count) / 10, (dy * screen.h * count) / 10));
    return;
  }
  const from = seen(map, map.marks.cursor) ?? centre(map);
  if (!from) return;
  const to = { x: from.x + dx * count, y: from.y + dy * count };
  if (!onGrid(to.x, to.y)) return;
  map.look({ ...camera, x: camera.x + dx * count, y: camera.y + dy * count });
  hands.choose(to, false);
}
