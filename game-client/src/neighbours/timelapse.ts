/** The dialog that shows how a farm has grown. */

import { BLOCK, fieldKey, type Game, GRID, type messages, type Rect, stateOf } from "@icefarm/sdk";
import { reducedMotion } from "../map/camera.ts";
import { isCloseUp } from "../map/detail.ts";
import { type Farm, farmsIn } from "../map/farms.ts";
import type { At } from "../map/marks.ts";
import { shownBanner } from "../map/owners.ts";
import type { Land } from "../map/scene/land.ts";
import { counted } from "../map/words.ts";
import { language } from "../text/index.ts";
import { button, h } from "../ui/dom.ts";
import { says } from "./dialog-words.ts";
import type { Setting } from "./mount.ts";
import { peek } from "./peek.ts";
import { CROP_EVENTS, cuts, frameOf, LAND_EVENTS, replayOf, type Scene, sceneAt } from "./replay.ts";
import { excuse, openSheet, promptly } from "./sheet.ts";
import { farmOf } from "./whereabouts.ts";

/** The most frames, and how long the film takes unless it has very few; in milliseconds. */
const FRAMES = 120;
const FILM_MS = 10_000;
const LONGEST_FRAME_MS = 350;
/** The width of the picture, in pixels. */
const WIDTH = 960;
/** The most events that are read of land, and of crops; and the most requests for each, because a page may be empty. */
const LAND = 3_000;
const CROPS = 1_000;
const PAGES = 12;
/** Fields of the same owner that are at most this far from the farm belong in its picture. */
const NEAR = 8;

const CLOCK = new Intl.DateTimeFormat(language, { dateStyle: "medium", timeStyle: "short" });

/** Shows the timelapse of a player's farm: the one at a field, or else the largest. */
export async function showTimelapse(setting: Setting, name: string, at: At | undefined): Promise<void> {
  const { game } = setting;
  const note = h("p", { class: "aside", role: "status" }, says.loading);
  const dialog = openSheet("timelapse", says.timelapseOf(name), note);
  try {
    const farm = (at && (await farmAt(game, name, at))) ?? (await farmOf(game, name));
    if (typeof farm === "string") {
      note.textContent = farm;
      return;
    }
    const area = frameOf(await withOutskirts(game, farm), GRID);
    const [land, crops, now] = await Promise.all([
      promptly(game.history, past(game, area, LAND_EVENTS, LAND)),
      // A gateway of release 0.3 refuses the type `uprooted`.
      past(game, area, CROP_EVENTS, CROPS).catch(() => past(game, area, ["planted", "harvested"], CROPS)),
      game.api.view(area),
    ]);
    if (!dialog.open) return;
    const replay = replayOf([...land, ...crops], now);
    const isOwn = ({ owner }: messages.Field) => owner === farm.owner;
    // The neighbours may have come much earlier.
    const first = [...replay.start.values()].some(isOwn) ? 0 : replay.changes.findIndex(({ state }) => isOwn(state));
    const skipped = Math.max(0, first);
    const film = replay.changes.slice(skipped);
    const counts = film.length > 0 ? cuts(film, FRAMES) : [];
    const picture = h("canvas", { role: "img", "aria-label": says.timelapseOf(name) });
    const paint = easel(setting, picture, area, farm.owner);
    const present: Scene = new Map(now.map((field) => [fieldKey(field.x, field.y), field]));
    const show = (frame: number) => {
      const count = counts[frame];
      const timeMs = count === undefined ? undefined : film[Math.max(0, count - 1)]?.timeMs;
      const scene = count === undefined ? present : sceneAt(replay, skipped + count);
      paint(scene, timeMs ?? game.now());
      const when = timeMs === undefined ? says.now : CLOCK.format(timeMs);
      return `${when} · ${counted([...scene.values()].filter(isOwn).length)}`;
    };
    note.textContent = film.length === 0 ? says.nothingKept : land.length >= LAND ? says.partlyKept : "";
    note.before(picture, ...projector(dialog, counts.length, show));
  } catch (error) {
    note.textContent = excuse(error);
  }
}

async function farmAt(game: Game, name: string, at: At): Promise<Farm | undefined> {
  const [bx, by] = [Math.floor(at.x / BLOCK), Math.floor(at.y / BLOCK)];
  const farms = farmsIn({ bx, by }, (await peek(game, { x: bx, y: by })) ?? new Map());
  return farms.find(({ owner, fields }) => owner === name && fields.some(({ x, y }) => x === at.x && y === at.y));
}

/** A farm's fields together with its owner's others nearby, which may lie across a path or in the next chunk. */
async function withOutskirts(game: Game, { owner, fields }: Farm): Promise<readonly At[]> {
  const [xs, ys] = [fields.map(({ x }) => x), fields.map(({ y }) => y)];
  const [x, y] = [Math.max(0, Math.min(...xs) - NEAR), Math.max(0, Math.min(...ys) - NEAR)];
  const [right, bottom] = [Math.min(GRID, Math.max(...xs) + NEAR + 1), Math.min(GRID, Math.max(...ys) + NEAR + 1)];
  const around = await game.api.view({ x, y, w: right - x, h: bottom - y });
  return [...fields, ...around.filter((field) => field.owner === owner)];
}

/** The latest events of these types in an area. */
async function past(game: Game, area: Rect, types: readonly string[], most: number): Promise<messages.WorldEvent[]> {
  const events: messages.WorldEvent[] = [];
  let before: string | undefined;
  for (let nth = 0; nth < PAGES && events.length < most; nth += 1) {
    const page = await game.history.area(area, { types, before, limit: 1_000 });
    events.push(...page.events);
    if (!page.has_more) break;
    before = page.next;
  }
  return events;
}

/** Returns a function that paints a scene as the map would. Other people's land is pale, so that the farm stands out. */
function easel(
  { game, map }: Setting,
  picture: HTMLCanvasElement,
  area: Rect,
  farmer: string,
): (scene: Scene, nowMs: number) => void {
  const { rules, terrain, player } = game;
  const size = Math.floor(WIDTH / area.w);
  picture.width = area.w * size;
  picture.height = area.h * size;
  const to = picture.getContext("2d");
  if (!to || !rules || !terrain) return () => {};

  const wild: Land = {
    terrain: (x, y) => terrain.at(Math.max(0, x), Math.max(0, y)),
    state: () => undefined,
    whose: (owner) => (owner === player ? { kind: "own" } : { kind: "other", banner: shownBanner(owner) }),
  };
  return (scene, nowMs) => {
    const states = new Map([...scene].map(([key, field]) => [key, stateOf(field, rules)]));
    const land: Land = { ...wild, state: (x, y) => states.get(fieldKey(x, y)) };
    const job = { to, land, left: area.x, top: area.y, size, isCloseUp: isCloseUp(size), nowMs };

    for (let y = area.y; y < area.y + area.h; y += 1) {
      for (let x = area.x; x < area.x + area.w; x += 1) {
        map.painter?.field(job, x, y);
        if ((land.state(x, y)?.owner ?? farmer) === farmer) continue;
        to.globalAlpha = 0.65;
        map.painter?.field({ ...job, land: wild }, x, y);
        to.globalAlpha = 1;
      }
    }
  };
}

/** The controls for frames 0 to `last`. `show` paints a frame, and returns its caption. */
function projector(dialog: HTMLDialogElement, last: number, show: (frame: number) => string): HTMLElement[] {
  const caption = h("p", { class: "caption" });
  const slider = h("input", { type: "range", min: "0", max: String(last), "aria-label": says.moment });
  let timer: ReturnType<typeof setInterval> | undefined;
  const seek = (frame: number) => {
    slider.valueAsNumber = frame;
    caption.textContent = slider.ariaValueText = show(frame);
  };
  const stop = () => {
    clearInterval(timer);
    timer = undefined;
    toggle.textContent = says.play;
  };
  const step = () => {
    seek(slider.valueAsNumber + 1);
    if (slider.valueAsNumber >= last) stop();
  };
  const play = () => {
    if (slider.valueAsNumber >= last) seek(0);
    timer = setInterval(step, Math.min(LONGEST_FRAME_MS, FILM_MS / last));
    toggle.textContent = says.pause;
  };
  const toggle = button(says.play, { class: "primary" }, () => (timer === undefined ? play() : stop()));
  slider.addEventListener("input", () => {
    stop();
    seek(slider.valueAsNumber);
  });
  dialog.addEventListener("close", stop);
  seek(last);
  if (last === 0) return [caption];
  if (!reducedMotion()) play();
  return [h("div", { class: "controls" }, toggle, slider), caption];
}
